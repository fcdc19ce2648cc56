//! States that the references have reached, entered as problem sets give them.

use super::reference::paxos::{Paxos, Proposal};
use super::reference::raft::Raft;
use super::reference::zab::Zab;
use super::reference::{Log, Replicated, majorities, pick};
use super::{EPOCH, PROMISED, form};
use crate::exam::answer::{ExamAnswer, PaxosPast};
use crate::exam::fate::Fate;
use crate::exam::form::{Form, paxos};
use std::collections::BTreeSet;
use std::ops::Range;
use zebu_core::id::{Epoch, ServerId, Zxid};
use zebu_core::rng::Rng;
use zebu_core::sim::spec::Protocol;

#[test]
fn a_few_states_of_each_protocol_get_the_verdicts_of_its_reference() {
    check_all(0..40);
}

#[test]
fn a_thousand_states_of_each_protocol_get_the_verdicts_of_its_reference() {
    check_all(40..1040);
}

fn check_all(seeds: Range<u64>) {
    for seed in seeds {
        check_logs::<Zab>(Protocol::ZooKeeper, &mut Rng::new(seed));
        check_logs::<Raft>(Protocol::RAFT, &mut Rng::new(seed));
        check_paxos(&mut Rng::new(seed));
    }
}

fn size(dice: &mut Rng) -> usize {
    [3, 3, 3, 4, 5, 5, 5, 7][pick(dice, 8)]
}

/// A problem set gives all of the further fields, none of them, or some.
fn with_some(mut form: Form, fields: Vec<(usize, super::ExamField, u32)>, dice: &mut Rng) -> Form {
    let share = dice.below(3);
    for (index, field, number) in fields {
        if dice.below(2) < share {
            form = form.with(index as i64 + 1, field, number);
        }
    }

    form.stopped = form.ids().filter(|_| dice.below(5) == 0).collect();
    form
}

fn ids(protocol: Protocol, log: &Log) -> Vec<Zxid> {
    let counter =
        |index: usize| log[..=index].iter().filter(|own| **own == log[index] || !protocol.is_zookeeper()).count();
    (0..log.len()).map(|index| Zxid::new(Epoch(log[index].into()), counter(index) as u32)).collect()
}

fn reached<R: Replicated>(dice: &mut Rng) -> (R, usize) {
    let count = size(dice);
    let mut reference = R::new(count);
    for _ in 0..dice.between(10, 14 * count as u64) {
        reference.step(dice);
    }
    (reference, count)
}

fn entered(protocol: Protocol, reference: &impl Replicated, logs: &[String], dice: &mut Rng) -> Form {
    let fields = (0..logs.len()).flat_map(|id| {
        let (epoch, promised) = reference.epochs(id);
        [(id, EPOCH, epoch)].into_iter().chain(promised.map(|promised| (id, PROMISED, promised)))
    });
    with_some(form(protocol, logs), fields.collect(), dice)
}

fn written(protocol: Protocol, log: &Log) -> String {
    let words: Vec<String> = match protocol.is_zookeeper() {
        true => ids(protocol, log).iter().map(Zxid::to_string).collect(),
        false => log.iter().map(u32::to_string).collect(),
    };
    format!("[{}]", words.join(", "))
}

fn check_logs<R: Replicated>(protocol: Protocol, dice: &mut Rng) {
    let (real, count) = reached::<R>(dice);
    let logs: Vec<String> = (0..count).map(|id| written(protocol, real.log(id))).collect();
    let form = entered(protocol, &real, &logs, dice);
    let answer = form.answer();

    // The answer says which epochs it has assumed.
    let mut assumed = real.clone();
    for (id, (_, disk)) in answer.situation.state.servers().enumerate() {
        assumed.set_epoch(id, disk.epoch.unwrap());
    }
    check_leaders_and_fates(&form, &answer, &assumed);

    if (0..count).all(|id| assumed.epochs(id).0 == real.epochs(id).0) {
        check_past_and_future(&form, &answer, real, dice);
    }
    check_lessons(&form, &answer);
}

fn check_leaders_and_fates(form: &Form, answer: &ExamAnswer, reference: &impl Replicated) {
    let (count, address) = (form.servers as usize, form.address());
    let leaders = |among: &[usize]| -> BTreeSet<usize> {
        let groups = majorities(count, among);
        (0..count).filter(|id| groups.iter().any(|group| group.contains(id) && reference.can_win(*id, group))).collect()
    };
    let index = |id: ServerId| id.0 as usize - 1;
    let running: Vec<usize> = answer.situation.running.iter().copied().map(index).collect();
    let (now, ever) = (leaders(&running), leaders(&Vec::from_iter(0..count)));

    assert!(answer.outcomes.iter().map(|outcome| index(outcome.winner)).eq(now.iter().copied()), "{address}");
    assert!(answer.after_return.iter().map(|outcome| index(outcome.winner)).eq(&ever - &now), "{address}");

    for (fate, entry) in
        answer.fates().iter().flat_map(|(fate, entries)| entries.iter().map(move |entry| (fate, entry)))
    {
        let has = |id: &usize| ids(form.protocol, reference.log(*id)).contains(entry);
        let (with, without): (BTreeSet<usize>, BTreeSet<usize>) = ever.iter().partition(|id| has(id));
        let set = |leaders: &[ServerId]| leaders.iter().copied().map(index).collect::<BTreeSet<_>>();

        let is_right = match fate {
            Fate::Committed => without.is_empty() && (0..count).filter(has).count() > count / 2,
            Fate::Inherited => without.is_empty(),
            Fate::LostOnReturn(leaders) => set(leaders) == without && without.is_disjoint(&now) && !without.is_empty(),
            Fate::LostWith(leaders) => set(leaders) == without && !with.is_empty() && !without.is_empty(),
            Fate::KeptOnReturn(leaders) => set(leaders) == with && with.is_disjoint(&now) && !with.is_empty(),
            Fate::Lost => with.is_empty(),
        };
        assert!(is_right, "{address}: {entry} is {fate:?}");
    }
}

