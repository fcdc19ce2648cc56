//! Addresses for other people: the shortest one of a run, and the lines that embed the lab in a page.

use crate::history::driver::Driver;
use crate::history::preparation;
use crate::history::timeline::Timeline;
use crate::lessons::scenarios;
use crate::route::{FURTHEST, Route, RunAddress, Settings, Source};
use crate::settings::free_world;
use zebu_core::explore::ExperimentSpec;
use zebu_core::scenario::{RunAction, Setup};
use zebu_core::sim::WorldSpec;
use zebu_core::sim::timed_fault::FaultSpec;
use zebu_scenario_file::saved_run::{Places, SavedRun, Script};

/// The address that leads to the same moment as the run's link, if nobody has changed the run. It is short enough to be
/// typed, and for a QR code. `None` if only the link holds the run.
pub fn short(run: &SavedRun) -> Option<RunAddress> {
    let [branch] = run.branches.as_slice() else { return None };
    if branch.from.is_some() || !run.bookmarks.is_empty() || run.places != Places::default() {
        return None;
    }

    if let Some(experiment) = experiment(&run.setup, &branch.commands).filter(|_| run.script == Script::Free) {
        let step = (1..=FURTHEST).contains(&run.moment).then_some(run.moment);
        return Some(RunAddress { step, ..RunAddress::new(Source::Experiment(experiment)) });
    }
    let setup = &run.setup;
    let has_extras = setup.deployment().is_some() || setup.bug().is_some() || setup.initial_state().is_some();
    let is_ready = run.script == Script::Free && is_only_prepared(setup, &branch.commands);
    if has_extras || (!is_ready && !branch.commands.is_empty()) {
        return None;
    }

    with_usual_settings(run, is_ready)
}

/// Whether these commands are those with which free mode begins, at the same moments, and no others.
fn is_only_prepared(setup: &Setup, commands: &[(u64, RunAction)]) -> bool {
    if preparation::at_start_of(commands) != Some(commands) {
        return false;
    }

    let mut timeline = Timeline::new(Driver::of(setup));
    preparation::play(&mut timeline);
    timeline.commands() == commands
}

/// The faults that are injected before the first event.
pub fn planned_faults(commands: &[(u64, RunAction)]) -> Vec<FaultSpec> {
    let planned = commands.iter().map_while(|command| match command {
        (0, RunAction::Inject(fault)) => Some(fault.clone()),
        _ => None,
    });
    planned.collect()
}

/// The experiment that a run with these commands is, if it is nothing more.
fn experiment(setup: &Setup, commands: &[(u64, RunAction)]) -> Option<ExperimentSpec> {
    let (deployment, faults) = (setup.deployment()?.clone(), planned_faults(commands));
    let is_plain = setup.spec().broken.is_none() && setup.bug().is_none() && faults.len() == commands.len();
    if !is_plain {
        return None;
    }

    let mut experiment = ExperimentSpec::new(deployment, setup.spec().seed, faults);
    experiment.has_curator_clients = setup.has_curator_clients();
    Some(experiment)
}

/// The short address, if the run has the settings that such an address stands for.
fn with_usual_settings(run: &SavedRun, is_ready: bool) -> Option<RunAddress> {
    let spec = run.setup.spec();
    let settings = |usual: WorldSpec| {
        let seed = (spec.seed != usual.seed).then_some(spec.seed);
        let is_usual = *spec == WorldSpec { seed: spec.seed, trace: spec.trace, ..usual };
        is_usual.then_some(Settings { seed, ..Settings::default() })
    };

    let source = match &run.script {
        Script::File(_) => return None,
        Script::BuiltIn(name) => Source::Lesson(name.clone(), settings(scenarios::find(name)?.setup().spec().clone())?),
        Script::Free => {
            let WorldSpec { servers, observers, protocol, .. } = *spec;
            let usual = settings(WorldSpec { servers, observers, ..free_world(protocol) })?;
            Source::Free(Settings {
                servers: Some(servers),
                observers: (observers > 0).then_some(observers),
                protocol,
                is_ready,
                ..usual
            })
        }
    };

    // Without a step, free mode would open with a leader, clients and znodes.
    let step = (run.moment > 0 || run.script == Script::Free).then_some(run.moment);
    let address = RunAddress { step, ..RunAddress::new(source) };

    // Addresses have narrower limits than links, and can't name a broken rule of Raft.
    let Ok(Route::Run(read)) = Route::parse(&address.to_string()) else { return None };
    let has_other_protocol = matches!(&read.source, Source::Free(settings) if settings.protocol != spec.protocol);
    (!has_other_protocol).then_some(address)
}

