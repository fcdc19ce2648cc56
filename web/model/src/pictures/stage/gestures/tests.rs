use super::*;
use crate::action::TreeAction;
use crate::drawing::check::words;
use crate::drawing::point;
use crate::islands;
use crate::pictures::stage::placement::LayoutCache;
use crate::pictures::stage::{self, Marks};
use crate::state::State;
use crate::texts::Lang;
use crate::texts::protocols::PROTOCOLS;
use zebu_core::sim::command::{ClientId, Command};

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
    islands::of(state.view()).iter().map(|island| island.iter().map(|id| id.0).collect()).collect()
}

fn centre(state: &State, server: i64) -> Point {
    stage(state).layout.server(ServerId(server)).unwrap().middle()
}

fn with_client_at_server_1(settings: &str) -> State {
    let mut state = State::at(&format!("#/?step=300&{settings}"));
    state.reduce(Action::Resize(1280.0, 520.0));
    state.reduce(Action::Command(Command::Connect { client: ClientId(0), server: ServerId(1) }));
    step_until(&mut state, |state| state.view().clients[0].connected);
    state
}

fn drag_client(state: &mut State, to: Point) -> Vec<Action> {
    let from = stage(state).layout.clients[0].at;
    swipe(state, from, to)
}

fn swipe(state: &mut State, from: Point, to: Point) -> Vec<Action> {
    let stage = stage(state);
    let Some(mut gesture) = Gesture::begin(&stage, &state.movable_clients(), from) else { return Vec::new() };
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

    let top = centre(&state, 5).towards(centre(&state, 1), 0.5);
    assert_eq!(swipe(&mut state, top.towards(middle, -0.1), middle).len(), 1);
    assert_eq!(islands(&state), [vec![4, 5], vec![1, 2, 3]]);
}

#[test]
fn servers_are_dragged_out_and_back() {
    let mut state = elected("servers=5");
    let mut drag = |server, to: Option<i64>| {
        let (from, to) = (centre(&state, server), to.map_or(point(5.0, 5.0), |to| centre(&state, to)));
        swipe(&mut state, from, to);
        islands(&state)
    };
    assert_eq!(drag(5, None), [vec![5], vec![1, 2, 3, 4]]);
    assert_eq!(drag(4, Some(5)), [vec![4, 5], vec![1, 2, 3]]);
    assert_eq!(drag(4, Some(1)), [vec![5], vec![1, 2, 3, 4]]);
    assert_eq!(drag(5, Some(1)), [[1, 2, 3, 4, 5]]);
    assert_eq!(state.view().links, []);
}

#[test]
fn a_server_is_not_cut_off_anywhere_inside_the_ring() {
    for count in 3..=9 {
        let state = elected(&format!("servers={count}"));
        let stage = stage(&state);
        let [a, b, c] = [1, 2, 3].map(|server| centre(&state, server));

        for share in [0.2, 0.4, 0.6, 0.8] {
            let actions = Piece::Server(ServerId(1)).actions(&stage, a.towards(b, 0.5).towards(c, share));
            assert!(matches!(actions[..], [Action::View(_)]), "{count} servers: {actions:?}");
        }
    }
}

#[test]
fn in_each_protocol_a_client_is_dragged_onto_a_server_and_keeps_its_session() {
    for (protocol, _) in PROTOCOLS {
        let mut state = with_client_at_server_1(&format!("protocol={protocol}"));
        let session = state.view().clients[0].session;

        let target = centre(&state, 2);
        assert_eq!(drag_client(&mut state, target).len(), 1, "{protocol}");
        step_until(&mut state, |state| state.view().clients[0].connected);

        let client = &state.view().clients[0];
        assert_eq!((client.server, client.session), (Some(ServerId(2)), session), "{protocol}");
    }
}

#[test]
fn a_client_is_dragged_to_any_place_on_the_other_side() {
    let mut state = with_client_at_server_1("servers=5");
    state.reduce(Action::Partition("1,2 | 3,4,5".into()));

    let own_side = centre(&state, 1).towards(centre(&state, 2), 0.5);
    assert_eq!(drag_client(&mut state, own_side), []);

    let other_side = centre(&state, 3).towards(centre(&state, 4), 0.45);
    let before = stage(&state);
    let mut gesture = Gesture::begin(&before, &state.movable_clients(), before.layout.clients[0].at).unwrap();
    gesture.extend(other_side);
    assert!(words(&gesture.preview(&before, &state.texts)).contains("Move to server 3"));

    drag_client(&mut state, other_side);
    assert_eq!(stage::home(&state.scene(), &state.view().clients[0]), Some(ServerId(3)));
}

#[test]
fn dragging_a_client_that_cannot_move_cuts_no_link() {
    let mut state = with_client_at_server_1("servers=5");
    state.reduce(Action::Command(Command::PauseClient { client: ClientId(0) }));

    let target = centre(&state, 3).towards(centre(&state, 5), 0.4);
    assert_eq!(drag_client(&mut state, target), []);
}

#[test]
fn no_gesture_begins_over_the_logs_or_the_tree() {
    let mut state = elected("servers=5");
    let root = TreeAction::Open(Some((ServerId(5), "/".into()))).into();

    for (width, height) in [(1280.0, 520.0), (390.0, 700.0)] {
        state.reduce(Action::Resize(width, height));
        let stage = stage(&state);
        let znode = stage.drawing.place_of(&root).unwrap();
        let logs = znode.moved(0.0, -height / 4.0);

        for at in [znode, logs] {
            assert_eq!(Gesture::begin(&stage, &[], at), None, "{at:?} of {width}×{height}");
        }
    }
}

#[test]
fn a_client_can_be_picked_up_by_its_words() {
    let mut state = with_client_at_server_1("servers=5");
    let words = stage(&state).layout.clients[0].words.unwrap().middle();
    let target = centre(&state, 3);

    assert_eq!(
        swipe(&mut state, words, target),
        [Action::Command(super::moves::move_client(ClientId(0), ServerId(3)))]
    );
}
