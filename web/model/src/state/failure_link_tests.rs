//! The links of `zebu sim` and `zebu scenario` open one step before the failure.

use crate::action::{Action, TimeAction};
use crate::history::driver::ScenarioOutcome;
use crate::route::Route;
use crate::state::State;
use serde_json::{Value, json};
use zebu_core::config::BrokenRule;
use zebu_core::scenario::{FailurePoint, Player};
use zebu_core::sim::command::Command;
use zebu_core::sim::fault::{FailureMode, FailureModes};
use zebu_core::sim::sweep::{Sweep, SweepOptions};
use zebu_scenario_file::base64url;
use zebu_scenario_file::saved_run::{SavedRun, Script};

fn open(action: Action) -> State {
    let state = State::after(action);
    assert_eq!(state.notice.as_ref().map(|notice| notice.text(&state.texts)), None);
    assert!(!state.player().is_playing());
    assert_eq!(violations(&state), []);
    state
}

fn link(run: &Value) -> Action {
    Action::Route(Route::saved(base64url(run.to_string().as_bytes())).to_string())
}

fn violations(state: &State) -> Vec<(&str, &str)> {
    state.view().checks.iter().filter_map(|check| Some((check.name.as_str(), check.broken.as_deref()?))).collect()
}

#[test]
fn a_planted_bug_opens_one_step_before_its_violation_in_every_mode() {
    let plain = SweepOptions { broken: Some(BrokenRule::CommitWithoutQuorum), ..SweepOptions::default() };
    let modes = [
        plain,
        SweepOptions { model: true, ..plain },
        SweepOptions { local_sessions: true, servers: Some(7), ..plain },
        SweepOptions { reconfig: true, broken: Some(BrokenRule::OldQuorumOnly), ..plain },
    ];
    let sweeps = modes.map(|options| (Sweep { options, failures: FailureModes::NONE }, 7));
    let failing = Sweep { options: plain, failures: FailureMode::ALL.iter().copied().collect() };
    let operated = Sweep { options: plain, failures: FailureModes::OPERATOR };
    for (sweep, from) in sweeps.into_iter().chain([(operated, 1)]).chain((1..=8).map(|from| (failing, from))) {
        let (seed, (rule, why)) = (from..99).find_map(|seed| Some((seed, sweep.run(seed).violation?))).unwrap();
        let failure = FailurePoint::of_seed(&sweep, seed, &mut 0).unwrap();
        let mut state = open(link(&SavedRun::before(&failure, Script::Free).to_json()));
        let shared = open(Action::Route(format!("#/r/{}", state.run().to_link())));
        assert_eq!(shared.playback.digest, state.playback.digest);
        state.reduce(Action::Step);
        assert!(violations(&state).contains(&(rule.name(), &why)), "{sweep:?}, seed {seed}");
        state.reduce(Action::StepBack);
        assert_eq!((violations(&state), state.timeline().diverged()), (vec![], None));
    }
}

#[test]
fn a_finding_of_the_model_is_shown_unless_a_command_changes_the_run() {
    let sweep = Sweep { options: SweepOptions { model: true, ..SweepOptions::default() }, ..Sweep::default() };
    let mut run = SavedRun::before(&FailurePoint::of_step(&sweep, 1, 300), Script::Free).to_json();
    run["w"]["sweep"] = json!({ "model": true, "found_at": 300, "found_rule": "answers-are-right", "found_why": "x" });
    let mut state = open(link(&run));
    state.reduce(Action::Step);
    assert_eq!(violations(&state), [("answers-are-right", "x")]);
    for action in [Action::StepBack, Action::Command(Command::HealAll), Action::Step] {
        state.reduce(action);
    }
    assert_eq!(violations(&state), []);
}

#[test]
fn a_scenario_opens_one_step_before_it_fails_from_a_link_and_from_a_file() {
    for broken in [None, Some("ack-before-sync")] {
        let scenario = json!({
            "name": "hope", "title": { "en": "t", "zh": "t" }, "world": { "servers": 3, "broken": broken },
            "steps": [
                { "do": { "press": { "connect": { "client": "A", "server": 1 } } } },
                { "do": { "run": { "ms": 2000 } } },
                { "do": { "expect": { "leader": { "epoch": 7 } } } },
            ],
        });
        let scenario = zebu_scenario_file::read(&scenario.to_string()).unwrap().run;
        let failure = FailurePoint::of_player(&Player::of(scenario.clone())).unwrap();
        let run = SavedRun::before(&failure, Script::File(Box::new(scenario))).to_json();
        let file = json!({ "format": "zebu-run", "run": run }).to_string();
        for action in [link(&run), Action::Time(TimeAction::Import(file))] {
            let mut state = open(action);
            assert_eq!(state.timeline().driver().outcome(), None);
            state.reduce(Action::Step);
            let has_failed = matches!(state.timeline().driver().outcome(), Some(ScenarioOutcome::Failed { .. }));
            assert_eq!((has_failed, violations(&state).is_empty()), (broken.is_none(), broken.is_none()));
        }
    }
}
