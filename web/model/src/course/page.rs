//! The pages of the course.

use crate::course::outline::{CHAPTERS, Chapter, Path};
use crate::texts::Key;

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
            Page::Chapter(chapter) => chapter.name,
            Page::Path(path) => path.name,
        }
    }

    pub fn title(self) -> Key {
        match self {
            Page::Overview | Page::Search => Key::CourseTitle,
            Page::Chapter(chapter) => chapter.main.title,
            Page::Path(path) => path.title,
        }
    }

    /// The reverse of [`Page::name`].
    pub fn named(name: &str) -> Option<Page> {
        let mut pages = CHAPTERS.iter().map(Page::Chapter).chain([Page::Overview, Page::Search]);
        pages.find(|page| page.name() == name).or(Path::named(name).map(Page::Path))
    }
}
