//! Each kind of fault: messages, links, timers, disks, clocks, and random faults.

use zebu_core::id::ServerId;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::scenario::Player;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::fault::{Fault, MessageAct, MessageRule, TimerAct};
use zebu_core::sim::spec::WorldSpec;
use zebu_core::sim::trace::{LossReason, TraceEvent, TraceRecord};
use zebu_core::sim::view::{Flight, Place};
use zebu_core::sim::{CommandError, World};
use zebu_core::time::Instant;

const A: ClientId = ClientId(0);

fn s(id: i64) -> ServerId {
    ServerId(id)
}

fn ensemble() -> World {
    let mut world = World::new(WorldSpec::default());
    world.run_until(Instant(2_000_000));
    assert!(world.is_agreed(), "{}", world.summary());
    world.trace();
    world
}

fn with_client() -> World {
    let mut world = ensemble();
    world.command(&Command::Connect { client: A, server: s(1) }).unwrap();
    world.run_until(Instant(3_000_000));
    world.trace();
    world
}

fn ask(world: &mut World, line: &str) {
    world.command(&Command::Ask { client: A, line: line.into(), via: None }).unwrap();
}

fn fault(world: &mut World, fault: Fault) -> Result<(), CommandError> {
    world.command(&Command::Fault(fault))
}

fn act(world: &mut World, id: u64, act: MessageAct) -> Result<(), CommandError> {
    fault(world, Fault::Message { id, act })
}

/// Runs until a message of this kind is in flight.
fn fly(world: &mut World, kind: &str) -> Flight {
    for _ in 0..2000 {
        if let Some(flight) = world.flights().into_iter().find(|f| f.message.kind.name() == kind) {
            return flight;
        }
        world.step().expect("something happens");
    }
    panic!("no {kind} within 2000 events");
}

fn run(world: &mut World, ms: u64) -> Vec<TraceRecord> {
    world.run_until(Instant(world.now().0 + ms * 1000));
    world.trace()
}

fn safe(world: &World) {
    assert!(world.view().checks.iter().all(|c| c.broken.is_none()), "{:?}", world.view().checks);
}

#[test]
fn a_held_message_holds_all_later_ones_and_their_order_stays() {
    let mut world = with_client();
    ask(&mut world, "create /a 1");
    let first = fly(&mut world, "PROPOSAL");
    act(&mut world, first.id, MessageAct::Hold).unwrap();
    assert_eq!(act(&mut world, first.id, MessageAct::Hold).unwrap_err().code(), "message-held");
    let held = run(&mut world, 200);
    assert!(!held.iter().any(|r| matches!(&r.event, TraceEvent::Delivered { id, .. } if *id == first.id)));
    assert_eq!(world.active_faults().held[0], first.id);
    assert!(world.active_faults().held.len() > 1, "the commit waits for its proposal");
    act(&mut world, first.id, MessageAct::Release).unwrap();
    assert_eq!(act(&mut world, first.id, MessageAct::Release).unwrap_err().code(), "message-not-held");
    let kinds: Vec<String> = run(&mut world, 100)
        .iter()
        .filter_map(|r| match &r.event {
            TraceEvent::Delivered { from, to, message, .. } if *from == first.from && *to == first.to => {
                Some(message.kind.name().to_string())
            }
            _ => None,
        })
        .collect();
    let at = |kind: &str| kinds.iter().position(|k| k == kind);
    assert!(at("PROPOSAL") < at("COMMIT") && at("PROPOSAL").is_some(), "{kinds:?}");
    safe(&world);
}

