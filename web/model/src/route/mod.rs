//! Every address of the lab. [`Route::parse`] reads the part after `#`, and `Display` writes it.

pub mod deployments;
pub mod embed;
mod exam;
mod run;
#[cfg(test)]
mod tests;
mod writer;

pub use run::{FURTHEST, RunAddress, Settings, Source, TIMEOUT};

use crate::course::outline::Path;
use crate::course::page::Page;
use crate::exam::form::Form;
use deployments::LinkError;
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use std::fmt;
use zebu_core::explore::ExperimentSpec;
use zebu_core::sim::deployment::Deployment;

/// The most characters of an address that a message repeats.
const MAX_QUOTE_LENGTH: usize = 40;

/// What an address asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Route {
    Welcome,
    /// The article below the first screen, at the section or figure with this name, if any.
    Article(String),
    Run(Box<RunAddress>),
    /// A page of the course, with the text in its search field.
    Course(Page, String),
    /// An exam's situation, as it was typed.
    Exam(Form),
    Live,
    /// A run or a file that is too large for a link.
    Unsaved,
    Editor,
    Compare,
    /// The handout of the lesson with this name.
    Handout(String),
    /// At most two deployments.
    Explore(Vec<Deployment>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RouteError {
    /// This part can't be understood.
    Part(String),
    /// It belongs to Explore, which explains the mistake itself.
    Explore(LinkError),
}

impl Route {
    /// Reads the part of an address after `#`.
    ///
    /// # Errors
    /// The wrong part.
    pub fn parse(hash: &str) -> Result<Route, RouteError> {
        let hash = hash.strip_prefix('#').unwrap_or(hash);
        let (path, query) = hash.split_once('?').map_or((hash, None), |(path, query)| (path, Some(query)));
        let path = path.trim_matches('/');
        let (page, rest) = path.split_once('/').unwrap_or((path, ""));

        Ok(match (page, rest) {
            // Free mode has at least the question mark.
            ("", _) if query.is_none() => Route::Welcome,
            ("article", place) => Route::Article(place.into()),
            ("live", "") => Route::Live,
            ("unsaved", "") => Route::Unsaved,
            ("edit", "") => Route::Editor,
            ("exam", protocol) => Route::Exam(exam::read(protocol, query.unwrap_or_default())),
            ("compare", "") => Route::Compare,
            ("handout", rest) => Route::Handout(rest.split('/').next().unwrap_or_default().into()),
            ("explore", parts) => Route::Explore(deployments::read_all(parts).map_err(RouteError::Explore)?),
            ("course", name) => {
                let search =
                    options(query.unwrap_or_default()).filter_map(|option| option.strip_prefix("q=")).next_back();
                Route::Course(Page::named(name).ok_or_else(|| wrong(path))?, search.map_or_default(readable))
            }
            _ => RunAddress::parse(path, query.unwrap_or_default())?.into(),
        })
    }

    pub fn free() -> Route {
        RunAddress::new(Source::Free(Settings::default())).into()
    }

    /// The start of a lesson, perhaps on a path through the course.
    pub fn lesson(name: &str, path: Option<&Path>) -> Route {
        let start = RunAddress::new(Source::Lesson(name.into(), Settings::default()));
        RunAddress { path: path.map(|path| path.name.into()), ..start }.into()
    }

    pub fn saved(link: String) -> Route {
        RunAddress::new(Source::Saved { link, scenario: None }).into()
    }

    pub fn experiment(experiment: ExperimentSpec) -> Route {
        RunAddress::new(Source::Experiment(experiment)).into()
    }

    pub fn course(page: Page) -> Route {
        Route::Course(page, String::new())
    }

    /// Whether it can't be shown before all scenarios are loaded.
    pub fn needs_scenarios(&self) -> bool {
        match self {
            Route::Welcome | Route::Article(_) | Route::Exam(_) | Route::Live | Route::Explore(_) => false,
            Route::Run(run) => match &run.source {
                Source::Free(_) => false,
                Source::Lesson(name, _) => name != env!("ZEBU_FIRST_LESSON"),
                Source::Saved { .. } | Source::Experiment(..) | Source::Exercise(_) => true,
            },
            Route::Course(..) | Route::Unsaved | Route::Editor | Route::Compare | Route::Handout(_) => true,
        }
    }
}

impl From<RunAddress> for Route {
    fn from(run: RunAddress) -> Route {
        Route::Run(Box::new(run))
    }
}

impl fmt::Display for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Route::Welcome => f.write_str("#/"),
            Route::Article(place) => f.write_str(format!("#/article/{place}").trim_end_matches('/')),
            Route::Run(run) => run.fmt(f),
            Route::Course(page, search) => {
                f.write_str(format!("#/course/{}", page.name()).trim_end_matches('/'))?;
                if search.is_empty() { Ok(()) } else { write!(f, "?q={}", percent_encoded(search)) }
            }
            Route::Exam(form) => f.write_str(&exam::write(form)),
            Route::Live => f.write_str("#/live"),
            Route::Unsaved => f.write_str("#/unsaved"),
            Route::Editor => f.write_str("#/edit"),
            Route::Compare => f.write_str("#/compare"),
            Route::Handout(name) => write!(f, "#/handout/{name}"),
            Route::Explore(all) => {
                f.write_str("#/explore")?;
                all.iter().try_for_each(|deployment| write!(f, "/{}", deployments::write(deployment)))
            }
        }
    }
}

/// Each `key` or `key=value` after the question mark.
fn options(query: &str) -> impl DoubleEndedIterator<Item = &str> {
    query.split('&').filter(|option| !option.is_empty())
}

/// An error with the beginning of the wrong part.
fn wrong(part: &str) -> RouteError {
    RouteError::Part(match part.char_indices().nth(MAX_QUOTE_LENGTH) {
        Some((cut, _)) => format!("{}…", &part[..cut]),
        None => part.into(),
    })
}

/// Any text as the value of an option.
fn percent_encoded(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}

/// The name of a file in an address, as people write it: without `%20` and the like, if that gives a text.
pub fn readable(name: &str) -> String {
    match percent_decode_str(name).decode_utf8() {
        Ok(text) => text.into_owned(),
        Err(_) => name.to_owned(),
    }
}
