//! Splits a shell script into simple commands and their words.

/// How deep expansions may be nested.
const MAX_DEPTH: usize = 16;

/// A part of a word.
#[derive(Debug)]
pub enum WordPart {
    /// A literal character.
    Char(char),
    /// `$name`, `${name}`, or with an operator and a word, as in `${name:-word}`.
    Variable { name: String, operation: Option<(&'static str, WordParts)> },
    /// A command substitution, an array, or another expansion that needs a shell.
    Computed,
}

/// The parts of a word, each with its line.
pub type WordParts = Vec<(usize, WordPart)>;

/// A simple command. Reserved words and parentheses are ordinary words here.
#[derive(Debug, Default)]
pub struct ShellCommand {
    /// Its first line.
    pub line: usize,
    /// Whether it follows `&&`, `||` or `|`.
    pub is_chained: bool,
    /// Its words, without quotes.
    pub words: Vec<WordParts>,
}

/// Why a script can't be split.
#[derive(Debug)]
pub struct SyntaxError {
    /// The first line of the word.
    pub line: usize,
    /// What is wrong.
    pub what: &'static str,
}

/// The commands of a script.
pub fn commands(text: &str) -> Result<Vec<ShellCommand>, SyntaxError> {
    let mut lexer = Lexer { rest: text, line: 1 };
    let mut all = Vec::new();
    let mut command = ShellCommand::default();
    while let Some(c) = lexer.peek() {
        let line = lexer.line;
        if command.words.is_empty() {
            command.line = line;
        }
        if lexer.take_any(&["\\\n", " ", "\t"]).is_some() {
            continue;
        }

        if c == '#' {
            lexer.take_while(|c| c != '\n');
        } else if let Some(separator) = lexer.take_any(&["&&", "||", "|", "&", ";", "\n"]) {
            if !command.words.is_empty() {
                all.push(std::mem::take(&mut command));
            }
            if matches!(separator, "&&" | "||" | "|") {
                command.is_chained = true;
            }
        } else if lexer.take_any(&["(", ")"]).is_some() {
            command.words.push(vec![(line, WordPart::Char(c))]);
        } else {
            command.words.push(lexer.parts(End::Word, 0).map_err(|what| SyntaxError { line, what })?);
        }
    }
    all.push(command);
    Ok(all)
}

/// The literal text at the start of a word.
pub fn start(word: &[(usize, WordPart)]) -> String {
    word.iter().map_while(|(_, part)| if let WordPart::Char(c) = part { Some(*c) } else { None }).collect()
}

/// Whether `c` can be part of a variable's name.
pub fn is_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// What ends a sequence of parts.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    Word,
    Quote,
    Brace,
    Parenthesis,
}

struct Lexer<'a> {
    rest: &'a str,
    line: usize,
}

impl<'a> Lexer<'a> {
    fn peek(&self) -> Option<char> {
        self.rest.chars().next()
    }

    fn advance(&mut self, bytes: usize) -> &'a str {
        let (taken, rest) = self.rest.split_at(bytes);
        self.line += taken.matches('\n').count();
        self.rest = rest;
        taken
    }

    fn take(&mut self) -> Result<char, &'static str> {
        let c = self.peek().ok_or("a closing quote or bracket is missing")?;
        self.advance(c.len_utf8());
        Ok(c)
    }

    /// Takes `text` if it comes next.
    fn takes(&mut self, text: &str) -> bool {
        let is_next = self.rest.starts_with(text);
        if is_next {
            self.advance(text.len());
        }
        is_next
    }

    /// Takes the first of `texts` that comes next.
    fn take_any(&mut self, texts: &[&'static str]) -> Option<&'static str> {
        let text = texts.iter().find(|text| self.rest.starts_with(**text))?;
        self.advance(text.len());
        Some(text)
    }

    fn take_while(&mut self, wanted: impl Fn(char) -> bool) -> &'a str {
        self.advance(self.rest.find(|c| !wanted(c)).unwrap_or(self.rest.len()))
    }

    /// Reads up to `end`. `depth` counts the quotes and brackets that are open.
    fn parts(&mut self, end: End, depth: usize) -> Result<WordParts, &'static str> {
        if depth > MAX_DEPTH {
            return Err("quotes and brackets are nested too deeply");
        }
        let mut parts = WordParts::new();
        loop {
            if end == End::Word && self.peek().is_none_or(|c| " \t\n;&|)".contains(c)) {
                return Ok(parts);
            }
            let line = self.line;
            match (self.take()?, end) {
                ('"', End::Quote) | ('}', End::Brace) | (')', End::Parenthesis) => return Ok(parts),
                ('"', _) => parts.extend(self.parts(End::Quote, depth + 1)?),
                ('\'', End::Word | End::Brace | End::Parenthesis) => {
                    while !self.takes("'") {
                        parts.push((self.line, WordPart::Char(self.take()?)));
                    }
                }
                ('\\', _) => match self.take()? {
                    '\n' => {}
                    c if end == End::Quote && !"$`\"\\".contains(c) => {
                        parts.extend([(line, WordPart::Char('\\')), (line, WordPart::Char(c))]);
                    }
                    c => parts.push((line, WordPart::Char(c))),
                },
                ('`', _) => {
                    while self.take()? != '`' {}
                    parts.push((line, WordPart::Computed));
                }
                ('(', End::Word | End::Parenthesis) => {
                    self.parts(End::Parenthesis, depth + 1)?;
                    parts.push((line, WordPart::Computed));
                }
                ('<', End::Word) if self.peek() == Some('<') => {
                    return Err("Zebu can't read a here-document (<<); remove it from the script");
                }
                ('“' | '”' | '‘' | '’', End::Word) => {
                    return Err("typographic quotes are not valid here; use straight quotes (\") instead");
                }
                ('$', _) => parts.push((line, self.expansion(end, depth + 1)?)),
                (c, _) => parts.push((line, WordPart::Char(c))),
            }
        }
    }

    /// Reads what follows a `$`.
    fn expansion(&mut self, end: End, depth: usize) -> Result<WordPart, &'static str> {
        if self.takes("(") {
            return self.parts(End::Parenthesis, depth).map(|_| WordPart::Computed);
        }

        let has_brace = self.takes("{");
        let name = self.take_while(is_name).to_string();
        if has_brace {
            let is_closed = self.takes("}");
            if !is_closed {
                return self.operation(name, depth);
            }
        }

        let is_special = |c: char| "$@*#?!-".contains(c) || (end != End::Quote && "'\"".contains(c));
        Ok(if !name.is_empty() {
            WordPart::Variable { name, operation: None }
        } else if self.peek().is_some_and(is_special) {
            WordPart::Computed
        } else {
            WordPart::Char('$')
        })
    }

    /// Reads what follows `${name`, such as `:-word}`.
    fn operation(&mut self, name: String, depth: usize) -> Result<WordPart, &'static str> {
        let operator = self.take_any(&[":-", "-", ":=", "=", ":+", "+"]);
        let word = self.parts(End::Brace, depth)?;
        Ok(match operator {
            Some(operator) => WordPart::Variable { name, operation: Some((operator, word)) },
            None => WordPart::Computed,
        })
    }
}
