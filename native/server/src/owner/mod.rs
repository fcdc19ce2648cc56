//! The owner thread (`zebu-owner`), which the module `run` starts. It has that name because it owns the *core*: the
//! `Server` of `zebu_protocol`, which has the consensus and the service, but does no I/O. No other thread uses the
//! core.
//!
//! Other threads put messages into the owner thread's mailbox. The thread takes the waiting messages as one *batch*,
//! steps the core with each input, and then executes all resulting effects.

mod absent_voters;
mod busy_poll;
mod counter_warnings;
pub mod cut_links;
mod defragmenter;
mod first_znode;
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

use crate::config_file::ZooCfg;
use crate::context::{Inspect, OwnerRequest};
use crate::metrics::Metrics;
use crate::recording::Recorder;
use crate::store::manifest::lineage_writer::LineageWriter;
use crate::store::shared_tree::SharedTree;
use crate::store::thread::Records;
use crate::store::thread::request::{RestoreReply, StagedBackup, StoreRequest};
use crate::stream::Readers;
use crate::support::mailbox::{OwnerMessage, Timer};
use crate::support::memory_limit::usable_memory;
use absent_voters::AbsentVoters;
use busy_poll::BusyPoll;
use counter_warnings::CounterWarnings;
use cut_links::CutLinks;
use defragmenter::Defragmenter;
use first_znode::FirstZnode;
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
use zebu_protocol::id::Zxid;
use zebu_protocol::input::{Input, Submission};
use zebu_protocol::server::{ReadStore as _, Server};
use zebu_protocol::space::Room;
use zebu_protocol::time::{self, Now};
use zebu_protocol::tree::preload::{PRELOAD_COUNT, prefetch, prefetch_head};
use zebu_protocol::wire::notification::ServerState;
use zebu_protocol::wire::peer::{Forwarded, PeerMsg};

/// How many inputs are processed before their effects are executed.
const MAX_BATCH_MESSAGES: usize = 1024;

/// How long a server of the demo waits for the lab, which would otherwise miss its first election.
const WAIT_FOR_LAB: Duration = Duration::from_secs(1);

/// How long the tasks of quorum connections run after the last batch, to send what is left. That may be the commit that
/// names the next leader.
const LAST_PACKETS_TIME: Duration = Duration::from_millis(20);

/// How a server has ended.
pub struct Ending {
    /// The error with which the core has stopped.
    pub halted: Option<HaltReason>,
    /// Whether the server was shut down in order, and its tree has every transaction that it has ever acknowledged.
    pub is_tree_complete: bool,
}

/// Runs the server until a shutdown is requested or the core stops with an error.
///
/// * The tasks of `runtime` run on this thread, between two batches.
/// * `fx` has the effects of the core's start, which are not executed yet.
/// * `readers` are the readers of the event stream, such as the lab.
/// * Only a server of the demo has `cut_links`.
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
    offer_abilities(&mut server, &context.cfg, context.last_snapshot.get().0);
    // The server may have stopped during a reconfiguration. The core only reports changes of the members, so it would
    // never tell the ports about the members that were proposed before the stop.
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
        messages: Vec::with_capacity(MAX_BATCH_MESSAGES),
        latency: LatencyTracker::new(clock.now()),
        leaderless: Leaderless::default(),
        foreign_data: ForeignDataLog::default(),
        absent_voters: AbsentVoters::default(),
        first_znode: FirstZnode::default(),
        lineage,
        timer: Timer::default(),
        counter_warnings: CounterWarnings::default(),
        busy_poll: BusyPoll::new(context.cfg.busy_poll),
        snapshots: SnapshotSchedule::default(),
        write_limit: WriteLimit::new(usable_memory()),
        room: RoomLink::default(),
        defragmenter: Defragmenter::new(Instant::now()),
        halted: None,
        is_killed: false,
    };

    owner.carry_out();
    while owner.halted.is_none() && !owner.is_killed && !owner.server.may_stop() {
        owner.next_batch();
    }
    if !owner.is_killed {
        owner.finish();
    }

    let is_tree_complete = owner.is_tree_complete();
    Ending { halted: owner.halted, is_tree_complete }
}

/// Tells a core that has just started what this driver can do. `snapshot` is the newest one on disk.
fn offer_abilities(server: &mut Server<SharedTree>, cfg: &ZooCfg, snapshot: Zxid) {
    server.offer_disk(snapshot);
    server.offer_snapshot_streams();
    // Without syncs, a power cut would look like a rollback.
    if cfg.storage.force_sync {
        server.enable_position_reports();
    }
    // Otherwise only the mark in `dataDir` can have told of a loss.
    if cfg.storage.autocreate.is_none() {
        server.rule_out_missing_disk();
    }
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
    absent_voters: AbsentVoters,
    first_znode: FirstZnode,
    lineage: LineageWriter,
    timer: Timer,
    counter_warnings: CounterWarnings,
    busy_poll: BusyPoll,
    snapshots: SnapshotSchedule,
    write_limit: WriteLimit,
    room: RoomLink,
    defragmenter: Defragmenter,
    halted: Option<HaltReason>,
    /// Whether the server must stop at once, as in a crash.
    is_killed: bool,
}

