use crate::action::{Action, PuzzleAction, Target, TimeAction};
use crate::course::outline;
use crate::lessons::scenarios;
use crate::puzzle::ladder::SolutionStep::{Ask, Cut, Kill, Repair, Restart, Until};
use crate::puzzle::ladder::{LADDER, Puzzle, SolutionStep};
use crate::puzzle::referee::{Miss, Verdict};
use crate::state::location::Screen;
use crate::state::puzzle::offered_moves;
use crate::state::{Onward, State};
use crate::texts::puzzles::move_name;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};

const A: ClientId = ClientId(0);
const B: ClientId = ClientId(1);
const ANSWERED: SolutionStep = Until(|view| view.clients.iter().all(|client| client.waiting.is_none()));

fn open(address: &str) -> State {
    State::after(Action::Route(address.into()))
}

fn turn(name: &str) -> State {
    open(&format!("#/s/{name}?run=end"))
}

fn verdict(state: &State) -> Verdict {
    state.playback.referee().unwrap().verdict
}

fn moves(state: &State) -> usize {
    state.playback.referee().unwrap().moves.len()
}

/// Gives a command, which the menu of a server or client has to offer.
fn choose(state: &mut State, command: Command) {
    let mut targets = state.playback.servers().into_iter().map(Target::Server).chain([A, B].map(Target::Client));
    let target = targets.find(|target| offered_moves(&state.playback, *target).unwrap().contains(&command));
    assert!(target.is_some() && move_name(&state.texts, &command).is_some(), "no menu has {command}");

    state.act(Action::Menu(target));
    state.act(Action::Command(command));
    assert!(state.notice.is_none(), "{:?}", state.notice);
}

/// Uses only menus and "Next event".
fn follow(state: &mut State, steps: &[SolutionStep]) {
    for step in steps {
        let Until(holds) = step else {
            choose(state, step.command().unwrap());
            continue;
        };
        for presses in 0.. {
            if holds(state.view()) {
                break;
            }
            assert!(presses < 30, "{:?} needs too many presses", state.mode.course_lesson());
            state.act(Action::NextScenarioStep);
        }
    }
}

/// Presses Run until there is a verdict, which nobody should have to wait long for.
fn run(state: &mut State) -> Verdict {
    let mut frames = 0;
    while verdict(state) == Verdict::Open {
        state.act(Action::Play);
        while state.player().is_playing() {
            state.reduce(Action::Frame(0.1, 600));
            frames += 1;
            assert!(frames < 600, "{:?} plays for too long", state.mode.course_lesson());
        }
    }
    verdict(state)
}

#[test]
fn the_course_lists_the_ladder_and_each_puzzle_has_its_texts() {
    let chapter = outline::chapter_of(LADDER[0].name).unwrap();
    assert!(chapter.main.lessons().eq(LADDER.iter().map(|puzzle| puzzle.name)));
}

#[test]
fn each_puzzle_is_solved_from_its_menus_and_its_link_replays_that() {
    for puzzle in &LADDER {
        let mut student = turn(puzzle.name);
        follow(&mut student, puzzle.shortest);
        let solved = run(&mut student);
        assert_eq!((student.solved_puzzle(), moves(&student)), (Some(puzzle.name), puzzle.fewest_moves()));

        let mut teacher = open(&student.location().address());
        assert_eq!((verdict(&teacher), moves(&teacher)), (solved, moves(&student)));
        teacher.act(Action::Puzzle(PuzzleAction::Replay));
        assert_eq!(verdict(&teacher), Verdict::Open);
        assert_eq!((run(&mut teacher), teacher.solved_puzzle()), (solved, None));
    }
}

#[test]
fn a_move_on_any_page_before_the_turn_begins_the_puzzle_and_counts() {
    for puzzle in &LADDER {
        let first_move = puzzle.solution.iter().find_map(|step| step.command()).unwrap();
        let mut expected = turn(puzzle.name);
        expected.act(Action::Command(first_move.clone()));

        for presses in 0.. {
            let mut state = open(&format!("#/s/{}", puzzle.name));
            (0..presses).for_each(|_| state.act(Action::NextScenarioStep));
            if state.playback.referee().is_some() {
                break;
            }

            state.act(Action::Command(first_move.clone()));
            assert_eq!(state.lesson_text().unwrap().interruption, None, "{} after {presses}", puzzle.name);
            assert_eq!((state.view().digest(), moves(&state)), (expected.view().digest(), moves(&expected)));
        }
    }
}

