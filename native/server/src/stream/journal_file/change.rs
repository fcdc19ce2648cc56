//! The difference between two states of a journal. Its size depends on what has happened, not on the journal's size.

use serde::{Deserialize, Serialize};
use zebu_live::incidents::{Entry, HeldClients, Journal, Shortage, Stall, Witness};

/// Turns one state of a journal into a later one.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct JournalChange {
    witness: Witness,
    is_stalled: bool,
    load_from_ms: i64,
    periods: ListChange<(Option<u32>, Option<u32>)>,
    entries: ListChange<Entry>,
    terms: ListChange<(i64, i64)>,
    stalls: ListChange<Stall>,
    /// `None` from Zebu 0.3.0 and before.
    shortages: Option<ListChange<Shortage>>,
    /// `None` from Zebu 0.4.0 and before.
    held_clients: Option<ListChange<HeldClients>>,
}

impl JournalChange {
    pub(super) fn between(old: &Journal, new: &Journal) -> JournalChange {
        let Journal { witness, entries, load, terms, stalls, is_stalled, shortages, held_clients } = new;
        JournalChange {
            witness: *witness,
            is_stalled: *is_stalled,
            load_from_ms: load.from_ms,
            periods: ListChange::between(&old.load.periods, &load.periods),
            entries: ListChange::between(&old.entries, entries),
            terms: ListChange::between(&old.terms, terms),
            stalls: ListChange::between(&old.stalls, stalls),
            shortages: Some(ListChange::between(&old.shortages, shortages)),
            held_clients: Some(ListChange::between(&old.held_clients, held_clients)),
        }
    }

    /// Whether it was made for the journal of this process.
    pub(super) fn belongs_to(&self, journal: &Journal) -> bool {
        (self.witness.server, self.witness.from_ms) == (journal.witness.server, journal.witness.from_ms)
    }

    pub(super) fn apply(self, journal: &mut Journal) {
        (journal.witness, journal.is_stalled, journal.load.from_ms) =
            (self.witness, self.is_stalled, self.load_from_ms);
        self.periods.apply(&mut journal.load.periods);
        self.entries.apply(&mut journal.entries);
        self.terms.apply(&mut journal.terms);
        self.stalls.apply(&mut journal.stalls);
        if let Some(shortages) = self.shortages {
            shortages.apply(&mut journal.shortages);
        }
        if let Some(held_clients) = self.held_clients {
            held_clients.apply(&mut journal.held_clients);
        }
    }
}

/// The lists of a journal lose old items, and change or grow at their end.
#[derive(Debug, Serialize, Deserialize)]
struct ListChange<T> {
    /// Indexes in the old list, in ascending order.
    removed: Vec<usize>,
    appended: Vec<T>,
}

impl<T: Clone + PartialEq> ListChange<T> {
    fn between(old: &[T], new: &[T]) -> ListChange<T> {
        let mut rest = new.iter().peekable();
        let removed = old.iter().enumerate().filter(|(_, item)| rest.next_if_eq(item).is_none());
        ListChange { removed: removed.map(|(index, _)| index).collect(), appended: rest.cloned().collect() }
    }

    fn apply(self, list: &mut Vec<T>) {
        let mut indexes = 0..;
        list.retain(|_| indexes.next().is_some_and(|index| self.removed.binary_search(&index).is_err()));
        list.extend(self.appended);
    }
}