#[test]
fn delivering_a_message_now_keeps_the_order_of_its_connection() {
    let mut world = with_client();
    ask(&mut world, "create /a 1");
    ask(&mut world, "create /b 1");
    let proposals = |world: &World| -> Vec<Flight> {
        let all = world.flights();
        let to = all.iter().find(|f| f.message.kind.name() == "PROPOSAL").map(|f| f.to);
        all.into_iter().filter(|f| f.message.kind.name() == "PROPOSAL" && Some(f.to) == to).collect()
    };
    while proposals(&world).len() < 2 {
        world.step().unwrap();
    }
    let two = proposals(&world);
    let refused = act(&mut world, two[1].id, MessageAct::Now).unwrap_err();
    assert_eq!(refused.code(), "message-not-first");
    assert!(refused.to_string().contains("TCP keeps the order"), "{refused}");
    let now = world.now();
    act(&mut world, two[0].id, MessageAct::Now).unwrap();
    let stepped = world.step().unwrap();
    assert_eq!((stepped.at, stepped.place), (now, two[0].to));
    act(&mut world, two[1].id, MessageAct::Now).unwrap();
    assert_eq!(world.step().unwrap().place, two[1].to);
    // Over a cut link nothing can be delivered.
    ask(&mut world, "create /c 1");
    let third = fly(&mut world, "PROPOSAL");
    if let (Place::Server(from), Place::Server(to)) = (third.from, third.to) {
        world.command(&Command::Cut { from, to, both: false }).unwrap();
    }
    assert_eq!(act(&mut world, third.id, MessageAct::Now).unwrap_err().code(), "message-behind-cut");
    assert_eq!(act(&mut world, 9_999_999, MessageAct::Now).unwrap_err().code(), "no-such-message");
}

#[test]
fn a_delayed_message_is_late_and_none_overtakes_it() {
    let mut world = with_client();
    ask(&mut world, "create /a 1");
    let first = fly(&mut world, "PROPOSAL");
    act(&mut world, first.id, MessageAct::Delay { millis: 300 }).unwrap();
    let late = world.flights().into_iter().find(|f| f.id == first.id).unwrap();
    assert_eq!(late.due, Instant(first.due.0 + 300_000));
    let times: Vec<Instant> = run(&mut world, 600)
        .iter()
        .filter(
            |r| matches!(&r.event, TraceEvent::Delivered { from, to, .. } if *from == first.from && *to == first.to),
        )
        .map(|r| r.at)
        .collect();
    assert_eq!(times.first(), Some(&late.due));
    safe(&world);
}

#[test]
fn dropping_a_message_breaks_its_connection() {
    let mut world = with_client();
    ask(&mut world, "create /a 1");
    let commit = fly(&mut world, "COMMIT");
    act(&mut world, commit.id, MessageAct::Drop).unwrap();
    let records = run(&mut world, 100);
    assert!(
        records
            .iter()
            .any(|r| matches!(&r.event, TraceEvent::Lost { id, why: LossReason::Dropped, .. } if *id == commit.id))
    );
    let stood_down = |r: &TraceRecord| matches!(&r.event, TraceEvent::Note { server, what: ProtocolEvent::StoodDown { .. } } if Place::Server(*server) == commit.to);
    assert!(records.iter().any(stood_down), "it looks for a leader again");
    run(&mut world, 4000);
    assert!(world.is_agreed(), "{}", world.summary());
    safe(&world);
}

#[test]
fn a_duplicate_is_discarded_by_the_receiver() {
    let mut world = with_client();
    ask(&mut world, "create /a 1");
    let proposal = fly(&mut world, "PROPOSAL");
    act(&mut world, proposal.id, MessageAct::Duplicate).unwrap();
    let records = run(&mut world, 300);
    let copies = records.iter().filter(|r| matches!(&r.event, TraceEvent::Lost { why: LossReason::Duplicate, .. }));
    assert_eq!(copies.count(), 1);
    assert!(world.is_agreed());
    safe(&world);
}

