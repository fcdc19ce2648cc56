//! `zebu lab --export`: writes the lab as a folder for a web server, or as one HTML file.

use super::files::LabFiles;
use crate::output::say;
use std::path::{Path, PathBuf, is_separator};
use zebu_lab_export::{Files, folder, names, page, single_file};

/// The options of an export.
#[derive(Debug, clap::Args)]
#[group(id = "exporting", conflicts_with_all = [
    "source", "at", "no_contents", "http", "command_url", "AccessFlags", "Filter",
])]
pub struct Export {
    /// Write the lab to PATH instead of serving it: as one file that opens without a network if PATH ends in .html,
    /// otherwise as a folder for any web server. An earlier export is replaced; other files are never changed.
    #[arg(id = "export", long, value_name = "PATH")]
    pub path: Option<PathBuf>,
    /// The address at which you will publish the exported folder. Most sites need it to show a picture beside a link.
    #[arg(long, requires = "export", value_parser = folder_url)]
    pub url: Option<String>,
}

/// Why the lab was not exported.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    #[error(
        "this zebu was compiled without the lab, so it has none to export; install it without ZEBU_LAB=none, or give it \
         a folder with --lab: `cargo xtask demo` builds one into target/demo-lab, and `cargo xtask lab` into dist"
    )]
    NoLab,
    #[error("--url is only for a folder, because one file has no picture beside it; leave it out, or export a folder")]
    UrlOfFile,
    #[error(transparent)]
    Lab(#[from] zebu_lab_export::Error),
}

/// Writes the lab, and says what to do with it.
pub fn run(lab: &LabFiles, path: &Path, url: Option<&str>) -> Result<(), ExportError> {
    if is_html(path) && url.is_some() {
        return Err(ExportError::UrlOfFile);
    }
    if lab.get(names::PAGE).is_none() {
        return Err(ExportError::NoLab);
    }

    let mut files = folder::read(&|name| Some(lab.get(name)?.data.into_owned()))?;
    if let Some(url) = url {
        page::set_url(&mut files, url)?;
    }
    // The demo's lab has no compressed files.
    let files = folder::with_gzip(files)?;

    if is_html(path) { write_file(path, &files) } else { write_folder(path, &files, url) }
}

fn is_html(path: &Path) -> bool {
    if path.to_string_lossy().ends_with(is_separator) {
        return false;
    }
    path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("html") || ending.eq_ignore_ascii_case("htm"))
}

fn write_file(path: &Path, files: &Files) -> Result<(), ExportError> {
    let html = single_file::build(files)?;
    single_file::write(path, &html)?;

    say!("Wrote the lab to the file {} ({}).", path.display(), megabytes(html.len()));
    say!("Open it with a double-click, or hand it out. It needs no network and no other file.");
    Ok(())
}

fn write_folder(path: &Path, files: &Files, url: Option<&str>) -> Result<(), ExportError> {
    folder::write(path, files)?;

    let size = megabytes(files.values().map(Vec::len).sum());
    say!("Wrote the lab to the folder {} ({} files, {size}).", path.display(), files.len());
    if let Some(url) = url {
        say!("Copy it to your web server, so that it opens at {url}");
    } else {
        say!("Copy it to any folder of a web server. For a picture beside links to it, add --url with its address.");
    }
    say!("It doesn't open from the disk. For that, export to a name that ends in .html.");
    Ok(())
}

fn megabytes(bytes: usize) -> String {
    format!("{:.1} MB", bytes as f64 / 1e6)
}

/// The address of a folder, with a `/` at its end.
fn folder_url(text: &str) -> Result<String, &'static str> {
    let place = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://")).unwrap_or_default();
    if place.is_empty() || place.starts_with('/') {
        return Err("write the whole address of the folder, such as https://example.org/lab/");
    }
    if place.contains(['?', '#']) || place.contains(char::is_control) {
        return Err("write only the address of the folder, without a part after ? or #");
    }

    let folder = text.strip_suffix("/index.html").unwrap_or(text).trim_end_matches('/');
    Ok(format!("{}/", folder.replace(' ', "%20")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_that_of_a_folder() {
        for end in ["my lab", "my%20lab/", "my lab/index.html"] {
            assert_eq!(folder_url(&format!("https://example.org/{end}")).unwrap(), "https://example.org/my%20lab/");
        }
        for wrong in ["", "example.org", "https://", "https:///lab", "file:///lab", "http://example.org/#/course"] {
            assert!(folder_url(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_program_without_the_lab_says_how_to_get_one() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("lab");

        let error = run(&LabFiles::Embedded(|_| None), &path, None).unwrap_err();
        assert!(error.to_string().contains("--lab"), "{error}");
        assert!(!path.exists());
    }
}
