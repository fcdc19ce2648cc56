//! Quotas: the limits of a subtree, and its current size.
//!
//! A quota on `/a` consists of two znodes: `/zookeeper/quota/a/zookeeper_limits`, which clients write, and
//! `zookeeper_stats` beside it. Each server updates the data of the second one by itself, without a transaction or a
//! new version, and it doesn't count in the digest. Counting starts when both znodes exist. Always the whole subtree
//! counts, so a server that recounts at startup gets the same numbers as one that never stopped. (Apache's server
//! counts a change only in the nearest quota above it. Its clients don't allow nested quotas, so this makes no visible
//! difference.)

pub(super) mod count;

use super::{Tree, path};
use crate::collections::BTreeMap;
use alloc::borrow::ToOwned;
use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use count::QuotaCount;
use serde::{Deserialize, Serialize};

/// The name of the znode with the limits.
pub const LIMITS: &str = "zookeeper_limits";
/// The name of the znode with the current numbers.
pub const STATS: &str = "zookeeper_stats";

/// The limits of a subtree. `None` means no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct QuotaLimits {
    /// Soft limit on znodes: only a warning.
    pub count: Option<i64>,
    /// Soft limit on bytes of data: only a warning.
    pub bytes: Option<i64>,
    /// Hard limit on znodes: requests above it can be rejected.
    pub count_hard: Option<i64>,
    /// Hard limit on bytes of data: requests above it can be rejected.
    pub bytes_hard: Option<i64>,
}

/// The znode `zookeeper_stats` has the same text form as the limits. So `exceeded` takes the usage as `QuotaLimits` too.
impl QuotaLimits {
    /// These limits, replaced by those that are set in `with`.
    pub fn changed(self, with: QuotaLimits) -> QuotaLimits {
        QuotaLimits {
            count: with.count.or(self.count),
            bytes: with.bytes.or(self.bytes),
            count_hard: with.count_hard.or(self.count_hard),
            bytes_hard: with.bytes_hard.or(self.bytes_hard),
        }
    }

    /// Whether `used` exceeds a limit: for znodes, and for bytes.
    pub fn exceeded(&self, used: &QuotaLimits) -> (bool, bool) {
        let by_znodes = is_above(used.count, self.count) || is_above(used.count, self.count_hard);
        let by_bytes = is_above(used.bytes, self.bytes) || is_above(used.bytes, self.bytes_hard);
        (by_znodes, by_bytes)
    }
}

fn is_above(used: Option<i64>, limit: Option<i64>) -> bool {
    let (Some(used), Some(limit)) = (used, limit) else { return false };
    used > limit
}

impl fmt::Display for QuotaLimits {
    /// Apache's text form. Old parsers stop at the `=` before the first `;`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = |limit: Option<i64>| limit.unwrap_or(-1);
        write!(f, "count={},bytes={}", number(self.count), number(self.bytes))?;
        if self.count_hard.is_some() || self.bytes_hard.is_some() {
            let bytes = number(self.bytes_hard);
            let count = number(self.count_hard);
            write!(f, "=;byteHardLimit={bytes};countHardLimit={count}")?;
        }
        Ok(())
    }
}

/// The size of a subtree, including its root.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Usage {
    /// Znodes.
    pub count: i64,
    /// Bytes of data.
    pub bytes: i64,
}

/// What a quota counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Counted {
    /// Znodes.
    Znodes,
    /// Bytes of data.
    Bytes,
}

/// A limit that a request would exceed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Excess {
    /// What the limit is on.
    pub of: Counted,
    /// The number that would result.
    pub would_be: i64,
    /// The limit.
    pub limit: i64,
    /// Whether it is a hard limit.
    pub hard: bool,
}

impl fmt::Display for Excess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let of = match self.of {
            Counted::Znodes => "znodes",
            Counted::Bytes => "bytes",
        };
        let kind = if self.hard { "hard" } else { "soft" };
        write!(f, "{} {of}, {kind} limit {}", self.would_be, self.limit)
    }
}

