//! Leaves out the locks that the user could not find by listing children. They come from `dump`, which heeds no ACL.

use super::reader::Reader;
use super::together;
use std::collections::{BTreeSet, HashMap};
use std::time::{Duration, Instant};
use zebu_live::locks::{self, Lock, Locks, MAX_CONTENDERS, MAX_LOCKS};
use zebu_live::unknown::Known;
use zebu_live::znodes::is_within;
use zebu_protocol::tree::path;

/// The search for more locks ends after this time. There may be thousands, each with its own ACL.
const SEARCH_TIME: Duration = Duration::from_secs(1);

/// The locks that are worth listing, among those that the user may see below `top`. The count may include protected
/// ones that were not looked at.
pub(super) async fn locks(reader: &Reader, top: &str, mut all: Vec<Lock>) -> Known<Locks> {
    locks::rank(&mut all);
    let (mut parents, begun) = (Parents { top, is_readable: HashMap::new() }, Instant::now());
    let (mut left, mut shown) = (all.into_iter(), Vec::new());

    while left.len() > 0 && shown.len() < MAX_LOCKS && begun.elapsed() < SEARCH_TIME {
        let next: Vec<Lock> = left.by_ref().filter(|lock| !parents.hide(lock)).take(MAX_LOCKS - shown.len()).collect();
        parents.check(reader, &next).await?;
        shown.extend(next.into_iter().filter(|lock| !parents.hide(lock)));
    }

    let count = shown.len() + left.filter(|lock| !parents.hide(lock)).count();
    Ok(Locks { count, ..locks::listed(shown) })
}

/// What is known about the znodes above the contenders.
struct Parents<'a> {
    /// The user has named this path, so those above it hide nothing.
    top: &'a str,
    is_readable: HashMap<String, bool>,
}

impl Parents<'_> {
    fn of<'a>(&self, lock: &'a Lock) -> impl Iterator<Item = &'a str> {
        let contenders = lock.contenders.iter().take(MAX_CONTENDERS);
        let above = contenders.flat_map(|contender| path::with_ancestors(&contender.path).skip(1));
        above.filter(|parent| is_within(parent, self.top))
    }

    /// Whether one of them is known to be protected.
    fn hide(&self, lock: &Lock) -> bool {
        self.of(lock).any(|parent| self.is_readable.get(parent) == Some(&false))
    }

    async fn check(&mut self, reader: &Reader, locks: &[Lock]) -> Known<()> {
        let all = locks.iter().flat_map(|lock| self.of(lock));
        let new: BTreeSet<String> =
            all.filter(|parent| !self.is_readable.contains_key(*parent)).map(String::from).collect();

        let checks = new.iter().cloned().map(|parent| reader.clone().may_read(parent));
        let results = together(checks).await;
        for (parent, is_readable) in new.into_iter().zip(results) {
            self.is_readable.insert(parent, is_readable?);
        }
        Ok(())
    }
}
