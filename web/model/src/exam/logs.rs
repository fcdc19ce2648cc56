//! Reads the logs of all servers together, because the same numbers mean different things in different problem sets.

use super::form::ExamField;
use super::mistake::{Mistake, Mistakes};
use super::notation::Item;
use super::remark::Remark;
use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_core::sim::initial_state::{InitialServer, MAX_ENTRIES, StateField, StateMistake};
use zebu_core::sim::spec::Protocol;

const LOG: ExamField = ExamField::Disk(StateField::Log);

/// What a server's fields say so far.
pub(super) struct Row {
    pub id: ServerId,
    pub items: Vec<Item>,
    pub disk: InitialServer,
}

impl Row {
    /// The epoch and the counter, if its log is given by only one such id.
    pub(super) fn only_id(&self) -> Option<(u32, u32)> {
        if let [Item::Id(epoch, counter)] = self.items[..] { Some((epoch, counter)) } else { None }
    }

    /// `None` unless its log is a list of bare numbers.
    fn numbers(&self) -> Option<Vec<u32>> {
        let number = |item: &Item| if let Item::Number(number) = item { Some(*number) } else { None };
        self.items.iter().map(number).collect::<Option<Vec<_>>>().filter(|numbers| !numbers.is_empty())
    }

    fn pairs(&self) -> impl Iterator<Item = (u64, u64)> + Clone {
        self.items.iter().filter_map(|item| match item {
            Item::Tuple(numbers) if numbers.len() == 2 => Some((numbers[0], numbers[1])),
            _ => None,
        })
    }
}

/// Logs of ZooKeeper: zxids, with or without their epochs, or the votes that tutorials print.
pub(super) fn read_zookeeper(rows: &mut [Row], mistakes: &mut Mistakes) -> Vec<Remark> {
    let mut remarks = Vec::from_iter(read_pairs(rows));
    remarks.extend(read_votes(rows, mistakes));
    for row in rows.iter_mut() {
        take_new_epoch(row, mistakes);
    }

    // Zxids follow each other, while the epochs of entries repeat.
    let counts_up = |numbers: Vec<u32>| numbers.windows(2).all(|two| two[0].checked_add(1) == Some(two[1]));
    let are_zxids = rows.iter().filter_map(Row::numbers).all(counts_up);
    let starts = epoch_starts(rows);

    for row in rows.iter_mut() {
        let log = match row.numbers() {
            Some(numbers) if are_zxids => counted_log(numbers[numbers.len() - 1], row.disk.epoch, &starts),
            _ => listed_log(without_new_epoch(&row.items), Counting::WithinEpoch),
        };
        row.disk.log = mistakes.or_blank(row.id, LOG, log);
    }

    let example = rows.iter().filter(|row| row.numbers().is_some() && !row.disk.log.is_empty());
    let example = example.max_by_key(|row| (row.disk.log.last(), row.disk.log.len()));
    let key = if are_zxids { Key::ExamReadZxids } else { Key::ExamReadEpochs };
    remarks.extend(example.map(|row| Remark::with_log(key, Protocol::ZooKeeper, row.id, &row.disk)));
    remarks
}

/// A pair is a zxid, unless each server has only one, with its own id in the same place. Then it is a vote.
fn read_pairs(rows: &mut [Row]) -> Option<Remark> {
    let given = || rows.iter().filter(|row| !row.items.is_empty());
    let are_votes = |has_id: fn((u64, u64), u64) -> bool| {
        let is_vote = |row: &Row| row.items.len() == 1 && row.pairs().any(|pair| has_id(pair, row.id.0.unsigned_abs()));
        given().count() > 1 && given().all(is_vote)
    };

    let (key, read): (Key, fn(u64, u64) -> Item) = match () {
        () if given().all(|row| row.pairs().next().is_none()) => return None,
        () if are_votes(|(first, _), id| first == id) => (Key::ExamReadIdZxid, |_, zxid| Item::of(zxid)),
        // `(1, 1)`, `(1, 2)` and `(1, 3)` are more likely the first three zxids.
        () if are_votes(|(first, second), id| second == id && first != 1) => {
            (Key::ExamReadZxidId, |zxid, _| Item::of(zxid))
        }
        () => (Key::ExamReadPairs, id),
    };
    replace_pairs(rows, read);
    Some(Remark::new(key))
}

