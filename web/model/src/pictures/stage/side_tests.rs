//! The strip of phases, the meter and the notes agree with the headline, and with the side that it is about.

use super::Stage;
use super::part_tests::{with_class, words_of};
use super::tests::{ask, elected, shown, step_until};
use crate::action::{Action, Parts, TimeAction};
use crate::drawing::{Group, check};
use crate::history::outcomes::OutcomeKind;
use crate::history::waves::{FailoverStep, Wave, WaveKind, WriteStep};
use crate::islands;
use crate::lessons::scenarios;
use crate::pictures::Scene;
use crate::state::State;
use crate::texts::{Lang, messages};
use std::rc::Rc;
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::rng::Rng;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::DisplayState;

/// How often each rule was put to the test.
type Checked = BTreeMap<&'static str, usize>;

fn picture(state: &State) -> Rc<Group> {
    let mut options = state.view_options.clone();
    options.parts = Parts::ALL;
    Stage::still(&Scene { size: (1920.0, 860.0), options: &options, ..state.scene() }).drawing.root
}

/// The words of each meter.
fn meters(picture: &Rc<Group>) -> Vec<String> {
    let rows = with_class(picture, "quorum");
    rows.iter().flat_map(|row| &row.groups).filter_map(|meter| meter.label.clone()).collect()
}

/// The servers of a name such as `Side 1+2+5`.
fn members(name: &str) -> Vec<ServerId> {
    let ids = name.strip_prefix("Side ").unwrap_or_else(|| panic!("{name:?} is no side")).split('+');
    ids.map(|id| ServerId(id.parse().unwrap())).collect()
}

fn phase_of(wave: &Wave) -> Option<&'static str> {
    match wave.kind {
        WaveKind::Failover(step) if step <= FailoverStep::Elected => Some("Election"),
        WaveKind::Failover(step) if step <= FailoverStep::Promises => Some("New epoch"),
        WaveKind::Failover(step) if step <= FailoverStep::Stored => Some("Synchronisation"),
        WaveKind::Failover(_) | WaveKind::Write(..) => Some("Broadcast"),
        WaveKind::Intervention | WaveKind::Other => None,
    }
}

fn check_moment(state: &State, place: &str, checked: &mut Checked) {
    let (scene, picture) = (state.scene(), picture(state));
    if scene.options.follows || scene.is_asking {
        return;
    }

    let meters = meters(&picture);
    let place =
        format!("{place}, event {}: {:?} {meters:?}", state.timeline().moment(), state.narrator().caption().text);
    let mut verify = |rule, holds: bool| {
        assert!(holds, "{rule}: {place}");
        *checked.entry(rule).or_default() += 1;
    };

    let sides = islands::of(scene.view);
    let told = sides.iter().find(|side| scene.side.is_some_and(|server| side.contains(&server)));
    let runs = |id: &&ServerId| {
        let server = scene.view.servers.iter().find(|server| server.id == **id).unwrap();
        server.state != DisplayState::Down && !server.paused
    };
    if let Some(side) = told.filter(|side| sides.len() > 1 && side.iter().any(|id| runs(&id))) {
        let running: Vec<ServerId> = side.iter().filter(runs).copied().collect();
        let owner = words_of(&picture, "phase-owner").concat();
        let has_joiners = !with_class(&picture, "is-ongoing").is_empty();
        verify("the strip names its side", has_joiners || members(&owner) == running);
        verify(
            "the meter names its side",
            meters.iter().all(|meter| members(meter.split(": ").next().unwrap()) == running),
        );

        let island = islands::Island::new(scene.view, side);
        let is_standalone = island.servers.iter().any(|server| server.quorum == 1);
        if !is_standalone && !island.has_quorum(&scene.quorum_rule()) && !island.running_voters().is_empty() {
            verify("a minority has a meter", !meters.is_empty());
        }
    }

    let Some(wave) = scene.wave else { return };
    if let Some(phase) = phase_of(wave) {
        verify("the strip has the wave's phase", words_of(&picture, "is-current") == [phase]);
    }

    let first = meters.first().map_or("", String::as_str);
    match (wave.outcomes.first(), &wave.kind, &*wave.event) {
        (Some(OutcomeKind::Committed { acks, .. }), ..) => {
            // After a change of the members, only the new voters count.
            let voters = islands::Island::new(scene.view, &sides.concat()).voters;
            let acks: Vec<_> = acks.iter().filter(|id| voters.contains(id)).collect();
            verify(
                "a commit has its ACKs",
                first.contains("is committed") && first.contains(&format!(" {} ", acks.len())),
            );
        }
        (Some(OutcomeKind::Discarded { .. }), ..) => verify("a loss is no commit", !first.contains("is committed")),
        (None, WaveKind::Write(WriteStep::Proposal | WriteStep::Acks, _, write), _) => {
            let name = messages::transaction(scene.texts, write);
            if name.len() <= 8 && !write.is_refusal() && first.contains("ACK") {
                verify("the ACKs are those of the told write", first.contains(&name));
            }
        }
        (None, WaveKind::Failover(_), TraceEvent::Note { server, what: ProtocolEvent::QuorumOfVotes { vote, .. } }) => {
            let own = first.contains(&format!("votes for server {server}")) && vote.leader == *server;
            verify("the votes are those of the told server", own || first.contains(&format!("Server {server} counts")));
        }
        (_, WaveKind::Intervention, TraceEvent::Command { command: Command::HealAll | Command::Partition { .. } }) => {
            verify("an old commit is no news", !first.contains("is committed"));
        }
        _ => {}
    }
}

