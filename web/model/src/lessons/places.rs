//! What the course leads to besides lessons: the article, exercises, paths and the tools for teachers.

use crate::course::exercise::{Exercise, ExerciseSubject};
use crate::course::outline::{BEYOND, PATHS, Path};
use crate::course::page::Page;
use crate::exam::form::Form;
use crate::lessons::search::Index;
use crate::route::{Route, RunAddress, Source};
use crate::texts::{Key, Lang, Texts};

/// Names of places, and words that find them besides those on their cards.
const OTHER_WORDS: [(&str, &str); 4] = [
    ("90-minutes exam editor", "tools for teachers 教师用的工具 老师"),
    ("90-minutes", "handout 讲义"),
    ("one-write one-election one-recovery exam", "homework 作业"),
    ("more", "more lessons 更多的课"),
];

/// A page of the lab, as the course names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// The search finds it by this word too.
    pub name: &'static str,
    pub title: Key,
    pub about: Key,
    pub route: Route,
}

impl Place {
    /// The beginning of the course.
    pub fn article() -> Place {
        let route = Route::Article(String::new());
        Place { name: "article", title: Key::ArticleRead, about: Key::CourseAboutArticle, route }
    }

    /// The same crash with six protocols.
    pub fn comparison() -> Place {
        Place { name: "compare", title: Key::CompareTitle, about: Key::CourseAboutCompare, route: Route::Compare }
    }

    fn exercise(subject: ExerciseSubject) -> Place {
        let route = RunAddress::new(Source::Exercise(Exercise::first(subject))).into();
        Place { name: subject.lesson(), title: subject.title(), about: Key::CourseAboutExercise, route }
    }

    fn path(path: &'static Path) -> Place {
        Place { name: path.name, title: path.title, about: path.about, route: Route::course(Page::Path(path)) }
    }

    fn words(&self, texts: &Texts) -> String {
        let mut heading = format!(" {} {}", self.name, texts.t(self.title));
        for (names, words) in OTHER_WORDS {
            if names.split(' ').any(|name| name == self.name) {
                heading.extend([" ", words]);
            }
        }

        // The description of a path lists its topics. Who searches for one of them wants its lessons.
        if matches!(self.route, Route::Course(..)) {
            return heading;
        }
        format!("{heading} {}", texts.t(self.about))
    }
}

fn all() -> Vec<Place> {
    let mut places = vec![Place::article(), Place::comparison()];
    places.extend(ExerciseSubject::ALL.map(Place::exercise));
    places.extend(PATHS.iter().chain([&BEYOND]).map(Place::path));
    places.extend([
        Place { name: "exam", title: Key::ExamTitle, about: Key::CourseAboutExam, route: Route::Exam(Form::default()) },
        Place { name: "editor", title: Key::CourseWrite, about: Key::CourseAboutEditor, route: Route::Editor },
    ]);
    places
}

/// The places that have all words of the query, in either language.
pub fn find(query: &str) -> Vec<Place> {
    let (english, chinese) = (Texts::load(Lang::En), Texts::load(Lang::Zh));
    let mut places = all();
    let index =
        Index::of_titles(places.iter().map(|place| (place.name, place.words(&english) + &place.words(&chinese))));

    let found = index.find(query);
    places.retain(|place| found.contains(&place.name));
    places
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_place_is_found_by_its_title_and_has_an_address() {
        for place in all() {
            assert_eq!(Route::parse(&place.route.to_string()).as_ref(), Ok(&place.route));
            for lang in [Lang::En, Lang::Zh] {
                let title = Texts::load(lang).t(place.title);
                assert!(find(&title).contains(&place), "{title}");
            }
        }
    }

    #[test]
    fn the_usual_words_find_a_place() {
        for (queries, names) in [
            ("exercises,your turn,练习", &["one-write", "one-election", "one-recovery"][..]),
            ("compare,comparison,Raft vs Paxos,比较,对比", &["compare"]),
            ("exam,考试,考题", &["exam"]),
            ("editor,编辑器", &["editor"]),
            ("teacher,tools for teachers,教师,老师,教师用的工具", &["90-minutes", "exam", "editor"]),
            ("more lessons,更多的课", &["more"]),
            ("homework,作业", &["one-election", "exam"]),
            ("handout,handouts,讲义", &["90-minutes"]),
            ("plan,90 minutes,教案", &["90-minutes"]),
        ] {
            for query in queries.split(',') {
                let found: Vec<_> = find(query).iter().map(|place| place.name).collect();
                assert!(names.iter().all(|name| found.contains(name)), "{query}: {found:?}");
            }
        }
    }

    #[test]
    fn a_topic_finds_its_exercise_and_no_path() {
        assert_eq!(find("election"), [Place::exercise(ExerciseSubject::Election)]);
        assert_eq!(find("locks"), []);
    }
}
