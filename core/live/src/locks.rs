//! Recognises locks and elections by the names of their ephemeral znodes.

use crate::client::Client;
use crate::znodes::sequence;
use serde::{Deserialize, Serialize};
use zebu_protocol::collections::order;
use zebu_protocol::id::SessionId;
use zebu_protocol::tree::{Tree, path};

/// The most locks that are listed, and the most contenders of each.
const MAX_LOCKS: usize = 30;
const MAX_CONTENDERS: usize = 8;

/// The locks of an ensemble.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Locks {
    /// Those with the longest queues first.
    pub locks: Vec<Lock>,
    /// The number of all.
    pub count: usize,
}

/// A lock or an election.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lock {
    pub path: String,
    /// The first of them, in the order in which they get the lock.
    pub contenders: Vec<Contender>,
    /// The numbers of all that hold it, and of all that wait.
    pub holding: usize,
    pub waiting: usize,
}

/// A client that has a lock or waits for it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contender {
    /// Its znode.
    pub path: String,
    pub client: Client,
    pub wish: Wish,
    pub holds: bool,
    /// The data of its znode, where recipes put a host name or an id.
    pub name: Option<String>,
}

/// What a contender asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Wish {
    /// kazoo's elections and Curator's `LeaderSelector` use these names too.
    Exclusive,
    Shared,
    Leadership,
    /// One of the leases of Curator's semaphore.
    Lease,
}

/// How the names end before their counters: kazoo's, then Curator's.
const ENDINGS: [(&str, Wish); 7] = [
    ("__lock__", Wish::Exclusive),
    ("__rlock__", Wish::Shared),
    ("lock-", Wish::Exclusive),
    ("__WRIT__", Wish::Exclusive),
    ("__READ__", Wish::Shared),
    ("latch-", Wish::Leadership),
    ("lease-", Wish::Lease),
];

/// How the names of Zebu's own recipes begin.
const BEGINNINGS: [(&str, Wish); 3] =
    [("lock-", Wish::Exclusive), ("write-", Wish::Exclusive), ("read-", Wish::Shared)];

/// A znode of a contender.
struct Entry<'a> {
    parent: &'a str,
    counter: u32,
    path: &'a str,
    session: SessionId,
    wish: Wish,
}

impl<'a> Entry<'a> {
    fn new((session, path): (SessionId, &'a str)) -> Option<Entry<'a>> {
        let (parent, name) = path::split(path)?;
        let counter = sequence(name)?;
        let stem = name.get(..name.len() - 10)?;

        // `block-0000000001` is no lock.
        let ends_with = |end: &str| {
            let before = stem.strip_suffix(end);
            before.is_some_and(|before| end.starts_with('_') || !before.ends_with(char::is_alphanumeric))
        };
        let ending = ENDINGS.iter().find(|(end, _)| ends_with(end));
        let (_, wish) = ending.or_else(|| BEGINNINGS.iter().find(|(start, _)| stem.starts_with(start)))?;
        Some(Entry { parent: path::key(parent), counter, path, session, wish: *wish })
    }
}

/// The locks among these ephemeral znodes, in the order of their paths, with all contenders. The siblings of each znode
/// must be complete from the lowest counter on.
pub fn find<'a>(ephemerals: impl Iterator<Item = (SessionId, &'a str)>) -> Vec<Lock> {
    let mut entries: Vec<Entry<'a>> = ephemerals.filter_map(Entry::new).collect();
    // Curator gives the read lock of a writer the counter of its write lock.
    order::sort_by_key(&mut entries, |entry| (entry.parent, entry.counter, entry.wish == Wish::Shared));

    let below = |parent: &str| {
        let rest = &entries[entries.partition_point(|entry| entry.parent < parent)..];
        &rest[..rest.partition_point(|entry| entry.parent == parent)]
    };
    let sibling = |parent: &str, own: &str, other: &str| {
        parent.strip_suffix(own).map(|semaphore| below(&format!("{semaphore}{other}"))).unwrap_or_default()
    };

    let queues = entries.chunk_by(|one, next| one.parent == next.parent);
    let locks = queues.filter_map(|queue| match queue.first()? {
        Entry { parent, wish: Wish::Lease, .. } => Some(semaphore(parent, queue, sibling(parent, "/leases", "/locks"))),
        Entry { parent, .. } if !sibling(parent, "/locks", "/leases").is_empty() => None,
        Entry { parent, .. } => Some(lock(parent, in_queue(queue))),
    });
    locks.collect()
}

/// The locks in a tree that has all ephemeral znodes.
pub fn in_tree(tree: &Tree) -> Vec<Lock> {
    find(tree.ephemerals().iter().flat_map(|(owner, paths)| paths.iter().map(|path| (*owner, &**path))))
}

/// The name that a contender has put into its znode, if that is a line of text. A stream has "…" for hidden data.
pub fn name_in(data: &[u8]) -> Option<String> {
    let name = str::from_utf8(data).ok()?;
    (!matches!(name, "" | "…") && !name.contains(char::is_control)).then(|| name.into())
}

