//! Tells the operator what a command is waiting for, and ends the wait.

use super::error::MemberError;
use crate::output::say_error;
use std::cell::RefCell;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// A command is silent for so long, and afterwards says at most one line in this time.
const QUIET: Duration = Duration::from_secs(2);

/// What the command is waiting for.
pub struct Progress(RefCell<String>);

impl Default for Progress {
    fn default() -> Progress {
        Progress(RefCell::new("the servers to answer".into()))
    }
}

impl Progress {
    pub fn waits_for(&self, what: String) {
        self.0.replace(what);
    }

    /// Prints each new reason for waiting. Returns when the time is over.
    pub async fn report_for(&self, limit: Duration) -> MemberError {
        let began = Instant::now();
        let mut said = String::new();
        while limit.saturating_sub(began.elapsed()) > QUIET {
            sleep(QUIET).await;
            let what = self.0.borrow().clone();
            if what != said {
                say_error!("zebu member: waiting for {what}");
                said = what;
            }
        }

        sleep(limit.saturating_sub(began.elapsed())).await;
        MemberError::Timeout(self.0.borrow().clone())
    }
}
