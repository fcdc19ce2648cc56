//! The questions that the screen has for `zebu lab`, and the ways from an answer to another view.

use crate::action::view_options::ViewAction;
use crate::action::{LiveAction, TreeAction, View};
use crate::live::branches::Branches;
use crate::live::knowledge;
use crate::live::lookups::{Answer, PROBE, Question, Topic, escaped};
use crate::state::State;
use zebu_core::id::ServerId;
use zebu_core::stream::Presence;
use zebu_core::time::Instant;
use zebu_live::health::Health;
use zebu_live::znodes::Details;

/// The milliseconds between two answers about what is on the screen.
const OFTEN: f64 = 1000.0;
const SOMETIMES: f64 = 2000.0;

/// The bar names the last incident, and a saved file has them all.
const RARELY: f64 = 5000.0;

impl State {
    /// The addresses to ask now.
    pub fn due_questions(&mut self, now_ms: f64) -> Vec<(Topic, String)> {
        let due = |topic| {
            let wanted = self.question_about(topic);
            Some((topic, self.mode.live_mut()?.lookups.due(topic, wanted, now_ms)?))
        };
        Topic::ALL.into_iter().filter_map(due).collect()
    }

    fn question_about(&self, topic: Topic) -> Option<Question> {
        let (live, view) = (self.live()?, self.view_options.view);
        let shows = |wanted| view == wanted && live.is_now();
        let (address, every_ms) = match topic {
            Topic::Health if live.is_now() && live.lookups.is_probing => (PROBE.into(), 0.0),
            Topic::Health if live.is_now() => ("live/health".into(), OFTEN),
            // A search may take the server seconds.
            Topic::Tree if shows(View::Tree) && self.view_options.tree.query().is_some() => {
                (self.tree_address()?, f64::INFINITY)
            }
            Topic::Tree if shows(View::Tree) => (self.tree_address()?, OFTEN),
            Topic::Znode if shows(View::Tree) => (self.znode_address()?, SOMETIMES),
            Topic::Applications if shows(View::Applications) => ("live/applications".into(), OFTEN),
            Topic::Incidents if live.is_connected() => {
                let is_urgent = view == View::Incidents || live.lookups.has_no_leader();
                ("live/incidents".into(), if is_urgent { OFTEN } else { RARELY })
            }
            Topic::Part => (format!("live/events?at={}", live.to_load?), 0.0),
            Topic::Health | Topic::Tree | Topic::Znode | Topic::Applications | Topic::Incidents => return None,
        };
        Some(Question { address, every_ms })
    }

    /// `None` if a stream has the whole tree.
    fn tree_address(&self) -> Option<String> {
        let (mirror, options) = (self.mirror()?, &self.view_options.tree);
        let chosen = options.server.as_ref().map(|(id, _)| *id);
        let is_whole = |id: ServerId| {
            mirror.presence(id) == Presence::Streamed && mirror.server(id).is_some_and(|server| server.has_whole_tree())
        };
        let mut drawn =
            mirror.servers.iter().map(|server| server.id).filter(|id| chosen.is_none_or(|chosen| chosen == *id));
        if drawn.any(is_whole) {
            return None;
        }

        let parameters = [
            ("server", chosen.map(|id| id.to_string())),
            ("open", options.unfolded.as_ref().map(|(path, _)| escaped(path))),
            ("from", options.unfolded.as_ref().map(|(_, from)| from.to_string())),
            ("search", options.query().map(escaped)),
        ];
        let given: Vec<String> =
            parameters.into_iter().filter_map(|(name, value)| Some(format!("{name}={}", value?))).collect();
        Some(format!("live/tree?{}", given.join("&")))
    }

    fn znode_address(&self) -> Option<String> {
        let (server, path) = self.view_options.tree.opened.as_ref()?;
        Some(format!("live/znode?server={server}&path={}", escaped(path)))
    }

    /// The state of the real ensemble, while the page shows the present.
    pub fn health(&self) -> Option<&Health> {
        let health = self.live().filter(|live| live.is_now())?.lookups.health.as_ref()?.as_deref().ok()?;

        // The next check takes seconds if it waits for a server that has just paused or stopped.
        let is_down = |id| knowledge::presence(self.mirror(), id) == Presence::Down;
        let mut halted = self.view.servers.iter().filter(|server| server.paused || is_down(server.id));
        let is_outdated = halted.any(|server| health.server(server.id).is_some_and(|known| known.concerns.is_empty()));
        (!is_outdated).then_some(health)
    }

    /// The znodes that were read on demand, while they are wanted.
    pub fn branches(&self) -> Option<&Branches> {
        self.live().filter(|live| live.is_now())?.lookups.tree.as_ref()?.as_deref().ok()
    }

    /// What the servers have said about the open znode. `None` unless they can be asked.
    pub fn znode_details(&self) -> Option<Answer<Details>> {
        let (address, answer) = &self.live().filter(|live| live.is_now())?.lookups.znode;
        Some(answer.clone().filter(|_| Some(address) == self.znode_address().as_ref()))
    }

    /// Returns whether the page has to be drawn.
    pub(super) fn take_answer(&mut self, topic: Topic, response: Result<Vec<u8>, String>) -> bool {
        let Some(live) = self.mode.live_mut() else { return false };
        if !live.lookups.take(topic, &response) {
            return false;
        }

        if topic == Topic::Part {
            live.to_load = None;
            self.reduce_live(response.map_or_else(LiveAction::Refused, LiveAction::OpenFile));
            self.mode.live_mut().into_iter().for_each(|live| live.is_opened_file = false);
        }
        true
    }

    pub(super) fn show_znode(&mut self, path: String) {
        let server = self.timeline.world().leader().unwrap_or(self.selected);
        let choices = [TreeAction::Reset, TreeAction::Unfold(path.clone(), 0), TreeAction::Open(Some((server, path)))];
        self.view_options.choose(ViewAction::Show(View::Tree));
        choices.into_iter().for_each(|choice| self.view_options.choose(ViewAction::Tree(choice)));
    }

    /// Shows the servers at a time of the wall clock, from the steps that the page has or else from the recording.
    pub(super) fn show_time(&mut self, at_ms: i64) {
        let Some(live) = self.mode.live_mut() else { return };
        let capture = live.capture.borrow();
        let at =
            u64::try_from(at_ms.saturating_sub(capture.header.began_ms)).map(|ms| Instant(ms.saturating_mul(1000)));
        let is_kept = |at: &Instant| {
            capture.steps.first().is_some_and(|first| first.at <= *at)
                && capture.steps.last().is_some_and(|last| *at <= last.at)
        };
        let moment = at.ok().filter(is_kept).map(|at| capture.moment_at(at));
        let nearest = if at.is_ok() { u64::MAX } else { 0 };
        drop(capture);

        if moment.is_none() && matches!(&live.lookups.incidents, Some(Ok(chronicle)) if chronicle.is_seekable) {
            live.to_load = Some(at_ms);
            return;
        }
        self.view_options.choose(ViewAction::Show(if self.has_events() { View::Servers } else { View::Health }));
        self.pause();
        self.seek(moment.unwrap_or(nearest));
    }
}
