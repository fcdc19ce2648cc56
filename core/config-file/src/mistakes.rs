//! Recognises values that were written for a shell or a template. In a properties file they are taken literally.

/// What is probably wrong with a value, as the end of the sentence "the key must be …".
pub fn in_value(value: &str) -> Option<&'static str> {
    let is_variable = |part: &str| part.starts_with('$') || (part.starts_with('%') && part.matches('%').count() > 1);
    if value.starts_with(['"', '\'', '“', '‘', '„']) {
        Some("written without quotes")
    } else if ["${", "$(", "{{", "<%"].iter().any(|mark| value.contains(mark)) || value.split('/').any(is_variable) {
        Some("written without variables, since they are not expanded")
    } else if value == "~" || value.starts_with("~/") {
        Some("written without ~, since it is not expanded")
    } else if value.split_whitespace().skip(1).any(|word| word.starts_with('#') || word.starts_with("//")) {
        Some("written without a comment after it; a comment needs its own line")
    } else if value.contains(is_invisible) {
        Some("written without invisible characters; type the line again")
    } else {
        None
    }
}

/// Whether editors don't show this character. Text that is copied from web pages can contain some.
fn is_invisible(c: char) -> bool {
    (c.is_control() && c != '\t')
        || matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}')
}

/// Whether `written` looks like a misspelling of `key`.
pub fn resembles(written: &str, key: &str) -> bool {
    written.chars().count().abs_diff(key.chars().count()) <= 2
        && strsim::osa_distance(&written.to_ascii_lowercase(), &key.to_ascii_lowercase()) <= 2
}
