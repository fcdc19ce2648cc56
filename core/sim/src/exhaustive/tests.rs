use super::*;
use crate::compare::AnyWorld;
use crate::scenario::Player;
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;
use zebu_protocol::zab::Peer;

#[test]
fn the_real_rules_have_no_counterexample_within_the_small_bounds() {
    for bounds in Bounds::SMALL {
        let report = search(*bounds, None, &mut |_| {});
        assert!(report.counterexample.is_none() && report.states > 100_000, "{bounds}: {report:?}");
    }
}

#[test]
fn each_broken_rule_without_a_reconfiguration_has_a_counterexample_that_the_simulator_confirms() {
    for (broken, start, rule) in [
        (BrokenRule::CommitWithoutQuorum, SearchStart::Running, Rule::QuorumBeforeCommit),
        (BrokenRule::AckBeforeSync, SearchStart::Running, Rule::DurableBeforeAck),
        (BrokenRule::IgnoreEpoch, SearchStart::Deposed, Rule::EpochsOnlyGrow),
    ] {
        let bounds = Bounds::SMALL.iter().find(|bounds| bounds.start == start).unwrap();
        let found = search(*bounds, Some(broken), &mut |_| {}).counterexample.unwrap();
        assert_eq!(found.rule, rule);

        let mut player = Player::of(found.run.unwrap());
        player.run_to_end().unwrap();
        assert_eq!(player.world().violated().map(|(text, _)| text), Some(rule.text()));
    }
}

#[test]
fn the_published_bugs_of_recovery_lose_a_write() {
    for bug in [PublishedBug::EpochBeforeHistory, PublishedBug::AckBeforeHistory] {
        let found = search_for_loss(bug, &mut |_| {}).counterexample;
        assert_eq!(found.map(|found| found.rule), Some(Rule::LeaderIsComplete), "{}", bug.name());
    }
}

#[test]
fn the_simulator_confirms_a_counterexample_of_the_recoveries() {
    let found = search(Bounds::RECOVERY, Some(BrokenRule::AckBeforeSync), &mut |_| {}).counterexample.unwrap();
    assert!(found.run.is_some(), "{found:?}");
}

/// So any counterexample opens in the lab. These runs go far beyond the bounds of a search.
#[test]
fn the_simulator_reaches_the_same_states_by_the_same_moves() {
    let summary = |peer: &Peer| {
        let state = peer.state();
        (
            peer.server_state(),
            peer.phase(),
            peer.round(),
            peer.vote(),
            state.accepted,
            state.history.last(),
            state.history.committed(),
        )
    };

    let mut machines = Machines::new(spec(None), None);
    for (seed, start) in
        (0..600).zip([SearchStart::Running, SearchStart::Deposed, SearchStart::New].into_iter().cycle())
    {
        let bounds = Bounds { start, timeouts: 3, round: 5, events: None };
        let ((mut state, opening), mut rng, mut moves) =
            (SearchState::first(start, &mut machines), Rng::new(seed), Vec::new());
        while let Some(step) = rng.pick(&state.moves(bounds, &machines)).copied()
            && moves.len() < 80
        {
            let is_rare = matches!(step, Move::Crash(_) | Move::Cut(..) | Move::Timeout(_));
            if !is_rare || rng.below(8) == 0 {
                moves.push(step);
                state.apply(step, &mut machines).unwrap_or_else(|violation| panic!("{violation:?}: {moves:?}"));
            }
        }

        let mut player = Player::of(replay::run(spec(None), &opening, &moves));
        assert_eq!((player.run_to_end(), player.world().violated()), (Ok(()), None), "seed {seed}: {moves:?}");
        let AnyWorld::ZooKeeper(world) = player.world() else { panic!("another protocol") };
        for server in (1..=3).map(ServerId) {
            let (simulated, searched) =
                (world.processes().running_server(server).unwrap(), &machines.machine(state.machine(server)).server);
            assert_eq!(summary(simulated.peer()), summary(searched.peer()), "seed {seed}, server {server}: {moves:?}");
        }
    }
}