#[test]
fn a_remote_goes_through_each_puzzle_to_what_follows_it() {
    for name in scenarios::names().filter(|name| scenarios::find(name).unwrap().challenge().is_some()) {
        let mut state = open(&format!("#/s/{name}"));
        let onward = state.navigation.onward(&state.mode).expect(name);
        let mut presses = 0;
        while state.mode.course_lesson() == Some(name) && !state.location().is_covered() {
            assert!(presses < 10, "{name}");
            state.act(Action::Forward);
            assert_eq!(state.notice_text(), "", "{name}");
            presses += 1;
        }

        match onward {
            Onward::Lesson(next) | Onward::Chapter(next) => assert_eq!(state.mode.course_lesson(), Some(next)),
            Onward::Course(page) => assert_eq!(state.location().screen(), Screen::Course(page)),
            Onward::Exercise(exercise) => assert_eq!(state.mode.exercise(), Some(exercise)),
        }
    }
}

#[test]
fn the_solution_keeps_the_path_in_the_address() {
    let mut state = open("#/s/exercise-leader-steps-down?run=end&path=90-minutes");
    state.act(Action::Puzzle(PuzzleAction::ShowSolution));

    let address = state.location().address();
    assert!(address.contains("path=90-minutes"), "{address}");
}

#[test]
fn no_gesture_on_the_first_page_leaves_a_puzzle() {
    let gestures = [
        Action::Command(Command::Cut { from: ServerId(1), to: ServerId(2), both: true }),
        Action::Partition("1 | 2,3".into()),
        Action::KillSelected,
        Action::FreezeSelected,
        Action::Ask { client: A, via: None, line: "create /own 1".into() },
    ];
    for puzzle in &LADDER {
        for gesture in &gestures {
            let mut state = open(&format!("#/s/{}", puzzle.name));
            state.act(gesture.clone());
            assert!(state.playback.referee().is_some(), "{}: {gesture:?}", puzzle.name);
            assert_eq!(state.lesson_text().unwrap().interruption, None);
        }
    }
}

#[test]
fn no_puzzle_is_solved_by_waiting() {
    for puzzle in &LADDER {
        let mut state = turn(puzzle.name);
        assert_eq!(verdict(&state), Verdict::Open, "{}", puzzle.name);
        if run(&mut state) == Verdict::Missed(Miss::Typical) {
            assert!(puzzle.texts.miss.is_some(), "{}", puzzle.name);
        }

        while state.timeline().world().now().0 < 30_000_000 && state.playback.timeline.step().is_some() {}
        assert!(matches!(verdict(&state), Verdict::Missed(_)), "{}", puzzle.name);
    }
}

#[test]
fn each_puzzle_has_a_near_miss_and_can_be_tried_again() {
    for Puzzle { name, solution, .. } in &LADDER {
        let mut state = turn(name);
        match *name {
            "puzzle-stale-read" => {
                follow(&mut state, &[Cut(1, 3), Ask(A, "set /price new"), Ask(B, "get /price")]);
            }
            "puzzle-two-lock-holders" => choose(&mut state, Command::CutClient { client: A }),
            "puzzle-block-2pc" => follow(&mut state, &[ANSWERED, Kill(1)]),
            "exercise-unknown-result" => follow(&mut state, &[Kill(5)]),
            "puzzle-discarded-write" => follow(&mut state, &[Cut(1, 3), Cut(2, 3), Repair(1, 3)]),
            "puzzle-lose-a-write" => follow(&mut state, &[ANSWERED, Kill(3), Restart(3)]),
            "exercise-elect-server-1" => follow(&mut state, &[Kill(4), Kill(5)]),
            "puzzle-stop-all-writes" => follow(&mut state, &[Cut(1, 5), Cut(2, 5), Cut(3, 5), Cut(4, 5)]),
            _ => follow(&mut state, &solution[..solution.len() - 1]),
        }
        assert!(matches!(run(&mut state), Verdict::Missed(_)), "{name}");

        state.act(Action::Puzzle(PuzzleAction::TryAgain));
        assert_eq!((verdict(&state), moves(&state)), (Verdict::Open, 0), "{name}");
    }
}

