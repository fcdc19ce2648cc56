//! What a teacher can do in the editor, and how it changes a draft.

use super::draft::{Draft, DraftField, DraftPassage, NO_ANSWER};
use crate::action::Parts;
use crate::lessons::storyboard::NamedView;
use crate::state::RecordedRun;
use crate::texts::{Key, Lang};
use serde_json::Value;
use zebu_core::scenario::{Question, Text};
use zebu_core::sim::spec::Protocol;

#[derive(Clone, Debug, PartialEq)]
pub enum Edit {
    ShowDrafts,
    /// A new draft with so many servers.
    Record(Protocol, u32),
    CopyLesson(String),
    OpenFile(String),
    /// Makes a draft of the run that was on the stage.
    OpenRun(RecordedRun),
    OpenDraft(u32),
    DeleteDraft(u32),
    /// Goes to a passage, or to the start of the lesson.
    Select(Option<usize>),
    Draft(DraftEdit),
    /// Agrees that a command replaces what was recorded after it.
    Replace,
    Undo,
    Preview,
    Share,
    /// Back to writing.
    Close,
}

/// A change of the draft, or of its selected passage. "Here" is the moment on the screen.
#[derive(Clone, Debug, PartialEq)]
pub enum DraftEdit {
    /// Sets a text in one language, or in both.
    Type(DraftField, Option<Lang>, String),
    ToggleLanguages,
    StartHere,
    AddPassage(NamedView),
    EndHere,
    DeletePassage,
    View(NamedView),
    Parts(Parts),
    RemoveHighlight,
    RemoveTextbook,
    AddQuestion,
    DeleteQuestion,
    AddChoice,
    DeleteChoice(usize),
    Answer(usize),
}

impl DraftEdit {
    /// Returns the passage to select, or the key of the reason why `now` is not the moment for it.
    pub(crate) fn apply(self, draft: &mut Draft, selected: Option<usize>, now: u64) -> Result<Option<usize>, Key> {
        match (self, selected.filter(|index| *index < draft.passages.len())) {
            (DraftEdit::Type(field, lang, typed), _) => match (draft.text_mut(field, selected), lang) {
                (Some(text), Some(Lang::En)) => text.en = typed,
                (Some(text), Some(Lang::Zh)) => text.zh = typed,
                (Some(text), None) => *text = Text { en: typed.clone(), zh: typed },
                (None, _) => {}
            },
            (DraftEdit::ToggleLanguages, _) => draft.is_bilingual = !draft.is_bilingual,
            (DraftEdit::StartHere, _) if draft.ended_at(now) > 0 => return Err(Key::EditorRefusedStart),
            (DraftEdit::StartHere, _) => draft.start = now,
            (DraftEdit::AddPassage(view), _) => return add_passage(draft, view, now).map(Some),
            (DraftEdit::EndHere, Some(index)) if !draft.may_end(index, now) => return Err(Key::EditorRefusedEnd),
            (DraftEdit::EndHere, Some(index)) => draft.passages[index].end = now,
            (DraftEdit::DeletePassage, Some(index)) => {
                draft.passages.remove(index);
                return Ok(index.checked_sub(1));
            }
            (change, Some(index)) => change.apply_to_passage(&mut draft.passages[index]),
            (_, None) => {}
        }
        Ok(selected)
    }

    fn apply_to_passage(self, passage: &mut DraftPassage) {
        match (self, &mut passage.question) {
            (DraftEdit::View(view), _) => passage.view = view.name().into(),
            (DraftEdit::Parts(parts), _) => passage.parts = parts,
            (DraftEdit::RemoveHighlight, _) => passage.highlight = Value::Null,
            (DraftEdit::RemoveTextbook, _) => passage.textbook = None,
            (DraftEdit::AddQuestion, None) => {
                let (question, because, choices) = (Text::default(), Text::default(), vec![Text::default(); 2]);
                passage.question = Some(Question { question, choices, answer: NO_ANSWER, because });
            }
            (DraftEdit::DeleteQuestion, question) => *question = None,
            (DraftEdit::AddChoice, Some(question)) => question.choices.push(Text::default()),
            (DraftEdit::DeleteChoice(index), Some(question)) if index < question.choices.len() => {
                let is_kept = question.answer != index && question.answer < question.choices.len();
                question.answer =
                    if is_kept { question.answer - usize::from(index < question.answer) } else { NO_ANSWER };
                question.choices.remove(index);
            }
            (DraftEdit::Answer(index), Some(question)) => question.answer = index,
            _ => {}
        }
    }
}

fn add_passage(draft: &mut Draft, view: NamedView, end: u64) -> Result<usize, Key> {
    if end <= draft.first_moment() {
        return Err(Key::EditorRefusedEarly);
    }
    if draft.passages.iter().any(|passage| passage.end == end) {
        return Err(Key::EditorRefusedTaken);
    }

    let index = draft.ended_at(end);
    let parts = draft.passages[..index].last().map_or(Parts::ALL, |before| before.parts);
    draft.passages.insert(index, DraftPassage { end, parts, view: view.name().into(), ..DraftPassage::default() });
    Ok(index)
}
