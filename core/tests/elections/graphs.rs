//! Ensembles in which only some links work.

use super::*;
use zebu_core::rng::Rng;
use zebu_core::zab::NoLeader;

type Cut = (i64, i64);

/// The situations in which links are cut, with their names.
fn situations(new: impl Fn() -> World, leaders: &[i64], holders: &[&[i64]]) -> Vec<(String, World)> {
    let running = leaders.iter().map(|leader| (format!("leader {leader}"), led_by(new(), *leader)));
    let restarted = holders.iter().map(|holders| (format!("restart, longest {holders:?}"), stopped(new(), holders)));
    running.chain(restarted).collect()
}

/// Cuts links, and starts the servers that are stopped.
fn with_cuts(world: &World, cuts: &[Cut], delay: u64) -> World {
    let mut world = world.clone();
    run(&mut world, Duration::from_millis(delay));
    for (from, to) in cuts {
        give(&mut world, Command::Cut { from: ServerId(*from), to: ServerId(*to), both: false });
    }
    if world.leader().is_none() {
        ids(&world).into_iter().for_each(|server| give(&mut world, Command::Restart { server }));
    }
    world
}

/// Checks each graph in each situation. Returns how many runs end without a leader.
fn check_graphs(situations: &[(String, World)], graphs: &[Vec<Cut>]) -> usize {
    let (mut failures, mut leaderless) = (Vec::new(), 0);
    for (name, world) in situations {
        for (number, cuts) in (0..).zip(graphs) {
            let mut world = with_cuts(world, cuts, number * 37 % 1000);
            match check_leader(&mut world).and_then(|has_leader| check_reasons(&world, cuts).map(|()| has_leader)) {
                Ok(has_leader) => leaderless += usize::from(!has_leader),
                Err(why) => failures.push(format!("{name}, cuts {cuts:?}: {why}")),
            }
        }
    }
    assert!(
        failures.is_empty(),
        "{} runs fail, such as:\n{}",
        failures.len(),
        failures[..failures.len().min(5)].join("\n")
    );
    leaderless
}

/// Each server without a leader must know why, and be right. No disk is lost here, so nothing may lead to a restore.
fn check_reasons(world: &World, cuts: &[Cut]) -> Result<(), String> {
    let is_cut = |a: ServerId, b: ServerId| cuts.contains(&(a.0, b.0)) || cuts.contains(&(b.0, a.0));
    let out_of_reach = |from| ids(world).into_iter().filter(|to| is_cut(from, *to)).collect::<Vec<_>>();
    let lacks_quorum = |server| 2 * out_of_reach(server).len() >= ids(world).len();

    for server in world.view().servers.iter().filter(|server| !server.serving).map(|server| server.id) {
        let why = world.why_leaderless(server);
        let is_true = match &why {
            Some(NoLeader::TooFewVoters { silent, without_data, .. }) => {
                *silent == out_of_reach(server) && lacks_quorum(server) && without_data.is_empty()
            }
            Some(NoLeader::LeaderOutOfReach { leader, .. }) => {
                world.leader() == Some(*leader) && is_cut(server, *leader)
            }
            Some(NoLeader::LongerLog(other)) => world.leader().is_none() && lacks_quorum(*other),
            Some(_) | None => false,
        };
        if !is_true {
            return Err(format!("server {server} says {why:?}: {}", world.summary()));
        }
    }
    Ok(())
}

fn pairs(servers: i64) -> Vec<Cut> {
    (1..=servers).flat_map(|a| (a + 1..=servers).map(move |b| (a, b))).collect()
}

fn both_ways(links: &[Cut]) -> Vec<Cut> {
    links.iter().flat_map(|(a, b)| [(*a, *b), (*b, *a)]).collect()
}

fn subsets(all: &[Cut]) -> impl Iterator<Item = Vec<Cut>> {
    (0..1_u32 << all.len())
        .map(move |bits| (0..).zip(all).filter(|(n, _)| bits >> n & 1 == 1).map(|(_, c)| *c).collect())
}

fn two_way_graphs_of_five() -> Vec<Vec<Cut>> {
    subsets(&pairs(5)).map(|links| both_ways(&links)).collect()
}

#[test]
fn three_servers_elect_in_every_directed_graph() {
    let graphs: Vec<_> = subsets(&both_ways(&pairs(3))).collect();
    for (tick_ms, seed) in [(2000, 1), (1000, 2), (500, 3), (200, 4)] {
        let all = situations(|| World::new(spec(3, tick_ms, seed)), &[1, 2, 3], &[&[], &[1], &[2], &[3], &[1, 2]]);
        // In 27 graphs, no link works in both directions.
        assert_eq!(check_graphs(&all, &graphs), 27 * all.len());
    }
}

