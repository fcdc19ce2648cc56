//! Tracks the compound commands of a script, such as `if … fi`. A shell may or may not run what is inside them.

use super::syntax::{WordParts, start};

/// The blocks that are open.
#[derive(Default)]
pub struct Blocks {
    /// The words that end them. The innermost one is last.
    ends: Vec<&'static str>,
}

impl Blocks {
    /// Whether the present command is inside a block.
    pub fn is_inside(&self) -> bool {
        !self.ends.is_empty()
    }

    /// Opens and closes blocks for the reserved words with which a command begins. Returns the words after them.
    pub fn enter<'w>(&mut self, mut words: &'w [WordParts]) -> &'w [WordParts] {
        if let Some(brace) = position(words, "{") {
            // Skips the head of a function.
            words = words.split_at(brace).1;
        } else if position(words, "case") == Some(0) {
            self.ends.push("esac");
        }
        if self.ends_with("esac")
            && let Some(end) = position(words, ")")
        {
            // Skips the pattern of a case.
            words = words.split_at(end + 1).1;
        }

        while let [first, rest @ ..] = words {
            match start(first).as_str() {
                "if" => self.ends.push("fi"),
                "do" => self.ends.push("done"),
                "{" => self.ends.push("}"),
                "(" => self.ends.push(")"),
                "then" | "else" | "elif" | "!" => {}
                word if self.ends_with(word) => {
                    self.ends.pop();
                }
                _ => break,
            }
            words = rest;
        }
        words
    }

    /// Closes a subshell that ends in this command. Returns the words before its `)`.
    pub fn leave_subshell<'w>(&mut self, words: &'w [WordParts]) -> &'w [WordParts] {
        if self.ends_with(")")
            && let Some(end) = position(words, ")")
        {
            self.ends.pop();
            return words.split_at(end).0;
        }
        words
    }

    /// Whether `word` ends the innermost block.
    fn ends_with(&self, word: &str) -> bool {
        self.ends.last() == Some(&word)
    }
}

fn position(words: &[WordParts], wanted: &str) -> Option<usize> {
    words.iter().position(|word| start(word) == wanted)
}
