//! Limits, usage and refused writes of quotas, by namespace.

use super::namespace::namespace;
use super::report::Report;
use super::summary::MAX_KEYS;
use std::collections::BTreeMap;
use zebu_protocol::tree::Tree;

/// Apache's number for a limit that is not set. It is part of the sums there too.
const NO_LIMIT: i64 = -1;

/// Adds the sums of the limits and of the usage in each namespace. A hard limit hides a soft one.
pub fn write_to(tree: &Tree, out: &mut Report) {
    let mut sums = BTreeMap::<_, i64>::new();
    for (path, quota) in tree.quotas() {
        let Some(key) = namespace(path) else { continue };
        let mut add = |name, value| {
            let sum = sums.entry((name, key)).or_default();
            *sum = sum.saturating_add(value);
        };

        let limits = &quota.limits;
        add("quota_count_limit_per_namespace", limits.count_hard.or(limits.count).unwrap_or(NO_LIMIT));
        add("quota_bytes_limit_per_namespace", limits.bytes_hard.or(limits.bytes).unwrap_or(NO_LIMIT));
        if let Some(used) = quota.used {
            add("quota_count_usage_per_namespace", used.count);
            add("quota_bytes_usage_per_namespace", used.bytes);
        }
    }

    sums.into_iter().for_each(|((name, key), sum)| out.keyed_gauge(name, key, sum));
}

/// Refused writes. The number of namespaces is limited; further ones are ignored.
#[derive(Clone, Debug, Default)]
pub struct QuotaRefusals(BTreeMap<Box<str>, u64>);

impl QuotaRefusals {
    /// Counts writes that the quota on `path` refused.
    pub fn add(&mut self, path: &str, count: u64) {
        let Some(key) = namespace(path) else { return };
        if self.0.len() < MAX_KEYS || self.0.contains_key(key) {
            *self.0.entry(key.into()).or_default() += count;
        }
    }

    pub(super) fn write_to(&self, out: &mut Report) {
        for (key, count) in &self.0 {
            out.keyed_counter("quota_exceeded_error_per_namespace", key, *count);
        }
    }
}
