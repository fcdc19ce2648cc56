//! How free mode begins, and what one click in a client's menu does.

use crate::action::{Action, TimeAction};
use crate::forms::client_menu::{self, LockOffer};
use crate::forms::request::next_value;
use crate::history::preparation;
use crate::history::run_until::Goal;
use crate::pictures::stage::subject;
use crate::state::State;
use crate::state::suggestion::Suggestion;
use crate::texts::{Key, Lang, captions, messages};
use zebu_core::id::ServerId;
use zebu_core::recipe::State as RecipeState;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::view::TranscriptEntry;

const A: ClientId = ClientId(0);
const B: ClientId = ClientId(1);

fn setup(servers: u32, observers: u32, seed: u64) -> Action {
    Action::Setup {
        servers,
        observers,
        seed,
        broken: None,
        bug: None,
        protocol: Protocol::ZooKeeper,
        reconfig: false,
        keep_clients: false,
    }
}

fn is_prepared(state: &State) -> bool {
    let Some(leader) = state.playback.leader() else { return false };
    let has = |path: &str| leader.tree.iter().any(|znode| znode.path == path);
    ["/orders", "/price", "/workers"].into_iter().all(has) && state.view().clients.len() == 2
}

fn place(state: &State) -> (u64, u64) {
    (state.timeline().moment(), state.view().digest())
}

fn wait(state: &mut State, seconds: u32) {
    state.act(Action::Time(TimeAction::Skip(seconds)));
}

fn ask(state: &mut State, client: ClientId, line: String) {
    state.act(Action::Ask { client, via: None, line });
    assert_eq!(state.notice_text(), "");
    wait(state, 1);
}

fn lock_offer(state: &State, client: ClientId) -> LockOffer {
    LockOffer::of(state.view(), state.view().clients.iter().find(|known| known.id == client)).unwrap()
}

/// The captions of all events so far.
fn told(state: &State) -> String {
    let records = state.records();
    let captions = records.iter().filter_map(|record| captions::caption(&state.texts, &record.event, 3));
    captions.map(|caption| format!("{} {}\n", caption.text, caption.why)).collect()
}

fn press_lock(state: &mut State, client: ClientId) {
    let LockOffer::Take(line) = lock_offer(state, client) else { panic!("{client} has the lock") };
    for action in client_menu::take_lock(state.view(), client, line) {
        state.act(action);
    }
}

fn take_lock(state: &mut State, client: ClientId) {
    press_lock(state, client);
    wait(state, 1);
}

#[test]
fn every_way_into_free_mode_begins_with_clients_and_znodes() {
    for from in ["#/", "#/s/leader-crash", "#/?seed=7"] {
        for action in [Action::Leave, Action::Route("#/free".into()), setup(4, 1, 9)] {
            let mut state = State::at(from);
            state.act(action.clone());
            assert!(is_prepared(&state) && state.player().is_playing(), "{from} {action:?}");
            assert!(state.playback.own_commands().is_empty() && state.mode.welcome().is_none());
        }
    }
}

#[test]
fn addresses_of_a_particular_run_and_embeds_begin_empty() {
    for options in ["seed=22", "seed=7", "step=0", "paused", "follow", "you=2", "protocol=raft"] {
        let state = State::at(&format!("#/free?{options}"));
        assert_eq!((state.view().at.0, state.view().clients.len()), (0, 0), "{options}");

        let address = state.location().address();
        assert!(State::at(&address).view().clients.is_empty(), "{options} became {address}");
    }

    let mut embed = State::new(Lang::En);
    embed.layout.is_embedded = true;
    embed.act(Action::Route("#/?servers=3".into()));
    assert_eq!(embed.view().at.0, 0);
    embed.act(Action::Route("#/?servers=3&ready".into()));
    assert!(is_prepared(&embed));
}

#[test]
fn the_suggested_split_has_a_client_on_each_side() {
    for (servers, seed) in (3..=9).flat_map(|servers| [(servers, 22), (servers, 5)]) {
        let mut state = State::after(setup(servers, servers % 3, seed));
        assert!(is_prepared(&state), "{servers} servers");

        // The split is offered after a stop.
        let idle = |id: &ServerId| state.view().clients.iter().all(|client| client.server != Some(*id));
        let server = state.playback.servers().into_iter().find(idle).unwrap();
        state.act(Action::Command(Command::Kill { server }));
        state.act(Action::Command(Command::Restart { server }));
        wait(&mut state, 1);

        let Some(Suggestion::Split(sides)) = state.suggestion() else { panic!("{servers} servers") };
        for (client, side) in state.view().clients.iter().zip(&sides) {
            assert!(side.contains(&client.server.unwrap()), "{}: {sides:?}", client.id);
        }
    }
}