/// An active quota.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Quota {
    /// The limits.
    pub limits: QuotaLimits,
    /// The current size of the subtree. `None` if the quota has no `zookeeper_stats` znode, so that nothing is counted,
    /// and while a large subtree is still being counted.
    pub used: Option<Usage>,
}

impl QuotaLimits {
    /// Parses the data of a limits or stats znode. Invalid values mean no limit, as do empty ones and -1.
    pub fn parse(data: &[u8]) -> QuotaLimits {
        let mut limits = QuotaLimits::default();
        for pair in String::from_utf8_lossy(data).split([',', ';']) {
            // There may be an `=` at the end, which made old parsers stop here.
            let mut parts = pair.split('=');
            let (Some(key), Some(value)) = (parts.next(), parts.next()) else { continue };
            let value = value.parse::<i64>().ok().filter(|limit| *limit > -1);
            match key {
                "count" => limits.count = value,
                "bytes" => limits.bytes = value,
                "countHardLimit" => limits.count_hard = value,
                "byteHardLimit" => limits.bytes_hard = value,
                _ => {}
            }
        }
        limits
    }

    /// The limit on znodes or on bytes that `more` of them would exceed, in addition to those that are `used`.
    fn excess(&self, of: Counted, used: i64, more: i64) -> Option<Excess> {
        let (soft, hard) = match of {
            Counted::Znodes => (self.count, self.count_hard),
            Counted::Bytes => (self.bytes, self.bytes_hard),
        };
        let limit = hard.or(soft)?;
        let would_be = used.saturating_add(more);
        if more <= 0 || would_be <= limit {
            return None;
        }
        Some(Excess { of, would_be, limit, hard: hard.is_some() })
    }
}

impl Usage {
    pub(super) fn add(&mut self, change: Usage) {
        self.count = self.count.saturating_add(change.count);
        self.bytes = self.bytes.saturating_add(change.bytes);
    }

    fn text(self) -> Bytes {
        format!("count={},bytes={}", self.count, self.bytes).into()
    }
}

impl Quota {
    /// The limit that this many more znodes and bytes would exceed. Hard limits come before soft ones, and znodes
    /// before bytes. A hard limit replaces the soft one. Reaching a limit exactly is allowed, and so is any change that
    /// adds nothing.
    pub fn excess(&self, count: i64, bytes: i64) -> Option<Excess> {
        let used = self.used?;
        let of_count = self.limits.excess(Counted::Znodes, used.count, count);
        let of_bytes = self.limits.excess(Counted::Bytes, used.bytes, bytes);
        match (of_count, of_bytes) {
            (Some(Excess { hard: false, .. }), Some(Excess { hard: true, .. })) => of_bytes,
            _ => of_count.or(of_bytes),
        }
    }
}

/// The quotas of a tree, by the path of the limited subtree.
#[derive(Clone, Debug, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Quotas(BTreeMap<Box<str>, Quota>);

/// The subtree whose quota the znode `path` describes: `/zookeeper/quota/a/zookeeper_limits` gives `/a`. `None` if it
/// is neither a limits nor a stats znode, or if the subtree is in `/zookeeper`, which can't have quotas.
fn quota_of(path: &str) -> Option<&str> {
    let below = path.strip_prefix(path::QUOTA)?.strip_prefix('/')?;
    let (without_slash, name) = below.rsplit_once('/')?;
    let start = path::QUOTA.len();
    let of = path.get(start..start + 1 + without_slash.len())?;
    (matches!(name, LIMITS | STATS) && !is_own(of)).then_some(of)
}

fn limits_path(of: &str) -> String {
    format!("{}{of}/{LIMITS}", path::QUOTA)
}

fn stats_path(of: &str) -> String {
    format!("{}{of}/{STATS}", path::QUOTA)
}

/// The path and its ancestors, without the root.
fn upwards(path: &str) -> impl Iterator<Item = &str> {
    core::iter::successors(Some(path), |path| path.rsplit_once('/').map(|(parent, _)| parent))
        .take_while(|path| !path.is_empty() && *path != path::ROOT)
}

