//! Reads JAAS configuration files. Zebu supports the login module for Kerberos, and that for SASL's DIGEST-MD5, whose
//! users are listed in this file.
//!
//! ```text
//! // comment  /* comment */
//! Server {
//!     org.apache.zookeeper.server.auth.DigestLoginModule required
//!     user_super="adminsecret"
//!     user_bob="bob\"s secret";
//! };
//! ```

use super::error::ConfigError;
use super::text;
use std::collections::BTreeMap;
use std::path::Path;
use zebu_core::config::Secret;

/// A login module in a section.
#[derive(Debug, PartialEq, Eq)]
pub struct Module {
    pub line: usize,
    pub class: String,
    options: Vec<(String, String)>,
}

impl Module {
    /// The value of an option. If it is repeated, the last one, as in Java.
    pub fn option(&self, name: &str) -> Option<&str> {
        self.options.iter().rfind(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }
}

/// The login module for Kerberos in a section of `file`, if there is one.
///
/// # Errors
/// The file can't be read or parsed, or the section has other modules too.
pub fn kerberos(file: &Path, section: &str) -> Result<Option<Module>, ConfigError> {
    let mut modules = parse(file, &read(file)?)?.remove(section).unwrap_or_default();
    let Some(index) = modules.iter().position(|module| module.class.ends_with("Krb5LoginModule")) else {
        return Ok(None);
    };
    let module = modules.remove(index);
    let Some(Module { line, class, .. }) = modules.pop() else { return Ok(Some(module)) };
    let what = "a section with Kerberos can have only one login module; remove the others".into();
    Err(ConfigError::Unsupported { file: file.into(), line, key: section.into(), value: class, what })
}

/// The users in a section of `file` with their passwords; `None` if there is no such section.
///
/// # Errors
/// The file can't be read or parsed, or has another login module than that for DIGEST-MD5.
pub fn users(file: &Path, section: &str) -> Result<Option<BTreeMap<String, Secret>>, ConfigError> {
    users_in(file, &read(file)?, section)
}

/// The name and password of a client in this section.
///
/// # Errors
/// As `users`, or the section or one of its options is missing.
pub fn login(file: &Path, section: &str) -> Result<(String, Secret), ConfigError> {
    login_in(file, &read(file)?, section)
}

fn read(file: &Path) -> Result<String, ConfigError> {
    // Comments may have any encoding. The parser refuses options that can't be decoded.
    text::read(file).map_err(|error| ConfigError::Unreadable { file: file.into(), error })
}

fn parse(file: &Path, text: &str) -> Result<BTreeMap<String, Vec<Module>>, ConfigError> {
    Parser { file, rest: text.chars().peekable(), line: 1, next: None }.sections()
}

fn login_in(file: &Path, text: &str, section: &str) -> Result<(String, Secret), ConfigError> {
    let missing = |key: String| {
        let what = format!("expected {section} {{ … username=\"…\" password=\"…\"; }};");
        ConfigError::Missing { file: file.into(), key, what }
    };
    let modules = modules(file, text, section)?.ok_or_else(|| missing(format!("the section {section}")))?;
    let option = |name: &str| {
        let mut options = modules.iter().flat_map(|module| &module.options);
        let found = options.find(|(key, _)| key == name).map(|(_, value)| value.clone());
        found.ok_or_else(|| missing(format!("{name} in the section {section}")))
    };
    Ok((option("username")?, Secret::new(option("password")?)))
}

/// As `users`, for the `text` of a file.
///
/// # Errors
/// As `users`.
pub fn users_in(file: &Path, text: &str, section: &str) -> Result<Option<BTreeMap<String, Secret>>, ConfigError> {
    let Some(modules) = modules(file, text, section)? else { return Ok(None) };
    let users = modules.iter().flat_map(|module| &module.options).filter_map(|(key, password)| {
        let user = key.strip_prefix("user_")?;
        Some((user.to_string(), Secret::new(password.as_str())))
    });
    Ok(Some(users.collect()))
}

/// The login modules of a section. All of them must be for DIGEST-MD5.
fn modules(file: &Path, text: &str, section: &str) -> Result<Option<Vec<Module>>, ConfigError> {
    let Some(modules) = parse(file, text)?.remove(section) else { return Ok(None) };
    for module in &modules {
        let (line, value) = (module.line, module.class.clone());
        let unsupported = |what: &str| {
            let (key, value, what) = (section.to_string(), value.clone(), what.to_string());
            ConfigError::Unsupported { file: file.into(), line, key, value, what }
        };
        match module.class.as_str() {
            "org.apache.zookeeper.server.auth.DigestLoginModule" => {}
            class if class.ends_with("Krb5LoginModule") => {
                return Err(unsupported(
                    "Kerberos (GSSAPI) is not available between servers or in Zebu's own client; use TLS \
                     certificates, or passwords with org.apache.zookeeper.server.auth.DigestLoginModule",
                ));
            }
            _ => return Err(unsupported("use org.apache.zookeeper.server.auth.DigestLoginModule")),
        }
    }
    Ok(Some(modules))
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Token {
    Word(String),
    Quoted(String),
    Sign(char),
    End,
}

struct Parser<'a> {
    file: &'a Path,
    rest: std::iter::Peekable<std::str::Chars<'a>>,
    line: usize,
    /// A token that was peeked at.
    next: Option<Token>,
}

impl Parser<'_> {
    fn sections(mut self) -> Result<BTreeMap<String, Vec<Module>>, ConfigError> {
        let mut sections = BTreeMap::new();
        while self.peek()? != Token::End {
            let name = self.text("the name of a section")?;
            self.sign('{')?;
            let mut modules = Vec::new();
            while !self.takes('}')? {
                modules.push(self.module()?);
            }
            self.sign(';')?;
            if sections.insert(name.clone(), modules).is_some() {
                return Err(self.wrong(format_args!("duplicate section {name}")));
            }
        }
        Ok(sections)
    }

