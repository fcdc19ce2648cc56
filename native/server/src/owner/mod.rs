//! The owner thread runs the core's server. It takes a batch of inputs, steps the server with each, and then executes all
//! resulting effects. No other thread uses the server.

mod busy_poll;
mod counter_warnings;
pub mod cut_links;
mod defragmenter;
mod foreign_data;
mod latency;
mod leaderless;
mod maintenance;
mod outputs;
mod peer_addresses;
mod room;
mod snapshot_schedule;
mod write_limit;

pub use outputs::Outputs;

use crate::context::OwnerRequest;
use crate::metrics::Metrics;
use crate::recording::Recorder;
use crate::store::lineage::LineageWriter;
use crate::store::request::{RestoreReply, StagedBackup, StoreRequest};
use crate::store::shared_tree::SharedTree;
use crate::store::thread::Records;
use crate::stream::Readers;
use crate::support::mailbox::{OwnerMessage, Timer};
use crate::support::memory_limit::usable_memory;
use busy_poll::BusyPoll;
use counter_warnings::CounterWarnings;
use cut_links::CutLinks;
use defragmenter::Defragmenter;
use foreign_data::ForeignDataLog;
use latency::LatencyTracker;
use leaderless::Leaderless;
use maintenance::Maintenance;
use room::RoomLink;
use snapshot_schedule::SnapshotSchedule;
use std::time::{Duration, Instant};
use tokio::runtime::Runtime;
use write_limit::WriteLimit;
use zebu_protocol::effect::{Effects, HaltReason};
use zebu_protocol::input::{Input, Submission};
use zebu_protocol::server::{ReadStore as _, Server};
use zebu_protocol::space::Room;
use zebu_protocol::time::{self, Now};
use zebu_protocol::tree::preload::{PRELOAD_COUNT, prefetch, prefetch_head};
use zebu_protocol::wire::notification::ServerState;
use zebu_protocol::wire::peer::{Forwarded, PeerMsg};

/// How many inputs are processed before their effects are executed.
const BATCH: usize = 1024;

/// How long a server of the demo waits for the lab, which would otherwise miss its first election.
const WAIT_FOR_LAB: Duration = Duration::from_secs(1);

/// How long the tasks of quorum connections run after the last batch, to send what is left. That may be the commit that
/// names the next leader.
const LAST_PACKETS: Duration = Duration::from_millis(20);

/// How long a leader that is stopped waits for the commits of its last proposals.
const LAST_COMMITS: Duration = Duration::from_secs(1);

/// How a server has ended.
pub struct Ending {
    /// The error with which the core has stopped.
    pub halted: Option<HaltReason>,
    /// It was shut down, and its tree has every transaction that it has ever acknowledged.
    pub is_tree_complete: bool,
}

/// Runs the server until a shutdown is requested or the core stops with an error. Only a server of the demo has
/// `cut_links`. The tasks of `runtime` run on this thread, between two batches.
pub fn run(
    runtime: Runtime,
    mut server: Server<SharedTree>,
    fx: Effects,
    outputs: &Outputs,
    mut readers: Readers,
    lineage: LineageWriter,
    cut_links: Option<CutLinks>,
) -> Ending {
    let context = &outputs.context;
    let clock = context.clock;
    server.offer_disk(context.last_snapshot.get().0);
    server.offer_snapshot_streams();
    // The server may have stopped during a reconfiguration. The core only reports changes.
    if server.peer().members().proposed.is_some() {
        outputs.update_transports(server.peer().members());
    }
    context.incidents.lock().stepped(&server, clock.now(), fx.as_slice());
    let recorder = Recorder::start(&context.cfg, &server, clock.now(), fx.as_slice());
    if cut_links.is_some() {
        readers.await_first(WAIT_FOR_LAB, &server, || clock.now().mono, fx.as_slice());
    }
    let mut owner = Owner {
        runtime,
        server,
        fx,
        outputs,
        readers,
        cut_links,
        recorder,
        messages: Vec::with_capacity(BATCH),
        latency: LatencyTracker::new(clock.now()),
        leaderless: Leaderless::default(),
        foreign_data: ForeignDataLog::default(),
        lineage,
        timer: Timer::default(),
        counter_warnings: CounterWarnings::default(),
        busy_poll: BusyPoll::new(context.cfg.busy_poll),
        snapshots: SnapshotSchedule::default(),
        write_limit: WriteLimit::new(usable_memory()),
        room: RoomLink::default(),
        defragmenter: Defragmenter::new(Instant::now()),
        halted: None,
        stop_by: None,
        is_killed: false,
    };
    owner.carry_out();
    while owner.halted.is_none() && !owner.is_killed && !owner.may_stop() {
        owner.next_batch();
    }
    if !owner.is_killed {
        owner.finish();
    }

    let peer = owner.server.peer();
    let is_shut_down = owner.halted.is_none() && !owner.is_killed;
    let has_applied_all = context.tree.read(|state| state.tree.applied()) == peer.state().history.last();
    let is_trusted = !peer.lacks_data() && !peer.is_tree_tentative();
    Ending { halted: owner.halted, is_tree_complete: is_shut_down && has_applied_all && is_trusted }
}

