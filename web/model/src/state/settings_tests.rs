//! New runs have a real server's settings, and released links keep their results.

use crate::action::Action;
use crate::history::driver::ScenarioOutcome;
use crate::lessons::scenarios;
use crate::sharing::links;
use crate::state::State;
use zebu_core::edition::Edition;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::spec::{FirstVote, Protocol};

/// For each released lesson: its name, the moves to its end, and the digest of the view there. Never change a line.
const RELEASED_LESSONS: &str = include_str!("../../released/lessons.txt");

/// For each lesson of the second edition: its name, its events, and the digest of the view at its end. Never change a line.
const SECOND_EDITION: &str = include_str!("../../released/lessons-2.txt");

/// Links that the first edition of the lab has made.
const RELEASED_LINKS: &str = include_str!("../../released/links.txt");

fn is_like_a_real_server(world: &WorldSpec) -> bool {
    world.settles_early && world.history_from_disk && world.first_vote == FirstVote::Present
}

#[test]
fn new_runs_have_the_settings_of_a_real_server() {
    for address in ["", "#/?", "#/?servers=3", "#/?seed=7&step=9&v=5", "#/s/leader-crash"] {
        assert!(is_like_a_real_server(State::at(address).spec()), "{address}");
    }

    let protocol = Protocol::ZooKeeper;
    let setup = Action::Setup { servers: 3, observers: 0, seed: 4, broken: None, bug: None, protocol, reconfig: false };
    for action in [setup, Action::Leave] {
        let mut state = State::at("#/?seed=7");
        assert_eq!(*state.spec(), WorldSpec { seed: 7, ..WorldSpec::default() });
        state.reduce(action);
        assert!(is_like_a_real_server(state.spec()));
    }
}

#[test]
fn a_lesson_with_other_settings_says_so() {
    for run in scenarios::all() {
        let (name, world, about) = (run.name(), run.setup().spec(), run.about());
        let says_so = about.en.contains("real server") && about.zh.contains("真实服务器");
        assert!(says_so || is_like_a_real_server(world) || !world.protocol.is_zookeeper(), "{name}");
    }
}

#[test]
fn the_steps_of_released_lessons_lead_to_the_same_states() {
    for line in RELEASED_LESSONS.lines() {
        let name = line.split(' ').next().unwrap();
        let state = State::at(&format!("#/s/{name}?step=1"));
        let mut driver = state.mode.driver(&state.playback.setup);

        let mut moves = 0;
        while driver.outcome().is_none() {
            driver.advance();
            moves += 1;
        }
        assert!(matches!(driver.outcome(), Some(ScenarioOutcome::Met { .. })), "{name}");
        assert_eq!(format!("{name} {moves} {:016x}", driver.world().view().digest()), line);
    }
}

#[test]
fn lessons_of_the_second_edition_lead_to_the_same_states() {
    for line in SECOND_EDITION.lines() {
        let name = line.split(' ').next().unwrap();
        let mut player = scenarios::lesson_in(name, Edition::Second).unwrap().player();
        player.run_to_end().unwrap();
        assert_eq!(format!("{name} {} {:016x}", player.world().events(), player.world().view().digest()), line);
    }
}

#[test]
fn an_address_keeps_its_edition_when_it_is_shared() {
    for (address, edition) in [
        ("#/?servers=3&seed=7&step=90", Edition::First),
        ("#/?servers=3&seed=7&step=90&v=2", Edition::Second),
        ("#/?servers=3&seed=7&step=90&v=3", Edition::Third),
        ("#/s/zookeeper-4643?step=200&v=2", Edition::Second),
        ("#/run/two-sites?seed=1&step=50", Edition::Second),
        ("#/run/two-sites?seed=1&v=3&step=50", Edition::Third),
    ] {
        let state = State::at(address);
        let run = state.run();
        assert_eq!(
            (run.setup.edition(), links::short(&run).map(|short| short.to_string()).as_deref()),
            (edition, Some(address))
        );

        let again = State::at(&format!("#/r/{}", run.to_link()));
        assert_eq!(
            (again.run().setup.edition(), again.playback.digest, again.notice.is_none()),
            (edition, state.playback.digest, true),
            "{address}"
        );
    }
}

#[test]
fn released_links_open_at_their_digest_and_can_be_shared_again() {
    for link in RELEASED_LINKS.lines() {
        let state = State::at(link);
        assert!(state.notice.is_none() && state.timeline().moment() > 0, "{link}");

        let again = state.location().address();
        assert_eq!(State::at(&again).playback.digest, state.playback.digest, "{again}");
    }
}
