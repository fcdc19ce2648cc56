//! Two-phase and three-phase commit: how far each server has come in the newest transactions, with its data and locks.

use super::events;
use super::roster::{self, Rows};
use super::sheet::{self, Sheet, SheetTally};
use crate::action::View;
use crate::drawing::parts::{self, EntryState};
use crate::drawing::{Anchor, Group, point};
use crate::geometry::{Area, Point};
use crate::pictures::Scene;
use crate::texts::Key;
use crate::texts::messages;
use zebu_core::id::ServerId;
use zebu_core::id::Zxid;
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::trace::step::ProtocolStep;
use zebu_core::sim::trace::step::StepValue;
use zebu_core::sim::view::protocol::{Stage, StepKind};
use zebu_core::sim::view::{DisplayState, ServerView};

/// The state of a server in one phase of a transaction.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PhaseMark {
    Asked,
    WaitsForLock,
    Yes,
    No,
    PreCommit,
    Undecided,
    Blocked,
    Commit,
    Abort,
}

impl PhaseMark {
    /// Its text, shape and style class.
    fn look(self) -> (Key, EntryState, &'static str) {
        match self {
            PhaseMark::Asked => (Key::CommitAsked, EntryState::Step, "e0"),
            PhaseMark::WaitsForLock => (Key::CommitWaits, EntryState::Proposed, "diagram-alarm"),
            PhaseMark::Yes => (Key::CommitYes, EntryState::Step, "diagram-good"),
            PhaseMark::No => (Key::CommitNo, EntryState::Step, "diagram-alarm"),
            PhaseMark::PreCommit => (Key::CommitPreCommit, EntryState::Step, "diagram-good"),
            PhaseMark::Undecided => (Key::CommitUndecided, EntryState::Proposed, "e0"),
            PhaseMark::Blocked => (Key::ProtocolStageBlocked, EntryState::Proposed, "diagram-alarm"),
            PhaseMark::Commit => (Key::CommitCommit, EntryState::Committed, "diagram-good"),
            PhaseMark::Abort => (Key::CommitAbort, EntryState::Committed, "diagram-alarm"),
        }
    }

    fn draw(self, sheet: &Sheet<'_>, area: Area, detail: &str) -> Group {
        let (key, state, class) = self.look();
        sheet.card(&key.to_string(), area, state, &sheet.scene.texts.t(key), detail).class(class)
    }
}

/// How far one server has come in a transaction.
#[derive(Default)]
struct Milestones {
    vote: Option<PhaseMark>,
    pre_commit: Option<PhaseMark>,
    decision: Option<PhaseMark>,
    /// Who told it the decision in the coordinator's place. That is the server itself if it took over.
    source: Option<ServerId>,
}

struct Transaction<'a> {
    id: Zxid,
    write: &'a zebu_core::stream::message::Transaction,
    participants: usize,
    /// Oldest first.
    steps: Vec<(ServerId, &'a ProtocolStep)>,
}

pub fn draw(scene: &Scene<'_>) -> Group {
    let (texts, transactions) = (scene.texts, transactions(scene));
    let Some(newest) = transactions.last() else {
        return roster::empty(scene, View::Participants, &texts.t(Key::CommitNone));
    };

    let phases = if scene.world.spec().protocol == Protocol::ThreePhaseCommit { 3 } else { 2 };
    let (count, servers) = (transactions.len(), scene.view.servers.len());
    let mut sheet = Sheet::new(scene, (17.0 + 7.0 * (phases * count) as f64).max(40.0), 4.4 + 3.0 * servers as f64);
    let mut root = sheet::root(View::Participants);
    let (header, footer) = (sheet.take_top(1.7), sheet.take_bottom(2.7));
    let rows = Rows::new(&sheet, servers);
    let data = Area { left: rows.body.right - sheet.size * if sheet.is_narrow { 4.8 } else { 6.0 }, ..rows.body };
    let block = |index| {
        sheet::column(Area { right: data.left - sheet.size * 0.6, ..rows.body }, index, count, sheet.size * 1.2)
    };
    let above = |area: Area| sheet::span(header, area.left, area.width());

    sheet.write_detail(&mut root, above(data), ("soft-text", &texts.t(Key::CommitData)));
    for (index, Transaction { id, write, .. }) in transactions.iter().enumerate() {
        let write = &messages::transaction(texts, write);
        let long = texts.fill(Key::CommitTransaction, &[("id", id), ("write", write)]);
        let title = if sheet.fits(&long, block(index).width()) { long } else { format!("{id} · {write}") };
        sheet.write(&mut root, above(block(index)), sheet.size, Anchor::Middle, ("bold-text", &title));
        let x = block(index).right + sheet.size * 0.5;
        root.line("soft-line", &[point(x, header.top), point(x, sheet.free.bottom)]);
    }
    rows.draw(&sheet, &mut root, &|row, server| {
        for (index, transaction) in transactions.iter().enumerate() {
            row.add(transaction.track(&sheet, server, block(index), phases));
        }
        row.add(stored(&sheet, server, newest.write.path(), data));
    });

    let troubled = transactions.iter().find(|transaction| transaction.trouble(scene).is_some());
    root.add(troubled.unwrap_or(newest).verdict(&sheet, footer));
    root
}

