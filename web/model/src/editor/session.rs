//! The state of the editor, which it keeps in step with the run on the screen and with the storage.

use super::draft::{Draft, DraftField, words};
use super::edit::{DraftEdit, Edit};
use super::lesson_file::{self, ImportError};
use super::storage::{Drafts, Saved, Storage};
use crate::action::view_options::ViewAction;
use crate::action::{Action, Parts, TimeAction};
use crate::history::importance::{Importance, importance};
use crate::history::run_until::Goal;
use crate::lessons::storyboard::{Lesson, NamedView};
use crate::lessons::{scenario_file, scenarios};
use crate::settings::{free_setup, free_world};
use crate::state::MAX_EDITED_MOMENT;
use crate::state::State;
use crate::texts::Key;
use zebu_core::sim::WorldSpec;

/// The most changes that can be undone.
const MAX_UNDONE: usize = 100;

/// How many moves ahead an important event is looked for.
const LOOK_AHEAD: u64 = 2000;

#[derive(Debug, PartialEq)]
pub enum EditorScreen {
    Drafts(Vec<(u32, Option<Draft>)>),
    Writing,
    /// Asks whether the draft may become this one.
    Replacing(Box<Draft>),
    Preview,
    Sharing {
        file: String,
        link: Option<String>,
    },
}

pub struct Editor {
    drafts: Drafts,
    pub draft: Option<Draft>,
    pub screen: EditorScreen,
    /// The passage whose form is open; without one, it is that of the title.
    pub selected: Option<usize>,
    /// The key of a message, and what its `{what}` stands for.
    pub message: Option<(Key, String)>,
    pub saved: Saved,
    /// Earlier versions with their selections, oldest first.
    pub earlier: Vec<(Draft, Option<usize>)>,
    /// Keystrokes in one field are undone together.
    typing: Option<DraftField>,
}

impl Editor {
    /// Opens the draft that was open before a reload, or else the list of drafts.
    pub fn new(storage: Box<dyn Storage>, state: &mut State) -> Editor {
        let drafts = Drafts::new(storage);
        let mut editor = Editor {
            screen: EditorScreen::Drafts(drafts.list()),
            drafts,
            draft: None,
            selected: None,
            message: None,
            saved: Saved::Yes,
            earlier: Vec::new(),
            typing: None,
        };

        state.reduce(Action::Pause);
        if let Some(draft) = editor.drafts.resume() {
            editor.open(draft, state);
        }
        editor
    }

    pub fn apply(&mut self, edit: Edit, state: &mut State) {
        state.reduce(Action::Time(TimeAction::Stop));
        state.menu = None;
        self.message = None;

        match edit {
            Edit::ShowDrafts => self.screen = EditorScreen::Drafts(self.drafts.list()),
            Edit::Record(protocol, servers) => {
                self.drafts.close();
                self.open(Draft::new(free_setup(WorldSpec { servers, ..free_world(protocol) })), state);
            }
            Edit::CopyLesson(name) => match scenarios::lesson(&name) {
                Some(lesson) => self.import(&lesson, false, 0, state),
                None => self.tell(Key::EditorRefusedLesson),
            },
            Edit::OpenFile(text) => self.open_file(&text, 0, state),
            Edit::OpenRun(run) => self.open_file(&run.file, run.start, state),
            Edit::OpenDraft(number) => match self.drafts.open(number) {
                Some(draft) if draft.recording.has_earlier_rules => self.open_earlier(draft, state),
                Some(draft) => self.open(draft, state),
                None => self.tell(Key::EditorRefusedDraft),
            },
            Edit::DeleteDraft(number) => self.delete(number),
            Edit::Select(passage) => self.select(passage, state),
            Edit::Draft(change) => self.change(change, state),
            Edit::Replace => self.replace(state),
            Edit::Undo => self.undo(state),
            Edit::Preview => self.preview(state),
            Edit::Share => self.share(),
            Edit::Close => self.close(state),
        }
    }

    /// Applies an action of the lab, and records its commands. Returns whether the page has to be drawn.
    pub fn act(&mut self, action: Action, state: &mut State) -> bool {
        match (action, &self.screen) {
            (action @ (Action::Resize(..) | Action::Language(_)), _) => {
                return state.reduce(action);
            }
            // These would put another run or page in the place of the draft.
            (Action::Route(_) | Action::Scenario(_) | Action::Leave | Action::Search(..) | Action::Classroom, _) => {}
            (action, EditorScreen::Preview) => return state.reduce(action),
            (Action::Reset, EditorScreen::Writing) => self.select(None, state),
            (Action::Time(TimeAction::Undo), EditorScreen::Writing) => self.undo(state),
            (Action::NextWave, EditorScreen::Writing) => self.skip_ahead(state),
            (action, EditorScreen::Writing) => {
                if matches!(action, Action::Play | Action::Step | Action::SeekPlace(_)) {
                    self.message = None;
                }
                let has_changed = state.reduce(action);
                self.record_commands(state);
                return has_changed;
            }
            (Action::Open(None), _) => self.close(state),
            _ => {}
        }
        true
    }

