use super::*;
use crate::checkup::Resource;
use crate::standing::Standing;
use zebu_protocol::id::{SessionId, Zxid};
use zebu_protocol::protocol_event::StandDown;

const HOUR: i64 = 3_600_000;

fn serves(leader: i64, epoch: i64) -> Event {
    Event::Serving { leader: Some((ServerId(leader), Epoch(epoch))) }
}

fn stops(why: StandDown, stalled_ms: u32) -> Event {
    Event::StoppedServing { leader: Some(ServerId(3)), why: Some(why), stalled_ms }
}

fn expires(session: i64) -> Event {
    Event::SessionsExpired { sessions: vec![SessionId(session)], count: 1 }
}

fn elected(leader: i64, epoch: i64) -> Kind {
    Kind::Election { leader: ServerId(leader), epoch: Epoch(epoch) }
}

/// A server that began to follow server 3 at time 0.
fn follower(id: i64, events: impl IntoIterator<Item = (i64, Event)>) -> Journal {
    let mut journal = Journal::new(ServerId(id), 0, false);
    journal.add(0, serves(3, 1));
    events.into_iter().for_each(|(at_ms, event)| journal.add(at_ms, event));
    journal
}

/// The same, as the lab sees it from outside.
fn sampled(id: i64, events: &[(i64, Event)]) -> Journal {
    let mut journal = Journal::new(ServerId(id), 0, true);
    journal.add(0, if id == 3 { serves(3, 1) } else { Event::Serving { leader: None } });
    for (at_ms, event) in events {
        journal.add(*at_ms, event.clone());
        journal.entries.last_mut().unwrap().since_ms = Some(at_ms - 1000);
    }
    journal
}

/// Of the voters 1 to 3 and the observer 4.
fn chronicle<'a>(journals: impl Iterator<Item = &'a Journal>) -> Chronicle {
    let members = Ensemble::parse("server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nserver.4=d:1:2:observer");
    Chronicle::of(journals, Some(&members.unwrap()))
}

/// The leader 3, at which writes have waited in these times after `HOUR`.
fn stalled(times: &[(i64, i64)]) -> Journal {
    let mut leader = follower(3, []);
    for (from_ms, to_ms) in times {
        leader.add_stall(Stall { from_ms: HOUR + from_ms, to_ms: HOUR + to_ms });
        leader.is_stalled = false;
    }
    leader
}

/// The longest wait and the cause of each stall, oldest first.
fn stalls(journals: &[Journal]) -> Vec<(i64, Option<Cause>)> {
    let incidents = chronicle(journals.iter()).incidents.into_iter().rev();
    incidents.filter(|one| one.kind == Kind::Stall).map(|one| (one.least_ms.unwrap(), one.cause)).collect()
}

fn outline(journals: &[Journal]) -> Vec<(Kind, i64, Option<i64>, Writes)> {
    let incidents = chronicle(journals.iter()).incidents;
    incidents.into_iter().map(|one| (one.kind, one.from_ms, one.to_ms, one.writes)).collect()
}

#[test]
fn the_survivors_tell_one_election_with_its_sessions() {
    let gone = stops(StandDown::LeaderGone, 0);
    let journals = [
        follower(1, [(HOUR + 2, gone.clone()), (HOUR + 250, serves(2, 2))]),
        follower(2, [(HOUR, gone), (HOUR + 251, serves(2, 2)), (HOUR + 30_000, expires(7))]),
    ];
    assert_eq!(outline(&journals), [(elected(2, 2), HOUR + 2, Some(HOUR + 250), Writes::Failed)]);

    let election = &chronicle(journals.iter()).incidents[0];
    assert_eq!((election.first.server, &election.sessions[..]), (ServerId(2), &[SessionId(7).into()][..]));
}

#[test]
fn an_outage_does_not_begin_with_trouble_that_was_over() {
    let members = Event::Reconfigured { version: Zxid::new(Epoch(1), 5), voters: vec![], observers: vec![] };
    let gone = stops(StandDown::LeaderGone, 0);
    for (trouble, shortly_after) in [(Event::SlowSync { took_ms: 1900 }, &gone), (members.clone(), &members)] {
        let first = |before_ms: i64| {
            let journals = [
                follower(1, [(HOUR - before_ms, trouble.clone()), (HOUR, gone.clone()), (HOUR + 250, serves(2, 2))]),
                follower(2, [(HOUR, gone.clone()), (HOUR + 251, serves(2, 2))]),
            ];
            chronicle(journals.iter()).incidents.remove(0).first.event
        };
        assert_eq!((first(10_000), first(500)), (gone.clone(), shortly_after.clone()));
    }
}

