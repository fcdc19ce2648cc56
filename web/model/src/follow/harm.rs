//! Goes on with a wrong choice. The core makes it with a broken rule, and then come the faults that the rule is there for.

use super::reaction::Reaction;
use crate::history::timeline::Timeline;
use std::sync::Arc;
use zebu_core::config::BrokenRule;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::CommandError;
use zebu_core::sim::command::Command;
use zebu_core::sim::fault::Fault;
use zebu_core::sim::view::{DisplayState, Place, ServerView, WorldView};
use zebu_core::stream::message::Transaction;

/// Milliseconds that a slow disk takes for a sync.
const SLOW_DISK: u32 = 2_000;

/// The most moves until a write is confirmed, and until a leader is established.
const MOVES_OF_WRITE: usize = 120;
const MOVES_OF_ELECTION: usize = 1_500;

/// How far the consequences of a wrong choice have been shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Harm {
    /// The server has made the choice, about this write or else about a vote.
    Chosen(Option<Zxid>),
    /// The write is committed, although only these servers have it on their disks.
    Committed { write: Arc<Transaction>, zxid: Zxid, on_disk: Vec<ServerId> },
    /// This server leads, without a write that was committed.
    Lost { write: Arc<Transaction>, leader: ServerId },
    /// Nothing was lost this time.
    Escaped,
}

impl Harm {
    /// Makes the next move with a broken rule, and keeps all rules from then on.
    ///
    /// # Errors
    /// The run has refused a command.
    pub fn begin(rule: BrokenRule, reaction: &Reaction, timeline: &mut Timeline) -> Result<Harm, CommandError> {
        let view = timeline.world().view();
        for server in reaction.zxid().map_or_default(|zxid| spare_disks(&view, zxid, reaction.place)) {
            timeline.command(Command::DiskDelay { server, millis: SLOW_DISK })?;
        }

        timeline.command(Command::Break { rule: Some(rule) })?;
        timeline.step();
        timeline.command(Command::Break { rule: None })?;
        Ok(Harm::Chosen(reaction.zxid()))
    }

    /// Runs to what follows. `None` if all has been shown.
    ///
    /// # Errors
    /// The run has refused a command.
    pub fn next(&self, timeline: &mut Timeline) -> Result<Option<Harm>, CommandError> {
        Ok(match self {
            Harm::Chosen(Some(zxid)) => Some(commit(*zxid, timeline).unwrap_or(Harm::Escaped)),
            Harm::Chosen(None) => Some(elect(timeline).unwrap_or(Harm::Escaped)),
            Harm::Committed { write, zxid, on_disk } => {
                cut_power(on_disk, timeline)?;
                let leader = await_leader(timeline).filter(|leader| !has(leader, *zxid));
                Some(leader.map_or(Harm::Escaped, |leader| Harm::Lost { write: write.clone(), leader: leader.id }))
            }
            Harm::Lost { .. } | Harm::Escaped => None,
        })
    }

    pub fn is_over(&self) -> bool {
        matches!(self, Harm::Lost { .. } | Harm::Escaped)
    }
}

fn running(view: &WorldView) -> impl Iterator<Item = &ServerView> {
    view.servers.iter().filter(|server| server.state != DisplayState::Down)
}

fn has(server: &ServerView, zxid: Zxid) -> bool {
    server.snapshot >= zxid || server.log.iter().any(|cell| cell.zxid == zxid)
}

/// The servers whose disks the write can do without, once `chooser` has made its wrong choice.
fn spare_disks(view: &WorldView, zxid: Zxid, chooser: Place) -> Vec<ServerId> {
    let mut servers: Vec<&ServerView> = running(view).collect();
    zebu_core::collections::order::sort_by_key(&mut servers, |server| {
        (!has(server, zxid), Place::Server(server.id) == chooser)
    });

    let leads =
        servers.iter().any(|server| Place::Server(server.id) == chooser && server.state == DisplayState::Leading);
    let needed = if leads { 0 } else { servers.first().map_or(0, |server| server.quorum - 1) };
    servers.iter().skip(needed).map(|server| server.id).collect()
}

/// Runs until the client has its answer. `None` if the write isn't committed, or is on enough disks by then.
fn commit(zxid: Zxid, timeline: &mut Timeline) -> Option<Harm> {
    let is_committed = |view: &WorldView| view.servers.iter().any(|server| server.committed >= zxid);
    let view = run_until(timeline, MOVES_OF_WRITE, |view| {
        is_committed(view) && view.clients.iter().all(|client| client.waiting.is_none())
    })?;

    let holders = view.servers.iter().filter(|server| server.synced >= zxid);
    let on_disk: Vec<ServerId> = holders.map(|server| server.id).collect();
    let write = view.servers.iter().flat_map(|server| &server.log).find(|cell| cell.zxid == zxid)?.transaction.clone();
    (on_disk.len() < view.servers.first()?.quorum).then_some(Harm::Committed { write, zxid, on_disk })
}

/// Stops all servers at once, and starts all but `on_disk` again.
fn cut_power(on_disk: &[ServerId], timeline: &mut Timeline) -> Result<(), CommandError> {
    let view = timeline.world().view();
    for server in running(&view).map(|server| server.id) {
        timeline.command(Command::Fault(Fault::LoseTail { server }))?;
        timeline.command(Command::Kill { server })?;
    }

    timeline.command(Command::HealAll)?;
    for server in view.servers.iter().map(|server| server.id).filter(|server| !on_disk.contains(server)) {
        timeline.command(Command::DiskDelay { server, millis: 0 })?;
        timeline.command(Command::Restart { server })?;
    }
    Ok(())
}

/// Runs to the end of the election. `None` if the winner has all that was committed.
fn elect(timeline: &mut Timeline) -> Option<Harm> {
    let before = timeline.world().view();
    let leader = await_leader(timeline)?;
    let lost =
        before.servers.iter().flat_map(|server| &server.log).find(|cell| cell.committed && !has(&leader, cell.zxid))?;
    Some(Harm::Lost { write: lost.transaction.clone(), leader: leader.id })
}

fn await_leader(timeline: &mut Timeline) -> Option<ServerView> {
    let view =
        run_until(timeline, MOVES_OF_ELECTION, |view| running(view).all(|server| server.serving || server.paused))?;
    view.servers.into_iter().find(|server| server.state == DisplayState::Leading)
}

fn run_until(timeline: &mut Timeline, moves: usize, holds: impl Fn(&WorldView) -> bool) -> Option<WorldView> {
    for _ in 0..moves {
        let view = timeline.world().view();
        if holds(&view) {
            return Some(view);
        }
        timeline.step()?;
    }
    None
}
