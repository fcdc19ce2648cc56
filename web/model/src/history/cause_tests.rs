//! The chains of causes in runs of all protocols.

use crate::history::causes::Trigger;
use crate::history::driver::Driver;
use crate::history::messages::SentMessage;
use crate::history::timeline::Timeline;
use crate::texts::protocols::PROTOCOLS;
use std::time::Duration;
use zebu_core::id::ServerId;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::stream::message::{MessageKind, Operation};

fn settle(run: &mut Timeline) {
    let end = run.world().now() + Duration::from_secs(3);
    while run.world().now() < end && run.step().is_some() {}
}

fn with_clients(spec: WorldSpec, count: u32) -> Timeline {
    let mut run = Timeline::new(Driver::free(WorldSpec { trace: true, ..spec }));
    settle(&mut run);
    for client in (0..count).map(ClientId) {
        run.command(Command::Connect { client, server: ServerId(1) }).unwrap();
    }
    settle(&mut run);
    run
}

fn write(run: &mut Timeline, client: u32) {
    run.command(Command::Ask { client: ClientId(client), line: format!("create /x{client} 1"), via: None }).unwrap();
}

/// For each wanted message: itself, its cause, and so on.
fn chains(run: &Timeline, is_wanted: fn(&SentMessage) -> bool) -> Vec<Vec<&SentMessage>> {
    let all = run.history().flow().upto(run.moment());
    let cause = |sent: &&SentMessage| all.iter().find(|earlier| Some(earlier.id) == sent.cause.message());
    all.iter().filter(|sent| is_wanted(sent)).map(|sent| std::iter::successors(Some(sent), cause).collect()).collect()
}

fn is_response(sent: &SentMessage) -> bool {
    sent.message.is_reply
        && matches!(sent.message.kind, MessageKind::Answer | MessageKind::Operation(Operation::Create))
}

fn kinds(chain: &[&SentMessage]) -> String {
    chain.iter().rev().map(|sent| sent.message.kind.name()).collect::<Vec<_>>().join(" ")
}

#[test]
fn in_every_protocol_a_response_leads_back_to_its_request() {
    for (name, protocol) in PROTOCOLS {
        let mut run = with_clients(WorldSpec { protocol, servers: 5, ..WorldSpec::default() }, 1);
        write(&mut run, 0);
        settle(&mut run);

        let chain = &chains(&run, is_response)[0];
        assert_eq!(chain.last().unwrap().cause, Trigger::Request, "{name}: {}", kinds(chain));
    }
}

#[test]
fn writes_that_share_a_sync_keep_their_own_causes() {
    let mut run = with_clients(WorldSpec { servers: 3, ..WorldSpec::default() }, 3);
    for server in (1..=3).map(ServerId) {
        run.command(Command::DiskDelay { server, millis: 100 }).unwrap();
    }
    (0..3).for_each(|client| write(&mut run, client));
    settle(&mut run);

    let chains = chains(&run, is_response);
    assert_eq!(chains.len(), 3);
    for chain in chains {
        assert_eq!(kinds(&chain), "create REQUEST PROPOSAL ACK COMMIT create");
        assert_eq!(chain[0].to, chain[5].from);
    }
}

#[test]
fn votes_and_the_steps_of_joining_have_their_causes() {
    let run = with_clients(WorldSpec { servers: 3, ..WorldSpec::default() }, 0);

    let votes = chains(&run, |sent| sent.message.kind == MessageKind::Vote);
    assert!(votes.iter().any(|chain| chain.len() == 2 && chain[0].message == chain[1].message), "an adopted vote");

    let joined = chains(&run, |sent| sent.message.kind == MessageKind::UpToDate);
    assert_eq!(kinds(&joined[0]), "FOLLOWERINFO LEADERINFO ACKEPOCH NEWLEADER ACK UPTODATE");
}
