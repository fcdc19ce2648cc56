//! The hard cases of each recipe, with responses given by hand.

use super::*;
use alloc::string::ToString;
use alloc::{format, vec};
use bytes::Bytes;
use core::time::Duration;
use zebu_protocol::wire::client::{EventKind, WatcherEvent};
use zebu_protocol::wire::record::Stat;

const ME: SessionId = SessionId(5);

/// A recipe with its pending request and its events.
struct Fixture {
    recipe: Recipe,
    now: Instant,
    asked: Option<Request>,
    events: Vec<Event>,
}

impl Fixture {
    fn new(line: &str) -> Fixture {
        let mut fixture = Fixture {
            recipe: Recipe::new(line.parse().unwrap(), "A", 7),
            now: Instant(1_000_000),
            asked: None,
            events: Vec::new(),
        };
        fixture.connect(true);
        fixture
    }

    fn call(&mut self, call: impl FnOnce(&mut Recipe, Instant, &mut Vec<Output>)) {
        let mut out = Vec::new();
        call(&mut self.recipe, self.now, &mut out);
        for output in out {
            match output {
                Output::Request(request) => assert_eq!(self.asked.replace(request), None, "two at a time"),
                Output::Event(event) => self.events.push(event),
            }
        }
    }

    fn connect(&mut self, fresh: bool) {
        self.call(|recipe, now, out| recipe.on_connected(now, ME, fresh, out));
    }

    /// The pending request, by its name and path.
    fn asks(&mut self) -> (&'static str, String) {
        let request = self.asked.as_ref().expect("nothing is asked");
        (crate::client::command_line::name(request), crate::client::command_line::label(request))
    }

    fn answer(&mut self, answer: Result<Response, RequestError>) {
        assert!(self.asked.take().is_some(), "nothing is asked");
        self.call(|recipe, now, out| recipe.on_answer(now, answer.map(|r| (Zxid(9), r)), out));
    }

    fn refuse(&mut self, error: ZkError) {
        self.answer(Err(RequestError::Refused(error)));
    }

    fn lose_connection(&mut self) {
        let until = self.now + Duration::from_secs(2);
        self.call(|recipe, now, out| recipe.on_disconnected(now, until, out));
        if self.asked.take().is_some() {
            self.call(|recipe, now, out| recipe.on_answer(now, Err(RequestError::Lost), out));
        }
    }

    fn deleted(&mut self, path: &str) {
        let event = WatcherEvent { kind: EventKind::Deleted, path: path.into() };
        self.call(|recipe, now, out| recipe.on_watch(now, &event, out));
    }

    fn take_events(&mut self) -> Vec<Event> {
        core::mem::take(&mut self.events)
    }
}

fn names(list: &[&str]) -> Result<Response, RequestError> {
    Ok(Response::Children(list.iter().map(ToString::to_string).collect()))
}

fn data(owner: SessionId, text: &'static str) -> Result<Response, RequestError> {
    let stat = Stat { czxid: Zxid(4), ephemeral_owner: owner.0, ..Stat::default() };
    Ok(Response::Data(Some(Bytes::from_static(text.as_bytes())), stat))
}

/// The path of our znode without the counter, from the pending create.
fn name_prefix(fixture: &Fixture) -> String {
    match &fixture.asked {
        Some(Request::Create { path, .. }) => path.clone(),
        other => panic!("{other:?}"),
    }
}

/// The connection breaks during the create. The znode is found by its unique name and not created twice.
#[test]
fn a_znode_is_found_after_its_create_was_unanswered() {
    for (line, found) in [("queue-lock /locks", true), ("queue-lock /locks", false), ("write-lock /locks", true)] {
        let mut fixture = Fixture::new(line);
        let path = name_prefix(&fixture);
        fixture.lose_connection();
        assert_eq!(fixture.asked, None, "without a connection nothing is asked");
        fixture.connect(false);
        assert_eq!(fixture.asks(), ("sync", "/locks".into()));
        fixture.answer(Ok(Response::Path("/locks".into())));
        assert_eq!(fixture.asks(), ("ls", "/locks".into()));
        let name = format!("{}0000000003", znode::name(&path));
        if found {
            fixture.answer(names(&["lock-0-0000000001", &name]));
            assert_eq!(fixture.asks(), ("stat", format!("/locks/{name}")));
            fixture.answer(Ok(Response::Stat(Stat { czxid: Zxid(4), ..Stat::default() })));
            fixture.answer(names(&[&name]));
            assert_eq!(fixture.take_events(), [Event::Acquired { node: name, token: Zxid(4) }]);
        } else {
            fixture.answer(names(&["lock-0-0000000001"]));
            assert_eq!(name_prefix(&fixture), path, "the same name again");
        }
    }
}

