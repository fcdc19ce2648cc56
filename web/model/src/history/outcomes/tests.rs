//! The outcomes of the stories that a class is shown.

use super::{OutcomeKind, Write};
use crate::history::driver::Driver;
use crate::history::timeline::Timeline;
use crate::settings::{free_setup, new_world};
use std::time::Duration;
use zebu_core::config::BrokenRule;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};

const A: ClientId = ClientId(0);
const B: ClientId = ClientId(1);

/// Server 5 leads. Client A is at server 4, and B at server 1.
struct Story {
    timeline: Timeline,
    told: usize,
}

impl Story {
    fn new() -> Story {
        let mut story = Story { timeline: Timeline::new(Driver::of(&free_setup(new_world()))), told: 0 };
        assert_eq!(story.after_seconds(1), ["5 leads"]);

        story.give(Command::Connect { client: A, server: ServerId(4) });
        story.give(Command::Connect { client: B, server: ServerId(1) });
        story.ask(A, "create /x 10");
        assert_eq!(story.after_seconds(1), ["A's /x=10 is committed"]);
        story
    }

    fn give(&mut self, command: Command) {
        self.timeline.command(command).unwrap();
    }

    fn ask(&mut self, client: ClientId, line: &str) {
        self.give(Command::Ask { client, line: line.into(), via: None });
    }

    fn stop(&mut self, server: i64) {
        self.give(Command::Kill { server: ServerId(server) });
    }

    fn until_logged_by(&mut self, count: usize, label: &str) {
        let holders = |timeline: &Timeline| {
            let servers = timeline.world().view().servers;
            let entries = servers.iter().flat_map(|server| &server.log);
            entries.filter(|cell| cell.synced && cell.transaction.label() == label).count()
        };
        while holders(&self.timeline) < count {
            self.timeline.step().unwrap();
        }
    }

    /// The outcomes since the last call.
    fn after_seconds(&mut self, seconds: u64) -> Vec<String> {
        let end = self.timeline.world().now() + Duration::from_secs(seconds);
        while self.timeline.world().now() < end && self.timeline.step().is_some() {}

        let all = self.timeline.history().outcomes().all();
        let new = all[self.told..].iter().map(|outcome| words(&outcome.kind)).collect();
        self.told = all.len();
        new
    }
}

fn words(kind: &OutcomeKind) -> String {
    let ids = |ids: &[ServerId]| ids.iter().map(ServerId::to_string).collect::<String>();
    let author = |write: &Write| write.client.map_or("somebody".into(), |client| client.to_string());
    let write = kind.write().map(|write| format!("{}'s {}", author(write), write.transaction.label()));
    let write = write.unwrap_or_default();

    match kind {
        OutcomeKind::Committed { .. } => format!("{write} is committed"),
        OutcomeKind::Waits { .. } => format!("{write} waits"),
        OutcomeKind::Discarded { is_lost: true, .. } => format!("{write} is lost"),
        OutcomeKind::Discarded { holders, .. } => format!("{write} is discarded by {}", ids(holders)),
        OutcomeKind::NotCarriedOut { client, request, why, .. } => format!("{client}'s {}: {why:?}", request.line),
        OutcomeKind::Answered { client, request, .. } => format!("{client}'s {} is answered", request.line),
        OutcomeKind::Survived { .. } => format!("{write} survives"),
        OutcomeKind::Elected { leader, .. } => format!("{leader} leads"),
        OutcomeKind::GaveUp { leader, .. } => format!("{leader} gives up"),
        OutcomeKind::NoMajority { servers, .. } => format!("{} are no majority", ids(servers)),
        OutcomeKind::CaughtUp { .. } => "one has caught up".into(),
        OutcomeKind::WatchFired { client, path, .. } => format!("{client} hears of {path}"),
        OutcomeKind::SessionExpired { client, ephemerals, .. } => format!("{} expires {ephemerals:?}", client.unwrap()),
    }
}

#[test]
fn the_write_of_a_minority_waits_and_is_discarded_once() {
    let mut story = Story::new();
    story.give(Command::Partition { groups: vec![[1, 2, 3].map(ServerId).into(), [4, 5].map(ServerId).into()] });
    story.ask(A, "set /x 20");
    assert_eq!(story.after_seconds(1), ["45 are no majority", "A's /x=20 waits"]);

    let mut failover = story.after_seconds(3);
    failover.sort();
    assert_eq!(failover, ["3 leads", "5 gives up"]);
    story.ask(B, "set /x 30");
    assert_eq!(story.after_seconds(1), ["B's /x=30 is committed"]);

    story.give(Command::HealAll);
    let mut repair = story.after_seconds(20);
    repair.retain(|outcome| !outcome.contains("expires"));
    assert_eq!(repair, ["A's /x=20 is discarded by 45", "one has caught up", "one has caught up"]);
}

