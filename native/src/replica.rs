//! The owner thread is the only one that uses the core's server. It takes a batch of inputs, steps the server with each,
//! and then executes all resulting effects.

use crate::audit::EphemeralAudit;
use crate::busy_poll::BusyPoll;
use crate::config_file::ServerLine;
use crate::context::{OwnerRequest, ServerContext, role};
use crate::cut_links::CutLinks;
use crate::latency::LatencyTracker;
use crate::leaderless::Leaderless;
use crate::mailbox::{OwnerMessage, Timer};
use crate::maintenance::Maintenance;
use crate::metrics::Metrics;
use crate::net::election::Election;
use crate::net::quorum::Quorum;
use crate::recording::Recorder;
use crate::session_batches::{Progress, SessionBatches};
use crate::shared_tree::SharedTree;
use crate::store::thread::Storage;
use crate::stream::Readers;
use crate::trace_mask::{self, TraceMask};
use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};
use tokio::runtime::Runtime;
use tracing::{debug, info, trace, warn};
use zebu_core::config::{LocalSessions, Membership};
use zebu_core::effect::{CloseReason, Effect, Effects, HaltReason, Record, ToClient};
use zebu_core::id::ServerId;
use zebu_core::input::{Input, Submission};
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::server::{ReadStore as _, Server};
use zebu_core::time::Now;
use zebu_core::tree::preload::{PRELOAD_COUNT, prefetch, prefetch_head};
use zebu_core::wire::notification::ServerState;
use zebu_core::wire::peer::{Forwarded, PeerMsg};
use zebu_core::zab::history::History;
use zebu_core::zab::sync::HistoryFault;

/// How many inputs are processed before their effects are executed.
const BATCH: usize = 1024;

/// How long a server of the demo waits for the lab, which would otherwise miss its first election.
const WAIT_FOR_LAB: Duration = Duration::from_secs(1);

/// How long the tasks of quorum connections run after the last batch, to send what is left. That may be the commit that
/// names the next leader.
const LAST_PACKETS: Duration = Duration::from_millis(20);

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
    /// The audit of ephemeral znodes, if there is an audit log.
    pub audit: Option<EphemeralAudit>,
    /// Called when the members change.
    pub on_members: Box<OnMembers>,
}

/// A function that takes the new members.
pub type OnMembers = dyn Fn(&BTreeMap<ServerId, ServerLine>) + Send;

impl Outputs {
    /// Passes new members to all parts that need them, also if they are only proposed.
    fn members_changed(&self, members: &Membership) {
        let servers = crate::config_file::reachable_lines(members, &self.context.cfg.servers);
        if let Some(quorum) = &self.quorum {
            quorum.members(&servers);
        }
        if let Some(election) = &self.election {
            election.members(&servers);
        }
        *self.context.members.lock() = members.clone();
        (self.on_members)(&servers);
    }

    /// Connects to a leader's quorum port, on the host where its election port was reached. The configuration may still
    /// have another host.
    fn dial(&self, quorum: &Quorum<OwnerRequest>, to: ServerId) {
        let moved = self.election.as_ref().and_then(|election| election.moved_to(to));
        let mut servers = crate::config_file::reachable_lines(&self.context.members.lock(), &self.context.cfg.servers);
        if let Some(mut line) = servers.remove(&to) {
            line.host = moved.unwrap_or(line.host);
            quorum.members(&BTreeMap::from([(to, line)]));
        }
        quorum.dial(to);
    }
}

