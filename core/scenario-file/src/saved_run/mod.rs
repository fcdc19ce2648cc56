//! A run as the lab saves it in links and files: with its branches, its bookmarks, and the moment on the screen.

mod codec;
mod layout;
#[cfg(test)]
mod tests;

pub use layout::{Geometry, Places};

use zebu_core::collections::BTreeMap;
use zebu_core::scenario::{Anchor, FailurePoint, Run, RunAction, Setup};

/// What comes before [`SavedRun::to_link`] in an address of the lab.
pub const ADDRESS_PREFIX: &str = "#/r/";

/// Everything that determines what the lab shows. Moments count events, and the steps of a script.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SavedRun {
    /// With a built-in script, only the options count.
    pub setup: Setup,
    pub script: Script,
    /// There is at least one.
    pub branches: Vec<BranchLog>,
    /// The index of the branch that is shown.
    pub current: usize,
    pub moment: u64,
    /// The digest of the view at that moment. The first links have one of the whole state, which can't be compared.
    pub digest: Option<u64>,
    /// Whether it counts the events of the rules of 0.1.0. It has no anchors then, and goes differently today.
    pub has_earlier_rules: bool,
    pub bookmarks: Vec<Bookmark>,
    pub places: Places,
}

/// What moves a run, besides the commands in its branches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Script {
    Free,
    /// The lesson with this name.
    BuiltIn(String),
    /// Other people's lab doesn't know a scenario from a file.
    File(Box<Run>),
}

/// One way that a run has gone.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BranchLog {
    /// The index of the branch that it started from, and the moment.
    pub from: Option<(usize, u64)>,
    /// Commands and timed faults, with their moments.
    pub commands: Vec<(u64, RunAction)>,
    /// Those of the moments with a command or a bookmark, and of the one on the screen.
    pub anchors: BTreeMap<u64, Anchor>,
    /// How far it was played.
    pub end: u64,
}

/// A named moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bookmark {
    /// Its name.
    pub name: String,
    /// Its branch: an index in a stored run, a number on the page.
    pub line: u32,
    /// The moment.
    pub moment: u64,
}

/// What a run can have too much of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Excess {
    /// Text.
    Characters,
    /// Commands in all branches.
    Commands,
    /// Named moments.
    Bookmarks,
    /// Events.
    Moments,
}

/// Why a link or file can't be opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunError {
    /// It is damaged near this part.
    Broken(String),
    TooMuch(Excess),
    /// It has another version of the format. Its scenario and its seed can still be used.
    Version {
        theirs: String,
        scenario: Option<String>,
        seed: Option<u64>,
    },
}

impl SavedRun {
    /// A run that nobody has changed, at a moment with this digest.
    pub fn new(setup: Setup, script: Script, moment: u64, digest: Option<u64>) -> SavedRun {
        let branches = vec![BranchLog { end: moment, ..BranchLog::default() }];
        SavedRun {
            setup,
            script,
            branches,
            current: 0,
            moment,
            digest,
            has_earlier_rules: false,
            bookmarks: Vec::new(),
            places: Places::default(),
        }
    }

    /// A run that is paused before its failure.
    pub fn before(failure: &FailurePoint, script: Script) -> SavedRun {
        SavedRun::new(failure.setup().clone(), script, failure.moment(), Some(failure.digest()))
    }
}

impl Script {
    /// The name of its scenario.
    pub fn name(&self) -> Option<&str> {
        match self {
            Script::Free => None,
            Script::BuiltIn(name) => Some(name),
            Script::File(run) => Some(run.name()),
        }
    }
}