#[test]
fn a_write_that_a_majority_has_survives_its_leader() {
    let mut story = Story::new();
    story.ask(A, "set /x 20");
    story.until_logged_by(3, "/x=20");
    story.stop(5);
    assert_eq!(story.after_seconds(5), ["4 leads", "A's /x=20 survives"]);
}

#[test]
fn a_write_that_only_the_leader_has_is_discarded_when_it_returns() {
    let mut story = Story::new();
    story.ask(A, "set /x 20");
    story.until_logged_by(1, "/x=20");
    story.give(Command::Partition { groups: vec![[1, 2, 3, 4].map(ServerId).into(), vec![ServerId(5)]] });
    story.stop(5);
    assert_eq!(story.after_seconds(5), ["5 are no majority", "A's /x=20 waits", "4 leads"]);

    story.give(Command::HealAll);
    story.give(Command::Restart { server: ServerId(5) });
    assert_eq!(story.after_seconds(5), ["A's /x=20 is discarded by 5", "one has caught up"]);
}

#[test]
fn the_third_stop_of_five_ends_the_majority() {
    let mut story = Story::new();
    story.stop(2);
    story.stop(3);
    assert_eq!(story.after_seconds(1), [""; 0]);
    story.stop(1);
    assert_eq!(story.after_seconds(30), ["45 are no majority", "5 gives up"]);
}

