//! Logs the counters of znodes that come near their limit, and the writes that are refused at the limit.

use crate::store::shared_tree::SharedTree;
use std::collections::BTreeMap;
use std::time::Duration;
use tracing::{error, warn};
use zebu_core::server::{ReadStore as _, Server};
use zebu_core::time::Instant;
use zebu_core::tree::{Counter, HighCounter, Tree, path};

/// The time between two looks at the tree.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The time between two warnings about the same counter.
const WARNING_INTERVAL: Duration = Duration::from_secs(3600);

/// The time between two reports of refusals for the same counter.
const REFUSAL_INTERVAL: Duration = Duration::from_secs(60);

/// What was logged, and when.
#[derive(Debug, Default)]
pub(super) struct CounterWarnings {
    check_at: Option<Instant>,
    warned: Logged,
    refused: Logged,
}

impl CounterWarnings {
    /// To be called after each batch.
    pub(super) fn check(&mut self, server: &mut Server<SharedTree>, now: Instant) {
        if let Some((path, counter)) = server.take_used_up_counter()
            && self.refused.add(&path, counter, now + REFUSAL_INTERVAL)
        {
            let (name, request) = names(counter);
            error!(
                "znode {path:?}: refusing {request}, its {name} has reached the limit of 32 bits. {}",
                remedy(&path)
            );
        }

        if self.check_at.is_none_or(|at| at <= now) {
            self.check_at = Some(now + CHECK_INTERVAL);
            self.refused.expire(now);
            self.warned.expire(now);
            for warning in server.store().read(|state| self.due_warnings(&state.tree, now)) {
                warn!("{warning}");
            }
        }
    }

    fn due_warnings(&mut self, tree: &Tree, now: Instant) -> Vec<String> {
        let due = tree.high_counters().filter(|high| self.warned.add(high.path, high.counter, now + WARNING_INTERVAL));
        due.map(warning).collect()
    }
}

/// Counters that were logged, each with the time when it may be logged again.
#[derive(Debug, Default)]
struct Logged(BTreeMap<(String, Counter), Instant>);

impl Logged {
    /// False if the counter is there already.
    fn add(&mut self, path: &str, counter: Counter, until: Instant) -> bool {
        let key = (path.to_owned(), counter);
        !self.0.contains_key(&key) && self.0.insert(key, until).is_none()
    }

    fn expire(&mut self, now: Instant) {
        self.0.retain(|_, until| now < *until);
    }
}

fn warning(HighCounter { path, counter, value, left, .. }: HighCounter<'_>) -> String {
    let (name, request) = names(counter);
    let note = match counter {
        Counter::Creates => " From 1073741824 on, clients may see a negative cversion.",
        Counter::Version | Counter::AclVersion => "",
    };
    format!(
        "znode {path:?}: its {name} is {value}, and {left} values are left. At the limit, {request} is refused.{note} {}",
        remedy(path)
    )
}

/// The names of a counter and of the request that raises it.
fn names(counter: Counter) -> (&'static str, &'static str) {
    match counter {
        Counter::Version => ("data version counter", "setData"),
        Counter::Creates => ("sequence counter (cversion)", "the creation of children"),
        Counter::AclVersion => ("ACL version counter", "setACL"),
    }
}

fn remedy(path: &str) -> &'static str {
    if path::is_special(path) {
        "This znode can't be deleted, so move its clients to another znode"
    } else {
        "Stop its clients, then delete the znode and create it again; or move its clients to another znode"
    }
}
