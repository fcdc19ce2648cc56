//! Checks that an ensemble takes more data whenever a quorum has room. Links and processes must be free of faults.

use super::flood::LARGE_BYTES;
use crate::sim::World;
use crate::sim::command::{ClientId, Command};
use crate::sim::fault::bound;
use crate::sim::process::Process;
use alloc::format;
use alloc::string::String;
use core::time::Duration;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::id::ServerId;
use zebu_protocol::space::{DataSize, MIN_RESERVE};
use zebu_protocol::time::Instant;

/// The client whose writes show that the data can grow.
const PROBE: ClientId = ClientId(1_000_000);

/// How long `PROBE` waits after a write that has succeeded, and after one that has failed.
const PAUSE: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// How long a server may still refuse writes once a quorum with room serves. In this time the quorum's reports reach
/// the leader, and the leader's decision reaches all servers.
const MAX_NEEDLESS_REFUSAL: Duration = Duration::from_millis(500);

#[derive(Clone, Default)]
pub(super) struct ServiceCheck {
    /// The servers that have had room since `waits_since`.
    with_room: BTreeSet<ServerId>,
    /// Since when `with_room` has been a quorum, and no write has succeeded. `None` while no write is due.
    waits_since: Option<Instant>,
    /// Since when writes are refused, although a quorum with room serves.
    refuses_since: Option<Instant>,
    next_write: Instant,
    is_writing: bool,
    has_written: bool,
}

impl ServiceCheck {
    pub fn has_written(&self) -> bool {
        self.has_written
    }

    /// To be called again and again. The error says what the ensemble has failed to do.
    pub fn check(&mut self, world: &mut World) -> Result<(), String> {
        self.probe(world);

        let with_room = servers_with_room(world);
        self.check_refusal(world, &with_room)?;
        self.check_growth(world, with_room)
    }

    fn probe(&mut self, world: &mut World) {
        if world.client_is_over(PROBE) {
            let server = ServerId(1 + (world.spec().seed % u64::from(world.spec().servers)).cast_signed());
            world.cluster.command_if_needed(&Command::Connect { client: PROBE, server });
        }
        if world.open_requests(PROBE) > 0 {
            return;
        }

        if self.is_writing {
            self.is_writing = false;
            self.on_answer(world);
        }
        if world.now() >= self.next_write {
            // Servers treat this write as one that adds data. But it leaves no znode, so it causes no shortage of
            // memory.
            let line = format!("multi create /probe {} ; delete /probe", "+".repeat(LARGE_BYTES));
            world.cluster.command_if_needed(&Command::Ask { client: PROBE, line, via: None });
            self.is_writing = true;
        }
    }

    fn on_answer(&mut self, world: &World) {
        if world.last_answer(PROBE) == Some(true) {
            self.has_written = true;
            self.waits_since = None;
            self.next_write = world.now() + PAUSE;
        } else {
            self.next_write = world.now() + RETRY_PAUSE;
        }
    }

    fn check_refusal(&mut self, world: &World, with_room: &BTreeSet<ServerId>) -> Result<(), String> {
        let serving = || world.processes().iter().filter(|process| process.serves());
        let refusing = serving().find(|process| process.server.as_ref().is_some_and(|s| s.peer().refusal().is_some()));
        let Some(refusing) = refusing else {
            self.refuses_since = None;
            return Ok(());
        };

        let able = serving().map(|process| process.id).filter(|id| with_room.contains(id)).collect();
        if !world.members().has_quorum(&able) {
            self.refuses_since = None;
            return Ok(());
        }

        let since = *self.refuses_since.get_or_insert(world.now());
        if world.now().since(since) > MAX_NEEDLESS_REFUSAL {
            return Err(format!("server {} refuses writes, though a quorum with room serves ({able:?})", refusing.id));
        }
        Ok(())
    }

    fn check_growth(&mut self, world: &World, with_room: BTreeSet<ServerId>) -> Result<(), String> {
        // A server that gets short is a new failure, which may cost an election.
        if !self.with_room.is_subset(&with_room) {
            self.waits_since = None;
        }
        self.with_room = with_room;
        if !world.members().has_quorum(&self.with_room) {
            self.waits_since = None;
            return Ok(());
        }

        let since = *self.waits_since.get_or_insert(self.next_write.max(world.now()));
        let waited = world.now().since(since);
        if waited > bound(world.spec()) {
            let within = waited.as_millis();
            let quorum = &self.with_room;
            return Err(format!("the data could not grow for {within} ms, though a quorum ({quorum:?}) has room"));
        }
        Ok(())
    }
}

fn servers_with_room(world: &World) -> BTreeSet<ServerId> {
    let processes = world.processes();
    let trees = processes.iter().filter_map(|process| Some(&process.server.as_ref()?.store().0.tree));
    let largest = trees.map(|tree| DataSize::of(tree).in_memory()).max().unwrap_or(0);

    let able = processes.iter().filter(|process| processes.is_complete(process.id) && has_room(process, largest));
    able.map(|process| process.id).collect()
}

/// Whether a server isn't short. A server that doesn't serve may be far behind. So it must also have room for the
/// `largest` tree of any server, which is given in bytes.
fn has_room(process: &Process, largest: u64) -> bool {
    let Some(room) = process.room() else { return false };
    let Some(sizes) = process.sizes else { return false };
    if room.shortage().is_some() {
        return false;
    }

    let fits_memory = sizes.other_memory + largest < sizes.memory / 4 * 3;
    let fits_disk = process.free_disk() > 3 * largest + 2 * MIN_RESERVE.unsigned_abs();
    process.serves() || (fits_memory && fits_disk)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::WorldSpec;
    use crate::sim::cluster::Cluster;
    use crate::sim::view::Place;
    use zebu_protocol::id::{ConnId, Zxid};
    use zebu_protocol::input::Input;
    use zebu_protocol::space::Shortage;
    use zebu_protocol::wire::peer::PeerMsg;

    /// Server 3 leads, and the disk of server 1 is full.
    fn with_full_follower() -> World {
        let mut world = World::new(WorldSpec { servers: 3, trace: false, ..WorldSpec::default() });
        world.run_until(Instant::ZERO + Duration::from_secs(3));
        world.cluster.servers.fill_disk(&mut world.cluster.cx, ServerId(1), 0);
        assert_eq!(watch(&mut world), Ok(()));
        world
    }

    fn watch(world: &mut World) -> Result<(), String> {
        let mut check = ServiceCheck::default();
        for _ in 0..150 {
            world.run_until(world.now() + Duration::from_millis(100));
            check.check(world)?;
        }
        Ok(())
    }

    #[test]
    fn it_notices_a_leader_that_goes_by_its_worst_voter() {
        let mut world = with_full_follower();

        // The leader gets the report of server 1 for its other follower too.
        let Cluster { cx, net, clients, servers, .. } = &mut world.cluster;
        for conn in net.between(Place::Server(ServerId(2)), Place::Server(ServerId(3))) {
            let msg = PeerMsg::Shortage(Shortage::decode(Zxid(0x01_01_01)));
            servers.drive(cx, net, clients, 2, Input::Packet { conn: ConnId(conn), msg });
        }
        assert!(watch(&mut world).unwrap_err().contains("refuses writes, though a quorum with room serves"));
    }

    #[test]
    fn it_notices_a_quorum_with_room_that_takes_no_writes() {
        let mut world = with_full_follower();
        world.hang_disk(ServerId(2), true);
        assert!(watch(&mut world).unwrap_err().contains("the data could not grow"));
    }
}