#[test]
fn a_message_rule_applies_once() {
    for (what, lost) in [(MessageAct::Drop, true), (MessageAct::Hold, false), (MessageAct::Delay { millis: 50 }, false)]
    {
        let mut world = with_client();
        let leader = world.leader().unwrap();
        let rule = MessageRule {
            kind: Some("COMMIT".into()),
            from: Some(Place::Server(leader)),
            to: Some(Place::Server(s(1))),
            with: None,
            act: what,
        };
        fault(&mut world, Fault::NextMessage(rule)).unwrap();
        assert_eq!(world.active_faults().rules.len(), 1);
        ask(&mut world, "create /a 1");
        let records = run(&mut world, 300);
        let caught: Vec<u64> = records
            .iter()
            .filter_map(|r| match &r.event {
                TraceEvent::Caught { id, .. } => Some(*id),
                _ => None,
            })
            .collect();
        assert_eq!(caught.len(), 1, "{what}");
        assert!(world.active_faults().rules.is_empty(), "{what}");
        let dropped = |r: &TraceRecord| matches!(&r.event, TraceEvent::Lost { id, why: LossReason::Dropped, .. } if *id == caught[0]);
        assert_eq!(records.iter().any(dropped), lost, "{what}");
        if what == MessageAct::Hold {
            act(&mut world, caught[0], MessageAct::Release).unwrap();
        }
        run(&mut world, 5000);
        assert!(world.is_agreed(), "{what}: {}", world.summary());
        safe(&world);
    }
    let mut world = ensemble();
    let rule = MessageRule { kind: None, from: None, to: None, with: None, act: MessageAct::Now };
    assert_eq!(fault(&mut world, Fault::NextMessage(rule)).unwrap_err().code(), "rule-act");
}

#[test]
fn an_unsteady_link_costs_time_but_loses_no_message() {
    let noisy = |seed: u64, on: bool| {
        let mut world = World::new(WorldSpec { seed, ..WorldSpec::default() });
        world.run_until(Instant(2_000_000));
        let leader = world.leader().unwrap();
        if on {
            for to in (1..=5).map(s).filter(|to| *to != leader) {
                let (jitter_ms, loss_percent, copy_percent) = (20, 30, 30);
                fault(&mut world, Fault::Unsteady { from: leader, to, jitter_ms, loss_percent, copy_percent }).unwrap();
            }
        }
        world.command(&Command::Connect { client: A, server: leader }).unwrap();
        for n in 0..20 {
            ask(&mut world, &format!("create /n{n} 1"));
        }
        world.run_until(Instant(20_000_000));
        safe(&world);
        assert!(world.is_agreed(), "{}", world.summary());
        assert_eq!(world.view().servers[0].tree.iter().filter(|z| z.path.starts_with("/n")).count(), 20);
        (world.digest(), world.active_faults())
    };
    let (once, again, calm) = (noisy(5, true), noisy(5, true), noisy(5, false));
    assert_eq!(once, again);
    assert_ne!(once.0, calm.0);
    assert!(once.1.links.iter().any(|l| l.resent > 0) && once.1.links.iter().any(|l| l.copies > 0), "{:?}", once.1);
    assert!(calm.1.links.is_empty());
}

#[test]
fn timers_can_expire_now_late_or_together() {
    let mut world = ensemble();
    let leader = world.leader().unwrap();
    let follower = (1..=5).map(s).find(|id| *id != leader).unwrap();
    let deadline = |world: &World, id: ServerId| world.view().servers[id.0 as usize - 1].deadline.unwrap().0;
    // Now.
    let now = world.now();
    fault(&mut world, Fault::Timer { server: follower, act: TimerAct::Fire }).unwrap();
    let stepped = world.step().unwrap();
    assert_eq!((stepped.at, stepped.place), (now, Place::Server(follower)));
    run(&mut world, 3000);
    // Late.
    let leader = world.leader().unwrap();
    let due = deadline(&world, leader);
    fault(&mut world, Fault::Timer { server: leader, act: TimerAct::Stretch { millis: 70 } }).unwrap();
    assert_eq!(deadline(&world, leader), Instant(due.0 + 70_000));
    run(&mut world, 1000);
    // Two candidates at once: both followers give up their leader at the same moment.
    let leader = world.leader().unwrap();
    let others: Vec<ServerId> = (1..=5).map(s).filter(|id| *id != leader).collect();
    world.command(&Command::Pause { server: leader }).unwrap();
    let far = |id| deadline(&world, id).0.abs_diff(deadline(&world, others[1]).0);
    assert!(far(others[0]) < 10_000_000);
    fault(&mut world, Fault::Timer { server: others[0], act: TimerAct::Align { with: others[1] } }).unwrap();
    assert!(deadline(&world, others[0]).0.abs_diff(deadline(&world, others[1]).0) <= 1);
    world.command(&Command::Kill { server: leader }).unwrap();
    assert_eq!(
        fault(&mut world, Fault::Timer { server: leader, act: TimerAct::Fire }).unwrap_err().code(),
        "server-down"
    );
    run(&mut world, 8000);
    assert!(world.leader().is_some_and(|l| l != leader), "{}", world.summary());
    safe(&world);
}

