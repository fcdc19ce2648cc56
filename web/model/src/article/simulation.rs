//! The simulated servers of a figure, and the commands that its moves stand for.

use super::facts::{Claim, FREE, FigureFacts, LOCK, PRICE, RequestResult, ShownRequest};
use super::figure::{Figure, FigureTopic, Rule};
use super::happening::Happening;
use super::moves::{A, Move};
use crate::route::Route;
use crate::settings;
use crate::texts::seat::SEAT;
use crate::world::World;
use std::rc::Rc;
use std::time::Duration;
use zebu_core::compare::AnyWorld;
use zebu_core::id::ServerId;
use zebu_core::scenario::{RunAction, Setup};
use zebu_core::sim::command::{ClientId, Command, Operation};
use zebu_core::sim::fault::Fault;
use zebu_core::sim::spec::StartMode;
use zebu_core::sim::view::{Flight, Place, WorldView};
use zebu_core::sim::{CommandError, WorldSpec};
use zebu_core::time::Instant;
use zebu_scenario_file::saved_run::{SavedRun, Script};

/// In this time, a message or a disk that isn't slow has led to the next change.
pub(super) const MOMENT: Duration = Duration::from_millis(70);

/// In this time, so has any timeout of a server.
pub(super) const TIMEOUT: Duration = Duration::from_millis(2500);

/// Only a countdown changes without a notable event. It is looked at so often.
const GLANCE: Duration = Duration::from_millis(200);

/// No move is followed for longer, even if the servers never come to rest.
const MAX_TURN: Duration = Duration::from_secs(20);

const SLOW_DISK_MS: u32 = 400;

/// The slowest rate that the simulator has.
const PAUSED_CLOCK_PERCENT: u32 = 10;

/// How the figure looks from one instant on.
#[derive(Clone)]
pub(super) struct Shot {
    pub at: Instant,
    pub facts: Rc<FigureFacts>,
    pub flights: Vec<Flight>,
}

#[derive(Clone)]
pub(super) struct Simulation {
    figure: &'static Figure,
    pub(super) setup: Setup,
    pub(super) world: AnyWorld,
    /// Each with the number of events before it.
    pub(super) commands: Vec<(u64, RunAction)>,
    pub(super) facts: Rc<FigureFacts>,
    /// Oldest first.
    pub(super) history: Vec<Happening>,
    /// Those of the current move.
    shots: Vec<Shot>,
    /// When the facts have last changed.
    changed_at: Instant,
    checks_token: bool,
}

impl Simulation {
    /// The servers as the reader finds them.
    pub fn new(figure: &'static Figure, rule_holds: bool) -> Result<Simulation, CommandError> {
        let setup = setup(figure);
        let mut simulation = Simulation {
            figure,
            world: setup.world(),
            setup,
            commands: Vec::new(),
            facts: Rc::default(),
            history: Vec::new(),
            shots: Vec::new(),
            changed_at: Instant::ZERO,
            checks_token: rule_holds,
        };

        simulation.start_servers()?;
        simulation.create_data()?;
        if let Some(rule) = figure.rule.filter(|_| !rule_holds).and_then(Rule::broken) {
            simulation.give(Command::Break { rule: Some(rule) })?;
        }
        simulation.prepare()?;
        Ok(simulation)
    }

    /// The upper majority starts first, so that the last server leads.
    fn start_servers(&mut self) -> Result<(), CommandError> {
        let ids = self.world.server_ids();
        let (later, first) = ids.split_at((ids.len() - 1) / 2);
        for servers in [first, later] {
            for server in servers {
                self.give(Command::Restart { server: *server })?;
            }
            self.pass(MOMENT * 6);
        }

        for (client, server) in self.figure.clients {
            self.give(Command::Connect { client: *client, server: *server })?;
        }
        self.pass(MOMENT * 2);
        Ok(())
    }

