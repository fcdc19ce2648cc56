//! Exercises: scenarios with a goal and a set of allowed faults.

use crate::history::driver::Outcome;
use crate::state::State;
use crate::texts::{Lang, Texts};
use zebu_core::scenario::AllowedFault;
use zebu_core::sim::command::Command;

/// The names of these faults, in the reader's language.
pub fn names(t: &Texts, faults: &[AllowedFault]) -> String {
    let key = |fault: &AllowedFault| match fault {
        AllowedFault::Kill => "exercise.fault.kill",
        AllowedFault::Pause => "exercise.fault.pause",
        AllowedFault::Cut => "exercise.fault.cut",
        AllowedFault::Delay => "exercise.fault.delay",
        AllowedFault::Message => "exercise.fault.message",
        AllowedFault::Disk => "exercise.fault.disk",
        AllowedFault::Clock => "exercise.fault.clock",
        AllowedFault::Client => "exercise.fault.client",
        AllowedFault::Random => "exercise.fault.random",
        AllowedFault::Rule => "exercise.fault.rule",
    };
    let names: Vec<String> = faults.iter().map(|fault| t.t(key(fault))).collect();
    names.join(match t.lang {
        Lang::En => ", ",
        Lang::Zh => "、",
    })
}

impl State {
    /// Whether the goal of the scenario is reached. In an exercise, this counts once its steps have prepared it.
    pub fn is_goal_reached(&self) -> bool {
        let Some(challenge) = self.scenario().and_then(|s| s.challenge.as_ref()) else { return false };
        let is_prepared = matches!(self.timeline().driver().outcome(), Some(Outcome::Met { .. }));
        (is_prepared || challenge.allowed.is_empty()) && challenge.is_reached(&self.view)
    }

    /// Refuses a fault that the exercise doesn't allow; whether it did.
    pub(super) fn forbids(&mut self, command: &Command) -> bool {
        let challenge = self.scenario().and_then(|s| s.challenge.as_ref());
        let Some(challenge) = challenge.filter(|challenge| !challenge.allows(command)) else { return false };
        let faults = names(&self.texts, &challenge.allowed);
        self.notify("exercise.forbidden", vec![("faults", faults)]);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::Action;
    use zebu_core::id::{Epoch, ServerId, Zxid};
    use zebu_core::sim::command::ClientId;

    /// An exercise after its steps.
    fn prepared(name: &str) -> State {
        let mut state = State::new(Lang::En);
        state.reduce(Action::Scenario(name.to_string()));
        state.reduce(Action::RunToEnd);
        while state.goal().is_some() {
            state.reduce(Action::Frame(0.016, 60));
        }
        assert!(!state.is_goal_reached(), "{name} is solved before it begins");
        state
    }

    fn step_until(state: &mut State, what: &str, condition: impl Fn(&State) -> bool) {
        for _ in 0..5_000 {
            if condition(state) {
                return;
            }
            state.reduce(Action::Step);
        }
        panic!("never: {what}");
    }

    fn give(state: &mut State, commands: Vec<Command>) {
        for command in commands {
            state.reduce(Action::Command(command));
            assert!(state.notice.is_none(), "{:?}", state.notice.as_ref().map(|n| n.text(&state.texts)));
        }
    }

    fn kill(id: i64) -> Command {
        Command::Kill { server: ServerId(id) }
    }

    fn groups(groups: &[&[i64]]) -> Command {
        Command::Partition { groups: groups.iter().map(|g| g.iter().copied().map(ServerId).collect()).collect() }
    }

    #[test]
    fn every_exercise_can_be_solved_with_its_faults() {
        let solve = |name: &str, commands: Vec<Command>| {
            let mut state = prepared(name);
            give(&mut state, commands);
            step_until(&mut state, name, State::is_goal_reached);
        };
        solve("exercise-leader-steps-down", vec![groups(&[&[5, 4], &[1, 2, 3]])]);
        solve("exercise-two-leaders", vec![groups(&[&[5], &[1, 2, 3, 4]])]);

        let mut state = prepared("exercise-elect-server-1");
        let write = Command::Ask { client: ClientId(0), line: "create /x 1".into(), via: None };
        give(&mut state, vec![groups(&[&[2], &[3], &[1, 4, 5]]), write]);
        let has = |id: usize| move |s: &State| s.view.servers[id - 1].committed == Zxid::new(Epoch(1), 2);
        step_until(&mut state, "the write at server 1", has(1));
        give(&mut state, vec![kill(4), kill(5), Command::HealAll]);
        step_until(&mut state, "server 1 leads", State::is_goal_reached);

        let mut state = prepared("exercise-unknown-result");
        step_until(&mut state, "the proposal at server 4", |s| s.view.servers[3].logged == Zxid::new(Epoch(1), 2));
        give(&mut state, vec![kill(5)]);
        step_until(&mut state, "a write with an unknown result", State::is_goal_reached);
    }

    #[test]
    fn other_faults_are_refused_with_a_reason() {
        let mut state = prepared("exercise-two-leaders");
        let moment = state.timeline().moment();
        state.reduce(Action::Command(kill(5)));
        let told = state.notice.as_ref().unwrap().text(&state.texts);
        assert!(told.contains("cutting links"), "{told}");
        assert_eq!(state.timeline().commands().len(), 0);
        give(&mut state, vec![Command::HealAll]);
        assert_eq!(state.timeline().moment(), moment);
    }
}
