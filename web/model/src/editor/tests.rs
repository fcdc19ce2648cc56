use super::draft::{Draft, DraftField, DraftPassage};
use super::edit::{DraftEdit, Edit};
use super::lesson_file::{export, import};
use super::session::{Editor, EditorScreen};
use super::storage::{Saved, Storage};
use crate::action::{Action, TimeAction, View};
use crate::history::run_until::Goal;
use crate::lessons::storyboard::Lesson;
use crate::lessons::storyboard::NamedView;
use crate::lessons::{scenario_file, scenarios};
use crate::state::State;
use crate::texts::protocols::PROTOCOLS;
use crate::texts::{Key, Lang};
use std::cell::{Cell, RefCell};
use std::rc::Rc;
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::scenario::Text;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::timed_fault::FaultChange;

#[derive(Default)]
struct Memory {
    texts: RefCell<BTreeMap<String, String>>,
    open: Cell<Option<u32>>,
    is_full: Cell<bool>,
}

impl Storage for Rc<Memory> {
    fn keys(&self) -> Vec<String> {
        self.texts.borrow().keys().cloned().collect()
    }

    fn get(&self, key: &str) -> Option<String> {
        self.texts.borrow().get(key).cloned()
    }

    fn set(&self, key: &str, text: &str) -> bool {
        if !self.is_full.get() {
            self.texts.borrow_mut().insert(key.into(), text.into());
        }
        !self.is_full.get()
    }

    fn remove(&self, key: &str) {
        self.texts.borrow_mut().remove(key);
    }

    fn open_draft(&self) -> Option<u32> {
        self.open.get()
    }

    fn set_open_draft(&self, number: u32) {
        self.open.set(Some(number));
    }
}

struct Tab {
    editor: Editor,
    state: State,
}

impl Tab {
    fn open(memory: &Rc<Memory>) -> Tab {
        let mut state = State::new(Lang::En);
        Tab { editor: Editor::new(Box::new(memory.clone()), &mut state), state }
    }

    /// Three passages: a slow link, a write, and a crash.
    fn with_lesson(memory: &Rc<Memory>, protocol: Protocol) -> Tab {
        let mut tab = Tab::open(memory);
        tab.edit(Edit::Record(protocol, 3));
        tab.write(DraftField::Title, "Mine");
        tab.act(Action::Command(Command::Delay { from: ServerId(1), to: ServerId(2), millis: 5 }));
        tab.passage(150);
        tab.act(Action::Ask { client: ClientId(0), via: Some(ServerId(1)), line: "create /x 1".into() });
        tab.passage(60);
        tab.act(Action::Command(Command::Kill { server: ServerId(3) }));
        tab.passage(40);
        tab
    }

    fn edit(&mut self, edit: Edit) {
        self.editor.apply(edit, &mut self.state);
    }

    fn change(&mut self, change: DraftEdit) {
        self.edit(Edit::Draft(change));
    }

    fn write(&mut self, field: DraftField, text: &str) {
        self.change(DraftEdit::Type(field, None, text.into()));
    }

    fn act(&mut self, action: Action) {
        self.editor.act(action, &mut self.state);
    }

    fn passage(&mut self, moves: u64) {
        self.act(Action::Time(TimeAction::Until(Goal::Moves(moves))));
        self.change(DraftEdit::AddPassage(NamedView::Plain(View::Logs)));
        self.write(DraftField::Caption, "看 <b>");
    }

    fn draft(&self) -> Draft {
        self.editor.draft.clone().unwrap()
    }
}

fn last_digest(lesson: &Lesson) -> u64 {
    let mut player = lesson.player();
    player.run_to_end().unwrap();
    assert!(player.world().violated().is_none() || player.run().breaks_a_rule());
    player.world().view().digest()
}