/// The client before us dies, but there is another one before it.
#[test]
fn the_successor_of_a_dead_client_does_not_take_the_lock() {
    let mut fixture = Fixture::new("queue-lock /locks");
    let own = format!("{}0000000003", name_prefix(&fixture));
    fixture.answer(Ok(Response::Path(own.clone())));
    let own = znode::name(&own).to_string();
    fixture.answer(names(&["lock-a-0000000001", "lock-b-0000000002", &own]));
    assert_eq!(fixture.asks(), ("get", "/locks/lock-b-0000000002".into()));
    fixture.answer(data(SessionId(2), ""));
    fixture.deleted("/locks/lock-b-0000000002");
    fixture.answer(names(&["lock-a-0000000001", &own]));
    assert_eq!(fixture.asks(), ("get", "/locks/lock-a-0000000001".into()));
    // It was deleted before it could be watched: list again.
    fixture.refuse(ZkError::NoNode);
    fixture.answer(names(&[&own]));
    assert_eq!(
        fixture.take_events(),
        [Event::Waiting { on: "lock-b-0000000002".into() }, Event::Acquired { node: own.clone(), token: Zxid(9) }]
    );
    // An operator deletes our znode while we are disconnected. After a session timeout we no longer hold the lock.
    fixture.lose_connection();
    fixture.now = fixture.now + Duration::from_secs(3);
    fixture.call(|recipe, now, out| recipe.on_time(now, out));
    assert_eq!(fixture.take_events(), [Event::Suspended, Event::Lost(Loss::Silence)]);
    assert!(!fixture.recipe.holds());
    fixture.connect(false);
    fixture.answer(names(&["lock-a-0000000007"]));
    assert_eq!(fixture.take_events(), [Event::Lost(Loss::Deleted)]);
    assert_ne!(znode::name(&name_prefix(&fixture)), own, "at the end of the line again, by another name");
}

/// The znode is taken, deleted between two requests, and lost; it is released only if it is ours.
#[test]
fn an_election_survives_races_and_lost_responses() {
    let mut fixture = Fixture::new("election /a/boss");
    fixture.refuse(ZkError::NoNode);
    assert_eq!(fixture.asks(), ("create", "/a".into()));
    fixture.answer(Ok(Response::Path("/a".into())));
    fixture.refuse(ZkError::NodeExists);
    assert_eq!(fixture.asks(), ("get", "/a/boss".into()));
    fixture.refuse(ZkError::NoNode);
    fixture.refuse(ZkError::NodeExists);
    fixture.answer(data(SessionId(8), "B"));
    assert_eq!(fixture.take_events(), [Event::Waiting { on: "B".into() }]);
    assert_eq!(fixture.asked, None);
    fixture.deleted("/a/boss");
    assert_eq!(fixture.asks().0, "create");
    // The response is lost, but the request was carried out.
    fixture.lose_connection();
    fixture.connect(false);
    assert_eq!(fixture.asks().0, "sync");
    fixture.answer(Ok(Response::Path("/a/boss".into())));
    fixture.answer(data(ME, "A"));
    assert_eq!(fixture.take_events(), [Event::Acquired { node: "/a/boss".into(), token: Zxid(4) }]);
    // Another client has replaced the znode: it is not ours to delete.
    fixture.call(|recipe, now, out| recipe.command(now, &RecipeCommand::Stop, out));
    fixture.answer(data(SessionId(8), "B"));
    assert_eq!(fixture.take_events(), [Event::Released]);
    assert!(fixture.recipe.is_over());
}