#[test]
fn a_restart_of_all_servers_is_an_election_even_if_a_follower_tells_it_first() {
    let started = |id, serves_at| {
        let mut journal = Journal::new(ServerId(id), HOUR, false);
        journal.add(HOUR, Event::Started);
        journal.add(serves_at, serves(3, 5));
        journal
    };
    let journals = [started(1, HOUR + 299), started(3, HOUR + 300)];
    let [election] = &chronicle(journals.iter()).incidents[..] else { panic!("{:?}", outline(&journals)) };
    assert_eq!((&election.kind, election.parts.len()), (&elected(3, 5), 2));
}

#[test]
fn followers_that_die_are_incidents_beside_the_election_but_those_that_take_part_are_not() {
    let lost = |id| Event::LearnerLost(ServerId(id));
    let leader = [
        (HOUR, lost(1)),
        (HOUR + 9, lost(2)),
        (HOUR + 2000, stops(StandDown::LostQuorum, 1991)),
        (HOUR + 9000, serves(3, 2)),
    ];
    let journals =
        [follower(3, leader), follower(2, [(HOUR + 20, stops(StandDown::LeaderGone, 0)), (HOUR + 9001, serves(3, 2))])];

    let incidents = chronicle(journals.iter()).incidents;
    let kinds: Vec<&Kind> = incidents.iter().map(|incident| &incident.kind).collect();
    assert_eq!(kinds, [&elected(3, 2), &Kind::Lost(ServerId(1)), &elected(3, 1)]);
    assert_eq!((incidents[0].at_ms(), &incidents[0].first.event), (HOUR + 9000, &lost(1)));
}

#[test]
fn writes_fail_from_the_moment_when_the_leader_fell_silent() {
    let events = [(HOUR, stops(StandDown::LeaderSilent, 10_000)), (HOUR + 300, serves(2, 2))];
    assert_eq!(outline(&[follower(2, events)]), [(elected(2, 2), HOUR - 10_000, Some(HOUR + 300), Writes::Failed)]);
}

#[test]
fn a_follower_that_was_cut_off_long_before_does_not_lengthen_the_outage() {
    let journals = [
        follower(1, [(HOUR, stops(StandDown::LeaderSilent, 0)), (2 * HOUR + 900, serves(2, 2))]),
        follower(2, [(2 * HOUR, stops(StandDown::LeaderGone, 0)), (2 * HOUR + 800, serves(2, 2))]),
    ];
    let election = (elected(2, 2), 2 * HOUR, Some(2 * HOUR + 800), Writes::Failed);
    let absence = (Kind::Lost(ServerId(1)), HOUR, Some(2 * HOUR + 900), Writes::LeaderStayed);
    assert_eq!(outline(&journals), [election, absence]);

    // By itself, it can't know how long the others were without a leader.
    assert_eq!(outline(&journals[..1]), [(elected(2, 2), HOUR, Some(2 * HOUR + 900), Writes::FailedAtMost)]);
}

#[test]
fn a_follower_that_returns_to_its_leader_is_no_election() {
    let (one, stop) = (ServerId(1), stops(StandDown::LeaderGone, 0));
    let journals = [
        follower(1, [(HOUR + 5, stop), (HOUR + 9000, serves(3, 1))]),
        follower(3, [(HOUR, Event::LearnerLost(one)), (HOUR + 9001, Event::LearnerJoined(one))]),
    ];
    let first_election = (elected(3, 1), 0, Some(0), Writes::Unknown);
    let absence = (Kind::Lost(one), HOUR, Some(HOUR + 9000), Writes::LeaderStayed);
    assert!(outline(&journals[..1]).len() == 1 && outline(&journals) == [absence, first_election]);
}

#[test]
fn a_follower_that_is_lost_just_after_an_election_is_no_part_of_it() {
    let lost = Event::LearnerLost(ServerId(1));
    let events = [(HOUR, stops(StandDown::LeaderGone, 0)), (HOUR + 200, serves(2, 2)), (HOUR + 300, lost)];
    assert_eq!(outline(&[follower(2, events)])[0], (Kind::Lost(ServerId(1)), HOUR + 300, None, Writes::LeaderStayed));
}

#[test]
fn an_outage_is_open_while_no_server_serves() {
    let journals = [follower(1, [(HOUR, stops(StandDown::LeaderGone, 0))]), follower(2, [])];
    assert_eq!(outline(&journals[..1]), [(Kind::NoLeader, HOUR, None, Writes::FailedAtMost)]);
    assert_eq!(outline(&journals), [(Kind::Lost(ServerId(1)), HOUR, None, Writes::LeaderStayed)]);
}

