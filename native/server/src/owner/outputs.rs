//! Passes the core's effects to the network, the clients, the disk and the log.

use crate::clients::session_ends::SessionEnd;
use crate::config_file::ServerLine;
use crate::context::leader_sync::OWN_CONN;
use crate::context::trace_mask::{self, TraceMask};
use crate::context::{OwnerRequest, ServerContext, role};
use crate::net::refusals::Refusals;
use crate::owner::latency::LatencyTracker;
use crate::owner::peer_addresses::PeerAddresses;
use crate::owner::snapshot_schedule::SnapshotSchedule;
use crate::peers::election::Election;
use crate::peers::quorum::Quorum;
use crate::store::kept::OldData;
use crate::store::thread::{Records, Storage};
use crate::support::clock::wall_millis;
use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;
use tracing::{debug, info, trace, warn};
use zebu_protocol::config::{LocalSessions, Membership};
use zebu_protocol::effect::{Effect, Effects, HaltReason, Record, Serving, ToClient};
use zebu_protocol::id::{ConnId, ServerId, SessionId, Zxid};
use zebu_protocol::input::Input;
use zebu_protocol::protocol_event::ProtocolEvent;
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::wire::notification::ServerState;
use zebu_protocol::wire::peer::PeerMsg;
use zebu_protocol::zab::Peer;
use zebu_protocol::zab::sync::HistoryFault;

/// Limits how often a wrong digest is logged, since every transaction of an Apache leader may have one.
static WRONG_DIGESTS: Refusals = Refusals::new();

/// Where the core's effects go.
pub struct Outputs {
    /// The state that is shared with other threads.
    pub context: Arc<ServerContext>,
    /// The storage thread.
    pub storage: Storage,
    /// The quorum port; `None` on a standalone server.
    pub quorum: Option<Quorum<OwnerRequest>>,
    /// The election port; `None` on a standalone server.
    pub election: Option<Election>,
    /// Called when the members change.
    pub on_members: Box<OnMembers>,
    /// The addresses at which this server connects to the other members.
    pub addresses: PeerAddresses,
}

/// A function that takes the new members.
pub type OnMembers = dyn Fn(&BTreeMap<ServerId, ServerLine>) + Send + Sync;

impl Outputs {
    /// Passes new members to all parts that need them, also if they are only proposed.
    pub(crate) fn members_changed(&self, members: &Membership) {
        let before = std::mem::replace(&mut *self.context.members.lock(), members.clone());
        let is_listed = |members: &Membership| members.committed.member(self.context.cfg.id).is_some();
        if is_listed(&before) && !is_listed(members) {
            warn!(
                "this server is not a member of its ensemble any more. It has no vote, but goes on serving clients. \
                 Stop it. Or, to undo this, leave it running, and run `zebu member add HOST` and `zebu member promote HOST` \
                 on the host of a member"
            );
        }

        let servers = self.update_transports(members);
        (self.on_members)(&servers);
    }

    /// Passes the members to the quorum port and the election port, and returns their addresses.
    pub(super) fn update_transports(&self, members: &Membership) -> BTreeMap<ServerId, ServerLine> {
        let cfg = &self.context.cfg;
        let servers = self.addresses.lines(members, &cfg.servers);
        if let Some(quorum) = &self.quorum {
            quorum.move_port(members, cfg);
            quorum.members(&servers);
        }
        if let Some(election) = &self.election {
            // A move makes new connections, which must state the new address.
            election.members(&servers);
            election.move_port(members, cfg);
        }
        servers
    }

    /// Records that a connection to a member has failed. If the member has another address, the next attempt goes
    /// there.
    pub(super) fn call_failed(&self, id: ServerId) {
        let members = self.context.members.lock().clone();
        if self.addresses.try_other(id, &members, &self.context.cfg.servers) {
            self.update_transports(&members);
        }
    }

    /// Connects to a leader's quorum port, on the host where its election port was reached. The configuration may still
    /// have another host.
    fn dial(&self, quorum: &Quorum<OwnerRequest>, to: ServerId) {
        let moved = self.election.as_ref().and_then(|election| election.moved_to(to));
        let mut servers = self.addresses.lines(&self.context.members.lock(), &self.context.cfg.servers);
        if let Some(mut line) = servers.remove(&to) {
            if let Some(host) = moved {
                line.host = host;
            }
            quorum.members(&BTreeMap::from([(to, line)]));
        }
        quorum.dial(to);
    }

