//! The first screen: an ordinary run of free mode, in which the page has client A write again and again.

use crate::action::{Action, Highlight, View};
use crate::state::{Mode, State};
use crate::texts::{Key, capital};
use zebu_core::id::{Epoch, ServerId};
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::time::Instant;
use zebu_core::typed::trace::TraceEvent;
use zebu_core::typed::view::{ClientView, DisplayState, ServerView};

const WRITER: ClientId = ClientId(0);
const ZNODE: &str = "/orders";

/// The first value. Smaller ones could be taken for the numbers of servers.
const FIRST_VALUE: u32 = 21;

/// Seconds between a response and the next write.
const REST: f64 = 1.2;

/// Seconds for which the writer leaves the result of a visitor's request alone.
const REST_AFTER_VISITOR: f64 = 20.0;

/// After so many seconds without a visitor the run begins again, so that it never grows large.
const UNATTENDED: f64 = 600.0;

/// How many times faster than free mode it plays: usually, while votes differ, while the ensemble recovers, and until a timeout.
const USUAL_PACE: usize = 2;
const VOTING_PACE: usize = 1;
const RECOVERY_PACE: usize = 6;
const TIMEOUT_PACE: usize = 13;

/// Simulated microseconds after which a write is overdue, and after which a recovery is no longer expected.
const OVERDUE: u64 = 150_000;
const MAX_RECOVERY_TIME: u64 = 15_000_000;

/// More events than the first election or a write takes.
const MAX_EVENTS: usize = 2_000;

#[derive(Default)]
pub struct Welcome {
    rest: f64,
    /// Seconds since the visitor's last action.
    unattended: f64,
    written_at: Instant,
    /// When the visitor last gave a command.
    disturbed_at: Option<Instant>,
    /// The visitor has seen what a fault leads to.
    pub offers_ways: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Situation {
    /// The first leader leads all servers.
    Healthy,
    /// The first leader reaches only so many servers, which are enough.
    Reduced(usize),
    /// The leader has lost its quorum, and the others have not yet replaced it.
    LeaderCutOff,
    Electing,
    NewLeader(ServerId),
    NoQuorum,
}

impl State {
    /// Opens the first screen, after the election and the first writes.
    pub(super) fn open_welcome(&mut self) {
        self.begin_free();
        self.player.set_speed(0);
        self.view_options.view = View::Servers;
        self.view_options.highlight = Highlight { znodes: vec![ZNODE.into()], ..Highlight::default() };

        self.settle();
        // A session, and three values.
        for _ in 0..4 {
            self.write_next();
            self.settle();
        }
        self.mode = Mode::Welcome(Welcome::default());
    }

    /// Hands the run over to free mode.
    pub(super) fn leave_welcome(&mut self) {
        if self.welcome().is_some() {
            self.mode = Mode::Free;
            self.view_options.highlight = Highlight::default();
        }
    }

    /// Runs until there is a leader and only heartbeats are left.
    fn settle(&mut self) {
        for _ in 0..MAX_EVENTS {
            self.timeline.step();
            if self.timeline.world().leader().is_some() && !self.timeline.is_busy() {
                self.refresh();
                let is_served = self.writer().is_none_or(|writer| writer.connected && writer.waiting.is_none());
                if is_served && self.view.servers.iter().all(|server| server.serving) {
                    break;
                }
            }
        }
        self.seek(self.timeline.moment());
    }

    /// Takes note of what the visitor does.
    pub(super) fn welcome_action(&mut self, action: &Action) {
        let Some(welcome) = self.mode.welcome_mut() else { return };
        match action {
            Action::Frame(..) | Action::Resize(..) => return,
            Action::Ask { .. }
            | Action::Command(Command::Ask { .. } | Command::KillClient { .. } | Command::CloseSession { .. }) => {
                welcome.rest = REST_AFTER_VISITOR;
                welcome.written_at = self.view.at;
                self.player.set_playing(true);
            }
            Action::Command(_) | Action::Partition(_) | Action::KillSelected | Action::FreezeSelected => {
                welcome.disturbed_at = Some(self.view.at);
                self.player.set_playing(true);
            }
            _ => {}
        }
        welcome.unattended = 0.0;
    }

