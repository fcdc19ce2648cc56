use super::*;
use crate::explore::designer::edit::{DeploymentEdit, SitePiece};
use crate::explore::designer::field::DeploymentField;
use zebu_core::effect::Effects;
use zebu_core::id::{SessionId, Zxid};
use zebu_core::server::{Recovered, Server, Unshared};
use zebu_core::sim::WorldSpec;
use zebu_core::sim::origin::Settings;
use zebu_core::status::Status;
use zebu_core::stream::{self, Annex, Item, Observation, Sample, ServerStep, Summary};
use zebu_core::time::{Instant, Now};
use zebu_core::tree::Tree;
use zebu_core::wire::notification::ServerState;
use zebu_core::wire::txn::{Txn, TxnBody, TxnHeader};

const LEADER: ServerId = ServerId(3);

/// What the lab has of three servers.
#[derive(Clone, Copy)]
struct Real<'a> {
    streamed: &'a [i64],
    /// `None` for a server without a quorum.
    connections: [Option<u64>; 3],
    sessions_ms: &'a [i32],
}

const NINE_CLIENTS: Real<'static> =
    Real { streamed: &[1, 2, 3], connections: [Some(5), Some(4), Some(0)], sessions_ms: &[6000; 9] };

impl Real<'_> {
    fn mirror(self) -> Mirror {
        let config = WorldSpec { servers: 3, tick_ms: 2000, ..WorldSpec::default() }.config(LEADER);
        let mut settings = Settings::of(&config, &config.ensemble);
        if let Some(timeouts) = &mut settings.timeouts {
            (timeouts.min_session_ms, timeouts.max_session_ms) = (None, None);
        }

        let mut mirror = Mirror::default();
        for (server, connections) in (1..).map(ServerId).zip(self.connections) {
            let state = match connections {
                Some(_) if server == LEADER => ServerState::Leading,
                Some(_) => ServerState::Following,
                None => ServerState::Looking,
            };
            let items = if self.streamed.contains(&server.0) { self.stream(state) } else { Vec::new() };
            let seen = connections.map_or(Observation::NoQuorum, |count| sample(state, count));
            let step = ServerStep { at: Instant(1), server, items }.with(Some(settings.clone()));
            mirror.apply_extended(&step.annexed(Some(Annex::Observation(seen))));
        }
        mirror
    }

    fn stream(self, state: ServerState) -> Vec<Item> {
        let mut tree = Tree::default();
        for (number, &timeout_ms) in (1..).zip(self.sessions_ms) {
            let header = TxnHeader { session: SessionId(number), cxid: 0, zxid: Zxid(number), time_ms: 0 };
            tree.apply(&Txn { header, body: TxnBody::CreateSession { timeout_ms }, digest: None });
        }

        let config = WorldSpec { servers: 3, ..WorldSpec::default() }.config(LEADER);
        let members = config.ensemble.members().map(|(id, member)| (id, member.kind)).collect();
        let now = Now { mono: Instant::ZERO, wall_ms: 0 };
        let server = Server::start(config, 1, Recovered::empty(), Unshared::default(), now, &mut Effects::new());
        let serving = state != ServerState::Looking;
        let status = Status { state, serving, leader: serving.then_some(LEADER), ..server.status() };

        let (quorum, tick_ms, init_limit, sync_limit, tree) = (2, 2000, 10, 5, tree.write_body());
        let first =
            stream::ServerState { members, quorum, tick_ms, init_limit, sync_limit, tree, ..Default::default() };
        let summary = Summary { status, timers: Vec::new(), znodes: 4, tree_digest: 0 };
        vec![Item::State(Box::new(first)), Item::Summary(Box::new(summary))]
    }

    fn deployment(self) -> Deployment {
        of(&self.mirror()).unwrap()
    }
}

fn sample(state: ServerState, connections: u64) -> Observation {
    Observation::Sample(Box::new(Sample {
        state,
        zxid: Zxid::ZERO,
        lag: None,
        is_behind: false,
        connections,
        latency_us: (0, 0),
        znodes: 4,
        sessions: None,
        version: String::new(),
    }))
}