fn random_action(state: &State, dice: &mut Rng, value: u32) -> Action {
    let server = ServerId(dice.between(1, 5).cast_signed());
    let leader = state.playback.leader().map_or(server, |leader| leader.id);
    let stopped = state.view().servers.iter().find(|server| server.state == DisplayState::Down);
    match (dice.below(9), stopped) {
        (0, None) => Action::Command(Command::Kill { server: leader }),
        (0 | 1, Some(stopped)) => Action::Command(Command::Restart { server: stopped.id }),
        (1 | 2, _) if state.view().links.is_empty() => {
            let (few, many) = (1..=5).map(ServerId).partition(|id| [leader, server].contains(id));
            Action::Command(Command::Partition { groups: vec![few, many] })
        }
        (3, _) => Action::Command(Command::HealAll),
        _ => Action::Ask { client: ClientId(value % 2), via: Some(leader), line: format!("create /{value}") },
    }
}

#[test]
fn strip_and_meter_agree_with_the_headline_in_random_runs() {
    let mut checked = Checked::new();
    for seed in 1..=12 {
        let mut state = elected(&format!("seed={seed}"));
        let mut dice = Rng::new(seed);
        for value in 10..26 {
            let action = random_action(&state, &mut dice, value);
            state.act(action);
            for step in 0..dice.between(2, 14) {
                check_moment(&state, &format!("seed {seed}"), &mut checked);
                // Single events also reach the middle of a wave.
                state.act(if step % 3 == 2 { Action::Step } else { Action::NextWave });
                state.skip_travel();
            }
        }
    }
    assert!(checked.len() == 9 && checked.values().all(|count| *count >= 3), "{checked:#?}");
}

#[test]
fn strip_and_meter_agree_with_the_headline_in_all_lessons() {
    let mut checked = Checked::new();
    for lesson in scenarios::all().iter().filter(|lesson| lesson.setup().spec().protocol.is_zookeeper()) {
        let mut state = State::at_start_of(lesson.name(), Lang::En);
        let mut last = None;
        while state.timeline().driver().outcome().is_none() && last != Some(state.timeline().moment()) {
            last = Some(state.timeline().moment());
            state.act(Action::NextWave);
            state.skip_travel();
            check_moment(&state, lesson.name(), &mut checked);
        }
    }
    assert!(
        checked["the strip has the wave's phase"] > 200 && checked["the strip names its side"] > 10,
        "{checked:#?}"
    );
}

#[test]
fn a_side_without_a_majority_shows_what_it_lacks() {
    let mut state = elected("servers=5");
    for server in [1, 2, 3].map(ServerId) {
        state.act(Action::Command(Command::Kill { server }));
    }
    assert_eq!(meters(&picture(&state)), ["Only 2 of the 3 needed servers"]);
}

#[test]
fn the_count_of_a_paused_leader_ends_when_its_successor_has_decided_the_write() {
    let mut state = elected("servers=5");
    ask(&mut state, 0, 5, "create /x 10");
    step_until(&mut state, |state| meters(&picture(state)).concat().contains("/x=10 has"));
    state.act(Action::Command(Command::Pause { server: ServerId(5) }));
    assert!(meters(&picture(&state)).concat().contains("/x=10 has"));

    step_until(&mut state, |state| state.view().servers[3].serving && state.view().servers[3].epoch.0 == 2);
    for action in [Action::Step, Action::Command(Command::Kill { server: ServerId(4) })] {
        let meters = meters(&picture(&state));
        assert!(!meters.concat().contains("/x=10 has"), "{meters:?}");
        state.act(action);
    }
    assert!(!meters(&picture(&state)).concat().contains("/x=10 has"));
}

#[test]
fn the_notes_of_a_partition_end_when_the_sides_are_one_ensemble_again() {
    let mut state = elected("servers=5");
    ask(&mut state, 0, 5, "create /x 10");
    state.act(Action::Time(TimeAction::Skip(1)));
    state.act(Action::Partition("4,5 | 1,2,3".into()));
    step_until(&mut state, |state| shown(state).contains("was the leader") && shown(state).contains("new epoch 2"));

    // Time alone changes nothing.
    state.act(Action::Time(TimeAction::Skip(20)));
    assert!(shown(&state).contains("was the leader"), "{}", shown(&state));

    state.act(Action::Command(Command::HealAll));
    let repaired = shown(&state);
    assert!(repaired.contains("together again") && repaired.contains("was the leader"), "{repaired}");
    assert!(!repaired.contains("new epoch") && !repaired.contains("is elected"), "{repaired}");

    step_until(&mut state, |state| state.view().servers.iter().all(|server| server.serving));
    let joined = shown(&state);
    assert!(!joined.contains("together again") && !joined.contains("was the leader"), "{joined}");
}

#[test]
fn a_server_with_a_full_disk_is_not_called_looking() {
    for id in [1, 3] {
        let mut state = State::at(&format!("#/run/two-sites?seed=1&full-disk=server:{id},after:500,for:8000&paused"));
        state.act(Action::Time(TimeAction::Skip(5)));
        let words =
            |state: &State| check::words(&Stage::still(&Scene { size: (1280.0, 520.0), ..state.scene() }).drawing);
        assert!(words(&state).contains(&format!("{id}|stepped aside")), "{}", words(&state));

        state.act(Action::Time(TimeAction::Skip(10)));
        assert!(!words(&state).contains("stepped aside"), "{}", words(&state));
    }
}
