//! Each request that a person makes has exactly one outcome. It gets a sentence of its own and a mark on the timeline.

use super::viewer::Viewer;
use crate::action::Action;
use crate::history::landmarks::{self, News};
use crate::history::outcomes::OutcomeKind;
use crate::history::playback::outcome_captions;
use crate::history::preparation::PRICE;
use crate::history::timeline::Timeline;
use crate::texts::Lang;
use std::ops::RangeInclusive;
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::rng::Rng;
use zebu_core::scenario::RunAction;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::stream::message::Transaction;

/// A request: its client, and its last word. That is its value, or the path that it reads.
type Name = (ClientId, String);

fn last_word(line: &str) -> String {
    line.rsplit(' ').next().unwrap().into()
}

fn name(outcome: &OutcomeKind) -> Option<Name> {
    let word = match outcome {
        OutcomeKind::NotCarriedOut { request, .. } | OutcomeKind::Answered { request, .. } => last_word(&request.line),
        _ => match &*outcome.write()?.transaction {
            Transaction::Write { value: Some(value), .. } => value.clone(),
            other => other.path()?.into(),
        },
    };
    Some((outcome.requester()?, word))
}

/// The requests of a run at rest that have no outcome, or more than one.
pub(super) fn miscounted(timeline: &Timeline) -> Vec<String> {
    let mut counts: BTreeMap<Name, (usize, usize)> = BTreeMap::new();
    for (_, action) in timeline.commands() {
        if let RunAction::Give(Command::Ask { client, line, .. }) = action {
            counts.entry((*client, last_word(line))).or_default().0 += 1;
        }
    }
    for name in timeline.history().outcomes().all().iter().filter_map(|outcome| name(&outcome.kind)) {
        counts.entry(name).and_modify(|(_, outcomes)| *outcomes += 1);
    }

    counts.retain(|_, (made, outcomes)| made != outcomes);
    counts
        .iter()
        .map(|(name, (made, outcomes))| format!("{name:?} was made {made} times, and has {outcomes} outcomes"))
        .collect()
}

/// Splits the network and repairs it, often after sessions have expired. A and B make requests all along.
fn watch_partitions(seed: u64) -> Viewer {
    let (mut viewer, mut dice) = (Viewer::new(seed, Lang::En, 0), Rng::new(seed));
    let mut values = 100..;
    for _ in 0..2 {
        let ids = viewer.state.playback.servers();
        let (near, far): (Vec<ServerId>, Vec<ServerId>) = ids.iter().partition(|_| dice.below(2) == 0);

        for fault in [Command::Partition { groups: vec![near, far] }, Command::HealAll] {
            viewer.act(Action::Command(fault));
            for value in values.by_ref().take(3) {
                viewer.hesitate();
                make_request(&mut viewer, &mut dice, value);
            }
        }
    }
    viewer.play_to_rest();
    viewer
}

fn make_request(viewer: &mut Viewer, dice: &mut Rng, value: u32) {
    let client = ClientId(u32::from(dice.below(2) == 0));
    if viewer.state.view().clients.iter().any(|known| known.id == client && known.ended) {
        viewer.act(Action::Command(Command::Connect { client, server: ServerId(1) }));
    }

    let line = match dice.below(5) {
        0 => format!("get /v{value}"),
        1 => format!("create {PRICE} v{value}"),
        _ => format!("set {PRICE} v{value}"),
    };
    viewer.act(Action::Command(Command::Ask { client, line, via: None }));
}

/// The outcomes of requests that have no sentence, or no mark.
fn unseen(Viewer { state, frames, .. }: &Viewer) -> Vec<String> {
    let marks = landmarks::of(state.timeline().history());
    let mut faults = Vec::new();
    for frame in frames {
        for outcome in frame.outcomes.iter().filter(|outcome| outcome.requester().is_some()) {
            let sentence = outcome_captions::caption(&state.texts, outcome, state.playback.quorum(), false).text;
            // No caption has room for more sentences, so it counts these.
            let is_counted = frame.outcomes.len() > 3 && frame.caption.why.contains(char::is_numeric);
            if !is_counted && !format!("{} {}", frame.caption.text, frame.caption.why).contains(&sentence) {
                faults.push(format!("{:?} doesn't say: {sentence}", frame.caption));
            }
            if !marks.iter().any(|mark| matches!(mark.news, News::Outcome(marked) if marked == outcome)) {
                faults.push(format!("no mark for: {sentence}"));
            }
        }
    }
    faults
}

fn check_partitions(seeds: RangeInclusive<u64>) {
    let (mut faults, mut unsent) = (Vec::new(), 0);
    for seed in seeds {
        let viewer = watch_partitions(seed);
        let found = [miscounted(viewer.state.timeline()), unseen(&viewer)].concat();
        faults.extend(found.into_iter().map(|fault| format!("seed {seed}: {fault}")));
        unsent += viewer.frames.iter().filter(|frame| format!("{:?}", frame.caption).contains("never sent")).count();
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert!(unsent > 0, "no session has expired while a request waited");
}

#[test]
fn each_request_has_one_told_outcome_in_a_few_partitions() {
    check_partitions(1..=5);
}

#[test]
fn each_request_has_one_told_outcome_in_two_hundred_runs() {
    check_partitions(1..=200);
}
