//! The pages of the course.

use crate::course::outline::{CHAPTERS, Chapter, Path};

/// What the course shows while nothing is searched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Page {
    Overview,
    /// The overview, with the focus in the search field.
    Search,
    Chapter(&'static Chapter),
    Path(&'static Path),
}

impl Page {
    pub fn name(self) -> &'static str {
        match self {
            Page::Overview => "",
            Page::Search => "search",
            Page::Chapter(chapter) => chapter.main.name,
            Page::Path(path) => path.name,
        }
    }

    pub fn address(self) -> String {
        format!("#/course/{}", self.name()).trim_end_matches('/').into()
    }

    /// The page that an address asks for.
    pub fn at(hash: &str) -> Option<Page> {
        let rest = hash.split('?').next()?.trim_end_matches('/').strip_prefix("#/course")?;
        if rest.is_empty() {
            return Some(Page::Overview);
        }

        let name = rest.strip_prefix('/')?;
        let mut pages = CHAPTERS.iter().map(Page::Chapter).chain([Page::Search]);
        pages.find(|page| page.name() == name).or(Path::named(name).map(Page::Path))
    }
}

/// The address of a lesson's start.
pub fn lesson_address(lesson: &str, path: Option<&Path>) -> String {
    match path {
        Some(path) => format!("#/s/{lesson}?path={}", path.name),
        None => format!("#/s/{lesson}"),
    }
}
