//! `cargo xtask lab`: builds the browser lab into `dist/`.
//!
//! The wasm file is processed by wasm-bindgen's library, so that no tool has to be installed and the version is always
//! the one in `Cargo.lock`. The names of the program and the style sheet contain a hash of their content, so browsers
//! can cache them forever. For web servers that don't compress, each file also exists as `.gz` and `.br`.

use std::collections::BTreeMap;
use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result};
use sha2::{Digest, Sha256};
use wasm_bindgen_cli_support::Bindgen;

use crate::compressor::{Compressor, Method};
use crate::page::{Asset, Files, Page, base_name};
use crate::progress::ProgressLine;
use crate::single_file::{self, Code};
use crate::workspace::{quick_cargo, read_text, root, target, walk};
use crate::{fingerprint, import_names, run, setup};

const TARGET: &str = "wasm32-unknown-unknown";
const PROFILE: &str = "web";

/// The complete lab, and the smaller program that a first visit loads.
const COMPLETE: &str = "zebu-web";
const WITHOUT_LIVE: &str = "without-live";

/// The name of the complete program in the built lab.
const LIVE: &str = "live-app";

const COMMAND_TIMEOUT: Duration = Duration::from_secs(1800);

/// Extensions of files that are already compressed.
const COMPRESSED: [&str; 5] = ["woff2", "png", "jpg", "webp", "gz"];

/// The lab as one HTML file, beside the folder.
const SINGLE_FILE: &str = "zebu-lab.html";

/// A built lab.
pub struct Lab {
    dir: PathBuf,
    sizes: Vec<FileSize>,
    single_file: PathBuf,
    single_file_bytes: usize,
}

/// A lab that was built quickly.
pub struct QuickLab {
    /// The folder for a web server.
    pub dir: PathBuf,
    /// The same lab as one HTML file.
    pub single_file: PathBuf,
}

/// The size of a file in bytes, uncompressed and compressed.
pub struct FileSize {
    pub name: String,
    pub plain: usize,
    pub gzip: usize,
    pub brotli: usize,
}

impl Lab {
    /// The number of bytes that a browser needs, with gzip, to show the first picture. It doesn't wait for fonts or for
    /// the other lessons (`.txt`), and it doesn't need the live mode.
    pub fn gzip_bytes(&self) -> usize {
        let is_needed = |name: &str| !name.ends_with(".txt") && !name.starts_with("fonts/") && !name.starts_with(LIVE);
        self.sizes.iter().filter(|size| is_needed(&size.name)).map(|size| size.gzip).sum()
    }
}

impl fmt::Display for Lab {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:<44} {:>9} {:>9} {:>9}", "bytes", "plain", "gzip", "brotli")?;
        for size in &self.sizes {
            writeln!(f, "{:<44} {:>9} {:>9} {:>9}", size.name, size.plain, size.gzip, size.brotli)?;
        }
        let total = |part: fn(&FileSize) -> usize| self.sizes.iter().map(part).sum::<usize>();
        let (plain, gzip, brotli) = (total(|s| s.plain), total(|s| s.gzip), total(|s| s.brotli));
        writeln!(f, "{:<44} {plain:>9} {gzip:>9} {brotli:>9}", "total")?;
        writeln!(f, "{:<44} {:>9}", SINGLE_FILE, self.single_file_bytes)?;
        writeln!(f, "The lab is in {}. Any web server can serve this folder.", self.dir.display())?;
        write!(f, "{} contains the whole lab and opens with a double-click.", self.single_file.display())
    }
}

/// Builds the lab into a folder, and as one HTML file beside it. Shows the progress.
///
/// # Errors
/// A tool is missing or fails, or a file can't be read or written.
pub fn build(dir: &Path) -> Result<Lab> {
    let progress = ProgressLine::start("lab");
    let lab = build_in(dir, &progress)?;
    progress.finish(&format!("{} bytes with gzip", lab.gzip_bytes()));
    Ok(lab)
}

