//! Paxos: a column for each proposal number, with what its proposer did and what each acceptor answered.

use super::events;
use super::roster::{self, Rows};
use super::sheet::{self, Sheet, SheetTally};
use crate::action::View;
use crate::drawing::parts::EntryState;
use crate::drawing::{Anchor, Group};
use crate::geometry::Area;
use crate::pictures::colours::epoch_class;
use crate::pictures::{Scene, log_entries};
use crate::texts::Key;
use crate::texts::{messages, protocols};
use zebu_core::collections::order;
use zebu_core::id::{Epoch, ServerId};
use zebu_core::sim::trace::step::ProtocolStep;
use zebu_core::sim::trace::step::StepValue;
use zebu_core::sim::view::protocol::{Fact, StepKind};
use zebu_core::sim::view::{LogCell, ServerView};

/// The most proposal numbers that are shown, and the width of each in type sizes.
const MAX_COLUMNS: usize = 4;
const COLUMN_WIDTH: f64 = 8.0;

/// One attempt of a proposer.
struct ProposerAttempt<'a> {
    number: Epoch,
    proposer: ServerId,
    /// Newest first.
    steps: Vec<(ServerId, &'a ProtocolStep)>,
}

pub fn draw(scene: &Scene<'_>) -> Group {
    let (texts, mut attempts) = (scene.texts, attempts(scene));
    if attempts.is_empty() {
        return roster::empty(scene, View::Promises, &texts.t(Key::PromisesNone));
    }

    let servers = scene.view.servers.len();
    let mut sheet = Sheet::new(scene, 19.0 + COLUMN_WIDTH * attempts.len().max(3) as f64, 4.4 + 3.0 * servers as f64);
    let mut root = sheet::root(View::Promises);
    let (header, footer) = (sheet.take_top(1.7), sheet.take_bottom(2.7));
    let rows = Rows::new(&sheet, servers);
    let state = Area { left: rows.body.right - sheet.size * if sheet.is_narrow { 6.2 } else { 7.0 }, ..rows.body };
    let grid = sheet::flattened(Area { right: state.left - sheet.size * 0.7, ..rows.body }, sheet.size * 3.0);
    let room = ((grid.width() / (sheet.size * (COLUMN_WIDTH - 0.5))) as usize).max(1);
    attempts.truncate(room);
    order::sort_by_key(&mut attempts, |attempt| attempt.number);
    let place = |index| sheet::column(grid, index, attempts.len().max(2).min(room), sheet.size * 0.5);
    let above = |area: Area| sheet::span(header, area.left, area.width());

    sheet.write(&mut root, above(state), sheet.small, Anchor::Start, ("soft-text", &texts.t(Key::PromisesNow)));
    for (index, attempt) in attempts.iter().enumerate() {
        let mut heading = Group::new(attempt.number, attempt.colour());
        let title = texts.fill(Key::PromisesNumber, &[("n", &attempt.number)]);
        sheet.write(&mut heading, above(place(index)), sheet.size, Anchor::Middle, ("epoch-text", &title));
        root.add(heading);
    }
    rows.draw(&sheet, &mut root, &|row, server| {
        let cards =
            attempts.iter().enumerate().filter_map(|(index, attempt)| attempt.card(&sheet, server, place(index)));
        cards.for_each(|card| row.add(card));
        row.add(knowledge(&sheet, server, state));
    });
    root.add(verdict(&sheet, footer));
    root
}

/// The last attempts, newest first.
fn attempts<'a>(scene: &Scene<'a>) -> Vec<ProposerAttempt<'a>> {
    let begun = events::steps(scene.events).enumerate().filter(|(_, (_, step))| step.kind == StepKind::Prepares);
    let attempts = begun.take(MAX_COLUMNS).map(|(age, (proposer, begin))| ProposerAttempt {
        number: begin.number().unwrap_or_default(),
        proposer,
        steps: events::steps(scene.events).take(age + 1).filter(|(_, step)| step.id == begin.id).collect(),
    });
    attempts.collect()
}

