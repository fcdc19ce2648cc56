//! The rows of a participant in an atomic commitment, with their locks and the transactions that wait for them.

use crate::compare::messages::Write;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::id::{ServerId, Zxid};

/// A transaction that waits for a locked row.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Waiter {
    pub id: Zxid,
    pub from: ServerId,
    pub write: Write,
}

/// Committed rows (on disk) and locks (in memory, restored from the log).
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Rows {
    committed: BTreeMap<String, (String, Zxid)>,
    locks: BTreeMap<String, Zxid>,
    waiting: Vec<Waiter>,
}

impl Rows {
    /// Locks the row for `id`. Returns false if another transaction has it.
    pub fn lock(&mut self, id: Zxid, path: &str) -> bool {
        match self.locks.get(path) {
            Some(holder) => *holder == id,
            None => {
                self.locks.insert(path.to_string(), id);
                true
            }
        }
    }

    /// Waits for a row.
    pub fn wait(&mut self, waiter: Waiter) {
        if self.waiting.iter().all(|w| w.id != waiter.id) {
            self.waiting.push(waiter);
        }
    }

    /// Releases the locks of `id` and removes it from the waiting transactions. Returns the transactions that can lock
    /// their rows now.
    pub fn free(&mut self, id: Zxid) -> Vec<Waiter> {
        self.locks.retain(|_, holder| *holder != id);
        self.waiting.retain(|w| w.id != id);
        let mut turn = Vec::new();
        let mut taken: Vec<String> = Vec::new();
        self.waiting.retain(|w| {
            let free = !self.locks.contains_key(&w.write.path) && !taken.contains(&w.write.path);
            if free {
                taken.push(w.write.path.clone());
                turn.push(w.clone());
            }
            !free
        });
        turn
    }

    /// Commits a write.
    pub fn apply(&mut self, id: Zxid, write: &Write) {
        self.committed.insert(write.path.clone(), (write.data.clone(), id));
    }

    /// A crash loses locks and waiting transactions.
    pub fn crash(&mut self) {
        self.locks.clear();
        self.waiting.clear();
    }

    /// The locked rows, with the transactions that hold them.
    pub fn locks(&self) -> impl Iterator<Item = (&str, Zxid)> {
        self.locks.iter().map(|(path, id)| (path.as_str(), *id))
    }

    /// The waiting transactions in the order in which they came.
    pub fn waiting(&self) -> &[Waiter] {
        &self.waiting
    }

    /// The committed rows, with the ids of their writes.
    pub fn all(&self) -> Vec<(String, String, Zxid)> {
        self.committed.iter().map(|(path, (data, id))| (path.clone(), data.clone(), *id)).collect()
    }
}