#[test]
fn samples_show_an_election_between_two_rounds_but_none_at_their_start() {
    let mut journals = [2, 3].map(|id| Journal::new(ServerId(id), 0, true));
    journals[0].add(0, Event::Serving { leader: None });
    journals[1].add(0, serves(3, 1));
    assert_eq!(outline(&journals), []);

    journals[0].add(HOUR, serves(2, 2));
    journals[0].entries[1].since_ms = Some(HOUR - 1000);
    journals[1].add(HOUR, Event::StoppedServing { leader: None, why: None, stalled_ms: 10_000 });
    assert_eq!(outline(&journals), [(elected(2, 2), HOUR - 10_000, Some(HOUR), Writes::NoneCommitted)]);
    assert_eq!(chronicle(journals.iter()).incidents[0].least_ms, Some(9000));
}

#[test]
fn a_replaced_leader_that_drops_its_followers_later_adds_no_incident() {
    let lost = |id| Event::LearnerLost(ServerId(id));
    let elects = [(HOUR, stops(StandDown::LeaderSilent, 9000)), (HOUR + 200, serves(2, 2))];
    let deposed = [
        (HOUR + 900, lost(1)),
        (HOUR + 900, lost(2)),
        (HOUR + 3000, stops(StandDown::LostQuorum, 12_000)),
        (HOUR + 9000, serves(2, 2)),
    ];
    let mut journals = [follower(1, elects.clone()), follower(2, elects), follower(3, deposed)];
    journals[2].add_stall(Stall { from_ms: HOUR - 9900, to_ms: HOUR + 3000 });

    let election = (elected(2, 2), HOUR - 9900, Some(HOUR + 200), Writes::Failed);
    assert_eq!(outline(&journals), [election, (elected(3, 1), 0, Some(0), Writes::Unknown)]);
}

#[test]
fn stalls_are_one_incident_with_the_slow_disk_and_the_sessions_of_that_time() {
    let mut leader = follower(3, [(HOUR + 20_000, expires(7))]);
    for (from_ms, to_ms) in [(HOUR, HOUR + 3900), (HOUR + 3900, HOUR + 8000), (HOUR + 8000, HOUR + 9500)] {
        leader.is_stalled = false;
        leader.add_stall(Stall { from_ms, to_ms });
    }
    let slow = follower(1, [3900, 8000, 11_900].map(|ms| (HOUR + ms, Event::SlowSync { took_ms: 3900 })));
    let stall = |leader: &Journal| chronicle([leader, &slow].into_iter()).incidents.remove(0);
    assert_eq!(stall(&leader).to_ms, None);

    leader.is_stalled = false;
    let Incident { kind, to_ms, least_ms, parts, expired, .. } = stall(&leader);
    assert_eq!((kind, to_ms, least_ms, expired), (Kind::Stall, Some(HOUR + 9500), Some(4100), 1));
    assert_eq!((&parts[..], outline(&[leader, slow.clone()]).len()), (&slow.entries[1..2], 2));
}

#[test]
fn a_leader_that_is_stopped_during_a_stall_is_not_its_cause() {
    let stopped = Event::StoppedServing { leader: Some(ServerId(3)), why: None, stalled_ms: 0 };
    let frozen = |id| follower(id, [(HOUR, Event::Unreachable { stalled_ms: 0 })]);
    for (last_seen_ms, end) in [(7000, stopped), (6000, Event::Unreachable { stalled_ms: 0 })] {
        let mut leader = stalled(&[(0, last_seen_ms)]);
        leader.add(HOUR + 7000, end);
        leader.witness.to_ms = HOUR + last_seen_ms;
        let mut restarted = Journal::new(ServerId(3), HOUR + 7500, false);
        restarted.add(HOUR + 7500, Event::Started);

        let incidents = chronicle([frozen(1), frozen(2), leader, restarted].iter()).incidents;
        let causes = Vec::from_iter(incidents.into_iter().filter_map(|one| Some((one.from_ms, one.cause?))));
        assert_eq!(causes, [(HOUR, Cause::Gone(vec![ServerId(1), ServerId(2)]))]);
    }
}

