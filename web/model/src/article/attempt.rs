//! One attempt at the goal of a figure: the moves that are possible now, and the verdict on those that were made.

use super::facts::{Claim, Client, FigureFacts, RequestResult, Role, Server};
use super::figure::{Figure, FigureTopic, MoveKind};
use super::moves::{A, Move};
use super::simulation::{MOMENT, Shot, Simulation, TIMEOUT};
use super::turn::FigureTurn;
use super::verdict::{FigureVerdict, Progress, Sentence};
use crate::texts::Key;
use std::time::Duration;
use zebu_core::id::ServerId;
use zebu_core::sim::CommandError;

/// With the first price, so many writes fill a log on a phone.
pub(super) const MAX_WRITES: usize = 5;

#[derive(Clone)]
pub(super) struct Attempt {
    pub figure: &'static Figure,
    pub rule_holds: bool,
    pub simulation: Simulation,
    pub verdict: FigureVerdict,
    pub last: Option<Move>,
    /// Whether something will change if time passes.
    can_wait: bool,
    /// The same moves with the rule off, for as long as they can be made there.
    without_rule: Option<Box<Attempt>>,
}

impl Attempt {
    pub fn new(figure: &'static Figure, rule_holds: bool) -> Result<Attempt, CommandError> {
        let simulation = Simulation::new(figure, rule_holds)?;
        let has_rule = rule_holds && figure.rule.is_some();
        let without_rule = if has_rule { Some(Box::new(Attempt::new(figure, false)?)) } else { None };

        let verdict =
            FigureVerdict { progress: Progress::Open, sentences: Vec::new(), hint: Sentence::new(figure.usage) };
        let mut attempt =
            Attempt { figure, rule_holds, simulation, verdict, last: None, can_wait: false, without_rule };
        attempt.verdict = attempt.judge(attempt.facts(), attempt.simulation.history.len());
        Ok(attempt)
    }

    pub fn facts(&self) -> &FigureFacts {
        &self.simulation.facts
    }

    /// Makes a move, and returns how the figure has looked on the way.
    pub fn play(&mut self, step: Move) -> Result<Vec<Shot>, CommandError> {
        let (before, known) = (self.simulation.facts.clone(), self.simulation.history.len());
        let shots = self.simulation.play(step, self.patience(step))?;
        self.can_wait = self.figure.offers_to_wait() && self.simulation.last_change_within(TIMEOUT)?.is_some();
        self.last = Some(step);

        self.play_without_rule(step)?;
        self.verdict = self.judge(&before, known);
        Ok(shots)
    }

    fn play_without_rule(&mut self, step: Move) -> Result<(), CommandError> {
        let Some(other) = self.without_rule.as_mut().filter(|other| !other.is_reached()) else { return Ok(()) };
        if other.allows(step) {
            other.play(step)?;
        } else if step != Move::Wait {
            // A reader couldn't try the same again. Only a wait that changes nothing can be left out.
            self.without_rule = None;
        }
        Ok(())
    }

    fn is_reached(&self) -> bool {
        self.verdict.progress == Progress::Reached
    }

    fn has_rule_prevented_it(&self) -> bool {
        self.without_rule.as_ref().is_some_and(|other| other.is_reached())
    }

    /// `known` is the length of the history before the last move.
    fn judge(&self, before: &FigureFacts, known: usize) -> FigureVerdict {
        let allowed: Vec<Move> = self.moves().into_iter().filter(|step| self.allows(*step)).collect();
        let history = &self.simulation.history;
        let turn = FigureTurn {
            before,
            now: self.facts(),
            history,
            news: &history[known..],
            last: self.last,
            allowed: &allowed,
            rule_holds: self.rule_holds,
        };

        let (progress, hint) = match (self.figure.progress)(&turn) {
            // A goal stays reached until the figure starts again.
            progress if progress == Progress::Reached || self.is_reached() => {
                (Progress::Reached, self.hint_after_goal())
            }
            _ if self.has_rule_prevented_it() => (Progress::Prevented, Sentence::new(Key::FigureHintRuleOff)),
            progress => (progress, (self.figure.hint)(&turn).unwrap_or_else(|| self.hint_to_start_again())),
        };
        FigureVerdict { progress, sentences: self.figure.sentences(&turn), hint }
    }

    fn hint_after_goal(&self) -> Sentence {
        Sentence::new(match self.figure.topic {
            _ if !self.rule_holds => Key::FigureHintRuleOn,
            FigureTopic::Recovery => Key::FigureRecoveryHintOther,
            _ => Key::FigureHintReadOn,
        })
    }

    fn hint_to_start_again(&self) -> Sentence {
        Sentence::new(if self.are_logs_full() { Key::FigureHintFull } else { Key::FigureHintAgain })
    }

