//! What makes a figure: its goal, its servers, the moves that it offers, and how it judges them.

use super::moves::Move;
use super::turn::FigureTurn;
use super::verdict::{Progress, Sentence};
use crate::texts::Key;
use zebu_core::config::BrokenRule;
use zebu_core::id::ServerId;
use zebu_core::sim::command::ClientId;

/// No caption has room for more.
const MAX_SENTENCES: usize = 2;

/// One sentence, if all that it claims is true. That includes its cause, and the order of what it tells.
pub(super) type Statement = fn(&FigureTurn<'_>) -> Option<Sentence>;

pub struct Figure {
    /// The end of its address.
    pub name: &'static str,
    pub goal: Key,
    /// Says what can be pressed.
    pub usage: Key,
    pub(super) rule: Option<Rule>,
    pub(super) topic: FigureTopic,
    /// The last one leads at first.
    pub(super) servers: u32,
    /// Each with its first server.
    pub(super) clients: &'static [(ClientId, ServerId)],
    /// What has happened before the reader begins.
    pub(super) preparation: &'static [Move],
    pub(super) offers: &'static [MoveKind],
    /// A figure with a rule doesn't say what is prevented. The same moves without the rule show that.
    pub(super) progress: fn(&FigureTurn<'_>) -> Progress,
    /// The caption has the first true statement of each list.
    pub(super) statements: &'static [&'static [Statement]],
    /// What brings the reader closer to the goal. `None` if they have to start again.
    pub(super) hint: fn(&FigureTurn<'_>) -> Option<Sentence>,
    /// What "Show me" plays.
    pub(super) show: &'static [Cue],
}

impl PartialEq for Figure {
    fn eq(&self, other: &Figure) -> bool {
        self.name == other.name
    }
}

impl Figure {
    /// The name of the rule that the reader can switch off.
    pub fn rule_name(&self) -> Option<Key> {
        Some(match self.rule? {
            Rule::Majority => Key::FigureRuleMajority,
            Rule::StoreFirst => Key::FigureRuleStoreFirst,
            Rule::Epochs => Key::FigureRuleEpochs,
            Rule::FencingToken => Key::FigureRuleToken,
        })
    }

    /// Whether a timeout ends only when the reader lets time pass.
    pub fn offers_to_wait(&self) -> bool {
        self.offers.contains(&MoveKind::Wait)
    }

    pub(super) fn sentences(&self, turn: &FigureTurn<'_>) -> Vec<Sentence> {
        let first_true = |statements: &&[Statement]| statements.iter().find_map(|statement| statement(turn));
        self.statements.iter().filter_map(first_true).take(MAX_SENTENCES).collect()
    }

    pub(super) fn home_of(&self, client: ClientId) -> Option<ServerId> {
        self.clients.iter().find(|(id, _)| *id == client).map(|(_, server)| *server)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rule {
    Majority,
    StoreFirst,
    Epochs,
    FencingToken,
}

impl Rule {
    /// How the simulator breaks it. A fencing token is not checked by ZooKeeper, but by the system behind the lock.
    pub fn broken(self) -> Option<BrokenRule> {
        match self {
            Rule::Majority => Some(BrokenRule::CommitWithoutQuorum),
            Rule::StoreFirst => Some(BrokenRule::AckBeforeSync),
            Rule::Epochs => Some(BrokenRule::IgnoreEpoch),
            Rule::FencingToken => None,
        }
    }
}

/// What the paragraph speaks of. The picture has nothing else.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FigureTopic {
    Seat,
    /// The seat, on two servers that carry on alone when their cable is cut.
    Copies,
    Commit,
    /// The disks are slow.
    Disks,
    Failures,
    Votes,
    Epochs,
    Partition,
    Recovery,
    Watch,
    Lock,
    Fencing,
}

impl FigureTopic {
    pub fn is_about_seat(self) -> bool {
        matches!(self, FigureTopic::Seat | FigureTopic::Copies)
    }

    pub fn is_about_lock(self) -> bool {
        matches!(self, FigureTopic::Lock | FigureTopic::Fencing)
    }

    /// Whether one server stands for all, because only the data matters.
    pub fn is_about_znodes(self) -> bool {
        self == FigureTopic::Watch || self.is_about_lock()
    }
}

/// A kind of move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MoveKind {
    /// Each client makes the request of the topic.
    Requests,
    Cables,
    Stops,
    Pauses,
    Sides,
    PowerFailure,
    Crashes,
    /// Only of the first client.
    ClientPause,
    Wait,
}

/// A step of "Show me".
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cue {
    Do(Move),
    /// Switches the rule on or off, and starts again.
    Rule(bool),
    Again,
}