    /// A frame of the first screen. Returns whether anything has changed.
    pub(super) fn welcome_frame(&mut self, seconds: f64, limit: usize) -> bool {
        let situation = self.situation();
        let votes = || self.view.servers.iter().filter(|server| !server.ballots.is_empty()).map(|server| server.vote);
        let votes_differ = self.timeline.is_busy() && votes().min() != votes().max();
        let is_away = self.writer().is_some_and(|writer| !writer.connected);
        let is_pending = self.writer().is_some_and(|writer| writer.waiting.is_some());
        let Some(welcome) = self.mode.welcome_mut().filter(|_| self.player.is_playing()) else {
            return self.frame(seconds, limit);
        };

        welcome.unattended += seconds;
        if welcome.unattended > UNATTENDED {
            self.open_welcome();
            return true;
        }

        let now = self.view.at.0;
        let is_overdue = is_away || (is_pending && now > welcome.written_at.0 + OVERDUE);
        let pace = match situation {
            _ if welcome.disturbed_at.is_none_or(|at| now > at.0 + MAX_RECOVERY_TIME) => USUAL_PACE,
            Situation::LeaderCutOff => TIMEOUT_PACE,
            Situation::Electing if votes_differ => VOTING_PACE,
            Situation::Electing => RECOVERY_PACE,
            Situation::Healthy | Situation::Reduced(_) | Situation::NewLeader(_) if is_overdue => RECOVERY_PACE,
            Situation::Healthy | Situation::Reduced(_) | Situation::NewLeader(_) | Situation::NoQuorum => USUAL_PACE,
        };
        welcome.offers_ways |=
            matches!(situation, Situation::NewLeader(_) | Situation::Reduced(_) | Situation::NoQuorum);

        if !is_pending {
            welcome.rest -= seconds;
        }
        // A command in the past would start a branch.
        let is_due = welcome.rest <= 0.0 && self.timeline.moment() >= self.timeline.end();
        let mut changed = is_due && self.write_next();

        for _ in 0..pace {
            changed |= self.frame(seconds, limit.div_ceil(pace));
        }
        changed
    }

    /// Gives the writer's next command, if it can take one.
    fn write_next(&mut self) -> bool {
        self.look();
        let Some(command) = self.next_write() else { return false };
        if let Some(welcome) = self.mode.welcome_mut() {
            (welcome.rest, welcome.written_at) = (REST, self.view.at);
        }

        // A notice is about what the visitor did, and stays.
        let notice = self.notice.take();
        if self.command(command) {
            self.notice = notice;
        }
        true
    }

    fn next_write(&self) -> Option<Command> {
        let leader = self.leader()?;
        let Some(writer) = self.writer() else {
            let follower = self.view.servers.iter().find(|server| server.serving && server.id != leader.id)?;
            return Some(Command::Connect { client: WRITER, server: follower.id });
        };
        if !writer.connected || writer.paused || writer.cut || writer.waiting.is_some() {
            return None;
        }

        let line = match leader.tree.iter().find(|znode| znode.path == ZNODE) {
            Some(znode) => {
                format!("set {ZNODE} {}", znode.data.parse::<u32>().map_or(FIRST_VALUE, |value| value.wrapping_add(1)))
            }
            None => format!("create {ZNODE} {FIRST_VALUE}"),
        };
        Some(Command::Ask { client: WRITER, line, via: None })
    }

    fn writer(&self) -> Option<&ClientView> {
        self.view.clients.iter().find(|client| client.id == WRITER && !client.ended)
    }

    /// The serving leader of the newest epoch.
    pub fn leader(&self) -> Option<&ServerView> {
        let leaders = self.view.servers.iter().filter(|server| server.state == DisplayState::Leading && server.serving);
        leaders.max_by_key(|server| server.epoch)
    }

