use crate::action::view_options::ViewAction;
use crate::action::{Action, Highlight, Parts, View};
use crate::drawing::check;
use crate::handout;
use crate::history::run_until::Goal;
use crate::lessons::scenarios;
use crate::pictures::{CLASS_TYPE, SMALL_TYPE, Scene};
use crate::state::State;
use crate::texts::{Lang, Texts};
use zebu_core::id::{Epoch, ServerId, Zxid};
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::DisplayState;
use zebu_scenario_file::saved_run::SavedRun;

const LOGS: &str = r#"{"view": "logs", "highlight": ["3", "A", "/x", "1:4"]}"#;

/// Opens a file with three passages and these pictures. In the first passage, the leader stops.
fn open(first: &str, third: &str) -> State {
    let (text, run) = (r#"{"en": "a", "zh": "b"}"#, r#""do": {"run": {"ms": 1000}}"#);
    let mut state = State::new(Lang::En);
    state.reduce(Action::OpenFile(format!(
        r#"{{"name": "mine", "title": {text}, "world": {{"servers": 3}}, "steps": [
            {{{run}}},
            {{"note": {text}, "show": {first}, "do": {{"press": {{"kill": "3"}}}}}},
            {{"note": {text}, {run}}},
            {{"note": {text}, "show": {third}, {run}}}]}}"#
    )));
    state.arrive();
    state
}

/// The view, and whether something is highlighted.
fn shown(state: &State) -> (View, bool) {
    (state.view_options.view, state.view_options.highlight != Highlight::default())
}

/// Whether the stop of server 3 is recent, and whether it ran before the recent events.
fn shows_stop(state: &State) -> (bool, bool) {
    let scene = state.scene();
    let is_recent = scene.recent.iter().any(|entry| matches!(*entry.what, TraceEvent::Stopped { .. }));
    (is_recent, scene.before.unwrap().servers[2].state != DisplayState::Down)
}

fn step_seconds(state: &mut State, seconds: u64) {
    let end = state.view().at.0 + seconds * 1_000_000;
    while state.view().at.0 < end {
        state.reduce(Action::Step);
    }
}

