//! The order of the lessons: chapters, and paths through them.

/// Lessons under one heading.
#[derive(Debug, PartialEq, Eq)]
pub struct Section {
    /// The last part of its text key.
    pub name: &'static str,
    /// Their names, with spaces between them.
    lessons: &'static str,
}

impl Section {
    pub fn lessons(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.lessons.split_whitespace()
    }
}

const fn section(name: &'static str, lessons: &'static str) -> Section {
    Section { name, lessons }
}

/// A chapter. No lesson is in two of them.
#[derive(Debug, PartialEq, Eq)]
pub struct Chapter {
    pub main: Section,
    /// The lesson whose picture stands for the chapter.
    pub cover: &'static str,
}

impl Chapter {
    pub fn lessons(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.main.lessons()
    }
}

/// A selection of lessons, in an order of its own.
#[derive(Debug, PartialEq, Eq)]
pub struct Path {
    pub name: &'static str,
    pub sections: &'static [Section],
}

impl Path {
    pub fn named(name: &str) -> Option<&'static Path> {
        PATHS.iter().chain([&BEYOND]).find(|path| path.name == name)
    }

    pub fn lessons(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.sections.iter().flat_map(Section::lessons)
    }
}

/// The lessons of all chapters.
pub fn main_lessons() -> impl Iterator<Item = &'static str> {
    CHAPTERS.iter().flat_map(|chapter| chapter.main.lessons())
}

pub fn chapter_of(lesson: &str) -> Option<&'static Chapter> {
    CHAPTERS.iter().find(|chapter| chapter.lessons().any(|name| name == lesson))
}

/// The lessons of the course, then those beyond it, and at last those that Explore and the comparison lead to.
pub fn all_lessons() -> impl Iterator<Item = &'static str> {
    main_lessons().chain(BEYOND.lessons()).chain(ELSEWHERE.lessons())
}

/// The next lesson on a path, or else in the course.
pub fn after(lesson: &str, path: Option<&Path>) -> Option<&'static str> {
    let next = |names: &mut dyn Iterator<Item = &'static str>| names.skip_while(|name| *name != lesson).nth(1);
    match path {
        Some(path) => next(&mut path.lessons()),
        None => next(&mut main_lessons()).or_else(|| next(&mut BEYOND.lessons())),
    }
}

/// Whether a lesson is the first under its heading: on a path, or else in the course.
pub fn begins_section(lesson: &str, path: Option<&Path>) -> bool {
    let begins = |section: &Section| section.lessons().next() == Some(lesson);
    path.map_or_else(|| CHAPTERS.iter().any(|chapter| begins(&chapter.main)), |path| path.sections.iter().any(begins))
}

const PROLOGUE: Section = section("prologue", "one-server two-copies a-majority");

pub static CHAPTERS: [Chapter; 8] = [
    Chapter { main: PROLOGUE, cover: "two-copies" },
    Chapter {
        main: section(
            "majority",
            "one-write one-election one-recovery one-after-the-other leader-crash majority-in-order quorum-lost \
             leader-in-minority four-tolerate-one what-reads-guarantee",
        ),
        cover: "leader-in-minority",
    },
    Chapter {
        main: section(
            "recovery",
            "epoch-bump zxid-beats-id committed-survives only-one-had-it old-leader-truncated diff-or-snapshot \
             recovery-and-broadcast",
        ),
        cover: "diff-or-snapshot",
    },
    Chapter {
        main: section("data", "znode-kinds session-expiry session-moves one-shot-watch access-lists"),
        cover: "one-shot-watch",
    },
    Chapter {
        main: section("uses", "config-push unique-ids membership exclusive-lock lock-herd lock-queue master-election"),
        cover: "lock-queue",
    },
    Chapter {
        main: section("operation", "observers reads-scale snapshot-and-replay rolling-restart members-change"),
        cover: "snapshot-and-replay",
    },
    Chapter {
        main: section(
            "protocols",
            "2pc-commit-and-abort 2pc-blocks 3pc-commit-and-abort 3pc-splits paxos-learners paxos-adopts \
             duelling-proposers raft-election raft-replication",
        ),
        cover: "2pc-blocks",
    },
    Chapter {
        main: section(
            "puzzles",
            "puzzle-no-majority exercise-leader-steps-down exercise-two-leaders puzzle-stale-read \
             puzzle-two-lock-holders puzzle-block-2pc exercise-unknown-result puzzle-discarded-write \
             puzzle-lose-a-write exercise-elect-server-1 puzzle-split-3pc puzzle-stop-all-writes",
        ),
        cover: "exercise-two-leaders",
    },
];