impl Tree {
    /// The nearest quota at or above `path`, with its path. The root and the server's own subtree can't have quotas.
    pub fn quota_above(&self, path: &str) -> Option<(&str, &Quota)> {
        if self.quotas.0.is_empty() || is_own(path) {
            return None;
        }
        let (of, quota) = upwards(path).find_map(|path| self.quotas.0.get_key_value(path))?;
        Some((of, quota))
    }

    /// All active quotas, by path.
    pub fn quotas(&self) -> impl Iterator<Item = (&str, &Quota)> {
        self.quotas.0.iter().map(|(path, quota)| (&**path, quota))
    }

    /// Counts znodes and bytes that were added or removed at `path`.
    pub(super) fn count_in_quotas(&mut self, path: &str, change: Usage) {
        if self.quotas.0.is_empty() || is_own(path) || change == Usage::default() {
            return;
        }

        for at in upwards(path) {
            if let Some(counting) = self.quota_counts.get_mut(at) {
                counting.on_change(path, change);
            }
            let Some(used) = self.quotas.0.get_mut(at).and_then(|quota| quota.used.as_mut()) else { continue };
            used.add(change);
            let used = *used;
            self.show_usage(at, used);
        }
    }

    /// The znode `path` has changed. If it belongs to a quota, updates the quota.
    pub(super) fn look_at_quota(&mut self, path: &str) {
        if let Some(of) = quota_of(path) {
            let of = of.to_owned();
            self.renew_quota(&of);
        }
    }

    /// Adds, updates or removes the quota on the subtree `of`, as its limits znode and its stats znode now say.
    fn renew_quota(&mut self, of: &str) {
        let counting = self.quota_counts.remove(of);
        let Some(limits_node) = self.get(&limits_path(of)) else {
            self.quotas.0.remove(of);
            return;
        };

        let limits = QuotaLimits::parse(limits_node.data_slice().unwrap_or_default());
        let is_shown = self.exists(&stats_path(of));
        let used = if is_shown { self.quotas.0.get(of).and_then(|quota| quota.used) } else { None };
        self.quotas.0.insert(of.into(), Quota { limits, used });

        match used {
            // If a client has just written to the stats znode, this restores the real numbers.
            Some(used) => self.show_usage(of, used),
            None if is_shown => self.count_step(of.into(), counting.unwrap_or_default()),
            None => {}
        }
    }

    /// Whether [`Tree::continue_quota_count`] has work.
    pub(crate) fn is_counting_quota(&self) -> bool {
        !self.quota_counts.is_empty()
    }

    /// Counts the next part of the subtree of a new quota.
    pub(crate) fn continue_quota_count(&mut self) {
        if let Some((of, counting)) = self.quota_counts.pop_first() {
            self.count_step(of, counting);
        }
    }

    pub(super) fn finish_quota_counts(&mut self) {
        while self.is_counting_quota() {
            self.continue_quota_count();
        }
    }

    fn count_step(&mut self, of: Box<str>, mut counting: QuotaCount) {
        let Some(used) = counting.step(self, &of) else {
            self.quota_counts.insert(of, counting);
            return;
        };

        if let Some(quota) = self.quotas.0.get_mut(&of) {
            quota.used = Some(used);
        }
        self.show_usage(&of, used);
    }

    /// Writes `used` into the stats znode of the quota on the subtree `of`.
    fn show_usage(&mut self, of: &str, used: Usage) {
        let path = stats_path(of);
        if let Some(node) = self.nodes.get_mut(&path) {
            let text = used.text();
            let old_len = node.data_len() as u64;
            // This node doesn't count in the digest of the tree.
            node.set_data(&path, Some(&text), |_| ());
            self.data_bytes = (self.data_bytes + text.len() as u64).saturating_sub(old_len);
        }
    }

