//! What is known about each server, and how. Nothing that wasn't observed counts as down.

use super::mirror::{Mirror, MirroredServer};
use core::time::Duration;
use zebu_protocol::id::{Epoch, ServerId};
use zebu_protocol::status::Status;
use zebu_protocol::wire::notification::ServerState;
use zebu_stream::{Observation, Presence, Sample, Unread};

/// The other servers notice within this time that a process has ended.
const NOTICED_WITHIN: Duration = Duration::from_secs(2);

impl Mirror {
    /// How much is known about a server now.
    pub fn presence(&self, id: ServerId) -> Presence {
        let Some(server) = self.server(id) else { return Presence::Unknown(Unread::NotReached) };
        match (&server.observation, server.interruption) {
            _ if server.is_streamed() => Presence::Streamed,
            (Some(Observation::Sample(_) | Observation::NoQuorum), _) => Presence::Sampled,
            (Some(Observation::Unread(why)), _) => Presence::Unknown(*why),
            (None, Some(why)) => Presence::Unknown(why),
            (None, None) if server.down_since.is_none() => Presence::Unknown(Unread::NotReached),
            // A tunnel or a firewall can refuse connections to a server that works.
            (Some(Observation::Down) | None, _) if self.witness(id).is_some() => Presence::Unknown(Unread::NoAnswer),
            (Some(Observation::Down) | None, _) => Presence::Down,
        }
    }

    /// A server whose stream says that `id` is its leader or its learner.
    pub fn witness(&self, id: ServerId) -> Option<ServerId> {
        let since = self.server(id)?.down_since.map(|since| since + NOTICED_WITHIN);
        let knows = |status: &Status| status.serving && (status.leader == Some(id) || status.learners.contains(&id));

        let others = self.servers.iter().filter(|other| other.id != id && other.is_streamed());
        let mut witnesses = others.filter(|other| {
            other.summary.as_ref().is_some_and(|(at, summary)| Some(*at) > since && knows(&summary.status))
        });
        witnesses.next().map(|witness| witness.id)
    }

    /// The leader of the highest epoch, by any server's stream or by its own sample.
    pub fn known_leader(&self) -> Option<(ServerId, Epoch)> {
        let claim = |server: &MirroredServer| match self.presence(server.id) {
            Presence::Streamed => {
                let status =
                    server.summary.as_ref().map(|(_, summary)| &summary.status).filter(|status| status.serving)?;
                let leader = status.leader?;
                let is_believed = leader == server.id || matches!(self.presence(leader), Presence::Unknown(_));
                is_believed.then_some((leader, status.epoch))
            }
            Presence::Sampled => server
                .sample()
                .filter(|sample| sample.state == ServerState::Leading)
                .map(|sample| (server.id, sample.zxid.epoch())),
            Presence::Down | Presence::Unknown(_) => None,
        };
        self.servers.iter().filter_map(claim).max_by_key(|(_, epoch)| *epoch)
    }
}

impl MirroredServer {
    /// Its latest sample, if it served clients then. A server with a stream has samples too.
    pub fn sample(&self) -> Option<&Sample> {
        match &self.observation {
            Some(Observation::Sample(sample)) => Some(sample),
            Some(Observation::NoQuorum | Observation::Down | Observation::Unread(_)) | None => None,
        }
    }

