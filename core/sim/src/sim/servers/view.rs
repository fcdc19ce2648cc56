//! Builds the view of one server, for `build_view.rs`. The view of a stopped server shows what is on its disk.

use crate::sim::context::Context;
use crate::sim::process::Process;
use crate::sim::servers::Servers;
use crate::sim::view::{ConfigView, DiskView, DisplayState, MembersView, ServerDetails, SessionView, data};
use crate::sim::view::{LogCell, ServerView, TransactionCache};
use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::{String, ToString};
use bytes::Bytes;
use zebu_protocol::config::{Ensemble, MemberKind, Membership};
use zebu_protocol::disk::txn_log::{HEADER_SIZE, RECORD_OVERHEAD, padded_size};
use zebu_protocol::effect::Record;
use zebu_protocol::id::Zxid;
use zebu_protocol::server::{Server, Unshared};
use zebu_protocol::status::Timer;
use zebu_protocol::wire::notification::ServerState;

impl Servers {
    pub fn view(&self, cx: &Context, index: usize, cache: &mut TransactionCache) -> ServerView {
        let process = &self.processes[index];
        let known = self.processes.config_of(&cx.options, index);
        let members = match &process.server {
            Some(server) => server.peer().members().clone(),
            None => Membership { committed: known.ensemble, proposed: known.proposed },
        };
        let kind = members.committed.member(process.id).map_or(MemberKind::Observer, |member| member.kind);

        let media = &process.disk.media;
        // A crash or damage may have removed committed transactions from the disk. Those aren't shown as committed.
        let committed = process.committed.min(media.last()).max(media.base());
        let mut view = ServerView {
            paused: process.paused,
            epoch: media.current,
            accepted: media.accepted,
            current: media.current,
            logged: media.last(),
            synced: media.last(),
            committed,
            snapshot: media.base(),
            quorum: members.quorum_size(),
            details: ServerDetails {
                disk: disk_view(process),
                members: cx.options.spec.reconfig.then(|| members_view(&members)),
                ..ServerDetails::default()
            },
            ..ServerView::blank(process.id, kind)
        };

        match &process.server {
            Some(server) => self.add_running(cx, &mut view, process, server, cache),
            None => {
                let cell = |(zxid, txn): &(Zxid, Bytes)| LogCell {
                    zxid: *zxid,
                    transaction: cache.decode(*zxid, txn),
                    synced: true,
                    acked: *zxid <= committed,
                    committed: *zxid <= committed,
                };
                view.log = media.entries.iter().map(cell).collect();
            }
        }
        view
    }

    fn add_running(
        &self,
        cx: &Context,
        view: &mut ServerView,
        process: &Process,
        server: &Server<Unshared>,
        cache: &mut TransactionCache,
    ) {
        let status = server.status();
        view.state = match status.state {
            ServerState::Looking => DisplayState::Looking,
            ServerState::Following => DisplayState::Following,
            ServerState::Leading => DisplayState::Leading,
            ServerState::Observing => DisplayState::Observing,
        };
        view.phase = Some(status.phase);
        view.epoch = status.epoch;
        view.accepted = status.accepted;
        view.current = status.current;
        view.leader = status.leader;
        view.serving = status.serving;
        view.round = status.round;
        view.vote = Some(status.vote);
        view.ballots = status.ballots;
        view.logged = status.logged;
        view.synced = status.synced;
        view.committed = status.committed;

        let acked = self.processes.acked_by(process.id);
        view.log = server
            .history()
            .map(|(entry, synced)| LogCell {
                zxid: entry.zxid,
                transaction: cache.decode(entry.zxid, &entry.txn),
                synced,
                acked: entry.zxid <= acked.max(status.committed),
                committed: entry.zxid <= status.committed,
            })
            .collect();
        if cx.options.bug.is_some() {
            process.show_real_disk(view);
        }
        view.outstanding = status.outstanding;
        view.details.learners = status.learners;

        let timers = server.peer().timers().into_iter();
        view.details.timers = timers.map(|timer| Timer { at: process.clock.world(timer.at), ..timer }).collect();
        view.deadline =
            server.next_deadline().map(|(at, reason)| (process.clock.world(at) + process.stretched(), reason));

        add_data(cx, view, process, server);
    }
}