#[test]
fn the_clients_and_their_timeout_are_real_or_marked() {
    use Assumed::{AllServe, Clients, FewerClients, Session, ShortestSession};
    let with = |connections, sessions_ms| Real { connections, sessions_ms, ..NINE_CLIENTS };
    let (two, outage) = ([Some(1), Some(1), Some(0)], [None; 3]);
    let cases: [(&str, Real<'_>, u32, u32, &[Assumed]); 14] = [
        ("streams", NINE_CLIENTS, 9, 6000, &[]),
        ("one stream", Real { streamed: &[1], ..NINE_CLIENTS }, 9, 6000, &[]),
        ("samples", Real { streamed: &[], ..NINE_CLIENTS }, 9, 18_000, &[Session]),
        ("two timeouts", with(two, &[30_000, 6000]), 2, 6000, &[ShortestSession]),
        ("no clients", with([Some(0); 3], &[]), 6, 18_000, &[Clients, Session]),
        ("only the lab", with([Some(0); 3], &[10_000]), 6, 18_000, &[Clients, Session]),
        ("the lab and clients", with(two, &[30_000, 10_000, 30_000]), 2, 30_000, &[]),
        ("clients with the lab's timeout", with(two, &[10_000; 3]), 2, 10_000, &[]),
        ("local sessions", with(two, &[6000]), 2, 6000, &[Session]),
        ("thousands", with([Some(3000); 3], &[6000; 2000]), 1000, 6000, &[FewerClients, Session]),
        ("a timeout beyond the limits", with(two, &[700_000; 2]), 2, 600_000, &[Session]),
        ("one is out", with([None, Some(5), Some(4)], &[6000; 9]), 9, 6000, &[AllServe]),
        ("an outage", with(outage, &[6000; 9]), 9, 6000, &[AllServe, Clients]),
        ("a sampled outage", Real { streamed: &[], ..with(outage, &[]) }, 6, 18_000, &[AllServe, Clients, Session]),
    ];

    for (name, real, clients, session_ms, marks) in cases {
        let mut deployment = real.deployment();
        deployment.assumed.retain(|value| [AllServe, Clients, FewerClients, Session, ShortestSession].contains(value));
        let found = (deployment.sites[0].clients, deployment.load.session_ms, &deployment.assumed[..]);
        assert_eq!(found, (clients, session_ms, marks), "{name}");
    }
}

#[test]
fn clients_begin_at_their_real_servers_and_move_with_them() {
    let deployment = NINE_CLIENTS.deployment();
    let counts = Vec::from_iter(deployment.servers.iter().map(|server| deployment.clients_at(server)));
    assert_eq!(counts, [Some(5), Some(4), Some(0)]);

    let two_sites = DeploymentEdit::AddSite.applied_to(&deployment).unwrap();
    let moved = DeploymentEdit::Move(SitePiece::Server(0), 1).applied_to(&two_sites).unwrap();
    assert_eq!((moved.sites[0].clients, moved.sites[1].clients), (4, 5));
}

#[test]
fn each_value_that_nobody_told_is_marked_until_the_user_changes_it() {
    let mut mirror = Mirror::default();
    let mut settings = Settings::default();
    settings.members = Some("server.1=a:1:2".into());
    let step = ServerStep { at: Instant(1), server: ServerId(1), items: Vec::new() }.with(Some(settings));
    mirror.apply_extended(&step.annexed(Some(Annex::Observation(sample(ServerState::Leading, 0)))));
    let deployment = of(&mirror).unwrap();

    let changes = [
        (DeploymentField::Clients(0), "7"),
        (DeploymentField::Session, "7000"),
        (DeploymentField::Writes, "7"),
        (DeploymentField::Reads, "7"),
        (DeploymentField::LocalRoundTrip, "7"),
        (DeploymentField::Sync, "7"),
        (DeploymentField::Groups, "by-site"),
        (DeploymentField::TickTime, "700"),
        (DeploymentField::InitLimit, "7"),
        (DeploymentField::SyncLimit, "7"),
        (DeploymentField::MinSession, "7000"),
        (DeploymentField::MaxSession, "7000"),
        (DeploymentField::DataSize, "7"),
        (DeploymentField::Bandwidth, "7"),
        (DeploymentField::ReadOnly, "on"),
    ];
    let mut changed = DeploymentEdit::AddSite.applied_to(&deployment).unwrap();
    for (field, text) in changes {
        assert!(field.is_assumed(&changed), "{text}");
        changed = DeploymentEdit::Set(field, text.into()).applied_to(&changed).unwrap();
        assert!(!field.is_assumed(&changed), "{text}");
    }
    assert_eq!(changed.assumed, [Assumed::ElectionTimeouts]);
}

#[test]
fn the_deployment_of_a_what_if_marks_its_added_clients() {
    let moment = NINE_CLIENTS.mirror().moment().unwrap();
    let is_assumed = |field: DeploymentField| field.is_assumed(moment.deployment());
    assert_eq!(
        [DeploymentField::Clients(0), DeploymentField::Session, DeploymentField::TickTime].map(is_assumed),
        [true, true, false]
    );
}

#[test]
fn the_clients_are_assumed_beside_a_server_that_does_not_answer() {
    let mut mirror = Real { streamed: &[], ..NINE_CLIENTS }.mirror();
    assert!(!of(&mirror).unwrap().assumed.contains(&Assumed::Clients));

    let step = ServerStep { at: Instant(2), server: ServerId(1), items: Vec::new() };
    mirror.apply_extended(&step.with(None).annexed(Some(Annex::Observation(Observation::Unread(Unread::NoAnswer)))));
    assert!(of(&mirror).unwrap().assumed.contains(&Assumed::Clients));
}