#[test]
fn five_running_servers_elect_in_every_two_way_graph() {
    let all = situations(|| World::new(spec(5, 2000, 1)), &[5, 1], &[]);
    // In 26 graphs, no server has two links.
    assert_eq!(check_graphs(&all, &two_way_graphs_of_five()), 26 * all.len());
}

#[test]
fn five_restarted_servers_elect_in_every_two_way_graph_unless_a_leader_would_have_to_fetch_history() {
    let new = || World::new(spec(5, 2000, 2));
    let graphs = two_way_graphs_of_five();
    assert_eq!(check_graphs(&situations(new, &[], &[&[]]), &graphs), 26);
    assert_eq!(check_graphs(&situations(new, &[], &[&[1], &[3], &[5]]), &graphs), 3 * (26 + 24));
    check_graphs(&situations(new, &[], &[&[2, 4]]), &graphs);
}

#[test]
fn five_new_servers_elect_in_every_two_way_graph() {
    let world = World::new(WorldSpec { start: StartMode::None, ..spec(5, 2000, 3) });
    assert_eq!(check_graphs(&[("first start".into(), world)], &two_way_graphs_of_five()), 26);
}

#[test]
fn five_servers_elect_in_one_way_graphs() {
    let mut rng = Rng::new(48);
    let mut draw = |_| {
        let share = rng.between(15, 50);
        both_ways(&pairs(5)).into_iter().filter(|_| rng.below(100) < share).collect()
    };
    for (tick_ms, seed) in [(2000, 4), (1000, 5), (500, 6)] {
        let graphs: Vec<Vec<Cut>> = (0..300).map(&mut draw).collect();
        check_graphs(&situations(|| World::new(spec(5, tick_ms, seed)), &[5, 2], &[&[], &[1], &[3, 4]]), &graphs);
    }
}

/// An ensemble in which these servers elect as Apache's do.
fn mixed(servers: u32, apache: &[i64]) -> World {
    let mut world = World::new(WorldSpec { init_limit: 10, ..spec(servers, 2000, 7) });
    for server in apache {
        world.install_apache(ServerId(*server));
    }
    world
}

#[test]
fn every_mix_of_three_servers_elects_the_one_with_the_longest_log() {
    for apache in [&[1][..], &[2], &[3], &[1, 2], &[1, 3], &[2, 3], &[1, 2, 3]] {
        for holder in 1..=3 {
            let mut world = with_cuts(&stopped(mixed(3, apache), &[holder]), &[], 0);
            assert_eq!(check_leader(&mut world), Ok(true), "{apache:?}");
            assert_eq!(world.leader(), Some(ServerId(holder)), "{apache:?}");
        }
    }
}

/// Which graphs stall depends on timing too, so only the totals can be compared.
#[test]
fn mixed_ensembles_stall_less_often_than_those_of_apache_alone() {
    let graphs: Vec<_> = two_way_graphs_of_five().into_iter().step_by(3).collect();
    let stalls = |apache: &[i64]| {
        let all = situations(|| mixed(5, apache), &[5], &[&[], &[1]]);
        let runs = all.iter().flat_map(|(_, world)| graphs.iter().map(move |cuts| with_cuts(world, cuts, 0)));
        let elects = |mut world| until(&mut world, Duration::from_secs(60), |w| w.committing_leader().is_some());
        runs.map(elects).filter(Option::is_none).count()
    };

    let alone = stalls(&[1, 2, 3, 4, 5]);
    for apache in [&[5][..], &[3], &[4, 5], &[2, 3, 4], &[1, 2, 3, 4]] {
        assert!(stalls(apache) <= alone, "{apache:?}");
    }
}

#[test]
fn a_server_that_would_have_to_fetch_history_knows_why_nobody_leads() {
    // Server 2 reaches 1 and 3, and no other link works.
    let cuts: Vec<_> = pairs(5).into_iter().filter(|link| ![(1, 2), (2, 3)].contains(link)).collect();
    let mut world = with_cuts(&stopped(World::new(spec(5, 2000, 8)), &[1]), &both_ways(&cuts), 0);
    assert_eq!(check_leader(&mut world), Ok(false));

    let why = |id| world.why_leaderless(ServerId(id));
    assert_eq!(why(2), Some(NoLeader::LongerLog(ServerId(1))));
    assert!(matches!(why(1), Some(NoLeader::TooFewVoters { silent, .. }) if silent == [3, 4, 5].map(ServerId)));
}
