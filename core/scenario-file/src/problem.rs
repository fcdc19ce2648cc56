//! A mistake in a file, its place, and its message.

use crate::outline;
use crate::phrase::Phrase;
use zebu_core::sim::deployment::DeploymentError;
use zebu_core::sim::initial_state::InitialStateError;

/// The most characters of a file that a message repeats.
const MAX_QUOTE_LENGTH: usize = 120;

/// What is wrong.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mistake {
    /// The file has no text.
    Empty,
    /// It is larger than the lab allows.
    TooLarge,
    /// It is neither UTF-8 nor UTF-16.
    Encoding,
    /// It was copied together with the Markdown around it.
    Fence,
    /// It is a saved run.
    SavedRun,
    /// It ends in the middle.
    CutOff,
    /// It is not JSON near this text.
    Syntax(String),
    /// This field is needed.
    Missing(String),
    /// An object has a field twice.
    Repeated,
    /// No field or value has this name.
    Unknown(Name),
    /// No field has this name, and the file runs without it.
    Ignored(Name),
    /// A fault waits for a kind of message that doesn't exist.
    NeverMatches(Name),
    /// A condition names a kind of message or an invariant that doesn't exist, so it proves nothing.
    Uncheckable(Name),
    /// A value has another form than the one that this phrase asks for.
    Form(Phrase),
    /// A number is not between these two.
    Range(u64, u64),
    /// The answer is not one of so many choices.
    Answer(usize),
    /// A question is on a step that begins no passage.
    NoPassage,
    /// The deployment can't be simulated.
    Deployment(DeploymentError),
    /// A run can't begin with this content on its disks.
    InitialState(InitialStateError),
    /// The deployment decides this setting of the world.
    Overridden,
    /// It counts the events of the rules of 0.1.0.
    EarlierRules,
    /// Its run has changed, so these actions are never possible.
    Impossible(String),
    /// The events that it counts have changed, so its steps were placed by their anchors.
    Relocated,
}

/// A wrong name, and the right ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Name {
    found: String,
    known: Vec<String>,
}

/// A mistake and its place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// What is wrong.
    pub mistake: Mistake,
    line: Option<usize>,
    path: String,
}

impl Problem {
    /// A mistake of the whole file.
    pub fn of_file(mistake: Mistake) -> Problem {
        Problem { mistake, line: None, path: String::new() }
    }

    /// A mistake in the part of `text` with this JSON pointer.
    pub fn at(text: &str, path: &str, mistake: Mistake) -> Problem {
        Problem { mistake, line: outline::line_of(text, path), path: path.into() }
    }

    /// The JSON pointer of the wrong part.
    pub fn path(&self) -> &str {
        &self.path
    }

    pub(crate) fn in_line(line: usize, mistake: Mistake) -> Problem {
        Problem { line: Some(line), ..Problem::of_file(mistake) }
    }

    /// The place, the mistake and the remedy. `texts` has the reader's language.
    pub fn describe(&self, texts: &dyn Fn(Phrase) -> String) -> String {
        let say = |phrase, value: &str| texts(phrase).replace("{value}", value);
        let (place, message) = (self.place(&say), self.mistake.describe(&say));
        if place.is_empty() { message } else { say(Phrase::Place, &place) + &message }
    }

    fn place(&self, say: Say<'_>) -> String {
        let names: Vec<&str> = self.path.split('/').skip(1).collect();
        let (step, fields) = match names.as_slice() {
            ["steps", index, fields @ ..] => (index.parse::<usize>().ok(), fields),
            fields => (None, fields),
        };

        let mut parts = Vec::new();
        parts.extend(self.line.map(|line| say(Phrase::Line, &line.to_string())));
        parts.extend(step.map(|index| say(Phrase::Step, &index.saturating_add(1).to_string())));
        parts.extend((!fields.is_empty()).then(|| quote(&fields.join("."))));
        parts.join(&say(Phrase::Comma, ""))
    }
}

/// Makes a phrase, with a value for its placeholder.
type Say<'a> = &'a dyn Fn(Phrase, &str) -> String;

impl Mistake {
    fn describe(&self, say: Say<'_>) -> String {
        match self {
            Mistake::Relocated => say(Phrase::Relocated, ""),
            Mistake::Empty => say(Phrase::Empty, ""),
            Mistake::TooLarge => say(Phrase::TooLarge, ""),
            Mistake::Encoding => say(Phrase::Encoding, ""),
            Mistake::Fence => say(Phrase::Fence, ""),
            Mistake::SavedRun => say(Phrase::SavedRun, ""),
            Mistake::CutOff => say(Phrase::CutOff, ""),
            Mistake::Syntax(near) => say(Phrase::Syntax, &quote(near)),
            Mistake::Missing(field) => say(Phrase::Missing, field),
            Mistake::Repeated => say(Phrase::Repeated, ""),
            Mistake::Unknown(name) => name.describe(Phrase::Unknown, say),
            Mistake::Ignored(name) => name.describe(Phrase::Ignored, say),
            Mistake::NeverMatches(name) => name.describe(Phrase::NeverMatches, say),
            Mistake::Uncheckable(name) => name.describe(Phrase::Uncheckable, say),
            Mistake::Form(form) => say(*form, ""),
            Mistake::Range(low, high) => say(Phrase::Range, &format!("{low}–{high}")),
            Mistake::Answer(0) => say(Phrase::NoChoices, ""),
            Mistake::Answer(choices) => say(Phrase::Answer, &(choices - 1).to_string()),
            Mistake::Deployment(error) => say(Phrase::Deployment, &quote(&error.to_string())),
            Mistake::InitialState(error) => say(Phrase::InitialState, &quote(&error.to_string())),
            Mistake::Overridden => say(Phrase::Overridden, ""),
            Mistake::EarlierRules => say(Phrase::EarlierRules, ""),
            Mistake::Impossible(actions) => say(Phrase::Impossible, actions),
            Mistake::NoPassage => say(Phrase::NoPassage, ""),
        }
    }
}

impl Name {
    pub(crate) fn new(found: &str, known: &[&str]) -> Name {
        Name { found: quote(found), known: known.iter().map(|name| (*name).to_owned()).collect() }
    }

    fn describe(&self, phrase: Phrase, say: Say<'_>) -> String {
        let found = self.found.to_ascii_lowercase();
        let distance = |name: &&String| strsim::osa_distance(&found, &name.to_ascii_lowercase());
        let nearest = self.known.iter().min_by_key(distance);

        let remedy = match nearest.filter(|name| distance(name) <= (name.len() / 3).min(2)) {
            Some(name) => say(Phrase::DidYouMean, name),
            None => say(Phrase::UseOneOf, &self.known.join(", ")),
        };
        say(phrase, &self.found) + &remedy
    }
}

/// Without control characters, which a terminal would act on.
fn quote(text: &str) -> String {
    text.chars().filter(|character| !character.is_control()).take(MAX_QUOTE_LENGTH).collect()
}