    /// How the ensemble of the first screen is doing.
    pub fn situation(&self) -> Situation {
        let servers = &self.view.servers;
        let works = |server: &ServerView| server.state != DisplayState::Down && !server.paused;
        let is_cut = |from, to| self.view.links.iter().any(|link| link.cut && (link.from, link.to) == (from, to));
        let reach = |from: &ServerView| {
            let linked = servers.iter().filter(|to| !is_cut(from.id, to.id) && !is_cut(to.id, from.id));
            linked.filter(|to| works(from) && works(to)).count()
        };
        let has_quorum = |server: &ServerView| reach(server) > servers.len() / 2;

        match self.leader() {
            _ if !servers.iter().any(has_quorum) => Situation::NoQuorum,
            None => Situation::Electing,
            Some(leader) if !has_quorum(leader) => Situation::LeaderCutOff,
            Some(leader) if leader.epoch > Epoch(1) => Situation::NewLeader(leader.id),
            Some(leader) if reach(leader) < servers.len() => Situation::Reduced(reach(leader)),
            Some(_) => Situation::Healthy,
        }
    }
}

/// The one sentence above the picture.
pub fn sentence(state: &State) -> String {
    let texts = &state.texts;
    match state.situation() {
        Situation::Healthy => texts.t(Key::WelcomeHealthy),
        Situation::Reduced(count) => texts.fill(Key::WelcomeReduced, &[("n", &count)]),
        Situation::LeaderCutOff => texts.t(Key::WelcomeCutOff),
        Situation::Electing => texts.t(Key::WelcomeElecting),
        Situation::NewLeader(id) => match voters_of(state, id) {
            Some(voters) => {
                capital(&texts.fill(Key::WelcomeVotedFor, &[("voters", &texts.servers(voters)), ("id", &id)]))
            }
            None => texts.fill(Key::WelcomeNewLeader, &[("id", &id)]),
        },
        Situation::NoQuorum => texts.t(Key::WelcomeNoQuorum),
    }
}

/// The votes that this leader has counted when it was elected.
fn voters_of(state: &State, leader: ServerId) -> Option<&[ServerId]> {
    let mut past = state.timeline.history().highlights().rev().filter(|entry| entry.event <= state.timeline.moment());
    past.find_map(|entry| match &*entry.what {
        TraceEvent::Note { server, what: ProtocolEvent::Elected { voters, .. } } if *server == leader => {
            Some(&voters[..])
        }
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Lang;

    const FRAME: f64 = 0.05;

    fn first_screen() -> State {
        let mut state = State::new(Lang::En);
        state.reduce(Action::Route(String::new()));
        state
    }

    fn value(state: &State) -> Option<&str> {
        Some(&state.leader()?.tree.iter().find(|znode| znode.path == ZNODE)?.data)
    }

    /// Plays until the condition holds, for at most so many seconds. Returns whether it held.
    fn within(state: &mut State, seconds: f64, holds: impl Fn(&State) -> bool) -> bool {
        (0..(seconds / FRAME) as usize).any(|_| {
            state.reduce(Action::Frame(FRAME, 60));
            state.look();
            assert!(state.notice.is_none());
            holds(state)
        })
    }

    fn command(state: &mut State, command: Command) {
        state.reduce(Action::Command(command));
        state.look();
    }

    #[test]
    fn it_opens_elected_and_keeps_writing_through_a_follower() {
        let mut state = first_screen();
        assert_eq!((state.situation(), value(&state)), (Situation::Healthy, Some("23")));
        assert_ne!(state.writer().unwrap().server, state.leader().map(|leader| leader.id));
        assert!(within(&mut state, 15.0, |state| value(state) == Some("26")));
    }

    #[test]
    fn writes_resume_soon_whenever_the_leader_is_stopped() {
        for delay in 0..8 {
            let mut state = first_screen();
            within(&mut state, f64::from(delay) * 0.7, |_| false);
            command(&mut state, Command::Kill { server: ServerId(5) });
            assert_eq!(state.situation(), Situation::Electing);

            let is_led = |state: &State| matches!(state.situation(), Situation::NewLeader(_));
            assert!(!within(&mut state, 3.0, is_led), "{delay}: the votes must stay long enough to be read");
            assert!(within(&mut state, 9.0, is_led), "{delay}");
            let before = value(&state).unwrap().to_owned();
            assert!(within(&mut state, 4.0, |state| value(state) != Some(&before)), "{delay}");
            assert!(state.welcome().unwrap().offers_ways);
        }
    }

    #[test]
    fn writes_resume_after_a_partition_and_after_a_lost_quorum() {
        let mut state = first_screen();
        state.reduce(Action::Partition("1,5 | 2,3,4".into()));
        assert!(within(&mut state, 15.0, |state| value(state) == Some("24")));

        command(&mut state, Command::Kill { server: ServerId(2) });
        assert!(!within(&mut state, 120.0, |state| state.situation() != Situation::NoQuorum));
        command(&mut state, Command::HealAll);
        assert!(within(&mut state, 25.0, |state| value(state) == Some("26")));
    }

    #[test]
    fn a_value_of_the_visitor_stays_for_a_while() {
        let mut state = first_screen();
        within(&mut state, 1.0, |_| false);
        state.reduce(Action::Ask { client: WRITER, via: None, line: "set /orders mine".into() });
        assert!(within(&mut state, 6.0, |state| value(state) == Some("mine")));
        assert!(!within(&mut state, 15.0, |state| value(state) != Some("mine")));
        assert!(within(&mut state, 15.0, |state| value(state) == Some("21")));
    }

    #[test]
    fn left_alone_it_begins_again() {
        let mut state = first_screen();
        command(&mut state, Command::Kill { server: ServerId(5) });
        assert!(within(&mut state, UNATTENDED + 1.0, |state| state.situation() == Situation::Healthy));
        assert_eq!(state.timeline.moment(), first_screen().timeline.moment());
    }

    #[test]
    fn free_mode_keeps_the_run_and_stops_the_writer() {
        let mut state = first_screen();
        state.reduce(Action::Leave);
        assert!(state.has_panels());
        assert!(!within(&mut state, 30.0, |state| value(state) != Some("23")));
    }
}