/// Runs the server until a shutdown is requested (`None`) or the core stops with an error. Only a server of the demo has
/// `cut_links`. The tasks of `runtime` run on this thread, between two batches.
pub fn run(
    runtime: Runtime,
    mut server: Server<SharedTree>,
    mut fx: Effects,
    outputs: &Outputs,
    mut readers: Readers,
    mut cut_links: Option<CutLinks>,
) -> Option<HaltReason> {
    let context = &outputs.context;
    let clock = context.clock;
    server.offer_disk(context.last_snapshot.get().0);
    let mut recorder = Recorder::start(&context.cfg, &server, clock.now(), fx.as_slice());
    if cut_links.is_some() {
        readers.await_first(WAIT_FOR_LAB, &server, || clock.now().mono, fx.as_slice());
    }
    let mut messages = Vec::with_capacity(BATCH);
    let mut latency = LatencyTracker::new(clock.now());
    let mut leaderless = Leaderless::default();
    let mut halted = carry_out(&runtime, &mut fx, &server.peer().state().history, outputs, &mut latency);
    let mut stopped = false;
    let mut requests = Vec::new();
    let mut timer = Timer::default();
    let mut busy_poll = BusyPoll::new(context.cfg.busy_poll);
    let mut session_batches = SessionBatches::new();
    while halted.is_none() && !stopped {
        let deadline = server.next_deadline().map(|(at, _)| at);
        let wake_at = deadline.into_iter().chain(readers.deadline()).min();
        let ready = busy_poll.ready(&context.owner, wake_at.map(|at| clock.std_instant(at)), &mut timer);
        runtime.block_on(ready).into_iter().for_each(|polled| context.inline.load.polled(polled));
        let waiting = context.owner.take(BATCH, &mut messages);
        if let Some(cut_links) = &mut cut_links {
            cut_links.apply(&mut messages);
        }
        let now = clock.now();
        let (mut prepared, mut last_ended) = (Vec::new(), None);
        measure_inputs(&messages, waiting, &mut latency, &context.metrics);
        session_batches.hold(&mut messages);
        loop {
            let mut batch = messages.drain(..);
            while let Some(message) = batch.next() {
                // Once for each full group of messages, so never in a small batch.
                if (batch.len() + 1).is_multiple_of(PRELOAD_COUNT)
                    && server.peer().server_state() == ServerState::Leading
                {
                    preload(&context.tree, batch.as_slice());
                    last_ended = None;
                }
                batch.as_slice().get(1).into_iter().for_each(prefetch_message);
                // Between two writes, the clock is read only once.
                let previous = last_ended.take();
                match message {
                    OwnerMessage::Input(input) => {
                        if let Input::Compacted { upto } = input {
                            context.last_snapshot.written(upto);
                        }
                        let begun = latency.is_write(&input).then(|| previous.unwrap_or_else(Instant::now));
                        step(&mut server, now, input, &mut fx, &mut recorder, &mut readers);
                        last_ended = begun.map(|_| Instant::now());
                        prepared.extend(begun.zip(last_ended).map(|(begun, ended)| ended - begun));
                    }
                    OwnerMessage::Request(OwnerRequest::Inspect(inspect)) => {
                        context.metrics.owner.lock().observers.refresh(|conn| outputs.quorum.as_ref()?.transport(conn));
                        inspect(&server);
                    }
                    OwnerMessage::Request(OwnerRequest::Store(request)) => requests.push(request),
                    OwnerMessage::Request(OwnerRequest::Shutdown) => stopped = true,
                }
            }
            drop(batch);
            // Before the effects are executed, so that the new proposals share a packet with the commits.
            if !session_batches.release(leader_progress(&server, outputs), now.mono, &mut messages) {
                break;
            }
        }
        if deadline.is_some_and(|at| at <= now.mono) {
            step(&mut server, now, Input::Tick, &mut fx, &mut recorder, &mut readers);
        }
        leaderless.check(server.peer(), now.mono);
        if let Some(recorder) = &mut recorder {
            recorder.end_batch(&server, now, fx.as_slice());
        }
        if !prepared.is_empty() {
            let mut group = context.metrics.owner.lock();
            prepared.into_iter().for_each(|took| group.prep_process_time.took(took));
        }
        let history = &server.peer().state().history;
        halted = carry_out(&runtime, &mut fx, history, outputs, &mut latency);
        busy_poll.end_batch(server.peer().server_state(), history.after(history.committed()));
        readers.flush(&server, now.mono);
        while let Some(request) = requests.pop().filter(|_| halted.is_none()) {
            let (storage, runtime) = (&outputs.storage, &runtime);
            Maintenance { server: &mut server, fx: &mut fx, messages: &mut messages, context, storage, runtime }
                .run(request);
            // Only a restore has effects. It has replaced the core, so everything that follows the core starts again.
            if !fx.as_slice().is_empty() {
                recorder.take();
                recorder = Recorder::start(&context.cfg, &server, clock.now(), fx.as_slice());
                readers.close_all();
            }
            halted = carry_out(runtime, &mut fx, &server.peer().state().history, outputs, &mut latency);
        }
    }
    context.stop_serving(&runtime);
    runtime.block_on(async { tokio::time::sleep(LAST_PACKETS).await });
    halted
}

