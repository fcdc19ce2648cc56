//! One server with its disk and its clock.

use crate::sim::PublishedBug;
use crate::sim::disk::Media;
use alloc::collections::VecDeque;
use bytes::Bytes;
use serde::Serialize;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::config::Config;
use zebu_protocol::disk_integrity::DiskIntegrity;
use zebu_protocol::effect::{Effects, Record};
use zebu_protocol::id::{ConnId, Lsn, ServerId, Zxid};
use zebu_protocol::input::Input;
use zebu_protocol::server::{Recovered, Server, Unshared};
use zebu_protocol::state_hash::StateHash;
use zebu_protocol::time::{Instant, Now};
use zebu_protocol::tree::Tree;
use zebu_protocol::wire::notification::ServerState;

#[derive(Clone)]
pub(super) struct ServerMachine {
    pub server: Server<Unshared>,
    pub media: Media,
    /// Its open quorum connections.
    pub open: BTreeSet<ConnId>,
    pub now: Instant,
    pub unsynced: VecDeque<(Lsn, Record)>,
    /// The number of records that the running sync covers.
    pub syncing: usize,
    pub dials: u64,
    /// The version of the lineage on its disk.
    stored_lineage: u64,
}

pub(super) fn hash(value: &impl Serialize) -> u64 {
    let mut hash = StateHash::new();
    hash.value(value);
    hash.finish()
}

impl ServerMachine {
    pub fn start(config: Config, seed: u64, media: Media, now: Instant, fx: &mut Effects) -> ServerMachine {
        let read =
            |(zxid, body): &(Zxid, Bytes)| Tree::read_body(body.clone(), *zxid).expect("a leader has written it");
        let recovered = Recovered {
            accepted: media.accepted,
            current: media.current,
            tree: media.snapshot.as_ref().map_or_else(Tree::new, read),
            snapshot: media.base(),
            entries: media.entries.iter().cloned().collect(),
            integrity: DiskIntegrity::of_disk(media.current, media.last()),
            ..Recovered::empty()
        };

        let (lineage, time) = (Some(media.lineage.clone()), Now { mono: now, wall_ms: 0 });
        let server = Server::start_with_lineage(config, seed, recovered, lineage, Unshared::default(), time, fx);
        let mut machine = ServerMachine {
            server,
            media,
            open: BTreeSet::new(),
            now,
            unsynced: VecDeque::new(),
            syncing: 0,
            dials: 0,
            stored_lineage: 0,
        };
        machine.store_lineage();
        machine
    }

    pub fn id(&self) -> ServerId {
        self.server.peer().state().config.id
    }

    pub fn is_syncing(&self) -> bool {
        self.syncing > 0
    }

    /// Whether its next deadline has passed. `None` if it has none.
    pub fn is_timer_due(&self) -> Option<bool> {
        self.server.next_deadline().map(|(at, _)| at <= self.now)
    }

    pub fn step(&mut self, input: Input, fx: &mut Effects) {
        match &input {
            Input::Accepted { conn } | Input::Connected { conn, .. } => drop(self.open.insert(*conn)),
            Input::Closed { conn } => drop(self.open.remove(conn)),
            _ => {}
        }
        self.server.step(Now { mono: self.now, wall_ms: 0 }, input, fx);
    }

    pub fn finish_sync(&mut self, fx: &mut Effects) {
        let mut upto = Lsn(0);
        for (lsn, record) in self.unsynced.drain(..core::mem::take(&mut self.syncing)) {
            self.media.write(record);
            upto = lsn;
        }

        self.store_lineage();
        self.step(Input::Synced { upto }, fx);
    }

    /// Lets a bug act if this follower has just asked to store an epoch, while transactions still wait before it.
    pub fn misstore_epoch(&mut self, bug: PublishedBug, fx: &mut Effects) {
        let Some(&(lsn, Record::CurrentEpoch(epoch))) = self.unsynced.back() else { return };
        let is_logging = self.unsynced.iter().any(|(_, record)| matches!(record, Record::Txn { .. }));
        if !is_logging || self.server.peer().server_state() != ServerState::Following {
            return;
        }

        match bug {
            PublishedBug::EpochBeforeHistory => self.media.current = epoch,
            PublishedBug::AckBeforeHistory => self.step(Input::Synced { upto: lsn }, fx),
            // No disk fails in a search.
            PublishedBug::RejoinAfterDiskError => {}
        }
    }

    pub fn fire_timer(&mut self, fx: &mut Effects) {
        self.now = self.server.next_deadline().map_or(self.now, |(at, _)| at.max(self.now));
        self.store_lineage();
        self.step(Input::Tick, fx);
    }

    fn store_lineage(&mut self) {
        let peer = self.server.peer();
        if core::mem::replace(&mut self.stored_lineage, peer.lineage_version()) != peer.lineage_version() {
            self.media.lineage = peer.lineage();
        }
    }

    pub fn hash(&self) -> u64 {
        let ServerMachine { server, media, open, now, unsynced, syncing, dials, stored_lineage } = self;
        hash(&(
            server.peer(),
            server.service(),
            media,
            &media.lineage,
            open,
            now,
            unsynced,
            syncing,
            dials,
            stored_lineage,
        ))
    }
}
