//! The run, its playback, and the view of its moment.

use crate::history::axis::Axis;
use crate::history::driver::{Driver, ScenarioOutcome};
use crate::history::importance::importance;
use crate::history::load::is_routine_message;
use crate::history::playback::player::Player;
use crate::history::situation::Situation;
use crate::history::timeline::Timeline;
use crate::live::knowledge;
use crate::puzzle::referee::{Referee, Verdict};
use crate::state::memory_limit::{MemoryLimit, clone_bytes};
use crate::state::notice::Notice;
use std::rc::Rc;
use zebu_core::id::{ServerId, SessionId};
use zebu_core::scenario::{RunAction, Setup};
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::deployment::Deployment;
use zebu_core::sim::timed_fault::ScheduledFault;
use zebu_core::sim::trace::{TraceEvent, TraceRecord};
use zebu_core::sim::view::{DisplayState, Flight, MembersView, ServerView, TransactionCache, WorldView};
use zebu_core::stream::Mirror;
use zebu_core::time::Instant;

/// Seconds after which a slider that is not moved any more stands still.
const STILL: f64 = 0.12;

/// The most moves that are made at once to get to the beginning of the load.
const START_MOVES: u64 = 2000;

/// Up to this speed, as a power of two, the messages of the load can be followed.
const SLOW_MOTION: i8 = -4;

pub struct Playback {
    /// What the run began with. An address can give a lesson another seed than its own.
    pub(super) setup: Setup,
    pub(super) timeline: Timeline,
    /// The commands that the lab itself has given before the first picture, with their moments.
    pub(super) preparation: Vec<(u64, RunAction)>,
    pub(super) player: Player,
    pub(super) memory_limit: MemoryLimit,
    /// The world as of the last refresh.
    pub(super) view: Rc<WorldView>,
    /// Moves were made since the view was made.
    pub(super) stale: bool,
    /// The digest of the moment, while paused: it takes too long to compute during playback.
    pub digest: Option<u64>,
    /// The last change was a jump in time.
    pub jumped: bool,
    /// Messages in transit, as last read.
    in_flight: Vec<Flight>,
    /// Transactions, kept from earlier views.
    transactions: TransactionCache,
    /// Somebody drags the slider: seconds since its last move.
    dragging: Option<f64>,
}

impl Playback {
    pub(super) fn new(setup: Setup) -> Playback {
        let timeline = Timeline::new(Driver::of(&setup));
        let view = Rc::new(timeline.world().view());
        Playback {
            setup,
            timeline,
            preparation: Vec::new(),
            player: Player::new(true),
            memory_limit: MemoryLimit::default(),
            view,
            stale: false,
            digest: None,
            jumped: true,
            in_flight: Vec::new(),
            transactions: TransactionCache::default(),
            dragging: None,
        }
    }

    /// Begins another run at time 0.
    pub(super) fn begin(&mut self, setup: Setup, driver: Driver, plays: bool) {
        self.restart_player(plays);
        self.setup = setup;
        self.timeline = Timeline::new(driver);
        self.preparation.clear();
        self.jumped = true;
    }

    /// The commands up to now that are not part of the preparation.
    pub(super) fn own_commands(&self) -> &[(u64, RunAction)] {
        let commands = self.timeline.commands();
        let prepared = commands.iter().zip(&self.preparation).take_while(|(given, planned)| given == planned).count();
        &commands[prepared..]
    }

    /// Only the speed stays.
    pub(super) fn restart_player(&mut self, plays: bool) {
        let speed = self.player.speed();
        self.player = Player::new(plays);
        self.player.set_speed(speed);
    }

    pub(super) fn play(&mut self) {
        self.player.set_playing(true);
        // Removes what is only shown while paused.
        self.stale = true;
    }

    pub(super) fn pause(&mut self) {
        self.player.set_playing(false);
        self.begin_captions();
        self.stale = true;
    }

    /// Playback will go on with the caption of the current wave.
    pub(super) fn begin_captions(&mut self) {
        self.player.plan_again(&self.timeline);
    }

    /// To be called after the timeline has moved without the player.
    pub(super) fn note_jump(&mut self) {
        self.player.jumped(&self.timeline);
        self.jumped = true;
        self.stale = true;
    }

    /// To be called after a command or a fault, with what it has caused.
    pub(super) fn note_intervention(&mut self, records: &[TraceRecord]) {
        let held = records.iter().map(|record| importance(&record.event).seconds()).fold(0.0, f64::max);
        self.player.disturbed(&self.timeline, held);

        self.stale = true;
    }

    pub(super) fn set_dragging(&mut self, is_dragging: bool) {
        self.dragging = is_dragging.then_some(0.0);
    }

    /// Lets time pass for the slider. Returns whether it has just come to rest.
    pub(super) fn settle_slider(&mut self, seconds: f64) -> bool {
        let Some(since) = &mut self.dragging else { return false };
        *since += seconds;

        let is_still = *since > STILL;
        if is_still {
            self.dragging = None;
            self.digest = Some(self.timeline.digest());
        }
        is_still
    }

    /// Makes the moves of time 0, in which the servers start.
    pub(super) fn start_servers(&mut self) {
        while self.timeline.world().next_event_time() == Some(Instant(0)) && self.timeline.step().is_some() {}
    }

    /// A deployment has run before, so its first election is of no interest.
    pub(super) fn start_load(&mut self) {
        while self.deployment().is_some()
            && self.timeline.world().simulation().is_some_and(|world| world.measurements().is_none())
            && self.timeline.moment() < START_MOVES
            && self.timeline.step().is_some()
        {}
    }

