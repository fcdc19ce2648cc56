//! A server's timer as an arc that shrinks, for the timers that a viewer has to see running.

use crate::drawing::{Group, point};
use crate::geometry::Point;
use std::f64::consts::TAU;
use zebu_core::sim::view::ServerView;
use zebu_core::status::TimerKind;
use zebu_core::time::Instant;

/// A timeout is shown once less than this share of it is left. Until then, heartbeats keep restarting it.
pub const URGENT: f64 = 0.62;

/// The corners of an arc. All arcs have the same number, so one moves smoothly into the next.
const CORNERS: u32 = 24;

/// The timer that is shown, and the share of it that is left.
pub fn running(server: &ServerView, now: Instant) -> Option<(TimerKind, f64)> {
    let timer = server.details.timers.first().filter(|_| !server.paused)?;
    let left = (timer.at.0.saturating_sub(now.0) as f64 / (timer.whole.as_micros() as f64).max(1.0)).min(1.0);

    // A leader that has dropped too many followers only waits for its next tick. Its timeout doesn't begin again.
    let is_alone = server.protocol.is_none() && server.details.learners.len() + 1 < server.quorum;
    let is_random = server.protocol.as_ref().is_some_and(|protocol| protocol.raft.is_some());
    match timer.what {
        TimerKind::Tick | TimerKind::Redial => None,
        _ if is_random => Some((timer.what, left)),
        TimerKind::Votes => None,
        TimerKind::Finalize => Some((timer.what, left)),
        TimerKind::QuorumSilent if is_alone => Some((timer.what, 0.0)),
        // The last step of joining has only syncLimit, which is usually half of the whole.
        TimerKind::Join => (left < URGENT / 2.0).then_some((timer.what, left)),
        TimerKind::QuorumSilent | TimerKind::LeaderSilent => (left < URGENT).then_some((timer.what, left)),
    }
}

/// The arc around its origin, if a timer is shown.
pub fn draw(server: &ServerView, now: Instant, radius: f64) -> Option<Group> {
    let (kind, left) = running(server, now)?;
    let gives_up = kind != TimerKind::Finalize && left < URGENT && server.protocol.is_none();
    Some(arc(left, radius).class_if(gives_up, "is-urgent"))
}

/// A ring around its origin, of which the share `left` is drawn.
pub fn arc(left: f64, radius: f64) -> Group {
    let corners = (0..=CORNERS).map(|corner| (f64::from(corner) / f64::from(CORNERS) * left * TAU).sin_cos());

    let mut arc = Group::new("timer", "timer-arc");
    arc.circle("", Point::default(), radius);
    arc.line("", &corners.map(|(sin, cos)| point(sin * radius, -cos * radius)).collect::<Vec<_>>());
    arc
}