/// The newest transaction, and before it one that still binds a server, or else the previous one.
fn transactions<'a>(scene: &Scene<'a>) -> Vec<Transaction<'a>> {
    let begun = || events::steps(scene.events).map(|(_, step)| step).filter(|step| step.kind == StepKind::Begins);
    let bound =
        || scene.view.servers.iter().filter(|server| server.protocol.as_ref().is_some_and(|state| state.stage.binds()));
    let binding = begun().skip(1).find(|step| bound().any(|server| server.figures.transaction == step.zxid()));

    let shown = [binding.or_else(|| begun().nth(1)), begun().next()].into_iter().flatten();
    let transaction = |begin: &'a ProtocolStep| {
        let mut steps: Vec<_> = events::steps(scene.events).filter(|(_, step)| step.id == begin.id).collect();
        steps.reverse();
        let StepValue::Write(write) = &begin.value else { return None };
        Some(Transaction { id: begin.zxid()?, write, participants: begin.by.len(), steps })
    };
    shown.filter_map(transaction).collect()
}

impl Transaction<'_> {
    fn progress(&self, server: &ServerView) -> Milestones {
        let mut progress = Milestones::default();

        for (_, step) in self.steps.iter().filter(|(at, _)| *at == server.id) {
            match step.kind {
                StepKind::Begins => progress.vote = Some(PhaseMark::Asked),
                StepKind::WaitsForLock if server.figures.waiting.contains(&self.id) => {
                    progress.vote = Some(PhaseMark::WaitsForLock)
                }
                StepKind::VotesYes => progress.vote = Some(PhaseMark::Yes),
                StepKind::VotesNo => (progress.vote, progress.decision) = (Some(PhaseMark::No), Some(PhaseMark::Abort)),
                StepKind::PreCommits | StepKind::HasPreCommitted => progress.pre_commit = Some(PhaseMark::PreCommit),
                StepKind::IsBlocked => {
                    progress.decision = (server.state != DisplayState::Down).then_some(PhaseMark::Blocked)
                }
                StepKind::DecidesCommit | StepKind::SomePreCommitted | StepKind::Commits => {
                    progress.decision = Some(PhaseMark::Commit)
                }
                StepKind::DecidesAbort | StepKind::NonePreCommitted | StepKind::Aborts => {
                    progress.decision = Some(PhaseMark::Abort)
                }
                StepKind::TakesOver => progress.source = Some(server.id),
                StepKind::Finishes => {
                    let commits = step.value == StepValue::Decision { commits: true };
                    progress.decision = Some(if commits { PhaseMark::Commit } else { PhaseMark::Abort });
                    progress.source = step.by.first().copied();
                }
                _ => {}
            }
        }

        let is_current = server.figures.transaction == Some(self.id);
        let stage = if is_current { server.protocol.as_ref().map(|state| state.stage) } else { None };
        progress.decision = progress.decision.or(match (stage, progress.vote) {
            (Some(Stage::Blocked), _) => Some(PhaseMark::Blocked),
            (Some(Stage::Aborted), _) => Some(PhaseMark::Abort),
            (_, Some(PhaseMark::Asked | PhaseMark::Yes)) => Some(PhaseMark::Undecided),
            _ => None,
        });
        progress
    }

    /// The phases of a server from left to right. Without room, the last one, and the others in small type.
    fn track(&self, sheet: &Sheet<'_>, server: &ServerView, area: Area, phases: usize) -> Group {
        let Milestones { vote, pre_commit, decision, source } = self.progress(server);
        let (texts, gap) = (sheet.scene.texts, sheet.size * 0.7);
        let marks = if !sheet.fits(&texts.t(Key::CommitPreCommit), area.width() / phases as f64 - gap * 1.3) {
            vec![decision.filter(|mark| *mark != PhaseMark::Undecided).or(pre_commit).or(vote)]
        } else if phases == 3 {
            vec![vote, pre_commit, decision]
        } else {
            vec![vote, decision]
        };
        let detail = match source {
            Some(id) if id == server.id => texts.t(Key::CommitTookOver),
            Some(id) => texts.fill(Key::CommitTold, &[("id", &id)]),
            None => {
                let hidden = [vote, pre_commit].into_iter().filter(|mark| !marks.contains(mark)).flatten();
                let names: Vec<String> = hidden.map(|mark| texts.t(mark.look().0)).collect();
                let all = names.join(&texts.t(Key::ListComma));
                if sheet.fits(&all, area.width() - gap) { all } else { names.last().cloned().unwrap_or_default() }
            }
        };

        let is_faded = sheet.scene.highlight.fades_zxid(self.id);
        let mut track = Group::new(self.id, "").class_if(is_faded, "is-faded");
        let mut previous = None;
        for (index, mark) in marks.iter().enumerate() {
            let Some(mark) = mark else { continue };
            let place = sheet::column(sheet::flattened(area, sheet.size * 2.8), index, marks.len(), gap);
            if let Some(from) = previous.replace(point(place.right, 0.0)) {
                let tip = point(place.left - 3.0, 0.0);
                track.line("ink-line", &[from, tip]);
                parts::arrowhead(&mut track, "ink-line", from, tip, gap * 0.35);
            }
            track.add(mark.draw(sheet, place, if index + 1 == marks.len() { &detail } else { "" }));
        }
        track
    }

    fn has(&self, scene: &Scene<'_>, decision: PhaseMark) -> bool {
        scene.view.servers.iter().any(|server| self.progress(server).decision == Some(decision))
    }

    /// The key of the sentence about what is wrong with it.
    fn trouble(&self, scene: &Scene<'_>) -> Option<Key> {
        if self.has(scene, PhaseMark::Commit) && self.has(scene, PhaseMark::Abort) {
            return Some(Key::CommitSplit);
        }
        self.has(scene, PhaseMark::Blocked).then_some(Key::CommitBlocked)
    }

    fn verdict(&self, sheet: &Sheet<'_>, area: Area) -> Group {
        let texts = sheet.scene.texts;
        if let Some(key) = self.trouble(sheet.scene) {
            return sheet.verdict("trouble", area, None, ("alarm-text", &texts.fill(key, &[("id", &self.id)])));
        }

        let yes: Vec<_> =
            self.steps.iter().filter(|(_, step)| step.kind == StepKind::VotesYes).map(|(id, _)| *id).collect();
        let sentence =
            texts.fill(Key::CommitVotes, &[("id", &self.id), ("have", &yes.len()), ("need", &self.participants)]);
        let tally = SheetTally { answered: &yes, need: self.participants, voters: self.participants };
        sheet.verdict("verdict", area, Some(tally), ("bold-text", &sentence))
    }
}

