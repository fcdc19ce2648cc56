//! Changes single keys of a `zoo.cfg`, and keeps all other lines.

use super::properties::{self, Entry};
use std::path::Path;
use zebu_config_file::text::normalize;

/// The content of a `zoo.cfg`. It is kept as bytes, so that comments in a legacy encoding stay as they are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigText {
    lines: Vec<Line>,
}

/// A line with its continuation lines.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Line {
    bytes: Vec<u8>,
    /// `None` for a comment, an empty line, or one that the server refuses.
    entry: Option<Entry>,
}

impl Line {
    fn parse(bytes: Vec<u8>) -> Line {
        let entry = properties::parse(Path::new("zoo.cfg"), &bytes).ok().and_then(|mut entries| entries.pop());
        Line { bytes, entry }
    }

    fn key(&self) -> Option<&str> {
        Some(self.entry.as_ref()?.key.trim_start_matches("zookeeper."))
    }

    fn has_key(&self, key: &str) -> bool {
        self.key().is_some_and(|own| own.eq_ignore_ascii_case(key))
    }
}

impl ConfigText {
    /// Takes the content of a file, as an editor may have saved it.
    pub fn new(content: &[u8]) -> ConfigText {
        ConfigText { lines: logical_lines(&normalize(content)).into_iter().map(Line::parse).collect() }
    }

    /// All keys with their values, in the order of the file. The keys lack the optional prefix `zookeeper.`.
    pub fn entries(&self) -> impl Iterator<Item = (&str, &str)> {
        self.lines.iter().filter_map(|line| Some((line.key()?, line.entry.as_ref()?.value.as_str())))
    }

    /// The value that counts, which is the last one.
    pub fn get(&self, key: &str) -> Option<&str> {
        let line = self.lines.iter().rfind(|line| line.has_key(key))?;
        Some(&line.entry.as_ref()?.value)
    }

    /// Puts a new line in the place of the key's lines, or else at the end.
    pub fn set(&mut self, key: &str, value: &str) {
        let place = self.lines.iter().position(|line| line.has_key(key)).unwrap_or(self.lines.len());
        self.remove(key);
        self.lines.insert(place, Line::parse(format!("{key}={}\n", escape(value)).into_bytes()));
    }

    /// Removes all lines of a key.
    pub fn remove(&mut self, key: &str) {
        self.lines.retain(|line| !line.has_key(key));
    }

    /// Removes the lines of all keys for which `is_unwanted` is true.
    pub fn remove_where(&mut self, is_unwanted: impl Fn(&str) -> bool) {
        self.lines.retain(|line| !line.key().is_some_and(&is_unwanted));
    }

    /// Adds lines at the end.
    pub fn append(&mut self, text: &str) {
        self.lines.extend(ConfigText::new(text.as_bytes()).lines);
    }

    /// The new content of the file.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.lines.iter().flat_map(|line| &line.bytes).copied().collect()
    }
}

/// Escapes a value. Apache's server reads the file as Latin-1, so only ASCII means the same to both.
pub fn escape(value: &str) -> String {
    let unit = |unit: u16| match u8::try_from(unit) {
        Ok(b'\\') => r"\\".into(),
        Ok(byte @ b' '..=b'~') => char::from(byte).to_string(),
        Ok(_) | Err(_) => format!(r"\u{unit:04x}"),
    };
    value.encode_utf16().map(unit).collect()
}

/// The logical lines of a properties file, each with its continuation lines.
pub(super) fn logical_lines(text: &[u8]) -> Vec<Vec<u8>> {
    let mut all: Vec<Vec<u8>> = Vec::new();
    let mut continues = false;
    for line in text.strip_suffix(b"\n").unwrap_or(text).split(|b| *b == b'\n') {
        let is_comment = !continues && matches!(line.trim_ascii_start(), [b'#' | b'!', ..]);
        let whole = [line, b"\n"].concat();
        match all.last_mut() {
            Some(last) if continues => last.extend(whole),
            _ => all.push(whole),
        }

        let final_backslashes = line.iter().rev().take_while(|b| **b == b'\\').count();
        continues = !is_comment && final_backslashes % 2 == 1;
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edited(content: &[u8], edit: impl FnOnce(&mut ConfigText)) -> Vec<u8> {
        let mut text = ConfigText::new(content);
        edit(&mut text);
        text.to_bytes()
    }

    #[test]
    fn only_the_lines_of_the_key_change() {
        let content = b"# caf\xe9 dataLogDir=/x\n dataLogDir = /old\\\n  /log\ntickTime=2\nzookeeper.dataLogDir:/later";
        let set = |text: &mut ConfigText| text.set("dataLogDir", "/new");

        assert_eq!(ConfigText::new(content).get("dataLogDir"), Some("/later"));
        assert_eq!(edited(content, set), b"# caf\xe9 dataLogDir=/x\ndataLogDir=/new\ntickTime=2\n");
        assert_eq!(edited(content, |text| text.remove("dataLogDir")), b"# caf\xe9 dataLogDir=/x\ntickTime=2\n");
        assert_eq!(edited(b"\xef\xbb\xbfa=1\r\nb=2", set), b"a=1\nb=2\ndataLogDir=/new\n");
    }

    #[test]
    fn any_name_is_read_back() {
        let dir = "/日志/a b\\c=😀";
        let content = edited(b"a=1\n", |text| text.set("dataLogDir", dir));
        assert_eq!(properties::parse(Path::new("zoo.cfg"), &content).expect("valid")[1].value, dir);
    }
}