/// Passes an input to the core. Every input must go through here, or a recording can't be replayed.
fn step(
    server: &mut Server<SharedTree>,
    now: Now,
    input: Input,
    fx: &mut Effects,
    recorder: &mut Option<Recorder>,
    readers: &mut Readers,
) {
    if let Some(recorder) = recorder {
        recorder.input(now, &input);
    }
    readers.input(&input);
    let earlier = fx.as_slice().len();
    server.step(now, input, fx);
    readers.stepped(server, now.mono, &fx.as_slice()[earlier..]);
}

/// `None` unless the server is the leader of an ensemble, and sessions are transactions. Local sessions need no commit.
fn leader_progress(server: &Server<SharedTree>, outputs: &Outputs) -> Option<Progress> {
    let history = &server.peer().state().history;
    let leads = outputs.quorum.is_some() && server.peer().server_state() == ServerState::Leading;
    let has_global_sessions = outputs.context.cfg.service.local_sessions == LocalSessions::Off;
    (leads && has_global_sessions).then(|| Progress { proposed: history.last(), committed: history.committed() })
}

/// The body of a client's write, from this server or forwarded.
fn write_in(message: &OwnerMessage<OwnerRequest>) -> Option<&[u8]> {
    match message {
        OwnerMessage::Input(
            Input::Submit { request: Submission::Write { body, .. }, .. }
            | Input::Packet { msg: PeerMsg::Request(Forwarded { body, .. }), .. },
        ) => Some(body),
        OwnerMessage::Input(_) | OwnerMessage::Request(_) => None,
    }
}

/// Starts to load the bytes that the core will read of this message.
fn prefetch_message(message: &OwnerMessage<OwnerRequest>) {
    if let Some(body) = write_in(message) {
        prefetch(body);
    } else if let OwnerMessage::Input(Input::Packet { msg: PeerMsg::Proposal { txn, .. }, .. }) = message {
        prefetch_head(txn);
    }
}

/// Loads the znodes that the leader needs for the next few of these messages.
fn preload(tree: &SharedTree, messages: &[OwnerMessage<OwnerRequest>]) {
    let mut writes = messages.iter().take(PRELOAD_COUNT).filter_map(write_in).peekable();
    if writes.peek().is_some() {
        tree.read(|state| state.tree.preload(writes));
    }
}

fn measure_inputs(
    messages: &[OwnerMessage<OwnerRequest>],
    waiting: usize,
    latency: &mut LatencyTracker,
    metrics: &Metrics,
) {
    if messages.is_empty() {
        return;
    }
    let mut group = metrics.owner.lock();
    group.prep_processor_queue_size.add(waiting as u64);
    for message in messages {
        if let OwnerMessage::Input(input) = message {
            latency.input(input, &mut group);
        }
    }
}