    /// Parses `class flag key=value ... ;`.
    fn module(&mut self) -> Result<Module, ConfigError> {
        let class = self.text("the class of a login module")?;
        let line = self.line;
        let flag = self.text("required, requisite, sufficient or optional")?;
        if !["required", "requisite", "sufficient", "optional"].iter().any(|known| flag.eq_ignore_ascii_case(known)) {
            return Err(
                self.wrong(format_args!("invalid flag {flag}: expected required, requisite, sufficient or optional"))
            );
        }
        let mut options = Vec::new();
        while !self.takes(';')? {
            let key = self.text("an option or a semicolon")?;
            self.sign('=')?;
            let value = self.text("the value of an option")?;
            if key.contains(char::REPLACEMENT_CHARACTER) || value.contains(char::REPLACEMENT_CHARACTER) {
                return Err(self.wrong(format_args!("the option {key} has invalid UTF-8; save the file as UTF-8")));
            }
            if value.contains("${") {
                return Err(self.wrong(format_args!(
                    "the option {key} uses a Java property (${{...}}), which is not supported; write the value itself \
                     instead"
                )));
            }
            options.push((key, value));
        }
        Ok(Module { line, class, options })
    }

    fn text(&mut self, what: &str) -> Result<String, ConfigError> {
        match self.take()? {
            Token::Word(text) | Token::Quoted(text) => Ok(text),
            other => Err(self.wrong(format_args!("expected {what}, found {}", shown(&other)))),
        }
    }

    fn sign(&mut self, sign: char) -> Result<(), ConfigError> {
        match self.take()? {
            Token::Sign(found) if found == sign => Ok(()),
            other => Err(self.wrong(format_args!("expected {sign}, found {}", shown(&other)))),
        }
    }

    fn takes(&mut self, sign: char) -> Result<bool, ConfigError> {
        let is = self.peek()? == Token::Sign(sign);
        if is {
            self.take()?;
        }
        Ok(is)
    }

    fn peek(&mut self) -> Result<Token, ConfigError> {
        let token = self.take()?;
        self.next = Some(token.clone());
        Ok(token)
    }

    fn take(&mut self) -> Result<Token, ConfigError> {
        if let Some(token) = self.next.take() {
            return Ok(token);
        }
        loop {
            let Some(c) = self.rest.next() else { return Ok(Token::End) };
            match c {
                '\n' => self.line += 1,
                c if c.is_whitespace() => {}
                '/' if self.rest.peek() == Some(&'/') => while self.rest.next_if(|c| *c != '\n').is_some() {},
                '/' if self.rest.peek() == Some(&'*') => self.skip_comment()?,
                '"' | '\'' => return self.quoted(c),
                '{' | '}' | ';' | '=' => return Ok(Token::Sign(c)),
                c if is_word(c) => {
                    let mut word = String::from(c);
                    while let Some(c) = self.rest.next_if(|c| is_word(*c)) {
                        word.push(c);
                    }
                    return Ok(Token::Word(word));
                }
                c => return Err(self.wrong(format_args!("the character {c:?} is allowed only inside quotes"))),
            }
        }
    }

    fn skip_comment(&mut self) -> Result<(), ConfigError> {
        self.rest.next();
        let mut last = ' ';
        loop {
            match self.rest.next() {
                Some('/') if last == '*' => return Ok(()),
                Some(c) => {
                    self.line += usize::from(c == '\n');
                    last = c;
                }
                None => return Err(self.wrong(format_args!("unterminated comment: missing */"))),
            }
        }
    }

    /// Reads a quoted text up to the closing quote. A backslash escapes the next character; `\n`, `\t` and `\r` are as in
    /// Java.
    fn quoted(&mut self, quote: char) -> Result<Token, ConfigError> {
        let mut text = String::new();
        loop {
            match self.rest.next() {
                Some(c) if c == quote => return Ok(Token::Quoted(text)),
                Some('\\') => match self.rest.next() {
                    Some('n') => text.push('\n'),
                    Some('t') => text.push('\t'),
                    Some('r') => text.push('\r'),
                    Some(c) if c != '\n' => text.push(c),
                    _ => break,
                },
                Some(c) if c != '\n' => text.push(c),
                _ => break,
            }
        }
        Err(self.wrong(format_args!("missing closing quote")))
    }