fn replace_pairs(rows: &mut [Row], read: fn(u64, u64) -> Item) {
    for item in rows.iter_mut().flat_map(|row| &mut row.items) {
        if let Item::Tuple(numbers) = item
            && let [first, second] = numbers[..]
        {
            *item = read(first, second);
        }
    }
}

/// A number that is too large stays so, and is refused later.
fn id(epoch: u64, counter: u64) -> Item {
    Item::Id(clamped(epoch), clamped(counter))
}

fn clamped(number: u64) -> u32 {
    number.try_into().unwrap_or(u32::MAX)
}

/// A triple is a vote. The place in which most servers have their own id tells the order.
fn read_votes(rows: &mut [Row], mistakes: &mut Mistakes) -> Option<Remark> {
    // The places of the epoch, the zxid and the id. The last order wins a tie.
    const ORDERS: [(Key, [usize; 3]); 3] = [
        (Key::ExamReadVoteEpochLast, [2, 1, 0]),
        (Key::ExamReadVoteIdFirst, [0, 2, 1]),
        (Key::ExamReadVote, [0, 1, 2]),
    ];
    let vote = |row: &Row, [epoch, zxid, id]: [usize; 3]| match &row.items[..] {
        [Item::Tuple(numbers)] if numbers.len() == 3 && numbers[id] == row.id.0.unsigned_abs() => {
            Some((clamped(numbers[epoch]), numbers[zxid]))
        }
        _ => None,
    };
    let votes = |order| rows.iter().filter_map(|row| vote(row, order)).count();
    let (key, order) = ORDERS.into_iter().max_by_key(|(_, order)| votes(*order))?;
    let remark = (votes(order) > 0).then(|| Remark::new(key));

    for row in rows.iter_mut().filter(|row| matches!(row.items[..], [Item::Tuple(_)])) {
        let result = vote(row, order).ok_or(Mistake::ForeignVote).and_then(|(epoch, zxid)| {
            row.items = vec![Item::of(zxid)];
            set_epoch(row, epoch)
        });
        mistakes.or_blank(row.id, LOG, result);
    }
    remark
}

/// A zxid with the counter 0 is no entry. It says that the server has entered this epoch.
fn take_new_epoch(row: &mut Row, mistakes: &mut Mistakes) {
    if let Some(&Item::Id(epoch, 0)) = row.items.last() {
        let result = set_epoch(row, epoch);
        mistakes.or_blank(row.id, LOG, result);
    }
}

fn without_new_epoch(items: &[Item]) -> &[Item] {
    if let [entries @ .., Item::Id(_, 0)] = items { entries } else { items }
}

/// The lab's first epoch is 1, and a new server is in it.
fn set_epoch(row: &mut Row, epoch: u32) -> Result<(), Mistake> {
    let epoch = epoch.max(1);
    if *row.disk.epoch.get_or_insert(epoch) == epoch { Ok(()) } else { Err(Mistake::OtherEpoch(epoch)) }
}

/// For zxids that count on across epochs: each epoch, and the number of writes before it. A server in an epoch has all
/// of those, so the epoch is taken to begin after the shortest such log.
fn epoch_starts(rows: &[Row]) -> Vec<(u32, u32)> {
    let servers: Vec<(u32, u32)> =
        rows.iter().filter_map(|row| Some((row.disk.epoch.unwrap_or(1), *row.numbers()?.last()?))).collect();
    let first = servers.iter().map(|(epoch, _)| *epoch).min();

    let start = |epoch: u32| {
        let lengths = servers.iter().filter(|(own, _)| *own >= epoch).map(|(_, length)| *length);
        lengths.min().filter(|_| Some(epoch) != first).unwrap_or(0)
    };
    servers.iter().map(|(epoch, _)| (*epoch, start(*epoch))).collect()
}

