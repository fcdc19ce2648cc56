//! Makes the lines of requests about a znode.

use crate::texts::Key;

pub fn child(parent: &str, name: &str) -> Result<String, Key> {
    if name.is_empty() || name.contains('/') {
        return Err(Key::ZnodesProblemName);
    }
    Ok(format!("{}/{name}", parent.trim_end_matches('/')))
}

/// A text as one word of a request. Requests have no way to escape a quotation mark inside quotation marks.
pub fn word(text: &str) -> Result<String, Key> {
    let needs_quotes = text.is_empty() || text.contains(char::is_whitespace) || text.starts_with(['-', '"']);
    match (needs_quotes, text.contains('"')) {
        (false, _) => Ok(text.into()),
        (true, false) => Ok(format!("\"{text}\"")),
        (true, true) => Err(Key::ZnodesProblemQuotes),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::client::command_line;
    use zebu_core::wire::client::Request::SetData;

    #[test]
    fn a_typed_value_is_sent_unchanged_or_refused() {
        for value in ["", "two words", "-v", "{\"a\":1}", "<b>值</b>", " ; delete /a"] {
            let request = command_line::parse(&format!("set /a {}", word(value).unwrap()));
            assert_eq!(request, Ok(SetData { path: "/a".into(), data: Some(value.into()), version: -1 }));
        }
        assert!(word("x\" -v \"3").is_err() && child("/", "").is_err() && child("/", "a/b").is_err());
    }
}
