//! Saves the stage as a picture. If the browser refuses, the reason is returned.

use crate::browser::{document, error_message, files, svg_painter};
use wasm_bindgen::JsCast;
use web_sys::{
    CanvasRenderingContext2d, CssStyleSheet, Element, HtmlCanvasElement, SvgTextContentElement, XmlSerializer,
};

/// The rules of the page's styles, for a picture that stands alone.
fn styles() -> Result<String, String> {
    let mut css = String::new();
    let sheets = document()?.style_sheets();
    for i in 0..sheets.length() {
        let Some(sheet) = sheets.item(i).and_then(|s| s.dyn_into::<CssStyleSheet>().ok()) else { continue };
        let Ok(rules) = sheet.css_rules() else { continue };
        for k in 0..rules.length() {
            if let Some(rule) = rules.item(k).map(|r| r.css_text()).filter(|text| !text.starts_with("@font-face")) {
                css.push_str(&rule);
                css.push('\n');
            }
        }
    }
    css.push_str("svg { background: var(--paper); color: var(--ink); font-family: var(--font); }");
    Ok(css)
}

/// The SVG of the stage.
///
/// # Errors
/// The page has no stage.
pub fn stage() -> Result<Element, String> {
    document()?.query_selector(".stage-box .drawing").map_err(error_message)?.ok_or_else(|| "there is no stage".into())
}

/// The colour of the page behind the stage.
pub fn paper() -> Result<String, String> {
    let window = web_sys::window().ok_or("no window")?;
    let body = document()?.body().ok_or("no page")?;
    let style = window.get_computed_style(&body).map_err(error_message)?.ok_or("no style")?;
    style.get_property_value("background-color").map_err(error_message)
}

/// The stage as an SVG that stands alone.
fn stage_svg() -> Result<String, String> {
    let document = document()?;
    let stage = stage()?;
    let bounds = stage.get_bounding_client_rect();
    let copy: Element =
        stage.clone_node_with_deep(true).map_err(error_message)?.dyn_into().map_err(|_| "no element")?;
    keep_text_widths(&stage, &copy)?;
    let root = document.document_element().ok_or("no root")?;
    let set = |name: &str, value: &str| copy.set_attribute(name, value).map_err(error_message);
    set("xmlns", "http://www.w3.org/2000/svg")?;
    set("width", &format!("{:.0}", bounds.width()))?;
    set("height", &format!("{:.0}", bounds.height()))?;
    // In a picture of its own the stage is the root: the theme's tokens hang there.
    let dark = crate::browser::media("(prefers-color-scheme: dark)");
    let theme = root.get_attribute("data-theme").unwrap_or_else(|| if dark { "dark" } else { "light" }.into());
    set("data-theme", &theme)?;
    let style = document.create_element_ns(Some("http://www.w3.org/2000/svg"), "style").map_err(error_message)?;
    style.set_text_content(Some(&styles()?));
    copy.insert_before(&style, copy.first_child().as_ref()).map_err(error_message)?;
    XmlSerializer::new().and_then(|s| s.serialize_to_string(&copy)).map_err(error_message)
}

/// The file has no fonts, and the viewer's may be too wide for the boxes. So each text gets the width that it has here.
fn keep_text_widths(shown: &Element, copy: &Element) -> Result<(), String> {
    let [shown, copies] = [shown, copy].map(|svg| svg.get_elements_by_tag_name("text"));
    for (text, copy) in (0..shown.length()).filter_map(|index| shown.item(index).zip(copies.item(index))) {
        let Some(text) = text.dyn_ref::<SvgTextContentElement>() else { continue };
        copy.set_attribute("textLength", &format!("{:.1}", f64::from(text.get_computed_text_length())))
            .map_err(error_message)?;
        copy.set_attribute("lengthAdjust", "spacingAndGlyphs").map_err(error_message)?;
    }
    Ok(())
}

/// A canvas that nobody sees.
pub fn canvas(width: f64, height: f64) -> Result<(HtmlCanvasElement, CanvasRenderingContext2d), String> {
    let canvas: HtmlCanvasElement =
        document()?.create_element("canvas").map_err(error_message)?.dyn_into().map_err(|_| "no canvas".to_string())?;
    canvas.set_width(width as u32);
    canvas.set_height(height as u32);
    let context = canvas.get_context("2d").map_err(error_message)?.ok_or("no context")?;
    let context = context.dyn_into().map_err(|_| "no context".to_string())?;
    Ok((canvas, context))
}

/// Saves the stage as it is now.
pub fn save_stage(png: bool) -> Result<(), String> {
    const SHARP: f64 = 2.0;
    if !png {
        return files::save("zebu.svg", stage_svg()?.as_bytes(), "image/svg+xml");
    }
    let stage = stage()?;
    let bounds = stage.get_bounding_client_rect();
    let (canvas, context) = canvas(bounds.width() * SHARP, bounds.height() * SHARP)?;
    context.set_fill_style_str(&paper()?);
    context.fill_rect(0.0, 0.0, bounds.width() * SHARP, bounds.height() * SHARP);
    svg_painter::paint(&context, &stage, SHARP).map_err(error_message)?;
    files::save_address("zebu.png", &canvas.to_data_url().map_err(error_message)?)
}
