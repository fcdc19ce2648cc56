//! The cost of one write without faults, to compare protocols.

use crate::compare::AnyWorld;
use crate::sim::WorldSpec;
use crate::sim::command::{ClientId, Command};
use crate::sim::trace::TraceEvent;
use crate::sim::view::Place;
use alloc::string::String;
use core::time::Duration;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::id::ServerId;

/// Time in which every protocol has a leader, if it needs one, and a client its session.
const PREPARATION: Duration = Duration::from_millis(3000);
/// Time in which a write reaches all servers.
const WRITE: Duration = Duration::from_millis(1000);

/// What one write costs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WriteCost {
    /// Messages between servers, without heartbeats.
    pub messages: usize,
    /// From the client's request to the response.
    pub latency: Duration,
}

impl WriteCost {
    /// Runs a world with these options, in which a client of the leader writes once. `None` if it gets no response in
    /// time.
    pub fn measure(spec: &WorldSpec) -> Option<WriteCost> {
        let mut world = AnyWorld::new(WorldSpec { trace: true, ..spec.clone() });
        world.run_until(world.now() + PREPARATION);
        let client = ClientId(0);
        world.command(&Command::Connect { client, server: world.leader().unwrap_or(ServerId(1)) }).ok()?;
        world.run_until(world.now() + PREPARATION);
        let earlier = world.flights().iter().map(|f| f.id).max();
        let asked = world.now();
        world.trace();
        world.command(&Command::Ask { client, line: String::from("create /cost 1"), via: None }).ok()?;
        let mut messages = BTreeSet::new();
        let mut answered = None;
        while world.step_within(Some(asked + WRITE)).is_some() {
            let between_servers =
                |f: &crate::sim::view::Flight| matches!((f.from, f.to), (Place::Server(_), Place::Server(_)));
            let new = world
                .flights()
                .into_iter()
                .filter(|f| Some(f.id) > earlier && between_servers(f) && !f.message.is_heartbeat);
            messages.extend(new.map(|f| f.id));
            let answer =
                world.trace().into_iter().find(|r| matches!(r.event, TraceEvent::Answered { error: None, .. }));
            answered = answered.or(answer.map(|r| r.at));
        }
        let latency = Duration::from_micros(answered?.0.saturating_sub(asked.0));
        Some(WriteCost { messages: messages.len(), latency })
    }
}