    /// How long a move waits for a further change.
    fn patience(&self, step: Move) -> Duration {
        match step {
            _ if !self.figure.offers_to_wait() => TIMEOUT,
            // A client may act before it reads its messages, or looks at its clock.
            Move::WakeClient(_) | Move::Save(_) => Duration::ZERO,
            // The reader can act before any timeout ends.
            Move::Buy(_)
            | Move::Write(_)
            | Move::Read(_)
            | Move::Lock(_)
            | Move::Release(_)
            | Move::Cut(..)
            | Move::Crash(_)
            | Move::PauseClient(_) => MOMENT,
            Move::Stop(_)
            | Move::Start(_)
            | Move::Pause(_)
            | Move::Wake(_)
            | Move::Repair(..)
            | Move::Cross(_)
            | Move::PowerFailure
            | Move::Wait => TIMEOUT,
        }
    }

    fn are_logs_full(&self) -> bool {
        let writes = self.facts().requests.iter().filter(|request| !request.is_read);
        !self.figure.topic.is_about_seat() && writes.count() >= MAX_WRITES
    }

    /// One move for each button of the figure. Some can't be made now.
    pub fn moves(&self) -> Vec<Move> {
        self.figure.offers.iter().flat_map(|offer| self.moves_of(*offer)).collect()
    }

    fn moves_of(&self, offer: MoveKind) -> Vec<Move> {
        let FigureFacts { servers, clients, .. } = self.facts();
        let each_server = |step: &dyn Fn(&Server) -> Move| servers.iter().map(step).collect();

        match offer {
            MoveKind::Requests => clients.iter().map(|client| self.request_of(client)).collect(),
            MoveKind::Cables => self.cables(),
            MoveKind::Stops => {
                each_server(&|own| if own.role == Role::Stopped { Move::Start(own.id) } else { Move::Stop(own.id) })
            }
            MoveKind::Pauses => {
                each_server(&|own| if own.is_paused { Move::Wake(own.id) } else { Move::Pause(own.id) })
            }
            MoveKind::Sides => {
                let has_client = |id: ServerId| self.figure.clients.iter().any(|(_, home)| *home == id);
                self.facts().ids(&|server| !has_client(server.id)).into_iter().map(Move::Cross).collect()
            }
            MoveKind::PowerFailure => vec![Move::PowerFailure],
            MoveKind::Crashes => clients.iter().map(|client| Move::Crash(client.id)).collect(),
            MoveKind::ClientPause if self.facts().client(A).is_some_and(|own| own.is_paused) => {
                vec![Move::WakeClient(A)]
            }
            MoveKind::ClientPause => vec![Move::PauseClient(A)],
            MoveKind::Wait => vec![Move::Wait],
        }
    }

    fn request_of(&self, client: &Client) -> Move {
        match self.figure.topic {
            topic if topic.is_about_seat() => Move::Buy(client.id),
            FigureTopic::Watch if client.id == A => Move::Read(A),
            FigureTopic::Lock if matches!(client.claim, Claim::Holds(_)) => Move::Release(client.id),
            FigureTopic::Lock => Move::Lock(client.id),
            FigureTopic::Fencing => Move::Save(client.id),
            _ => Move::Write(client.id),
        }
    }

    fn cables(&self) -> Vec<Move> {
        let facts = self.facts();
        let mut moves = Vec::new();
        for (index, a) in facts.servers.iter().enumerate() {
            for b in &facts.servers[index + 1..] {
                moves.push(if facts.is_cut(a.id, b.id) { Move::Repair(a.id, b.id) } else { Move::Cut(a.id, b.id) });
            }
        }
        moves
    }

    pub fn allows(&self, step: Move) -> bool {
        // After the harm, servers and clients refuse each other for reasons that the article doesn't explain.
        let is_over = !self.rule_holds && self.is_reached();
        !is_over && self.moves().contains(&step) && self.makes_sense(step)
    }

    fn makes_sense(&self, step: Move) -> bool {
        let facts = self.facts();
        let is_active = |id| facts.client(id).is_some_and(|client| !client.has_crashed && !client.is_paused);
        let claim = |id| facts.client(id).map(|client| client.claim);

        match step {
            Move::Buy(client) => facts
                .last_request(client)
                .is_none_or(|last| matches!(last.answer, RequestResult::Refused | RequestResult::Missing)),
            Move::Write(client) => !facts.is_waiting(client) && !self.are_logs_full(),
            Move::Read(client) => !facts.is_waiting(client),
            Move::Lock(client) => is_active(client) && claim(client) == Some(Claim::Nothing),
            Move::Release(client) | Move::Save(client) => {
                is_active(client) && matches!(claim(client), Some(Claim::Holds(_)))
            }
            Move::Crash(client) | Move::PauseClient(client) => is_active(client),
            // Standalone servers don't find together again.
            Move::Repair(..) => self.figure.topic != FigureTopic::Copies,
            Move::Wait => self.can_wait,
            Move::Stop(_)
            | Move::Start(_)
            | Move::Pause(_)
            | Move::Wake(_)
            | Move::Cut(..)
            | Move::Cross(_)
            | Move::PowerFailure
            | Move::WakeClient(_) => true,
        }
    }
}
