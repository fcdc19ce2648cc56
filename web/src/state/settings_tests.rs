//! New runs have a real server's settings, and released links keep their results.

use crate::action::Action;
use crate::history::driver::{Driver, Outcome};
use crate::scenarios;
use crate::sharing::links;
use crate::state::State;
use crate::texts::Lang;
use zebu_core::scenario::Scenario;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::spec::{FirstVote, Protocol};

/// For each released lesson: its name, the moves to its end, and the digest of the view there. Never change a line.
const RELEASED_LESSONS: &str = include_str!("../../tests/released-lessons.txt");

/// Links that the first edition of the lab has made.
const RELEASED_LINKS: &str = include_str!("../../tests/released-links.txt");

fn open(address: &str) -> State {
    let mut state = State::new(Lang::En);
    state.reduce(Action::Route(address.into()));
    state.arrive();
    state
}

fn is_like_a_real_server(world: &WorldSpec) -> bool {
    world.settles_early && world.history_from_disk && world.first_vote == FirstVote::Present
}

#[test]
fn new_runs_have_the_settings_of_a_real_server() {
    for address in ["", "#/?", "#/?servers=3", "#/?seed=7&step=9&v=2", "#/s/leader-crash"] {
        assert!(is_like_a_real_server(open(address).spec()), "{address}");
    }

    let protocol = Protocol::ZooKeeper;
    let setup = Action::Setup { servers: 3, observers: 0, seed: 4, broken: None, bug: None, protocol, reconfig: false };
    for action in [setup, Action::Leave] {
        let mut state = open("#/?seed=7");
        assert_eq!(*state.spec(), WorldSpec { seed: 7, ..WorldSpec::default() });
        state.reduce(action);
        assert!(is_like_a_real_server(state.spec()));
    }
}

#[test]
fn a_lesson_with_other_settings_says_so() {
    for Scenario { name, world, about, .. } in scenarios::all() {
        let says_so = about.en.contains("real server") && about.zh.contains("真实服务器");
        assert!(says_so || is_like_a_real_server(&world) || !world.protocol.is_zookeeper(), "{name}");
    }
}

#[test]
fn the_steps_of_released_lessons_lead_to_the_same_states() {
    for line in RELEASED_LESSONS.lines() {
        let name = line.split(' ').next().unwrap();
        let world = open(&format!("#/s/{name}?step=1")).spec().clone();
        let mut driver = Driver::for_scenario(Scenario { world, ..scenarios::find(name).unwrap() });

        let mut moves = 0;
        while driver.outcome().is_none() {
            driver.advance();
            moves += 1;
        }
        assert!(matches!(driver.outcome(), Some(Outcome::Met { .. })), "{name}");
        assert_eq!(format!("{name} {moves} {:016x}", driver.world().view().digest()), line);
    }
}

#[test]
fn released_links_open_at_their_digest_and_can_be_shared_again() {
    for link in RELEASED_LINKS.lines() {
        let state = open(link);
        assert!(state.notice.is_none() && state.timeline().moment() > 0, "{link}");

        let again = links::short(&state.run()).unwrap_or_else(|| format!("#/r/{}", state.run().to_link()));
        assert_eq!(open(&again).digest, state.digest, "{again}");
    }
}
