//! Paints an SVG of the page on a canvas as it looks there: with its computed styles and the page's fonts. This takes a
//! few milliseconds; a browser needs ten times as long to read an SVG file as an image, and does so without the fonts.

use wasm_bindgen::{JsCast, JsValue};
use web_sys::{CanvasRenderingContext2d, CssStyleDeclaration, Element, Path2d, SvgGraphicsElement, Window};
use zebu_lab_model::film::outline::{outline, pixels};

/// Paints `svg` at the top left of the canvas, `scale` times as large as on the page.
pub fn paint(context: &CanvasRenderingContext2d, svg: &Element, scale: f64) -> Result<(), JsValue> {
    let window = web_sys::window().ok_or("no window")?;
    Painter { context, window, scale }.children(svg, 1.0)
}

struct Painter<'a> {
    context: &'a CanvasRenderingContext2d,
    window: Window,
    scale: f64,
}

impl Painter<'_> {
    fn children(&self, element: &Element, opacity: f64) -> Result<(), JsValue> {
        let children = element.children();
        (0..children.length()).filter_map(|i| children.item(i)).try_for_each(|child| self.element(&child, opacity))
    }

    /// An element in a group of this opacity.
    fn element(&self, element: &Element, opacity: f64) -> Result<(), JsValue> {
        let Some(element) = element.dyn_ref::<SvgGraphicsElement>() else { return Ok(()) };
        let Some(style) = self.window.get_computed_style(element)? else { return Ok(()) };
        let opacity = opacity * pixels(&style.get_property_value("opacity")?).unwrap_or(1.0);
        if opacity == 0.0 || style.get_property_value("display")? == "none" {
            return Ok(());
        }
        let tag = element.tag_name();
        if tag == "g" {
            return self.children(element, opacity);
        }
        let Some(to) = element.get_ctm().filter(|_| style.get_property_value("visibility").as_deref() == Ok("visible"))
        else {
            return Ok(());
        };
        let scaled = [to.a(), to.b(), to.c(), to.d(), to.e(), to.f()].map(|n| f64::from(n) * self.scale);
        let [a, b, c, d, e, f] = scaled;
        self.context.set_transform(a, b, c, d, e, f)?;
        self.context.set_global_alpha(opacity);
        let attribute = |name: &str| element.get_attribute(name);
        if tag == "text" {
            let at = |name: &str| attribute(name).and_then(|n| pixels(&n)).unwrap_or(0.0);
            return self.text(&element.text_content().unwrap_or_default(), at("x"), at("y"), &style);
        }
        let Some(outline) = outline(&tag, attribute) else { return Ok(()) };
        let path = Path2d::new_with_path_string(&outline)?;
        if self.choose_fill(&style)? {
            self.context.fill_with_path_2d(&path);
        }
        // A circle may count its dashes in shares of its length.
        let length = attribute("r").and_then(|r| pixels(&r)).map(|r| r * std::f64::consts::TAU);
        let share = attribute("pathLength").and_then(|n| pixels(&n)).zip(length).map_or(1.0, |(n, length)| length / n);
        if self.choose_stroke(&style, share)? {
            self.context.stroke_with_path(&path);
        }
        Ok(())
    }

    fn text(&self, text: &str, x: f64, y: f64, style: &CssStyleDeclaration) -> Result<(), JsValue> {
        let get = |name: &str| style.get_property_value(name);
        self.context.set_font(&format!("{} {} {}", get("font-weight")?, get("font-size")?, get("font-family")?));
        let align = match get("text-anchor")?.as_str() {
            "middle" => "center",
            "end" => "right",
            _ => "left",
        };
        self.context.set_text_align(align);
        // All texts with an outline have it behind their letters.
        if self.choose_stroke(style, 1.0)? {
            self.context.stroke_text(text, x, y)?;
        }
        if self.choose_fill(style)? {
            self.context.fill_text(text, x, y)?;
        }
        if get("text-decoration-line")?.contains("line-through") {
            let (width, size) = (self.context.measure_text(text)?.width(), pixels(&get("font-size")?).unwrap_or(0.0));
            let start = x - width * if align == "center" { 0.5 } else { f64::from(u8::from(align == "right")) };
            self.context.fill_rect(start, y - size * 0.34, width, size * 0.08);
        }
        Ok(())
    }

    fn choose_fill(&self, style: &CssStyleDeclaration) -> Result<bool, JsValue> {
        let fill = style.get_property_value("fill")?;
        self.context.set_fill_style_str(&fill);
        Ok(fill != "none")
    }

    fn choose_stroke(&self, style: &CssStyleDeclaration, share: f64) -> Result<bool, JsValue> {
        let get = |name: &str| style.get_property_value(name);
        let stroke = get("stroke")?;
        if stroke == "none" {
            return Ok(false);
        }
        self.context.set_stroke_style_str(&stroke);
        self.context.set_line_width(pixels(&get("stroke-width")?).unwrap_or(1.0));
        self.context.set_line_cap(&get("stroke-linecap")?);
        self.context.set_line_join(&get("stroke-linejoin")?);
        let dashes = get("stroke-dasharray")?;
        let dashes = dashes.split([',', ' ']).filter_map(pixels).map(|n| JsValue::from_f64(n * share));
        self.context.set_line_dash(&dashes.collect::<js_sys::Array>())?;
        Ok(true)
    }
}
