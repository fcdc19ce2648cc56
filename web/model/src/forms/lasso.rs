//! The partition that a loop around servers stands for.

use crate::geometry::Point;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;

/// Whether a point lies in the loop.
pub fn inside(p: Point, ring: &[Point]) -> bool {
    let mut odd = false;
    let mut previous = ring.last();
    for at in ring {
        if let Some(before) = previous
            && (at.y > p.y) != (before.y > p.y)
            && p.x < (before.x - at.x) * (p.y - at.y) / (before.y - at.y) + at.x
        {
            odd = !odd;
        }
        previous = Some(at);
    }
    odd
}

/// The command of a loop: none if it holds nobody or everybody.
pub fn partition(ring: &[Point], servers: &[(ServerId, Point)]) -> Option<Command> {
    let group: Vec<ServerId> = servers.iter().filter(|(_, at)| inside(*at, ring)).map(|(id, _)| *id).collect();
    let some = !group.is_empty() && group.len() < servers.len();
    some.then(|| Command::Partition { groups: vec![group] })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lasso_cuts_off_its_servers_in_one_command() {
        let p = |x: f64, y: f64| Point { x, y };
        let servers: Vec<(ServerId, Point)> =
            [(1, p(10.0, 10.0)), (2, p(20.0, 12.0)), (3, p(90.0, 90.0))].map(|(id, at)| (ServerId(id), at)).into();
        let ring = [p(0.0, 0.0), p(40.0, 0.0), p(40.0, 40.0), p(0.0, 40.0)];
        let two = Command::Partition { groups: vec![vec![ServerId(1), ServerId(2)]] };
        assert_eq!(partition(&ring, &servers), Some(two));
        assert_eq!(partition(&ring, &servers[..2]), None, "everybody");
        assert_eq!(partition(&ring[..1], &servers), None, "a click");
        assert_eq!(partition(&[], &servers), None);
    }
}