    pub(super) fn is_streamed(&self) -> bool {
        self.is_running && self.interruption.is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::WorldSpec;
    use crate::sim::origin::Settings;
    use crate::stream::{Annex, Item, ServerState as State, ServerStep, Summary};
    use alloc::boxed::Box;
    use alloc::vec;
    use alloc::vec::Vec;
    use zebu_protocol::effect::Effects;
    use zebu_protocol::id::Zxid;
    use zebu_protocol::server::{Recovered, Server, Unshared};
    use zebu_protocol::time::{Instant, Now};

    const UNREACHED: Presence = Presence::Unknown(Unread::NotReached);
    const SILENT: Presence = Presence::Unknown(Unread::NoAnswer);

    fn step(mirror: &mut Mirror, second: u64, server: i64, items: Vec<Item>, seen: Option<Observation>) {
        let config = WorldSpec { servers: 3, ..WorldSpec::default() }.config(ServerId(1));
        let step = ServerStep { at: Instant(second * 1_000_000), server: ServerId(server), items };
        let settings = Some(Settings::of(&config, &config.ensemble));
        mirror.apply_extended(&step.with(settings).annexed(seen.map(Annex::Observation)));
    }

    /// The items of a server that follows server 3.
    fn following() -> Vec<Item> {
        let (config, now) = (WorldSpec::default().config(ServerId(1)), Now { mono: Instant::ZERO, wall_ms: 0 });
        let members = config.ensemble.members().take(3).map(|(id, member)| (id, member.kind)).collect();
        let server = Server::start(config, 1, Recovered::empty(), Unshared::default(), now, &mut Effects::new());

        let status =
            Status { state: ServerState::Following, serving: true, leader: Some(ServerId(3)), ..server.status() };
        let summary = Summary { status, timers: Vec::new(), znodes: 4, tree_digest: 0 };
        vec![Item::State(Box::new(State { members, ..State::default() })), Item::Summary(Box::new(summary))]
    }

    fn leading() -> Option<Observation> {
        let (state, zxid, version) = (ServerState::Leading, Zxid::new(Epoch(4), 9), "3.8.0".into());
        let (lag, is_behind, sessions) = (Some(0), false, None);
        let sample =
            Sample { state, zxid, lag, is_behind, connections: 1, latency_us: (0, 0), znodes: 4, sessions, version };
        Some(Observation::Sample(Box::new(sample)))
    }

    /// Also checks that the steps that replace the past give the same.
    fn presences(mirror: &Mirror) -> Vec<Presence> {
        let mut copy = Mirror::default();
        mirror.as_extended_steps().for_each(|step| copy.apply_extended(&step));

        let of = |mirror: &Mirror| mirror.servers.iter().map(|server| mirror.presence(server.id)).collect::<Vec<_>>();
        assert_eq!(of(&copy), of(mirror));
        of(mirror)
    }

    #[test]
    fn members_without_a_stream_are_unknown_and_the_leader_is_known_from_its_follower() {
        let mut mirror = Mirror::default();
        step(&mut mirror, 0, 1, following(), None);
        assert_eq!(presences(&mirror), [Presence::Streamed, UNREACHED, UNREACHED]);
        assert_eq!(mirror.known_leader().map(|(id, _)| id), Some(ServerId(3)));

        step(&mut mirror, 4, 1, vec![Item::Silent(true)], None);
        assert_eq!((presences(&mirror)[0], mirror.known_leader()), (SILENT, None));
    }

    #[test]
    fn samples_alone_make_an_ensemble() {
        let mut mirror = Mirror::default();
        step(&mut mirror, 0, 2, Vec::new(), leading());
        step(&mut mirror, 0, 3, Vec::new(), Some(Observation::Down));
        assert_eq!(presences(&mirror), [UNREACHED, Presence::Sampled, Presence::Down]);
        assert_eq!(mirror.known_leader(), Some((ServerId(2), Epoch(4))));
    }

    #[test]
    fn a_server_that_refuses_the_lab_is_not_down_while_others_follow_it() {
        let mut mirror = Mirror::default();
        step(&mut mirror, 0, 1, following(), None);
        step(&mut mirror, 1, 3, Vec::new(), Some(Observation::Down));
        assert_eq!(presences(&mirror)[2], Presence::Down);

        step(&mut mirror, 5, 3, Vec::new(), Some(Observation::Down));
        step(&mut mirror, 5, 1, following(), None);
        assert_eq!(presences(&mirror)[2], SILENT);
    }
}