    /// The caption of the passage that ends at the moment on the screen.
    pub fn caption(&self, state: &State) -> Option<&str> {
        let draft =
            self.draft.as_ref().filter(|_| self.screen != EditorScreen::Preview && !state.player().is_playing())?;
        let passage = draft.passages.iter().find(|passage| passage.end == state.timeline().moment())?;
        Some(words(&passage.caption, state.texts.lang)).filter(|caption| !caption.is_empty())
    }

    /// Whether there is a message about the last request, such as a refusal.
    pub fn has_message(&self) -> bool {
        self.message.is_some()
    }

    fn tell(&mut self, key: Key) {
        self.message = Some((key, String::new()));
    }

    /// Looks on a copy first, because a search in vain would fill the recording with minutes of heartbeats.
    fn skip_ahead(&mut self, state: &mut State) {
        let mut copy = state.timeline().driver().clone();
        let found = (1..=LOOK_AHEAD).find(|_| {
            copy.advance().is_some() && copy.trace().iter().any(|record| importance(&record.event) >= Importance::Turn)
        });

        let Some(moves) = found else { return self.tell(Key::EditorRefusedIdle) };
        self.message = None;
        state.reduce(Action::Time(TimeAction::Until(Goal::Moves(moves))));
    }

    fn open_file(&mut self, text: &str, start: u64, state: &mut State) {
        match scenario_file::open(text) {
            Ok((mut lesson, file)) => {
                self.message = scenario_file::warnings(&file, &state.texts).map(|what| (Key::FileWarning, what));
                lesson_file::restore_questions(&mut lesson.run, &file.json);
                let mut notes = lesson.run.steps().iter().filter_map(|step| step.note.as_ref());
                self.import(&lesson, notes.any(|note| note.en != note.zh), start, state);
            }
            Err(error) => self.message = Some((Key::FileRefused, error.describe(&state.texts))),
        }
    }

    /// The draft opens no earlier than at the moment `start`.
    fn import(&mut self, lesson: &Lesson, is_bilingual: bool, start: u64, state: &mut State) {
        match lesson_file::import(lesson) {
            Ok(draft) => {
                self.drafts.close();
                self.open(Draft { is_bilingual, start: draft.start.max(start), ..draft }, state);
            }
            Err(ImportError::Puzzle) => self.tell(Key::EditorRefusedPuzzle),
            Err(ImportError::TooLong) => self.tell(Key::EditorRefusedLongFile),
            Err(ImportError::Fails(step)) => self.message = Some((Key::EditorRefusedFails, step.to_string())),
        }
    }

    fn open(&mut self, draft: Draft, state: &mut State) {
        (self.draft, self.screen, self.earlier) = (Some(draft), EditorScreen::Writing, Vec::new());
        self.save();
        self.load(state);
        self.select(None, state);

        // A recording without captions would look empty at its start.
        if let Some(draft) = self.draft.as_ref().filter(|draft| draft.passages.is_empty()) {
            state.reduce(Action::Seek(draft.recording.end.max(draft.first_moment())));
        }
    }

    fn open_earlier(&mut self, mut draft: Draft, state: &mut State) {
        let impossible = lesson_file::refit(&mut draft);
        self.open(draft, state);

        let key = if impossible.is_empty() { Key::FileEarlierRules } else { Key::ShareImpossible };
        self.message = Some((key, zebu_scenario_file::list_actions(&impossible)));
    }

    fn delete(&mut self, number: u32) {
        if self.drafts.delete(number) {
            (self.draft, self.saved) = (None, Saved::Yes);
        }

        // Now there may be room for the open one.
        if self.saved == Saved::No {
            self.save();
        }
        self.screen = EditorScreen::Drafts(self.drafts.list());
    }

    fn save(&mut self) {
        let Some(draft) = &self.draft else { return };
        self.saved = match (self.drafts.save(draft), self.saved) {
            // The news must outlast the next keystroke.
            (Saved::Yes, Saved::AsCopy) if !self.earlier.is_empty() => Saved::AsCopy,
            (saved, _) => saved,
        };
    }

    fn load(&self, state: &mut State) {
        if let Some(Draft { recording, .. }) = &self.draft {
            state.load_recording(recording.script(), recording.end);
        }
    }

