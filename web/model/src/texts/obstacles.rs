//! Why the writes of a deployment fail, in one sentence.

use crate::texts::{Key, Texts};
use zebu_core::sim::load::Obstacle;

pub fn sentence(t: &Texts, obstacle: &Obstacle) -> String {
    let key = match obstacle {
        Obstacle::NoQuorum { together, .. } if together.is_empty() => Key::ObstacleNoVoter,
        Obstacle::NoQuorum { .. } => Key::ObstacleNoQuorum,
        Obstacle::LeaderSilent { .. } => Key::ObstacleLeaderSilent,
        Obstacle::Election => Key::ObstacleElection,
        Obstacle::LostData { .. } => Key::ObstacleLostData,
        Obstacle::Synchronization { .. } => Key::ObstacleSynchronization,
        Obstacle::SlowDisks { .. } => Key::ObstacleSlowDisks,
        Obstacle::SlowLinks { .. } => Key::ObstacleSlowLinks,
        Obstacle::Acknowledgements { .. } => Key::ObstacleAcknowledgements,
        Obstacle::Clients => Key::ObstacleClients,
    };
    t.fill(key, &[("servers", &t.servers(obstacle.causes()))])
}
