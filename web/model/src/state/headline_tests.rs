//! The headline is true of the moment that is drawn. The judge here reads only its words and the view.

use super::wave_tests::{ask, with_client};
use crate::action::Action;
use crate::drawing::{Drawing, Group, check, glide, overlap};
use crate::pictures::SMALL_TYPE;
use crate::pictures::stage::placement::LayoutCache;
use crate::pictures::stage::traffic::DrawnMoment;
use crate::pictures::stage::{Marks, Stage};
use crate::state::State;
use crate::texts::Lang;
use std::rc::Rc;
use zebu_core::collections::BTreeSet;
use zebu_core::id::ServerId;
use zebu_core::rng::Rng;
use zebu_core::sim::command::Command;
use zebu_core::sim::view::{DisplayState, LogCell, ServerView, WorldView};

/// A headline, and the moment that it stands above.
struct Claim<'a> {
    words: &'a str,
    view: &'a WorldView,
}

type Condition = fn(&Claim<'_>) -> bool;

/// What has to hold while a headline has these words.
const CONDITIONS: [(&str, Condition); 27] = [
    ("The leader proposes", |claim| claim.acks().is_some_and(|acks| acks <= 1)),
    ("Followers store", |claim| claim.copies(|cell| cell.synced) > 0 && claim.copies(|cell| cell.committed) == 0),
    ("is committed", |claim| {
        claim.copies(|cell| cell.synced) >= claim.quorum() && claim.copies(|cell| cell.committed) > 0
    }),
    ("Followers apply", |claim| claim.copies(|cell| cell.committed) > 1),
    ("is down", |claim| claim.server().state == DisplayState::Down),
    (" starts.", |claim| claim.server().state != DisplayState::Down),
    ("vote for themselves", |claim| claim.has_unsettled_server()),
    ("hears a better vote", |claim| claim.has_unsettled_server()),
    ("has counted a majority", |claim| claim.server().vote.is_some_and(|vote| vote.leader.0 == claim.number(1))),
    ("wins the election", |claim| claim.server().state == DisplayState::Leading && !claim.server().serving),
    ("proposes epoch", |claim| claim.server().state == DisplayState::Leading && !claim.server().serving),
    ("promises the leader's", |claim| claim.server().leader.is_some() && !claim.server().serving),
    ("promise the new epoch", |claim| claim.has_unsettled_server()),
    ("compares logs", |claim| claim.has_unsettled_server()),
    ("its log lacks", |claim| !claim.server().serving),
    ("the leader's log", |claim| claim.has_unsettled_server()),
    ("accepts writes", |claim| claim.server().serving && claim.server().epoch.0 == claim.number(1)),
    ("has caught up", |claim| claim.server().serving),
    ("yet to catch up", |claim| claim.view.servers.iter().any(|server| server.state == DisplayState::Leading)),
    ("gives up", |claim| !claim.server().serving),
    ("keep the same data", |claim| claim.view.servers.iter().all(|server| server.serving)),
    ("are still a majority", |claim| claim.server().serving && claim.number(1) as usize >= claim.quorum()),
    (" waits:", |claim| claim.copies(|cell| cell.committed) == 0),
    ("is discarded", |claim| claim.copies(|cell| cell.committed) == 0),
    ("followers serve", |claim| claim.server().serving && claim.server().epoch.0 == claim.number(1)),
    ("elect a new leader", |claim| claim.view.servers.iter().any(|server| server.state == DisplayState::Looking)),
    ("is elected", |claim| claim.server().state == DisplayState::Leading && !claim.server().serving),
];

const JARGON: [&str; 9] =
    ["INFO", "UPTODATE", "NEWLEADER", "ACKEPOCH", "DIFF", "TRUNC", "SNAP", "gets a response", "{"];

impl Claim<'_> {
    fn number(&self, index: usize) -> i64 {
        self.words.split([' ', '.', ',']).filter_map(|word| word.parse().ok()).nth(index).unwrap()
    }

    fn server(&self) -> &ServerView {
        self.view.servers.iter().find(|server| server.id.0 == self.number(0)).unwrap()
    }

    fn quorum(&self) -> usize {
        self.view.servers.len() / 2 + 1
    }

    fn has_unsettled_server(&self) -> bool {
        self.view.servers.iter().any(|server| server.state != DisplayState::Down && !server.serving)
    }

    /// The entries of all logs that it names.
    fn cells(&self) -> impl Iterator<Item = &LogCell> {
        let cells = self.view.servers.iter().flat_map(|server| &server.log);
        cells.filter(|cell| self.words.split([' ', '.', ',']).any(|word| word == cell.transaction.label()))
    }

    fn copies(&self, counts: fn(&LogCell) -> bool) -> usize {
        self.cells().filter(|cell| counts(cell)).count()
    }

    fn acks(&self) -> Option<usize> {
        let zxid = self.cells().next()?.zxid;
        let mut open = self.view.servers.iter().flat_map(|server| &server.outstanding);
        open.find(|(open, _)| *open == zxid).map(|(_, acks)| acks.len())
    }
}

