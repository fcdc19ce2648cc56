//! Reads the part of the tree that the page draws. The work doesn't depend on the size of the tree.

use super::reader::Reader;
use super::{Questions, together};
use std::collections::{BTreeMap, BTreeSet};
use zebu_live::locks::{self, Lock, Wish};
use zebu_live::unknown::{Known, Unknown};
use zebu_live::znodes::{Data, Excerpt, Found, Listing, Znode, is_within};
use zebu_protocol::id::{ServerId, SessionId};
use zebu_protocol::tree::path;

/// The children of the open znode that are read.
const PAGE: usize = 24;

/// So many of them are read with so many of their own children.
const BRANCHES: usize = 8;
const TWIGS: usize = 3;

/// The bytes of each value. A znode in the picture has room for fewer.
const PREVIEW_BYTES: usize = 164;

/// What the page shows.
pub(super) struct Wanted {
    /// The znode whose children are shown, from this position on.
    pub open: Option<String>,
    pub from: usize,
    pub search: Option<String>,
}

/// An excerpt while it is read.
struct Reading {
    reader: Reader,
    data_bytes: usize,
    znodes: BTreeMap<String, Znode>,
    held: Vec<String>,
}

impl Questions {
    pub(super) async fn excerpt(&self, server: Option<ServerId>, wanted: Wanted) -> Known<Excerpt> {
        self.check_znodes()?;
        let (access, reader) = (&self.servers.access, self.reader(server)?);
        let data_bytes = access.value_limit().map_or(PREVIEW_BYTES, |(limit, _)| limit.min(PREVIEW_BYTES));
        let mut reading = Reading { reader, data_bytes, znodes: BTreeMap::new(), held: Vec::new() };

        let top = &access.filter.path;
        let (open, from) =
            wanted.open.filter(|open| self.shows(open)).map_or((top.clone(), 0), |open| (open, wanted.from));
        let found = match &wanted.search {
            Some(text) => Some(reading.search(top, text).await?),
            None => None,
        };
        if found.is_none() {
            reading.add_branch(&open, from).await?;
        }

        let single = found.iter().flat_map(|found| &found.paths);
        reading.add_with_ancestors(single.chain([&open]).cloned().collect()).await?;

        let Reading { reader, mut znodes, held, .. } = reading;
        for znode in znodes.values_mut().filter(|znode| !self.shows(&znode.path)) {
            znode.data = znode.data.as_ref().map(|_| Data::default());
        }
        Ok(Excerpt { server: reader.remote.id, znodes: znodes.into_values().collect(), held, found })
    }
}

impl Reading {
    /// A path that was typed in full comes first. It is found even if the search runs out of time.
    async fn search(&self, top: &str, text: &str) -> Known<Found> {
        let mut found = self.reader.search(top, text).await?;
        let is_path = path::validate(text).is_ok() && is_within(text, top);
        if is_path && self.reader.listing(text, 0, 0, 0).await?.znode.is_some() {
            found.paths.retain(|path| path != text);
            found.paths.insert(0, text.into());
            found.matches = found.matches.max(found.paths.len());
        }
        Ok(found)
    }

    async fn add_branch(&mut self, open: &str, from: usize) -> Known<()> {
        let listing = self.reader.listing(open, from, PAGE, self.data_bytes).await?;
        let parents =
            listing.children.iter().filter(|child| child.stat.num_children > 0 && child.path != path::ZOOKEEPER);
        let twigs = self.read_all(parents.take(BRANCHES).map(|child| child.path.clone()).collect(), TWIGS).await?;

        // Only the first page of children shows who holds a lock.
        for page in twigs.iter().chain((from == 0).then_some(&listing)) {
            self.mark_holders(page).await?;
        }
        self.add(listing);
        for twig in twigs {
            self.add(twig);
        }
        Ok(())
    }

    async fn add_with_ancestors(&mut self, paths: Vec<String>) -> Known<()> {
        let all: BTreeSet<&str> = paths.iter().flat_map(|path| path::with_ancestors(path)).collect();
        let missing = all.into_iter().filter(|path| !self.znodes.contains_key(*path)).map(String::from).collect();
        for listing in self.read_all(missing, 0).await? {
            self.add(listing);
        }
        Ok(())
    }

    async fn read_all(&self, paths: Vec<String>, children: usize) -> Result<Vec<Listing>, Unknown> {
        let read = |path: String| {
            let (reader, data_bytes) = (self.reader.clone(), self.data_bytes);
            async move { reader.listing(&path, 0, children, data_bytes).await }
        };
        together(paths.into_iter().map(read)).await.into_iter().collect()
    }

    /// Curator's semaphores are left out. Who holds one depends on all of its leases and on its inner lock.
    async fn mark_holders(&mut self, page: &Listing) -> Known<()> {
        let found = locks_in(page);
        if found.is_empty() {
            return Ok(());
        }

        let semaphore = page.znode.as_ref().and_then(|znode| znode.path.strip_suffix("/locks"));
        let is_inner_lock = match semaphore {
            Some(path) => has_leases(&locks_in(&self.reader.listing(&format!("{path}/leases"), 0, 1, 0).await?)),
            None => false,
        };

        if !is_inner_lock && !has_leases(&found) {
            self.held.extend(locks::held(found));
        }
        Ok(())
    }

    fn add(&mut self, Listing { znode, children }: Listing) {
        self.znodes.extend(znode.into_iter().chain(children).map(|znode| (znode.path.clone(), znode)));
    }
}

fn locks_in(page: &Listing) -> Vec<Lock> {
    let ephemerals = page.children.iter().filter(|child| child.stat.ephemeral_owner != 0);
    locks::find(ephemerals.map(|child| (SessionId(child.stat.ephemeral_owner), child.path.as_str())))
}

fn has_leases(locks: &[Lock]) -> bool {
    locks.iter().flat_map(|lock| &lock.contenders).any(|contender| contender.wish == Wish::Lease)
}
