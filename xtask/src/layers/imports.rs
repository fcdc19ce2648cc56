//! Finds out which modules of a crate use which others. Test modules don't count.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::Peekable;

use anyhow::{Result, anyhow};
use proc_macro2::token_stream::IntoIter;
use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// The names of a module or an item, from the root of its crate.
pub type Path = Vec<String>;

type Tokens = Peekable<IntoIter>;

/// What the files of a crate import.
#[derive(Default)]
pub struct Imports {
    /// Each module with the paths in its code that begin with `crate` or `super`.
    used: BTreeMap<Path, BTreeSet<Path>>,
    /// The names that `use` has made, each with what it stands for.
    aliases: BTreeMap<Path, Path>,
}

impl Imports {
    /// Adds a file, by its path in `src/`.
    pub fn add(&mut self, file: &str, text: &str) -> Result<()> {
        let mut module: Path = file.trim_end_matches(".rs").split('/').map(str::to_owned).collect();
        module.pop_if(|name| ["mod", "lib", "main"].contains(&name.as_str()));
        if module.iter().any(|name| name.ends_with("tests")) {
            return Ok(());
        }

        self.used.entry(module.clone()).or_default();
        self.scan(&module, text.parse().map_err(|error| anyhow!("{file}: {error}"))?);
        Ok(())
    }

    /// Each module with another one that defines something that it uses.
    pub fn edges(&self) -> impl Iterator<Item = (&Path, Path)> {
        self.used.iter().flat_map(move |(from, paths)| paths.iter().map(move |path| (from, self.module_of(path))))
    }

    /// The modules that name this item, such as `sim::World`.
    pub fn users_of(&self, item: &str) -> impl Iterator<Item = &Path> {
        let item: Path = item.split("::").map(str::to_owned).collect();
        self.used
            .iter()
            .filter(move |(_, paths)| paths.iter().any(|path| path.starts_with(&item)))
            .map(|(user, _)| user)
    }

    /// Follows re-exports, which would hide what a module depends on.
    fn module_of<'a>(&'a self, mut path: &'a [String]) -> Path {
        // The name of another crate may also be that of an item, as in `use anyhow::anyhow`.
        let mut followed = BTreeSet::new();
        loop {
            let length = (0..=path.len()).rfind(|length| self.used.contains_key(&path[..*length])).unwrap_or(0);
            match path.get(..=length).and_then(|item| self.aliases.get(item)) {
                Some(original) if followed.insert(original) => path = original,
                _ => return path[..length].to_vec(),
            }
        }
    }

    /// It reads tokens and no syntax tree, so that it also sees the paths in macros.
    fn scan(&mut self, module: &Path, code: TokenStream) {
        let mut tokens = code.into_iter().peekable();
        while let Some(token) = tokens.peek() {
            match token.to_owned() {
                TokenTree::Ident(word) if word == "crate" || word == "super" => {
                    self.read_path(module, module.clone(), &mut tokens, false);
                    continue;
                }
                TokenTree::Ident(word) if word == "use" => {
                    tokens.next();
                    self.read_path(module, module.clone(), &mut tokens, true);
                }
                // `pub(in crate::sim)` uses nothing.
                TokenTree::Ident(word) if word == "pub" => {
                    tokens.next();
                    tokens.next_if(|token| matches!(token, TokenTree::Group(_)));
                    continue;
                }
                TokenTree::Group(group) if is_test_attribute(&group) => {
                    let is_end = |token: &TokenTree| match token {
                        TokenTree::Group(group) => group.delimiter() == Delimiter::Brace,
                        other => other.to_string() == ";",
                    };
                    tokens.find(is_end);
                    continue;
                }
                TokenTree::Group(group) => self.scan(module, group.stream()),
                TokenTree::Ident(_) | TokenTree::Punct(_) | TokenTree::Literal(_) => {}
            }
            tokens.next();
        }
    }

    /// Reads the rest of `path`. In a `use`, it may end with a list of paths.
    fn read_path(&mut self, module: &Path, mut path: Path, tokens: &mut Tokens, is_use: bool) {
        loop {
            match tokens.next() {
                Some(TokenTree::Ident(name)) if name == "crate" => path.clear(),
                Some(TokenTree::Ident(name)) if name == "super" => _ = path.pop(),
                Some(TokenTree::Ident(name)) if name == "self" => {}
                Some(TokenTree::Ident(name)) => path.push(name.to_string()),
                Some(TokenTree::Group(list)) => {
                    let mut inner = list.stream().into_iter().peekable();
                    while inner.peek().is_some() {
                        self.read_path(module, path.clone(), &mut inner, is_use);
                        inner.next();
                    }
                    return;
                }
                _ => break,
            }
            if !(take(tokens, ":") && take(tokens, ":")) {
                break;
            }
        }

        let name = if take(tokens, "as") { tokens.next().map(|name| name.to_string()) } else { path.last().cloned() };
        if let Some(name) = name.filter(|_| is_use) {
            self.aliases.insert([module.clone(), vec![name]].concat(), path.clone());
        }
        self.used.entry(module.clone()).or_default().insert(path);
    }
}

fn is_test_attribute(group: &proc_macro2::Group) -> bool {
    group.delimiter() == Delimiter::Bracket && group.stream().to_string().replace(' ', "") == "cfg(test)"
}

fn take(tokens: &mut Tokens, word: &str) -> bool {
    tokens.next_if(|token| !matches!(token, TokenTree::Group(_)) && token.to_string() == word).is_some()
}