#[test]
fn solutions_without_a_write_under_way_also_work_later() {
    // Two leaders need an election that ends before the old leader's next tick. The miss says so.
    for puzzle in LADDER.iter().filter(|puzzle| puzzle.name != "exercise-two-leaders") {
        for events in [23, 60] {
            let mut state = turn(puzzle.name);
            if state.view().clients.iter().any(|client| client.waiting.is_some()) {
                break;
            }
            (0..events).for_each(|_| state.act(Action::Step));
            follow(&mut state, puzzle.solution);
            assert!(matches!(run(&mut state), Verdict::Solved(_)), "{} after {events} events", puzzle.name);
        }
    }
}

#[test]
fn the_known_solution_plays_to_its_end_and_does_not_count() {
    for puzzle in &LADDER {
        let mut state = turn(puzzle.name);
        state.act(Action::Puzzle(PuzzleAction::ShowSolution));
        state.act(Action::Play);
        while state.player().is_playing() {
            state.reduce(Action::Frame(0.1, 600));
        }
        assert!(matches!(verdict(&state), Verdict::Solved(_)), "{}", puzzle.name);
        assert_eq!((state.solved_puzzle(), moves(&open(&state.location().address()))), (None, 0));

        let (shared, _) = state.location().addresses_to_share(&state.run());
        let shared = open(&shared);
        assert_eq!((verdict(&shared), moves(&shared)), (Verdict::Open, 0), "{}", puzzle.name);
    }
}

#[test]
fn cheap_tricks_are_refused_and_do_not_count_in_a_link() {
    for (name, trick, told) in [
        ("puzzle-stop-all-writes", Kill(5), "cutting links"),
        ("puzzle-two-lock-holders", Ask(B, "delete /lock"), "menus"),
        ("puzzle-lose-a-write", Ask(A, "delete /order"), "menus"),
        ("puzzle-stale-read", Ask(A, "set /price older"), "menus"),
    ] {
        let (mut state, command) = (turn(name), trick.command().unwrap());
        state.act(Action::Command(command.clone()));
        assert!(state.notice.as_ref().unwrap().text(&state.texts).contains(told), "{name}");
        assert!(state.timeline().commands().is_empty());

        state.playback.timeline.command(command).unwrap();
        assert_eq!(verdict(&open(&state.location().address())), Verdict::Missed(Miss::Forbidden));
    }
}

#[test]
fn killing_the_holder_or_the_leader_is_a_miss_with_a_reason() {
    for (name, command) in [
        ("puzzle-two-lock-holders", Command::KillClient { client: A }),
        ("puzzle-no-majority", Command::Kill { server: ServerId(5) }),
    ] {
        let mut state = turn(name);
        choose(&mut state, command);
        assert_eq!(run(&mut state), Verdict::Missed(Miss::Typical));
        assert!(Puzzle::named(name).unwrap().texts.miss.is_some());
    }
}

#[test]
fn a_partition_costs_its_links_and_an_attempt_survives_a_reload() {
    let mut state = turn("puzzle-stop-all-writes");
    follow(&mut state, &[Cut(1, 5), Cut(1, 2)]);
    state.act(Action::Time(TimeAction::Undo));
    state.act(Action::Partition("1,2 | 3,4 | 5".into()));

    let mut reloaded = open(&state.location().address());
    run(&mut reloaded);
    assert_eq!((reloaded.solved_puzzle(), moves(&reloaded)), (Some("puzzle-stop-all-writes"), 8));
}

#[test]
fn a_run_waits_when_a_client_has_its_answer() {
    let mut state = turn("puzzle-lose-a-write");
    state.act(Action::Play);
    while state.player().is_playing() {
        state.reduce(Action::Frame(0.1, 600));
    }
    follow(&mut state, &[Kill(3), Kill(2), Kill(1), Restart(1), Restart(2)]);
    assert!(matches!(run(&mut state), Verdict::Solved(_)));
}

#[test]
fn a_file_is_judged_by_its_own_goal() {
    let mut file = zebu_scenario_file::write(&scenarios::find("exercise-two-leaders").unwrap());
    file["name"] = "puzzle-no-majority".into();

    let mut state = State::after(Action::OpenFile(serde_json::to_string(&file).unwrap()));
    state.act(Action::RunToEnd);
    state.act(Action::Partition("5 | 1,2,3,4".into()));
    assert!(matches!(run(&mut state), Verdict::Solved(_)));
    assert_eq!((state.solved_puzzle(), moves(&state)), (None, 4));
}
