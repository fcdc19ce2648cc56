//! Deployments and timed faults in runs, links and files.

use crate::action::{Action, TimeAction};
use crate::lessons::scenario_file;
use crate::sharing::export;
use crate::state::State;
use crate::texts::{Lang, Texts, failures};
use zebu_core::explore::{ExperimentSpec, Exploration, ReportOptions};
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{Location, Preset};
use zebu_core::sim::timed_fault::{FailureSpec, FaultChange, FaultSpec};
use zebu_scenario_file::experiment;

const OUTAGE: &str = "#/run/two-sites?seed=1&cut-off=site:A,after:3000,for:30000";
const SITE: &str = "北京 & <b>";

fn skip(state: &mut State, seconds: u32) {
    state.act(Action::Time(TimeAction::Skip(seconds)));
}

fn pause(server: i64, after_ms: u32, for_ms: u32) -> Action {
    let what = FailureSpec::Pause(Location::Server(ServerId(server)));
    Action::Fault(FaultChange::Inject(FaultSpec::new(what, after_ms, Some(for_ms))))
}

/// No preset, ids that are no positions, and a setting beyond the limits of free mode.
fn own_experiment() -> ExperimentSpec {
    let mut deployment = Preset::OneSite.deployment();
    (deployment.sites[0].name, deployment.timeouts.init_limit) = (SITE.into(), 30_000);
    for (server, id) in deployment.servers.iter_mut().zip([0, 11, 22]) {
        (server.id, server.site) = (ServerId(id), SITE.into());
    }
    ExperimentSpec::new(deployment, 7, Vec::new())
}

#[test]
fn an_experiment_opens_before_its_fault_and_is_the_run_of_the_report() {
    let mut state = State::at(OUTAGE);
    assert_eq!((state.view().at.millis(), &state.notice), (2000, &None));
    assert!(state.location().address().starts_with(OUTAGE));
    assert_eq!(state.narrator().caption().text, "In 1.0 s: Site A is cut off.");

    let experiment = experiment::parse(OUTAGE).unwrap();
    let mut world = experiment.world().unwrap();
    world.run_until(experiment.end());
    state.act(Action::Seek(u64::MAX));
    let shown = state.timeline().world().simulation().unwrap();
    assert_eq!(shown.measurements().unwrap().samples(), world.measurements().unwrap().samples());

    let history = state.timeline().history();
    let sizes = (history.entries().len(), history.highlights().count(), state.playback.bytes_of(state.timeline()));
    assert!(sizes.0 < 300 && sizes.1 < 30 && sizes.2 < 30_000_000, "{sizes:?}");

    state.act(Action::Reset);
    let mut captions = Vec::new();
    for _ in 0..400 {
        state.reduce(Action::Frame(0.1, 600));
        captions.push(state.narrator().caption());
    }
    assert!(state.timeline().world().now().millis() > 33_000, "40 s of playback show the whole outage");
    assert!(
        captions.iter().any(|caption| caption.text.starts_with("No writes") && caption.why == "Site A is cut off.")
    );
}

#[test]
fn links_saved_runs_and_recordings_keep_deployments_and_faults() {
    for (hash, server) in [(experiment::link(&own_experiment()), 11), ("#/?servers=3".into(), 2)] {
        let mut state = State::at(&hash);
        for action in [pause(server, 0, 500), pause(server, 1500, 9000)] {
            state.act(action);
        }
        skip(&mut state, 2);
        assert!(state.view().servers[1].paused);

        state.act(Action::StepBack);
        state.act(Action::Fault(FaultChange::EndFault(0)));
        skip(&mut state, 1);
        assert!(!state.view().servers[1].paused && state.timeline().branches().len() == 2);

        let saved = TimeAction::Import(export::json(&state.run(), &state.records()));
        for action in [
            Action::Route(state.location().address()),
            Action::Time(saved),
            Action::OpenFile(state.recorded().unwrap().file),
        ] {
            let mut other = State::new(Lang::Zh);
            other.act(action);
            other.act(Action::RunToEnd);
            assert_eq!((other.playback.digest, &other.notice), (state.playback.digest, &None), "{hash}");
            assert_eq!(State::at(&other.location().address()).playback.digest, state.playback.digest, "{hash}");
        }

        state.act(Action::Time(TimeAction::Undo));
        assert_eq!((state.playback.timed_faults().len(), state.timeline().diverged()), (1, None));
    }
}