/// When the session expires, the lock is lost, and a new session starts over.
#[test]
fn an_expired_session_loses_the_lock_and_queues_up_again() {
    for line in ["lock /lock", "queue-lock /lock", "read-lock /lock", "election /lock"] {
        let mut fixture = Fixture::new(line);
        let path = format!("{}0000000001", name_prefix(&fixture));
        fixture.answer(Ok(Response::Path(path.clone())));
        if fixture.asked.is_some() {
            fixture.answer(names(&[znode::name(&path)]));
        }
        assert!(fixture.recipe.holds(), "{line}");
        fixture.take_events();
        fixture.lose_connection();
        fixture.call(|recipe, now, out| recipe.on_over(now, Ending::Expired, out));
        assert_eq!(fixture.take_events(), [Event::Suspended, Event::Lost(Loss::Expired)], "{line}");
        fixture.call(|recipe, now, out| recipe.on_connected(now, SessionId(6), true, out));
        assert_eq!(fixture.asks().0, "create", "{line}");
        assert_eq!(fixture.take_events(), [], "{line}");
    }
}

/// An item is claimed only while it exists, and item and claim are deleted together.
#[test]
fn an_item_is_claimed_processed_and_removed() {
    let mut fixture = Fixture::new("consumer /q");
    fixture.answer(names(&["item-x-0000000002", "item-y-0000000001", "item-z-0000000000"]));
    fixture.answer(names(&["item-z-0000000000"]));
    // Another consumer was faster with the smallest free item.
    fixture.answer(Ok(Response::Multi(vec![
        zebu_protocol::wire::client::OpResult::Error(ZkError::NoNode.code()),
        zebu_protocol::wire::client::OpResult::Error(ZkError::RuntimeInconsistency.code()),
    ])));
    fixture.answer(names(&["item-x-0000000002"]));
    fixture.answer(names(&[]));
    fixture.answer(Ok(Response::Multi(vec![])));
    fixture.answer(data(SessionId(0), "job"));
    let item = "item-x-0000000002".to_string();
    assert_eq!(fixture.take_events(), [Event::ItemTaken { item: item.clone(), data: Bytes::from_static(b"job") }]);
    fixture.call(|recipe, now, out| recipe.command(now, &RecipeCommand::Done, out));
    // The response to the removal is lost. The claim is gone, so it was carried out.
    fixture.lose_connection();
    fixture.connect(false);
    assert_eq!(fixture.asks().0, "sync");
    fixture.answer(Ok(Response::Path("/q/taken".into())));
    fixture.refuse(ZkError::NoNode);
    assert_eq!(fixture.take_events(), [Event::ItemRemoved { item }]);
    assert_eq!(fixture.asks(), ("ls", "/q/items".into()));
}

#[test]
fn a_client_that_waits_for_the_next_round_notices_the_crash_of_the_last_one() {
    let mut fixture = Fixture::new("double-barrier /b 2");
    fixture.answer(names(&["ready", "B-1"]));
    assert_eq!(fixture.asked, Some(Request::GetChildren { path: "/b".into(), watch: true }));
    fixture.answer(names(&["ready", "B-1"]));
    assert_eq!(fixture.asked, None);
    let event = WatcherEvent { kind: EventKind::ChildrenChanged, path: "/b".into() };
    fixture.call(|recipe, now, out| recipe.on_watch(now, &event, out));
    fixture.answer(names(&["ready"]));
    assert_eq!(fixture.asked, Some(Request::Delete { path: "/b/ready".into(), version: -1 }));
}

/// A request that is refused for good ends the recipe with the reason. One that is only delayed does not.
#[test]
fn only_permanent_errors_end_a_recipe() {
    for (error, fails) in [
        (ZkError::NoAuth, true),
        (ZkError::NotReadOnly, true),
        (ZkError::ThrottledOp, false),
        (ZkError::SessionMoved, false),
    ] {
        for kind in Kind::ALL {
            let mut fixture = Fixture::new(kind.example());
            fixture.refuse(error);
            assert_eq!(fixture.recipe.is_over(), fails, "{kind} {error:?}");
            assert_eq!(fixture.take_events(), if fails { vec![Event::Failed { error }] } else { vec![] }, "{kind}");
        }
    }
}
