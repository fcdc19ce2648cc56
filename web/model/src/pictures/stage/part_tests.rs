//! What the parts of the stage show, and how a write moves between them.

use super::Stage;
use super::tests::{ask, elected, shown, stage, step_until};
use super::traffic::DrawnMoment;
use crate::action::{Action, TimeAction};
use crate::drawing::{Drawing, Group, check, glide};
use crate::follow::reaction::Consequence;
use crate::geometry::Point;
use crate::pictures::Scene;
use crate::state::State;
use crate::texts::Lang;
use std::rc::Rc;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;
use zebu_core::sim::view::Place;
use zebu_core::stream::message::MessageKind;

pub(super) fn with_class(group: &Rc<Group>, class: &str) -> Vec<Rc<Group>> {
    let own = group.has_class(class).then(|| group.clone());
    own.into_iter().chain(group.groups.iter().flat_map(|inner| with_class(inner, class))).collect()
}

pub(super) fn words_of(picture: &Rc<Group>, class: &str) -> Vec<String> {
    with_class(picture, class).into_iter().map(|root| check::words(&Drawing { size: (0.0, 0.0), root })).collect()
}

pub(super) fn picture(state: &State) -> Rc<Group> {
    let stage = stage(state);
    stage.traffic.over(&stage.drawing.root, DrawnMoment { now: state.view().at.0 as f64, is_reduced: false })
}

fn place(picture: &Rc<Group>, key: &str) -> Option<Point> {
    with_class(picture, "entry").iter().find(|entry| entry.key == key).map(|entry| entry.at)
}

/// Steps until a token appears. Returns where its journey begins.
fn start_of(state: &mut State, key: &str) -> Point {
    step_until(state, |state| place(&picture(state), key).is_some());
    state.act(Action::StepBack);
    let before = picture(state);
    state.act(Action::Step);
    place(&glide::advance(&before, &picture(state), 0.0, 0.0), key).unwrap()
}

fn done(state: &mut State, server: i64, line: &str) {
    ask(state, 0, server, line);
    state.act(Action::Time(TimeAction::Skip(1)));
}

#[test]
fn a_write_goes_from_the_client_through_the_logs_into_the_tree_and_to_a_watch() {
    let mut state = elected("servers=5");
    done(&mut state, 5, "create /x old");
    done(&mut state, 5, "get -w /x");
    ask(&mut state, 0, 5, "set /x new");
    assert_eq!(words_of(&picture(&state), "packet"), ["new"]);

    let disc = stage(&state).layout.server(ServerId(5)).unwrap();
    assert_eq!(start_of(&mut state, "5-1:3"), disc.middle());
    assert_eq!(words_of(&picture(&state), "packet"), ["new"; 4]);
    assert_eq!(words_of(&picture(&state), "wave-label"), ["proposal"]);

    assert_eq!(Some(start_of(&mut state, "/x-1:3")), place(&picture(&state), "5-1:3"));
    assert!(shown(&state).contains("at servers 1, 2, 3 and 4: /x = old"), "{}", shown(&state));

    let event = state.view().flights.iter().find(|flight| flight.message.kind == MessageKind::WatchEvent).unwrap();
    let token =
        with_class(&picture(&state), "packet").into_iter().find(|token| token.key == event.id.to_string()).unwrap();
    let znode = place(&picture(&state), "/x-1:3").unwrap();
    let sign = token.groups[0].shapes.iter().find_map(|shape| match shape.kind {
        crate::drawing::ShapeKind::Rect { area, .. } => {
            Some(crate::geometry::Area::around(token.at, area.width(), area.height()))
        }
        _ => None,
    });
    assert!(sign.unwrap().nearest(znode).distance(znode) < 85.0);
}

