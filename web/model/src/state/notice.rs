//! Messages to the viewer. One that states a condition has a subject, and ends when that changes.

use crate::history::playback::pace::reading;
use crate::lessons::storyboard::ShowError;
use crate::state::error_texts;
use crate::texts::{Key, Texts};
use zebu_core::id::ServerId;
use zebu_core::scenario::RunAction;
use zebu_core::sim::CommandError;
use zebu_core::sim::command::Command;
use zebu_core::sim::timed_fault::{FaultChange, TimedFaultError};
use zebu_core::sim::view::MembersView;

/// Notices that only confirm what somebody has done. They disappear; errors stay while they are true.
const CONFIRMATIONS: [Key; 5] =
    [Key::TimeTravelMarked, Key::TimeTravelUndone, Key::TimeTravelUndoNothing, Key::TimeTravelRests, Key::FilmSaved];

/// Notices about a link or a file that could not be opened.
const UNOPENED_LINKS: [Key; 8] = [
    Key::ErrorLink,
    Key::ErrorScenario,
    Key::ShareVersion,
    Key::ShareBroken,
    Key::ShareToomuchBookmarks,
    Key::ShareToomuchCharacters,
    Key::ShareToomuchCommands,
    Key::ShareToomuchMoments,
];

/// What a notice states something about.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum NoticeSubject {
    /// The moment at which the run stands.
    Moment,
    /// How far the run has been computed.
    Frontier,
    Members,
    Bookmarks,
    /// What was typed into the open dialog.
    Form,
    /// Whether real servers take commands.
    RealControls,
    /// What the real servers have reported about their ensemble.
    RealEnsemble,
    /// Why this command is refused.
    Command(Command),
    /// Why this change of the timed faults is refused.
    Fault(FaultChange),
}

impl NoticeSubject {
    /// `None` for what stays true: a mistake in a text, a link or a file, or something that has happened.
    fn of(key: Key) -> Option<NoticeSubject> {
        SUBJECTS.iter().find(|(keys, _)| keys.contains(&key)).map(|(_, subject)| subject.clone())
    }
}

/// The notices that always have the same subject.
pub(super) static SUBJECTS: [(&[Key], NoticeSubject); 7] = [
    (
        &[
            Key::WaveNothing,
            Key::FollowNothing,
            Key::FollowNoThread,
            Key::FollowEnd,
            Key::TimeTravelRests,
            Key::TimeTravelToofar,
            Key::TimeTravelUndone,
            Key::TimeTravelUndoNothing,
            Key::RoomFull,
            Key::ShareDiffers,
            Key::EditorRefusedLongFile,
        ],
        NoticeSubject::Moment,
    ),
    (&[Key::TimedPartlyComputed], NoticeSubject::Frontier),
    (&[Key::MembersSame, Key::ErrorGroups, Key::ErrorNoSuchServer], NoticeSubject::Members),
    (&[Key::TimeTravelMarked, Key::TimeTravelMarksFull], NoticeSubject::Bookmarks),
    (&[Key::ErrorNumber], NoticeSubject::Form),
    (&[Key::LivePast, Key::LiveOnlyWatch], NoticeSubject::RealControls),
    (&[Key::LiveExploreNoMembers, Key::LiveWhatifFailed], NoticeSubject::RealEnsemble),
];

/// How a [`NoticeSubject`] stands.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum NoticeFact {
    Place { branch: u32, moment: u64, frontier: u64, commands: usize },
    Frontier { branch: u32, frontier: u64 },
    Members(Vec<ServerId>, Option<MembersView>),
    Bookmarks(usize),
    HasDialog(bool),
    RealControls { are_offered: bool, is_present: bool },
    RealEnsemble { has_members: bool, has_state: bool },
    Refusal(Option<Key>),
    FaultRefusal(Option<TimedFaultError>),
}

/// A message to the viewer, such as an error.
#[derive(Clone, Debug, PartialEq)]
pub struct Notice {
    key: Key,
    values: Vec<(&'static str, String)>,
    subject: Option<Box<NoticeSubject>>,
    /// How its subject stood when it was first shown.
    fact: Option<Box<NoticeFact>>,
}

impl Notice {
    pub(super) fn new(key: Key) -> Notice {
        Notice { key, values: Vec::new(), subject: NoticeSubject::of(key).map(Box::new), fact: None }
    }

    /// That a saved run goes differently now: with the actions that it has lost, or else in the words of `key`.
    pub(super) fn of_changed_run(key: Key, impossible: &[RunAction]) -> Notice {
        if impossible.is_empty() {
            return Notice::new(key);
        }
        Notice::new(Key::ShareImpossible).with("what", zebu_scenario_file::list_actions(impossible))
    }

    pub(super) fn about(self, subject: NoticeSubject) -> Notice {
        Notice { subject: Some(Box::new(subject)), ..self }
    }

    pub(super) fn key(&self) -> Key {
        self.key
    }

    pub(super) fn subject(&self) -> Option<&NoticeSubject> {
        self.subject.as_deref()
    }

    pub(super) fn has_fact(&self) -> bool {
        self.fact.is_some()
    }

    /// Returns whether it is still true. The first fact is the one that it states.
    pub(super) fn observe(&mut self, fact: NoticeFact) -> bool {
        if let Some(stated) = &self.fact {
            return **stated == fact;
        }
        self.fact = Some(Box::new(fact));
        true
    }

    /// Fills a placeholder of the text.
    pub(super) fn with(mut self, name: &'static str, value: impl ToString) -> Notice {
        self.values.push((name, value.to_string()));
        self
    }

    /// In the reader's language.
    pub fn text(&self, t: &Texts) -> String {
        let values: Vec<(&str, &dyn std::fmt::Display)> =
            self.values.iter().map(|(n, v)| (*n, v as &dyn std::fmt::Display)).collect();
        t.fill(self.key, &values)
    }

    /// Whether a link could not be opened: then there are lessons to go on with.
    pub fn offers_lessons(&self) -> bool {
        UNOPENED_LINKS.contains(&self.key)
    }

    /// Seconds after which it disappears, if it does.
    pub fn seconds(&self, t: &Texts) -> Option<f64> {
        CONFIRMATIONS.contains(&self.key).then(|| reading([self.text(t).as_str()]) * 2.0)
    }
}

impl From<CommandError> for Notice {
    fn from(error: CommandError) -> Notice {
        Notice::new(error_texts::text_key(&error)).with("what", error)
    }
}

impl From<ShowError> for Notice {
    fn from(error: ShowError) -> Notice {
        Notice { values: error.values, ..Notice::new(error.key) }
    }
}
