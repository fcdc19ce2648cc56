//! What a command prints.

use super::failure::Failure;
use super::show;
use serde_json::{Value, json};
use zebu_protocol::wire::record::Stat;

/// The output of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    /// What is printed without `--json`.
    pub text: Text,
    /// The members of its JSON object.
    pub json: Value,
    /// Why the output is incomplete, if it is.
    pub failure: Option<Failure>,
}

/// The usual output. A znode's data can make it invalid as UTF-8.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Text {
    Nothing,
    /// Without the line break at the end.
    Lines(Vec<u8>),
    /// No line break follows.
    Exact(Vec<u8>),
}

impl Output {
    pub fn new(text: impl Into<Vec<u8>>, json: Value) -> Output {
        Output { text: Text::Lines(text.into()), json, failure: None }
    }

    pub fn exact(data: Vec<u8>, json: Value) -> Output {
        Output { text: Text::Exact(data), json, failure: None }
    }

    /// Nothing to print.
    pub fn quiet(json: Value) -> Output {
        Output { text: Text::Nothing, json, failure: None }
    }

    /// The command has failed in part.
    pub fn but(self, failure: Option<Failure>) -> Output {
        Output { failure, ..self }
    }

    /// Only JSON output that says that it is done.
    pub fn done(path: &str) -> Output {
        Output::quiet(json!({ "path": path, "ok": true }))
    }

    /// Appends the stat, if it was requested. JSON always has it.
    pub fn with_stat(mut self, stat: &Stat, asked: bool) -> Output {
        if asked {
            let stat = show::stat(stat).into_bytes();
            self.text = Text::Lines(match self.text {
                Text::Nothing => stat,
                Text::Lines(text) | Text::Exact(text) => [text, stat].join(&b'\n'),
            });
        }
        if let Value::Object(members) = &mut self.json {
            members.insert("stat".into(), show::stat_json(stat));
        }
        self
    }
}