#[test]
fn an_outage_that_slow_disks_have_begun_and_prolonged_is_no_lost_contact() {
    let (slow, gone) = (|| Event::SlowSync { took_ms: 3000 }, || stops(StandDown::LeaderGone, 0));
    let of = |id| follower(id, [(HOUR + 2500, gone()), (HOUR + 3000, slow()), (HOUR + 12_000, serves(2, 2))]);
    let mut leader = stalled(&[(0, 2500)]);
    leader.witness.to_ms = HOUR + 2500;

    let election = chronicle([of(1), of(2), leader].iter()).incidents.remove(0);
    assert_eq!((election.least_ms, election.cause), (Some(12_000), Some(Cause::Disks(vec![ServerId(1), ServerId(2)]))));
}

#[test]
fn each_stall_has_its_own_cause() {
    let pauses = [(HOUR + 3000, Event::Unreachable { stalled_ms: 0 }), (HOUR + 5500, Event::Serving { leader: None })];
    let mut paused = follower(1, pauses);
    paused.entries[1].since_ms = Some(HOUR - 500);
    let mut leader = stalled(&[(0, 5000), (25_000, 34_000), (50_000, 56_000)]);
    leader.add(HOUR + 34_000, Event::SlowSync { took_ms: 9000 });

    let (gone, disk) = (Cause::Gone(vec![ServerId(1)]), Cause::Disks(vec![ServerId(3)]));
    assert_eq!(stalls(&[paused, leader]), [(5000, Some(gone)), (9000, Some(disk)), (6000, None)]);
}

#[test]
fn a_slow_disk_that_is_not_the_cause_has_its_own_entry() {
    let observer = follower(4, [-9000, 3000].map(|ms| (HOUR + ms, Event::SlowSync { took_ms: 1500 })));
    let kinds = outline(&[observer, stalled(&[(0, 6000)])]).into_iter().map(|(kind, ..)| kind);
    let slow = Kind::SlowSyncs { server: ServerId(4), longest_ms: 1500 };
    assert_eq!(Vec::from_iter(kinds), [Kind::Stall, slow, elected(3, 1)]);
}

#[test]
fn a_failure_is_the_cause_only_if_it_explains_the_wait() {
    let slow = |id, took_ms| follower(id, [(HOUR + 6000, Event::SlowSync { took_ms })]);
    let dead = |id| follower(id, [(HOUR, Event::Unreachable { stalled_ms: 0 })]);
    let well = |id| follower(id, []);
    let away = |id| follower(id, [(HOUR - 600_000, Event::Unreachable { stalled_ms: 0 })]);
    let ids = |ids: &[i64]| ids.iter().copied().map(ServerId).collect();

    for (others, cause) in [
        ([well(1), well(2), slow(4, 6000)], None),
        ([well(1), well(2), dead(4)], None),
        ([away(1), well(2), dead(4)], None),
        ([slow(1, 6000), well(2), well(4)], None),
        ([dead(1), well(2), well(4)], None),
        ([slow(1, 1500), away(2), well(4)], None),
        ([slow(1, 6000), away(2), slow(4, 6000)], Some(Cause::Disks(ids(&[1])))),
        ([slow(1, 6000), slow(2, 6000), well(4)], Some(Cause::Disks(ids(&[1, 2])))),
        ([dead(1), away(2), dead(4)], Some(Cause::Gone(ids(&[1])))),
    ] {
        let journals: Vec<Journal> = others.into_iter().chain([stalled(&[(0, 6000)])]).collect();
        assert_eq!(stalls(&journals), [(6000, cause)], "{journals:?}");
    }
}

#[test]
fn a_restart_of_a_follower_is_one_incident() {
    let one = ServerId(1);
    let mut restarted = Journal::new(one, HOUR + 5000, false);
    restarted.add(HOUR + 5000, Event::Started);
    restarted.add(HOUR + 5200, serves(3, 1));
    let journals = [follower(3, [(HOUR, Event::LearnerLost(one))]), restarted];

    let incidents = chronicle(journals.iter()).incidents;
    assert_eq!(
        (incidents.len(), &incidents[0].kind, &incidents[0].parts[0].event),
        (2, &Kind::Lost(one), &Event::Started)
    );
}

#[test]
fn a_day_of_expiries_and_slow_syncs_does_not_push_out_an_election() {
    let mut journal = follower(2, [(HOUR, stops(StandDown::LeaderGone, 0)), (HOUR + 200, serves(2, 2))]);
    for at_ms in (2 * HOUR..26 * HOUR).step_by(7000) {
        journal.add(at_ms, expires(at_ms));
        journal.add(at_ms, Event::SlowSync { took_ms: 1500 });
        journal.load.add_writes(at_ms, 7000);
    }
    journal.load.add_writes(27 * HOUR, 0);

    assert!(journal.entries.len() < 500 && journal.load.from_ms == 3 * HOUR + Load::PERIOD_MS);
    assert_eq!(outline(&[journal]).pop(), Some((elected(2, 2), HOUR, Some(HOUR + 200), Writes::Failed)));
}