#[test]
fn a_missing_entry_comes_from_the_row_of_the_leader() {
    let mut state = elected("servers=3");
    done(&mut state, 3, "create /x old");
    state.act(Action::Command(Command::Kill { server: ServerId(1) }));
    done(&mut state, 3, "set /x new");
    state.act(Action::Command(Command::Restart { server: ServerId(1) }));

    assert_eq!(Some(start_of(&mut state, "1-1:3")), place(&picture(&state), "3-1:3"));
    step_until(&mut state, |state| {
        assert!(!shown(state).contains("may give up"));
        state.view().servers[0].serving
    });
}

#[test]
fn a_cut_entry_falls_and_leaves_a_mark() {
    let mut state = State::at_start_of("old-leader-truncated", Lang::En);
    assert_eq!(Some(start_of(&mut state, "falling-3-1:3")), place(&picture(&state), "removed-3-1:3"));
}

#[test]
fn a_failover_passes_each_phase_and_says_why_votes_change() {
    for servers in [3, 5, 9] {
        let mut state = elected(&format!("servers={servers}"));
        state.act(Action::Command(Command::Kill { server: state.playback.leader().unwrap().id }));

        let mut phases = Vec::new();
        let mut reasons = Vec::new();
        while phases.last().is_none_or(|last| last != "Broadcast") {
            state.act(Action::Step);
            let picture = picture(&state);
            phases.extend(words_of(&picture, "is-current"));
            reasons.extend(words_of(&picture, "log-remark"));
            assert!(words_of(&picture, "wave-label").iter().filter(|label| label.contains("vote")).count() <= 1);
        }

        phases.dedup();
        assert_eq!(phases, ["Election", "New epoch", "Synchronisation", "Broadcast"]);
        assert!(
            reasons.contains(&format!("same log, 1 < {}", servers - 1)) && reasons.contains(&"higher number".into())
        );
    }
}

#[test]
fn a_large_tree_keeps_the_last_write_and_counts_what_it_leaves_out() {
    let mut state = elected("servers=5");
    let deep = (1..=6).map(|depth| "/a-rather-long-name".repeat(depth));
    for path in (0..12).map(|number| format!("/n{number}")).chain(deep) {
        done(&mut state, 1, &format!("create {path} {}", "值".repeat(30)));
    }
    done(&mut state, 1, &format!("create {}/z 7", "/a-rather-long-name".repeat(6)));

    for size in [(390.0, 580.0), (900.0, 500.0), (1920.0, 860.0)] {
        let drawing = Stage::still(&Scene { size, ..state.scene() }).drawing;
        let znodes = words_of(&drawing.root, "tree-znode");
        assert_eq!(check::faults(&drawing, 12.0), [""; 0]);
        assert!(
            znodes.contains(&"z".into()) && check::words(&drawing).contains(&format!("{} more", 20 - znodes.len()))
        );
    }
}

#[test]
fn an_election_beside_the_old_leader_has_its_phase_and_its_count() {
    let leader = ServerId(5);
    let cuts = |both| (1..=3).map(move |from| Command::Cut { from: ServerId(from), to: leader, both }).collect();
    for faults in [vec![Command::Pause { server: leader }], cuts(true), cuts(false)] {
        let mut state = elected("servers=5");
        done(&mut state, 1, "create /x old");
        for fault in faults {
            state.act(Action::Command(fault));
        }

        step_until(&mut state, |state| state.narrator().caption().text.contains("has counted a majority"));
        assert_eq!(words_of(&picture(&state), "is-current"), ["Election"]);
        assert!(shown(&state).contains("votes for"), "{}", shown(&state));
    }
}

#[test]
fn of_many_open_writes_the_counted_one_is_in_the_logs() {
    let mut state = elected("servers=3");
    done(&mut state, 3, "create /x old");
    (1..=8).for_each(|host| ask(&mut state, 0, 3, &format!("set /x mmmmmhost-{host}")));
    step_until(&mut state, |state| state.view().servers[2].outstanding.len() == 8);

    let logs = words_of(&picture(&state), "stage-logs").concat();
    assert!(place(&picture(&state), "3-1:3").is_some() && logs.contains("t-1|") && logs.contains("t-2|"), "{logs}");
}

