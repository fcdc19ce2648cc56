//! The one fault, or repair, that the page offers. Whoever keeps pressing sees a failover, a return and a partition.

use crate::action::{Action, TimeAction};
use crate::history::situation::Standing;
use crate::state::mode::Mode;
use crate::state::playback::Playback;
use crate::texts::{Key, Texts};
use zebu_core::collections::order;
use zebu_core::config::MemberKind;
use zebu_core::id::ServerId;
use zebu_core::scenario::RunAction;
use zebu_core::sim::command::Command;
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::view::{DisplayState, WorldView};

/// What one press skips of a run with timed faults.
pub const SKIP_SECONDS: u32 = 10;

#[derive(Clone, Debug, PartialEq)]
pub enum Suggestion {
    /// Without a leader it keeps its place, and does nothing.
    StopLeader(Option<ServerId>),
    /// In a protocol without elections.
    Stop(ServerId),
    Start(ServerId),
    Resume(ServerId),
    /// A minority with the leader, and all others.
    Split(Vec<Vec<ServerId>>),
    RepairLinks,
    RepairAll(Vec<Suggestion>),
    /// The run has its faults already.
    Skip,
}

impl Suggestion {
    /// A lesson has its own story, and real servers take commands only in the present of a demo.
    pub(super) fn of(mode: &Mode, playback: &Playback) -> Option<Suggestion> {
        match mode {
            Mode::Lesson(_) => None,
            Mode::Live(live) if !live.has_controls() || !live.is_now() => None,
            Mode::Welcome(_) => Some(for_first_screen(playback)),
            Mode::Free | Mode::WhatIf(_) if !playback.timed_faults().is_empty() => Some(Suggestion::Skip),
            Mode::Free | Mode::WhatIf(_) | Mode::Live(_) => repairs(playback).next().or_else(|| next_fault(playback)),
        }
    }

    pub fn label(&self, texts: &Texts) -> String {
        match self {
            Suggestion::StopLeader(_) => texts.t(Key::SuggestStopLeader),
            Suggestion::Stop(id) => texts.fill(Key::SuggestStop, &[("id", id)]),
            Suggestion::Start(id) => texts.fill(Key::SuggestStart, &[("id", id)]),
            Suggestion::Resume(id) => texts.fill(Key::CommandResume, &[("id", id)]),
            Suggestion::Split(_) => texts.t(Key::SuggestSplit),
            Suggestion::RepairLinks => texts.t(Key::BarRepair),
            Suggestion::RepairAll(_) => texts.t(Key::SuggestRepairAll),
            Suggestion::Skip => texts.fill(Key::TimedSkipButton, &[("n", &SKIP_SECONDS)]),
        }
    }

    pub fn actions(&self) -> Vec<Action> {
        let command = match self {
            Suggestion::StopLeader(None) => return Vec::new(),
            Suggestion::RepairAll(repairs) => return repairs.iter().flat_map(Suggestion::actions).collect(),
            Suggestion::Skip => return vec![Action::Time(TimeAction::Skip(SKIP_SECONDS))],

            Suggestion::StopLeader(Some(server)) | Suggestion::Stop(server) => Command::Kill { server: *server },
            Suggestion::Start(server) => Command::Restart { server: *server },
            Suggestion::Resume(server) => Command::Resume { server: *server },
            Suggestion::Split(groups) => Command::Partition { groups: groups.clone() },
            Suggestion::RepairLinks => Command::HealAll,
        };
        vec![Action::Command(command)]
    }
}

/// A visitor may stop one leader after the other, and so finds out what a majority is for.
fn for_first_screen(playback: &Playback) -> Suggestion {
    if playback.situation().is_some_and(|situation| situation.standing == Standing::NoMajority) {
        Suggestion::RepairAll(repairs(playback).collect())
    } else if has_cut_link(playback) {
        Suggestion::RepairLinks
    } else {
        Suggestion::StopLeader(playback.leader().map(|leader| leader.id))
    }
}

fn has_cut_link(playback: &Playback) -> bool {
    playback.view.links.iter().any(|link| link.cut)
}

fn repairs(playback: &Playback) -> impl Iterator<Item = Suggestion> {
    let servers = playback.view.servers.iter().filter_map(|server| match server.state {
        DisplayState::Down => Some(Suggestion::Start(server.id)),
        _ => server.paused.then_some(Suggestion::Resume(server.id)),
    });
    has_cut_link(playback).then_some(Suggestion::RepairLinks).into_iter().chain(servers)
}

fn next_fault(playback: &Playback) -> Option<Suggestion> {
    let servers = &playback.view.servers;
    let leader = playback.leader().map(|leader| leader.id);
    // Without elections, the first server coordinates or proposes.
    let target = leader.unwrap_or(servers.first()?.id);

    if was_last_fault_a_stop(playback) && servers.len() > 1 {
        return Some(split(&playback.view, target));
    }
    Some(match playback.setup.spec().protocol {
        Protocol::ZooKeeper | Protocol::PaperZab | Protocol::Raft { .. } => Suggestion::StopLeader(leader),
        Protocol::TwoPhaseCommit | Protocol::ThreePhaseCommit | Protocol::Paxos { .. } => Suggestion::Stop(target),
    })
}

fn was_last_fault_a_stop(playback: &Playback) -> bool {
    let timeline = &playback.timeline;
    let mut past = timeline.commands().iter().rev().filter(|(moment, _)| *moment <= timeline.moment());
    let last = past.find_map(|(_, action)| match action {
        RunAction::Give(Command::Kill { .. }) => Some(true),
        RunAction::Give(Command::Partition { .. } | Command::Cut { .. }) => Some(false),
        _ => None,
    });
    last == Some(true)
}

/// Leaves `target` with as many voters as the others can spare. If possible, each side gets a client, so that their next
/// writes show what only a majority can do.
fn split(view: &WorldView, target: ServerId) -> Suggestion {
    let servers = &view.servers;
    let has_client = |id: ServerId| view.clients.iter().any(|client| !client.ended && client.server == Some(id));
    let voters = servers.iter().filter(|server| server.kind == MemberKind::Participant).map(|server| server.id);
    let mut others: Vec<ServerId> = voters.filter(|id| *id != target).collect();

    let host = others.iter().copied().find(|id| has_client(*id) && !has_client(target));
    order::sort_by_key(&mut others, |id| (Some(*id) != host, has_client(*id), *id));
    let companions = &others[..(others.len() / 2).saturating_sub(1)];

    let (minority, majority) =
        servers.iter().map(|server| server.id).partition(|id| *id == target || companions.contains(id));
    Suggestion::Split(vec![minority, majority])
}