#[test]
fn load_that_nobody_has_observed_is_not_zero() {
    let (mut late, mut early) = (Load::default(), Load::default());
    late.add_writes(HOUR + 31_000, 0);
    early.add_writes(HOUR, 5);
    early.add_sync(HOUR + 10_000, 900);

    late.merge(&early);
    assert_eq!(
        (late.from_ms, &late.periods[..]),
        (HOUR, &[(Some(5), None), (None, Some(900)), (None, None), (Some(0), None)][..])
    );
    assert_eq!(late.since(HOUR + 39_999).periods, [(Some(0), None)]);
}

#[test]
fn a_dead_leader_is_part_of_its_election_even_if_a_paused_follower_learns_of_it_late() {
    let gone = stops(StandDown::LeaderGone, 0);
    let journals = [
        follower(1, [(HOUR + 9000, gone.clone()), (HOUR + 9050, serves(2, 2))]),
        follower(2, [(HOUR, gone), (HOUR + 9050, serves(2, 2))]),
        follower(3, [(HOUR, Event::Unreachable { stalled_ms: 0 })]),
    ];
    let [election, _first] = &chronicle(journals.iter()).incidents[..] else { panic!("{:?}", outline(&journals)) };
    assert_eq!((election.first.at_ms, election.least_ms), (HOUR, Some(50)));
}

#[test]
fn an_outage_begins_with_the_leader_that_gives_up_even_if_its_followers_are_paused() {
    let wakes = || [(HOUR + 13_000, stops(StandDown::LeaderGone, 0)), (HOUR + 13_050, serves(3, 2))];
    let leader = [(HOUR, stops(StandDown::LostQuorum, 10_000)), (HOUR + 13_050, serves(3, 2))];
    let journals = [follower(1, wakes()), follower(2, wakes()), follower(3, leader)];

    let [election, _first] = &chronicle(journals.iter()).incidents[..] else { panic!("{:?}", outline(&journals)) };
    assert_eq!((election.least_ms, &election.cause), (Some(23_050), &Some(Cause::Contact(ServerId(3)))));
}

#[test]
fn idle_time_before_the_crash_of_a_sampled_leader_is_no_outage() {
    let stopped = Event::StoppedServing { leader: None, why: None, stalled_ms: 12_000 };
    let journals = [
        sampled(1, &[(HOUR - 12_000, Event::Unreachable { stalled_ms: 0 })]),
        sampled(2, &[(HOUR, stopped), (HOUR + 1000, serves(2, 2))]),
        sampled(3, &[(HOUR, Event::Unreachable { stalled_ms: 12_000 })]),
    ];

    let election = chronicle(journals.iter()).incidents.into_iter().find(Incident::is_outage).unwrap();
    assert_eq!((election.from_ms, election.cause), (HOUR, Some(Cause::Gone(vec![ServerId(3)]))));
}

#[test]
fn a_sampled_leader_is_not_the_cause_if_its_quorum_had_gone_before() {
    let cause = |journals: &[Journal]| chronicle(journals.iter()).incidents.into_iter().find_map(|one| one.cause);
    let gone = |at_ms| (HOUR + at_ms, Event::Unreachable { stalled_ms: 0 });
    let one = sampled(1, &[gone(0), (HOUR + 17_000, Event::Serving { leader: None })]);
    let two = sampled(2, &[gone(0), (HOUR + 17_000, serves(2, 2))]);
    let leader = sampled(3, &[gone(6000)]);

    assert_eq!(cause(&[one.clone(), two.clone(), leader.clone()]), Some(Cause::Gone(vec![ServerId(1), ServerId(2)])));
    let mut elected_unseen = two.clone();
    elected_unseen.entries[2].since_ms = Some(HOUR - 1000);
    assert_eq!(cause(&[one, elected_unseen, leader.clone()]), None, "only the lab may have lost them");
    assert_eq!(cause(&[two, leader]), Some(Cause::Gone(vec![ServerId(3)])), "server 1 may have been working");
}