/// Executes effects. Returns the reason if the core has stopped.
fn carry_out(
    runtime: &Runtime,
    fx: &mut Effects,
    history: &History,
    out: &Outputs,
    latency: &mut LatencyTracker,
) -> Option<HaltReason> {
    let mut halted = None;
    if !fx.as_slice().is_empty() {
        if let Some(audit) = &out.audit {
            audit.observe(fx.as_slice(), &out.context.tree);
        }
        halted = carry_out_each(fx, history, out, latency);
        if let Some(quorum) = &out.quorum {
            quorum.flush();
        }
    }
    // Also without effects, since the tree queues watch events itself. From outside the runtime, waking an inline
    // connection would take a system call.
    runtime.block_on(async { out.context.conns.wake_queued() });
    halted
}

fn carry_out_each(
    fx: &mut Effects,
    history: &History,
    out: &Outputs,
    latency: &mut LatencyTracker,
) -> Option<HaltReason> {
    let context = &out.context;
    let mut records = Vec::new();
    let uncommitted = LazyCell::new(|| history.after(history.committed()).map(|entry| entry.txn.len()).sum::<usize>());
    let now = context.clock.now();
    {
        let mut group = context.metrics.owner.lock();
        fx.as_slice().iter().for_each(|effect| latency.effect(effect, now, &mut group));
    }
    for effect in fx.drain() {
        match effect {
            Effect::Store { lsn, record } => {
                if let Record::Install { zxid, .. } = &record {
                    context.last_snapshot.written(*zxid);
                }
                if let Record::Membership(members) = &record {
                    out.members_changed(members);
                }
                records.push((lsn, record));
            }
            Effect::Send { conn, msg } => {
                let kind = match msg {
                    PeerMsg::Ping { .. } | PeerMsg::Pong { .. } => trace_mask::Kind::ServerPing,
                    _ => trace_mask::Kind::ServerPacket,
                };
                if context.trace.includes(kind) {
                    trace!("quorum connection {conn}: sending {}", msg.name());
                }
                if let Some(quorum) = &out.quorum {
                    quorum.send(conn, msg, || *uncommitted);
                }
            }
            Effect::ToClient { conn, msg } => {
                let is_reply = matches!(msg, ToClient::Reply { .. });
                if !context.conns.queue(conn, msg) && is_reply {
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
                Some(quorum) => quorum.send_history(conn, request),
                None => context.owner.push(Input::HistoryFailed { conn, why: HistoryFault::NotThere }),
            },
            Effect::Drop { conn, why } => {
                if let Some(quorum) = &out.quorum {
                    quorum.drop_conn(conn, &why);
                }
            }
            Effect::Compact { upto } => {
                // After the transactions that it covers.
                out.storage.store(std::mem::take(&mut records));
                out.storage.compact(upto);
            }
            Effect::Serving(serving) => {
                *context.serving.lock() = serving;
                let leads = serving.is_some_and(|s| s.role == ServerState::Leading);
                *context.metrics.leading.lock() = leads.then(Instant::now);
                match serving {
                    Some(_) if out.election.is_none() => info!("serving clients as a standalone server"),
                    Some(s) if s.is_read_only() => info!("serving clients in read-only mode, since there is no leader"),
                    Some(s) => {
                        info!("serving clients as {}, epoch {}, leader is server {}", role(&s), s.epoch, s.leader)
                    }
                    None => {
                        info!("not serving clients; closing their connections");
                        context.conns.close_all(&CloseReason::NotServing);
                    }
                }
            }
            Effect::Halt(reason) => return Some(reason),
            Effect::Report(note) => log_note(&note, &context.trace),
        }
    }
    // Sent first, so that the other servers' disks can start before ours.
    if let Some(quorum) = &out.quorum {
        quorum.flush();
    }
    if !records.is_empty() {
        out.storage.store(records);
    }
    None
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
        | ProtocolEvent::SessionExpired { .. } => info!("{note}"),
        ProtocolEvent::QuotaExceeded { .. }
        | ProtocolEvent::DigestMismatchExplained { .. }
        | ProtocolEvent::ConfigRejected { .. } => warn!("{note}"),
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
