//! The order of the lessons: chapters, and paths through them.

use crate::texts::Key;

/// Lessons under one heading.
#[derive(Debug, PartialEq, Eq)]
pub struct Section {
    pub title: Key,
    /// Their names, with spaces between them.
    lessons: &'static str,
    /// In the plan for a class, the minutes at which it begins and ends.
    pub class_minutes: Option<(u32, u32)>,
}

impl Section {
    const fn during(self, from_minute: u32, to_minute: u32) -> Section {
        Section { class_minutes: Some((from_minute, to_minute)), ..self }
    }

    pub fn lessons(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.lessons.split_whitespace()
    }
}

const fn section(title: Key, lessons: &'static str) -> Section {
    Section { title, lessons, class_minutes: None }
}

/// A chapter. No lesson is in two of them.
#[derive(Debug, PartialEq, Eq)]
pub struct Chapter {
    /// Its name in an address.
    pub name: &'static str,
    pub about: Key,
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
    pub title: Key,
    pub about: Key,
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
    main_lessons().chain(BEYOND.lessons()).chain(ELSEWHERE.split_whitespace())
}

/// The next lesson on a path, or else in the course.
pub fn after(lesson: &str, path: Option<&Path>) -> Option<&'static str> {
    let next = |names: &mut dyn Iterator<Item = &'static str>| names.skip_while(|name| *name != lesson).nth(1);
    match path {
        Some(path) => next(&mut path.lessons()),
        None => next(&mut main_lessons()).or_else(|| next(&mut BEYOND.lessons())),
    }
}

/// The lesson that [`after`] leads from to this one.
pub fn before(lesson: &str, path: Option<&Path>) -> Option<&'static str> {
    all_lessons().find(|earlier| after(earlier, path) == Some(lesson))
}

/// Whether a lesson is the first under its heading: on a path, or else in the course.
pub fn begins_section(lesson: &str, path: Option<&Path>) -> bool {
    let begins = |section: &Section| section.lessons().next() == Some(lesson);
    path.map_or_else(|| CHAPTERS.iter().any(|chapter| begins(&chapter.main)), |path| path.sections.iter().any(begins))
}

const PROLOGUE: Section = section(Key::CoursePartPrologue, "one-server two-copies a-majority");

pub static CHAPTERS: [Chapter; 8] = [
    Chapter { name: "prologue", about: Key::CoursePartPrologueAbout, main: PROLOGUE, cover: "two-copies" },
    Chapter {
        name: "majority",
        about: Key::CoursePartMajorityAbout,
        main: section(
            Key::CoursePartMajority,
            "one-write one-election one-recovery one-after-the-other leader-crash majority-in-order quorum-lost \
             leader-in-minority four-tolerate-one what-reads-guarantee",
        ),
        cover: "leader-in-minority",
    },
    Chapter {
        name: "recovery",
        about: Key::CoursePartRecoveryAbout,
        main: section(
            Key::CoursePartRecovery,
            "epoch-bump zxid-beats-id committed-survives only-one-had-it old-leader-truncated diff-or-snapshot \
             recovery-and-broadcast",
        ),
        cover: "diff-or-snapshot",
    },
    Chapter {
        name: "data",
        about: Key::CoursePartDataAbout,
        main: section(Key::CoursePartData, "znode-kinds session-expiry session-moves one-shot-watch access-lists"),
        cover: "one-shot-watch",
    },
    Chapter {
        name: "uses",
        about: Key::CoursePartUsesAbout,
        main: section(
            Key::CoursePartUses,
            "config-push unique-ids membership exclusive-lock lock-herd lock-queue master-election",
        ),
        cover: "lock-queue",
    },
    Chapter {
        name: "operation",
        about: Key::CoursePartOperationAbout,
        main: section(
            Key::CoursePartOperation,
            "observers reads-scale snapshot-and-replay rolling-restart clients-kept members-change",
        ),
        cover: "snapshot-and-replay",
    },
    Chapter {
        name: "protocols",
        about: Key::CoursePartProtocolsAbout,
        main: section(
            Key::CoursePartProtocols,
            "2pc-commit-and-abort 2pc-blocks 3pc-commit-and-abort 3pc-splits paxos-learners paxos-adopts \
             duelling-proposers raft-election raft-replication",
        ),
        cover: "2pc-blocks",
    },
    Chapter {
        name: "puzzles",
        about: Key::CoursePartPuzzlesAbout,
        main: section(
            Key::CoursePartPuzzles,
            "puzzle-no-majority exercise-leader-steps-down exercise-two-leaders puzzle-stale-read \
             puzzle-two-lock-holders puzzle-block-2pc exercise-unknown-result puzzle-discarded-write \
             puzzle-lose-a-write exercise-elect-server-1 puzzle-split-3pc puzzle-stop-all-writes",
        ),
        cover: "exercise-two-leaders",
    },
];