/// Builds what [`build_quickly`] does, and shows the progress.
///
/// # Errors
/// As [`build`].
pub fn build_for_development() -> Result<QuickLab> {
    let progress = ProgressLine::start("lab");
    let lab = build_quickly(&progress)?;
    progress.finish("built without optimisation");
    Ok(lab)
}

/// Builds a larger and slower lab in a fraction of the time, without compressed files.
///
/// # Errors
/// As [`build`].
pub fn build_quickly(progress: &ProgressLine) -> Result<QuickLab> {
    let page = read_text(&root().join("static/index.html"))?;
    let wasm = compile("dev", COMPLETE, progress)?;
    let parts = Parts::read(&wasm, &page)?;
    let dir = target().join("demo-lab");
    publish(&dir, &parts.folder()?)?;
    let single_file = target().join("demo-lab.html");
    write(&single_file, parts.single_file(&Code::Plain(&parts.code))?.as_bytes())?;
    Ok(QuickLab { dir, single_file })
}

/// Builds the lab into `dist/` as [`build`] does, but uses the caller's progress line.
///
/// # Errors
/// As [`build`].
pub fn build_with(progress: &ProgressLine) -> Result<Lab> {
    build_in(&root().join("dist"), progress)
}

fn build_in(dir: &Path, progress: &ProgressLine) -> Result<Lab> {
    let page = read_text(&root().join("static/index.html"))?;
    let wasm = compile(PROFILE, COMPLETE, progress)?;
    let mut parts = Parts::read(&wasm, &page)?;
    let (mut code, mut script) = bind(&compile(PROFILE, WITHOUT_LIVE, progress)?)?;
    import_names::replace_hashes(&mut parts.code, &mut parts.script)?;
    import_names::replace_hashes(&mut code, &mut script)?;
    let compressor = Compressor::build(progress)?;
    progress.show("compressing");
    parts.code = compressor.run(Method::Reorder, &parts.code)?;
    parts.without_live = Some((compressor.run(Method::Reorder, &code)?, script));
    let (files, sizes) = compress(parts.folder()?, dir, |method, bytes| compressor.run(method, bytes))?;
    let code = files.get(&format!("{}.gz", parts.code_name())).context("the lab has no compressed program")?;
    let single_file = dir.parent().unwrap_or(dir).join(SINGLE_FILE);
    let html = parts.single_file(&Code::Gzip(code))?;
    write(&single_file, html.as_bytes())?;
    publish(dir, &files)?;
    Ok(Lab { dir: dir.to_owned(), sizes, single_file, single_file_bytes: html.len() })
}

/// Compiles the program and returns the path of the file.
fn compile(profile: &str, program: &str, progress: &ProgressLine) -> Result<PathBuf> {
    setup::rust_target(TARGET, progress)?;
    let mut build = quick_cargo();
    build.args(["rustc", "--package", "zebu-web", "--bin", program, "--profile", profile, "--target", TARGET]);
    if profile == PROFILE {
        // Otherwise link-time optimisation merges all functions with one caller into a few huge ones, which compress worse.
        build.args(["--", "-Cllvm-args=-inline-max-stacksize=0"]);
    }
    build.env("ZEBU_LESSONS", "separate");
    run::require_success(run::with_progress_bar(&mut build), progress, COMMAND_TIMEOUT)?;
    progress.show("combining program and page");
    // The folder of the profile `dev` has another name.
    let folder = if profile == "dev" { "debug" } else { profile };
    Ok(target().join(TARGET).join(folder).join(program).with_extension("wasm"))
}

/// Everything that the page consists of.
struct Parts<'a> {
    page: Page<'a>,
    /// The program, and the script of wasm-bindgen that loads it.
    code: Vec<u8>,
    script: String,
    /// The same for the smaller program. A quick build has none.
    without_live: Option<(Vec<u8>, String)>,
    /// The text of all style sheets. As one file they compress better and need one request.
    styles: String,
    /// The scenarios, which the page loads after the program. Each line has a name and the scenario as JSON.
    scenarios: String,
    /// All other files, by their path in `dist/`.
    others: Files,
}

