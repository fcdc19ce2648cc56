//! The text form of recipes: the line that starts one, and the commands for one that runs.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use core::str::FromStr;
use serde::{Deserialize, Serialize};
use zebu_protocol::tree::path;

/// The recipes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// Follows the data of a znode.
    Config,
    /// Takes a unique id.
    Naming,
    /// Joins a group and watches its members.
    Member,
    /// Only watches the members of a group.
    Members,
    /// Elects a leader.
    Election,
    /// An exclusive lock on one znode.
    Lock,
    /// An exclusive lock with a queue, one sequential znode for each client.
    QueueLock,
    /// The read side of a read/write lock.
    ReadLock,
    /// The write side of a read/write lock.
    WriteLock,
    /// Adds items to a queue.
    Producer,
    /// Takes items from a queue.
    Consumer,
    /// Waits until the barrier's znode is deleted.
    Barrier,
    /// Waits until enough clients have entered, and leaves together with them.
    DoubleBarrier,
    /// Collects from its assigned sources and reports its load.
    Collector,
    /// Distributes the sources among the collectors.
    Assigner,
}

impl Kind {
    /// All recipes.
    pub const ALL: [Kind; 15] = [
        Kind::Config,
        Kind::Naming,
        Kind::Member,
        Kind::Members,
        Kind::Election,
        Kind::Lock,
        Kind::QueueLock,
        Kind::ReadLock,
        Kind::WriteLock,
        Kind::Producer,
        Kind::Consumer,
        Kind::Barrier,
        Kind::DoubleBarrier,
        Kind::Collector,
        Kind::Assigner,
    ];

    /// The name as typed.
    pub const fn name(self) -> &'static str {
        match self {
            Kind::Config => "config",
            Kind::Naming => "naming",
            Kind::Member => "member",
            Kind::Members => "members",
            Kind::Election => "election",
            Kind::Lock => "lock",
            Kind::QueueLock => "queue-lock",
            Kind::ReadLock => "read-lock",
            Kind::WriteLock => "write-lock",
            Kind::Producer => "producer",
            Kind::Consumer => "consumer",
            Kind::Barrier => "barrier",
            Kind::DoubleBarrier => "double-barrier",
            Kind::Collector => "collector",
            Kind::Assigner => "assigner",
        }
    }

    /// An example of a line that starts it.
    pub const fn example(self) -> &'static str {
        match self {
            Kind::Config => "config /db/primary",
            Kind::Naming => "naming /ids/order-",
            Kind::Member => "member /services/web",
            Kind::Members => "members /services/web",
            Kind::Election => "election /master/leader",
            Kind::Lock => "lock /lock for 2000",
            Kind::QueueLock => "queue-lock /locks for 2000",
            Kind::ReadLock => "read-lock /shared for 2000",
            Kind::WriteLock => "write-lock /shared for 2000",
            Kind::Producer => "producer /queue a b c",
            Kind::Consumer => "consumer /queue for 1000",
            Kind::Barrier => "barrier /barrier",
            Kind::DoubleBarrier => "double-barrier /both 3",
            Kind::Collector => "collector /collectors",
            Kind::Assigner => "assigner /collectors s1 s2 s3 s4",
        }
    }

    /// How many words may follow the path.
    const fn words(self) -> usize {
        match self {
            Kind::Member | Kind::DoubleBarrier | Kind::Collector => 1,
            Kind::Producer | Kind::Assigner => usize::MAX,
            _ => 0,
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Kind {
    type Err = SpecError;

    fn from_str(text: &str) -> Result<Kind, SpecError> {
        Kind::ALL.into_iter().find(|kind| kind.name() == text).ok_or_else(|| SpecError::UnknownRecipe(text.into()))
    }
}

/// Which recipe to run, and its options.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Spec {
    /// Which recipe.
    pub kind: Kind,
    /// Its znode.
    pub path: String,
    /// The words after the path: the name of a member or a collector, items, sources, or the number of clients.
    pub words: Vec<String>,
    /// How long to hold what is acquired, in milliseconds; until [`RecipeCommand::Stop`] if not given.
    pub hold_ms: Option<u32>,
}

/// Why a recipe or a command can't be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SpecError {
    /// There is no recipe of this name.
    UnknownRecipe(String),
    /// The recipe needs a path.
    PathMissing(Kind),
    /// Not a valid path.
    NotAPath(String),
    /// `for` needs a number of milliseconds after it.
    HoldMissing(String),
    /// A double barrier needs the number of clients.
    CountMissing(String),
    /// Too many words for this recipe.
    TooMuch {
        /// Which recipe.
        kind: Kind,
        /// The first extra word.
        word: String,
    },
    /// Not a valid name: names have no slash.
    NotAName(String),
    /// There is no such command.
    UnknownCommand(String),
}