#[test]
fn a_leader_that_wakes_in_an_old_epoch_is_not_taken_for_the_leader_later() {
    let follows = Event::Serving { leader: None };
    let looks = Event::StoppedServing { leader: None, why: None, stalled_ms: 0 };
    let wakes = [(1000, Event::Unreachable { stalled_ms: 0 }), (20_000, serves(3, 1)), (21_000, looks.clone())];
    let journals = [
        sampled(1, &[(HOUR, looks.clone()), (HOUR + 1000, serves(1, 3))]),
        sampled(2, &[(11_000, looks.clone()), (12_000, serves(2, 2)), (HOUR, looks.clone())]),
        sampled(3, &[&wakes[..], &[(22_000, follows.clone()), (HOUR, looks), (HOUR + 1000, follows)]].concat()),
    ];
    let newest = chronicle(journals.iter()).incidents.into_iter().find(Incident::is_outage).unwrap();
    assert_eq!(newest.cause, Some(Cause::Contact(ServerId(2))));
}

#[test]
fn a_server_has_answered_until_the_lab_lost_it() {
    let journals = [sampled(1, &[(HOUR, Event::Unreachable { stalled_ms: 6000 })]), sampled(3, &[])];
    assert_eq!(outline(&journals), [(Kind::Lost(ServerId(1)), HOUR, None, Writes::LeaderStayed)]);
}

#[test]
fn only_what_was_seen_of_a_server_itself_makes_it_the_cause() {
    let cause = |journals: &[Journal]| chronicle(journals.iter()).incidents.into_iter().find_map(|one| one.cause);
    let (one, two, three) = (ServerId(1), ServerId(2), ServerId(3));
    let elects = || [(HOUR, stops(StandDown::LeaderSilent, 9000)), (HOUR + 200, serves(2, 2))];
    let unreachable = || Event::Unreachable { stalled_ms: 0 };
    let with_leader = |events: Vec<_>| [follower(1, elects()), follower(2, elects()), follower(3, events)];

    let cut_off = [Event::LearnerLost(one), Event::LearnerLost(two), stops(StandDown::LostQuorum, 9000)];
    assert_eq!(cause(&with_leader(cut_off.map(|event| (HOUR - 10, event)).into())), Some(Cause::Contact(three)));
    let mut missed_late = with_leader(vec![(HOUR + 900, unreachable())]);
    missed_late[2].entries[1].since_ms = Some(HOUR - 9100);
    assert_eq!(cause(&missed_late), Some(Cause::Gone(vec![three])));

    let mut restarted_later = Vec::from(with_leader(Vec::new()));
    restarted_later.push(Journal::new(three, HOUR + 1000, false));
    assert_eq!(cause(&restarted_later), Some(Cause::Gone(vec![three])));

    let mut stopped_earlier = with_leader(Vec::new());
    stopped_earlier[0] = follower(1, [(HOUR - 13_000, unreachable())]);
    assert_eq!(cause(&stopped_earlier), Some(Cause::Contact(three)));
    stopped_earlier[2] = follower(3, [(HOUR - 9000, unreachable())]);
    assert_eq!(cause(&stopped_earlier), Some(Cause::Gone(vec![three])));

    let mut restarted_meanwhile = with_leader(Vec::new());
    restarted_meanwhile[0] = follower(1, [(HOUR - 4000, unreachable()), (HOUR - 3000, Event::Started)]);
    restarted_meanwhile[0].witness.to_ms = HOUR - 4000;
    assert_eq!(cause(&restarted_meanwhile), Some(Cause::Contact(three)));
    assert_eq!(cause(&with_leader(vec![(HOUR, stops(StandDown::DiskHangs, 9000))])), Some(Cause::Disks(vec![three])));

    let returns = [(HOUR, unreachable()), (HOUR + 50_000, Event::Started), (HOUR + 50_200, serves(2, 2))];
    let abandoned = [(HOUR + 10, stops(StandDown::LostQuorum, 0)), (HOUR + 50_200, serves(2, 2))];
    let journals = [follower(1, [(HOUR, unreachable())]), follower(2, returns), follower(3, abandoned)];
    assert_eq!(cause(&journals), Some(Cause::Gone(vec![one, two])));

    let hidden = [follower(1, [(HOUR, unreachable())]), follower(2, elects()), follower(3, [(HOUR, unreachable())])];
    assert_eq!(cause(&hidden), Some(Cause::Gone(vec![three])), "server 2 was not elected without server 1");

    let restarted_before = [(HOUR - 15_000, Event::Started), (HOUR - 14_000, serves(3, 1))];
    let journals = [follower(1, restarted_before.into_iter().chain(elects())), follower(2, elects())];
    assert_eq!(cause(&journals), Some(Cause::Contact(three)));
}