impl<'a> Parts<'a> {
    fn read(wasm: &Path, page: &'a str) -> Result<Self> {
        let (code, script) = bind(wasm)?;
        let source = root().join("static");
        let page = Page::parse(page)?;
        let (mut styles, mut others) = (String::new(), Files::new());
        for asset in page.assets() {
            match asset {
                Asset::Program => {}
                Asset::Style(href) => {
                    let text = minify_css(&read_text(&source.join(href))?);
                    styles.push_str(&without_indentation(&text));
                }
                Asset::Icon(href) | Asset::File(href) => {
                    others.insert(base_name(href).to_owned(), read(&source.join(href))?);
                }
                Asset::Folder(href) => {
                    let folder = source.join(href);
                    for name in walk(&folder)? {
                        others.insert(format!("{}/{name}", base_name(href)), read(&folder.join(&name))?);
                    }
                }
            }
        }
        Ok(Self { page, code, script, without_live: None, styles, scenarios: scenarios()?, others })
    }

    fn code_name(&self) -> String {
        hashed(&format!("{LIVE}_bg.wasm"), &self.code)
    }

    /// The files of the folder that a web server serves.
    fn folder(&self) -> Result<Files> {
        let mut files = self.others.clone();
        let style_name = hashed("lab.css", self.styles.as_bytes());
        let style = format!("<link rel=\"stylesheet\" href=\"./{style_name}\">");
        files.insert(style_name, self.styles.clone().into_bytes());
        let (live_code, live_script) = (self.code_name(), hashed(&format!("{LIVE}.js"), self.script.as_bytes()));
        let (mut code_name, mut script_name) = (live_code.clone(), live_script.clone());
        if let Some((code, script)) = &self.without_live {
            (code_name, script_name) = (hashed("app_bg.wasm", code), hashed("app.js", script.as_bytes()));
            files.insert(code_name.clone(), code.clone());
            files.insert(script_name.clone(), script.clone().into_bytes());
        }
        let scenarios_name = hashed("scenarios.txt", self.scenarios.as_bytes());
        let loader = format!(
            "<link rel=\"prefetch\" href=\"./{scenarios_name}\">\n    \
             <script type=\"module\">const [script, code] = location.hash === '#/live' \
             ? ['./{live_script}', './{live_code}'] : ['./{script_name}', './{code_name}']; \
             window.zebuFiles = [script, code]; \
             const program = fetch(code); \
             await (await import(script)).default({{ module_or_path: program }}); \
             const answer = await fetch('./{scenarios_name}'); \
             if (!answer.ok) throw new Error(`The scenarios can't be loaded: ${{answer.status}}`); \
             window.zebuScenarios = await answer.text(); \
             dispatchEvent(new Event('zebu-scenarios'));</script>"
        );
        files.insert(scenarios_name, self.scenarios.clone().into_bytes());
        files.insert(live_code, self.code.clone());
        files.insert(live_script, self.script.clone().into_bytes());
        let source = fingerprint::comment(root()).context("can't read the source of the lab")?;
        let page = format!("{}{source}\n", self.page.render(&style, &loader));
        files.insert("index.html".to_owned(), page.into_bytes());
        Ok(files)
    }

    /// The lab as one HTML file.
    fn single_file(&self, code: &Code<'_>) -> Result<String> {
        single_file::build(&self.page, &self.styles, &self.script, code, &self.scenarios, &self.others)
    }
}

/// All scenarios, each in a line with its name.
fn scenarios() -> Result<String> {
    let folder = root().join("static/scenarios");
    let mut lines = String::new();
    for file in walk(&folder)? {
        let path = folder.join(&file);
        let scenario: serde_json::Value =
            serde_json::from_str(&read_text(&path)?).with_context(|| format!("{} is no JSON", path.display()))?;
        lines.push_str(&format!("{} {scenario}\n", file.trim_end_matches(".json")));
    }
    Ok(lines)
}