#[test]
fn the_address_stays_short_and_leads_to_the_same_moment() {
    for start in [Action::Leave, setup(3, 1, 9)] {
        let mut state = State::after(start);
        assert_eq!(place(&State::at(&state.location().address())), place(&state));

        let later = Action::Time(TimeAction::Until(Goal::Moves(50)));
        for action in [Action::Pause, later, Action::Seek(40), Action::Seek(0)] {
            state.act(action);
            let address = state.location().address();
            assert!(address.len() < 60, "{address}");

            let again = State::at(&address);
            assert_eq!(place(&again), place(&state), "{address}");
            assert_eq!(again.playback.preparation, state.playback.preparation);
        }
    }
}

/// Addresses with `ready` count these events. Never change a number.
#[test]
fn the_preparation_keeps_its_moments() {
    let state = State::at("#/free");
    let moments: Vec<u64> = state.timeline().commands().iter().map(|(at, _)| *at).collect();
    assert_eq!((moments, place(&state)), (vec![243, 265, 288, 307, 336], (355, 5_103_337_567_575_072_150)));
}

#[test]
fn undo_and_reset_return_to_the_end_of_the_preparation_also_after_a_reload() {
    let mut state = State::at("#/free");
    let start = place(&state);
    state.act(Action::KillSelected);
    wait(&mut state, 1);

    let reloaded = State::at(&state.location().address());
    for mut state in [state, reloaded] {
        for _ in 0..2 {
            state.act(Action::Time(TimeAction::Undo));
            assert_eq!(place(&state), start);
        }
        assert_eq!(state.notice_text(), state.texts.t(Key::TimeTravelUndoNothing));

        state.act(Action::KillSelected);
        state.act(Action::Reset);
        assert_eq!(place(&state), start);
    }
}

#[test]
fn a_watch_fires_for_a_value_for_children_and_for_a_missing_znode() {
    for (path, change) in [("/price", "set /price 20"), ("workers", "create /workers/x"), ("/new", "create /new")] {
        let mut state = State::at("#/free");
        let line = client_menu::watch(state.view(), path).unwrap();
        ask(&mut state, B, line);
        ask(&mut state, A, change.into());
        assert!(matches!(state.view().clients[1].transcript.last(), Some(TranscriptEntry::WatchEvent(_))), "{path}");
    }
}

#[test]
fn each_ephemeral_gets_a_free_name_and_the_form_stays_with_the_price() {
    let mut state = State::at("#/free");
    state.act(Action::Pause);
    for name in ["/workers/b", "/workers/b2"] {
        let line = client_menu::ephemeral(state.view(), B, None);
        assert_eq!(line, format!("create -e {name}"));
        state.act(Action::Ask { client: B, via: None, line });
    }
    wait(&mut state, 1);
    assert_eq!(client_menu::ephemeral(state.view(), B, None), "create -e /workers/b3");
    assert_eq!(client_menu::ephemeral(State::at("#/?step=300").view(), A, None), "create -e /a");

    take_lock(&mut state, A);
    let path = client_menu::usual_path(state.view(), subject(&state.scene()).as_deref());
    assert_eq!((path.as_str(), next_value(state.view(), &path).as_str()), (preparation::PRICE, "20"));
}

#[test]
fn two_clients_queue_for_one_lock() {
    let mut state = State::at("#/free");
    take_lock(&mut state, A);
    take_lock(&mut state, B);
    assert_eq!([A, B].map(|client| lock_offer(&state, client)), [LockOffer::Release, LockOffer::StopWaiting]);

    state.act(Action::Command(Command::ControlRecipe { client: A, line: "stop".into() }));
    wait(&mut state, 1);
    assert_eq!(lock_offer(&state, B), LockOffer::Release);

    take_lock(&mut state, A);
    assert_eq!(state.view().clients[0].recipe.as_ref().unwrap().state, RecipeState::Waiting);
}

#[test]
fn a_stopped_client_can_start_again_once_its_session_has_ended() {
    let mut state = State::at("#/free");
    let restart = |state: &State| client_menu::restart(state.view(), &state.view().clients[1], None);
    state.act(Action::Command(Command::KillClient { client: B }));
    wait(&mut state, 1);
    assert_eq!(restart(&state), None);

    wait(&mut state, 8);
    state.act(Action::Command(restart(&state).unwrap()));
    wait(&mut state, 1);
    assert!(state.view().clients[1].connected);
}