pub static PATHS: [Path; 3] = [
    Path { name: "10-minutes", sections: &[PROLOGUE, section("majority", "one-write one-election one-recovery")] },
    Path {
        name: "90-minutes",
        sections: &[
            PROLOGUE,
            section("majority", "one-write one-election one-recovery leader-crash leader-in-minority"),
            section("recovery", "committed-survives old-leader-truncated"),
            section("data", "znode-kinds session-expiry"),
            section("uses", "lock-queue"),
            // They come last, because a presenter's remote can't solve them.
            section("puzzles", "exercise-leader-steps-down exercise-unknown-result"),
        ],
    },
    Path {
        name: "study-text",
        sections: &[
            section("roles", "leader-crash observers"),
            section("zxid", "zxid-64-bits epoch-bump"),
            section("phases", "recovery-and-broadcast paper-zab-discovery zookeeper-elects-history"),
            section("voting", "one-after-the-other id-breaks-ties zxid-beats-id"),
            section("broadcast", "majority-in-order leader-in-minority"),
            section("znodes", "znode-kinds"),
            section("summary", "four-tolerate-one one-shot-watch committed-survives old-leader-truncated quorum-lost"),
            section("commit", "2pc-commit-and-abort 2pc-blocks 3pc-commit-and-abort 3pc-does-not-block 3pc-splits"),
            section("paxos", "paxos-learners paxos-adopts paxos-free duelling-proposers duelling-leader"),
            section("paxos-and-zab", "zab-and-paxos"),
            section("synchronisation", "epoch-skipped diff-or-snapshot"),
            section("access", "access-lists"),
            section("storage", "preallocated-log snapshot-and-replay memory-model"),
            section(
                "uses",
                "config-push membership unique-ids collectors master-election exclusive-lock shared-lock queue \
                 barriers",
            ),
            section("scaling", "reads-scale rolling-restart members-change"),
        ],
    },
];

/// Variations and special cases. No lesson of the course relies on them.
pub static BEYOND: Path = Path {
    name: "more",
    sections: &[
        section("majority", "id-breaks-ties fourth-in-grace nine-in-threes one-way-link relayed-votes slow-follower"),
        section("recovery", "epoch-beats-zxid epoch-skipped old-leader-snapshot"),
        section("data", "persistent-watch containers-and-ttl memory-model"),
        section("uses", "shared-lock queue barriers paused-lock-holder"),
        section("commit", "2pc-decision-in-the-log 2pc-peers-finish 3pc-does-not-block"),
        section(
            "paxos-and-zab",
            "paxos-free duelling-back-off duelling-leader zab-and-paxos paper-zab-discovery zookeeper-elects-history",
        ),
        section(
            "raft",
            "raft-equal-timeouts raft-short-timeouts raft-long-timeouts raft-leader-in-minority raft-log-repair \
             raft-earlier-term raft-counts-earlier-term",
        ),
        section("puzzles", "split-brain-challenge"),
    ],
};

/// Only the study text, the comparison, Explore or the search lead to these.
const ELSEWHERE: Section = section(
    "elsewhere",
    "zxid-64-bits away-and-back preallocated-log collectors crash-zookeeper crash-paper-zab crash-raft crash-paxos \
     crash-2pc crash-3pc zookeeper-4643 zookeeper-4643-fixed zookeeper-4646 zookeeper-4646-fixed zookeeper-4882 \
     zookeeper-4882-fixed stop-with-damaged-logs",
);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lessons::scenarios;
    use crate::texts::{Lang, Texts};
    use std::iter::successors;

    #[test]
    fn every_scenario_is_listed_once_and_the_course_is_short() {
        assert!(main_lessons().count() <= 60 && PATHS[1].lessons().count() <= 15);
        let mut listed: Vec<&str> = all_lessons().collect();
        let mut all: Vec<&str> = scenarios::names().collect();
        listed.sort_unstable();
        all.sort_unstable();

        assert_eq!(listed, all);
        assert!(CHAPTERS.iter().all(|chapter| chapter_of(chapter.cover) == Some(chapter)));
    }

    #[test]
    fn next_lesson_goes_through_the_course_and_through_each_path_once() {
        assert!(successors(Some(scenarios::FIRST), |name| after(name, None)).eq(main_lessons()));
        assert_eq!(after("id-breaks-ties", None), Some("fourth-in-grace"));

        for path in &PATHS {
            let visited = successors(path.lessons().next(), |name| after(name, Some(path)));
            assert!(visited.eq(path.lessons()), "{}", path.name);
            assert_eq!(path.lessons().find(|name| scenarios::find(name).is_none()), None);
        }
    }

    #[test]
    fn every_section_has_a_heading() {
        let texts = Texts::load(Lang::En);
        let of_paths = PATHS.iter().chain([&BEYOND]).flat_map(|path| path.sections);
        for Section { name, .. } in CHAPTERS.iter().map(|chapter| &chapter.main).chain(of_paths) {
            assert!(texts.has(&format!("course.part.{name}")), "{name}");
        }
    }
}