#[test]
fn every_failure_has_an_address_and_words() {
    let faults = "crash=server:0&power-off=site-number:1&pause=server:11,for:8000&cut-off=server:0&\
        cut-incoming=server:0&slow-disk=server:22,3900&slow-network=server:0,5&reset-link=server:0,server:11&\
        cut-link=server:0,server:11&slow-link=server:0,server:11,200&flapping-link=server:0,server:11,10,20&\
        pause-client=1&reconnect=300,after:5";
    let all = experiment::parse(&format!("{}&{faults}", experiment::link(&own_experiment()))).unwrap();
    assert_eq!(experiment::parse(&experiment::link(&all)).as_ref(), Ok(&all));

    let texts = Texts::load(Lang::En);
    let words: Vec<String> = all.faults.iter().map(|fault| failures::describe(&texts, &fault.what)).collect();
    assert_eq!(words[1], format!("Site {SITE} loses power"));
    assert_eq!(words[5], "Disk syncs of server 22 take 3.9 s longer");
    assert!(words.iter().all(|text| text.contains(' ') && !text.contains('{')), "{words:?}");
}

#[test]
fn a_wrong_address_names_its_mistake() {
    for (end, named) in [
        ("ten-sites", "ten-sites"),
        ("e30", "can't run"),
        ("one-site?crash=site:B", "no site B"),
        ("one-site?slow-disk=server:1", "slow-disk=server:1"),
        ("one-site?pause=server:1,for:0", "from 1 to"),
        ("one-site?step=never", "never"),
    ] {
        let state = State::at(&format!("#/run/{end}"));
        let told = state.notice.as_ref().unwrap().text(&state.texts);
        assert!(told.contains(named), "{told}");
    }
}

#[test]
fn a_wrong_file_names_its_mistake() {
    let file = r#"{"name": "a", "title": "A",
        "deployment": "one-site",
        "steps": [{"do": {"inject": {"what": {"crash": {"site": "A"}}, "for_ms": 5}}}]}"#;
    let texts = Texts::load(Lang::En);

    for (right, wrong, named) in [
        ("one-site", "one-sit", "Did you mean “one-site”?"),
        ("deployment", "deploymnt", "Did you mean “deployment”?"),
        ("inject", "injekt", "Did you mean “inject”?"),
        ("for_ms", "for_s", "Line 3, step 1, do.inject.for_s"),
        ("\"one-site\"", "{}", "Line 2, deployment"),
        ("\"name\"", "\"world\": {\"tick_ms\": 50}, \"name\"", "world.tick_ms: With a deployment"),
    ] {
        let told = match scenario_file::open(&file.replace(right, wrong)) {
            Ok((_, file)) => scenario_file::warnings(&file, &texts).unwrap(),
            Err(error) => error.describe(&texts),
        };
        assert!(told.contains(named), "{told}");
    }
}

#[test]
fn step_passes_over_the_load_to_the_fault_and_its_consequences() {
    let mut state = State::at(OUTAGE);
    let mut said = String::new();
    for _ in 0..4 {
        state.act(Action::NextWave);
        state.skip_travel();
        said += &format!("{:?}", state.narrator().caption());
    }
    assert!(said.contains("Site A is cut off.") && said.contains("vote") && !said.contains("committed"), "{said}");
}

#[test]
fn a_run_from_a_report_shows_nothing_of_its_failure_before_it_names_it() {
    let deployment = Preset::TwoSites.deployment();
    let mut options = ReportOptions::default();
    options.seeds = 1;
    let exploration = Exploration::new(&deployment, options).unwrap();
    let tasks = (0..).map_while(|number| serde_json::to_value(exploration.task(number)?).ok());
    let experiments = tasks.map(|task| serde_json::from_value::<ExperimentSpec>(task["experiment"].clone()).unwrap());

    for experiment in experiments.filter(|experiment| !experiment.faults.is_empty()).step_by(40) {
        let fault = experiment.faults.iter().min_by_key(|fault| fault.after_ms).unwrap();
        let mut state = State::new(Lang::En);
        state.reduce(Action::Route(experiment::link(&experiment)));
        while state.goal().is_some() {
            state.reduce(Action::Frame(0.016, 60));
            state.look();
            assert!(state.view().at.millis() < u64::from(fault.after_ms), "{fault:?}");
        }

        let headline = state.narrator().caption().text;
        assert!(
            headline.starts_with("In 1.") && headline.contains(&failures::describe(&state.texts, &fault.what)),
            "{headline}"
        );
        assert!(state.timeline().frontier() > state.timeline().moment());
    }
}