    /// Brings the view up to this moment.
    pub(super) fn refresh(&mut self) {
        self.stale = false;
        self.refresh_flights();
        self.view = Rc::new(self.timeline.world().view_with(self.in_flight.clone(), &mut self.transactions));

        // Hashing the world takes as long as a seek, so only while paused.
        let moving = self.player.is_playing() || self.dragging.is_some();
        self.digest = if moving { None } else { Some(self.timeline.digest()) };
    }

    fn refresh_flights(&mut self) {
        // After a jump, the same number may mean another message.
        let known = if self.jumped { Vec::new() } else { std::mem::take(&mut self.in_flight) };
        self.in_flight = self.timeline.world().flights_from(known);

        // In real time, a message takes less than a frame, and those of the load would only flicker.
        if self.deployment().is_some() && self.player.is_playing() && self.player.speed() > SLOW_MOTION {
            self.in_flight.retain(|flight| !flight.message.is_heartbeat && !is_routine_message(flight.message.kind));
        }
    }

    /// Whether somebody drags the slider of the timeline.
    pub fn is_dragging(&self) -> bool {
        self.dragging.is_some()
    }

    pub fn servers(&self) -> Vec<ServerId> {
        self.view.servers.iter().map(|s| s.id).collect()
    }

    /// The first client name that is free.
    pub fn free_client(&self) -> ClientId {
        (0..).map(ClientId).find(|id| self.view.clients.iter().all(|c| c.id != *id)).unwrap_or(ClientId(0))
    }

    /// The sessions of the clients. After a jump it adds those that may have come and gone unseen.
    pub(super) fn session_owners(&self) -> Vec<(SessionId, ClientId)> {
        let mut owners = if self.jumped { self.past_session_owners() } else { Vec::new() };
        owners.extend(self.view.clients.iter().filter_map(|client| Some((client.session?, client.id))));
        owners
    }

    /// The sessions that clients have had on this branch, as far as it was played.
    pub(super) fn past_session_owners(&self) -> Vec<(SessionId, ClientId)> {
        let owners = self.timeline.history().entries().iter().filter_map(|entry| match *entry.what {
            TraceEvent::Session { client, session, .. } => Some((session, client)),
            _ => None,
        });
        owners.collect()
    }

    pub(super) fn server(&self, id: ServerId) -> Option<&ServerView> {
        self.view.servers.iter().find(|server| server.id == id)
    }

    /// The serving leader of the newest epoch.
    pub fn leader(&self) -> Option<&ServerView> {
        let leaders = self.view.servers.iter().filter(|server| server.state == DisplayState::Leading && server.serving);
        leaders.max_by_key(|server| server.epoch)
    }

    /// The members as the leader knows them, or else any server. `None` unless they can change.
    pub fn members(&self) -> Option<&MembersView> {
        self.leader().into_iter().chain(&self.view.servers).find_map(|server| server.details.members.as_ref())
    }

    /// Whether the ensemble has a majority and a leader.
    pub(super) fn situation(&self) -> Option<Situation> {
        Situation::of(self.timeline.world(), &self.view, self.mirror())
    }

    /// How many servers make a quorum.
    pub(super) fn quorum(&self) -> usize {
        self.view.servers.first().map_or(1, |server| server.quorum)
    }

    /// The digest of the scenario's trace, once it has been played to its end.
    pub fn trace_digest(&self) -> Option<u64> {
        match self.timeline.driver().outcome() {
            Some(ScenarioOutcome::Met { trace_digest }) => Some(*trace_digest),
            _ => None,
        }
    }

    pub fn deployment(&self) -> Option<&Deployment> {
        self.timeline.world().simulation()?.deployment()
    }

    /// The timed faults that have not ended.
    pub fn timed_faults(&self) -> &[ScheduledFault] {
        self.timeline.world().simulation().map_or(&[], |world| world.timed_faults())
    }

    /// What the real servers had reported at this moment.
    #[inline(always)]
    pub fn mirror(&self) -> Option<&Mirror> {
        self.timeline.driver().mirror()
    }

    /// Whether the run has events to step through. Real servers that are only sampled have none.
    pub fn has_events(&self) -> bool {
        self.mirror().is_none_or(knowledge::has_stream)
    }

    /// The referee of the puzzle that is open, once it is the student's turn.
    pub fn referee(&self) -> Option<&Referee> {
        self.timeline.driver().referee().filter(|referee| referee.start.is_some() && !self.player.is_ending())
    }

    pub(super) fn is_solved(&self) -> bool {
        self.referee().is_some_and(|referee| matches!(referee.verdict, Verdict::Solved(_)))
    }

    /// The servers that were started before the first event.
    pub(super) fn started_at_first(&self) -> Vec<ServerId> {
        let starts = self.timeline.commands().iter().map_while(|command| match command {
            (0, RunAction::Give(Command::Restart { server })) => Some(*server),
            _ => None,
        });
        starts.collect()
    }

    /// The moment at this share of the slider.
    pub(super) fn moment_at_share(&self, share: f32) -> u64 {
        Axis::of(self.timeline.history()).moment_at(share.clamp(0.0, 1.0))
    }

    /// About how many bytes a timeline of this run takes.
    pub(super) fn bytes_of(&self, timeline: &Timeline) -> usize {
        timeline.bytes(clone_bytes(&self.view))
    }

    /// Why the run has to stop, if it has reached its memory limit and would grow.
    pub(super) fn check_memory(&self, ahead: Option<&Timeline>) -> Result<(), Notice> {
        let timeline = ahead.unwrap_or(&self.timeline);
        // The live mode has its own limits.
        if self.mirror().is_some() || timeline.moment() < timeline.frontier() {
            return Ok(());
        }
        self.memory_limit.check(self.bytes_of(timeline), timeline.frontier())
    }
}
