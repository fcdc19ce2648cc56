//! Keeps drafts. Each has a key of its own, and a draft that another tab has changed is never overwritten.

use super::draft::Draft;
use crate::state::MAX_EDITED_MOMENT;
use zebu_core::collections::order;
use zebu_scenario_file::setup::setting_out_of_range;

const PREFIX: &str = "zebu-draft-";

/// A place for texts.
pub trait Storage {
    fn keys(&self) -> Vec<String>;
    fn get(&self, key: &str) -> Option<String>;
    /// Returns false if the text won't survive a reload.
    fn set(&self, key: &str, text: &str) -> bool;
    fn remove(&self, key: &str);
    /// The draft that this tab has open.
    fn open_draft(&self) -> Option<u32>;
    fn set_open_draft(&self, number: u32);
}

/// What became of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Saved {
    Yes,
    /// Another tab has changed the draft, so there are two now.
    AsCopy,
    /// The storage is full or switched off.
    No,
}

/// All drafts, of which one may be open.
pub struct Drafts {
    storage: Box<dyn Storage>,
    /// The number of the open draft, and its text as this tab last saw it.
    open: Option<(u32, String)>,
}

impl Drafts {
    pub fn new(storage: Box<dyn Storage>) -> Drafts {
        Drafts { storage, open: None }
    }

    /// Newest first; `None` for one that can't be read.
    pub fn list(&self) -> Vec<(u32, Option<Draft>)> {
        self.numbers().into_iter().rev().map(|number| (number, self.read(number).map(|(draft, _)| draft))).collect()
    }

    /// Opens the draft that was open before a reload.
    pub fn resume(&mut self) -> Option<Draft> {
        self.open(self.storage.open_draft()?)
    }

    pub fn open(&mut self, number: u32) -> Option<Draft> {
        let (draft, text) = self.read(number)?;
        self.open = Some((number, text));
        Some(draft)
    }

    /// The next draft that is saved is a new one.
    pub fn close(&mut self) {
        self.open = None;
    }

    pub fn save(&mut self, draft: &Draft) -> Saved {
        let Ok(text) = serde_json::to_string(draft) else { return Saved::No };
        let unused = || self.numbers().last().map_or(1, |last| last.saturating_add(1));
        let (number, saved) = match &self.open {
            Some((number, seen)) if self.storage.get(&key(*number)).is_none_or(|now| now == *seen) => {
                (*number, Saved::Yes)
            }
            Some(_) => (unused(), Saved::AsCopy),
            None => (unused(), Saved::Yes),
        };

        let is_kept = self.storage.set(&key(number), &text);
        self.storage.set_open_draft(number);
        self.open = Some((number, text));
        if is_kept { saved } else { Saved::No }
    }

    /// Returns whether it was the open one.
    pub fn delete(&mut self, number: u32) -> bool {
        self.storage.remove(&key(number));
        self.open.take_if(|(open, _)| *open == number).is_some()
    }

    fn numbers(&self) -> Vec<u32> {
        let mut numbers: Vec<u32> =
            self.storage.keys().iter().filter_map(|key| key.strip_prefix(PREFIX)?.parse().ok()).collect();
        order::sort(&mut numbers);
        numbers.dedup();
        numbers
    }

    fn read(&self, number: u32) -> Option<(Draft, String)> {
        let text = self.storage.get(&key(number))?;
        let draft: Draft = serde_json::from_str(&text).ok()?;

        // Commands at the last moment end a little after it.
        let fits = setting_out_of_range(&draft.recording.setup).is_none();
        let is_playable = fits && draft.recording.end <= 2 * MAX_EDITED_MOMENT;
        is_playable.then_some((draft, text))
    }
}

fn key(number: u32) -> String {
    format!("{PREFIX}{number}")
}
