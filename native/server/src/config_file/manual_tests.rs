//! Compares the keys that the code knows with those in the manual.
//!
//! Each key has a row in a table of `docs/configuration.md`. A name that ends in `.N` stands for numbered keys.

use super::apache_keys::{UNREAD, meaning_of_other_words};
use super::switch_tests::keys_of_the_parser;
use super::*;
use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use zebu_config_file::members::PREFIXES;

const PACKAGE: &str = env!("CARGO_MANIFEST_DIR");

/// A key in the first column of a table.
struct Row {
    key: String,
    is_zebus_own: bool,
}

/// The folder of the manual; `None` in a packed crate, which doesn't contain it.
fn docs() -> Option<PathBuf> {
    let is_packed = Path::new(PACKAGE).join("Cargo.toml.orig").exists();
    if is_packed { None } else { Some(Path::new(PACKAGE).join("../../docs")) }
}

/// The texts of the files in `folder` with this extension.
fn texts_in(folder: &Path, extension: &str) -> Vec<String> {
    let paths = fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("a file").path());
    let wanted = paths.filter(|path| path.extension().is_some_and(|found| found == extension));
    wanted.map(|path| read_text(&path).expect("readable")).collect()
}

/// The keys that the parser reads.
fn read_keys() -> BTreeSet<String> {
    let mut keys = keys_of_the_parser();
    keys.extend(PREFIXES.map(|prefix| format!("{prefix}N")));

    // The parser records a numbered key only if the file has one, so their prefixes come from the source.
    for source in texts_in(&Path::new(PACKAGE).join("src/config_file"), "rs") {
        for call in source.split("with_prefix(\"").skip(1) {
            let (prefix, _) = call.split_once('"').expect("a closing quote");
            keys.insert(format!("{prefix}N"));
        }
    }
    keys
}

/// The keys that the parser doesn't read, and that have one of these verdicts.
fn unread_keys(verdicts: &[SettingVerdict]) -> BTreeSet<String> {
    let lists = UNREAD.iter().filter(|(_, verdict, _)| verdicts.contains(verdict));
    lists.flat_map(|(names, ..)| names.split_whitespace()).map(String::from).collect()
}

fn known_keys() -> BTreeSet<String> {
    &read_keys() | &unread_keys(&[SettingVerdict::Refused, SettingVerdict::Ignored, SettingVerdict::Irrelevant])
}

/// The keys in the tables of `docs/configuration.md`. The paragraph before a table may name their prefixes.
fn rows(docs: &Path) -> Vec<Row> {
    let page = read_text(&docs.join("configuration.md")).expect("the manual");
    let paragraphs: Vec<&str> = page.split("\n\n").collect();

    let mut rows = Vec::new();
    for [introduction, table] in paragraphs.array_windows() {
        if !table.starts_with("| Key |") && !table.starts_with("| Java property |") {
            continue;
        }
        let code_spans = introduction.split('`').skip(1).step_by(2);
        let mut prefixes: Vec<&str> = code_spans.filter(|code| code.ends_with('.')).collect();
        if prefixes.is_empty() {
            prefixes.push("");
        }

        for line in table.lines() {
            let cell = line.split('|').nth(1).expect("a cell").trim();
            for name in names_in(cell) {
                for prefix in &prefixes {
                    rows.push(Row { key: format!("{prefix}{name}"), is_zebus_own: cell.contains('†') });
                }
            }
        }
    }
    rows
}

/// The keys in the list with which a cell begins, without their values.
fn names_in(cell: &str) -> Vec<String> {
    let codes = cell.split(", ").map_while(|item| item.strip_prefix('`'));
    let names = codes.filter_map(|code| code.split(['`', '=']).next());
    names.map(|name| name.replace("group.G", "group.N")).collect()
}

#[test]
fn each_key_that_has_an_effect_or_a_warning_is_in_the_manual() {
    let Some(docs) = docs() else { return };
    let documented: BTreeSet<String> = rows(&docs).into_iter().map(|row| row.key).collect();
    let keys = &read_keys() | &unread_keys(&[SettingVerdict::Refused, SettingVerdict::Ignored]);

    let missing: Vec<_> = keys.difference(&documented).collect();
    assert!(missing.is_empty(), "add these keys to a table in docs/configuration.md: {missing:?}");
}

#[test]
fn each_key_in_the_manual_is_known() {
    let Some(docs) = docs() else { return };
    let known = known_keys();
    let is_known = |name: &str| match name.strip_suffix('*') {
        Some(prefix) => known.iter().any(|key| key.starts_with(prefix)),
        None => known.contains(name),
    };

    let unknown: Vec<_> = rows(&docs).into_iter().map(|row| row.key).filter(|key| !is_known(key)).collect();
    assert!(unknown.is_empty(), "docs/configuration.md has keys that the server doesn't know: {unknown:?}");
}

#[test]
fn each_key_in_an_example_of_any_page_is_known() {
    let Some(docs) = docs() else { return };
    let pages = texts_in(&docs, "md").concat();
    let blocks = pages.split("\n```").filter_map(|block| block.split_once('\n'));
    let examples = blocks.filter(|(language, _)| matches!(*language, "ini" | "properties")).map(|(_, text)| text);
    let entries = examples.flat_map(|text| properties::parse(&docs, text.as_bytes()).expect(text));
    let keys: BTreeSet<String> = entries.map(|entry| entry.key).collect();
    assert!(keys.contains("sslQuorum"), "the examples were not found");

    let known = known_keys();
    let is_numbered = |key: &str| key.split_once('.').is_some_and(|(start, _)| known.contains(&format!("{start}.N")));
    let unknown: Vec<_> = keys.iter().filter(|key| !known.contains(*key) && !is_numbered(key)).collect();
    assert!(unknown.is_empty(), "examples in docs/ have keys that the server doesn't know: {unknown:?}");
}

#[test]
fn no_key_that_only_zebu_has_is_read_like_a_java_property() {
    let Some(docs) = docs() else { return };
    for row in rows(&docs).iter().filter(|row| row.is_zebus_own) {
        assert_eq!(meaning_of_other_words(&row.key), None, "{}", row.key);
    }
}
