//! The room that a text needs, without asking a browser.

use unicode_linebreak::linebreaks;
use zebu_core::collections::BTreeSet;

/// The widths of the characters from space to tilde in Inter Bold, in hundredths of the type size.
const WIDTHS: [u8; 95] = [
    24, 34, 56, 65, 66, 102, 68, 34, 38, 38, 56, 68, 34, 47, 34, 39, 68, 44, 63, 65, 68, 63, 65, 59, 66, 65, 34, 35,
    68, 68, 68, 56, 102, 75, 67, 74, 73, 61, 59, 76, 75, 29, 59, 72, 57, 94, 77, 78, 65, 78, 66, 66, 67, 74, 75, 104,
    74, 74, 67, 38, 39, 38, 49, 48, 37, 59, 64, 59, 64, 60, 40, 64, 63, 28, 28, 58, 28, 92, 63, 62, 64, 64, 41, 57, 37,
    63, 60, 86, 59, 61, 58, 47, 38, 47, 68,
];

fn character_width(character: char) -> f64 {
    match character {
        ' '..='~' => f64::from(WIDTHS[character as usize - 32]) / 100.0,
        '·' | '’' => 0.34,
        '–' | '−' | '×' => 0.68,
        '\u{1F000}'.. => 1.3,
        _ => 1.0,
    }
}

/// The width of a text in bold type. Lighter type is narrower.
pub fn width(text: &str, size: f64) -> f64 {
    text.chars().map(character_width).sum::<f64>() * size
}

/// As much of a text as there is room for, with an ellipsis if something is missing.
pub fn fit(text: &str, size: f64, room: f64) -> String {
    if width(text, size) <= room + 0.01 {
        return text.into();
    }
    let mut left = room - size;
    let kept = text.chars().take_while(|character| {
        left -= character_width(*character) * size;
        left >= 0.0
    });
    format!("{}…", kept.collect::<String>().trim_end())
}

/// The start and the end of a text in `room` type sizes. Names and addresses often differ only at their end.
pub fn fit_ends(text: &str, room: f64) -> String {
    if width(text, 1.0) <= room || text.ends_with('…') {
        return fit(text, 1.0, room);
    }

    let starts = text.char_indices().rev().map(|(at, _)| at);
    let start = starts.take_while(|at| width(&text[*at..], 1.0) <= (room - 1.0) * 0.65).last().unwrap_or(text.len());
    let end = &text[start..];
    fit(text, 1.0, room - width(end, 1.0)) + end
}

/// The first of these texts that has room, or else the last one, shortened.
pub fn first_fitting(texts: &[&str], size: f64, room: f64) -> String {
    let fitting = texts.iter().find(|text| width(text, size) <= room).or(texts.last());
    fit(fitting.unwrap_or(&""), size, room)
}

/// Breaks a text into at most `most` lines that have room. The last one may be shortened.
pub fn wrap(text: &str, size: f64, room: f64, most: usize) -> Vec<String> {
    lines(text, room, most, |line| width(line, size)).iter().map(|line| fit(line, size, room)).collect()
}

/// Breaks a text where Unicode allows it. Only a single word, and the last of `most` lines, may be wider than `room`.
pub fn lines(text: &str, room: f64, most: usize, measure: impl Fn(&str) -> f64) -> Vec<String> {
    let mut lines = Vec::new();
    let (mut start, mut end) = (0, 0);
    for next in break_places(text) {
        if end > start && lines.len() + 1 < most && measure(text[start..next].trim_end()) > room {
            lines.push(text[start..end].trim_end().into());
            start = end;
        }
        end = next;
    }

    lines.extend((end > start).then(|| text[start..].trim_end().into()));
    lines
}

/// Unicode breaks after a slash and never before it. For a path it must be the other way round.
fn break_places(text: &str) -> BTreeSet<usize> {
    let usual = linebreaks(text).map(|(at, _)| at).filter(|at| *at == text.len() || !text[..*at].ends_with('/'));
    usual.chain(text.match_indices(" /").map(|(at, _)| at + 1)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shortened_text_has_room_and_shows_that_it_is_shortened() {
        for text in ["WWWWWWWWWWWW", "很长很长很长很长的值", "<script>alert(1)</script>"] {
            let short = fit(text, 20.0, 100.0);
            assert!(short.ends_with('…') && width(&short, 20.0) <= 100.0, "{short}");
        }
        assert_eq!(fit("seat", 20.0, 100.0), "seat");
    }

    #[test]
    fn lines_break_between_words() {
        assert_eq!(wrap("holds the lock", 10.0, 50.0, 2), ["holds the", "lock"]);
        assert_eq!(wrap("会话已经过期了", 10.0, 30.0, 2), ["会话已", "经过…"]);

        let lines = |text, room| lines(text, room, usize::MAX, |part| part.chars().count() as f64);
        assert_eq!(lines("uninterruptible", 4.0), ["uninterruptible"]);
        assert_eq!(lines("create /a/b", 9.0), ["create", "/a/b"]);
        assert_eq!(lines("服务器 5 领导，第 1 纪元。", 8.0), ["服务器 5 领", "导，第 1 纪", "元。"]);
        assert_eq!(lines("（ZooKeeper）的领导者。", 11.0), ["（ZooKeeper）", "的领导者。"]);
        assert!(lines("", 4.0).is_empty());
    }
}