#[test]
fn a_picture_holds_until_the_next_passage_begins() {
    let mut state = open(LOGS, r#"{"view": "tree"}"#);
    let pictures = [(View::Logs, false), (View::Logs, true), (View::Logs, false), (View::Tree, false)];
    for picture in pictures {
        assert_eq!(shown(&state), picture);
        state.finish_passage();
    }
    for picture in pictures.into_iter().rev() {
        assert_eq!(shown(&state), picture);
        state.reduce(Action::PreviousScenarioStep);
    }

    state.reduce(Action::Seek(state.timeline().frontier() - 5));
    assert_eq!(shown(&state), (View::Tree, false));
    state.reduce(Action::Reset);
    assert_eq!(shown(&state), (View::Logs, false));
}

#[test]
fn a_lesson_can_open_with_a_picture_that_hides_the_first_answer() {
    let mut state = State::at_start_of("preallocated-log", Lang::En);
    assert_eq!(state.view_options.view, View::Stage);
    state.finish_passage();
    assert_eq!(state.view_options.view, View::Disk);
}

#[test]
fn the_user_can_change_the_view_and_end_the_fading() {
    let mut state = open(LOGS, "null");
    state.finish_passage();
    state.reduce(Action::View(ViewAction::Show(View::Disk)));
    state.reduce(Action::Pause);
    assert_eq!(shown(&state), (View::Disk, true));

    state.reduce(Action::Command(Command::HealAll));
    assert_eq!(shown(&state), (View::Disk, false));
    state.reduce(Action::Step);
    assert_eq!(shown(&state), (View::Logs, false));
}

#[test]
fn a_file_without_pictures_leaves_the_view_to_the_user() {
    let mut state = open("null", "null");
    state.reduce(Action::View(ViewAction::Show(View::Disk)));
    assert!(state.finish_passage());
    assert_eq!(shown(&state), (View::Disk, false));
}

#[test]
fn the_first_screen_keeps_its_own_highlight() {
    let mut state = open(LOGS, "null");
    state.reduce(Action::Route(String::new()));
    assert_eq!(shown(&state), (View::Stage, true));
}

#[test]
fn links_and_saved_runs_keep_the_pictures() {
    let mut state = open(LOGS, "null");
    state.finish_passage();
    assert_eq!(SavedRun::from_json(&state.run().to_json()).unwrap().script, state.run().script);

    let mut other = State::new(Lang::Zh);
    other.reduce(Action::Route(format!("#/r/{}", state.run().to_link())));
    other.arrive();
    let highlight = Highlight {
        servers: vec![ServerId(3)],
        clients: vec![ClientId(0)],
        znodes: vec!["/x".into()],
        zxids: vec![Zxid::new(Epoch(1), 4)],
    };
    assert_eq!((other.view_options.view, &other.view_options.highlight), (View::Logs, &highlight));

    other.reduce(Action::Leave);
    assert_eq!(shown(&other), (View::Stage, false));
}

#[test]
fn parts_hold_until_a_passage_names_others_or_another_run_begins() {
    let mut state = open(r#"{"view": "stage", "parts": ["logs"]}"#, r#"{"parts": []}"#);
    let logs = Parts { logs: true, ..Parts::NONE };
    for parts in [logs, logs, Parts::NONE] {
        state.finish_passage();
        assert_eq!((state.view_options.parts, &state.notice), (parts, &None));
    }

    state.act(Action::Leave);
    assert_eq!(state.view_options.parts, Parts::ALL);
}

#[test]
fn a_wrong_picture_is_refused_with_its_step_and_a_remedy() {
    for (show, expected) in [
        (r#"{"view": "forest"}"#, r#""forest". Use one of these: servers, tree, logs"#),
        (r#"{"view": "promises"}"#, "this protocol has no view"),
        (r#"{"highlight": ["4"]}"#, r#""4" can't be highlighted. Name one of its servers"#),
        (r#"{"highlight": ["/a/"]}"#, "can't be highlighted"),
        (r#"{"highlight": ["4294967295:1", "1:x"]}"#, r#""1:x" can't be highlighted"#),
        (r#"{"highlight": [[]]}"#, "can't be highlighted"),
        (r#"{"highlight": "3"}"#, "the lists"),
        (r#"{"parts": "logs"}"#, "the lists"),
        (r#"{"parts": ["logs", "tree"]}"#, r#"no part "tree". Use any of these: phases, logs, znodes"#),
        (r#"{"veiw": "tree"}"#, r#"can't contain "veiw""#),
        (r#""tree""#, "It takes “view”"),
    ] {
        let state = open("null", show);
        let message = state.notice.as_ref().unwrap().text(&state.texts);
        assert!(message.starts_with("Step 4 ") && message.contains(expected), "{show}: {message}");
        assert!(state.scenario().is_none());
    }

    let mut saved = open(LOGS, "null").run().to_json();
    saved["f"]["steps"][1]["note"] = serde_json::Value::Null;
    let mut state = State::new(Lang::En);
    state.open_run(SavedRun::from_json(&saved).unwrap());
    assert!(state.notice.unwrap().text(&state.texts).starts_with("Step 2 "));
}

#[test]
fn in_a_lesson_the_events_of_the_passage_are_recent() {
    let mut state = open(LOGS, "null");
    assert!(state.scene().recent.is_empty());
    state.finish_passage();
    assert_eq!(shows_stop(&state), (true, true));
    state.finish_passage();
    assert_eq!(shows_stop(&state), (false, false));
    state.reduce(Action::PreviousScenarioStep);
    assert_eq!(shows_stop(&state), (true, true));
}

#[test]
fn in_free_mode_and_after_a_lesson_what_follows_the_last_action_is_recent() {
    for address in ["#/?servers=3&paused", "#/s/one-shot-watch?run=end"] {
        let mut state = State::after(Action::Route(address.into()));
        state.until(Goal::Moves(1_000));
        state.arrive();

        state.reduce(Action::Command(Command::Kill { server: ServerId(3) }));
        step_seconds(&mut state, 1);
        let soon = state.timeline().moment();
        assert_eq!(shows_stop(&state), (true, true), "{address}");
        step_seconds(&mut state, 5);
        assert_eq!(shows_stop(&state), (true, true), "{address}");
        state.reduce(Action::Command(Command::HealAll));
        assert_eq!(shows_stop(&state), (false, false), "{address}");

        state.reduce(Action::Seek(soon));
        assert_eq!(shows_stop(&state), (true, true), "{address}");
    }
}

/// The sizes of a picture with its smallest type: three projectors, a phone, and paper.
const ROOMS: [((f64, f64), f64); 5] = [
    ((1024.0, 450.0), CLASS_TYPE),
    ((1280.0, 480.0), CLASS_TYPE),
    ((1920.0, 760.0), CLASS_TYPE),
    ((390.0, 400.0), SMALL_TYPE),
    (handout::SIZE, handout::SMALLEST_TYPE),
];

#[test]
fn the_end_of_every_passage_can_be_read_everywhere() {
    let mut faults = Vec::new();
    for name in scenarios::names() {
        let mut state = State::at_start_of(name, Lang::En);
        let languages = [Lang::En, Lang::Zh].map(|lang| Texts::about(lang, state.spec().protocol));
        assert!(state.mode.lesson().unwrap().show_of(0).is_some(), "{name} chooses no picture");

        let mut passage = 0;
        while state.finish_passage() {
            passage += 1;
            let view = state.view_options.view;
            let found = languages.iter().flat_map(|texts| faults_in_all_rooms(Scene { texts, ..state.scene() }, view));
            faults.extend(found.map(|fault| format!("{} in {name}, passage {passage}, {fault}", view.name())));
        }
        assert_eq!(passage, state.passage().unwrap().count, "{name}");
    }
    assert!(faults.is_empty(), "{} pictures can't be read:\n{}", faults.len(), faults.join("\n"));
}

fn faults_in_all_rooms(scene: Scene<'_>, view: View) -> impl Iterator<Item = String> {
    ROOMS.into_iter().filter_map(move |(size, smallest_type)| {
        let faults = check::faults(&Scene { size, smallest_type, ..scene }.draw(view), smallest_type);
        (!faults.is_empty())
            .then(|| format!("{}×{}, {}: {}", size.0, size.1, scene.texts.lang.tag(), faults.join("; ")))
    })
}
