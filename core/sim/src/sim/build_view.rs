//! Builds the view of a world, which is its state as the lab draws it, and the list of its next events.
//!
//! The methods named `typed_*` return the types of `sim::typed`. `released_view.rs` converts those to the public ones.

use crate::sim::actor::Actor;
use crate::sim::cluster::Cluster;
use crate::sim::cluster::upcoming::{ping_text, timer_text};
use crate::sim::net::{ChannelId, Packet};
use crate::sim::queue::Due;
use crate::sim::view::{CheckView, Place};
use crate::sim::view::{Flight, TransactionCache, Upcoming, WorldView};
use crate::sim::{Next, World};
use alloc::vec::Vec;
use zebu_protocol::collections::{BTreeMap, order};

/// A timer comes after all events that are queued for the same time.
const TIMER_NUMBER: u64 = u64::MAX;

impl World {
    /// The view at this moment.
    pub fn view(&self) -> WorldView {
        self.view_with(self.flights(), &mut TransactionCache::default())
    }

    /// The view at this moment. `flights` are the messages in flight, from [`World::flights`]. The caller keeps `cache`
    /// between calls, so that transactions aren't decoded again.
    pub fn view_with(&self, flights: Vec<Flight>, cache: &mut TransactionCache) -> WorldView {
        let Cluster { cx, net, servers, .. } = &self.cluster;
        let checks = cx
            .checks
            .all()
            .map(|(rule, broken)| CheckView { name: rule.name().into(), broken: broken.map(Into::into) });
        WorldView {
            at: self.now(),
            events: cx.executed,
            servers: (0..servers.processes.len()).map(|index| servers.view(cx, index, cache)).collect(),
            links: net.link_views(),
            flights,
            clients: self.shown_clients().map(Actor::view).collect(),
            checks: checks.collect(),
            next: self.next_upcoming(),
        }
    }

    /// Views leave out the clients of the load.
    fn shown_clients(&self) -> impl Iterator<Item = &Actor> {
        self.cluster.clients.actors.values().filter(|actor| !self.cluster.cx.options.is_load(Place::Client(actor.id)))
    }

    fn next_upcoming(&self) -> Option<Upcoming> {
        let (at, next) = self.next_real()?;
        let is_disk_sync = matches!(next, Next::Queued(Due::DiskDone { .. }));
        Some(Upcoming { event: self.cluster.next_event(at, next)?, message: None, timer: None, is_disk_sync })
    }

    /// The next events, at most `most`, as things stand now.
    pub fn upcoming(&self, most: usize) -> Vec<Upcoming> {
        let mut all = self.upcoming_in_queue(most);
        for process in self.processes().iter() {
            let Some(at) = process.timer() else { continue };
            let event = timer_text(process).at(at.max(self.now()));
            let upcoming = Upcoming { event, message: None, timer: process.deadline_reason(), is_disk_sync: false };
            all.push((TIMER_NUMBER, upcoming));
        }
        for actor in self.shown_clients() {
            let Some(at) = actor.timer() else { continue };
            let event = ping_text(actor.id).at(at.max(self.now()));
            all.push((TIMER_NUMBER, Upcoming { event, message: None, timer: None, is_disk_sync: false }));
        }

        // The sort is stable: equal elements keep their order.
        order::sort_by_key(&mut all, |(number, upcoming)| (upcoming.event.at, *number));
        all.truncate(most);
        all.into_iter().map(|(_, upcoming)| upcoming).collect()
    }

    /// The first `most` events of the queue that will really happen. Each comes with its number in the queue, which
    /// orders events of the same time.
    fn upcoming_in_queue(&self, most: usize) -> Vec<(u64, Upcoming)> {
        let mut all = Vec::new();
        let mut arrivals_by_channel: BTreeMap<(u64, u8), usize> = BTreeMap::new();
        for (at, number, due) in self.cluster.cx.queue.in_order() {
            if all.len() >= most {
                break;
            }

            let mut ahead = 0;
            let mut message = None;
            if let Due::Arrive { conn, towards } = due {
                let arrivals = arrivals_by_channel.entry((conn, towards)).or_default();
                ahead = *arrivals;
                *arrivals += 1;

                let Some(packet) = self.arriving_packet(ChannelId { conn, towards }, ahead) else { continue };
                if packet.payload.is_message() {
                    message = Some(packet.id);
                }
            }
            if !self.will_happen(due) {
                continue;
            }
            let Some(text) = self.cluster.due_text(due, ahead) else { continue };
            if self.cluster.cx.options.is_load(text.place) {
                continue;
            }

            let event = text.at(at.max(self.now()));
            let is_disk_sync = matches!(due, Due::DiskDone { .. });
            all.push((number, Upcoming { event, message, timer: None, is_disk_sync }));
        }
        all
    }