    fn create_data(&mut self) -> Result<(), CommandError> {
        let lines = match self.figure.topic {
            topic if topic.is_about_seat() => vec![format!("create {SEAT} {FREE}")],
            topic if topic.is_about_lock() => Vec::new(),
            _ => vec!["create /cinema".into(), format!("create {PRICE} 10")],
        };
        for line in lines {
            self.give(Command::Ask { client: A, line, via: None })?;
        }
        self.pass(MOMENT * 2);

        if self.figure.topic == FigureTopic::Disks {
            self.give_each(&|server| Command::DiskDelay { server, millis: SLOW_DISK_MS })?;
        }
        self.look()
    }

    fn prepare(&mut self) -> Result<(), CommandError> {
        for step in self.figure.preparation {
            self.carry_out(*step)?;
            self.settle(if *step == Move::Wait { TIMEOUT } else { MOMENT })?;
        }
        self.begin_turn();
        Ok(())
    }

    /// Plays a move until the facts have not changed for `patience`. Returns how the figure has looked on the way.
    pub fn play(&mut self, step: Move, patience: Duration) -> Result<Vec<Shot>, CommandError> {
        self.begin_turn();
        self.carry_out(step)?;
        self.settle(patience)?;
        Ok(std::mem::take(&mut self.shots))
    }

    fn begin_turn(&mut self) {
        self.shots.clear();
        for server in &mut Rc::make_mut(&mut self.facts).servers {
            server.removed.clear();
        }
    }

    fn carry_out(&mut self, step: Move) -> Result<(), CommandError> {
        match step {
            Move::Buy(client) => self.ask(client, format!("set -v 0 {SEAT} {client}"), Some(client.to_string())),
            Move::Write(client) => self.write(client),
            Move::Read(client) => self.ask(client, format!("get -w {PRICE}"), None),
            Move::Lock(client) => self.give(Command::RunRecipe { client, line: format!("lock {LOCK}") }),
            Move::Release(client) => self.give(Command::ControlRecipe { client, line: "stop".into() }),
            Move::Save(client) => {
                self.save(client);
                Ok(())
            }

            Move::Stop(server) => self.give(Command::Kill { server }),
            Move::Start(server) => self.give(Command::Restart { server }),
            Move::Pause(server) => self.pause(server),
            Move::Wake(server) => self.wake(server),
            Move::Cut(..) if self.figure.topic == FigureTopic::Copies => self.carry_on_alone(),
            Move::Cut(from, to) => self.give(Command::Cut { from, to, both: true }),
            Move::Repair(from, to) => self.give(Command::Heal { from, to, both: true }),
            Move::Cross(server) => self.cross(server),
            Move::PowerFailure => self.fail_power(),

            Move::Crash(client) => self.crash(client),
            Move::PauseClient(client) => self.give(Command::PauseClient { client }),
            Move::WakeClient(client) => self.give(Command::ResumeClient { client }),
            Move::Wait => Ok(()),
        }?;

        self.changed_at = self.world.now();
        self.look()
    }

    fn write(&mut self, client: ClientId) -> Result<(), CommandError> {
        let writes = self.facts.requests.iter().filter(|request| !request.is_read).count();
        let price = 20 + 10 * writes;
        self.ask(client, format!("set {PRICE} {price}"), Some(price.to_string()))
    }

    /// A read has no `value`.
    fn ask(&mut self, client: ClientId, line: String, value: Option<String>) -> Result<(), CommandError> {
        self.give(Command::Ask { client, line: line.clone(), via: None })?;

        let (is_read, value) = (value.is_none(), value.unwrap_or_default());
        let request = ShownRequest { client, line, value, is_read, zxid: None, answer: RequestResult::Pending };
        Rc::make_mut(&mut self.facts).requests.push(request);
        Ok(())
    }

    fn save(&mut self, client: ClientId) {
        if let Some(Claim::Holds(token)) = self.facts.client(client).map(|client| client.claim) {
            Rc::make_mut(&mut self.facts).plan.save(client, token, self.checks_token);
        }
    }

