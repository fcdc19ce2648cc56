//! Refuses the writes for which a server has no room, before the core sees them.
//!
//! Each server refuses those of its own clients, so a client that tries again and again doesn't fill the log. The leader
//! also refuses what is forwarded to it, which matters for the clients of Apache's servers.

mod apache_leader;
mod growth;
mod huge_writes;
mod in_flight;
mod reports;
mod unacknowledged;

use super::Outputs;
use crate::context::OwnerRequest;
use crate::peers::quorum::Quorum;
use crate::space::{Findings, Restriction, Shortage, SnapshotAdvice};
use crate::store::shared_tree::SharedTree;
use crate::support::mailbox::{BATCH_BYTES, OwnerMessage, packet_weight};
use apache_leader::ApacheLeader;
use bytes::Bytes;
use huge_writes::HugeWrites;
use in_flight::InFlight;
use reports::{Report, Reports};
use std::num::NonZeroU64;
use zebu_protocol::effect::Serving;
use zebu_protocol::id::Zxid;
use zebu_protocol::input::{Input, Submission};
use zebu_protocol::server::{ReadStore as _, Server};
use zebu_protocol::wire::op::OpCode;
use zebu_protocol::wire::peer::{Forwarded, PeerMsg};
use zebu_protocol::zab::Peer;

/// About the most memory that a small write adds in addition to its own bytes.
const WRITE_OVERHEAD: usize = 512;

/// A follower that is behind asks for this part of its usual write rate.
const CATCH_UP_PARTS: u64 = 4;

type Batch = Vec<OwnerMessage<OwnerRequest>>;

/// The owner thread's view of the space on all voters.
#[derive(Debug, Default)]
pub struct Admission {
    findings: Findings,
    in_force: Option<Shortage>,
    /// The bytes of the writes in the last batch.
    taken: usize,
    /// Whether that batch was full, so that more writes may be waiting.
    is_behind: bool,
    serving: Option<Serving>,
    /// What the monitor was last told about the learners.
    log_needed_after: Option<Zxid>,
    reports: Reports,
    /// The growing writes that are not committed. Counted only while a follower has reported a capacity.
    growth: InFlight,
    apache_leader: ApacheLeader,
    huge_writes: HugeWrites,
}

impl Admission {
    /// The last findings about this server.
    pub fn findings(&self) -> &Findings {
        &self.findings
    }

    /// Whether this server has left its leader on purpose. It has logged why.
    pub fn has_left_leader(&self) -> bool {
        self.apache_leader.is_left()
    }

    /// Replaces the writes of a batch that are refused, and takes out what the core must not see.
    pub fn apply(&mut self, batch: &mut Batch, server: &Server<SharedTree>, outputs: &Outputs) {
        let context = &outputs.context;
        self.reports.receive(batch);
        self.update(server.peer(), outputs);

        let own = self.findings.shortage().map(|(restriction, _)| restriction);
        self.apache_leader.apply(batch, own, server, outputs);

        let is_too_large =
            |message: &&mut _| write_in(message).is_some_and(|(_, body)| !self.huge_writes.admits(body.len()));
        for message in batch.iter_mut().filter(is_too_large) {
            refuse(message);
            context.space.count_refused(1);
        }

        if let Some(Shortage { restriction, .. }) = self.in_force {
            for message in batch.iter_mut().filter(|message| is_forbidden(message, restriction, &context.tree)) {
                refuse(message);
                context.space.count_refused(1);
            }
        } else if self.reports.has_capacity() {
            let growing = batch.iter().filter(|message| is_forbidden(message, Restriction::Growth, &context.tree));
            self.growth.add(growing.map(weight).sum::<usize>() as u64);
        }

        self.taken = batch.iter().map(weight).sum();
        self.is_behind = self.taken >= BATCH_BYTES;
        self.reports.unacknowledged.add(batch, self.taken as u64);
    }

