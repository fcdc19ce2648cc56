//! The moments that the timeline names: outcomes, faults and repairs, each with its weight.

use crate::history::event_index::History;
use crate::history::faults::{Fault, FaultKind};
use crate::history::leaders::Leadership;
use crate::history::outcomes::{Outcome, OutcomeKind};
use zebu_core::collections::order;
use zebu_core::id::ServerId;
use zebu_core::recipe::{Event, Kind};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::trace::TraceEvent;
use zebu_live::znodes::is_within;

/// Of faults, of routine outcomes, and of the other outcomes. A link that flaps would otherwise fill the timeline.
const MAX_OF_A_SORT: usize = 60;

pub struct Landmark<'a> {
    pub moment: u64,
    pub news: News<'a>,
    pub weight: Weight,
    /// How many outcomes were before it, which orders the landmarks of one moment.
    earlier_outcomes: usize,
}

#[derive(Clone, Copy)]
pub enum News<'a> {
    Fault(&'a Fault),
    Outcome(&'a OutcomeKind),
    /// The new leader of a protocol that has no outcomes.
    Leader(ServerId),
    /// A side without a majority, while another side has one.
    Minority {
        servers: &'a [ServerId],
        has_leader: bool,
    },
    /// A client has got a lock.
    Lock(ClientId),
}

/// Without room for all names, the weightiest stay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Weight {
    Routine,
    /// What a fault was bound to cause.
    Consequence,
    /// A fault, a repair, or a step of the story that they begin.
    Story,
    /// A write is not carried out or survives its leader, or an invariant is violated.
    Fate,
    Bookmark,
}

impl<'a> Landmark<'a> {
    /// It is what an event has led to, so it stands before the commands of its moment.
    fn of_story(moment: u64, news: News<'a>) -> Landmark<'a> {
        Landmark { moment, news, weight: Weight::Story, earlier_outcomes: 0 }
    }
}

/// Oldest first.
pub fn of(history: &History) -> Vec<Landmark<'_>> {
    let mut landmarks: Vec<_> = history.faults().iter().rev().take(MAX_OF_A_SORT).map(of_fault).collect();
    landmarks.reverse();
    let locks = add_holders(&mut landmarks, history);
    landmarks.extend(outcomes(history, &locks));

    let has_elections =
        history.outcomes().all().iter().any(|outcome| matches!(outcome.kind, OutcomeKind::Elected { .. }));
    if !has_elections {
        landmarks.extend(leaders(history));
    }

    // The sort is stable, so a fault stays before the outcomes that it has caused.
    order::sort_by_key(&mut landmarks, |landmark| (landmark.moment, landmark.earlier_outcomes));
    // A partition can leave all sides without a majority, and each has the same name.
    landmarks.dedup_by(|one, other| one.moment == other.moment && is_no_majority(one) && is_no_majority(other));
    landmarks
}

fn is_no_majority(landmark: &Landmark<'_>) -> bool {
    matches!(landmark.news, News::Outcome(OutcomeKind::NoMajority { .. }))
}

fn of_fault(fault: &Fault) -> Landmark<'_> {
    let weight = if fault.kind == FaultKind::Violation { Weight::Fate } else { Weight::Story };
    Landmark { moment: fault.moment, news: News::Fault(fault), weight, earlier_outcomes: fault.earlier_outcomes }
}

/// Adds who has got a lock. Returns the paths of the locks.
fn add_holders<'a>(landmarks: &mut Vec<Landmark<'a>>, history: &'a History) -> Vec<&'a str> {
    let mut locks = Vec::new();
    for entry in history.highlights().rev() {
        if let TraceEvent::Recipe { client, recipe, path, what: Event::Acquired { .. } } = &*entry.what
            && matches!(recipe, Kind::Lock | Kind::QueueLock | Kind::ReadLock | Kind::WriteLock)
            && locks.len() < MAX_OF_A_SORT
        {
            landmarks.push(Landmark::of_story(entry.event, News::Lock(*client)));
            locks.push(path.as_str());
        }
    }
    locks
}

fn outcomes<'a>(history: &'a History, locks: &[&str]) -> Vec<Landmark<'a>> {
    let mut routine = Vec::new();
    let mut others = Vec::new();
    let mut is_commit_next = false;
    for (earlier_outcomes, outcome) in history.outcomes().all().iter().enumerate().rev() {
        // Who holds a lock says more than the writes of its queue.
        if let OutcomeKind::Committed { write, .. } = &outcome.kind
            && write.transaction.path().is_some_and(|path| locks.iter().any(|lock| is_within(path, lock)))
        {
            continue;
        }

        let weight = weight(&outcome.kind, is_commit_next);
        if weight > Weight::Routine {
            is_commit_next = matches!(outcome.kind, OutcomeKind::Committed { .. });
        }

        let sort = if weight == Weight::Routine { &mut routine } else { &mut others };
        if sort.len() < MAX_OF_A_SORT {
            sort.push(Landmark { moment: outcome.moment, news: news_of(history, outcome), weight, earlier_outcomes });
        }
    }
    routine.into_iter().chain(others).rev().collect()
}

fn news_of<'a>(history: &History, outcome: &'a Outcome) -> News<'a> {
    match &outcome.kind {
        OutcomeKind::NoMajority { servers, .. } if history.outcomes().has_majority_at(outcome.moment) => {
            let leadership = history.leaders().at(outcome.moment);
            let has_leader = matches!(leadership, Leadership::Leader(leader, _) if servers.contains(&leader));
            News::Minority { servers, has_leader }
        }
        kind => News::Outcome(kind),
    }
}

fn weight(outcome: &OutcomeKind, is_commit_next: bool) -> Weight {
    match outcome {
        // The last of a series stands for all.
        OutcomeKind::Committed { .. } if is_commit_next => Weight::Routine,
        OutcomeKind::CaughtUp { .. } | OutcomeKind::Answered { .. } | OutcomeKind::WatchFired { .. } => Weight::Routine,
        OutcomeKind::GaveUp { .. } | OutcomeKind::NoMajority { .. } => Weight::Consequence,
        OutcomeKind::Committed { .. }
        | OutcomeKind::Waits { .. }
        | OutcomeKind::Elected { .. }
        | OutcomeKind::SessionExpired { .. } => Weight::Story,
        OutcomeKind::Discarded { .. } | OutcomeKind::NotCarriedOut { .. } | OutcomeKind::Survived { .. } => {
            Weight::Fate
        }
    }
}

fn leaders(history: &History) -> impl Iterator<Item = Landmark<'_>> {
    // Whoever leads at the beginning was elected before the run.
    let changes = history.leaders().changes().iter().skip(1);
    changes.rev().take(MAX_OF_A_SORT).filter_map(|(moment, leadership)| {
        let Leadership::Leader(leader, _) = leadership else { return None };
        Some(Landmark::of_story(*moment, News::Leader(*leader)))
    })
}