#[test]
fn students_see_each_caption_with_the_picture_that_the_teacher_saw() {
    for (name, protocol) in PROTOCOLS {
        let mut tab = Tab::with_lesson(&Rc::default(), protocol);
        tab.edit(Edit::Share);
        let EditorScreen::Sharing { link: Some(link), .. } = &tab.editor.screen else { panic!("{name} has no link") };

        let mut student = State::new(Lang::Zh);
        student.reduce(Action::Route(link.clone()));
        assert_eq!(student.notice, None, "{name}");
        assert!(student.passage().is_some_and(|passage| passage.number == 1 && passage.next.is_some()), "{name}");
        for index in 0..3 {
            student.finish_passage();
            tab.edit(Edit::Select(Some(index)));
            assert_eq!(student.view().digest(), tab.state.view().digest(), "{name}, {index}");
            assert_eq!(student.passage().unwrap().note().unwrap().zh, "看 <b>");
            assert_eq!(student.view_options.view, View::Logs);
        }
    }
}

#[test]
fn every_lesson_keeps_its_run_when_captions_are_added_anywhere() {
    for lesson in scenarios::names().filter_map(scenarios::lesson).filter(|lesson| lesson.run.challenge().is_none()) {
        let name = lesson.run.name().to_owned();
        let mut draft = import(&lesson).unwrap_or_else(|error| panic!("{name}: {error:?}"));
        for moment in (draft.first_moment() + 1..draft.recording.end).step_by(23) {
            let added = DraftEdit::AddPassage(NamedView::default()).apply(&mut draft, None, moment);
            assert!(matches!(added, Ok(_) | Err(Key::EditorRefusedTaken)));
        }

        let copy = scenario_file::read(&export(&draft).unwrap()).unwrap();
        assert_eq!(last_digest(&copy), last_digest(&lesson), "{name}");
    }
}

#[test]
fn a_command_in_the_past_asks_first_and_can_be_undone() {
    let mut tab = Tab::open(&Rc::default());
    tab.edit(Edit::CopyLesson("leader-crash".into()));
    let before = tab.draft();

    for (answer, passages) in [(Edit::Close, before.passages.len()), (Edit::Replace, 1)] {
        tab.act(Action::Seek(before.passages[0].end));
        tab.act(Action::Command(Command::Kill { server: ServerId(1) }));
        assert!(matches!(tab.editor.screen, EditorScreen::Replacing(_)));
        tab.edit(answer);
        assert_eq!(tab.draft().passages.len(), passages);
    }
    tab.edit(Edit::Undo);
    assert_eq!(tab.draft(), before);
}

#[test]
fn a_question_that_lost_its_answer_gets_no_link_but_survives_in_a_file() {
    let mut tab = Tab::with_lesson(&Rc::default(), Protocol::ZooKeeper);
    for change in [
        DraftEdit::AddQuestion,
        DraftEdit::AddChoice,
        DraftEdit::AddChoice,
        DraftEdit::Answer(2),
        DraftEdit::DeleteChoice(0),
    ] {
        tab.change(change);
    }
    assert_eq!(tab.draft().passages[2].question.as_ref().unwrap().answer, 1);
    tab.change(DraftEdit::DeleteChoice(1));
    for field in [DraftField::Question, DraftField::Choice(0), DraftField::Choice(1)] {
        tab.write(field, "words");
    }

    tab.edit(Edit::Share);
    let EditorScreen::Sharing { file, link: None } = &tab.editor.screen else { panic!("it has a link") };
    tab.edit(Edit::OpenFile(file.clone()));
    assert_eq!(tab.draft().first_gap(), Some((Key::EditorGapAnswer, Some(2))));
}

#[test]
fn no_draft_is_overwritten_by_another_tab_or_a_new_draft() {
    let memory = Rc::<Memory>::default();
    memory.set("zebu-draft-1", "of a later version");
    let mut first = Tab::with_lesson(&memory, Protocol::ZooKeeper);
    let mut second = Tab::open(&memory);
    assert_eq!(second.draft(), first.draft());

    first.write(DraftField::Title, "First");
    second.write(DraftField::Title, "Sec");
    second.write(DraftField::Title, "Second");
    assert_eq!(second.editor.saved, Saved::AsCopy);

    second.edit(Edit::Record(Protocol::RAFT, 3));
    second.edit(Edit::ShowDrafts);
    let EditorScreen::Drafts(drafts) = &second.editor.screen else { panic!("no list") };
    let titles: Vec<_> = drafts.iter().map(|(_, draft)| Some(draft.as_ref()?.title.en.as_str())).collect();
    assert_eq!(titles, [Some(""), Some("Second"), Some("First"), None]);

    memory.is_full.set(true);
    first.write(DraftField::Title, "Longer");
    assert_eq!(first.editor.saved, Saved::No);
}