/// The line that shows the lab inside another page. `hash` is what it opens; if that is a saved run that can't be opened,
/// it shows the scenario.
pub fn embedded(page: &str, lang: &str, scenario: Option<&str>, hash: &str) -> String {
    let scenario = scenario.map_or_default(|name| format!("&scenario={name}"));
    // Names and links have no characters that would end the attribute; in an address they are encoded.
    let page = page.replace('"', "%22");
    format!(
        "<iframe src=\"{page}?embed=1&lang={lang}{scenario}{hash}\" width=\"960\" height=\"600\" title=\"Zebu\"></iframe>"
    )
}

/// From where the address of a page can be opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    File,
    ThisComputer,
    /// Also from others.
    Network,
}

/// From where `page` can be opened.
pub fn reach(page: &str) -> Reach {
    let Some((scheme, rest)) = page.split_once("://") else { return Reach::Network };
    if scheme == "file" {
        return Reach::File;
    }
    let host = rest.split('/').next().unwrap_or_default();
    if host.starts_with("127.") || host.starts_with("[::1]") || host.split(':').next() == Some("localhost") {
        Reach::ThisComputer
    } else {
        Reach::Network
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::Action;
    use crate::route::readable;
    use crate::state::State;
    use crate::texts::Lang;
    use zebu_core::id::ServerId;
    use zebu_core::sim::command::Command;

    fn open(hash: &str) -> State {
        let mut state = State::new(Lang::En);
        state.reduce(Action::Route(hash.to_string()));
        for _ in 0..10_000 {
            if state.goal().is_none() {
                state.reduce(Action::Pause);
                return state;
            }
            state.reduce(Action::Frame(0.016, 60));
        }
        panic!("{hash} does not arrive");
    }

    #[test]
    fn the_short_address_leads_to_the_same_moment_as_the_link() {
        for hash in [
            "#/s/leader-crash?step=300",
            "#/s/leader-crash?seed=9&step=120",
            "#/s/lock-queue?step=120",
            "#/?step=120",
            "#/?step=0",
            "#/?servers=3&observers=1&seed=7&step=200",
            "#/?servers=5&protocol=paxos&step=50",
        ] {
            let state = open(hash);
            let run = state.run();
            let short = short(&run).unwrap().to_string();
            let again = open(&short);
            assert_eq!(
                (again.playback.digest, again.timeline().moment()),
                (state.playback.digest, run.moment),
                "{hash} and {short}"
            );
            assert_eq!(again.timeline().driver().current_step(), state.timeline().driver().current_step());
            assert!(short.len() < 60, "{short}");
        }
    }

    #[test]
    fn addresses_that_other_computers_can_not_open_are_known() {
        for (page, expected) in [
            ("file:///home/me/zebu-lab.html", Reach::File),
            ("http://127.0.0.1:8080/", Reach::ThisComputer),
            ("http://localhost/lab/", Reach::ThisComputer),
            ("http://[::1]:8080/", Reach::ThisComputer),
            ("http://192.168.1.20:8080/", Reach::Network),
            ("https://localhost.example.org/", Reach::Network),
        ] {
            assert_eq!(reach(page), expected, "{page}");
        }
        assert_eq!(readable("Zebu%20lab%20%E5%AE%9E.html"), "Zebu lab 实.html");
        assert_eq!(readable("100%.html%"), "100%.html%");
        assert_eq!(readable("%ff%e5"), "%ff%e5");
    }

    #[test]
    fn a_run_that_somebody_changed_has_only_its_link() {
        let mut state = open("#/s/leader-crash?step=300");
        assert!(short(&state.run()).is_some());
        state.reduce(Action::Command(Command::Kill { server: ServerId(1) }));
        assert_eq!(short(&state.run()), None);
        let mut state = open("#/?paused");
        state.reduce(Action::Time(crate::action::TimeAction::Mark));
        assert_eq!(short(&state.run()), None);
    }
}
