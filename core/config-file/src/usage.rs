//! Records which keys the parser asks for. So there is no separate list of supported keys that could be out of date.

use crate::mistakes;
use crate::properties::Entry;
use std::cell::RefCell;
use std::rc::Rc;
use zebu_protocol::collections::{BTreeMap, BTreeSet};

/// What the parser has asked for and noted. Clones share the record, so it outlives a parser that fails.
#[derive(Clone, Debug, Default)]
pub struct Usage(Rc<RefCell<Record>>);

#[derive(Debug, Default)]
struct Record {
    keys: BTreeSet<String>,
    properties: BTreeSet<String>,
    notes: BTreeMap<String, Vec<String>>,
}

impl Usage {
    /// Records that the parser knows this key.
    pub fn add_key(&self, key: &str) {
        self.0.borrow_mut().keys.insert(key.into());
    }

    /// Records that `${name}` was expanded.
    pub fn add_property(&self, name: &str) {
        self.0.borrow_mut().properties.insert(name.into());
    }

    /// Whether the value of this entry was used for a `${name}`.
    pub fn is_expanded(&self, entry: &Entry) -> bool {
        let prefix = if entry.is_in_file() { "zookeeper." } else { "" };
        self.0.borrow().properties.contains(&format!("{prefix}{}", entry.key))
    }

    /// Records a warning about the entry with this key.
    pub fn add_note(&self, key: &str, note: String) {
        let mut record = self.0.borrow_mut();
        let notes = record.notes.entry(key.into()).or_default();
        if !notes.contains(&note) {
            notes.push(note);
        }
    }

    /// The warnings about the entry with this key.
    pub fn note(&self, key: &str) -> Option<String> {
        self.0.borrow().notes.get(key).map(|notes| notes.join("; "))
    }

    /// The known key that equals `written`, ignoring case.
    pub fn spelling(&self, written: &str) -> Option<String> {
        let keys = &self.0.borrow().keys;
        keys.get(written).or_else(|| keys.iter().find(|key| key.eq_ignore_ascii_case(written))).cloned()
    }

    /// A known key of which `written` may be a misspelling.
    pub fn similar(&self, written: &str) -> Option<String> {
        self.0.borrow().keys.iter().find(|key| mistakes::resembles(written, key)).cloned()
    }
}
