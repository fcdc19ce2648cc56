//! What a figure judges: one move, with all that has led to it.

use super::facts::FigureFacts;
use super::happening::Happening;
use super::moves::Move;
use super::verdict::Sentence;
use crate::texts::Key;
use zebu_core::id::ServerId;

pub(super) struct FigureTurn<'a> {
    pub before: &'a FigureFacts,
    pub now: &'a FigureFacts,
    /// All that has happened, oldest first, and the part of it that this move has caused.
    pub history: &'a [Happening],
    pub news: &'a [Happening],
    /// `None` at the start.
    pub last: Option<Move>,
    /// The moves that can follow.
    pub allowed: &'a [Move],
    pub rule_holds: bool,
}

impl FigureTurn<'_> {
    pub fn has_new_leader(&self) -> bool {
        self.news.contains(&Happening::Established)
    }

    /// Whether a server has got a value in this turn.
    pub fn has_received(&self, server: ServerId, value: &str) -> bool {
        self.now.holders(value).contains(&server) && !self.before.holders(value).contains(&server)
    }

    /// A hint, if the reader can make all moves that it names.
    pub fn suggest(&self, key: Key, moves: &[Move]) -> Option<Sentence> {
        moves.iter().all(|step| self.allowed.contains(step)).then(|| Sentence::new(key))
    }

    /// A hint, if the reader can make one of the moves that follow it.
    pub fn suggest_any(&self, key: Key, follows: impl Fn(Move) -> bool) -> Option<Sentence> {
        self.allowed.iter().copied().any(follows).then(|| Sentence::new(key))
    }
}
