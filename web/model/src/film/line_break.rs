//! Breaks a text into lines, where a canvas doesn't: between words, and between Chinese characters.

/// The lines of `text`, none wider than `width` unless it is a single word.
pub fn lines(text: &str, width: f64, measure: impl Fn(&str) -> f64) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    let mut line = String::new();
    for part in parts(text) {
        if !line.is_empty() && measure(&format!("{line}{}", part.trim_end())) > width {
            lines.push(std::mem::take(&mut line).trim_end().to_string());
        }
        line.push_str(part);
    }
    lines.extend(Some(line.trim_end().to_string()).filter(|line| !line.is_empty()));
    lines
}

/// The pieces between which a line may end. A space belongs to the word before it, and no line begins with a closing mark.
fn parts(text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    let (mut start, mut last) = (0, None);
    for (at, next) in text.char_indices() {
        let may_end = last.is_some_and(|last: char| last == ' ' || is_wide(last) || is_wide(next));
        if may_end && next != ' ' && !"，。、；：？！）”》…".contains(next) && last != Some('（') && last != Some('“')
        {
            parts.extend(text.get(start..at));
            start = at;
        }
        last = Some(next);
    }
    parts.extend(text.get(start..).filter(|part| !part.is_empty()));
    parts
}

fn is_wide(c: char) -> bool {
    ('\u{2e80}'..='\u{9fff}').contains(&c) || ('\u{ff00}'..='\u{ffef}').contains(&c)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_end_between_words_and_between_chinese_characters() {
        let lines = |text, width| lines(text, width, |part| part.chars().count() as f64);
        assert_eq!(lines("server 5 leads epoch 1", 10.0), ["server 5", "leads", "epoch 1"]);
        assert_eq!(lines("uninterruptible", 4.0), ["uninterruptible"]);
        assert_eq!(lines("服务器 5 领导，第 1 纪元。", 8.0), ["服务器 5 领", "导，第 1 纪", "元。"]);
        assert_eq!(lines("（ZooKeeper）的领导者。", 11.0), ["（ZooKeeper）", "的领导者。"]);
        assert!(lines("", 4.0).is_empty());
    }
}
