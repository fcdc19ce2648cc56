//! Splits a line into words. As in zkCli, single or double quotes can enclose a whole word.

use std::fmt;

/// One word of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Word {
    /// The word without its quotes.
    pub text: String,
    /// Whether it was quoted. A quoted word is never a flag.
    pub quoted: bool,
}

/// The error for a quote that is never closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenQuote(pub char);

impl fmt::Display for OpenQuote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "missing closing quote: {}", self.0)
    }
}

/// Splits a line at whitespace.
///
/// # Errors
/// A quote that is never closed.
pub fn split(line: &str) -> Result<Vec<Word>, OpenQuote> {
    let mut words = Vec::new();
    let mut rest = line.trim_start();
    while let Some(first) = rest.chars().next() {
        let after = if matches!(first, '"' | '\'') {
            let (text, after) = rest[1..].split_once(first).ok_or(OpenQuote(first))?;
            words.push(Word { text: text.into(), quoted: true });
            after
        } else {
            let (text, after) = rest.split_at(rest.find(char::is_whitespace).unwrap_or(rest.len()));
            words.push(Word { text: text.into(), quoted: false });
            after
        };
        rest = after.trim_start();
    }
    Ok(words)
}

/// The words of the program's arguments. The calling shell has already removed the quotes.
pub fn of_arguments(arguments: &[String]) -> Vec<Word> {
    arguments.iter().map(|text| Word { text: text.clone(), quoted: false }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_split_at_unquoted_whitespace() {
        for (line, want) in [
            ("", vec![]),
            ("   ", vec![]),
            ("ls /", vec!["ls", "/"]),
            ("  set  /a\t1 ", vec!["set", "/a", "1"]),
            ("set /a \"two words\"", vec!["set", "/a", "two words"]),
            ("set /a 'it is \"so\"' -s", vec!["set", "/a", "it is \"so\"", "-s"]),
            ("set /a \"\"", vec!["set", "/a", ""]),
            ("set /a it's", vec!["set", "/a", "it's"]),
            ("set /ä 'ü'", vec!["set", "/ä", "ü"]),
        ] {
            let words = split(line).unwrap_or_else(|e| panic!("{line}: {e}"));
            assert_eq!(words.iter().map(|w| w.text.as_str()).collect::<Vec<_>>(), want, "{line:?}");
        }
        let words = split("set \"-s\" -s").unwrap();
        assert_eq!(words.iter().map(|w| w.quoted).collect::<Vec<_>>(), [false, true, false]);
    }

    #[test]
    fn an_unclosed_quote_is_an_error() {
        for (line, mark) in [("set /a \"x", '"'), ("set '", '\'')] {
            assert_eq!(split(line), Err(OpenQuote(mark)), "{line:?}");
        }
    }
}