    /// Tells the other parts of the server what a record for the disk changes.
    fn announce_record(&self, record: &Record, peer: &Peer) {
        match record {
            Record::Install { zxid, .. } => {
                self.context.last_snapshot.written(*zxid);
                self.storage.announce_replacement(*zxid, data_before_install(peer, *zxid));
            }
            Record::Truncate { to } => self.storage.announce_replacement(*to, shared_data(peer, *to)),
            Record::Membership(members) => self.members_changed(members),
            _ => {}
        }
    }

    /// The server has lost its leader, but keeps its clients.
    fn hold_clients(&self) {
        *self.context.serving.lock() = None;
        *self.context.metrics.leading.lock() = None;
        self.context.conns.begin_hold();
    }

    fn set_serving(&self, serving: Option<Serving>) {
        let context = &self.context;
        *context.serving.lock() = serving;
        let leads = serving.is_some_and(|serving| serving.role == ServerState::Leading);
        *context.metrics.leading.lock() = if leads { Some(Instant::now()) } else { None };

        let Some(serving) = serving else {
            info!("not serving clients; closing their connections");
            context.stop_serving();
            return;
        };
        context.conns.end_hold();

        if self.election.is_none() {
            info!("serving clients as a standalone server");
        } else if serving.is_read_only() {
            info!("serving clients in read-only mode, since there is no leader");
        } else {
            info!(
                "serving clients as {}, epoch {}, leader is server {}",
                role(&serving),
                serving.epoch,
                serving.leader
            );
        }
        context.has_served.store(true, Relaxed);
        warn_of_disabled_ttl_nodes(context);
    }
}

/// Executes effects, but only adds those for the disk to `records`. Returns the reason if the core has stopped.
#[warn(clippy::wildcard_enum_match_arm)]
pub(super) fn carry_out(
    fx: &mut Effects,
    peer: &Peer,
    out: &Outputs,
    latency: &mut LatencyTracker,
    records: &mut Records,
    snapshots: &mut SnapshotSchedule,
) -> Option<HaltReason> {
    let context = &out.context;
    let history = &peer.state().history;
    let uncommitted = LazyCell::new(|| history.after(history.committed()).map(|entry| entry.txn.len()).sum::<usize>());
    let now = context.clock.now();

    let mut group = context.metrics.owner.lock();
    for effect in fx.as_slice() {
        latency.effect(effect, now, &mut group);
    }
    drop(group);

    for effect in fx.drain() {
        match effect {
            Effect::Store { lsn, record } => {
                out.announce_record(&record, peer);
                records.push((lsn, record));
            }
            Effect::Send { conn, msg } => {
                trace_packet(conn, &msg, &context.trace);
                if let Some(quorum) = &out.quorum {
                    quorum.send(conn, msg, || *uncommitted);
                }
            }
            Effect::ToClient { conn: OWN_CONN, msg } => context.leader_syncs.on_message(&msg),
            Effect::ToClient { conn, msg } => {
                let is_reply = matches!(msg, ToClient::Reply { .. });
                let is_queued = context.conns.queue(conn, msg);
                if is_reply && !is_queued {
                    context.metrics.counters.stale_replies.fetch_add(1, Relaxed);
                }
            }
            Effect::Notify { to, notification } if to == context.cfg.id => {
                context.owner.push(Input::Notification { from: to, notification })
            }
            Effect::Notify { to, notification } => {
                if let Some(election) = &out.election {
                    election.notify(to, notification);
                }
            }
            Effect::Dial { to } => match &out.quorum {
                Some(quorum) => out.dial(quorum, to),
                None => context.owner.push(Input::DialFailed { to }),
            },
            Effect::SendHistory { conn, request } => match &out.quorum {
                Some(quorum) => quorum.send_history(conn, request, &context.tree),
                None => context.owner.push(Input::HistoryFailed { conn, why: HistoryFault::NotThere }),
            },
            Effect::Drop { conn, why } => {
                if let Some(quorum) = &out.quorum {
                    quorum.drop_conn(conn, &why);
                }
            }
            Effect::Compact { .. } => snapshots.set_due(),
            Effect::Serving(serving) => out.set_serving(serving),
            Effect::Hold => out.hold_clients(),
            Effect::Halt(reason) => {
                records.clear();
                return Some(reason);
            }
            Effect::Report(note) => {
                if let ProtocolEvent::SessionExpired { session } = note {
                    count_expired(context, session);
                }
                log_note(&note, &context.trace);
            }
            _ => unreachable!("clippy refuses a variant without an arm"),
        }
    }
    None
}

