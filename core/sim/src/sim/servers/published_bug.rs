//! Published bugs of Apache ZooKeeper, planted between a simulated server and its disk. The protocol's code doesn't
//! know them, so a real server has no way to switch one on.

use crate::sim::PublishedBug;
use crate::sim::process::Process;
use crate::sim::servers::ServerDriver;
use crate::sim::view::ServerView;
use zebu_protocol::effect::Record;
use zebu_protocol::id::Lsn;
use zebu_protocol::input::Input;
use zebu_protocol::protocol_event::PhaseName;
use zebu_protocol::wire::notification::ServerState;

impl ServerDriver<'_> {
    /// Passes a record to the server's disk.
    pub(super) fn store(&mut self, lsn: Lsn, record: Record) {
        let process = &mut self.processes[self.index];
        match self.cx.options.bug {
            Some(PublishedBug::EpochBeforeHistory) => return process.store_epoch_first(lsn, record),
            Some(PublishedBug::AckBeforeHistory) if matches!(record, Record::CurrentEpoch(_)) => {
                let is_logging = process.disk.waiting().any(|waiting| matches!(waiting, Record::Txn { .. }));
                if is_logging && process.follows() {
                    // The bug: the server is told that the epoch and the transactions before it are durable, while they
                    // still wait for the disk. So it acknowledges NEWLEADER too early.
                    self.inputs.push_back(Input::Synced { upto: lsn });
                }
            }
            _ => {}
        }
        process.disk.store(lsn, record);
    }

    /// Lets the bug act after a step of the server.
    pub(super) fn continue_bug(&mut self) {
        let process = &mut self.processes[self.index];
        match self.cx.options.bug {
            Some(PublishedBug::EpochBeforeHistory) if !process.awaits_epoch() => {
                for (lsn, record) in process.held_records.drain(..) {
                    process.disk.store(lsn, record);
                }
            }
            // Apache's server starts a new thread for its log with each role. So the disk accepts writes again once the
            // server stops following. The server is then told that all its records are durable, also the lost ones.
            Some(PublishedBug::RejoinAfterDiskError) if !process.follows() => {
                let Some(server) = &process.server else { return };
                let had_failed = process.disk.forget_failure();
                if had_failed {
                    self.inputs.push_back(Input::Synced { upto: server.peer().state().last_lsn });
                }
            }
            _ => {}
        }
    }

    /// Whether the server is not told that its disk has failed.
    pub(super) fn hides_disk_error(&self) -> bool {
        self.cx.options.bug == Some(PublishedBug::RejoinAfterDiskError) && self.process().follows()
    }

    /// Whether the server has acknowledged records that have not left its memory. A crash loses all of them.
    pub(super) fn has_acknowledged_early(&self) -> bool {
        let Process { server: Some(server), disk, .. } = self.process() else { return false };
        self.cx.options.bug == Some(PublishedBug::AckBeforeHistory) && disk.is_waiting(server.peer().state().synced)
    }
}

impl Process {
    /// Corrects `view` to show what is really on the disk. A server with a planted bug is wrong about what is durable.
    pub(super) fn show_real_disk(&self, view: &mut ServerView) {
        let media = &self.disk.media;
        view.synced = view.synced.min(media.last());
        for cell in &mut view.log {
            let is_on_disk = cell.zxid <= media.base() || media.entry(cell.zxid).is_some();
            if !is_on_disk {
                cell.synced = false;
            }
        }
    }

    fn follows(&self) -> bool {
        self.server.as_ref().is_some_and(|server| server.peer().server_state() == ServerState::Following)
    }

    /// Whether the server is a follower that synchronises with a leader whose epoch is not yet `currentEpoch` on its
    /// disk.
    fn awaits_epoch(&self) -> bool {
        let synchronizes = self.server.as_ref().is_some_and(|own| own.peer().phase() == PhaseName::Synchronization);
        synchronizes && self.follows() && self.disk.media.current < self.disk.media.accepted
    }

    /// Stores a record in the wrong order of `EpochBeforeHistory`. The leader's transactions wait in `held_records`
    /// while the new epoch goes to the disk. `continue_bug` stores them once the epoch is durable.
    fn store_epoch_first(&mut self, lsn: Lsn, record: Record) {
        let first_held = self.held_records.first().map(|(first, _)| *first);
        match (first_held, &record) {
            (None, Record::Txn { .. }) if self.awaits_epoch() => self.held_records.push((lsn, record)),
            (None, _) => self.disk.store(lsn, record),
            (Some(first), Record::CurrentEpoch(_)) => {
                // The server acknowledges NEWLEADER when the epoch's `lsn` is synced. That must still wait for the
                // transactions, since only the order on the disk is wrong. So the numbers change places: with
                // transactions 5 and 6 and the epoch as 7, the epoch is stored as 4, and the transactions as 5 and 7.
                self.disk.store(Lsn(first.0 - 1), record);
                if let Some((last, _)) = self.held_records.last_mut() {
                    *last = lsn;
                }
            }
            (Some(_), _) => self.held_records.push((lsn, record)),
        }
    }
}
