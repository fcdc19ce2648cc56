//! The pictures: each one turns a moment of a run into a [`Drawing`] of one subject. They only read the core's state and
//! events, and are tested without a browser.

pub mod bands;
pub mod colours;
mod diagrams;
pub mod legend;
mod log_entries;
#[cfg(test)]
pub(crate) mod sample;
pub mod spacetime;
pub mod stage;
pub mod timeline;
pub(crate) mod timer_arc;
pub mod tree;
pub mod vote_board;

use crate::action::view_options::ViewOptions;
use crate::action::{Highlight, View};
use crate::drawing::{Anchor, Drawing, Group, point, text};
use crate::history::event_index::Entry;
use crate::history::outcomes::Outcome;
use crate::history::waves::Wave;
use crate::live::branches::Branches;
use crate::live::knowledge;
use crate::quorum_rule::QuorumRule;
use crate::texts::{Key, Texts};
use crate::world::World;
use std::rc::Rc;
use zebu_core::id::ServerId;
use zebu_core::sim::view::WorldView;
use zebu_core::stream::Mirror;

/// The smallest type in front of a class, and elsewhere, in pixels.
pub const CLASS_TYPE: f64 = 18.0;
pub const SMALL_TYPE: f64 = 12.0;

/// Everything that a picture is made from.
#[derive(Clone, Copy)]
pub struct Scene<'a> {
    pub world: &'a dyn World,
    pub view: &'a WorldView,
    /// What the servers have reported, if they are real.
    pub mirror: Option<&'a Mirror>,
    /// The znodes that were read from them on demand.
    pub branches: Option<&'a Branches>,
    /// The listed events up to this moment, oldest first. There can be very many.
    pub events: &'a [Entry],
    /// The last of them, which the picture should still show: those of this passage, or since somebody has last acted.
    pub recent: &'a [Entry],
    /// The world before the recent events, so that a picture can show what is gone.
    pub before: Option<&'a WorldView>,
    /// The outcomes up to this moment, oldest first, and those of the recent events.
    pub outcomes: &'a [Outcome],
    pub recent_outcomes: &'a [Outcome],
    /// The wave that the headline tells.
    pub wave: Option<&'a Wave>,
    /// A server of the side that the headline is about.
    pub side: Option<ServerId>,
    pub highlight: &'a Highlight,
    pub options: &'a ViewOptions,
    /// The recent events are a lesson's passage. What they have led to stays in the picture for its caption.
    pub is_passage: bool,
    /// A question is open, so the stage doesn't say who has a majority or how many ACKs are enough.
    pub is_asking: bool,
    /// Whether the small trees of all servers stand beside the large one.
    pub shows_replicas: bool,
    /// Its visitor knows no terms yet, so it has each one only when that is needed.
    pub is_first_screen: bool,
    /// The message that is followed.
    pub focus: crate::follow::Focus<'a>,
    pub selected: ServerId,
    pub texts: &'a Texts,
    pub size: (f64, f64),
    /// No text is smaller. Without room, a picture says less.
    pub smallest_type: f64,
}

impl Scene<'_> {
    /// The type size for a picture that needs so many type sizes of width and height.
    pub fn type_size(&self, width: f64, height: f64) -> f64 {
        (self.size.0 / width).min(self.size.1 / height).floor().clamp(self.smallest_type, 34.0)
    }

    pub fn quorum_rule(&self) -> QuorumRule {
        QuorumRule(self.world.weighted_members())
    }

    pub fn draw(&self, view: View) -> Drawing {
        let left_out = knowledge::without_details(self.mirror.filter(|_| view.needs_stream()));
        if left_out.is_empty() {
            return self.draw_all(view);
        }

        // These two say who has a quorum.
        let needs_all = matches!(view, View::Majorities | View::Votes);
        let detailed = knowledge::detailed(self.mirror, self.view);
        if needs_all || detailed.servers.is_empty() {
            let words = self.texts.fill(Key::LiveNeedsStream, &[("servers", &self.texts.servers(&left_out))]);
            return Drawing { size: self.size, root: Rc::new(self.sentence(view, &words).label(words)) };
        }
        Scene { view: &detailed, ..*self }.draw_all(view)
    }

    /// A sentence in place of a picture that cannot be drawn.
    fn sentence(&self, view: View, words: &str) -> Group {
        let (mut root, size) = (Group::new(view.name(), ""), self.type_size(44.0, 20.0));
        for (row, line) in text::wrap(words, size, self.size.0 - size * 2.0, 6).iter().enumerate() {
            root.text(
                "soft-text",
                point(self.size.0 / 2.0, self.size.1 * 0.42 + row as f64 * size * 1.4),
                size,
                Anchor::Middle,
                line,
            );
        }
        root
    }

    fn draw_all(&self, view: View) -> Drawing {
        let root = match view {
            View::Tree => tree::draw(self),
            View::Stage if self.options.follows => return stage::Stage::still(self).with_followed_message(),

            // The last three scroll, and have their own components.
            View::Stage | View::SpaceTime | View::Health | View::Applications | View::Incidents => {
                return stage::Stage::still(self).drawing;
            }
            View::Seat => return stage::seat::stage(self).drawing,

            View::Logs => stage::enlarged_logs(self),
            View::Votes => diagrams::votes::draw(self),
            View::Timers => diagrams::timers::draw(self),
            View::Disk => diagrams::disk::draw(self),
            View::Zxid => diagrams::zxid::draw(self),
            View::Majorities => diagrams::majorities::draw(self),
            View::Participants => diagrams::participants::draw(self),
            View::Promises => diagrams::promises::draw(self),
        };
        let root = if root.label.is_some() { root } else { root.label(view.title(self.texts)) };
        Drawing { size: self.size, root: Rc::new(root) }
    }
}
