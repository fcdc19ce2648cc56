//! Puts scenarios and texts into the program, so that the lab works from any folder and without network: without the
//! white space that only people need, and with each text's key once for both languages.
//!
//! With `ZEBU_LESSONS=separate`, the program has only the first lesson and the English texts. The page loads the rest.

use serde_json::{Map, Value};
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{env, fs};

/// The lesson that the first screen leads to.
const FIRST: &str = "one-server";

/// A text with the key `PREFIX.KEY` replaces that of `KEY` in some runs.
const REPLACING: [&str; 5] = ["in-atomic-commit", "in-paxos", "in-raft", "real", "weighted"];

fn main() {
    let package = PathBuf::from(env::var("CARGO_MANIFEST_DIR").expect("cargo sets it"));
    // A packaged crate has its own copy.
    let files = Some(package.join("static")).filter(|copy| copy.is_dir()).unwrap_or(package.join("../../static"));
    println!("cargo::rustc-env=ZEBU_STATIC={}", files.display());

    let out = PathBuf::from(env::var("OUT_DIR").expect("cargo sets it"));
    let write = |name: &str, text: String| fs::write(out.join(name), text).expect("the output folder is writable");
    println!("cargo::rustc-env=ZEBU_FIRST_LESSON={FIRST}");
    println!("cargo::rerun-if-env-changed=ZEBU_LESSONS");
    let is_separate = env::var("ZEBU_LESSONS").is_ok_and(|value| value == "separate");
    write("scenarios.rs", scenarios(&files.join("scenarios"), is_separate));

    let [en, zh] = ["en", "zh"].map(|lang| texts(&files.join("texts").join(lang)));
    let only = en.keys().find(|key| !zh.contains_key(*key)).or(zh.keys().find(|key| !en.contains_key(*key)));
    assert_eq!(only, None, "static/texts: a text in one language only");
    write("key.rs", key_enum(&en) + &REPLACING.map(|prefix| replacements(&en, prefix)).concat());
    write("keys.txt", lines(en.keys().map(String::as_str)));
    write("en.txt", lines(en.values().filter_map(Value::as_str)));
    let chinese = lines(zh.values().filter_map(Value::as_str));
    write("zh.txt", if is_separate { String::new() } else { chinese });
}

/// A file as JSON; the program is built anew when it changes.
fn json(file: &Path) -> Value {
    println!("cargo::rerun-if-changed={}", file.display());
    let text = fs::read_to_string(file).unwrap_or_else(|e| panic!("{}: {e}", file.display()));
    serde_json::from_str(&text).unwrap_or_else(|e| panic!("{}: {e}", file.display()))
}

/// The texts of one language: all files of a folder together.
fn texts(folder: &Path) -> Map<String, Value> {
    let mut all = Map::new();
    for file in json_files(folder) {
        let Value::Object(texts) = json(&file) else { panic!("{}: no object", file.display()) };
        for (key, text) in texts {
            assert!(text.is_string(), "{}: {key} is not a string", file.display());
            assert!(all.insert(key.clone(), text).is_none(), "{}: {key} is also in another file", file.display());
        }
    }
    all
}

/// The JSON files in a folder, by name. The program is built anew when one is added or removed.
fn json_files(folder: &Path) -> Vec<PathBuf> {
    println!("cargo::rerun-if-changed={}", folder.display());
    let entries = fs::read_dir(folder).unwrap_or_else(|e| panic!("{}: {e}", folder.display()));
    let mut files: Vec<_> = entries.filter_map(|e| e.ok().map(|e| e.path())).collect();
    // On shares and USB sticks, macOS writes `._NAME.json` beside each file.
    let is_wanted = |name: &str| name.ends_with(".json") && !name.starts_with('.');
    files.retain(|file| file.file_name().and_then(|name| name.to_str()).is_some_and(is_wanted));
    files.sort();
    files
}

/// A variant for each text, in the order of the keys: `lesson.hint.next` is `LessonHintNext`.
fn key_enum(texts: &Map<String, Value>) -> String {
    let variants: String = texts.keys().map(|key| variant(key) + ",").collect();
    format!("/// The key of a text.\n#[derive(Clone, Copy, PartialEq, Eq)]\npub enum Key {{ {variants} }}")
}

fn variant(key: &str) -> String {
    key.split(['.', '-', '_']).map(|word| word[..1].to_uppercase() + &word[1..]).collect()
}

/// A constant with each usual key and the one that replaces it.
fn replacements(texts: &Map<String, Value>, prefix: &str) -> String {
    let pair = |key: &String| {
        let usual = key.strip_prefix(prefix)?.strip_prefix('.')?;
        Some(format!("(Key::{}, Key::{}),", variant(usual), variant(key)))
    };
    let pairs: String = texts.keys().filter_map(pair).collect();

    let name = prefix.to_uppercase().replace('-', "_");
    format!("\npub(super) const {name}: &[(Key, Key)] = &[{pairs}];")
}

/// Each text in a line of its own.
fn lines<'a>(texts: impl Iterator<Item = &'a str>) -> String {
    let texts: Vec<&str> = texts.collect();
    assert!(texts.iter().all(|text| !text.contains('\n')), "static/texts: a text of two lines");
    texts.join("\n")
}

/// Names and texts of all scenarios, as a piece of the program.
fn scenarios(folder: &Path, only_first: bool) -> String {
    let mut code = String::from("&[\n");
    for file in json_files(folder) {
        let name = file.file_stem().map_or_default(|s| s.to_string_lossy().into_owned());
        if only_first && name != FIRST {
            continue;
        }
        writeln!(code, "    ({name:?}, {:?}),", json(&file).to_string()).expect("a string takes it");
    }
    code.push(']');
    code
}