#[test]
fn no_caption_or_message_names_a_session_by_its_number() {
    let mut state = State::at("#/free");
    ask(&mut state, B, "create -e /b".into());
    state.act(Action::Ask { client: A, via: Some(ServerId(1)), line: "stat /b".into() });
    state.act(Action::Command(Command::KillClient { client: B }));
    wait(&mut state, 8);
    state.act(Action::Command(Command::Connect { client: B, server: ServerId(1) }));
    wait(&mut state, 1);

    let mut reloaded = State::at(&state.location().address());
    for (lang, expiry) in [(Lang::En, "ends client B's session."), (Lang::Zh, "结束客户端 B 的会话。")] {
        reloaded.act(Action::Language(lang));
        let t = &reloaded.texts;
        let mut words = String::new();
        for record in reloaded.records() {
            if let zebu_core::sim::trace::TraceEvent::Sent { message, .. } = &record.event {
                words += &messages::message(t, message);
            }
            words.extend(captions::caption(t, &record.event, 3).map(|caption| caption.text + &caption.why));
        }
        assert!(words.contains(expiry) && words.contains("REVALIDATE") && !words.contains("0x"), "{words}");
    }
}

#[test]
fn a_new_ensemble_has_violated_no_invariant_even_with_a_broken_rule() {
    use zebu_core::config::BrokenRule::{AckBeforeSync, CommitWithoutQuorum, IgnoreEpoch, OldQuorumOnly};

    for rule in [CommitWithoutQuorum, AckBeforeSync, IgnoreEpoch, OldQuorumOnly] {
        let protocol = Protocol::ZooKeeper;
        let broken = Some(rule);
        let state = State::after(Action::Setup {
            servers: 5,
            observers: 0,
            seed: 22,
            broken,
            bug: None,
            protocol,
            reconfig: true,
            keep_clients: false,
        });
        assert_eq!(state.timeline().world().violated(), None, "{rule:?}");
    }
}

#[test]
fn the_first_lock_meets_no_refusal_and_has_a_short_name() {
    for first in [A, ClientId(2)] {
        let mut state = State::at("#/free");
        state.act(Action::Pause);
        press_lock(&mut state, first);
        take_lock(&mut state, B);
        wait(&mut state, 1);

        let offers = [first, B].map(|client| lock_offer(&state, client));
        assert!(offers.contains(&LockOffer::Release) && offers.contains(&LockOffer::StopWaiting), "{offers:?}");
        // B can overtake a client that still has to connect.
        assert!(first != A || state.view().servers[0].log.iter().all(|cell| !cell.transaction.is_refusal()));
        let told = told(&state);
        assert!(told.contains("create /locks/lock-…=B") && !told.contains("0000000"), "{told}");
    }
}

#[test]
fn a_client_that_stops_waiting_releases_nothing() {
    let mut state = State::at("#/free");
    take_lock(&mut state, A);
    take_lock(&mut state, B);
    state.act(Action::Command(Command::ControlRecipe { client: B, line: "stop".into() }));
    wait(&mut state, 1);

    let told = told(&state);
    assert!(told.contains("B gives up what it holds or waits for") && told.contains("B no longer needs the"), "{told}");
    assert!(!told.contains("releases") && !told.contains("command"), "{told}");
}

#[test]
fn an_ephemeral_gets_the_typed_path_if_that_is_free() {
    let state = State::at("#/free");
    for (typed, path) in [("/mine", "/mine"), ("mine", "/mine"), ("/orders", "/workers/b"), ("", "/workers/b")] {
        assert_eq!(client_menu::ephemeral(state.view(), B, Some(typed)), format!("create -e {path}"));
    }
}

#[test]
fn a_value_that_no_log_has_yet_is_not_offered_to_the_next_client() {
    for (path, expected) in [(preparation::PRICE, ["20", "30"]), ("/orders", ["apple", "pear"])] {
        let mut state = State::at("#/free");
        state.act(Action::Partition("2 | 1,3,4,5".into()));
        for (client, value) in [1, 0].map(ClientId).into_iter().zip(expected) {
            assert_eq!(next_value(state.view(), path), value);
            state.act(Action::Ask { client, via: None, line: format!("set {path} {value}") });
            state.look();
        }
    }
}

#[test]
fn the_switch_for_kept_clients_reaches_the_servers() {
    for keep_clients in [false, true] {
        let (broken, bug, protocol) = (None, None, Protocol::ZooKeeper);
        let setup =
            Action::Setup { servers: 3, observers: 0, seed: 1, broken, bug, protocol, reconfig: false, keep_clients };
        let state = State::after(setup);
        assert_eq!(state.playback.setup.spec().config(ServerId(1)).service.keep_clients, keep_clients);
    }
}