/// The row that a server has locked, or else the one that is written.
fn stored(sheet: &Sheet<'_>, server: &ServerView, written: Option<&str>, area: Area) -> Group {
    let locks = server.figures.locked_rows.first().map(String::as_str);
    let path = locks.or(written).unwrap_or_default();
    let value = match server.tree.iter().find(|row| row.path == path) {
        Some(row) => format!("{path}={}", row.data),
        None => locks.map_or("–", |_| path).into(),
    };

    let mut group = Group::new("data", "");
    let locked = locks.map_or_default(|_| sheet.scene.texts.t(Key::CommitLocked));
    let words = Area { left: area.left + sheet.size * 1.6, ..area };
    sheet.write_pair(&mut group, words, Anchor::Start, ("bold-text", &value), ("alarm-text", &locked));
    if locks.is_some() {
        group.add(padlock(sheet.size).at(point(area.left + sheet.size * 0.8, 0.0)).label(locked));
    }
    group
}

fn padlock(size: f64) -> Group {
    let mut padlock = Group::new("lock", "");
    let shackle = [(-0.28, 0.0), (-0.38, -0.75), (0.38, -0.75), (0.28, 0.0)];
    padlock.curve("alarm-line", shackle.map(|(x, y)| point(x * size, y * size)));
    padlock.rect("commit-padlock", Area::around(Point { x: 0.0, y: size * 0.22 }, size, size * 0.7), size * 0.12);
    padlock
}
