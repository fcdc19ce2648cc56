//! Why the writes of a deployment fail, in one sentence.

use crate::texts::Texts;
use zebu_core::sim::load::Obstacle;

pub fn sentence(t: &Texts, obstacle: &Obstacle) -> String {
    let key = match obstacle {
        Obstacle::NoQuorum { together, .. } if together.is_empty() => "obstacle.no-voter",
        Obstacle::NoQuorum { .. } => "obstacle.no-quorum",
        Obstacle::LeaderSilent { .. } => "obstacle.leader-silent",
        Obstacle::Election => "obstacle.election",
        Obstacle::LostData { .. } => "obstacle.lost-data",
        Obstacle::Synchronization { .. } => "obstacle.synchronization",
        Obstacle::SlowDisks { .. } => "obstacle.slow-disks",
        Obstacle::SlowLinks { .. } => "obstacle.slow-links",
        Obstacle::Acknowledgements { .. } => "obstacle.acknowledgements",
        Obstacle::Clients => "obstacle.clients",
    };
    t.fill(key, &[("servers", &t.servers(obstacle.causes()))])
}
