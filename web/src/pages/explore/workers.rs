//! Hands the runs of reports to as many workers as the machine has cores.

use crate::browser::worker::Worker;
use yew::Callback;
use zebu_core::explore::TrialOutcome;
use zebu_core::sim::deployment::Deployment;
use zebu_lab_model::explore::report::jobs::{Jobs, Ticket};

/// Each worker has its own memory.
const MAX_WORKERS: usize = 4;

#[derive(Default)]
pub struct Workers {
    /// Each with the task that it executes.
    all: Vec<(Worker, Option<Ticket>)>,
    /// If one has failed, the page does the rest itself.
    pub have_failed: bool,
}

impl Workers {
    /// Gives each idle worker a task. `done` gets the index of a worker and its outcome. They end when all is done.
    pub fn feed(&mut self, jobs: &mut Jobs, deployments: &[Deployment], done: fn(usize, Option<TrialOutcome>)) {
        let cores = web_sys::window().map_or(1.0, |window| window.navigator().hardware_concurrency());
        for index in 0..(cores as usize).clamp(1, MAX_WORKERS) {
            if self.have_failed || self.all.get(index).is_some_and(|(_, ticket)| ticket.is_some()) {
                continue;
            }
            let Some((ticket, task)) = jobs.next_task(deployments) else { break };

            if index == self.all.len() {
                let started = Worker::start(Callback::from(move |outcome| done(index, outcome)));
                self.all.extend(started.map(|worker| (worker, None)));
            }
            match self.all.get_mut(index) {
                Some((worker, own)) if worker.give(&task) => *own = Some(ticket),
                _ => self.have_failed = true,
            }
        }

        if self.have_failed || self.all.iter().all(|(_, ticket)| ticket.is_none()) {
            self.stop();
        }
    }

    pub fn on_done(&mut self, jobs: &mut Jobs, index: usize, outcome: Option<TrialOutcome>) {
        match self.all.get_mut(index).and_then(|(_, ticket)| ticket.take()).zip(outcome) {
            Some((ticket, outcome)) => jobs.record(ticket, outcome),
            None => self.have_failed = true,
        }
    }

    pub fn stop(&mut self) {
        self.all.clear();
    }
}
