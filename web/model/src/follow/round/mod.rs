//! One question of an exercise. Its answer is drawn by lot first. Then the core plays random situations until one of its
//! servers makes that choice, and the student takes this server's place. So every answer is equally likely.

mod situation;
#[cfg(test)]
mod tests;

use super::Followed;
use super::decision::{Choice, Decision, Kind};
use super::reaction::Reaction;
use crate::course::exercise::{Exercise, ExerciseSubject, ROUNDS};
use crate::history::driver::{Driver, ScenarioOutcome};
use crate::history::timeline::Timeline;
use crate::texts::{Key, Lang, Texts};
use serde_json::{Value, json};
use situation::RoundSituation;
use std::time::Duration;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::VoteCriterion;
use zebu_core::rng::Rng;
use zebu_core::scenario::Run;
use zebu_core::sim::view::{DisplayState, Place, WorldView};

/// Even the rarest choice takes only a few situations to find.
const MAX_SITUATIONS: usize = 400;

/// Simulated time in which the servers get through a situation.
const HORIZON: Duration = Duration::from_millis(400);

/// A scenario whose only passage is the student's decision.
pub struct Round {
    pub run: Run,
    pub you: ServerId,
}

/// What a round is to ask.
#[derive(Clone, Copy)]
struct Task {
    kind: Kind,
    answer: Choice,
    /// The field that decides between two votes.
    field: VoteCriterion,
}

impl Round {
    /// `None` would be a mistake here, which a test shows.
    pub fn of(exercise: Exercise) -> Option<Round> {
        let (task, mut rng) = Task::draw(exercise)?;
        (0..MAX_SITUATIONS).find_map(|_| {
            let mut situation = RoundSituation::random(task.kind, task.field, &mut rng);
            let (events, you) = task.find_in(situation.run()?, &mut rng)?;

            let note = match exercise.subject {
                ExerciseSubject::Write => Key::ExerciseWriteOver,
                ExerciseSubject::Election => Key::ExerciseElectionOver,
                ExerciseSubject::Recovery => Key::ExerciseRecoveryOver,
            };
            situation.file["name"] = json!(format!("your-turn-{}", exercise.subject.lesson()));
            situation.file["title"] = text(exercise.subject.title(), you);
            situation.file["about"] = text(task.about(), you);

            situation.steps.extend((events > 0).then(|| json!({ "do": { "events": events } })));
            let show = json!({ "view": "one-message", "parts": task.parts() });
            situation.steps.push(json!({ "note": text(note, you), "show": show, "do": { "events": 1 } }));
            Some(Round { run: situation.run()?, you })
        })
    }
}

fn text(key: Key, you: ServerId) -> Value {
    let [en, zh] = [Lang::En, Lang::Zh].map(|lang| Texts::load(lang).fill(key, &[("you", &you)]));
    json!({ "en": en, "zh": zh })
}

impl Task {
    /// Also returns the random numbers for the rest of the round.
    fn draw(Exercise { subject, seed, round }: Exercise) -> Option<(Task, Rng)> {
        let kinds: [Kind; ROUNDS] = match subject {
            ExerciseSubject::Write => [Kind::Commit, Kind::Ack, Kind::Commit, Kind::Commit],
            ExerciseSubject::Election => [Kind::Vote; ROUNDS],
            ExerciseSubject::Recovery => [Kind::Sync, Kind::Epoch, Kind::Sync, Kind::Sync],
        };
        let kind = *kinds.get(round)?;

        // Each field decides at least once in an election's exercise.
        let mut of_exercise = Rng::new(seed).fork(subject as u64);
        let fields = [VoteCriterion::Zxid, VoteCriterion::ServerId, VoteCriterion::Epoch];
        let field = fields[(round + of_exercise.below(3) as usize) % fields.len()];

        let mut rng = Rng::new(of_exercise.next_u64()).fork(round as u64);
        let answer = *rng.pick(kind.choices())?;
        Some((Task { kind, answer, field }, rng))
    }

    /// Says who the student is, and recalls the rule.
    fn about(self) -> Key {
        match self.kind {
            Kind::Vote => Key::ExerciseAboutVote,
            Kind::Ack => Key::ExerciseAboutAck,
            Kind::Commit => Key::ExerciseAboutCommit,
            Kind::Epoch => Key::ExerciseAboutEpoch,
            Kind::Sync => Key::ExerciseAboutSync,
        }
    }

    /// Two votes are compared in the place of the znodes.
    fn parts(self) -> [&'static str; 2] {
        match self.kind {
            Kind::Vote | Kind::Ack | Kind::Commit => ["logs", "znodes"],
            Kind::Epoch | Kind::Sync => ["phases", "logs"],
        }
    }

    /// A decision that fits: how many events lie between the end of the run's steps and it, and whose it is.
    fn find_in(self, run: Run, rng: &mut Rng) -> Option<(u64, ServerId)> {
        let mut timeline = Timeline::new(Driver::playing(run));
        while timeline.driver().outcome().is_none() {
            timeline.step()?;
        }
        let Some(ScenarioOutcome::Met { .. }) = timeline.driver().outcome() else { return None };

        let (start, end) = (timeline.moment(), timeline.world().now() + HORIZON);
        let (mut found, mut before) = (Vec::new(), timeline.world().view());
        while timeline.step().is_some() && timeline.world().now() < end {
            let reaction = Reaction::at(&timeline, timeline.moment());
            let reaction = reaction.map(|reaction| Followed::new(reaction, &timeline).reaction);
            if let Some(reaction) = reaction.filter(|reaction| self.fits(reaction, &before))
                && let Place::Server(you) = reaction.place
            {
                found.push((reaction.moment - start - 1, you));
            }
            before = timeline.world().view();
        }

        // The ACK of a later follower may not be needed, and then an early one would do no harm.
        if self.kind == Kind::Ack { found.first() } else { rng.pick(&found) }.copied()
    }

    fn fits(self, reaction: &Reaction, before: &WorldView) -> bool {
        let sender = reaction.message().map(|sent| sent.from);
        let sender_leads = || {
            let mut leaders = before.servers.iter().filter(|server| server.state == DisplayState::Leading);
            leaders.any(|leader| Some(Place::Server(leader.id)) == sender)
        };
        match Decision::of(reaction, before).filter(|decision| decision.answer() == self.answer) {
            // The higher epoch has the older write, or else the order of the fields wouldn't matter.
            //
            // An adopted vote tends to win again, so that must not depend on the answer. With equal logs it has to be an
            // adopted one: a server with a smaller number hears the larger first, and never sends it a worse vote.
            Some(Decision::Vote { own, received }) => {
                let has_adopted = Place::Server(own.leader) != reaction.place;
                VoteCriterion::between(&own, &received) == self.field
                    && (self.field != VoteCriterion::Epoch || own.max(received).zxid < own.min(received).zxid)
                    && has_adopted == (self.field == VoteCriterion::ServerId)
            }
            // A leader that has given up already would give the answer away.
            Some(Decision::Epoch { .. }) => sender_leads(),
            Some(Decision::Ack { .. } | Decision::Commit { .. } | Decision::Sync { .. }) => true,
            None => false,
        }
    }
}
