//! Quotas. The client creates and deletes their znodes, which are outside of any chroot.

use super::failure::Failure;
use super::session::{Session, join, odd};
use std::time::{Duration, Instant};
use zebu_client::client::quota::{self, LIMITS, QuotaLimits, STATS};
use zebu_protocol::error::ZkError;
use zebu_protocol::tree::path;
use zebu_protocol::wire::client::{Request, Response};
use zebu_protocol::wire::op::{CreateMode, OpCode};
use zebu_protocol::wire::record::Acl;

/// How long to wait for a server that counts the znodes of a new quota.
const MAX_COUNT_TIME: Duration = Duration::from_secs(20);

/// The quota that `listquota` prints.
pub struct Quota {
    /// The znode with the limits.
    pub at: String,
    /// The limits.
    pub limits: QuotaLimits,
    /// The current usage.
    pub used: QuotaLimits,
}

impl Session {
    /// A path of the whole tree as the client sees it.
    fn seen(&self, path: &str) -> String {
        self.options.to.chroot.to_client(path).into()
    }

    async fn children_beside(&self, path: &str) -> Result<Option<Vec<String>>, Failure> {
        match self.ask_outside_chroot(path, Request::GetChildren { path: path.into(), watch: false }).await {
            Ok(Response::Children(names)) => Ok(Some(names)),
            Ok(other) => Err(odd(&other)),
            Err(Failure::Refused(ZkError::NoNode, _)) => Ok(None),
            Err(failure) => Err(failure),
        }
    }

    async fn track(&self, path: &str) -> Result<Option<QuotaLimits>, Failure> {
        match self.ask_outside_chroot(path, Request::GetData { path: path.into(), watch: false }).await {
            Ok(Response::Data(data, _)) => Ok(Some(QuotaLimits::parse(&data.unwrap_or_default()))),
            Ok(other) => Err(odd(&other)),
            Err(Failure::Refused(ZkError::NoNode, _)) => Ok(None),
            Err(failure) => Err(failure),
        }
    }