/// Runs wasm-bindgen. Returns the program and the script that loads it.
fn bind(wasm: &Path) -> Result<(Vec<u8>, String)> {
    let out = target().join("lab");
    let mut bindgen = Bindgen::new();
    bindgen.input_path(wasm).out_name("app").typescript(false).remove_name_section(true).remove_producers_section(true);
    bindgen
        .web(true)
        .and_then(|bindgen| bindgen.generate(&out))
        .context("wasm-bindgen can't process the compiled lab")?;
    // This is safe because the generated script has no string that spans lines.
    Ok((read(&out.join("app_bg.wasm"))?, without_indentation(&read_text(&out.join("app.js"))?)))
}

/// Removes comments and unneeded spaces. The project's style sheets have no strings that this would change.
fn minify_css(css: &str) -> String {
    let mut rest = css;
    let mut kept = String::with_capacity(css.len());
    while let Some((before, comment)) = rest.split_once("/*") {
        kept.push_str(before);
        rest = comment.split_once("*/").map_or("", |(_, after)| after);
    }
    kept.push_str(rest);
    let mut minified = String::with_capacity(kept.len());
    for part in kept.split_inclusive(['{', '}', ';']) {
        minified.push_str(part.trim_start());
        if part.ends_with(['{', '}']) {
            let brace = minified.pop();
            minified.truncate(minified.trim_end().len());
            minified.extend(brace);
        }
    }
    minified.replace(": ", ":")
}

/// Removes the indentation of each line, and empty lines.
fn without_indentation(text: &str) -> String {
    text.lines().map(str::trim_start).filter(|line| !line.is_empty()).fold(String::new(), |all, line| all + line + "\n")
}

/// Adds a hash of the content to a file name: `app.js` becomes `app.0123456789abcdef.js`.
fn hashed(name: &str, bytes: &[u8]) -> String {
    let hash: String = Sha256::digest(bytes).iter().take(8).map(|byte| format!("{byte:02x}")).collect();
    match name.rsplit_once('.') {
        Some((stem, extension)) => format!("{stem}.{hash}.{extension}"),
        None => format!("{name}.{hash}"),
    }
}

fn read(path: &Path) -> Result<Vec<u8>> {
    fs::read(path).with_context(|| format!("can't read {}", path.display()))
}

/// Writes a file and creates its folder if necessary.
fn write(path: &Path, bytes: &[u8]) -> Result<()> {
    let parent = path.parent().unwrap_or(root());
    fs::create_dir_all(parent).with_context(|| format!("can't create the folder {}", parent.display()))?;
    fs::write(path, bytes).with_context(|| format!("can't write {}", path.display()))
}

/// Adds the compressed version of each file. Compression is slow, so unchanged files are taken from `dist/`.
fn compress(
    plain: Files,
    dist: &Path,
    run: impl Fn(Method, &[u8]) -> Result<Vec<u8>>,
) -> Result<(Files, Vec<FileSize>)> {
    let mut files = BTreeMap::new();
    let mut sizes = Vec::new();
    for (name, bytes) in plain {
        let mut size = FileSize { name: name.clone(), plain: bytes.len(), gzip: bytes.len(), brotli: bytes.len() };
        if !COMPRESSED.iter().any(|extension| name.rsplit('.').next() == Some(extension)) {
            let unchanged = fs::read(dist.join(&name)).is_ok_and(|old| old == bytes);
            let existing =
                |extension| if unchanged { fs::read(dist.join(format!("{name}.{extension}"))).ok() } else { None };
            let gzip = existing("gz").map_or_else(|| run(Method::Gzip, &bytes), Ok)?;
            let brotli = existing("br").map_or_else(|| run(Method::Brotli, &bytes), Ok)?;
            (size.gzip, size.brotli) = (gzip.len(), brotli.len());
            files.insert(format!("{name}.gz"), gzip);
            files.insert(format!("{name}.br"), brotli);
        }
        files.insert(name, bytes);
        sizes.push(size);
    }
    Ok((files, sizes))
}