    /// The packet of a channel that has `ahead` others before it. `None` if it or one of the others is held back.
    fn arriving_packet(&self, channel: ChannelId, ahead: usize) -> Option<&Packet> {
        let queue = &self.cluster.net.channel(channel)?.queue;
        if queue.iter().take(ahead + 1).any(|packet| packet.held) {
            return None;
        }
        queue.get(ahead)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::WorldSpec;
    use crate::sim::command::ClientId;
    use crate::sim::command::Command;
    use crate::sim::view::DisplayState;
    use core::time::Duration;
    use zebu_protocol::id::{ServerId, Zxid};
    use zebu_protocol::status::Timer;
    use zebu_protocol::status::TimerKind;
    use zebu_protocol::time::Instant;

    fn agreed() -> World {
        let mut world = World::new(WorldSpec::default());
        while !world.is_agreed() {
            assert!(world.step().is_some());
        }
        world
    }

    fn timer(world: &World, id: i64, kind: TimerKind) -> Option<Timer> {
        let view = world.view();
        let server = view.servers.iter().find(|s| s.id == ServerId(id))?;
        server.details.timers.iter().copied().find(|t| t.what == kind)
    }

    #[test]
    fn a_learner_gives_up_exactly_when_its_clock_says() {
        let mut world = agreed();
        let leader = world.leader().unwrap();
        world.command(&Command::Pause { server: leader }).unwrap();
        // Messages in flight still arrive and restart the timer.
        world.run_until(world.now() + Duration::from_millis(20));
        let clock = timer(&world, 1, TimerKind::LeaderSilent).unwrap();
        assert_eq!(clock.whole, world.spec().config(ServerId(1)).sync_time());
        assert!(clock.at > world.now() && clock.at <= world.now() + clock.whole);
        let state = |world: &World| world.view().servers[0].state;
        world.run_until(Instant(clock.at.0 - 1));
        assert_eq!(state(&world), DisplayState::Following);
        world.run_until(clock.at);
        assert_eq!(state(&world), DisplayState::Looking);
    }

    #[test]
    fn a_leader_without_a_majority_gives_up_within_a_tick_of_its_clock() {
        let mut world = agreed();
        let leader = world.leader().unwrap();
        let groups = alloc::vec![alloc::vec![leader], (1..5).map(ServerId).collect()];
        world.command(&Command::Partition { groups }).unwrap();
        world.run_until(world.now() + Duration::from_millis(20));
        let clock = timer(&world, leader.0, TimerKind::QuorumSilent).unwrap();
        let tick = world.spec().config(leader).tick;
        let leads = |world: &World| world.view().servers[leader.0 as usize - 1].state == DisplayState::Leading;
        world.run_until(clock.at);
        assert!(leads(&world));
        world.run_until(clock.at + tick * 2);
        assert!(!leads(&world));
    }

    #[test]
    fn a_dead_server_keeps_what_it_knew_to_be_committed() {
        let mut world = agreed();
        let client = ClientId(0);
        world.command(&Command::Connect { client, server: ServerId(1) }).unwrap();
        world.command(&Command::Ask { client, line: "create /x 1".into(), via: None }).unwrap();
        world.run_until(world.now() + Duration::from_millis(500));
        let seen = |world: &World| {
            let server = &world.view().servers[4];
            (server.committed, server.log.iter().map(|c| c.committed).collect::<Vec<_>>())
        };
        let before = seen(&world);
        assert_eq!(before.1, [true, true]);
        world.command(&Command::Kill { server: ServerId(5) }).unwrap();
        assert_eq!(seen(&world), before);
        assert_eq!(world.view().servers[4].committed_by_process(), Zxid::ZERO, "recorded digests stay valid");
        let what = crate::sim::command::DiskDamage::Everything;
        world.command(&Command::Damage { server: ServerId(5), what }).unwrap();
        assert_eq!(seen(&world), (Zxid::ZERO, alloc::vec![]));
    }

    #[test]
    fn a_disk_shows_what_a_crash_may_take_and_what_a_start_has_read() {
        let mut world = agreed();
        let client = ClientId(0);
        world.command(&Command::Connect { client, server: ServerId(1) }).unwrap();
        world.command(&Command::Ask { client, line: "create /x 1".into(), via: None }).unwrap();
        let disk = |world: &World| world.view().servers[0].details.disk.clone();
        while disk(&world).unsynced.is_empty() {
            assert!(world.step().is_some());
        }
        assert!(disk(&world).unsynced[0].starts_with("1:"), "{:?}", disk(&world));
        assert!(disk(&world).syncing > 0);
        world.run_until(world.now() + Duration::from_millis(500));
        let whole = disk(&world);
        assert_eq!(whole.logs.iter().map(|(first, _, n)| (first.counter(), *n)).collect::<Vec<_>>(), [(1, 2)]);
        assert!(whole.unsynced.is_empty());
        assert_eq!(whole.log_size, (64 << 20) + 16, "the size of a new log file of Apache ZooKeeper");
        world.command(&Command::Kill { server: ServerId(1) }).unwrap();
        world.command(&Command::Restart { server: ServerId(1) }).unwrap();
        world.run_until(world.now() + Duration::from_millis(50));
        let read = disk(&world).read.unwrap();
        assert_eq!((read.replayed, Some(read.last)), (2, whole.logs.last().map(|(_, last, _)| *last)));
    }
}
