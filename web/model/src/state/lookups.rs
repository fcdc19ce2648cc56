//! The questions that the screen has for `zebu lab`, and the answers that still hold.

use crate::action::TreeOptions;
use crate::action::view_options::{ViewAction, ViewOptions};
use crate::action::{TreeAction, View};
use crate::live::branches::Branches;
use crate::live::knowledge;
use crate::live::lookups::{Lookup, LookupAnswer, LookupTopic, Lookups, PROBE, escaped};
use crate::state::live::Live;
use crate::state::playback::Playback;
use zebu_core::id::ServerId;
use zebu_core::stream::{Mirror, Presence, Unread};
use zebu_live::health::{Concern, Health, ServerHealth, State};
use zebu_live::znodes::Details;

/// The milliseconds between two answers about what is on the screen.
const OFTEN: f64 = 1000.0;
const SOMETIMES: f64 = 2000.0;

/// The bar names the last incident, and a saved file has them all.
const RARELY: f64 = 5000.0;

impl Live {
    /// The addresses to ask now.
    pub(super) fn due_questions(
        &mut self,
        mirror: Option<&Mirror>,
        options: &ViewOptions,
        now_ms: f64,
    ) -> Vec<(LookupTopic, String)> {
        let due = |topic| {
            let wanted = self.question_about(topic, mirror, options);
            Some((topic, self.lookups.due(topic, wanted, now_ms)?))
        };
        LookupTopic::ALL.into_iter().filter_map(due).collect()
    }

    fn question_about(&self, topic: LookupTopic, mirror: Option<&Mirror>, options: &ViewOptions) -> Option<Lookup> {
        let view = options.view;
        let shows = |wanted| view == wanted && self.is_now();
        let (address, every_ms) = match topic {
            LookupTopic::Health if self.is_now() && self.lookups.is_probing => (PROBE.into(), 0.0),
            LookupTopic::Health if self.is_now() => ("live/health".into(), OFTEN),
            // A search may take the server seconds.
            LookupTopic::Tree if shows(View::Tree) && options.tree.query().is_some() => {
                (tree_address(mirror?, &options.tree)?, f64::INFINITY)
            }
            LookupTopic::Tree if shows(View::Tree) => (tree_address(mirror?, &options.tree)?, OFTEN),
            LookupTopic::Znode if shows(View::Tree) || shows(View::Stage) => (znode_address(&options.tree)?, SOMETIMES),
            LookupTopic::Applications if shows(View::Applications) => ("live/applications".into(), OFTEN),
            LookupTopic::Hosts if shows(View::Applications) => (self.lookups.hosts_address(), SOMETIMES),
            LookupTopic::Refusals if shows(View::Health) => ("live/refusals".into(), RARELY),
            LookupTopic::Subtrees if shows(View::Applications) => ("live/subtrees".into(), RARELY),
            LookupTopic::Incidents if self.is_connected() => {
                let is_urgent = view == View::Incidents || self.lookups.has_no_leader();
                ("live/incidents".into(), if is_urgent { OFTEN } else { RARELY })
            }
            LookupTopic::Part => (format!("live/events?at={}", self.to_load?), 0.0),
            LookupTopic::Health
            | LookupTopic::Tree
            | LookupTopic::Znode
            | LookupTopic::Applications
            | LookupTopic::Incidents => return None,
            LookupTopic::Hosts | LookupTopic::Refusals | LookupTopic::Subtrees => return None,
        };
        Some(Lookup { address, every_ms })
    }

    /// The answers, which are only about the present.
    fn current_answers(&self) -> Option<&Lookups> {
        self.is_now().then_some(&self.lookups)
    }

    /// The state of the real ensemble, while the page shows the present.
    pub(super) fn health(&self, playback: &Playback) -> Option<&Health> {
        let health = self.current_answers()?.health.as_ref()?.as_deref().ok()?;

        // The next check takes seconds if it waits for a server that has just paused, stopped or fallen silent.
        let is_away = |id| {
            matches!(knowledge::presence(playback.mirror(), id), Presence::Down | Presence::Unknown(Unread::NoAnswer))
        };
        let mut halted = playback.view.servers.iter().filter(|server| server.paused || is_away(server.id));
        let is_outdated = halted.any(|server| health.server(server.id).is_some_and(has_answered));
        (!is_outdated).then_some(health)
    }

    /// The znodes that were read on demand, while they are wanted.
    pub(super) fn branches(&self) -> Option<&Branches> {
        self.current_answers()?.tree.as_ref()?.as_deref().ok()
    }

    /// What the servers have said about the open znode. `None` unless they can be asked.
    pub(super) fn znode_details(&self, options: &TreeOptions) -> Option<LookupAnswer<Details>> {
        let (address, answer) = &self.current_answers()?.znode;
        let is_about_open_znode = Some(address) == znode_address(options).as_ref();
        Some(if is_about_open_znode { answer.clone() } else { None })
    }
}

/// Whether the server itself has told the check that it serves.
fn has_answered(server: &ServerHealth) -> bool {
    server.concerns.iter().all(|concern| State::of(concern).is_none() && *concern != Concern::TakesNoClients)
}

/// `None` if a stream has the whole tree.
fn tree_address(mirror: &Mirror, options: &TreeOptions) -> Option<String> {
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

fn znode_address(options: &TreeOptions) -> Option<String> {
    let (server, path) = options.opened.as_ref()?;
    Some(format!("live/znode?server={server}&path={}", escaped(path)))
}

/// Goes from an answer that names a znode to that znode in the tree.
pub(super) fn show_znode(options: &mut ViewOptions, server: ServerId, path: String) {
    options.choose(ViewAction::Show(View::Tree));
    options.choose(ViewAction::Tree(TreeAction::Reset));
    options.choose(ViewAction::Tree(TreeAction::Unfold(path.clone(), 0)));
    options.choose(ViewAction::Tree(TreeAction::Open(Some((server, path)))));
}
