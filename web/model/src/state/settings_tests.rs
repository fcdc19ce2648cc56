//! New runs have a real server's settings.

use crate::action::Action;
use crate::lessons::scenarios;
use crate::state::State;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::spec::{FirstVote, Protocol};

fn is_like_a_real_server(world: &WorldSpec) -> bool {
    world.settles_early && world.history_from_disk && world.first_vote == FirstVote::Present
}

#[test]
fn new_runs_have_the_settings_of_a_real_server() {
    for address in ["", "#/?", "#/?servers=3", "#/?seed=7", "#/?seed=7&step=9&v=1", "#/s/leader-crash"] {
        assert!(is_like_a_real_server(State::at(address).spec()), "{address}");
    }

    let protocol = Protocol::ZooKeeper;
    let setup = Action::Setup {
        servers: 3,
        observers: 0,
        seed: 4,
        broken: None,
        bug: None,
        protocol,
        reconfig: false,
        keep_clients: false,
    };
    for action in [setup, Action::Leave] {
        let mut state = State::at("#/?seed=7");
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
