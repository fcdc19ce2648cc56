//! What a player remembers of a run, and the servers that a selector means.

use crate::scenario::Selector;
use crate::sim::view::{DisplayState, WorldView};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::id::ServerId;
use zebu_protocol::protocol_event::SyncKind;

/// What conditions and selectors need besides the current view.
#[derive(Clone, Debug, Default)]
pub(super) struct Facts {
    pub synced_by: BTreeMap<ServerId, Vec<SyncKind>>,
    pub remembered: BTreeMap<String, ServerId>,
    /// The paths of all watch events that clients got.
    pub fired: Vec<String>,
    /// How many messages of each kind every server has handled.
    pub handled: BTreeMap<ServerId, BTreeMap<String, u32>>,
}

impl Facts {
    /// The servers that match a selector now.
    pub fn resolve(&self, selector: &Selector, view: &WorldView) -> Result<Vec<ServerId>, String> {
        use zebu_protocol::config::MemberKind::{Observer, Participant};
        let all = |f: &dyn Fn(&crate::sim::view::ServerView) -> bool| -> Vec<ServerId> {
            view.servers.iter().filter(|s| f(s)).map(|s| s.id).collect()
        };
        let leader = || {
            let best =
                view.servers.iter().filter(|s| s.state == DisplayState::Leading && s.serving).max_by_key(|s| s.epoch);
            best.map(|s| s.id)
        };
        let followers = || all(&|s| s.state == DisplayState::Following && s.serving);
        let minority = || {
            let leader = leader()?;
            let voters = view.servers.iter().filter(|s| s.kind == Participant).count();
            let mut group: Vec<ServerId> = followers();
            group.truncate((voters.saturating_sub(1) / 2).saturating_sub(1));
            group.push(leader);
            Some(group)
        };
        let found = match selector {
            Selector::Server(id) => all(&|s| s.id == *id),
            Selector::Servers(ids) => {
                if let Some(missing) = ids.iter().find(|id| view.servers.iter().all(|s| s.id != **id)) {
                    return Err(format!("there is no server {missing}"));
                }
                ids.clone()
            }
            Selector::Leader => leader().into_iter().collect(),
            Selector::Followers => followers(),
            Selector::Follower(n) => followers().get((*n as usize).wrapping_sub(1)).copied().into_iter().collect(),
            Selector::Voters => all(&|s| s.kind == Participant && s.state != DisplayState::Down),
            Selector::Observers => all(&|s| s.kind == Observer && s.state != DisplayState::Down),
            Selector::Up => all(&|s| s.state != DisplayState::Down),
            Selector::All => all(&|_| true),
            Selector::Minority => minority().unwrap_or_default(),
            Selector::Majority => {
                let minority = minority().unwrap_or_default();
                if minority.is_empty() { Vec::new() } else { all(&|s| !minority.contains(&s.id)) }
            }
            Selector::Remembered(name) => match self.remembered.get(name) {
                Some(id) => alloc::vec![*id],
                None => return Err(format!("no server is remembered as ${name}: add a \"remember\" step")),
            },
        };
        if found.is_empty() { Err(format!("\"{selector}\" matches no server at the moment")) } else { Ok(found) }
    }
}
