use crate::action::{Action, View};
use crate::drawing::check::{faults, words};
use crate::pictures::Scene;
use crate::pictures::stage::Stage;
use crate::state::State;
use crate::texts::Lang;
use zebu_core::explore::ExperimentSpec;
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{DeployedServer, Deployment, Preset, Site};
use zebu_core::time::Instant;
use zebu_scenario_file::experiment;

/// A second after `faults` have begun.
fn run(deployment: Deployment, faults: &[&str]) -> State {
    let link = experiment::link(&ExperimentSpec::new(deployment, 1, Vec::new()));
    let mut state =
        State::after(Action::Route(faults.iter().fold(link, |link, fault| format!("{link}&{fault},after:3000"))));

    state.reduce(Action::Seek(state.timeline().history().moment_at(Instant(4_000_000))));
    assert!(state.playback.deployment().is_some() && state.notice.is_none());
    state
}

fn shown(state: &State, view: View) -> String {
    words(&state.scene().draw(view))
}

/// Observer 0, voters 7 and 11, and voter 255, which is a quorum by itself.
fn weighted() -> Deployment {
    let mut deployment = Preset::TwoSites.deployment();
    deployment.servers.truncate(4);
    for (server, (id, weight)) in
        deployment.servers.iter_mut().zip([(0, None), (7, Some(1)), (11, Some(1)), (255, Some(3))])
    {
        (server.id, server.weight, server.group) = (ServerId(id), weight, weight.map(|_| 1));
        server.observer = weight.is_none();
    }
    deployment
}

fn spread(servers: i64, sites: i64) -> Deployment {
    let name = |index| format!("eu-central-{}", index % sites);
    let server = |index| DeployedServer::new(ServerId(index * 25), format!("zk-{index}.example.com"), name(index));
    let mut deployment = Deployment::default();
    deployment.sites = (0..sites).map(|index| Site { name: name(index), clients: 2 }).collect();
    deployment.servers = (0..servers).map(server).collect();
    deployment
}

#[test]
fn each_size_of_deployment_is_legible_with_each_server_in_its_site() {
    let sizes = [(390.0, 400.0, 12.0), (760.0, 360.0, 12.0), (1200.0, 370.0, 18.0), (1800.0, 620.0, 18.0)];
    for (servers, sites) in [(1, 1), (1, 6), (2, 2), (5, 3), (7, 4), (9, 3), (11, 1), (11, 2), (11, 6)] {
        let state = run(spread(servers, sites), &[]);
        for (width, height, smallest_type) in sizes {
            let Stage { drawing, layout, .. } =
                Stage::still(&Scene { size: (width, height), smallest_type, ..state.scene() });
            let case = format!("{servers} in {sites} at {width}");
            assert_eq!(faults(&drawing, smallest_type), [""; 0], "{case}");

            for (id, disc) in &layout.servers {
                assert!(layout.sites.areas[(id.0 / 25 % sites) as usize].holds(disc.middle()), "{case}");
                assert!(layout.servers.iter().all(|(other, area)| other == id || !area.meets(disc)), "{case}");
            }
        }
    }
}

#[test]
fn two_of_three_voters_are_no_quorum_without_the_heavy_one() {
    let mut state = run(weighted(), &["crash=server:255"]);
    assert_eq!(state.narrator().caption().text, "No writes: without server 255, the others are no quorum.");
    for expected in ["2 of 3 voters: no quorum", "group 1 · weight 3", "zk4", "6 of 6 clients not connected"] {
        assert!(shown(&state, View::Stage).contains(expected), "{}", shown(&state, View::Stage));
    }

    for lang in [Lang::En, Lang::Zh] {
        state.reduce(Action::Language(lang));
        let all = [View::Stage, View::Votes, View::Logs, View::Majorities].map(|view| shown(&state, view)).concat();
        assert!(["majority", "need", "未过半", "需要"].iter().all(|word| !all.contains(word)), "{all}");
    }
}

#[test]
fn the_heavy_voter_is_a_quorum_alone() {
    let state = run(weighted(), &["cut-off=site:A"]);
    let picture = shown(&state, View::Stage);
    assert!(picture.contains("1 of 3 voters: a quorum") && picture.contains("Site A|cut off"), "{picture}");
    assert_eq!(shown(&state, View::Logs).matches("cut off").count(), 3);
    assert_eq!(state.timeline().world().obstacle(), None);
}

#[test]
fn one_of_two_voters_is_no_majority() {
    let state = run(spread(2, 2), &["crash=server:0"]);
    assert!(shown(&state, View::Stage).contains("1 of 2 servers: no majority"));
    assert_eq!(state.narrator().caption().text, "No writes: without server 0, the others are no quorum.");
}

#[test]
fn the_clients_of_a_server_without_power_are_not_shown_as_connected() {
    let words = shown(&run(Preset::OneSite.deployment(), &["power-off=server:1"]), View::Stage);
    assert!(words.contains("2 of 6 clients not connected"), "{words}");
}