/// All that was really committed is called so, and no later leader lacks what is called so.
fn check_past_and_future(form: &Form, answer: &ExamAnswer, mut real: impl Replicated, dice: &mut Rng) {
    let committed = answer.fates().into_iter().find(|(fate, _)| *fate == Fate::Committed);
    let committed = committed.map_or_default(|(_, entries)| entries);
    assert!(committed.starts_with(&ids(form.protocol, real.committed())), "{}", form.address());

    for log in (0..300).filter_map(|_| real.step(dice)) {
        assert!(ids(form.protocol, &log).starts_with(&committed), "{}", form.address());
    }
}

/// No guarantee breaks, all servers agree, and exactly the entries that the winner lacks are discarded.
fn check_lessons(form: &Form, answer: &ExamAnswer) {
    let disks: Vec<Vec<Zxid>> = answer.situation.state.servers().map(|(_, disk)| disk.entries(form.protocol)).collect();
    let all: BTreeSet<Zxid> = disks.iter().flatten().copied().collect();

    for (outcome, words) in answer.all_outcomes().zip(answer.watch()) {
        let kept = &disks[outcome.winner.0 as usize - 1];
        let lost: Vec<Zxid> = all.iter().filter(|entry| !kept.contains(entry)).copied().collect();
        let ranges: Vec<String> = crate::exam::fate::ranges(&lost, 2).into_iter().map(|(_, range)| range).collect();

        let end = if lost.is_empty() {
            "No entry is discarded.".into()
        } else {
            format!("discarded: {}.", ranges.join(", "))
        };
        assert!(words.ends_with(&end), "{}, server {}: {words}", form.address(), outcome.winner);
    }
}

pub(super) fn paxos_form(accepted: impl Iterator<Item = Option<Proposal>>) -> Form {
    let write =
        |proposal: Option<Proposal>| proposal.map_or("⊥".into(), |(number, value)| format!("({number},{value})"));
    form(paxos(2), &accepted.map(write).collect::<Vec<_>>())
}

fn check_paxos(dice: &mut Rng) {
    let count = size(dice);
    let mut real = Paxos::new(count);
    for _ in 0..dice.between(3, 6 * count as u64) {
        real.step(dice);
    }

    let promises = real.acceptors.iter().enumerate().map(|(id, acceptor)| (id + 2, PROMISED, acceptor.promised));
    let form = with_some(paxos_form(real.acceptors.iter().map(|own| own.accepted)), promises.collect(), dice);
    let (answer, address) = (form.answer(), form.address());

    let values = |servers: &[ServerId]| -> BTreeSet<String> {
        let acceptors: Vec<usize> = servers.iter().filter_map(|id| (id.0 as usize).checked_sub(3)).collect();
        let own = servers.iter().filter(|id| id.0 < 3).map(|id| ['A', 'B'][id.0 as usize - 1]);
        let results = own.flat_map(|own| majorities(count, &acceptors).into_iter().map(move |group| (own, group)));
        results.map(|(own, group)| real.value_after(&group).unwrap_or(own).into()).collect()
    };
    let now: BTreeSet<String> = answer.outcomes.iter().map(|outcome| outcome.value().unwrap().into()).collect();
    let ever: BTreeSet<String> = answer.all_outcomes().map(|outcome| outcome.value().unwrap().into()).collect();
    assert_eq!(
        (now, &ever),
        (values(&answer.situation.running), &values(&form.ids().collect::<Vec<_>>())),
        "{address}"
    );

    let chosen = real.chosen.map(String::from);
    let is_right = match answer.situation.choice() {
        PaxosPast::Made(_, value) => chosen.as_deref() == Some(value),
        PaxosPast::Possible(value) => ever.iter().eq([value]) && chosen.is_none_or(|chosen| chosen == value),
        PaxosPast::Open => chosen.is_none(),
    };
    assert!(is_right, "{address}");

    for (outcome, words) in answer.all_outcomes().zip(answer.watch()) {
        assert!(words.starts_with(&format!("The value stays {}.", outcome.value().unwrap())), "{address}: {words}");
    }
}

#[test]
fn no_reached_state_is_called_unreachable_whatever_is_left_out() {
    fn check<R: Replicated>(protocol: Protocol, dice: &mut Rng) {
        let (real, count) = reached::<R>(dice);
        let only_last = dice.below(2) == 0;
        let log = |id| match ids(protocol, real.log(id)).last() {
            Some(last) if only_last => last.to_string(),
            _ => written(protocol, real.log(id)),
        };

        let mut form = entered(protocol, &real, &(0..count).map(log).collect::<Vec<_>>(), dice);
        if form.typed.len() == count {
            form.typed.retain(|(id, _), _| !form.stopped.contains(id));
        }
        assert_eq!(form.warning(), None, "{}", form.address());
    }

    for seed in 0..3000 {
        check::<Zab>(Protocol::ZooKeeper, &mut Rng::new(seed));
        check::<Raft>(Protocol::RAFT, &mut Rng::new(seed));
    }
}
