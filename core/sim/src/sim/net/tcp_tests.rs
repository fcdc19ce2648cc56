//! Outages that depend on TCP. `cargo xtask compat --only predictions` measures such cases on real servers.

use crate::sim::World;
use crate::sim::deployment::{Location, Preset};
use crate::sim::timed_fault::{FailureSpec, FaultSpec};
use core::ops::Range;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;

const LEADER: Location = Location::Server(ServerId(3));

#[track_caller]
fn assert_outage(what: FailureSpec, for_ms: Option<u32>, expected_ms: Range<u64>) {
    let mut deployment = Preset::OneSite.deployment();
    deployment.leader = Some(ServerId(3));
    let mut world = World::deployed(&deployment, deployment.world_spec(1)).unwrap();

    world.add_fault(&FaultSpec { what, after_ms: 2000, for_ms }).unwrap();
    world.run_until(Instant(22_000_000));

    let outage = world.measurements().unwrap().outages().map(|(from, to)| to.millis() - from.millis()).max().unwrap();
    assert!(expected_ms.contains(&outage), "{outage} ms");
    assert_eq!(world.checks().first(), None);
}

#[test]
fn a_healed_link_waits_for_the_next_retransmission() {
    assert_outage(FailureSpec::CutOff(LEADER), Some(4000), 6400..7600);
}

#[test]
fn a_sudden_delay_silences_the_leader_for_a_round_trip() {
    // Its last messages arrive after 6.4 s, and the sync limit is 10 s.
    assert_outage(FailureSpec::SlowNetwork { of: LEADER, delay_ms: 6000 }, None, 16_000..18_000);
}

#[test]
fn a_pause_needs_no_retransmission() {
    assert_outage(FailureSpec::Pause(LEADER), Some(4000), 3900..4200);
}

#[test]
fn a_leader_that_receives_nothing_falls_silent_and_is_not_elected_again() {
    assert_outage(FailureSpec::CutIncoming(LEADER), None, 10_000..12_000);
}

#[test]
fn a_restarted_machine_resets_a_connection_at_its_next_packet() {
    assert_outage(FailureSpec::PowerOff(LEADER), Some(4000), 6400..8600);
}