/// The plan for a class, which `docs/course.md` explains. It is the only path on the course's first page.
pub static PLAN: &Path = &PATHS[1];

pub static PATHS: [Path; 3] = [
    Path {
        name: "10-minutes",
        title: Key::CoursePart10Minutes,
        about: Key::CoursePart10MinutesAbout,
        sections: &[PROLOGUE, section(Key::CoursePartMajority, "one-write one-election one-recovery")],
    },
    Path {
        name: "90-minutes",
        title: Key::CoursePart90Minutes,
        about: Key::CoursePart90MinutesAbout,
        sections: &[
            PROLOGUE.during(0, 10),
            section(Key::CoursePartMajority, "one-write one-election one-recovery leader-crash leader-in-minority")
                .during(10, 42),
            section(Key::CoursePartRecovery, "committed-survives old-leader-truncated").during(42, 54),
            section(Key::CoursePartData, "znode-kinds session-expiry").during(54, 62),
            section(Key::CoursePartUses, "lock-queue").during(62, 68),
            section(Key::CoursePartPuzzles, "exercise-leader-steps-down exercise-unknown-result").during(68, 90),
        ],
    },
    Path {
        name: "study-text",
        title: Key::CoursePartStudyText,
        about: Key::CoursePartStudyTextAbout,
        sections: &[
            section(Key::CoursePartRoles, "leader-crash observers"),
            section(Key::CoursePartZxid, "zxid-64-bits epoch-bump"),
            section(Key::CoursePartPhases, "recovery-and-broadcast paper-zab-discovery zookeeper-elects-history"),
            section(Key::CoursePartVoting, "one-after-the-other id-breaks-ties zxid-beats-id"),
            section(Key::CoursePartBroadcast, "majority-in-order leader-in-minority"),
            section(Key::CoursePartZnodes, "znode-kinds"),
            section(
                Key::CoursePartSummary,
                "four-tolerate-one one-shot-watch committed-survives old-leader-truncated quorum-lost",
            ),
            section(
                Key::CoursePartCommit,
                "2pc-commit-and-abort 2pc-blocks 3pc-commit-and-abort 3pc-does-not-block 3pc-splits",
            ),
            section(Key::CoursePartPaxos, "paxos-learners paxos-adopts paxos-free duelling-proposers duelling-leader"),
            section(Key::CoursePartPaxosAndZab, "zab-and-paxos"),
            section(Key::CoursePartSynchronisation, "epoch-skipped diff-or-snapshot"),
            section(Key::CoursePartAccess, "access-lists"),
            section(Key::CoursePartStorage, "preallocated-log snapshot-and-replay memory-model"),
            section(
                Key::CoursePartUses,
                "config-push membership unique-ids collectors master-election exclusive-lock shared-lock queue \
                 barriers",
            ),
            section(Key::CoursePartScaling, "reads-scale rolling-restart members-change"),
        ],
    },
];

/// Variations and special cases. No lesson of the course relies on them.
pub static BEYOND: Path = Path {
    name: "more",
    title: Key::CoursePartMore,
    about: Key::CoursePartMoreAbout,
    sections: &[
        section(
            Key::CoursePartMajority,
            "id-breaks-ties fourth-in-grace nine-in-threes one-way-link relayed-votes slow-follower",
        ),
        section(Key::CoursePartRecovery, "epoch-beats-zxid epoch-skipped old-leader-snapshot"),
        section(Key::CoursePartData, "persistent-watch containers-and-ttl memory-model"),
        section(Key::CoursePartUses, "shared-lock queue barriers paused-lock-holder"),
        section(Key::CoursePartCommit, "2pc-decision-in-the-log 2pc-peers-finish 3pc-does-not-block"),
        section(
            Key::CoursePartPaxosAndZab,
            "paxos-free duelling-back-off duelling-leader zab-and-paxos paper-zab-discovery zookeeper-elects-history",
        ),
        section(
            Key::CoursePartRaft,
            "raft-equal-timeouts raft-short-timeouts raft-long-timeouts raft-leader-in-minority raft-log-repair \
             raft-earlier-term raft-counts-earlier-term",
        ),
        section(Key::CoursePartPuzzles, "split-brain-challenge"),
    ],
};

/// Only the study text, the comparison, Explore or the search lead to these.
const ELSEWHERE: &str = "\
    zxid-64-bits away-and-back preallocated-log collectors crash-zookeeper crash-paper-zab crash-raft crash-paxos \
     crash-2pc crash-3pc zookeeper-4643 zookeeper-4643-fixed zookeeper-4646 zookeeper-4646-fixed zookeeper-4882 \
     zookeeper-4882-fixed stop-with-damaged-logs";

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lessons::scenarios;

    use std::iter::successors;

    #[test]
    fn every_scenario_is_listed_once_and_the_course_is_short() {
        assert!(main_lessons().count() <= 60 && PLAN.lessons().count() <= 15);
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
}