impl ProposerAttempt<'_> {
    /// Each proposer has a colour, so that a duel shows as two colours in turn.
    fn colour(&self) -> &'static str {
        epoch_class(Epoch(self.proposer.0))
    }

    /// The last thing that a server did in this attempt.
    fn card(&self, sheet: &Sheet<'_>, server: &ServerView, area: Area) -> Option<Group> {
        let texts = sheet.scene.texts;
        let own = || self.steps.iter().filter(|(at, _)| *at == server.id).map(|(_, step)| *step);
        let (step, key, state) = own().find_map(|step| match step.kind {
            StepKind::Prepares => Some((step, Key::PromisesAsks, EntryState::Step)),
            StepKind::FreeToPropose | StepKind::Adopts => Some((step, Key::PromisesProposes, EntryState::Step)),
            StepKind::Promises => Some((step, Key::PromisesPromised, EntryState::Proposed)),
            StepKind::Accepts => Some((step, Key::PromisesAccepted, EntryState::Committed)),
            StepKind::RefusesPrepare | StepKind::RefusesAccept => {
                Some((step, Key::PromisesRefused, EntryState::Proposed))
            }
            _ => None,
        })?;

        let is_refusal = matches!(step.kind, StepKind::RefusesPrepare | StepKind::RefusesAccept);

        let promise = own().find(|step| step.kind == StepKind::Promises);
        let named = promise.map(|step| &step.value);
        let detail = match (step.kind, named) {
            _ if is_refusal => texts.t(Key::PromisesTooLow),
            (StepKind::Prepares, _) => texts.t(Key::PromisesAsksFor),
            (StepKind::Adopts, _) => texts.t(Key::PromisesAdopted),
            (_, Some(StepValue::Accepted { value, .. })) => texts.fill(Key::PromisesNamed, &[("value", &value)]),
            _ => String::new(),
        };

        let main = texts.fill(key, &[("value", &protocols::step_value(texts, &step.value))]);
        let card = sheet.card(&self.number.to_string(), area, state, main.trim_end(), &detail);
        Some(card.class(if is_refusal { "diagram-alarm" } else { self.colour() }))
    }
}

/// What a server knows, holds or wants at this moment.
fn knowledge(sheet: &Sheet<'_>, server: &ServerView, area: Area) -> Group {
    let say = |key: Key, value: &str| sheet.scene.texts.fill(key, &[("value", &value)]);
    let fact = |fact, key| roster::fact(server, fact).map(|value| say(key, value));
    let chosen = fact(Fact::Chosen, Key::PromisesLearned);
    let class = if chosen.is_some() { "good-text" } else { "bold-text" };
    let own = fact(Fact::OwnValue, if chosen.is_some() { Key::PromisesWanted } else { Key::PromisesWants });
    let held = server
        .log
        .last()
        .map(|cell| say(Key::PromisesHolds, &messages::transaction(sheet.scene.texts, &cell.transaction)));

    let mut lines = [chosen.or(held), own, fact(Fact::Promised, Key::PromisesBound)].into_iter().flatten();
    let (main, detail) = (lines.next().unwrap_or_default(), lines.next().unwrap_or_default());
    let mut group = Group::new("now", "");
    sheet.write_pair(&mut group, area, Anchor::Start, (class, &main), ("soft-text", &detail));
    group
}

/// Whether a majority has accepted one proposal. No server needs to know that yet.
fn verdict(sheet: &Sheet<'_>, area: Area) -> Group {
    let (texts, view) = (sheet.scene.texts, sheet.scene.view);
    let acceptors = |cell: &LogCell| -> Vec<ServerId> {
        let having = view.servers.iter().filter(|server| log_entries::find(server, cell.zxid).is_some());
        having.map(|server| server.id).collect()
    };
    let need = roster::quorum(view);
    let best = view
        .servers
        .iter()
        .flat_map(|server| &server.log)
        .max_by_key(|cell| (acceptors(cell).len() >= need, cell.zxid));
    let answered = best.map_or_default(acceptors);

    let (class, key) = match answered.len() {
        0 => ("bold-text", Key::PromisesNothing),
        have if have < need => ("bold-text", Key::PromisesNotChosen),
        _ => ("good-text", Key::PromisesChosen),
    };
    let value = best.map_or_default(|cell| messages::transaction(texts, &cell.transaction));
    let voters = roster::voters(view);
    let sentence = texts.fill(key, &[("value", &value), ("have", &answered.len()), ("n", &voters)]);
    sheet.verdict("verdict", area, Some(SheetTally { answered: &answered, need, voters }), (class, &sentence))
}