/// Writes the files and removes those of earlier builds, which have other hashes in their names. All other files in the
/// folder stay. Unchanged files are not written, because the server embeds the folder and would be compiled again. The
/// page is written last, so that all files that it loads exist by then.
fn publish(dir: &Path, files: &Files) -> Result<()> {
    let (page, others): (Vec<_>, Vec<_>) = files.iter().partition(|(name, _)| name.starts_with("index.html"));
    for (name, bytes) in others.into_iter().chain(page) {
        let path = dir.join(name);
        if !fs::read(&path).is_ok_and(|old| old == *bytes) {
            write(&path, bytes)?;
        }
    }
    let unreadable = || format!("can't read the folder {}", dir.display());
    for entry in fs::read_dir(dir).with_context(unreadable)? {
        let path = entry.with_context(unreadable)?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if is_hashed(&name) && !files.contains_key(&*name) {
            fs::remove_file(&path).with_context(|| format!("can't remove the old file {}", path.display()))?;
        }
    }
    Ok(())
}

/// Whether a name has a part like those that [`hashed`] adds.
fn is_hashed(name: &str) -> bool {
    name.split('.').any(|part| part.len() == 16 && part.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_and_unneeded_spaces_are_removed() {
        for (css, kept) in [
            ("a { b: c; }", "a{b:c;}"),
            ("/* one */a/* two\n three */ { }", "a{}"),
            ("a { } /* without an end", "a{}"),
            ("a b { c: d e;\n  f: g }\nh {}", "a b{c:d e;f:g}h{}"),
        ] {
            assert_eq!(minify_css(css), kept);
        }
        assert_eq!(without_indentation("a {\n    b;\n\n  c \n}"), "a {\nb;\nc \n}\n");
    }

    #[test]
    fn a_hashed_name_depends_on_the_content() {
        // The SHA-256 hash of an empty file begins with e3b0c44298fc1c14.
        assert_eq!(hashed("app.js", b""), "app.e3b0c44298fc1c14.js");
        assert_ne!(hashed("app.js", b"a"), hashed("app.js", b"b"));
    }

    #[test]
    fn only_files_of_earlier_builds_are_removed() {
        let dir = target().join(format!("test-publish-{}", std::process::id()));
        let files = |names: &[&str]| names.iter().map(|name| (name.to_string(), name.as_bytes().to_vec())).collect();
        write(&dir.join("notes.txt"), b"").unwrap();
        let (old, new) = (hashed("app.js", b"1"), hashed("app.js", b"2"));
        publish(&dir, &files(&["index.html", &old, &format!("{old}.gz")])).unwrap();
        publish(&dir, &files(&["index.html", &new])).unwrap();
        let names = walk(&dir).unwrap();
        fs::remove_dir_all(&dir).unwrap();
        assert_eq!(names, [new.as_str(), "index.html", "notes.txt"]);
    }

    #[test]
    fn only_uncompressed_files_are_compressed() {
        let text = vec![b'a'; 10_000];
        let plain = BTreeMap::from([("a.txt".to_owned(), text.clone()), ("a.woff2".to_owned(), text)]);
        let (files, sizes) = compress(plain, Path::new("nowhere"), |_, _| Ok(vec![0; 9])).unwrap();
        assert_eq!(files.keys().map(String::as_str).collect::<Vec<_>>(), ["a.txt", "a.txt.br", "a.txt.gz", "a.woff2"]);
        assert_eq!((sizes[0].gzip, sizes[0].brotli, sizes[1].gzip), (9, 9, 10_000));
    }
}
