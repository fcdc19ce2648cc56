//! The picture of each passage of a lesson: `"show"` in a scenario file. It doesn't change the run, so the core's
//! [`Scenario`] leaves it out, and the lab reads it from the same JSON.

use crate::action::{Highlight, View};
use crate::texts::Key;
use serde_json::Value;
use zebu_core::edition::Edition;
use zebu_core::id::{Epoch, ServerId, Zxid};
use zebu_core::scenario::{Extras, Player, Scenario};
use zebu_core::sim::WorldSpec;
use zebu_core::sim::command::ClientId;
use zebu_core::tree::path;

/// The most characters of a file that a message repeats.
const LONGEST_QUOTE: usize = 40;

/// A scenario with its pictures.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lesson {
    pub scenario: Scenario,
    pub extras: Extras,
    pub storyboard: Storyboard,
}

impl Lesson {
    /// Its run, at the beginning.
    pub fn player(&self) -> Player {
        Player::with_extras(self.scenario.clone(), self.extras.clone())
    }

    /// The same lesson with the rules of another edition.
    #[must_use]
    pub fn in_edition(self, edition: Edition) -> Lesson {
        Lesson { extras: self.extras.in_edition(edition), ..self }
    }
}

/// The pictures of all passages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Storyboard {
    /// What is shown before the first passage.
    opening: Option<Show>,
    passages: Vec<Show>,
    /// Each `"show"` as the file has it, with the index of its step.
    written: Vec<(usize, Value)>,
}

/// The picture of one passage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Show {
    pub view: View,
    pub highlight: Highlight,
}

/// What is wrong with a `"show"`, as a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShowError {
    /// The key of the text.
    pub key: Key,
    /// What the text's placeholders stand for.
    pub values: Vec<(&'static str, String)>,
}

impl Storyboard {
    /// Reads the pictures from the JSON that `scenario` was read from.
    ///
    /// # Errors
    /// The first wrong `"show"`.
    pub fn read(scenario: &Scenario, extras: &Extras, json: &Value) -> Result<Storyboard, ShowError> {
        let mut storyboard = Storyboard::default();
        for (index, step) in scenario.steps.iter().enumerate() {
            let view =
                storyboard.passages.last().or(storyboard.opening.as_ref()).map_or(View::Servers, |before| before.view);
            let mut show = Show { view, highlight: Highlight::default() };

            let written = json.get("steps").and_then(|steps| steps.get(index)?.get("show"));
            let written = written.filter(|written| !written.is_null());
            if let Some(written) = written {
                let result = if step.note.is_some() || index == 0 {
                    show.read(written, &scenario.world, extras)
                } else {
                    Err(ShowError::new(Key::StoryboardNoPassage, written))
                };
                result.map_err(|error| error.with("step", (index + 1).to_string()))?;
                storyboard.written.push((index, written.clone()));
            }

            if step.note.is_some() {
                storyboard.passages.push(show);
            } else if written.is_some() {
                storyboard.opening = Some(show);
            }
        }

        // Without the first passage's highlight, which could give the answer to its question away.
        let first = storyboard.passages.first().map(|first| Show { view: first.view, highlight: Highlight::default() });
        storyboard.opening = storyboard.opening.or(first);
        Ok(storyboard)
    }

    /// Adds the pictures to the JSON of their scenario.
    pub fn write(&self, json: &mut Value) {
        for (index, show) in &self.written {
            if let Some(Value::Object(step)) = json.get_mut("steps").and_then(|steps| steps.get_mut(index)) {
                step.insert("show".into(), show.clone());
            }
        }
    }

    /// The `"show"` of the step with this index, as the file has it.
    pub fn written_at(&self, step: usize) -> Option<&Value> {
        self.written.iter().find(|(index, _)| *index == step).map(|(_, show)| show)
    }

    /// The picture of a passage, counted from 1, or the opening for 0. A file without any `"show"` leaves the choice to
    /// the user.
    pub fn passage(&self, number: usize) -> Option<&Show> {
        self.opening.iter().chain(&self.passages).nth(number).filter(|_| !self.written.is_empty())
    }
}

impl Show {
    fn read(&mut self, written: &Value, world: &WorldSpec, extras: &Extras) -> Result<(), ShowError> {
        let wrong_form = |found: &Value| ShowError::new(Key::StoryboardWrongForm, found);
        for (field, value) in written.as_object().ok_or_else(|| wrong_form(written))? {
            match field.as_str() {
                "view" => self.view = read_view(value, world)?,
                "highlight" => {
                    for thing in value.as_array().ok_or_else(|| wrong_form(value))? {
                        let added = thing.as_str().and_then(|name| add(&mut self.highlight, name, world, extras));
                        added.ok_or_else(|| ShowError::new(Key::StoryboardWrongHighlight, thing))?;
                    }
                }
                unknown => return Err(wrong_form(&unknown.into())),
            }
        }
        Ok(())
    }
}

impl ShowError {
    fn new(key: Key, found: &Value) -> ShowError {
        ShowError { key, values: vec![("found", found.to_string().chars().take(LONGEST_QUOTE).collect())] }
    }

    fn with(mut self, name: &'static str, value: String) -> ShowError {
        self.values.push((name, value));
        self
    }
}

/// The view that has this name in a file.
pub fn view_named(name: &str) -> Option<View> {
    views_of_files().find(|view| view.name() == name)
}

fn views_of_files() -> impl Iterator<Item = View> {
    View::ALL.into_iter().chain([View::Seat])
}

fn read_view(name: &Value, world: &WorldSpec) -> Result<View, ShowError> {
    let views = || views_of_files().filter(|view| view.suits(world.protocol));
    views().find(|view| name.as_str() == Some(view.name())).ok_or_else(|| {
        let names: Vec<&str> = views().map(View::name).collect();
        ShowError::new(Key::StoryboardWrongView, name).with("views", names.join(", "))
    })
}

/// Adds what `name` stands for; `None` if it is no name.
fn add(highlight: &mut Highlight, name: &str, world: &WorldSpec, extras: &Extras) -> Option<()> {
    if name.starts_with('/') {
        path::validate(name).ok()?;
        highlight.znodes.push(name.into());
    } else if let Some((epoch, counter)) = name.split_once(':') {
        let epoch: u32 = epoch.parse().ok()?;
        highlight.zxids.push(Zxid::new(Epoch(epoch.into()), counter.parse().ok()?));
    } else if let [letter @ b'A'..=b'Z'] = name.as_bytes() {
        highlight.clients.push(ClientId(u32::from(letter - b'A')));
    } else if let Some(deployment) = extras.deployment() {
        highlight.servers.push(deployment.server(ServerId(name.parse().ok()?))?.id);
    } else {
        // With reconfiguration, more servers can join during the run.
        let last = if world.reconfig { u32::MAX } else { world.servers.saturating_add(world.observers) };
        let id: u32 = name.parse().ok().filter(|id| (1..=last).contains(id))?;
        highlight.servers.push(ServerId(id.into()));
    }
    Some(())
}