#[test]
fn a_lost_tail_contains_only_unsynced_records() {
    let mut world = with_client();
    let leader = world.leader().unwrap();
    let follower = (1..=5).map(s).find(|id| *id != leader && *id != s(1)).unwrap();
    world.command(&Command::DiskDelay { server: follower, millis: 5000 }).unwrap();
    ask(&mut world, "create /a 1");
    run(&mut world, 300);
    let view = world.view().servers[follower.0 as usize - 1].clone();
    let unsynced: Vec<_> = view.log.iter().filter(|c| !c.synced).map(|c| c.zxid).collect();
    assert!(!unsynced.is_empty(), "written and not synced: shown so");
    fault(&mut world, Fault::LoseTail { server: follower }).unwrap();
    assert!(world.active_faults().servers.iter().any(|t| t.server == follower && t.loses_tail));
    world.command(&Command::Kill { server: follower }).unwrap();
    let stopped = world.view().servers[follower.0 as usize - 1].clone();
    let kept: Vec<_> = view.log.iter().filter(|c| c.synced).map(|c| c.zxid).collect();
    assert_eq!(stopped.log.iter().map(|c| c.zxid).collect::<Vec<_>>(), kept);
    safe(&world);
}

#[test]
fn a_server_with_a_full_disk_stops_and_can_restart_when_there_is_room() {
    let mut world = with_client();
    let leader = world.leader().unwrap();
    let follower = (1..=5).map(s).find(|id| *id != leader && *id != s(1)).unwrap();
    fault(&mut world, Fault::DiskFull { server: follower, full: true }).unwrap();
    ask(&mut world, "create /a 1");
    let records = run(&mut world, 500);
    let why = records.iter().find_map(|r| match &r.event {
        TraceEvent::Halted { server, why } if *server == follower => Some(why.clone()),
        _ => None,
    });
    assert!(why.as_ref().is_some_and(|w| w.contains("no space left")), "{why:?}");
    fault(&mut world, Fault::DiskFull { server: follower, full: false }).unwrap();
    world.command(&Command::Restart { server: follower }).unwrap();
    run(&mut world, 5000);
    assert!(world.is_agreed(), "{}", world.summary());
    safe(&world);
}

#[test]
fn a_wrong_clock_changes_when_sessions_expire() {
    let expires = |world: &World| {
        let leader = world.leader().unwrap();
        let view = world.view();
        view.servers[leader.0 as usize - 1].sessions.iter().find_map(|s| s.expires).expect("a session")
    };
    let mut world = with_client();
    let leader = world.leader().unwrap();
    let before = expires(&world);
    fault(&mut world, Fault::ClockJump { server: leader, millis: 2000 }).unwrap();
    assert_eq!(expires(&world), Instant(before.0 - 2_000_000), "the leader thinks that it is later");
    fault(&mut world, Fault::ClockJump { server: leader, millis: -2000 }).unwrap();
    assert_eq!(expires(&world), before, "it stands still until the others have caught up");
    fault(&mut world, Fault::ClockRate { server: leader, percent: 200 }).unwrap();
    assert!(world.active_faults().servers.iter().any(|t| t.server == leader && t.clock_percent == 200));
    assert_eq!(fault(&mut world, Fault::ClockRate { server: leader, percent: 0 }).unwrap_err().code(), "too-little");
    safe(&world);
}