/// Plays a frame, and judges its headline. Returns the words that it knew.
fn judged_frame(state: &mut State) -> Option<&'static str> {
    state.reduce(Action::Frame(0.1, 60));
    state.look();
    let words = state.narrator().caption().text;

    let has_zxid = words.as_bytes().windows(2).any(|pair| pair[0] == b':' && pair[1].is_ascii_digit());
    assert!(!has_zxid && !JARGON.iter().any(|term| words.contains(term)), "{words}");

    let (known, holds) = CONDITIONS.iter().find(|(known, _)| words.contains(known))?;
    assert!(holds(&Claim { words: &words, view: state.view() }), "{words} at {}", state.location().address());
    Some(known)
}

/// The picture from frame to frame, as the page moves it.
#[derive(Default)]
struct Screen {
    cache: LayoutCache,
    stage: Option<(Rc<WorldView>, Stage)>,
    shown: Option<(Rc<Group>, DrawnMoment)>,
}

impl Screen {
    fn draw(&mut self, state: &State) -> Drawing {
        self.stage.take_if(|(view, _)| !Rc::ptr_eq(view, state.view()));
        let (_, stage) = self.stage.get_or_insert_with(|| {
            let stage = Stage::new(&state.scene(), Marks::default(), &mut self.cache);
            assert_eq!(
                check::faults(&stage.drawing, SMALL_TYPE),
                [""; 0],
                "{:?} {}",
                state.size,
                state.location().address()
            );
            (state.view().clone(), stage)
        });

        let playhead = DrawnMoment { now: state.player().playhead().micros(), is_reduced: false };
        let mut frame = stage.traffic.over(&stage.drawing.root, playhead);
        if let Some((shown, before)) = &self.shown {
            frame = glide::advance(shown, &frame, 0.1, stage.traffic.haste(*before, playhead));
        }
        self.shown = Some((frame.clone(), playhead));
        Drawing { size: stage.drawing.size, root: overlap::resolve(&frame) }
    }

    fn judge(&mut self, state: &State, headline: Option<&str>) {
        let frame = self.draw(state);
        let words = check::words(&frame);
        let place = || format!("{headline:?} above {words} at {:?} {}", state.size, state.location().address());
        assert!(!check::faults(&frame, SMALL_TYPE).iter().any(|fault| fault.contains("overlaps")), "{}", place());

        // A count names its write, and is that of a leader at this very moment.
        for line in words.split('|').filter(|line| line.starts_with("/x=")) {
            let count = Claim { words: line, view: state.view() };
            if line.contains("needed ACKs") {
                assert_eq!(count.acks(), Some(count.number(0) as usize), "{}", place());
            } else if line.contains("is committed") {
                assert!(count.copies(|cell| cell.committed) > 0 && count.acks().is_none(), "{}", place());
            }
        }

        let seen = match headline {
            Some("is down") => "stopped",
            Some("wins the election" | "proposes epoch") => "elected",
            Some("accepts writes") => "leader",
            Some("The leader proposes" | "Followers store") => "ACK",
            _ => return,
        };
        let still = check::words(&self.stage.as_ref().unwrap().1.drawing);
        assert!(still.contains(seen), "{}", place());
    }
}

