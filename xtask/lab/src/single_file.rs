//! Builds the lab as one HTML file, which opens with a double-click and needs no web server.
//!
//! Browsers load neither modules nor fonts from other files of a local folder. So the page contains the program, the
//! style sheets and the fonts.

use anyhow::{Context, Result, bail};
use base64ct::{Base64, Encoding};
use serde_json::Value;

use crate::page::{Files, Page};

/// The compiled program, as the page contains it.
pub enum Code<'a> {
    Plain(&'a [u8]),
    /// With gzip, which browsers can decompress since 2023.
    Gzip(&'a [u8]),
}

/// Builds the file from the source of the page. `styles` is the text of all style sheets. `loaded` has the global
/// variables that `static/loader.js` would set. `files` are all other files that the page may need.
///
/// # Errors
/// The script has changed so that the page can't start it, or a licence is not UTF-8.
pub fn build(
    page: &Page<'_>,
    styles: &str,
    script: &str,
    code: &Code<'_>,
    loaded: &Value,
    files: &Files,
) -> Result<String> {
    let html = page.render(&style(styles, files), &program(script, code, loaded)?);
    let Some((first_line, rest)) = html.split_once('\n') else { bail!("static/index.html has only one line") };
    Ok(format!("{first_line}\n{}{rest}", licences(files)?))
}

/// The licences of the fonts have to accompany them.
fn licences(files: &Files) -> Result<String> {
    let mut comments = String::new();
    for (name, text) in files.iter().filter(|(name, _)| name.ends_with(".txt")) {
        let text = std::str::from_utf8(text).with_context(|| format!("{name} is not UTF-8"))?;
        comments.push_str(&format!("<!-- {name}\n\n{}\n-->\n", text.replace("-->", "-- >").trim_end()));
    }
    Ok(comments)
}

/// A style sheet that contains the fonts it needs.
fn style(text: &str, files: &Files) -> String {
    let mut text = text.to_owned();
    for (name, font) in files.iter().filter(|(name, _)| name.ends_with(".woff2")) {
        let data = format!("url(\"data:font/woff2;base64,{}\")", Base64::encode_string(font));
        text = text.replace(&format!("url(\"{name}\")"), &data);
    }
    format!("<style>{text}</style>")
}

/// A script that contains the program and starts it.
fn program(script: &str, code: &Code<'_>, loaded: &Value) -> Result<String> {
    const START: &str = "__wbg_init";
    if !script.contains(&format!("async function {START}(")) {
        bail!(
            "the script of wasm-bindgen has no function {START}; adapt xtask/lab/src/single_file.rs to the new version"
        );
    }
    // In a string of the script, `<\/script` means the same, but doesn't end the element.
    let script = script.replace("</script", "<\\/script");
    let (data, decompress) = match code {
        Code::Plain(bytes) => (Base64::encode_string(bytes), ""),
        Code::Gzip(bytes) => (Base64::encode_string(bytes), ".pipeThrough(new DecompressionStream('gzip'))"),
    };
    let loaded = loaded.to_string().replace("</", "<\\/");
    Ok(format!(
        "<script type=\"module\">\n{script}\nconst packed = await fetch('data:application/octet-stream;base64,{data}');\n\
         const headers = {{ 'Content-Type': 'application/wasm' }};\n\
         Object.assign(window, {loaded});\n\
         {START}({{ module_or_path: new Response(packed.body{decompress}, {{ headers }}) }});\n</script>"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = "<!doctype html>\n<head><link data-trunk rel=\"css\" href=\"a.css\">\
        <link data-trunk rel=\"rust\" href=\"web\"></head>";
    const SCRIPT: &str = "async function __wbg_init(from) { '</script>' }";

    fn built(script: &str, code: &Code<'_>) -> Result<String> {
        let styles = "@font-face{src:url(\"fonts/a.woff2\")}";
        let files = [("fonts/a.woff2", &b"abc"[..]), ("fonts/a.txt", b"free --> for all")]
            .map(|(n, b)| (n.to_owned(), b.into()));
        build(&Page::parse(PAGE)?, styles, script, code, &"name </script>".into(), &files.into())
    }

    #[test]
    fn the_page_contains_all_files() {
        let html = built(SCRIPT, &Code::Gzip(b"code")).unwrap();
        assert!(html.starts_with("<!doctype html>\n<!-- fonts/a.txt\n\nfree -- > for all\n-->\n<head>"), "{html}");
        assert!(html.contains("<style>@font-face{src:url(\"data:font/woff2;base64,YWJj\")}</style>"), "{html}");
        assert!(html.contains("base64,Y29kZQ==") && html.contains("DecompressionStream"), "{html}");
        assert_eq!(html.matches("</script>").count(), 1, "the script ends only once: {html}");
        assert!(!built(SCRIPT, &Code::Plain(b"code")).unwrap().contains("DecompressionStream"));
    }

    #[test]
    fn an_unknown_script_is_an_error() {
        assert!(built("function init() {}", &Code::Plain(b"")).unwrap_err().to_string().contains("__wbg_init"));
    }
}
