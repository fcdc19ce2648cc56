//! A run converts to the released types without a loss, or the conversion says what would be lost.

use zebu_core::edition::Edition;
use zebu_core::id::ServerId;
use zebu_core::scenario::{ConversionError, Player, Run, RunAction, RunStep, Setup};
use zebu_core::sim::PublishedBug;
use zebu_core::sim::deployment::{Location, Preset};
use zebu_core::sim::timed_fault::FailureSpec;

const SERVER: Location = Location::Server(ServerId(1));

fn run_with(failure: FailureSpec) -> Run {
    let setup = Setup::default().with_deployment(Preset::TwoSites.deployment()).unwrap();
    let setup = setup.with_bug(Some(PublishedBug::AckBeforeHistory)).in_edition(Edition::Second);

    let actions = [RunAction::Events(5), RunAction::Inject(failure.into()), RunAction::EndFault(0)];
    Run::new(setup).with_steps(actions.map(RunStep::from).into())
}

#[test]
fn a_run_that_converts_comes_back_the_same() {
    let run = run_with(FailureSpec::Crash(SERVER));
    let (scenario, extras) = run.to_parts().unwrap();
    assert_eq!(Run::from_parts(scenario, &extras), run);
}

#[test]
fn a_newer_failure_is_not_converted_to_another_one() {
    let lossy_network = FailureSpec::LossyNetwork { of: SERVER, percent: 5 };
    for failure in [FailureSpec::FullDisk(SERVER), FailureSpec::LostDisk(SERVER), lossy_network] {
        assert_eq!(run_with(failure).to_parts(), Err(ConversionError::Fault { step: 2 }));
    }
}

#[test]
fn a_conversion_names_what_it_would_leave_out() {
    let mut run = run_with(FailureSpec::Crash(SERVER));
    assert_eq!(run.clone().anchored().to_parts(), Err(ConversionError::Anchor { step: 1 }));

    run.steps_mut()[2].show = Some("{}".into());
    assert_eq!(run.to_parts(), Err(ConversionError::Picture { step: 3 }));

    let run = Run::new(Setup::default().with_staying_clients(true));
    assert_eq!(run.to_parts(), Err(ConversionError::StayingClients));

    let disks = serde_json::from_str("[{}, {}, {}, {}, {}]").unwrap();
    let run = Run::new(Setup::default().with_initial_state(disks).unwrap());
    assert_eq!(run.to_parts(), Err(ConversionError::InitialState));
}

#[test]
#[allow(deprecated)]
fn a_player_still_gives_its_run_in_the_released_types() {
    let run = run_with(FailureSpec::Crash(SERVER));
    let (scenario, extras) = run.to_parts().unwrap();

    for player in [Player::of(run), Player::with_extras(scenario.clone(), extras.clone())] {
        assert_eq!((player.scenario(), player.extras()), (&scenario, &extras));
    }
}