impl Owner<'_> {
    /// See [`Ending::is_tree_complete`].
    fn is_tree_complete(&self) -> bool {
        let peer = self.server.peer();
        let applied = self.outputs.context.tree.read(|state| state.tree.applied());

        let is_shut_down = self.halted.is_none() && !self.is_killed;
        let has_applied_all = applied == peer.state().history.last();
        let is_trusted = !peer.lacks_data() && !peer.is_tree_tentative();
        is_shut_down && has_applied_all && is_trusted
    }

    /// Closes the connections of clients, and sends the last packets.
    fn finish(&mut self) {
        if self.halted.is_none() {
            self.lineage.store(self.server.peer());
        }
        let context = &self.outputs.context;
        context.stop_serving();
        context.incidents.lock().ended(context.clock.now());
        self.runtime.block_on(async { tokio::time::sleep(LAST_PACKETS_TIME).await });
    }

    /// Waits for messages or a timer, and processes them.
    fn next_batch(&mut self) {
        let context = &self.outputs.context;
        let deadline = self.server.next_deadline().map(|(at, _)| at);
        let wake_at = self.wake_time(deadline);
        self.runtime.block_on(self.busy_poll.ready(&context.owner, wake_at, &mut self.timer));
        self.process(deadline);
    }

    /// When the thread has work even without a message. `deadline` is that of the core.
    fn wake_time(&self, deadline: Option<time::Instant>) -> Option<Instant> {
        let next_timer = [deadline, self.readers.deadline()].into_iter().flatten().min();
        let next_timer = next_timer.map(|at| self.outputs.context.clock.std_instant(at));
        let next_write = if self.write_limit.has_next() { Some(Instant::now()) } else { None };
        [next_timer, next_write, self.defragmenter.deadline()].into_iter().flatten().min()
    }

    /// Processes the waiting messages, and the core's timers if `deadline` has passed.
    fn process(&mut self, deadline: Option<time::Instant>) {
        let outputs = self.outputs;
        let context = &outputs.context;
        let waiting = context.owner.take(MAX_BATCH_MESSAGES, &mut self.messages);
        self.filter_messages();
        let room = self.room.begin_batch(&self.messages, &self.server, outputs);

        let now = context.clock.now();
        if let Some(room) = room {
            self.set_room(room, now);
        }
        measure_inputs(&self.messages, waiting, &mut self.latency, &context.metrics);
        let requests = self.step_messages(now);
        if deadline.is_some_and(|at| at <= now.mono) {
            self.step(now, Input::Tick);
        }

        self.observe_core(now);
        self.carry_out();
        self.end_batch(now);
        self.serve_store_requests(requests);
    }

    /// Takes out of the batch the messages that the core must not get, or not yet. Adds the messages that were kept
    /// back from earlier batches and may pass now.
    fn filter_messages(&mut self) {
        if let Some(cut_links) = &mut self.cut_links {
            cut_links.apply(&mut self.messages);
        }
        self.write_limit.apply(&mut self.messages);
    }

    /// Lets the core act on a new measurement of the free disk and memory, before the core sees the writes of the
    /// batch.
    fn set_room(&mut self, mut room: Room, now: Now) {
        room.wants_transaction = self.snapshots.take_wish_for_transaction();
        if self.server.peer().room() == Some(&room) {
            return;
        }

        if let Some(recorder) = &mut self.recorder {
            recorder.room(room);
        }
        self.server.set_room(room);
        self.step(now, Input::Tick);
    }

    /// Passes the inputs of a batch to the core. Returns the operators' requests for a snapshot or a restore, which
    /// have to wait until the effects of the batch are executed.
    fn step_messages(&mut self, now: Now) -> Vec<StoreRequest> {
        let outputs = self.outputs;
        let mut requests = Vec::new();
        let mut write_times = Vec::new();
        // When the previous message ended, if it was a write. That time is also the start of the next write, so the
        // clock is read only once between two writes.
        let mut last_write_ended = None;

        let _running = outputs.context.tree.batches.begin();
        let mut messages = std::mem::take(&mut self.messages);
        let mut batch = messages.drain(..);
        while let Some(message) = batch.next() {
            // The leader loads the znodes of `PRELOAD_COUNT` messages at a time into the CPU's cache. The groups are
            // counted from the end of the batch, so a batch with fewer messages has none.
            let begins_group = (batch.len() + 1).is_multiple_of(PRELOAD_COUNT);
            if begins_group && self.server.peer().server_state() == ServerState::Leading {
                preload(&outputs.context.tree, batch.as_slice());
                last_write_ended = None;
            }
            if let Some(after_next) = batch.as_slice().get(1) {
                prefetch_message(after_next);
            }

            let previous_ended = last_write_ended.take();
            match message {
                OwnerMessage::Input(input) if self.latency.is_write(&input) => {
                    let begun = previous_ended.unwrap_or_else(Instant::now);
                    self.step(now, input);
                    let ended = Instant::now();
                    write_times.push(ended - begun);
                    last_write_ended = Some(ended);
                }
                OwnerMessage::Input(input) => {
                    if let Input::Refused { by: peer } | Input::DialFailed { to: peer } = input {
                        outputs.call_failed(peer);
                    }
                    self.step(now, input);
                }
                OwnerMessage::Request(OwnerRequest::Inspect(inspect)) => self.inspect(inspect),
                OwnerMessage::Request(OwnerRequest::Store(request)) => requests.push(request),
                OwnerMessage::Request(OwnerRequest::Shutdown) => self.step(now, Input::Stop),
                OwnerMessage::Request(OwnerRequest::Kill) => self.is_killed = true,
            }
        }
        // The list keeps its capacity for the next batch.
        drop(batch);
        self.messages = messages;

        if !write_times.is_empty() {
            let mut group = outputs.context.metrics.owner.lock();
            for took in write_times {
                group.prep_process_time.took(took);
            }
        }
        requests
    }

    /// Passes an input to the core. Every input must go through here, or a recording can't be replayed.
    fn step(&mut self, now: Now, input: Input) {
        if let Some(recorder) = &mut self.recorder {
            recorder.input(now, &input);
        }
        self.readers.input(&input);

        let earlier = self.fx.as_slice().len();
        self.server.step(now, input, &mut self.fx);
        self.readers.stepped(&self.server, now.mono, &self.fx.as_slice()[earlier..]);
    }

    fn inspect(&self, inspect: Box<Inspect>) {
        let Outputs { context, quorum, .. } = self.outputs;
        context.metrics.owner.lock().observers.refresh(|conn| quorum.as_ref()?.transport(conn));
        inspect(&self.server);
    }

    /// Shows the core and its new effects to everything that logs or records them.
    fn observe_core(&mut self, now: Now) {
        let peer = self.server.peer();
        if peer.stepped_aside().is_some() {
            // The server has stepped aside: it is short of disk or memory, and leaves the work to the others. The log
            // already says so, and needs no warning about a missing leader.
            self.leaderless = Leaderless::default();
        }
        self.leaderless.check(peer, self.outputs.election.as_ref(), now.mono);
        self.foreign_data.check(peer, now.mono);
        self.absent_voters.check(peer, self.outputs.election.as_ref(), now.mono);
        self.lineage.check(peer, now.mono);

        if let Some(recorder) = &mut self.recorder {
            recorder.end_batch(&self.server, now, self.fx.as_slice());
        }
        self.counter_warnings.check(&mut self.server, now.mono);

        let context = &self.outputs.context;
        let mut incidents = context.incidents.lock();
        if let Some(took) = context.disk_check.take_longest_sync() {
            incidents.synced(now, took);
        }
        incidents.stepped(&self.server, now, self.fx.as_slice());
    }

    /// Does the work that has to wait until the effects of a batch are executed.
    fn end_batch(&mut self, now: Now) {
        let history = &self.server.peer().state().history;
        self.busy_poll.end_batch(self.server.peer().server_state(), history.after(history.committed()));
        self.readers.flush(&self.server, now.mono);
        self.first_znode.check(&self.outputs.context, &self.runtime);
        self.room.end_batch(&mut self.server, self.outputs);
        self.defragmenter.end_batch(self.room.findings(), &self.outputs.context.tree);
    }

    /// Carries out the requests of operators, and begins a snapshot if one is due.
    fn serve_store_requests(&mut self, mut requests: Vec<StoreRequest>) {
        while let Some(request) = requests.pop() {
            if self.halted.is_some() {
                return;
            }
            match request {
                StoreRequest::Snapshot(reply) => self.snapshots.request(reply),
                StoreRequest::Restore(staged, reply) => self.restore(*staged, reply),
            }
        }

        if self.halted.is_some() {
            return;
        }
        if let Some(job) = self.snapshots.next_job(&self.outputs.context, self.room.findings()) {
            self.outputs.storage.snapshot(job);
        }
    }

    fn restore(&mut self, staged: StagedBackup, reply: RestoreReply) {
        let Owner { server, fx, messages, outputs: Outputs { context, storage, .. }, .. } = self;
        Maintenance { server, fx, messages, context, storage }.run(staged, reply);

        // Only a restore that has replaced the core leaves effects. The snapshot schedule, the recording and the event
        // streams belong to the old core, so they start again.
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

/// Starts to load into the CPU's cache the bytes of this message that the core will read.
fn prefetch_message(message: &OwnerMessage<OwnerRequest>) {
    if let Some(body) = write_in(message) {
        prefetch(body);
    } else if let OwnerMessage::Input(Input::Packet { msg: PeerMsg::Proposal { txn, .. }, .. }) = message {
        prefetch_head(txn);
    }
}

/// Loads into the CPU's cache the znodes that the leader needs for the first `PRELOAD_COUNT` of these messages.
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
