use super::*;
use crate::pictures::stage::layout::LayoutCache;
use crate::pictures::stage::{self, Marks};
use crate::state::State;
use crate::texts::Lang;

fn stage(state: &State) -> Stage {
    Stage::new(&state.scene(), Marks { has_controls: true, ..Marks::default() }, &mut LayoutCache::default())
}

fn step_until(state: &mut State, holds: impl Fn(&State) -> bool) {
    for _ in 0..5_000 {
        if holds(state) {
            return;
        }
        state.reduce(Action::Step);
    }
    panic!("it never happens: {:?}", state.view().clients);
}

fn elected(settings: &str) -> State {
    let mut state = State::new(Lang::En);
    state.reduce(Action::Route(format!("#/?paused&{settings}")));
    state.reduce(Action::Resize(1280.0, 520.0));
    step_until(&mut state, |state| state.view().servers.iter().all(|server| server.serving));
    state
}

fn islands(state: &State) -> Vec<Vec<i64>> {
    stage::islands::of(state.view()).iter().map(|island| island.iter().map(|id| id.0).collect()).collect()
}

fn centre(state: &State, server: i64) -> Point {
    stage(state).layout.server(ServerId(server)).unwrap().middle()
}

fn swipe(state: &mut State, from: Point, to: Point) -> Vec<Action> {
    let stage = stage(state);
    let mut gesture = Gesture::begin(&stage, from);
    (1..=10).for_each(|step| gesture.extend(from.towards(to, f64::from(step) / 10.0)));
    let actions = gesture.actions(&stage);
    actions.iter().for_each(|action| _ = state.reduce(action.clone()));
    actions
}

#[test]
fn one_stroke_makes_a_partition_and_a_short_one_cuts_one_link() {
    let mut state = elected("servers=5");
    let middle = centre(&state, 3).towards(centre(&state, 4), 0.5);
    assert_eq!(swipe(&mut state, middle.moved(0.0, 3.0), middle.moved(0.0, -3.0)), [], "that is a tap");
    let cut = Command::Cut { from: ServerId(3), to: ServerId(4), both: true };
    assert_eq!(swipe(&mut state, middle.moved(0.0, 20.0), middle.moved(0.0, -20.0)), [Action::Command(cut)]);

    assert_eq!(swipe(&mut state, point(520.0, 5.0), point(620.0, 515.0)).len(), 1);
    assert_eq!(islands(&state), [vec![4, 5], vec![1, 2, 3]]);
}

#[test]
fn servers_are_dragged_out_and_back() {
    let mut state = elected("servers=5");
    let mut drag = |server, to: Option<i64>| {
        let (from, to) = (centre(&state, server), to.map_or(point(20.0, 400.0), |to| centre(&state, to)));
        swipe(&mut state, from, to);
        islands(&state)
    };
    assert_eq!(drag(5, None), [vec![5], vec![1, 2, 3, 4]]);
    assert_eq!(drag(4, Some(5)), [vec![4, 5], vec![1, 2, 3]]);
    assert_eq!(drag(4, Some(1)), [vec![5], vec![1, 2, 3, 4]]);
    assert_eq!(drag(5, Some(1)), [[1, 2, 3, 4, 5]]);
    assert_eq!(state.view().links, []);
}
