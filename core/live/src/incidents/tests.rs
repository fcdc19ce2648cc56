use super::*;
use crate::checkup::Resource;
use crate::standing::Standing;
use zebu_protocol::id::{SessionId, Zxid};
use zebu_protocol::protocol_event::{NotKept, StandDown};

const HOUR: i64 = 3_600_000;
const NOW: i64 = 3 * HOUR;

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

/// A server that began to follow server 3 at time 0. Its journal reaches the present.
fn follower(id: i64, events: impl IntoIterator<Item = (i64, Event)>) -> Journal {
    let mut journal = Journal::new(ServerId(id), 0);
    journal.witness.to_ms = NOW;
    journal.add(0, serves(3, 1));
    events.into_iter().for_each(|(at_ms, event)| journal.add(at_ms, event));
    journal
}

/// The same for a server that was killed or paused.
fn ended(id: i64, at_ms: i64) -> Journal {
    let mut journal = follower(id, []);
    journal.witness.to_ms = at_ms;
    journal
}

/// A later process of a server.
fn restarted(id: i64, at_ms: i64) -> Journal {
    let mut journal = Journal::new(ServerId(id), at_ms);
    journal.witness.to_ms = NOW;
    journal.add(at_ms, Event::Started);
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
        let mut journal = Journal::new(ServerId(id), HOUR);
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
    assert_eq!((incidents[0].to_ms, &incidents[0].first.event), (Some(HOUR + 9000), &lost(1)));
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
fn the_journals_of_killed_servers_do_not_hide_an_outage() {
    let survivor = follower(1, [(HOUR, stops(StandDown::LeaderGone, 0))]);
    let of_late_lab = chronicle([survivor.clone()].iter()).incidents.remove(0);
    let of_open_lab = chronicle([survivor, ended(2, HOUR - 500), ended(3, HOUR - 500)].iter()).incidents.remove(0);
    assert_eq!(of_open_lab, of_late_lab);

    // It can't know whether only it has lost the leader.
    let Incident { kind, stopped, cause, .. } = of_late_lab;
    assert_eq!((kind, stopped, cause), (Kind::NoLeader, vec![ServerId(1)], None));
}

#[test]
fn a_lost_server_without_a_journal_is_not_said_to_stay_away() {
    let lost_track = |leader: i64| {
        let elected = [(2 * HOUR, stops(StandDown::LostQuorum, 0)), (2 * HOUR + 300, serves(leader, 2))];
        let mut journal = follower(3, [(HOUR, Event::LearnerLost(ServerId(1)))].into_iter().chain(elected));
        journal.terms = vec![(0, if leader == 3 { NOW } else { 2 * HOUR })];

        let mut told = chronicle([journal].iter());
        told.witnesses.push(Witness { server: ServerId(1), from_ms: 0, to_ms: NOW, is_sampled: true });
        let absence = told.incidents.iter().find(|one| one.kind == Kind::Lost(ServerId(1))).unwrap();
        (absence.to_ms, told.lost_track_ms(absence))
    };
    assert_eq!([1, 2, 3].map(lost_track), [(Some(2 * HOUR + 300), None), (None, Some(2 * HOUR)), (None, None)]);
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
    let mut leader = stalled(&[(0, 7000)]);
    leader.add(HOUR + 7000, stopped);
    leader.witness.to_ms = HOUR + 7000;

    let journals = [ended(1, HOUR), ended(2, HOUR), leader, restarted(3, HOUR + 7500)];
    let outage = chronicle(journals.iter()).incidents.into_iter().find(Incident::is_outage).unwrap();
    assert_eq!((outage.from_ms, outage.cause), (HOUR, None));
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
    let mut leader = stalled(&[(0, 5000), (25_000, 34_000), (50_000, 56_000)]);
    leader.add(HOUR + 34_000, Event::SlowSync { took_ms: 9000 });

    let (gone, disk) = (Cause::Gone(vec![ServerId(1)]), Cause::Disks(vec![ServerId(3)]));
    assert_eq!(
        stalls(&[ended(1, HOUR), restarted(1, HOUR + 4500), leader]),
        [(5000, Some(gone)), (9000, Some(disk)), (6000, None)]
    );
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
    let dead = |id| restarted(id, HOUR + 5500);
    let well = |id| follower(id, []);
    let away = |id| ended(id, HOUR - 600_000);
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
    let mut again = restarted(1, HOUR + 5000);
    again.add(HOUR + 5200, serves(3, 1));
    let journals = [follower(3, [(HOUR, Event::LearnerLost(one))]), again];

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
        ended(3, HOUR),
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
fn only_what_was_seen_of_a_server_itself_makes_it_the_cause() {
    let cause = |journals: &[Journal]| chronicle(journals.iter()).incidents.into_iter().find_map(|one| one.cause);
    let (one, two, three) = (ServerId(1), ServerId(2), ServerId(3));
    let elects = || [(HOUR, stops(StandDown::LeaderSilent, 9000)), (HOUR + 200, serves(2, 2))];
    let with_leader = |events: Vec<_>| [follower(1, elects()), follower(2, elects()), follower(3, events)];

    let cut_off = [Event::LearnerLost(one), Event::LearnerLost(two), stops(StandDown::LostQuorum, 9000)];
    assert_eq!(cause(&with_leader(cut_off.map(|event| (HOUR - 10, event)).into())), Some(Cause::Contact(three)));
    let killed = [follower(1, elects()), follower(2, elects()), ended(3, HOUR - 9000), restarted(3, HOUR + 1000)];
    assert_eq!(cause(&killed), Some(Cause::Gone(vec![three])));
    assert_eq!(cause(&killed[..3]), Some(Cause::Contact(three)), "it may be cut off from the lab too");

    let meanwhile = [ended(1, HOUR - 4000), restarted(1, HOUR - 3000), follower(2, elects()), follower(3, [])];
    assert_eq!(cause(&meanwhile), Some(Cause::Contact(three)));
    assert_eq!(cause(&with_leader(vec![(HOUR, stops(StandDown::DiskHangs, 9000))])), Some(Cause::Disks(vec![three])));

    let abandoned = [(HOUR + 10, stops(StandDown::LostQuorum, 0)), (HOUR + 50_200, serves(3, 2))];
    let mut journals = vec![ended(1, HOUR), ended(2, HOUR), follower(3, abandoned)];
    journals.extend([1, 2].map(|id| restarted(id, HOUR + 50_000)));
    assert_eq!(cause(&journals), Some(Cause::Gone(vec![one, two])));

    let restarted_before = [(HOUR - 15_000, Event::Started), (HOUR - 14_000, serves(3, 1))];
    let journals = [follower(1, restarted_before.into_iter().chain(elects())), follower(2, elects())];
    assert_eq!(cause(&journals), Some(Cause::Contact(three)));
}

#[test]
fn a_server_that_goes_on_after_a_pause_blames_nobody_and_adds_no_incident() {
    let (resumed, lost) = (HOUR + 20_000, |id| Event::LearnerLost(ServerId(id)));
    let elects = [(HOUR, stops(StandDown::LeaderSilent, 9000)), (HOUR + 200, serves(2, 2))];
    let deposed = [(resumed, lost(1)), (resumed, lost(2)), (resumed + 1500, stops(StandDown::LostQuorum, 0))];
    let events = deposed.into_iter().chain([(resumed + 1600, serves(2, 2))]);

    let mut journals = [follower(1, elects.clone()), follower(2, elects), follower(3, events)];
    journals[2].add_stall(Stall { from_ms: resumed, to_ms: resumed + 1500 });
    let kinds: Vec<Kind> = outline(&journals).into_iter().map(|(kind, ..)| kind).collect();
    assert_eq!(kinds, [elected(2, 2), elected(3, 1)]);
}

#[test]
fn elections_are_told_after_the_data_was_emptied_or_an_older_copy_was_put_back() {
    for (newest, again) in [(1, 1), (5, 1), (5, 3), (5, 5)] {
        let looks = Event::StoppedServing { leader: None, why: None, stalled_ms: 0 };
        let anew = [(60_000, serves(3, newest)), (HOUR, looks.clone()), (HOUR + 5000, serves(3, again))];
        let next = [(2 * HOUR, looks.clone()), (2 * HOUR + 1000, serves(1, again + 1))];

        let mut leader = follower(3, anew);
        leader.witness.to_ms = 2 * HOUR;
        let journals = [follower(1, next), leader, restarted(3, 2 * HOUR + 2000)];
        let last = chronicle(journals.iter()).incidents.remove(0);
        assert_eq!((last.kind, last.cause), (elected(1, again + 1), Some(Cause::Gone(vec![ServerId(3)]))));
    }
}

#[test]
fn the_epochs_in_the_journal_of_a_reused_machine_do_not_count_once_it_has_joined() {
    let next = |id| [(HOUR, stops(StandDown::LeaderGone, 0)), (HOUR + 50, serves(id, 2))];
    let reused = [(10_000, serves(2, 9)), (60_000, serves(3, 1))].into_iter().chain(next(2));
    let dead = restarted(3, HOUR + 1000);

    let last = chronicle([follower(1, reused), follower(2, next(2)), dead].iter()).incidents.remove(0);
    assert_eq!((last.kind, last.cause), (elected(2, 2), Some(Cause::Gone(vec![ServerId(3)]))));
}

#[test]
fn a_server_that_was_soon_back_does_not_explain_a_long_outage() {
    let cause = |back_ms: i64, elected_ms: Option<i64>| {
        let elected = elected_ms.map(|ms| (HOUR + ms, serves(2, 2)));
        let two = follower(2, [(HOUR, stops(StandDown::LeaderGone, 0))].into_iter().chain(elected));
        let mut journals = [two, restarted(3, HOUR + back_ms)];
        journals.iter_mut().for_each(|journal| journal.witness.to_ms = HOUR + 30_000);

        let incidents = chronicle(journals.iter().chain([&ended(3, HOUR)])).incidents;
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
    let hung = Event::SlowSync { took_ms: 20_000 };
    let two =
        follower(2, [(HOUR, stops(StandDown::LeaderGone, 0)), (HOUR + 20_000, hung), (HOUR + 20_100, serves(2, 2))]);

    let last = chronicle([two, ended(3, HOUR), restarted(3, HOUR + 300)].iter()).incidents.remove(0);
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

#[test]
fn an_election_says_what_became_of_the_clients() {
    let events = [(HOUR, stops(StandDown::LeaderGone, 0)), (HOUR + 20, serves(2, 2))];
    let mut journals = [follower(1, events.clone()), follower(2, events), ended(3, HOUR)];
    journals[0].add_held_clients(HeldClients { at_ms: HOUR + 21, count: 4, not_kept: None });
    journals[1].add_held_clients(HeldClients { at_ms: HOUR + 20, count: 3, not_kept: None });
    journals[1].add_held_clients(HeldClients { at_ms: HOUR + 20, count: 1, not_kept: Some(NotKept::SessionGone) });
    // This server has only rejoined its leader.
    journals[0].add_held_clients(HeldClients { at_ms: 2 * HOUR, count: 9, not_kept: Some(NotKept::OtherEpoch) });

    let chronicle = chronicle(journals.iter());
    let election = chronicle.incidents.iter().find(|incident| incident.kind == elected(2, 2)).unwrap();
    let not_kept = election.parts.iter().filter(|part| matches!(part.event, Event::ClientsNotKept(..)));
    assert_eq!(election.kept_clients(), 7);
    assert_eq!(Vec::from_iter(not_kept.map(|part| &part.event)), [&Event::ClientsNotKept(1, NotKept::SessionGone)]);
}