    /// Zebu counts a large subtree in steps after its quota is set, and shows 0 meanwhile. This waits for the result.
    async fn usage(&self, whole: &str) -> Result<QuotaLimits, Failure> {
        let (stats, begun) = (join(&quota::node(whole), STATS), Instant::now());
        loop {
            let used = self.track(&stats).await?.unwrap_or_default();
            if used.count != Some(0) || begun.elapsed() > MAX_COUNT_TIME || !self.exists_beside(whole).await? {
                return Ok(used);
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// The path ignores the chroot. A znode that may not be read exists too.
    pub(super) async fn exists_beside(&self, path: &str) -> Result<bool, Failure> {
        match self.ask_outside_chroot(path, Request::Exists { path: path.into(), watch: false }).await {
            Ok(_) | Err(Failure::Refused(ZkError::NoAuth, _)) => Ok(true),
            Err(Failure::Refused(ZkError::NoNode, _)) => Ok(false),
            Err(failure) => Err(failure),
        }
    }

    /// Creates a znode if it doesn't exist. The path ignores the chroot.
    pub(super) async fn provide(&self, path: &str, data: Option<String>) -> Result<(), Failure> {
        let data = data.map(bytes::Bytes::from);
        let (acl, flags) = (Acl::open(), CreateMode::Persistent.flags());
        let create = Request::Create { op: OpCode::Create, path: path.into(), data, acl, flags };
        match self.ask_outside_chroot(path, create).await {
            Ok(_) | Err(Failure::Refused(ZkError::NodeExists, _)) => Ok(()),
            Err(failure) => Err(failure),
        }
    }

    async fn delete_beside(&self, path: &str) -> Result<(), Failure> {
        match self.ask_outside_chroot(path, Request::Delete { path: path.into(), version: -1 }).await {
            Ok(_) | Err(Failure::Refused(ZkError::NoNode, _)) => Ok(()),
            Err(failure) => Err(failure),
        }
    }

    /// Fails if there is a quota above or below `whole`: quotas can't be nested.
    async fn other_quota(&self, whole: &str) -> Result<(), Failure> {
        let has = |names: &Option<Vec<String>>| names.iter().flatten().any(|name| name == LIMITS);
        let rule = |kind: &str, other: &str| {
            let (path, other) = (self.seen(whole), self.seen(other));
            Err(Failure::Rule(format!("{path} has a {kind} {other} which has a quota")))
        };
        for (at, _) in whole.match_indices('/').skip(1) {
            let above = &whole[..at];
            if has(&self.children_beside(&quota::node(above)).await?) {
                return rule("parent", above);
            }
        }
        let top = quota::node(whole);
        let mut left = vec![top.clone()];
        while let Some(node) = left.pop() {
            let names = self.children_beside(&node).await?;
            if node != top && has(&names) {
                return rule("child", quota::path_of(&node));
            }
            let names = names.unwrap_or_default();
            left.extend(names.iter().filter(|name| *name != LIMITS && *name != STATS).map(|name| join(&node, name)));
        }
        Ok(())
    }

    /// Sets limits and keeps those that `limits` doesn't name. Returns warnings for limits that are already exceeded.
    pub async fn set_quota(&self, path: &str, limits: QuotaLimits) -> Result<Vec<String>, Failure> {
        let whole = self.whole(path);
        if whole == path::ROOT || path::with_ancestors(&whole).any(|above| above == path::QUOTA) {
            return Err(Failure::Rule(format!(
                "can't set a quota on {path}: quotas are not allowed on the root znode or in /zookeeper/quota"
            )));
        }
        match self.ask_outside_chroot(path, Request::Exists { path: whole.clone(), watch: false }).await {
            Ok(_) => {}
            Err(Failure::Refused(ZkError::NoNode, _)) => return Err(Failure::Rule(format!("{path} does not exist."))),
            Err(failure) => return Err(failure),
        }
        self.other_quota(&whole).await?;
        let node = quota::node(&whole);
        for (at, _) in node.match_indices('/').skip(3) {
            self.provide(&node[..at], None).await?;
        }
        self.provide(&node, None).await?;
        let (limits_path, stats_path) = (join(&node, LIMITS), join(&node, STATS));
        let limits = match self.track(&limits_path).await? {
            None => {
                self.provide(&limits_path, Some(limits.to_string())).await?;
                limits
            }
            Some(before) => {
                let limits = before.changed(limits);
                let data = Some(bytes::Bytes::from(limits.to_string()));
                let set = Request::SetData { path: limits_path.clone(), data, version: -1 };
                self.ask_outside_chroot(&limits_path, set).await?;
                limits
            }
        };
        // The servers start to count when this znode exists.
        let nothing = QuotaLimits { count: Some(0), bytes: Some(0), ..QuotaLimits::default() };
        self.provide(&stats_path, Some(nothing.to_string())).await?;
        let used = self.usage(&whole).await?;
        let (count, bytes) = limits.exceeded(&used);
        let warning = |what: &str, used: Option<i64>| {
            let used = used.unwrap_or_default();
            format!("[Warning]: the {what} quota you create is less than the existing {what}:{used}")
        };
        let warnings = [count.then(|| warning("count", used.count)), bytes.then(|| warning("bytes", used.bytes))];
        Ok(warnings.into_iter().flatten().collect())
    }

    /// A path's limits and current usage; `None` if it has no quota.
    pub async fn quota(&self, path: &str) -> Result<Option<Quota>, Failure> {
        let node = quota::node(&self.whole(path));
        let at = join(&node, LIMITS);
        let Some(limits) = self.track(&at).await? else { return Ok(None) };
        let used = self.usage(&self.whole(path)).await?;
        Ok(Some(Quota { at, limits, used }))
    }

    /// Keeps only the limits that `which` returns for the present ones. With `None`, deletes the quota and the znodes that
    /// only it needed. Returns whether there was a quota.
    pub async fn delete_quota(
        &self,
        path: &str,
        which: Option<impl Fn(QuotaLimits) -> QuotaLimits>,
    ) -> Result<bool, Failure> {
        let mut node = quota::node(&self.whole(path));
        let limits_path = join(&node, LIMITS);
        let Some(limits) = self.track(&limits_path).await? else { return Ok(false) };
        if let Some(which) = which {
            let data = Some(bytes::Bytes::from(which(limits).to_string()));
            self.ask_outside_chroot(path, Request::SetData { path: limits_path, data, version: -1 }).await?;
            return Ok(true);
        }
        self.delete_beside(&limits_path).await?;
        self.delete_beside(&join(&node, STATS)).await?;
        while node != path::QUOTA && self.children_beside(&node).await?.is_some_and(|names| names.is_empty()) {
            self.delete_beside(&node).await?;
            node.truncate(node.rfind('/').unwrap_or_default());
        }
        Ok(true)
    }
}