/// The commands for a running recipe.
pub const COMMANDS: &str = "stop, done, put WORD, add SOURCE, load NUMBER";

impl SpecError {
    /// A stable name, for translation.
    pub fn code(&self) -> &'static str {
        match self {
            SpecError::UnknownRecipe(_) => "recipe-unknown",
            SpecError::PathMissing(_) => "recipe-path-missing",
            SpecError::NotAPath(_) => "recipe-not-a-path",
            SpecError::HoldMissing(_) => "recipe-hold-missing",
            SpecError::CountMissing(_) => "recipe-count-missing",
            SpecError::TooMuch { .. } => "recipe-too-much",
            SpecError::NotAName(_) => "recipe-not-a-name",
            SpecError::UnknownCommand(_) => "recipe-unknown-order",
        }
    }
}

impl fmt::Display for SpecError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SpecError::UnknownRecipe(word) => {
                let all = Kind::ALL.map(Kind::name).join(", ");
                write!(f, "unknown recipe \"{word}\"; available: {all}")
            }
            SpecError::PathMissing(kind) => write!(f, "{kind} needs a path, like: {}", kind.example()),
            SpecError::NotAPath(word) => write!(f, "\"{word}\" is not a path for a recipe: use one like /a or /a/b"),
            SpecError::HoldMissing(word) => write!(f, "\"for\" needs a number of milliseconds, not \"{word}\""),
            SpecError::CountMissing(word) => write!(
                f,
                "double-barrier needs the number of clients, not \"{word}\"; example: {}",
                Kind::DoubleBarrier.example()
            ),
            SpecError::TooMuch { kind, word } => write!(f, "{kind}: unexpected argument \"{word}\""),
            SpecError::NotAName(word) => write!(f, "\"{word}\" is not a valid name: use a znode name without a slash"),
            SpecError::UnknownCommand(word) => write!(f, "unknown command \"{word}\"; available: {COMMANDS}"),
        }
    }
}
impl core::error::Error for SpecError {}

impl FromStr for Spec {
    type Err = SpecError;

    /// The recipe, its path, more words, and at the end how long to hold: `lock /lock for 1000`.
    fn from_str(line: &str) -> Result<Spec, SpecError> {
        let mut words = line.split_whitespace();
        let kind: Kind = words.next().unwrap_or_default().parse()?;
        let path = words.next().ok_or(SpecError::PathMissing(kind))?;
        let words: Vec<String> = words.map(String::from).collect();
        let (words, hold) = match words.iter().position(|word| word == "for") {
            Some(at) => {
                let number = words.get(at + 1).cloned().unwrap_or_default();
                let hold = number.parse().map_err(|_| SpecError::HoldMissing(number))?;
                if let Some(word) = words.get(at + 2) {
                    return Err(SpecError::TooMuch { kind, word: word.clone() });
                }
                (words[..at].to_vec(), Some(hold))
            }
            None => (words, None),
        };
        Spec::new(kind, path, words, hold)
    }
}

