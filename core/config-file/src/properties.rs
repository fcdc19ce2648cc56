//! Parses Java's properties syntax, which `zoo.cfg` uses: comments, continuation lines, escapes, and three separators.

use crate::error::ConfigError;
use crate::text;
use std::path::Path;
use std::str::EncodeUtf16;

const FORM_FEED: u16 = 0xc;

/// One `key=value` entry of the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Its first line, counted from 1; 0 if the entry is not from the file.
    pub line: usize,
    /// The unescaped key.
    pub key: String,
    /// The unescaped value without surrounding whitespace.
    pub value: String,
}

impl Entry {
    /// Whether it is written in the file. If not, it is a Java property, or follows from another entry.
    pub fn is_in_file(&self) -> bool {
        self.line > 0
    }

    /// The value, or `***` if it is a password.
    pub fn shown_value(&self) -> &str {
        let key = self.key.to_ascii_lowercase();
        if key.ends_with("password") || key.ends_with("passwd") || key.contains("superdigest") {
            "***"
        } else {
            &self.value
        }
    }
}

/// The most entries of a file. An ensemble of 255 servers with groups and weights has fewer than 1,000.
const MAX_ENTRIES: usize = 10_000;

/// Parses all entries, in the order of the file. Keys can occur more than once.
///
/// # Errors
/// An entry is not valid text, or a `\u` escape lacks its four hexadecimal digits, or there are too many entries.
pub fn parse(file: &Path, bytes: &[u8]) -> Result<Vec<Entry>, ConfigError> {
    let text = text::decode(bytes);
    let mut entries = Vec::new();
    let mut lines = text.lines().enumerate();
    while let Some((index, first)) = lines.next() {
        let first = first.trim_start();
        if first.is_empty() || first.starts_with(['#', '!']) {
            continue;
        }

        if entries.len() == MAX_ENTRIES {
            let what = format!("more than {MAX_ENTRIES} settings, which is the limit; check that it is the right file");
            return Err(ConfigError::Syntax { file: file.into(), line: index + 1, what });
        }

        let mut logical = first.to_string();
        while ends_in_escape(&logical) {
            logical.pop();
            let Some((_, more)) = lines.next() else { break };
            logical.push_str(more.trim_start());
        }
        entries.push(parse_entry(file, index + 1, &logical)?);
    }
    Ok(entries)
}

/// Parses a line that is joined with its continuation lines.
fn parse_entry(file: &Path, line: usize, text: &str) -> Result<Entry, ConfigError> {
    let syntax = |what: &str| ConfigError::Syntax { file: file.into(), line, what: what.into() };
    if text.contains([char::REPLACEMENT_CHARACTER, '\0']) {
        return Err(syntax("invalid UTF-8; save the file as UTF-8"));
    }

    let (key, value) = split(text);
    let unescaped = |raw| unescape(raw).ok_or_else(|| syntax("\\u must be followed by four hexadecimal digits"));
    Ok(Entry { line, key: unescaped(key)?, value: unescaped(value)?.trim().to_string() })
}

/// Whether the line ends with an odd number of backslashes.
fn ends_in_escape(line: &str) -> bool {
    line.bytes().rev().take_while(|b| *b == b'\\').count() % 2 == 1
}

/// Splits a line into key and value. One `=` or `:` with surrounding whitespace is the separator.
fn split(line: &str) -> (&str, &str) {
    let (key, rest) = line.split_at(end_of_key(line));
    let rest = rest.trim_start();
    let value = rest.strip_prefix(['=', ':']).unwrap_or(rest);
    (key, value.trim_start())
}

/// The position of the first unescaped `=`, `:` or whitespace, or else the end of the line.
fn end_of_key(line: &str) -> usize {
    let mut is_escaped = false;
    for (position, c) in line.char_indices() {
        if is_escaped {
            is_escaped = false;
        } else if c == '\\' {
            is_escaped = true;
        } else if matches!(c, '=' | ':') || c.is_whitespace() {
            return position;
        }
    }
    line.len()
}

/// Resolves escapes; `None` for a `\u` without its digits. Each `\u` is a UTF-16 unit, so two can be one character.
fn unescape(raw: &str) -> Option<String> {
    let mut out = Vec::with_capacity(raw.len());
    let mut units = raw.encode_utf16();
    while let Some(unit) = units.next() {
        if unit != u16::from(b'\\') {
            out.push(unit);
            continue;
        }
        let Some(escaped) = units.next() else { break };
        out.push(match u8::try_from(escaped) {
            Ok(b't') => u16::from(b'\t'),
            Ok(b'n') => u16::from(b'\n'),
            Ok(b'r') => u16::from(b'\r'),
            Ok(b'f') => FORM_FEED,
            Ok(b'u') => four_hex_digits(&mut units)?,
            _ => escaped,
        });
    }
    Some(String::from_utf16_lossy(&out))
}

fn four_hex_digits(units: &mut EncodeUtf16<'_>) -> Option<u16> {
    let mut code = 0;
    for _ in 0..4 {
        let digit = char::from_u32(units.next()?.into())?.to_digit(16)?;
        code = code * 16 + u16::try_from(digit).ok()?;
    }
    Some(code)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(text: &str) -> Vec<(usize, String, String)> {
        let entries = parse(Path::new("zoo.cfg"), text.as_bytes()).expect("valid properties");
        entries.into_iter().map(|e| (e.line, e.key, e.value)).collect()
    }

    #[test]
    fn javas_properties_syntax_is_accepted() {
        for (text, key, value) in [
            ("a=1", "a", "1"),
            ("a = 1 ", "a", "1"),
            ("  a:1", "a", "1"),
            ("a 1", "a", "1"),
            ("a", "a", ""),
            ("a=b=c", "a", "b=c"),
            ("a\\=b=c", "a=b", "c"),
            ("a=C:\\\\zk", "a", "C:\\zk"),
            ("a=\\u0041\\tb", "a", "A\tb"),
            ("a=\\ud83d\\ude00 \\ud83d", "a", "\u{1f600} \u{fffd}"),
            ("a=one,\\\n   two", "a", "one,two"),
            ("a=end\\", "a", "end"),
            ("a==", "a", "="),
            ("a=1\r\n", "a", "1"),
            ("server.1=h:2888:3888;2181", "server.1", "h:2888:3888;2181"),
        ] {
            assert_eq!(pairs(text), [(1, key.to_string(), value.to_string())], "{text:?}");
        }
    }

    #[test]
    fn comments_and_blank_lines_are_skipped_but_counted() {
        let entries = pairs("# x=1\n\n  ! y=2\na=1\\\n2\nb=3\na=4\n");
        let expected = [(4, "a", "12"), (6, "b", "3"), (7, "a", "4")];
        assert_eq!(entries, expected.map(|(l, k, v)| (l, k.to_string(), v.to_string())));
    }

    #[test]
    fn errors_name_the_line() {
        for (bytes, line) in [(&b"a=1\nb=\\u12"[..], 2), (b"a=1\nb=2\nc=\xff", 3), (b"a=\\uzzzz", 1)] {
            let error = parse(Path::new("zoo.cfg"), bytes).expect_err("not valid").to_string();
            assert!(error.starts_with(&format!("zoo.cfg, line {line}: ")), "{error}");
        }
    }
}
