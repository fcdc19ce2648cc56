//! What the yellow mark is on. There is one mark, and it follows the headline.

use super::fates;
use super::grid::{Cell, Column, EntryStatus};
use crate::follow::message::Meaning;
use crate::history::outcomes::OutcomeKind;
use crate::history::waves::WaveKind;
use crate::islands::Island;
use crate::pictures::stage::StageCanvas;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::view::Flight;

#[derive(Clone, Copy)]
pub(super) enum Attention {
    /// A write on its way. Its whole column is marked, so that the gaps show who lacks it.
    Column(Zxid),
    /// The copies of a write that waits, or of those that have survived: the first and the last.
    Copies(Zxid, Zxid),
    /// What servers of Raft have applied at the index of a committed entry that the leader lacks.
    Conflict(Zxid),
    /// The entries that have just left their logs.
    Gone,
    /// Two logs that an election compares.
    Votes { winner: ServerId, loser: ServerId },
}

impl Attention {
    pub fn is_on(self, column: &Column<'_>) -> bool {
        column.cells.iter().any(|(_, cell)| self.is_on_cell(cell))
    }

    pub fn is_on_cell(self, cell: &Cell<'_>) -> bool {
        match self {
            Attention::Column(zxid) => cell.zxid == zxid && !cell.status.is_gone(),
            Attention::Copies(first, last) => (first..=last).contains(&cell.zxid) && !cell.status.is_gone(),
            Attention::Conflict(zxid) => cell.zxid.counter() == zxid.counter() && cell.status == EntryStatus::Applied,
            Attention::Gone => cell.status.is_gone(),
            Attention::Votes { .. } => false,
        }
    }
}

impl StageCanvas<'_> {
    pub(super) fn attention(&self, islands: &[Island<'_>], columns: &[Column<'_>]) -> Option<Attention> {
        let told = || islands.iter().filter(|island| self.scene.options.follows || self.is_on_told_side(island));
        let votes = told().find_map(|island| self.last_comparison(island));
        let votes = votes.map(|(winner, loser)| Attention::Votes { winner, loser });
        let open = told().find_map(|island| self.open_entry(island)).map(Attention::Column);
        let waiting = told().flat_map(|island| &island.servers).find_map(|server| fates::waiting(self.scene, server));
        let waiting = waiting
            .filter(|_| fates::is_waiting_the_news(self.scene))
            .map(|entry| Attention::Copies(entry.zxid, entry.zxid));
        let survivors = fates::survivors(self.scene);
        let survived = survivors.first().zip(survivors.last());
        let survived = survived.map(|(first, last)| Attention::Copies(first.zxid, last.zxid));
        let conflict = self.missing_at_leader().map(Attention::Conflict);

        let candidates = if self.scene.options.follows {
            [votes, open, Some(Attention::Gone), None, None, None, None]
        } else {
            [conflict, self.told_write(), votes, Some(Attention::Gone), survived, waiting, open]
        };
        candidates.into_iter().flatten().find(|attention| {
            matches!(attention, Attention::Votes { .. }) || columns.iter().any(|column| attention.is_on(column))
        })
    }

    fn told_write(&self) -> Option<Attention> {
        // The mark would only jump from one write to the next.
        if self.is_under_load() {
            return None;
        }

        let Some(wave) = self.scene.wave else { return self.fresh_commit().map(Attention::Column) };
        let WaveKind::Write(_, zxid, _) = wave.kind else { return None };
        Some(Attention::Column(zxid))
    }

    /// The write whose commit is the latest outcome, until the followers have heard of it.
    fn fresh_commit(&self) -> Option<Zxid> {
        let OutcomeKind::Committed { write, .. } = &self.scene.recent_outcomes.last()?.kind else { return None };
        let tells_it = |flight: &Flight| !flight.lost && Meaning::of(&flight.message) == Meaning::Commit(write.zxid);
        self.scene.view.flights.iter().any(tells_it).then_some(write.zxid)
    }
}
