//! One outcome as a lesson: first the election or the first proposal, then the return of the others.

use super::answer::ExamAnswer;
use super::fate::ranges;
use super::runs::{RunOutcome, TIME_LIMIT_MS, chosen_at, client_of};
use crate::texts::{Key, Lang, Texts};
use crate::world::World;
use serde_json::json;
use zebu_core::collections::BTreeSet;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::scenario::{ClientName, Condition, Player, Run, RunAction, RunStep, Selector, Text};
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::{DisplayState, WorldView};

impl ExamAnswer {
    /// The scenario file that shows an outcome.
    pub fn lesson(&self, outcome: &RunOutcome) -> String {
        let situation = &self.situation;
        let (opening, view) = if situation.is_paxos() { ("servers", "promises") } else { ("logs", "logs") };

        let mut steps: Vec<RunStep> = outcome.present.iter().map(|server| start(*server).into()).collect();
        steps[0].show = Some(json!({ "view": opening }).to_string());
        let words = self.text(|texts| match self.sentence(texts, outcome) {
            sentence if self.after_return.contains(outcome) => format!("{} {sentence}", self.if_they_return(texts)),
            sentence if situation.is_paxos() => sentence,
            sentence => format!("{sentence} {}", self.headline(texts)),
        });
        steps.extend(passage(self.until_result(outcome), words, view));

        // The last words say what has really happened. From an unreachable state, that can be anything.
        let run = Run::new(situation.setup(Some(outcome.winner)));
        let mut rest = self.until_agreement(outcome);
        let all = steps.iter().cloned().chain(rest.iter().cloned().map(RunStep::from));
        let mut player = Player::of(run.clone().with_steps(all.collect()));
        if let Err(error) = player.run_to_end() {
            rest.truncate(error.step.saturating_sub(steps.len() + 1));
            rest.push(RunAction::Run { ms: TIME_LIMIT_MS });
        }

        let end = World::view(player.world());
        let broken = end.checks.iter().find(|check| check.broken.is_some());
        rest.extend(broken.map(|check| RunAction::Expect(Condition::Broken(check.name.to_string()))));
        steps.extend(passage(rest, self.text(|texts| self.last_words(texts, &end)), view));

        let about = self.text(|texts| {
            let sentences = [texts.t(Key::ExamQuestion)].into_iter().chain(situation.warning(texts));
            sentences.collect::<Vec<_>>().join(" ")
        });
        let title = self.text(|texts| texts.t(Key::ExamTitle));
        zebu_scenario_file::write(&run.with_steps(steps).named("exam".into(), title, about)).to_string()
    }

    fn until_result(&self, outcome: &RunOutcome) -> Vec<RunAction> {
        match self.situation.is_paxos() {
            true => self.proposal(outcome.winner),
            false => vec![until(Condition::Leader { epoch: None, server: Some(Selector::Server(outcome.winner)) })],
        }
    }

    fn until_agreement(&self, outcome: &RunOutcome) -> Vec<RunAction> {
        let late = || self.situation.running.iter().copied().filter(|server| !outcome.present.contains(server));
        let starts = late().map(start);

        if self.situation.is_paxos() {
            let proposals = late().flat_map(|server| self.proposal(server));
            return starts.chain(proposals).chain([RunAction::Run { ms: 50 }]).collect();
        }

        // A leader of Raft commits and replaces old entries only together with one of its own term. That comes first,
        // because a server with a later term will cause another election.
        let mut actions = Vec::new();
        if self.situation.is_raft() {
            let (client, line) = (ClientId(0), "set /x new".into());
            let write = [Command::Connect { client, server: outcome.winner }, Command::Ask { client, line, via: None }];
            actions.extend(write.map(RunAction::from));
            actions.extend([until_answered(client), until(Condition::Agreed)]);
        }
        actions.extend(starts.chain([until(Condition::Agreed)]));
        actions.dedup();
        actions
    }

    fn proposal(&self, server: ServerId) -> Vec<RunAction> {
        let commands = self.situation.proposal_of(server);
        let end = (!commands.is_empty()).then(|| until_answered(client_of(server)));
        commands.into_iter().map(RunAction::from).chain(end).collect()
    }

    fn last_words(&self, texts: &Texts, end: &WorldView) -> String {
        let servers = || end.servers.iter().filter(|server| server.state != DisplayState::Down);
        if end.checks.iter().any(|check| check.broken.is_some()) {
            return texts.t(Key::ExamEndBroken);
        }

        if self.situation.is_paxos() {
            let values: BTreeSet<String> = servers().filter_map(|server| chosen_at(end, server.id)).collect();
            return texts.fill(Key::ExamEndChosen, &[("value", &Vec::from_iter(values).join(", "))]);
        }

        if servers().any(|server| !server.serving) {
            return texts.t(Key::ExamEndApart);
        }

        let is_gone = |entry: &Zxid| servers().all(|server| server.log.iter().all(|cell| cell.zxid != *entry));
        let entries = self.situation.state.named_entries(self.situation.spec.protocol);
        let gone: Vec<Zxid> = entries.into_iter().map(|(entry, _)| entry).filter(is_gone).collect();
        let gone: Vec<String> = ranges(&gone, 2).into_iter().map(|(_, range)| range).collect();
        match gone.is_empty() {
            true => texts.t(Key::ExamEndKept),
            false => texts.fill(Key::ExamEndLost, &[("entries", &gone.join(", "))]),
        }
    }

    fn text(&self, words: impl Fn(&Texts) -> String) -> Text {
        let [en, zh] = [Lang::En, Lang::Zh].map(|lang| words(&Texts::about(lang, self.situation.spec.protocol)));
        Text { en, zh }
    }
}

fn start(server: ServerId) -> RunAction {
    Command::Restart { server }.into()
}

fn until(condition: Condition) -> RunAction {
    RunAction::Until { condition, within_ms: TIME_LIMIT_MS }
}

fn until_answered(client: ClientId) -> RunAction {
    until(Condition::Answered { client: ClientName(client), with: None })
}

fn passage(actions: Vec<RunAction>, note: Text, view: &str) -> Vec<RunStep> {
    let mut steps: Vec<RunStep> = actions.into_iter().map(RunStep::from).collect();
    if let Some(first) = steps.first_mut() {
        (first.note, first.show) = (Some(note), Some(json!({ "view": view }).to_string()));
    }
    steps
}