#[test]
fn skipping_ahead_stops_after_the_last_important_event() {
    let mut tab = Tab::open(&Rc::default());
    tab.edit(Edit::Record(Protocol::ZooKeeper, 3));
    for _ in 0..15 {
        tab.act(Action::NextWave);
    }
    assert!(tab.editor.has_message() && tab.state.timeline().world().leader().is_some());
    assert!(tab.state.timeline().frontier() < 300);
}

#[test]
fn a_draft_keeps_its_deployment_and_timed_faults() {
    let file = r#"{"name": "a", "title": "A", "deployment": "one-site", "steps": [
        {"do": {"run": {"ms": 500}}},
        {"note": "Paused", "do": {"inject": {"what": {"pause": {"server": 1}}}}}]}"#;
    let memory = Rc::default();
    let mut tab = Tab::open(&memory);
    tab.edit(Edit::OpenFile(file.into()));
    tab.edit(Edit::Select(Some(0)));
    tab.act(Action::Fault(FaultChange::EndFault(0)));
    tab.passage(30);
    assert_eq!(Tab::open(&memory).draft(), tab.draft());

    let seen = tab.state.view().digest();
    tab.edit(Edit::Preview);
    for is_paused in [true, false] {
        assert!(tab.state.finish_passage());
        assert_eq!(tab.state.view().servers[0].paused, is_paused);
    }
    assert_eq!(tab.state.view().digest(), seen);
}

#[test]
fn a_lesson_from_a_run_begins_after_the_preparation_and_tells_each_action() {
    let mut state = State::at("#/free");
    let write =
        |client, value| Command::Ask { client: ClientId(client), line: format!("set /price {value}"), via: None };
    let split = Command::Partition { groups: vec![[4, 5].map(ServerId).into(), [1, 2, 3].map(ServerId).into()] };
    let kill = Command::Kill { server: ServerId(1) };
    for (command, seconds) in
        [(write(0, 20), 1), (split, 0), (write(0, 30), 3), (write(1, 40), 1), (Command::HealAll, 5), (kill, 1)]
    {
        state.act(Action::Command(command));
        state.act(Action::Time(TimeAction::Skip(seconds)));
    }

    let run = state.recorded().unwrap();
    let mut editor = Editor::new(Box::new(Rc::new(Memory::default())), &mut state);
    editor.apply(Edit::OpenRun(run), &mut state);
    state.arrive();
    let mut draft = editor.draft.unwrap();
    let caption = Text { en: "All of it.".into(), zh: String::new() };
    draft.passages.push(DraftPassage {
        end: draft.recording.end,
        caption,
        view: "servers".into(),
        ..DraftPassage::default()
    });

    state.open_file_at_once(&export(&draft).unwrap());
    assert!(state.playback.leader().unwrap().tree.iter().any(|znode| znode.path == "/price" && znode.data == "10"));

    state.act(Action::Play);
    let mut told = Vec::new();
    while state.player().is_playing() {
        state.reduce(Action::Frame(0.1, 600));
        state.look();
        told.push(state.narrator().caption().text);
    }
    told.dedup();
    let told = told.join("\n");

    let actions = [
        "set /price 20",
        "/price=20 is committed",
        "4+5 has no majority",
        "set /price 30",
        "set /price 40",
        "All links",
        "/price=30 is discarded",
        "Server 1 is down",
    ];
    let mut rest = told.as_str();
    for action in actions {
        rest = rest.split_once(action).unwrap_or_else(|| panic!("{action} is not in {told}")).1;
    }
    assert!(!told.contains("/orders") && !told.contains("Fast forward"), "{told}");
}