/// Adds the znodes and the sessions.
fn add_data(cx: &Context, view: &mut ServerView, process: &Process, server: &Server<Unshared>) {
    let state = &server.store().0;
    view.tree_digest = state.tree.digest();
    let watches = |path: &str| state.watches.count(path);
    let most = if cx.options.origin.is_some() {
        view.tree = data::views(&state.tree, &watches);
        data::MAX_LISTED
    } else {
        // The conditions of a scenario are checked on the view, so it must list all znodes and sessions.
        view.tree = data::views_upto(&state.tree, usize::MAX, &watches);
        usize::MAX
    };

    let expires = |id| server.service().expires(id).map(|at| process.clock.world(at));
    view.sessions = state
        .tree
        .sessions()
        .iter()
        .take(most)
        .map(|(id, timeout)| SessionView { id: *id, timeout_ms: *timeout, expires: expires(*id) })
        .collect();
}

fn members_view(members: &Membership) -> MembersView {
    let config = |ensemble: &Ensemble| ConfigView {
        version: Zxid(ensemble.version()),
        voters: ensemble.voters().collect(),
        observers: ensemble.members().map(|(id, _)| id).filter(|id| !ensemble.is_voter(*id)).collect(),
        quorum: ensemble.quorum_size(),
    };
    MembersView { committed: config(&members.committed), proposed: members.proposed.as_ref().map(config) }
}

fn disk_view(process: &Process) -> DiskView {
    let media = &process.disk.media;
    DiskView {
        snapshots: media.files().filter_map(|(snapshot, _)| snapshot).collect(),
        logs: media.files().filter_map(|(_, log)| log_extent(log)).collect(),
        log_size: log_size(&media.entries),
        unsynced: process.disk.waiting().map(record_label).collect(),
        syncing: process.disk.syncing(),
        read: process.read,
    }
}

/// The first and the last zxid of a log, and the number of its transactions.
fn log_extent(log: &VecDeque<(Zxid, Bytes)>) -> Option<(Zxid, Zxid, usize)> {
    let (first, _) = log.front()?;
    let (last, _) = log.back()?;
    Some((*first, *last, log.len()))
}

/// The default of `preAllocSize`.
const PREALLOCATION_BYTES: u64 = 64 << 20;

/// The size that a file with these transactions has on a real server's disk; 0 if there are none.
fn log_size(log: &VecDeque<(Zxid, Bytes)>) -> u64 {
    if log.is_empty() {
        return 0;
    }

    let mut position = HEADER_SIZE as u64;
    let mut size = position;
    for (_, txn) in log {
        size = padded_size(position, size, PREALLOCATION_BYTES).unwrap_or(size);
        position += (txn.len() + RECORD_OVERHEAD) as u64;
    }
    size
}

/// The label of a record that is written to a disk.
#[warn(clippy::wildcard_enum_match_arm)]
fn record_label(record: &Record) -> String {
    match record {
        Record::Txn { zxid, .. } => zxid.to_string(),
        Record::Truncate { to } => format!("TRUNC {to}"),
        Record::Install { zxid, .. } => format!("SNAP {zxid}"),
        Record::AcceptedEpoch(epoch) => format!("acceptedEpoch {epoch}"),
        Record::CurrentEpoch(epoch) => format!("currentEpoch {epoch}"),
        Record::DiskIntact => "whole".into(),
        Record::Membership(members) => format!("config {}", Zxid(members.last_seen().version())),
        _ => unreachable!("clippy refuses a variant without an arm"),
    }
}