#[test]
fn a_server_that_goes_on_after_a_pause_blames_nobody_and_adds_no_incident() {
    let (resumed, lost) = (HOUR + 20_000, |id| Event::LearnerLost(ServerId(id)));
    let silent = (HOUR - 6000, Event::Unreachable { stalled_ms: 0 });
    let elects = [(HOUR, stops(StandDown::LeaderSilent, 9000)), (HOUR + 200, serves(2, 2))];
    let deposed = [(resumed, lost(1)), (resumed, lost(2)), (resumed + 1500, stops(StandDown::LostQuorum, 0))];
    let events = deposed.into_iter().chain([(resumed + 1600, serves(2, 2))]);
    let mut samples = Journal::new(ServerId(3), 0, true);
    samples.add(silent.0, silent.1.clone());
    samples.add(resumed - 5, Event::Serving { leader: None });

    let mut journals = [follower(1, elects.clone()), follower(2, elects), follower(3, events), samples];
    journals[2].add_stall(Stall { from_ms: resumed, to_ms: resumed + 1500 });
    let kinds: Vec<Kind> = outline(&journals).into_iter().map(|(kind, ..)| kind).collect();
    assert_eq!(kinds, [elected(2, 2), elected(3, 1)]);

    let answers = (resumed, Event::Serving { leader: None });
    let paused = [silent, answers, (resumed + 10, stops(StandDown::LeaderGone, 0)), (resumed + 40, serves(3, 1))];
    let absence = (Kind::Lost(ServerId(1)), HOUR - 6000, Some(resumed + 40), Writes::LeaderStayed);
    assert_eq!(outline(&[follower(1, paused), follower(2, [])]), [absence]);
}

#[test]
fn a_follower_that_was_stopped_before_the_lab_lost_all_servers_proves_no_outage() {
    let stopped = (HOUR, Event::StoppedServing { leader: Some(ServerId(3)), why: None, stalled_ms: 0 });
    let blind = || [(HOUR + 9000, Event::Unreachable { stalled_ms: 0 })];
    let journals = [follower(1, [stopped]), follower(2, blind()), follower(3, blind())];
    assert_eq!(outline(&journals)[0], (Kind::NoLeader, HOUR + 9000, None, Writes::Unknown));
}

#[test]
fn elections_are_told_after_the_data_was_emptied_or_an_older_copy_was_put_back() {
    for (newest, again) in [(1, 1), (5, 1), (5, 3), (5, 5)] {
        let looks = Event::StoppedServing { leader: None, why: None, stalled_ms: 0 };
        let anew = [(60_000, serves(3, newest)), (HOUR, looks.clone()), (HOUR + 5000, serves(3, again))];
        let next = [(2 * HOUR, looks.clone()), (2 * HOUR + 1000, serves(1, again + 1))];
        let dead = sampled(3, &[(2 * HOUR, Event::Unreachable { stalled_ms: 0 })]);

        let told = vec![follower(1, next.clone()), follower(3, anew.clone()), dead.clone()];
        let seen = vec![sampled(1, &next), sampled(3, &anew), dead];
        for journals in [told, seen] {
            let last = chronicle(journals.iter()).incidents.remove(0);
            assert_eq!((last.kind, last.cause), (elected(1, again + 1), Some(Cause::Gone(vec![ServerId(3)]))));
        }
    }
}

#[test]
fn the_epochs_in_the_journal_of_a_reused_machine_do_not_count_once_it_has_joined() {
    let next = |id| [(HOUR, stops(StandDown::LeaderGone, 0)), (HOUR + 50, serves(id, 2))];
    let reused = [(10_000, serves(2, 9)), (60_000, serves(3, 1))].into_iter().chain(next(2));
    let dead = sampled(3, &[(HOUR, Event::Unreachable { stalled_ms: 0 })]);

    let last = chronicle([follower(1, reused), follower(2, next(2)), dead].iter()).incidents.remove(0);
    assert_eq!((last.kind, last.cause), (elected(2, 2), Some(Cause::Gone(vec![ServerId(3)]))));
}

#[test]
fn a_server_that_was_soon_back_does_not_explain_a_long_outage() {
    let cause = |back_ms: i64, elected_ms: Option<i64>| {
        let mut restarted = Journal::new(ServerId(3), HOUR + back_ms, false);
        restarted.add(HOUR + back_ms, Event::Started);
        restarted.witness.to_ms = HOUR + 30_000;
        let elected = elected_ms.map(|ms| (HOUR + ms, serves(2, 2)));
        let two = follower(2, [(HOUR, stops(StandDown::LeaderGone, 0))].into_iter().chain(elected));

        let incidents = chronicle([two, follower(3, []), restarted].iter()).incidents;
        incidents.into_iter().find(Incident::is_outage).unwrap().cause
    };

    let gone = Some(Cause::Gone(vec![ServerId(3)]));
    assert_eq!(
        [cause(300, Some(4000)), cause(20_000, Some(29_000)), cause(28_000, None)],
        [(); 3].map(|()| gone.clone())
    );
    assert_eq!([cause(1000, Some(19_000)), cause(20_000, None)], [None, None]);
}