    /// To be called when the effects of the batch are carried out. It may wait briefly for a measurement.
    pub fn end_batch(&mut self, server: &Server<SharedTree>, outputs: &Outputs) {
        let (space, serving) = (&outputs.context.space, server.service().serving());

        // Before a server serves, it loads its tree or gets the leader's.
        if std::mem::replace(&mut self.serving, serving) != serving && serving.is_some() {
            space.await_measurement();
        }

        let history = &server.peer().state().history;
        self.growth.end_batch(history.last(), history.committed());
        self.reports.unacknowledged.end_batch(history.last());

        let log_needed_after = outputs.quorum.as_ref().and_then(Quorum::log_needed_after);
        if std::mem::replace(&mut self.log_needed_after, log_needed_after) != log_needed_after {
            space.keep_log_after(log_needed_after);
        }

        self.findings = space.take(std::mem::take(&mut self.taken) as u64);
        self.update(server.peer(), outputs);
    }

    fn update(&mut self, peer: &Peer, outputs: &Outputs) {
        let server = outputs.context.cfg.id;
        let shortage =
            self.findings.shortage().map(|(restriction, resource)| Shortage { restriction, resource, server });
        let own = Report {
            shortage,
            capacity: self.findings.capacity,
            log_limit: self.findings.log_limit,
            write_rate: self.write_rate(),
        };

        let data = || outputs.context.tree.read(|state| state.tree.snapshot_size()) + self.growth.bytes();
        let Report { shortage: in_force, write_rate, .. } =
            self.reports.exchange(own, self.findings.pace, data, peer, outputs.quorum.as_ref());
        outputs.context.disk.write_rate.set(write_rate);

        if std::mem::replace(&mut self.in_force, in_force) != in_force {
            outputs.context.space.set_in_force(in_force);
        }
    }

    /// The rate that this server asks its leader for. Early snapshots may slow it down more than the findings assume.
    fn write_rate(&self) -> Option<NonZeroU64> {
        let must_catch_up = self.is_behind && self.findings.advice == SnapshotAdvice::Now;
        let parts = if must_catch_up { CATCH_UP_PARTS } else { 1 };
        let rate = self.findings.write_rate.and_then(|rate| NonZeroU64::new(rate.get() / parts));
        rate.into_iter().chain(self.findings.pace).min()
    }
}

/// Whether a message is a write that `restriction` forbids.
fn is_forbidden(message: &OwnerMessage<OwnerRequest>, restriction: Restriction, tree: &SharedTree) -> bool {
    let write = write_in(message);
    write.is_some_and(|(op, body)| tree.read(|state| growth::forbids_request(restriction, &state.tree, op, body)))
}

/// The request of a client, of this server or of a learner.
fn write_in(message: &OwnerMessage<OwnerRequest>) -> Option<(OpCode, &Bytes)> {
    match message {
        OwnerMessage::Input(Input::Submit { request: Submission::Write { op, body, .. }, .. }) => Some((*op, body)),
        OwnerMessage::Input(Input::Packet { msg: PeerMsg::Request(request), .. }) => {
            OpCode::from_code(request.op).map(|op| (op, &request.body))
        }
        OwnerMessage::Input(_) | OwnerMessage::Request(_) => None,
    }
}

/// Replaces a write by one that fails.
fn refuse(message: &mut OwnerMessage<OwnerRequest>) {
    match message {
        OwnerMessage::Input(Input::Submit { request, .. }) => {
            if let Submission::Write { session, xid, .. } = *request {
                *request = Submission::refused(session, xid);
            }
        }
        OwnerMessage::Input(Input::Packet { msg: PeerMsg::Request(request), .. }) => {
            *request = Forwarded::refused(request.session, request.cxid);
        }
        OwnerMessage::Input(_) | OwnerMessage::Request(_) => {}
    }
}

/// How much a message may add to the disk or the memory.
fn weight(message: &OwnerMessage<OwnerRequest>) -> usize {
    let bytes = match message {
        OwnerMessage::Input(Input::Submit { request: Submission::Write { body, .. }, .. }) => body.len(),
        OwnerMessage::Input(Input::Packet { msg, .. }) => packet_weight(msg),
        OwnerMessage::Input(_) | OwnerMessage::Request(_) => 0,
    };
    if bytes == 0 { 0 } else { bytes + WRITE_OVERHEAD }
}
