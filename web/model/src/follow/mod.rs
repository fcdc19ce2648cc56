//! Follows a run one message at a time. Everything here is read from the core's events: what a server did with a
//! message, which rule that was, and what the right answer is when a student takes that server's place.

pub mod decision;
pub mod harm;
mod label;
pub mod message;
pub mod reaction;
pub mod round;
pub mod rules;
mod thread;
pub mod wording;

pub use thread::Thread;

use crate::history::timeline::Timeline;
use reaction::Reaction;
use rules::RulesTopic;
use zebu_core::id::ServerId;
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::view::WorldView;

/// A reaction that is shown. It also says what became of a vote, which only the view tells.
#[derive(Clone, Debug, PartialEq)]
pub struct Followed {
    pub reaction: Reaction,
}

/// How much of a reaction has been shown.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Presentation {
    /// Its message has come this share of the way.
    Travelling(f64),
    /// Its message has arrived, and the student has to decide.
    Asking,
    Done,
}

/// What a picture knows about following.
#[derive(Clone, Copy, Default)]
pub struct Focus<'a> {
    pub shown: Option<(&'a Followed, Presentation)>,
    /// The server whose place the student has taken.
    pub you: Option<ServerId>,
    /// The rules that an exercise begins with.
    pub first_topic: Option<RulesTopic>,
}

impl Followed {
    /// The run has to stand just after the reaction.
    pub fn new(reaction: Reaction, timeline: &Timeline) -> Followed {
        Followed { reaction: reaction.with_votes(&timeline.world().view()) }
    }
}

impl Focus<'_> {
    /// Whose rules are listed. Before the first reaction, that depends on how far the servers are.
    pub fn topic(&self, protocol: Protocol, view: &WorldView) -> RulesTopic {
        let own = self.shown.and_then(|(followed, _)| followed.reaction.change.topic());
        RulesTopic::of_protocol(protocol).or(own).or(self.first_topic).unwrap_or_else(|| RulesTopic::of_view(view))
    }
}