    fn select(&mut self, index: Option<usize>, state: &mut State) {
        let Some(draft) = &self.draft else { return };
        let passage = index.and_then(|index| draft.passages.get(index));
        (self.selected, self.typing) = (passage.and(index), None);

        let shown = passage.or(draft.passages.first());
        let view = shown.and_then(|passage| NamedView::parse(&passage.view)).unwrap_or_default();
        view.open(&mut state.view_options);
        state.view_options.parts = shown.map_or(Parts::ALL, |passage| passage.parts);
        state.menu = None;
        state.reduce(Action::Seek(passage.map_or(draft.first_moment(), |passage| passage.end)));
    }

    fn change(&mut self, change: DraftEdit, state: &mut State) {
        let Some(mut draft) = self.draft.clone() else { return };
        let now = state.timeline().moment();
        let mut typing = None;
        match change {
            DraftEdit::StartHere | DraftEdit::AddPassage(_) | DraftEdit::EndHere if now > MAX_EDITED_MOMENT => {
                return self.tell(Key::EditorRefusedLong);
            }
            DraftEdit::StartHere => self.tell(Key::EditorMovedStart),
            DraftEdit::Type(field, ..) => typing = Some(field),
            DraftEdit::View(view) => view.open(&mut state.view_options),
            DraftEdit::Parts(parts) => state.view_options.choose(ViewAction::Parts(parts)),
            _ => {}
        }

        draft.recording.end = draft.recording.end.max(now.min(MAX_EDITED_MOMENT));
        match change.apply(&mut draft, self.selected, now) {
            Ok(selected) => {
                self.commit(draft, typing);
                self.selected = selected;
            }
            Err(reason) => self.tell(reason),
        }
    }

    fn commit(&mut self, draft: Draft, typing: Option<DraftField>) {
        let before = self.draft.replace(draft).filter(|_| typing.is_none() || typing != self.typing);
        self.earlier.extend(before.map(|before| (before, self.selected)));
        if self.earlier.len() > MAX_UNDONE {
            self.earlier.remove(0);
        }

        self.typing = typing;
        self.save();
    }

    /// Moves the commands that were just given from the timeline into the draft.
    fn record_commands(&mut self, state: &mut State) {
        let given = state.timeline().commands();
        let (Some(&(now, _)), Some(old)) = (given.first(), &self.draft) else { return };
        if now > MAX_EDITED_MOMENT {
            self.load(state);
            return self.tell(Key::EditorRefusedLong);
        }

        let mut draft = old.clone();
        let removes = draft.recording.continue_with(now, given);
        draft.passages.truncate(old.ended_at(now));
        draft.start = draft.start.min(now);

        if removes || draft.passages.len() < old.passages.len() {
            self.load(state);
            state.reduce(Action::Seek(now));
            self.screen = EditorScreen::Replacing(Box::new(draft));
        } else {
            state.replace_recording(draft.recording.script(), draft.recording.end);
            self.message = None;
            self.commit(draft, None);
        }
    }

    fn replace(&mut self, state: &mut State) {
        if let EditorScreen::Replacing(draft) = std::mem::replace(&mut self.screen, EditorScreen::Writing) {
            let last = draft.passages.len().checked_sub(1);
            self.commit(*draft, None);
            self.selected = last;
            self.load(state);
        }
    }

    fn undo(&mut self, state: &mut State) {
        let Some((draft, selected)) = self.earlier.pop() else { return };
        let is_same_run = self.draft.as_ref().is_some_and(|now| now.recording.actions == draft.recording.actions);
        (self.draft, self.selected, self.typing) = (Some(draft), selected, None);

        self.save();
        if !is_same_run {
            self.load(state);
        }
    }

    fn file(&mut self) -> Option<String> {
        let written = lesson_file::export(self.draft.as_ref()?);
        written.inspect_err(|error| self.message = Some((Key::EditorRefusedExport, error.to_string()))).ok()
    }

    fn preview(&mut self, state: &mut State) {
        if let Some((gap, passage)) = self.draft.as_ref().and_then(Draft::first_gap) {
            (self.screen, self.selected, self.typing) = (EditorScreen::Writing, passage, None);
            return self.tell(gap);
        }
        if let Some(file) = self.file() {
            state.open_file_at_once(&file);
            self.screen = EditorScreen::Preview;
        }
    }

    /// An unfinished draft gets no link, but a file: that may be the only way to keep it.
    fn share(&mut self) {
        let Some(file) = self.file() else { return };
        let is_finished = self.draft.as_ref().and_then(Draft::first_gap).is_none();
        self.screen = EditorScreen::Sharing { link: is_finished.then(|| lesson_file::link(&file)).flatten(), file };
    }

    fn close(&mut self, state: &mut State) {
        if self.draft.is_some() && std::mem::replace(&mut self.screen, EditorScreen::Writing) == EditorScreen::Preview {
            self.load(state);
            self.select(self.selected, state);
        }
    }
}