#[test]
fn a_hung_disk_is_the_cause_although_the_leader_was_restarted_meanwhile() {
    let mut restarted = Journal::new(ServerId(3), HOUR + 300, false);
    restarted.add(HOUR + 300, Event::Started);
    let hung = Event::SlowSync { took_ms: 20_000 };
    let two =
        follower(2, [(HOUR, stops(StandDown::LeaderGone, 0)), (HOUR + 20_000, hung), (HOUR + 20_100, serves(2, 2))]);

    let last = chronicle([two, follower(3, []), restarted].iter()).incidents.remove(0);
    assert_eq!((last.kind, last.cause), (elected(2, 2), Some(Cause::Disks(vec![ServerId(2)]))));
}

fn lack(id: i64) -> Lack {
    Lack { server: ServerId(id), resource: Resource::Disk }
}

/// A server that steps aside at `HOUR`, and then has these events.
fn aside(id: i64, events: &[(i64, Event)]) -> Journal {
    let leaves = (HOUR, Event::StoppedServing { leader: Some(ServerId(3)), why: None, stalled_ms: 0 });
    let mut journal = follower(id, [leaves].iter().chain(events).cloned());
    journal.set_standing(HOUR, Standing { aside: Some(Resource::Disk), ..Standing::default() });
    journal
}

/// Of the incidents after the first election.
fn causes(journals: &[Journal]) -> Vec<(Kind, Option<Cause>)> {
    chronicle(journals.iter())
        .incidents
        .into_iter()
        .filter(|one| one.from_ms > 0)
        .map(|one| (one.kind, one.cause))
        .collect()
}

#[test]
fn a_step_aside_explains_an_absence() {
    let journals = [aside(1, &[]), follower(3, [(HOUR - 1, Event::LearnerLost(ServerId(1)))])];
    assert_eq!(causes(&journals), [(Kind::Lost(ServerId(1)), Some(Cause::SteppedAside(lack(1))))]);
}

#[test]
fn a_handover_explains_an_election_and_a_longer_absence() {
    let survivor = follower(2, [(HOUR + 1, stops(StandDown::LeaderGone, 0)), (HOUR + 250, serves(2, 2))]);
    let cause = Some(Cause::SteppedAside(lack(3)));

    let follows = aside(3, &[(HOUR + 1100, serves(2, 2))]);
    assert_eq!(causes(&[survivor.clone(), follows]), [(elected(2, 2), cause.clone())]);
    assert_eq!(causes(&[survivor, aside(3, &[])]), [(elected(2, 2), cause.clone()), (Kind::Lost(ServerId(3)), cause)]);
}

#[test]
fn all_servers_tell_one_refusal_with_its_begin_and_end() {
    let refusing = Standing { refusal: Some(lack(1)), ..Standing::default() };
    let mut journals = [follower(1, []), follower(2, [])];
    for (journal, late_ms) in journals.iter_mut().zip([3, 0]) {
        for at_ms in (HOUR..HOUR + 300_000).step_by(1000) {
            journal.set_standing(at_ms + late_ms, refusing);
            journal.set_standing(at_ms + late_ms + 500, Standing::default());
        }
    }
    assert_eq!(journals[0].shortages.len(), 1);
    assert_eq!(outline(&journals), [(Kind::Refusal(lack(1)), HOUR, Some(HOUR + 299_503), Writes::Refused)]);
}

#[test]
fn a_shortage_is_open_only_as_long_as_its_journal() {
    let (mut short, mut other) = (follower(1, []), follower(2, []));
    short.set_standing(HOUR, Standing { short_of: Some(Resource::Disk), ..Standing::default() });
    short.witness.to_ms = HOUR + 1000;

    for (now_ms, end) in [(HOUR + 1500, None), (2 * HOUR, Some(HOUR + 1000))] {
        other.witness.to_ms = now_ms;
        assert_eq!(outline(&[short.clone(), other.clone()]), [(Kind::Short(lack(1)), HOUR, end, Writes::LeaderStayed)]);
    }
}