#[test]
fn the_session_of_a_stopped_client_expires_and_its_watcher_hears_of_it() {
    let mut story = Story::new();
    story.ask(A, "create -e /lock mine");
    story.after_seconds(1);
    story.ask(B, "get -w /lock");
    story.give(Command::KillClient { client: A });
    assert_eq!(story.after_seconds(10), ["B's get -w /lock is answered", r#"A expires ["/lock"]"#, "B hears of /lock"]);
}

#[test]
fn a_write_that_waits_behind_a_read_has_its_client() {
    for server in [4, 5].map(ServerId) {
        let mut story = Story::new();
        story.give(Command::Ask { client: A, line: "get /x".into(), via: Some(server) });
        story.after_seconds(1);

        for line in ["set /x 20", "get /x", "set /x 30"] {
            story.ask(A, line);
        }
        assert_eq!(
            story.after_seconds(1),
            ["A's /x=20 is committed", "A's get /x is answered", "A's /x=30 is committed"]
        );
    }
}

#[test]
fn a_write_whose_client_has_left_before_the_commit_is_no_news_at_the_next_election() {
    for holders in [0, 1] {
        let mut story = Story::new();
        story.ask(A, "set /x 20");
        story.until_logged_by(holders, "/x=20");
        story.give(Command::KillClient { client: A });
        assert_eq!(story.after_seconds(10), ["A's /x=20 is committed", "A expires []"]);

        story.stop(5);
        assert_eq!(story.after_seconds(5), ["4 leads"]);
    }
}

#[test]
fn a_saved_run_has_the_outcomes_of_each_command_of_one_moment() {
    let mut story = Story::new();
    for server in 1..=4 {
        story.stop(server);
    }
    let told = story.after_seconds(1);
    assert_eq!(told[..2], ["45 are no majority", "5 are no majority"]);

    let (logs, current) = story.timeline.logs();
    let mut saved = Timeline::with_branches(Driver::of(&free_setup(new_world())), logs, current);
    while saved.moment() < story.timeline.moment() {
        saved.step().unwrap();
    }
    assert_eq!(saved.history().outcomes().all(), story.timeline.history().outcomes().all());
}

#[test]
fn the_ack_of_a_follower_that_has_stopped_is_not_counted() {
    let mut story = Story::new();
    story.stop(2);
    story.stop(3);
    story.give(Command::DiskDelay { server: ServerId(4), millis: 100 });
    story.ask(A, "set /x 20");
    while story.timeline.world().view().servers[4].outstanding.iter().all(|(_, acks)| acks.len() < 2) {
        story.timeline.step().unwrap();
    }

    story.stop(1);
    assert_eq!(story.after_seconds(1)[..2], ["45 are no majority", "A's /x=20 waits"]);
    let mut kinds = story.timeline.history().outcomes().all().iter().map(|outcome| &outcome.kind);
    assert!(kinds.any(|kind| matches!(kind, OutcomeKind::Waits { acks, .. } if *acks == [4, 5].map(ServerId))));
}

#[test]
fn the_write_of_a_leader_that_has_a_successor_waits_too() {
    let mut story = Story::new();
    story.give(Command::Ask { client: A, line: "get /x".into(), via: Some(ServerId(5)) });
    story.after_seconds(1);

    story.give(Command::Pause { server: ServerId(5) });
    story.give(Command::Partition { groups: vec![[1, 2, 3, 4].map(ServerId).into(), vec![ServerId(5)]] });
    story.ask(A, "set /x 20");
    assert_eq!(story.after_seconds(3), ["4 leads"]);

    story.give(Command::Resume { server: ServerId(5) });
    assert_eq!(story.after_seconds(3), ["5 are no majority", "A's /x=20 waits", "5 gives up"]);
}

#[test]
fn another_branch_forgets_what_has_not_happened_on_it() {
    let mut story = Story::new();
    story.ask(A, "set /x 20");
    story.until_logged_by(3, "/x=20");
    let before_commit = story.timeline.moment();
    assert_eq!(story.after_seconds(1), ["A's /x=20 is committed"]);

    story.timeline.seek(before_commit);
    story.stop(5);
    story.told -= 1;
    assert_eq!(story.after_seconds(5), ["4 leads", "A's /x=20 survives"]);
}

#[test]
fn a_write_that_never_reaches_a_leader_is_not_carried_out() {
    let mut story = Story::new();
    story.stop(5);
    story.ask(B, "set /x 20");
    assert_eq!(story.after_seconds(5), ["B's set /x 20: NoLeader", "4 leads"]);

    let mut story = Story::new();
    story.give(Command::Partition { groups: vec![[2, 3, 4, 5].map(ServerId).into(), vec![ServerId(1)]] });
    story.ask(B, "set /x 30");
    assert_eq!(story.after_seconds(5), ["1 are no majority", "B's set /x 30: NoLeader"]);
}

#[test]
fn a_request_that_waits_for_a_connection_ends_with_its_session_or_its_client() {
    for is_stopped in [false, true] {
        let mut story = Story::new();
        story.give(Command::Partition { groups: vec![[1, 2, 3].map(ServerId).into(), [4, 5].map(ServerId).into()] });
        story.after_seconds(15);
        story.ask(A, "set /x 20");
        story.ask(A, "get /x");
        assert_eq!(story.after_seconds(1), [""; 0]);

        story.give(if is_stopped { Command::KillClient { client: A } } else { Command::HealAll });
        let mut told = story.after_seconds(20);
        told.retain(|outcome| outcome.starts_with("A's"));
        assert_eq!(told, ["A's set /x 20: NotSent", "A's get /x: NotSent"]);
    }
}

#[test]
fn a_refused_write_and_a_read_without_an_answer_are_not_carried_out() {
    let mut story = Story::new();
    story.ask(A, "create /a/b 1");
    assert_eq!(story.after_seconds(1), ["A's create /a/b 1: Refusal(Some(NoNode))"]);

    story.ask(B, "get /x");
    story.stop(1);
    assert_eq!(story.after_seconds(1), ["B's get /x: NoAnswer"]);
}

#[test]
fn two_equal_writes_have_an_outcome_each() {
    let mut story = Story::new();
    story.ask(B, "set /x 20");
    story.until_logged_by(5, "/x=20");
    story.give(Command::Partition { groups: vec![[2, 3, 4, 5].map(ServerId).into(), vec![ServerId(1)]] });
    story.ask(B, "set /x 20");

    let mut told = story.after_seconds(5);
    told.retain(|outcome| outcome.starts_with("B's"));
    assert_eq!(told, ["B's /x=20 is committed", "B's set /x 20: NoLeader"]);
}

#[test]
fn with_a_broken_rule_a_confirmed_write_is_lost_when_the_next_leader_lacks_it() {
    let mut story = Story::new();
    story.give(Command::Break { rule: Some(BrokenRule::CommitWithoutQuorum) });
    story.give(Command::Partition { groups: vec![[1, 2, 3].map(ServerId).into(), [4, 5].map(ServerId).into()] });
    story.ask(A, "set /x 20");
    let told = story.after_seconds(5);
    assert_eq!(told.iter().filter(|outcome| outcome.ends_with("/x=20 is lost")).count(), 1, "{told:?}");
}