fn count_expired(context: &ServerContext, session: SessionId) {
    context.activity.count_expired(session, Instant::now());
    // The end of a local session has no transaction.
    if context.cfg.service.local_sessions != LocalSessions::Off {
        context.conns.session_ends.add(session, SessionEnd::Expired { at_ms: wall_millis() });
    }
}

/// What the core knows about the data that a snapshot at this zxid replaces.
fn data_before_install(peer: &Peer, zxid: Zxid) -> OldData {
    if peer.replaces_differing_data(zxid) {
        return OldData::Differing;
    }
    if peer.is_contained_in_state(zxid) {
        return OldData::Contained;
    }
    shared_data(peer, zxid)
}

/// How much of the data that a record with this zxid replaces is known to be in the leader's history.
fn shared_data(peer: &Peer, zxid: Zxid) -> OldData {
    peer.shared_history_before(zxid).map_or(OldData::Unknown, OldData::SharedUpto)
}

fn trace_packet(conn: ConnId, msg: &PeerMsg, mask: &TraceMask) {
    let kind = match msg {
        PeerMsg::Ping { .. } | PeerMsg::Pong { .. } => trace_mask::Kind::ServerPing,
        _ => trace_mask::Kind::ServerPacket,
    };
    if mask.includes(kind) {
        trace!("quorum connection {conn}: sending {}", msg.name());
    }
}

/// Logs a note of the core: changes of role, epoch and quorum at level `info`, intermediate steps at level `debug`.
fn log_note(note: &ProtocolEvent, mask: &TraceMask) {
    match note {
        ProtocolEvent::Committed { .. } | ProtocolEvent::Proposed { .. } | ProtocolEvent::Acked { .. } => {
            if mask.includes(trace_mask::Kind::ServerPacket) {
                trace!("{note}");
            }
        }
        ProtocolEvent::IntegrityLost { .. } => warn!("{note}"),
        ProtocolEvent::Recovered { .. }
        | ProtocolEvent::IntegrityRestored { .. }
        | ProtocolEvent::ElectionStarted { .. }
        | ProtocolEvent::Phase { .. }
        | ProtocolEvent::Elected { .. }
        | ProtocolEvent::JoinsLeader { .. }
        | ProtocolEvent::EpochAgreed { .. }
        | ProtocolEvent::SyncPlanned { .. }
        | ProtocolEvent::SyncsFromDisk { .. }
        | ProtocolEvent::Syncing { .. }
        | ProtocolEvent::Truncated { .. }
        | ProtocolEvent::Established { .. }
        | ProtocolEvent::StoodDown { .. }
        | ProtocolEvent::ConfigProposed { .. }
        | ProtocolEvent::ConfigActivated { .. }
        | ProtocolEvent::LeadershipTransferred { .. }
        | ProtocolEvent::ClientsHeld { .. }
        | ProtocolEvent::ClientsKept { .. }
        | ProtocolEvent::ClientsNotKept { .. }
        | ProtocolEvent::SessionExpired { .. } => info!("{note}"),
        ProtocolEvent::QuotaExceeded { .. } | ProtocolEvent::ConfigRejected { .. } => warn!("{note}"),
        ProtocolEvent::DigestMismatchExplained { .. } => WRONG_DIGESTS.log(note),
        ProtocolEvent::VoteAdopted { .. }
        | ProtocolEvent::CandidateGivenUp { .. }
        | ProtocolEvent::RoundJoined { .. }
        | ProtocolEvent::QuorumOfVotes { .. }
        | ProtocolEvent::EpochProposed { .. }
        | ProtocolEvent::EpochAccepted { .. }
        | ProtocolEvent::SessionOpened { .. }
        | ProtocolEvent::SessionClosed { .. }
        | ProtocolEvent::ContainerRemoved { .. } => debug!("{note}"),
    }
}

/// Warns if the tree has TTL znodes although they are switched off. They come from a backup, or from a time when
/// `extendedTypesEnabled` was set.
fn warn_of_disabled_ttl_nodes(context: &ServerContext) {
    if context.tree.read(|state| state.tree.has_disabled_ttl_nodes()) {
        warn!(
            "the data has TTL znodes, but they are switched off, so they don't expire and take no new children. Set \
             extendedTypesEnabled=true on all servers, and restart them. An Apache leader without that key deletes them"
        );
    }
}