#[test]
fn step_stops_where_a_session_takes_its_znode_with_it() {
    let mut state = elected("servers=3");
    done(&mut state, 3, "create -e /lock me");
    state.act(Action::Command(Command::KillClient { client: zebu_core::sim::command::ClientId(0) }));

    assert!(words_of(&picture(&state), "is-present").contains(&"lock".into()));
    while words_of(&picture(&state), "is-present").contains(&"lock".into()) {
        state.act(Action::NextWave);
        state.skip_travel();
        assert!(state.notice.is_none());
    }
}

#[test]
fn two_writes_with_one_zxid_stay_different() {
    let state = State::at("#/s/two-copies?run=end");
    let logs = words_of(&picture(&state), "stage-logs").concat();

    assert!(logs.contains("|A|B"), "{logs}");
    assert!(shown(&state).contains("at server 1: /seat = A"), "{}", shown(&state));
}

#[test]
fn the_counts_and_remarks_are_about_what_is_followed() {
    let mut seen = [0; 3];
    for address in ["#/s/one-election?paused", "#/s/one-write?paused&you=3", "#/s/one-shot-watch?paused&follow"] {
        let mut state = State::at(address);
        for _ in 0..80 {
            state.act(Action::NextMessage);
            state.skip_travel();
            let Some((followed, _)) = state.scene().focus.shown else { continue };
            let Place::Server(id) = followed.reaction.place else { continue };
            let count = words_of(&picture(&state), "quorum").concat();

            match followed.reaction.change {
                Consequence::AdoptsVote { .. } if count.contains("counts") => {
                    assert!(count.contains(&format!("Server {id} counts")), "{count}");
                    seen[0] += 1;
                }
                Consequence::CountsAck { zxid, by, .. } if by == id => {
                    let waiting = with_class(&picture(&state), "is-waiting");
                    assert!(waiting.iter().all(|entry| entry.key != format!("{id}-{zxid}")));
                    seen[1] += 1;
                }
                Consequence::CountsAck { commits: true, .. } if state.turn().is_none() => {
                    assert!(count.contains("committed"), "{count}");
                    seen[2] += 1;
                }
                _ => {}
            }
        }
    }
    assert!(!seen.contains(&0), "{seen:?}");
}

#[test]
fn the_row_of_a_coordinator_has_its_decision() {
    let mut state = State::at_start_of("2pc-decision-in-the-log", Lang::En);
    state.finish_passage();
    assert_eq!(words_of(&picture(&state), "log-remark"), ["logged COMMIT"]);
}

#[test]
fn a_handout_has_room_for_the_logs() {
    let state = State::at("#/s/leader-in-minority?run=end");
    let scene = Scene { size: crate::handout::SIZE, smallest_type: crate::handout::SMALLEST_TYPE, ..state.scene() };
    assert_eq!(with_class(&Stage::still(&scene).drawing.root, "is-discarded").len(), 4);
}

#[test]
fn votes_that_cannot_reach_their_candidate_are_not_shown_as_enough() {
    let mut state = State::at_start_of("relayed-votes", Lang::En);
    while state.question().is_none() {
        assert!(state.finish_passage());
    }
    assert!(shown(&state).contains("Server 5 has received 2 of 3"), "{}", shown(&state));
}

#[test]
fn a_handout_has_all_rules_in_full() {
    for lesson in ["one-write", "one-election", "one-recovery"] {
        let state = State::at(&format!("#/s/{lesson}?run=end"));
        let scene = Scene { size: crate::handout::SIZE, smallest_type: crate::handout::SMALLEST_TYPE, ..state.scene() };
        let rules = words_of(&Stage::still(&scene).drawing.root, "follow-rule");
        assert!(rules.len() == 4 && !rules.concat().contains('…'), "{rules:?}");
    }
}