/// The core's server, and everything else that only the owner thread uses.
struct Owner<'a> {
    runtime: Runtime,
    server: Server<SharedTree>,
    fx: Effects,
    outputs: &'a Outputs,
    readers: Readers,
    cut_links: Option<CutLinks>,
    recorder: Option<Recorder>,
    messages: Vec<OwnerMessage<OwnerRequest>>,
    latency: LatencyTracker,
    leaderless: Leaderless,
    foreign_data: ForeignDataLog,
    lineage: LineageWriter,
    timer: Timer,
    counter_warnings: CounterWarnings,
    busy_poll: BusyPoll,
    snapshots: SnapshotSchedule,
    write_limit: WriteLimit,
    room: RoomLink,
    defragmenter: Defragmenter,
    halted: Option<HaltReason>,
    /// The latest time to stop, once a shutdown was requested.
    stop_by: Option<time::Instant>,
    is_killed: bool,
}

impl Owner<'_> {
    /// Whether a shutdown was requested, and can be carried out. The next leader may lack proposals that are not committed.
    /// This server would then have to remove them, and set its data aside.
    fn may_stop(&self) -> bool {
        self.stop_by.is_some_and(|at| {
            let leads = self.server.service().serving().is_some_and(|serving| serving.role == ServerState::Leading);
            let has_proposals = leads && self.server.peer().state().history.next_uncommitted().is_some();
            !has_proposals || at <= self.outputs.context.clock.now().mono
        })
    }

    /// Closes the connections of clients, and sends the last packets.
    fn finish(&mut self) {
        if self.halted.is_none() {
            self.lineage.store(self.server.peer());
        }
        let context = &self.outputs.context;
        context.stop_serving();
        context.incidents.lock().ended(context.clock.now());
        self.runtime.block_on(async { tokio::time::sleep(LAST_PACKETS).await });
    }

    /// Waits for messages or a timer, and processes them.
    fn next_batch(&mut self) {
        let context = &self.outputs.context;
        let deadline = self.server.next_deadline().map(|(at, _)| at);
        let wake_at = [deadline, self.readers.deadline(), self.stop_by].into_iter().flatten().min();
        let wake_at = wake_at.map(|at| context.clock.std_instant(at));
        let at_once = self.write_limit.has_next().then(Instant::now);
        let wake_at = [wake_at, at_once, self.defragmenter.deadline()].into_iter().flatten().min();
        self.runtime.block_on(self.busy_poll.ready(&context.owner, wake_at, &mut self.timer));
        self.process(deadline);
    }

    /// Processes the waiting messages, and the core's timers if `deadline` has passed.
    fn process(&mut self, deadline: Option<time::Instant>) {
        let (outputs, context) = (self.outputs, &self.outputs.context);
        let waiting = context.owner.take(BATCH, &mut self.messages);
        if let Some(cut_links) = &mut self.cut_links {
            cut_links.apply(&mut self.messages);
        }
        self.write_limit.apply(&mut self.messages);
        if self.stop_by.is_some() {
            self.messages.retain(|message| !is_client_request(message));
        }
        let room = self.room.begin_batch(&self.messages, &self.server, outputs);

        let now = context.clock.now();
        if let Some(room) = room {
            self.set_room(room, now);
        }
        measure_inputs(&self.messages, waiting, &mut self.latency, &context.metrics);
        let mut requests = self.step_messages(now);
        let Owner { server, fx, readers, recorder, .. } = self;
        if deadline.is_some_and(|at| at <= now.mono) {
            step(server, now, Input::Tick, fx, recorder, readers);
        }

        if server.peer().stepped_aside().is_some() {
            // The log already says why.
            self.leaderless = Leaderless::default();
        }
        self.leaderless.check(server.peer(), self.outputs.election.as_ref(), now.mono);
        self.foreign_data.check(server.peer(), now.mono);
        self.lineage.check(server.peer(), now.mono);
        if let Some(recorder) = recorder {
            recorder.end_batch(server, now, fx.as_slice());
        }
        self.counter_warnings.check(server, now.mono);
        let mut incidents = context.incidents.lock();
        context.disk_check.take_longest_sync().into_iter().for_each(|took| incidents.synced(now, took));
        incidents.stepped(server, now, fx.as_slice());
        drop(incidents);

        self.carry_out();
        let history = &self.server.peer().state().history;
        self.busy_poll.end_batch(self.server.peer().server_state(), history.after(history.committed()));
        self.readers.flush(&self.server, now.mono);
        self.room.end_batch(&mut self.server, outputs);
        self.defragmenter.end_batch(self.room.findings(), &context.tree);

        while let Some(request) = requests.pop().filter(|_| self.halted.is_none()) {
            match request {
                StoreRequest::Snapshot(reply) => self.snapshots.request(reply),
                StoreRequest::Restore(staged, reply) => self.restore(*staged, reply),
            }
        }
        if self.halted.is_none()
            && let Some(job) = self.snapshots.next_job(context, self.room.findings())
        {
            outputs.storage.snapshot(job);
        }
    }

    /// Lets the core act on a new measurement, before it sees the writes of the batch.
    fn set_room(&mut self, mut room: Room, now: Now) {
        let Owner { server, fx, readers, recorder, snapshots, .. } = self;
        room.wants_transaction = snapshots.take_wish_for_transaction();
        if server.peer().room() == Some(&room) {
            return;
        }

        if let Some(recorder) = recorder {
            recorder.room(room);
        }
        server.set_room(room);
        step(server, now, Input::Tick, fx, recorder, readers);
    }

    /// Passes the inputs of a batch to the core. Returns the requests that have to wait for its effects.
    fn step_messages(&mut self, now: Now) -> Vec<StoreRequest> {
        let Owner { server, fx, readers, recorder, messages, latency, outputs, .. } = self;
        let context = &outputs.context;
        let (mut requests, mut prepared, mut last_ended) = (Vec::new(), Vec::new(), None);

        let mut batch = messages.drain(..);
        while let Some(message) = batch.next() {
            // Once for each full group of messages, so never in a small batch.
            if (batch.len() + 1).is_multiple_of(PRELOAD_COUNT) && server.peer().server_state() == ServerState::Leading {
                preload(&context.tree, batch.as_slice());
                last_ended = None;
            }
            batch.as_slice().get(1).into_iter().for_each(prefetch_message);

            // Between two writes, the clock is read only once.
            let previous = last_ended.take();
            match message {
                OwnerMessage::Input(input) => {
                    if let Input::Refused { by: peer } | Input::DialFailed { to: peer } = input {
                        outputs.call_failed(peer);
                    }

                    let begun = latency.is_write(&input).then(|| previous.unwrap_or_else(Instant::now));
                    step(server, now, input, fx, recorder, readers);
                    last_ended = begun.map(|_| Instant::now());
                    prepared.extend(begun.zip(last_ended).map(|(begun, ended)| ended - begun));
                }
                OwnerMessage::Request(OwnerRequest::Inspect(inspect)) => {
                    context.metrics.owner.lock().observers.refresh(|conn| outputs.quorum.as_ref()?.transport(conn));
                    inspect(server);
                }
                OwnerMessage::Request(OwnerRequest::Store(request)) => requests.push(request),
                OwnerMessage::Request(OwnerRequest::Shutdown) => {
                    self.stop_by = self.stop_by.or(Some(now.mono + LAST_COMMITS))
                }
                OwnerMessage::Request(OwnerRequest::Kill) => self.is_killed = true,
            }
        }

        if !prepared.is_empty() {
            let mut group = context.metrics.owner.lock();
            prepared.into_iter().for_each(|took| group.prep_process_time.took(took));
        }
        requests
    }

    fn restore(&mut self, staged: StagedBackup, reply: RestoreReply) {
        let Owner { server, fx, messages, outputs: Outputs { context, storage, .. }, .. } = self;
        Maintenance { server, fx, messages, context, storage }.run(staged, reply);
        // There are effects if the core was replaced. Then everything that follows the core starts again.
        if !fx.as_slice().is_empty() {
            self.snapshots = SnapshotSchedule::default();
            self.recorder.take();
            self.recorder = Recorder::start(&context.cfg, server, context.clock.now(), fx.as_slice());
            self.readers.close_all();
        }
        self.carry_out();
    }

    /// Executes the effects. Those for the disk come last, so that the other servers' disks start first.
    fn carry_out(&mut self) {
        let metrics = &self.outputs.context.metrics;
        self.server.take_quota_refusals(|path, count| {
            metrics.owner.lock().quota_exceeded_error_per_namespace.add(path, count)
        });

        self.write_limit.count_replies(self.fx.as_slice());

        let Owner { fx, outputs, latency, .. } = self;
        let mut records = Records::new();
        if !fx.as_slice().is_empty() {
            self.halted =
                outputs::carry_out(fx, self.server.peer(), outputs, latency, &mut records, &mut self.snapshots);
            if let Some(quorum) = &outputs.quorum {
                quorum.flush();
            }
        }

        // Also without effects, since the tree queues watch events itself.
        outputs.context.conns.wake_queued();
        outputs.storage.store(records);
    }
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

/// Whether it is the request of a client, from this server or forwarded.
fn is_client_request(message: &OwnerMessage<OwnerRequest>) -> bool {
    matches!(message, OwnerMessage::Input(Input::Submit { .. } | Input::Packet { msg: PeerMsg::Request(_), .. }))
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
