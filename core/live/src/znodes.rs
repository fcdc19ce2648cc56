//! Parts of the tree that are read on demand.

use crate::client::Client;
use crate::unknown::{Gathered, Known};
use base64ct::{Base64, Encoding as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::tree::NodeKind;
use zebu_protocol::wire::record::{Acl, Stat};

/// The most paths that a search returns.
pub const MAX_FOUND: usize = 24;

/// One znode.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Znode {
    pub path: String,
    pub stat: Stat,
    /// Whether it is a container. The client protocol doesn't tell.
    pub is_container: bool,
    /// Its time to live. The client protocol doesn't tell.
    pub ttl_ms: Option<i64>,
    /// Without the hashes of passwords. `None` if it wasn't read.
    pub acl: Option<Vec<Acl>>,
    /// The start of its data. `None` if the reader may not read the znode.
    pub data: Option<Data>,
}

impl Znode {
    /// How long it lives.
    pub fn kind(&self) -> NodeKind {
        match (self.stat.ephemeral_owner, self.ttl_ms) {
            (0, Some(ttl_ms)) => NodeKind::Ttl(ttl_ms),
            (0, None) if self.is_container => NodeKind::Container,
            (0, None) => NodeKind::Persistent,
            (owner, _) => NodeKind::Ephemeral(zebu_protocol::id::SessionId(owner)),
        }
    }

    /// Whether `data` is all of its data.
    pub fn has_whole_data(&self) -> bool {
        self.data.as_ref().is_some_and(|data| Ok(data.0.len()) == self.stat.data_length.try_into())
    }
}

/// Bytes, which are Base64 in JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Data(pub Vec<u8>);

impl Data {
    /// At most `most` of these bytes.
    pub fn start_of(bytes: &[u8], most: usize) -> Data {
        Data(bytes[..bytes.len().min(most)].to_vec())
    }
}

impl Serialize for Data {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&Base64::encode_string(&self.0))
    }
}

impl<'de> Deserialize<'de> for Data {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Data, D::Error> {
        Base64::decode_vec(&String::deserialize(deserializer)?).map(Data).map_err(de::Error::custom)
    }
}

/// A znode with some of its children.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listing {
    /// `None` if it doesn't exist.
    pub znode: Option<Znode>,
    /// In the order of [`page`].
    pub children: Vec<Znode>,
}

/// The result of a search for paths.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    /// The first [`MAX_FOUND`] paths.
    pub paths: Vec<String>,
    /// The number of all that match.
    pub matches: usize,
    /// The number of paths that were looked at.
    pub searched: usize,
    /// False if the search ran out of time, or may not read some branches.
    pub is_complete: bool,
}

impl Found {
    /// Takes the next path of a search for `text`, which ignores the case of ASCII letters.
    pub fn look_at(&mut self, path: &str, text: &str) {
        self.searched += 1;

        // Without a slash, every znode below a match would match too.
        let part = if text.contains('/') { path } else { path.rsplit('/').next().unwrap_or(path) };
        if part.as_bytes().windows(text.len().max(1)).any(|window| window.eq_ignore_ascii_case(text.as_bytes())) {
            self.matches += 1;
            self.paths.extend((self.paths.len() < MAX_FOUND).then(|| path.into()));
        }
    }
}

/// The part of a server's tree that the page draws.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Excerpt {
    /// The server that was read.
    pub server: ServerId,
    /// With all their ancestors, parents before children.
    pub znodes: Vec<Znode>,
    /// The znodes that hold a lock or lead.
    pub held: Vec<String>,
    pub found: Option<Found>,
}

/// All that is known about one path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Details {
    pub path: String,
    /// `None` if it doesn't exist.
    pub znode: Option<Znode>,
    /// The option of `zebu lab` that shortens its data.
    pub shortened_by: Option<String>,
    /// The owner of an ephemeral znode.
    pub owner: Option<Client>,
    pub watchers: Gathered<Watcher>,
    /// The number of all watches, of which `watchers` may be a part.
    pub watches: usize,
    pub history: Known<History>,
}

/// A watch that a change of a path would fire.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Watcher {
    pub client: Client,
    pub kind: WatchKind,
    /// A recursive watch may be on an ancestor.
    pub path: String,
}

/// The watches of one server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Watchers {
    /// The first of them.
    pub watchers: Vec<Watcher>,
    /// The number of all.
    pub watches: usize,
}

/// What a watch is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WatchKind {
    Data,
    Children,
    Persistent,
    Recursive,
}

/// The recent changes of a path.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// The newest first.
    pub changes: Vec<ZnodeChange>,
    /// From this time on, the list lacks nothing. `None` if the log is empty.
    pub since_ms: Option<i64>,
}

/// One change of a path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ZnodeChange {
    pub zxid: Zxid,
    /// By the leader's clock, since 1970.
    pub at_ms: i64,
    pub kind: ChangeKind,
    /// The name of the child that was created or deleted, if the change is not one of the znode itself.
    pub child: Option<String>,
    /// `None` if the leader made the change itself.
    pub client: Option<Client>,
}

/// What a change did.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ChangeKind {
    Created,
    DataSet,
    AclSet,
    Deleted,
    /// Deleted, because its session has ended.
    SessionEnded,
}

/// The counter at the end of a sequential znode's name.
pub fn sequence(name: &str) -> Option<u32> {
    let digits = name.get(name.len().checked_sub(10)?..)?;
    digits.bytes().all(|byte| byte.is_ascii_digit()).then(|| digits.parse().ok())?
}

/// The path of a child.
pub fn child(parent: &str, name: &str) -> String {
    format!("{}/{name}", parent.trim_end_matches('/'))
}

/// Whether `path` is `top` or below it.
pub fn is_within(path: &str, top: &str) -> bool {
    path.strip_prefix(top.trim_end_matches('/')).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// `count` names from position `from` on. Sequential names come last, in the order of their counters, so that the holder
/// of a lock comes before those who wait.
pub fn page<'a>(names: impl Iterator<Item = &'a str>, from: usize, count: usize) -> Vec<&'a str> {
    let mut ranked: Vec<_> = names.map(|name| (sequence(name), name)).collect();
    let end = from.saturating_add(count).min(ranked.len());
    if from >= end {
        return Vec::new();
    }

    // Only the page is sorted. There may be a million names.
    ranked.select_nth_unstable(end - 1);
    ranked[..end].select_nth_unstable(from);
    ranked[from..end].sort_unstable();
    ranked[from..end].iter().map(|(_, name)| *name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_have_each_name_once_and_follow_the_counters() {
        let names: Vec<String> = (0..100).map(|n| format!("{:02}-{n:010}", n * 37 % 100)).collect();
        let shuffled = || (0..100).map(|n| names[n * 53 % 100].as_str());

        let paged: Vec<&str> = (0..120).step_by(7).flat_map(|from| page(shuffled(), from, 7)).collect();
        assert_eq!(paged, names);
        assert_eq!(page(shuffled(), usize::MAX, 7), [""; 0]);
    }

    #[test]
    fn a_search_looks_at_names_unless_it_has_a_slash() {
        for (text, expected) in [("LOCK", &["/app/lock"][..]), ("p/lo", &["/app/lock", "/app/lock/a"])] {
            let mut found = Found::default();
            ["/app", "/app/lock", "/app/lock/a"].iter().for_each(|path| found.look_at(path, text));
            assert_eq!((found.paths, found.searched), (expected.iter().map(ToString::to_string).collect(), 3));
        }
    }
}