    /// Its whole machine is paused, as a virtual one can be. It gets no packets, and its clock hardly moves. So it wakes
    /// up without any news.
    fn pause(&mut self, server: ServerId) -> Result<(), CommandError> {
        self.give(Command::Pause { server })?;
        self.give(Command::Fault(Fault::ClockRate { server, percent: PAUSED_CLOCK_PERCENT }))?;
        for to in self.facts.ids(&|other| other.id != server && !other.is_paused) {
            self.give(Command::Cut { from: server, to, both: true })?;
        }
        Ok(())
    }

    fn wake(&mut self, server: ServerId) -> Result<(), CommandError> {
        for to in self.facts.ids(&|other| other.id != server && !other.is_paused) {
            self.give(Command::Heal { from: server, to, both: true })?;
        }
        self.give(Command::Fault(Fault::ClockRate { server, percent: 100 }))?;
        self.give(Command::Resume { server })
    }

    /// No server of an ensemble does that, so both are restarted as standalone servers.
    fn carry_on_alone(&mut self) -> Result<(), CommandError> {
        self.give(Command::Partition { groups: vec![vec![ServerId(1)]] })?;
        self.give_each(&|server| Command::Kill { server })?;
        self.give_each(&|server| Command::Operate { server, what: Operation::Standalone })?;
        self.give_each(&|server| Command::Restart { server })
    }

    fn cross(&mut self, from: ServerId) -> Result<(), CommandError> {
        // A client would go along with its server. So it ends here, and begins again on its own side.
        for client in World::view(&self.world).clients.iter().filter(|client| client.server == Some(from)) {
            self.give(Command::KillClient { client: client.id })?;
        }

        for to in self.facts.ids(&|other| other.id != from) {
            if self.facts.is_cut(from, to) {
                self.give(Command::Heal { from, to, both: true })?;
            } else {
                self.give(Command::Cut { from, to, both: true })?;
            }
        }
        Ok(())
    }

    fn fail_power(&mut self) -> Result<(), CommandError> {
        self.give_each(&|server| Command::Fault(Fault::LoseTail { server }))?;
        self.give_each(&|server| Command::Kill { server })?;
        self.look()?;

        self.follow_until(self.world.now() + MOMENT * 6)?;
        self.give_each(&|server| Command::Restart { server })
    }

    fn crash(&mut self, client: ClientId) -> Result<(), CommandError> {
        for own in Rc::make_mut(&mut self.facts).clients.iter_mut().filter(|own| own.id == client) {
            own.has_crashed = true;
        }
        self.give(Command::KillClient { client })
    }

    fn give(&mut self, command: Command) -> Result<(), CommandError> {
        self.world.command(&command)?;
        self.commands.push((self.world.events(), RunAction::Give(command)));
        self.note_happenings();
        Ok(())
    }

    fn note_happenings(&mut self) {
        self.history.extend(self.world.trace().iter().filter_map(|record| Happening::of(&record.event)));
    }

    fn give_each(&mut self, command: &dyn Fn(ServerId) -> Command) -> Result<(), CommandError> {
        self.world.server_ids().into_iter().try_for_each(|server| self.give(command(server)))
    }

    /// Only by events, because a link to free mode counts these.
    fn pass(&mut self, time: Duration) {
        let end = self.world.now() + time;
        while self.step_until(end).is_some() {}
    }

    /// Returns whether the event was a notable one, or `None` if there is none until `end`.
    fn step_until(&mut self, end: Instant) -> Option<bool> {
        self.world.next_event_time().filter(|next| *next <= end)?;
        let stepped = self.world.step()?;
        self.note_happenings();
        Some(!stepped.quiet)
    }

    /// Runs to the last change that is followed by `patience` without one. That quiet time doesn't pass, so no session
    /// expires while the reader thinks.
    fn settle(&mut self, patience: Duration) -> Result<(), CommandError> {
        if let Some(last_change) = self.last_change_within(patience)? {
            self.follow_until(last_change + patience.min(MOMENT))?;
        }
        Ok(())
    }