    /// Finds the quotas of a tree that was just read, and counts their subtrees.
    pub(super) fn find_quotas(&mut self) {
        let mut found = Vec::new();
        let mut left = vec![String::from(path::QUOTA)];
        while let Some(path) = left.pop() {
            let Some(node) = self.get(&path) else { continue };
            if node.children().contains(LIMITS)
                && let Some(of) = path.strip_prefix(path::QUOTA)
                && !of.is_empty()
                && !is_own(of)
            {
                found.push(String::from(of));
            }
            left.extend(node.children().iter().map(|name| format!("{path}/{name}")));
        }

        for of in found {
            self.renew_quota(&of);
        }
        self.finish_quota_counts();
    }
}

/// Whether a path is `/zookeeper` or below it. Quotas count nothing there.
fn is_own(path: &str) -> bool {
    path.strip_prefix(path::ZOOKEEPER).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_are_read_as_clients_write_them() {
        let limits = |count, bytes, count_hard, bytes_hard| QuotaLimits { count, bytes, count_hard, bytes_hard };
        for (text, expected) in [
            ("count=3,bytes=-1", limits(Some(3), None, None, None)),
            ("count=,bytes=5", limits(None, Some(5), None, None)),
            ("count=-1,bytes=5=;byteHardLimit=9;countHardLimit=0", limits(None, Some(5), Some(0), Some(9))),
            ("bytes=5,,;count=6", limits(Some(6), Some(5), None, None)),
            ("", QuotaLimits::default()),
            ("count", QuotaLimits::default()),
            ("count=x,bytes=9999999999999999999999,other=1", QuotaLimits::default()),
        ] {
            assert_eq!(QuotaLimits::parse(text.as_bytes()), expected, "{text:?}");
        }
        assert_eq!(QuotaLimits::parse(b"\xff=,count=1").count, Some(1));
    }

    #[test]
    fn the_right_limit_is_reported() {
        let quota = |text: &str| Quota {
            limits: QuotaLimits::parse(text.as_bytes()),
            used: Some(Usage { count: 5, bytes: 100 }),
        };
        let excess = |of, would_be, limit, hard| Some(Excess { of, would_be, limit, hard });
        use Counted::{Bytes, Znodes};
        for (limits, count, bytes, expected) in [
            ("count=6,bytes=101", 1, 1, None),
            ("count=5,bytes=100", 0, 0, None),
            ("count=1,bytes=1", 0, -3, None),
            ("count=5", 1, 0, excess(Znodes, 6, 5, false)),
            ("bytes=100", 1, 1, excess(Bytes, 101, 100, false)),
            ("count=9=;countHardLimit=5", 1, 0, excess(Znodes, 6, 5, true)),
            ("count=2=;countHardLimit=9", 1, 0, None),
            ("count=5,bytes=1=;byteHardLimit=100", 1, 1, excess(Bytes, 101, 100, true)),
            ("count=5,bytes=1", 1, 1, excess(Znodes, 6, 5, false)),
        ] {
            assert_eq!(quota(limits).excess(count, bytes), expected, "{limits}");
        }
        assert_eq!(Quota { used: None, ..quota("count=0") }.excess(1, 0), None, "nothing is counted");
    }

    #[test]
    fn quota_znodes_are_recognised() {
        for (path, of) in [
            ("/zookeeper/quota/a/zookeeper_limits", Some("/a")),
            ("/zookeeper/quota/a/b/zookeeper_stats", Some("/a/b")),
            ("/zookeeper/quota/a/other", None),
            ("/zookeeper/quota/zookeeper/zookeeper_limits", None),
            ("/zookeeper/quota/zookeeper/quota/zookeeper_stats", None),
            ("/zookeeper/quota/zookeepers/zookeeper_stats", Some("/zookeepers")),
            ("/zookeeper/quota/zookeeper_limits", None),
            ("/zookeeper/quotas/a/zookeeper_limits", None),
            ("/a/zookeeper_limits", None),
        ] {
            assert_eq!(quota_of(path), of, "{path}");
        }
        assert!(upwards("/a/b/c").eq(["/a/b/c", "/a/b", "/a"]) && upwards("/").next().is_none());
    }
}
