//! What the lab says and shows must not contradict the run, or itself.

use crate::action::{Action, View};
use crate::drawing::check;
use crate::pictures::Scene;
use crate::state::State;
use crate::texts::Lang;

fn words(state: &State, view: View) -> String {
    check::words(&Scene { size: (1920.0, 760.0), ..state.scene() }.draw(view))
}

#[test]
fn the_timeout_of_a_leader_without_a_majority_only_shrinks() {
    let (mut state, mut shares) = (State::at_start_of("leader-in-minority", Lang::En), Vec::new());
    while state.timeline.driver().outcome().is_none() {
        state.act(Action::Step);
        let leader = Some(&state.view.servers[4]).filter(|server| server.serving);
        shares.extend(
            leader.and_then(|leader| crate::pictures::timer_arc::running(leader, state.view.at)).map(|(_, left)| left),
        );
    }
    assert!(shares.len() > 3 && shares.is_sorted_by(|earlier, later| earlier >= later), "{shares:?}");
}
