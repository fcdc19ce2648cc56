//! Breaks texts of the help into lines. clap does that for the options, but would tear tables apart.

/// The help fits into a terminal of so many columns.
pub const WIDTH: usize = 80;

/// What `man` leaves of such a terminal, between its margins.
const MAN_WIDTH: usize = 71;

/// Breaks a text that the manual pages have too. See [`wrap_at`].
pub fn wrap(start: &str, indent: usize, text: &str) -> String {
    wrap_at(MAN_WIDTH, start, indent, text)
}

/// Breaks `text` into lines. The first begins with `start`, and the others with `indent` spaces.
pub fn wrap_at(width: usize, start: &str, indent: usize, text: &str) -> String {
    let mut lines = Vec::new();
    let mut line = String::from(start);
    let mut has_words = false;
    for word in text.split_whitespace() {
        if has_words && line.chars().count() + 1 + word.chars().count() > width {
            lines.push(std::mem::replace(&mut line, " ".repeat(indent)));
        } else if has_words {
            line.push(' ');
        }
        line.push_str(word);
        has_words = true;
    }
    lines.push(line);
    lines.join("\n")
}

/// Lays out the text that follows the options of a command. Lines that aren't indented are prose. An indented line with
/// a gap of two spaces is a row of a table. Other indented lines are examples, and stay as they are.
pub fn lay_out(text: &str) -> String {
    let mut laid_out = Vec::new();
    let mut lines = text.lines().peekable();
    while let Some(line) = lines.next() {
        if line.is_empty() {
            laid_out.push(String::new());
        } else if line.starts_with(' ') {
            laid_out.push(wrap_row(line));
        } else {
            let mut paragraph = String::from(line);
            while let Some(next) = lines.next_if(|next| continues_paragraph(next)) {
                paragraph = format!("{paragraph} {next}");
            }
            laid_out.push(wrap("", 0, &paragraph));
        }
    }
    laid_out.join("\n")
}

fn continues_paragraph(line: &str) -> bool {
    !line.is_empty() && !line.starts_with(' ')
}

/// The last column continues below its own start.
fn wrap_row(line: &str) -> String {
    let Some((_, last_column)) = line.trim().rsplit_once("  ") else { return line.into() };
    let start = line.trim_end().strip_suffix(last_column).unwrap_or_default();
    wrap(start, start.chars().count(), last_column)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prose_is_filled_rows_keep_their_columns_and_examples_stay() {
        let words = |count| vec!["word"; count].join(" ");
        let text = format!("{}\n{}\n\nRows:\n  name   {}\n  zebu {}", words(10), words(10), words(16), words(20));
        let expected = [
            words(14),
            words(6),
            String::new(),
            "Rows:".into(),
            format!("  name   {}", words(12)),
            format!("         {}", words(4)),
            format!("  zebu {}", words(20)),
        ];
        assert_eq!(lay_out(&text), expected.join("\n"));
    }
}
