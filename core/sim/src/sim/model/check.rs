//! Runs the reference model next to a world.

use crate::sim::World;
use crate::sim::model::{Counts, Finding, Model};
use alloc::boxed::Box;
use alloc::vec::Vec;
use bytes::Bytes;
use zebu_protocol::id::ServerId;

impl World {
    /// From now on, checks all responses and events against the model. To be called before the first event.
    pub fn enable_model(&mut self) {
        self.checks.model_checks_watches = true;
        if cfg!(not(target_arch = "wasm32")) {
            self.model = Some(Box::new(Model::new(&self.spec.config(ServerId(1)))));
        }
    }

    #[deprecated(note = "renamed to `enable_model`")]
    pub fn watch_with_model(&mut self) {
        self.enable_model();
    }

    /// What the model has checked so far; nothing without a model.
    pub fn model_counts(&self) -> Counts {
        self.model.as_ref().map_or_else(Counts::default, |model| model.counts())
    }

    /// Compares the trees of all servers that have applied everything committed.
    pub fn compare_with_model(&mut self) {
        let committed = self.checks.committed();
        for index in 0..self.processes.len() {
            let process = &self.processes[index];
            let Some(server) = process.server.as_ref().filter(|s| s.service().serving().is_some()) else { continue };
            let Some(model) = self.model.as_ref().filter(|model| model.placed() == committed) else { continue };
            let tree = &server.store().0.tree;
            if tree.applied().0 != model.last() {
                continue;
            }
            if let Err((rule, why)) = model.compare(tree) {
                let why = alloc::format!("server {}: {why}", process.id);
                self.violate(rule, why);
            }
        }
    }

    /// Whether this world has a model. The browser has none, to keep the program small.
    pub(in crate::sim) fn has_model(&self) -> bool {
        cfg!(not(target_arch = "wasm32")) && self.model.is_some()
    }

    pub(in crate::sim) fn check_with_model(&mut self, ask: impl FnOnce(&mut Model) -> Result<(), Finding>) {
        if !self.has_model() {
            return;
        }
        if let Some(model) = &mut self.model
            && let Err((rule, why)) = ask(model)
        {
            self.violate(rule, why);
        }
    }

    /// Passes newly committed transactions to the model.
    pub(in crate::sim) fn pass_commits_to_model(&mut self) {
        if !self.has_model() {
            return;
        }
        let Some(model) = &self.model else { return };
        let news: Vec<Bytes> = self.checks.committed_from(model.placed()).cloned().collect();
        for txn in news {
            self.check_with_model(|model| model.committed(&txn));
        }
    }
}
