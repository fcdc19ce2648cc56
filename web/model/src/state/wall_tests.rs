//! A client behind a wall stays there.

use crate::action::{Action, TimeAction};
use crate::forms::znode::senders;
use crate::islands;
use crate::pictures::stage::gestures::moves;
use crate::pictures::stage::home;
use crate::state::State;
use crate::state::welcome::ZNODE;
use zebu_core::id::ServerId;
use zebu_core::scenario::{Player, Progress};
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::ClientView;

const A: ClientId = ClientId(0);
const B: ClientId = ClientId(1);

/// The server of client A, which the walls cut off.
const LONELY: ServerId = ServerId(1);

fn give(state: &mut State, commands: impl IntoIterator<Item = Command>) {
    for command in commands {
        state.act(Action::Command(command));
        assert_eq!(state.notice_text(), "");
    }
}

/// Lets more time pass than a server needs to give up its leader and its clients.
fn wait(state: &mut State) {
    state.act(Action::Time(TimeAction::Skip(10)));
}

fn with_client(address: &str) -> State {
    let mut state = State::at(address);
    wait(&mut state);
    give(&mut state, [Command::Connect { client: A, server: LONELY }]);
    wait(&mut state);
    state
}

fn partition() -> Command {
    Command::Partition { groups: vec![vec![LONELY]] }
}

fn move_over(state: &mut State) {
    let offer = moves::of_client(state.view(), state.movable_clients()[0], &state.texts).remove(0);
    give(state, offer.commands);
}

fn assert_behind_wall(state: &State, client: &ClientView) {
    let side = islands::of(state.view()).into_iter().find(|island| island.contains(&LONELY)).unwrap();
    assert!(!client.connected && side.contains(&client.server.unwrap()), "{client:?}");
    assert!(side.contains(&home(&state.scene(), client).unwrap()));
}

#[test]
fn each_kind_of_wall_holds_old_and_new_clients() {
    let cut = |to| Command::Cut { from: LONELY, to: ServerId(to), both: true };
    let walls = [
        vec![partition()],
        vec![partition(), Command::Kill { server: LONELY }],
        vec![cut(2), cut(3), cut(4), cut(5)],
        vec![Command::Kill { server: ServerId(2) }, cut(3), cut(4), cut(5)],
    ];

    for address in ["#/?paused", "#/?paused&seed=7"] {
        for wall in &walls {
            let mut state = with_client(address);
            give(&mut state, wall.clone());
            give(&mut state, [Command::Connect { client: B, server: LONELY }]);
            wait(&mut state);

            for client in &state.view().clients {
                assert_behind_wall(&state, client);
            }
        }
    }
}

#[test]
fn the_client_of_a_released_link_still_reaches_every_server() {
    let mut run = with_client("#/?paused").run();
    run.setup = run.setup.with_staying_clients(false);

    let mut state = State::at(&format!("#/r/{}", run.to_link()));
    give(&mut state, [partition()]);
    wait(&mut state);
    assert_ne!(state.view().clients[0].server, Some(LONELY));
}

#[test]
fn walls_and_moves_survive_a_link_a_file_a_lesson_and_undo() {
    for address in ["#/?paused", "#/?paused&seed=7"] {
        let mut state = with_client(address);
        give(&mut state, [partition()]);
        wait(&mut state);
        move_over(&mut state);
        wait(&mut state);
        let digest = state.view().digest();

        assert_eq!(State::at(&state.location().address()).view().digest(), digest);
        let import = TimeAction::Import(state.run().to_file().to_string());
        assert_eq!(State::after(Action::Time(import)).view().digest(), digest);

        let mut lesson = Player::of(zebu_scenario_file::read(&state.recorded().unwrap().file).unwrap().run);
        while !matches!(lesson.advance().unwrap(), Progress::Finished) {}
        assert_eq!(lesson.world().view().digest(), digest);

        state.act(Action::Time(TimeAction::Undo));
        wait(&mut state);
        assert_behind_wall(&state, &state.view().clients[0]);
    }
}

#[test]
fn a_znode_is_written_by_a_client_on_the_side_of_its_server() {
    let mut state = with_client("#/?paused");
    give(&mut state, [partition()]);

    assert_eq!(senders(state.view(), LONELY, B), [A, B]);
    assert_eq!(senders(state.view(), ServerId(5), B), [B, A]);
}

/// Plays the first screen until the leader has a new value from this client.
fn play_until_written_by(state: &mut State, client: ClientId) {
    const FRAME: f64 = 0.05;
    const PATIENCE: f64 = 40.0;

    let value =
        |state: &State| Some(state.playback.leader()?.tree.iter().find(|znode| znode.path == ZNODE)?.data.clone());
    for _ in 0..(PATIENCE / FRAME) as usize {
        let before = value(state);
        let is_writing = state.view().clients.iter().any(|one| one.id == client && one.waiting.is_some());
        state.reduce(Action::Frame(FRAME, 60));
        state.look();

        if is_writing && before.zip(value(state)).is_some_and(|(before, after)| before != after) {
            return;
        }
    }
    panic!("client {client} doesn't write: {:?}", state.view().clients);
}

#[test]
fn on_the_first_screen_the_majority_writes_until_the_first_client_is_back() {
    let ways_back: [fn(&mut State); 2] = [|state| give(state, [Command::HealAll]), move_over];
    for groups in ["1 | 2,3,4,5", "1,5 | 2,3,4"] {
        for way_back in ways_back {
            let mut state = State::at("");
            state.reduce(Action::Partition(groups.into()));
            play_until_written_by(&mut state, B);

            wait(&mut state);
            state.reduce(Action::Play);
            play_until_written_by(&mut state, B);
            play_until_written_by(&mut state, B);
            assert_behind_wall(&state, &state.view().clients[0]);

            way_back(&mut state);
            play_until_written_by(&mut state, A);
        }
    }
}
