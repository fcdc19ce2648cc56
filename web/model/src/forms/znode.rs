//! Makes the lines of requests about a znode.

use crate::texts::Key;

pub fn child(parent: &str, name: &str) -> Result<String, Key> {
    if name.is_empty() || name.contains('/') {
        return Err(Key::ZnodesProblemName);
    }
    Ok(format!("{}/{name}", parent.trim_end_matches('/')))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::forms::request::word;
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