fn counted_log(length: u32, own_epoch: Option<u32>, starts: &[(u32, u32)]) -> Result<Vec<u32>, Mistake> {
    if length as usize > MAX_ENTRIES {
        return Err(Mistake::State(StateMistake::TooLong));
    }

    let epoch_of = |earlier: u32| {
        let begun = starts.iter().filter(|(epoch, start)| *epoch <= own_epoch.unwrap_or(1) && *start <= earlier);
        begun.map(|(epoch, _)| *epoch).max().unwrap_or(1)
    };
    Ok((0..length).map(epoch_of).collect())
}

/// Logs of Raft: the term of each entry, or pairs of term and index in either order.
pub(super) fn read_raft(rows: &mut [Row], mistakes: &mut Mistakes) -> Vec<Remark> {
    for row in rows.iter_mut() {
        if let [Item::Tuple(terms)] = &row.items[..]
            && terms.len() > 2
        {
            row.items = terms.iter().map(|term| Item::Number(clamped(*term))).collect();
        }
    }
    let mut remarks = Vec::from_iter(read_raft_pairs(rows, mistakes));

    for row in rows.iter_mut() {
        // The paper's logs begin at index 1, so a lone 0 is an empty one.
        let is_empty = matches!(row.items[..], [Item::Number(0) | Item::Id(0, 0)]);
        let log = if is_empty { Ok(Vec::new()) } else { listed_log(&row.items, Counting::WithinLog) };
        row.disk.log = mistakes.or_blank(row.id, LOG, log);
    }

    let may_be_terms = |row: &&Row| matches!(row.items[..], [Item::Number(11..)]);
    remarks.extend(Remark::about(Key::ExamReadOneTerm, rows.iter().filter(may_be_terms).map(|row| row.id)));
    remarks
}

/// An index rises with each entry. So the pairs begin with it if only their first numbers do that.
fn read_raft_pairs(rows: &mut [Row], mistakes: &mut Mistakes) -> Option<Remark> {
    rows.iter().find(|row| row.pairs().next().is_some())?;
    let rise = |number: fn((u64, u64)) -> u64| {
        rows.iter().all(|row| row.pairs().map(number).is_sorted_by(|one, next| one < next))
    };

    if rise(|(_, second)| second) || !rise(|(first, _)| first) {
        replace_pairs(rows, id);
        return Some(Remark::new(Key::ExamReadPairs));
    }

    for row in rows.iter().filter(|row| !row.pairs().map(|(index, _)| index).eq((1..).take(row.pairs().count()))) {
        mistakes.add(row.id, LOG, Mistake::Gap);
    }
    replace_pairs(rows, |index, term| id(term, index));
    Some(Remark::new(Key::ExamReadIndexTerm))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Counting {
    WithinEpoch,
    WithinLog,
}

/// The epoch of each entry. A number is the epoch of one entry, and an id stands for the entries before it too.
fn listed_log(items: &[Item], counting: Counting) -> Result<Vec<u32>, Mistake> {
    let has_ids = items.iter().any(|item| matches!(item, Item::Id(..)));
    let mut log: Vec<u32> = Vec::new();

    for item in items {
        let (epoch, added) = match *item {
            Item::Number(number) if has_ids => return Err(Mistake::Mixed(number)),
            Item::Number(epoch) => (epoch, 1),
            Item::Id(epoch, last) => {
                let counted = log.iter().filter(|own| counting == Counting::WithinLog || **own == epoch).count();
                (epoch, (last as usize).saturating_sub(counted))
            }
            Item::Tuple(ref numbers) => return Err(Mistake::unreadable(&format!("{numbers:?}"))),
        };

        if log.last().is_some_and(|last| *last > epoch) {
            return Err(Mistake::State(StateMistake::Decreases));
        }
        if added == 0 {
            return Err(Mistake::Order);
        }
        if added > MAX_ENTRIES - log.len() {
            return Err(Mistake::State(StateMistake::TooLong));
        }
        log.extend(std::iter::repeat_n(epoch, added));
    }
    Ok(log)
}