impl Spec {
    /// Checks the options.
    ///
    /// # Errors
    /// What is wrong with them.
    pub fn new(kind: Kind, path: &str, words: Vec<String>, hold_ms: Option<u32>) -> Result<Spec, SpecError> {
        path::validate(path).map_err(|_| SpecError::NotAPath(path.into()))?;
        if path == path::ROOT {
            return Err(SpecError::NotAPath(path.into()));
        }
        if let Some(word) = words.get(kind.words()) {
            return Err(SpecError::TooMuch { kind, word: word.clone() });
        }
        let is_name = |name: &str| !name.contains('/') && path::validate(&format!("/{name}")).is_ok();
        if matches!(kind, Kind::Member | Kind::Collector)
            && let Some(name) = words.iter().find(|name| !is_name(name))
        {
            return Err(SpecError::NotAName(name.clone()));
        }
        let spec = Spec { kind, path: path.into(), words, hold_ms };
        if kind == Kind::DoubleBarrier && spec.count().is_none() {
            return Err(SpecError::CountMissing(spec.words.first().cloned().unwrap_or_default()));
        }
        Ok(spec)
    }

    /// How many clients enter a double barrier together.
    pub(super) fn count(&self) -> Option<usize> {
        self.words.first()?.parse().ok().filter(|n| (1..=1000).contains(n))
    }
}

impl fmt::Display for Spec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind, self.path)?;
        self.words.iter().try_for_each(|word| write!(f, " {word}"))?;
        self.hold_ms.map_or(Ok(()), |ms| write!(f, " for {ms}"))
    }
}

/// A command for a running recipe.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RecipeCommand {
    /// Release what is held, and end.
    Stop,
    /// The item is processed: remove it from the queue.
    Done,
    /// Add an item to the queue.
    Put(String),
    /// Add a source to distribute.
    Add(String),
    /// Report the load of this collector.
    Load(u32),
}

impl FromStr for RecipeCommand {
    type Err = SpecError;

    fn from_str(line: &str) -> Result<RecipeCommand, SpecError> {
        let line = line.trim();
        let (word, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        let unknown = || SpecError::UnknownCommand(line.into());
        Ok(match (word, rest.trim()) {
            ("stop" | "release" | "resign" | "leave", "") => RecipeCommand::Stop,
            ("done", "") => RecipeCommand::Done,
            ("put", data) if !data.is_empty() => RecipeCommand::Put(data.into()),
            ("add", source) if !source.is_empty() => RecipeCommand::Add(source.into()),
            ("load", number) => RecipeCommand::Load(number.parse().map_err(|_| unknown())?),
            _ => return Err(unknown()),
        })
    }
}

impl fmt::Display for RecipeCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RecipeCommand::Stop => f.write_str("stop"),
            RecipeCommand::Done => f.write_str("done"),
            RecipeCommand::Put(data) => write!(f, "put {data}"),
            RecipeCommand::Add(source) => write!(f, "add {source}"),
            RecipeCommand::Load(load) => write!(f, "load {load}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString;

    #[test]
    fn typed_recipes_are_read_or_refused() {
        for kind in Kind::ALL {
            let spec: Spec = kind.example().parse().unwrap();
            assert_eq!((spec.kind, spec.to_string().as_str()), (kind, kind.example()));
        }
        for (line, code) in [
            ("", "recipe-unknown"),
            ("bolt /a", "recipe-unknown"),
            ("lock", "recipe-path-missing"),
            ("lock a", "recipe-not-a-path"),
            ("lock /", "recipe-not-a-path"),
            ("lock /a/", "recipe-not-a-path"),
            ("lock /a b", "recipe-too-much"),
            ("lock /a for", "recipe-hold-missing"),
            ("lock /a for ever", "recipe-hold-missing"),
            ("lock /a for 5 minutes", "recipe-too-much"),
            ("member /a b/c", "recipe-not-a-name"),
            ("double-barrier /a", "recipe-count-missing"),
            ("double-barrier /a 0", "recipe-count-missing"),
        ] {
            assert_eq!(line.parse::<Spec>().map_err(|e| e.code()), Err(code), "{line}");
        }
    }

    #[test]
    fn typed_commands_are_read_or_refused() {
        for (line, command) in [
            ("release", Some(RecipeCommand::Stop)),
            ("done", Some(RecipeCommand::Done)),
            ("put a b", Some(RecipeCommand::Put("a b".into()))),
            ("load 7", Some(RecipeCommand::Load(7))),
            ("load x", None),
            ("put", None),
            ("jump", None),
        ] {
            assert_eq!(line.parse::<RecipeCommand>().ok(), command, "{line}");
        }
    }
}