#[test]
fn ten_minutes_of_random_faults_violate_no_invariant_and_repeat_exactly() {
    let run_with_faults = |seed: u64| {
        let mut world = World::new(WorldSpec { trace: false, ..WorldSpec::default() });
        world.run_until(Instant(2_000_000));
        fault(&mut world, Fault::Random { seed }).unwrap();
        assert_eq!(world.active_faults().random_seed, Some(seed));
        world.command(&Command::Connect { client: A, server: s(1) }).unwrap();
        for minute in 0..10u64 {
            for n in 0..10u64 {
                if !world.client_is_over(A) {
                    ask(&mut world, &format!("create /m{minute}-{n} 1"));
                }
                world.run_until(Instant(2_000_000 + minute * 60_000_000 + (n + 1) * 6_000_000));
            }
        }
        safe(&world);
        fault(&mut world, Fault::StopRandom).unwrap();
        world.run_until(Instant(world.now().0 + 30_000_000));
        assert!(world.is_agreed(), "{}", world.summary());
        safe(&world);
        (world.events(), world.digest())
    };
    for seed in [1, 2, 3] {
        let once = run_with_faults(seed);
        assert!(once.0 > 5_000, "{once:?}");
        if seed == 1 {
            assert_eq!(once, run_with_faults(seed));
        }
    }
}

#[test]
fn upcoming_events_are_listed_in_the_order_in_which_they_happen() {
    let mut world = with_client();
    ask(&mut world, "create /a 1");
    for _ in 0..300 {
        let coming = world.upcoming(8);
        assert!((1..=8).contains(&coming.len()));
        assert!(coming.windows(2).all(|w| w[0].event.at <= w[1].event.at));
        assert_eq!(Some(coming[0].event.clone()), world.view().next.map(|next| next.event));
        let stepped = world.step().unwrap();
        assert_eq!((stepped.at, stepped.place), (coming[0].event.at, coming[0].event.place));
    }
}

#[test]
fn scenarios_can_inject_these_faults() {
    let text = r#"{
        "name": "active_faults", "title": {"en": "t", "zh": "t"}, "world": {},
        "steps": [
            {"do": {"until": {"condition": {"leader": {}}, "within_ms": 3000}}},
            {"do": {"run": {"ms": 500}}},
            {"do": {"press": {"connect": {"client": "A", "server": 1}}}},
            {"do": {"run": {"ms": 300}}},
            {"do": {"press": {"trouble": {"next-message": {"which": {"kind": "COMMIT", "from": "leader", "to": 1}, "act": "hold"}}}}},
            {"do": {"press": {"ask": {"client": "A", "line": "create /a 1"}}}},
            {"do": {"run": {"ms": 200}}},
            {"do": {"expect": {"waiting": "A"}}},
            {"do": {"press": {"trouble": {"message": {"which": {"kind": "COMMIT", "to": 1}, "act": "release"}}}}},
            {"do": {"run": {"ms": 100}}},
            {"do": {"expect": {"answered": {"client": "A"}}}},
            {"do": {"press": {"trouble": {"clock-rate": {"server": "leader", "percent": 150}}}}},
            {"do": {"press": {"trouble": {"unsteady": {"from": "leader", "to": "followers", "loss_percent": 10}}}}},
            {"do": {"press": {"trouble": {"fire-timer": "leader"}}}},
            {"do": {"press": {"trouble": {"chaos": {"seed": 4}}}}},
            {"do": {"run": {"ms": 5000}}},
            {"do": {"press": {"trouble": "calm"}}},
            {"do": {"until": {"condition": "agreed", "within_ms": 30000}}},
            {"do": {"expect": "safe"}}
        ]
    }"#;
    let run = zebu_scenario_file::read_bundled(text).unwrap().run;
    let written = zebu_scenario_file::write(&run).to_string();
    assert_eq!(zebu_scenario_file::read_bundled(&written).unwrap().run, run);

    let mut player = Player::of(run);
    player.run_to_end().unwrap_or_else(|e| panic!("{e}"));
}