fn disturb(state: &mut State, dice: &mut Rng, value: usize) {
    let any = ServerId(dice.between(1, 5).cast_signed());
    let leader = state.playback.leader().map_or(any, |leader| leader.id);
    let stopped = state.view().servers.iter().find(|server| server.state == DisplayState::Down).map(|server| server.id);

    match (dice.below(8), stopped) {
        (0 | 1, Some(server)) => state.act(Action::Command(Command::Restart { server })),
        (0 | 1, None) => state.act(Action::Command(Command::Kill { server: leader })),
        (2, _) => state.act(Action::Command(Command::Cut { from: leader, to: any, both: true })),
        (3, _) => state.act(Action::Partition("1,2,3 | 4,5".into())),
        (4, _) => state.act(Action::Command(Command::HealAll)),
        _ => ask(state, &format!("set /x v{value}")),
    }
}

#[test]
fn headline_counts_and_picture_agree_in_every_frame_of_runs_with_faults() {
    let mut judged = BTreeSet::new();
    for seed in 1..=10 {
        for (speed, most_frames) in [(0, 350), (6, 12)] {
            let mut state = with_client(&format!("seed={seed}"));
            let mut dice = Rng::new(seed);
            let mut screen = Screen::default();
            let (width, height) = [(1280.0, 533.0), (390.0, 580.0), (1920.0, 860.0)][seed as usize % 3];
            state.act(Action::Resize(width, height));
            state.act(Action::Faster(speed));
            state.act(Action::Play);

            for round in 0..10 {
                disturb(&mut state, &mut dice, round);
                for _ in 0..dice.between(1, most_frames) {
                    let known = judged_frame(&mut state);
                    screen.judge(&state, known);
                    judged.extend(known);
                }
            }
        }
    }

    let mut split = with_client("seed=22");
    split.act(Action::Partition("1,5 | 2,3,4".into()));
    ask(&mut split, "set /x lonely");
    split.act(Action::Play);
    judged.extend((0..300).filter_map(|_| judged_frame(&mut split)));
    split.act(Action::Command(Command::HealAll));
    judged.extend((0..300).filter_map(|_| judged_frame(&mut split)));

    let mut first_screen = State::at("#/");
    first_screen.act(Action::Command(Command::Kill { server: ServerId(5) }));
    judged.extend((0..150).filter_map(|_| judged_frame(&mut first_screen)));
    assert_eq!(judged.len(), CONDITIONS.len(), "{judged:?}");
}

#[test]
fn the_headline_is_true_while_a_passage_plays() {
    for name in ["leader-crash", "quorum-lost", "zxid-beats-id", "majority-in-order"] {
        let mut state = State::at_start_of(name, Lang::En);
        while state.timeline().driver().outcome().is_none() {
            state.act(Action::Play);
            while state.player().is_playing() {
                judged_frame(&mut state);
            }
        }
    }
}

#[test]
fn the_headline_announces_a_commit_in_the_frame_that_shows_it() {
    for delay in 0..6 {
        let mut state = State::at("#/?servers=5&seed=3&step=300");
        state.act(Action::Play);
        (0..delay * 7).for_each(|_| _ = judged_frame(&mut state));
        ask(&mut state, "create /x apple");

        let at_commit = (0..400).find_map(|_| {
            let known = judged_frame(&mut state);
            state.playback.leader()?.tree.iter().any(|znode| znode.path == "/x").then_some(known)
        });
        assert_eq!(at_commit, Some(Some("is committed")));
    }
}