    /// `None` if the facts will stay as they are for so long.
    pub fn last_change_within(&self, patience: Duration) -> Result<Option<Instant>, CommandError> {
        if patience.is_zero() {
            return Ok(None);
        }

        let start = self.world.now();
        let mut trial = Simulation { shots: Vec::new(), changed_at: start, ..self.clone() };
        let mut end = start;
        while end < trial.changed_at + patience && end < start + MAX_TURN {
            end = trial.changed_at + patience;
            trial.follow_until(end)?;
        }

        let has_changed = trial.changed_at > start || trial.facts != self.facts;
        Ok(has_changed.then_some(trial.changed_at))
    }

    fn follow_until(&mut self, end: Instant) -> Result<(), CommandError> {
        let mut looked_at = self.world.now();
        while let Some(is_notable) = self.step_until(end) {
            let is_due = self.figure.topic.is_about_lock() && self.world.now() >= looked_at + GLANCE;
            if is_notable || is_due {
                looked_at = self.world.now();
                self.look()?;
            }
        }
        self.look()
    }

    fn look(&mut self) -> Result<(), CommandError> {
        let view = World::view(&self.world);
        let facts = self.facts.after(&view);
        if facts != *self.facts {
            self.facts = Rc::new(facts);
            self.changed_at = view.at;
        }

        self.renew_sessions(&view)?;
        self.shots.push(Shot { at: view.at, facts: self.facts.clone(), flights: view.flights });
        Ok(())
    }

    /// As a program would, a client opens a new session when its old one has expired, and sends what it couldn't send.
    fn renew_sessions(&mut self, view: &WorldView) -> Result<(), CommandError> {
        for ended in view.clients.iter().filter(|client| client.ended) {
            let client = ended.id;
            let has_crashed = self.facts.client(client).is_some_and(|client| client.has_crashed);
            let Some(server) = self.figure.home_of(client).filter(|_| !has_crashed) else { continue };
            self.give(Command::Connect { client, server })?;

            if let Some(unsent) = self.facts.last_request(client).filter(|last| last.answer == RequestResult::Pending) {
                self.give(Command::Ask { client, line: unsent.line.clone(), via: None })?;
            }
        }
        Ok(())
    }

    /// The requests that wait at a paused server.
    pub fn unread_requests(&self) -> Vec<Flight> {
        let is_paused = |place| match place {
            Place::Server(id) => self.facts.server(id).is_some_and(|server| server.is_paused),
            Place::Client(_) => false,
        };
        let mut flights = World::flights(&self.world);
        flights.retain(|flight| matches!(flight.from, Place::Client(_)) && is_paused(flight.to));
        flights
    }

    /// The same moment in free mode.
    pub fn in_free_mode(&self) -> Option<Route> {
        let mut run = SavedRun::new(self.setup.clone(), Script::Free, self.world.events(), None);
        run.branches.first_mut()?.commands.clone_from(&self.commands);
        Some(Route::saved(run.to_link()))
    }
}

/// Servers notice a failure sooner than in free mode, so that a session outlasts several of them.
fn setup(figure: &Figure) -> Setup {
    let has_slow_disks = figure.topic == FigureTopic::Disks;
    let spec = WorldSpec {
        servers: figure.servers,
        start: StartMode::None,
        sync_limit: if has_slow_disks { 4 } else { 2 },
        init_limit: if has_slow_disks { 10 } else { 2 },
        max_notification_ms: 400,
        session_ms: if figure.topic.is_about_lock() { 4000 } else { 10_000 },
        ..settings::new_world()
    };

    // Two clients stand for two places. A single one just wants its write done, and tries every server.
    if figure.clients.len() > 1 { Setup::new(spec).with_clients_on_islands() } else { Setup::new(spec) }
}