    fn wrong(&self, what: std::fmt::Arguments<'_>) -> ConfigError {
        ConfigError::Syntax { file: self.file.into(), line: self.line, what: what.to_string() }
    }
}

/// Whether Java's tokenizer treats `c` as part of a word.
fn is_word(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '.' | '_' | '-' | '$' | '*') || c > '\u{a0}'
}

/// A token for an error message. Hides quoted texts, which may be passwords.
fn shown(token: &Token) -> String {
    match token {
        Token::Word(word) => word.clone(),
        Token::Quoted(_) => "a quoted string".into(),
        Token::Sign(sign) => sign.to_string(),
        Token::End => "the end of the file".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DIGEST: &str = "org.apache.zookeeper.server.auth.DigestLoginModule required";

    fn read(text: impl AsRef<[u8]>) -> Result<Option<BTreeMap<String, Secret>>, ConfigError> {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(file.path(), text).expect("written");
        users(file.path(), "Server")
    }

    #[test]
    fn users_are_read_from_the_named_section() {
        let text = format!(
            "// who may come\nClient {{ com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true; }};\n\
             /* the\nusers */ Server {{\n  {DIGEST}\n  user_super=\"admin\" 'user_a b'='x\"y'\n  user_bob=\"b\\\"o\\\\b\";\n  \
             {DIGEST} user_bob=secret debug=true;\n}};\n"
        );
        let users = read(&text).expect("valid").expect("a section");
        let users: Vec<_> = users.iter().map(|(user, password)| (user.as_str(), password.reveal())).collect();
        assert_eq!(users, [("a b", "x\"y"), ("bob", "secret"), ("super", "admin")]);
        assert_eq!(read("Client { };").expect("valid"), None);
        assert_eq!(read("").expect("valid"), None);
        assert!(!format!("{:?}", read(&text)).contains("admin"), "no password in a log");
    }

    #[test]
    fn utf_16_and_other_line_endings_give_the_same_users() {
        let text = format!("\u{feff}// users\rServer {{\r\n{DIGEST} user_bob=\"pä密\"; }};");
        let utf16 = |unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect();
        for bytes in [text.as_bytes().to_vec(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
            assert_eq!(read(bytes).expect("valid").expect("a section")["bob"].reveal(), "pä密");
        }
    }

    #[test]
    fn a_clients_login_is_read() {
        let login = |text: &str| login_in(Path::new("jaas.conf"), text, "Client");
        let (user, password) =
            login(&format!("Client {{ {DIGEST} username=\"bob\" password=\"s;\"; }};")).expect("valid");
        assert_eq!((user.as_str(), password.reveal()), ("bob", "s;"));
        for (text, what) in [
            ("Server { };".to_string(), "the section Client is missing"),
            (format!("Client {{ {DIGEST} username=bob; }};"), "password in the section Client is missing"),
            ("Client { a.Krb5LoginModule required; };".to_string(), "Kerberos"),
        ] {
            let error = login(&text).expect_err(&text).to_string();
            assert!(error.contains(what), "{error}");
        }
    }

    #[test]
    fn syntax_errors_name_the_line() {
        for (text, line, what) in [
            ("Server", 1, "expected {, found the end of the file"),
            ("Server {\n}", 2, "expected ;"),
            ("Server {\nx\n};", 3, "expected required, requisite, sufficient or optional, found }"),
            ("Server {\nx maybe;\n};", 2, "invalid flag maybe"),
            ("Server { x required\nuser_a \"b\"; };", 2, "expected =, found a quoted string"),
            ("Server { x required user_a=; };", 1, "expected the value of an option, found ;"),
            ("Server { x required user_a=\"b\n\"; };", 1, "missing closing quote"),
            ("Server { x required user_a=\"${pw}\"; };", 1, "write the value itself"),
            ("Server { x required };", 1, "expected an option or a semicolon, found }"),
            ("\n# no comment\n", 2, "the character '#' is allowed only inside quotes"),
            ("/* no end", 1, "missing */"),
            ("A { };\nA { };", 2, "duplicate section A"),
        ] {
            let error = read(text).expect_err(text);
            assert!(matches!(error, ConfigError::Syntax { line: found, .. } if found == line), "{text:?}: {error}");
            assert!(error.to_string().contains(what), "{text:?}: {error}");
        }
    }

    #[test]
    fn other_login_modules_are_refused() {
        for (class, what) in [
            ("com.sun.security.auth.module.Krb5LoginModule", "Kerberos (GSSAPI) is not available"),
            ("com.example.Module", "use org.apache.zookeeper.server.auth.DigestLoginModule"),
        ] {
            let error = read(format!("Server {{\n{class} required;\n}};")).expect_err(class).to_string();
            assert!(error.contains("line 2: Server=") && error.contains(class) && error.contains(what), "{error}");
        }
        let error = users(Path::new("/no/such/jaas.conf"), "Server").expect_err("no file").to_string();
        assert!(error.contains("/no/such/jaas.conf"), "{error}");
    }
}