/// The locks that are worth listing.
pub fn listed(mut locks: Vec<Lock>) -> Locks {
    let count = locks.len();
    order::sort_by(&mut locks, |one, other| (other.waiting, &one.path).cmp(&(one.waiting, &other.path)));

    locks.truncate(MAX_LOCKS);
    locks.iter_mut().for_each(|lock| lock.contenders.truncate(MAX_CONTENDERS));
    Locks { locks, count }
}

/// The paths of the znodes that hold these locks.
pub fn held(locks: Vec<Lock>) -> Vec<String> {
    let contenders = locks.into_iter().flat_map(|lock| lock.contenders);
    contenders.filter(|contender| contender.holds).map(|contender| contender.path).collect()
}

/// The first one holds. Readers do too, until somebody else wants to write.
fn in_queue(queue: &[Entry<'_>]) -> Vec<Contender> {
    let writer = queue.iter().position(|entry| entry.wish != Wish::Shared).unwrap_or(queue.len());
    let holds = |position: usize, entry: &Entry<'_>| position < writer || entry.counter == queue[0].counter;
    queue.iter().enumerate().map(|(position, entry)| contender(entry, holds(position, entry))).collect()
}

/// A client takes the inner lock, creates its lease, and keeps that lock until the lease is granted.
fn semaphore(parent: &str, leases: &[Entry<'_>], inner: &[Entry<'_>]) -> Lock {
    let newest = leases.len() - 1;
    let has_lease = inner.first().is_some_and(|first| first.session == leases[newest].session);
    let newest_waits = newest > 0 && has_lease;

    let leasing = leases.iter().enumerate().map(|(at, entry)| contender(entry, at < newest || !newest_waits));
    let queuing = inner.iter().skip(usize::from(has_lease));
    let queuing = queuing.map(|entry| Contender { wish: Wish::Lease, ..contender(entry, false) });
    lock(parent.strip_suffix("/leases").unwrap_or(parent), leasing.chain(queuing).collect())
}

fn contender(entry: &Entry<'_>, holds: bool) -> Contender {
    Contender { path: entry.path.into(), client: entry.session.into(), wish: entry.wish, holds, name: None }
}

fn lock(path: &str, contenders: Vec<Contender>) -> Lock {
    let holding = contenders.iter().filter(|contender| contender.holds).count();
    Lock { path: path::key(path).into(), holding, waiting: contenders.len() - holding, contenders }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each znode is `SESSION PATH COUNTER`. The result has `+` for a session that holds, and `-` for one that waits.
    fn summary(znodes: &[&str]) -> Vec<String> {
        let parsed = znodes.iter().map(|znode| {
            let words: Vec<&str> = znode.split(' ').collect();
            (SessionId(words[0].parse().unwrap()), format!("{}{:0>10}", words[1], words[2]))
        });
        let parsed: Vec<_> = parsed.collect();

        let locks = find(parsed.iter().map(|(session, path)| (*session, path.as_str())));
        let sign = |one: &Contender| format!(" {}{}", if one.holds { '+' } else { '-' }, one.client.session.0);
        locks.iter().map(|lock| lock.path.clone() + &lock.contenders.iter().map(sign).collect::<String>()).collect()
    }

    #[test]
    fn the_lowest_counter_holds_whatever_the_names_begin_with() {
        let znodes = ["1 /k/ff__lock__ 2", "2 /k/00__lock__ 9", "3 /c/_c_9-lock- 5", "4 /c/_c_1-lock- 6"];
        assert_eq!(summary(&znodes), ["/c +3 -4", "/k +1 -2"]);
        assert_eq!(summary(&["1 /_c_b-latch- 1", "2 /_c_a-latch- 2"]), ["/ +1 -2"]);
    }

    #[test]
    fn readers_share_a_lock_until_a_writer_waits() {
        let kazoo = ["1 /l/a__rlock__ 1", "2 /l/b__rlock__ 2", "3 /l/c__lock__ 3", "4 /l/d__rlock__ 4"];
        assert_eq!(summary(&kazoo), ["/l +1 +2 -3 -4"]);
        let curator = ["1 /l/_c_a-__READ__ 1", "1 /l/_c_b-__WRIT__ 1", "2 /l/_c_c-__READ__ 2"];
        assert_eq!(summary(&curator), ["/l +1 +1 -2"]);
    }

    #[test]
    fn the_holder_of_a_semaphores_inner_lock_waits() {
        let leases = ["1 /s/leases/_c_a-lease- 0", "2 /s/leases/_c_b-lease- 1"];
        assert_eq!(summary(&leases), ["/s +1 +2"]);
        let inner = ["2 /s/locks/_c_c-lock- 1", "3 /s/locks/_c_d-lock- 2"];
        assert_eq!(summary(&[leases, inner].concat()), ["/s +1 -2 -3"]);
    }

    #[test]
    fn other_sequential_znodes_are_no_locks() {
        assert_eq!(summary(&["1 /q/block- 1", "1 /members/host- 2", "1 /release- 3"]), [""; 0]);
    }
}
