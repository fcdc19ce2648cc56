//! `ls -R`, `deleteall` and `setAcl -R`: the commands that list or change a whole subtree.

use super::failure::Failure;
use super::output::Output;
use super::pipeline::{Pipeline, progress};
use super::session::{Session, odd};
use super::subtree::{Listing, Subtree, TOP};
use indicatif::ProgressBar;
use serde_json::json;
use zebu_client::client::RequestError;
use zebu_protocol::error::ZkError;
use zebu_protocol::tree::path;
use zebu_protocol::wire::client::{OpResult, Request, Response};
use zebu_protocol::wire::record::{Acl, Stat};

/// The size of a transaction of `deleteall`: half of what a server takes by default.
const MAX_BATCH_BYTES: usize = 512 << 10;

/// What a deletion adds to a transaction besides its path.
const DELETE_BYTES: usize = 17;

/// How often `deleteall` reads the subtree, if other clients create znodes in it.
const MAX_ROUNDS: usize = 5;

impl Session {
    pub(super) async fn list_all(&self, path: &str, watch: bool, with_stat: bool) -> Result<Output, Failure> {
        let (_, stat) = self.get(path, watch).await?;
        let tree = Subtree::read(self, path, watch).await?;

        let paths = tree.paths();
        let output = Output::new(paths.join("\n"), json!({ "path": path, "paths": paths })).with_stat(&stat, with_stat);
        Ok(output.but(tree.refusal().map(|refusal| refusal.with_note("what is below is not listed"))))
    }

    /// Deletes up to `batch` znodes in each transaction, children first.
    pub(super) async fn delete_all(&self, path: &str, batch: usize) -> Result<Output, Failure> {
        if path::is_special(&self.whole(path)) {
            let refusal = Failure::Refused(ZkError::BadArguments, path.into());
            return Err(refusal.with_note("this znode can't be deleted, so nothing was deleted"));
        }

        let mut deletion = Deletion { session: self, batch, deleted: 0 };
        match deletion.run(path).await {
            Ok(()) => Ok(Output::quiet(json!({ "path": path, "deleted": deletion.deleted }))),
            Err(failure @ Failure::Refused(ZkError::NoNode, _)) => Err(failure),
            Err(failure) => Err(failure.with_note(format!("znodes deleted so far: {}", deletion.deleted))),
        }
    }

    /// Goes on after a znode that refuses, as zkCli does.
    pub(super) async fn set_all_acls(&self, path: &str, acl: &[Acl], version: i32) -> Result<AclChanges, Failure> {
        let (mut changes, mut tops) = (AclChanges::default(), vec![path.to_string()]);
        let (progress, mut is_first) = (progress("changed"), true);
        while let Some(top) = tops.pop() {
            let tree = match Subtree::read(self, &top, false).await {
                Err(Failure::Refused(ZkError::NoNode, _)) if !is_first => continue,
                tree => tree?,
            };
            if !is_first && tree.znodes[TOP].listing == Listing::Unreadable {
                changes.refuse(Failure::Refused(ZkError::NoAuth, top).with_note("what is below was not changed"));
                continue;
            }

            let mut left = tree.existing().skip(usize::from(!is_first));
            let mut pipeline = Pipeline::new(self);
            loop {
                while pipeline.has_room()
                    && let Some(at) = left.next()
                {
                    pipeline.send(at, Request::SetAcl { path: tree.path(at), acl: acl.into(), version });
                }
                match pipeline.receive().await? {
                    None => break,
                    Some((at, Ok(Response::Stat(stat)))) => {
                        changes.count(stat);
                        // The new ACL may allow reading its children.
                        if tree.znodes[at].listing == Listing::Unreadable && stat.num_children > 0 {
                            tops.push(tree.path(at));
                        }
                    }
                    Some((_, Ok(other))) => return Err(odd(&other)),
                    Some((_, Err(ZkError::NoNode))) => {}
                    Some((at, Err(error @ (ZkError::NoAuth | ZkError::BadVersion)))) => {
                        changes.refuse(Failure::Refused(error, tree.path(at)));
                    }
                    Some((at, Err(error))) => return Err(Failure::Refused(error, tree.path(at))),
                }
                progress.inc(1);
            }
            is_first = false;
        }
        Ok(changes)
    }
}

/// What `setAcl -R` has done.
#[derive(Default)]
pub(super) struct AclChanges {
    changed: usize,
    first_stat: Option<Stat>,
    refused: usize,
    first_refusal: Option<Failure>,
}

impl AclChanges {
    fn count(&mut self, stat: Stat) {
        self.first_stat.get_or_insert(stat);
        self.changed += 1;
    }

    fn refuse(&mut self, failure: Failure) {
        self.first_refusal.get_or_insert(failure);
        self.refused += 1;
    }

    pub(super) fn output(self, path: &str, with_stat: bool) -> Result<Output, Failure> {
        if let Some(failure) = self.first_refusal {
            return Err(failure.with_note(format!("znodes changed: {}, refused: {}", self.changed, self.refused)));
        }

        let stat = self.first_stat.ok_or_else(|| Failure::Refused(ZkError::NoNode, path.into()))?;
        Ok(Output::quiet(json!({ "path": path, "ok": true, "changed": self.changed })).with_stat(&stat, with_stat))
    }
}

/// A running `deleteall`.
struct Deletion<'a> {
    session: &'a Session,
    /// The most znodes in a transaction.
    batch: usize,
    deleted: usize,
}

impl Deletion<'_> {
    async fn run(&mut self, path: &str) -> Result<(), Failure> {
        for round in 0..MAX_ROUNDS {
            let tree = match Subtree::read(self.session, path, false).await {
                Err(Failure::Refused(ZkError::NoNode, _)) if round > 0 => return Ok(()),
                tree => tree?,
            };
            tree.refusal().map_or(Ok(()), Err)?;

            if self.delete(&tree).await? {
                return Ok(());
            }
        }
        Err(Failure::Refused(ZkError::NotEmpty, path.into()).with_note("other clients keep creating znodes in it"))
    }

    /// Returns false if znodes remain, because they have new children.
    async fn delete(&mut self, tree: &Subtree) -> Result<bool, Failure> {
        let (order, progress) = (tree.existing().rev().collect::<Vec<_>>(), progress("deleted"));
        let (mut left, mut is_whole) = (&order[..], true);
        while self.batch > 1 && !left.is_empty() {
            let (part, rest) = left.split_at(self.fitting(tree, left));
            match self.delete_together(tree, part).await {
                Ok(()) => progress.inc(part.len() as u64),
                // Other clients have changed the subtree.
                Err(Failure::Refused(ZkError::NoNode | ZkError::NotEmpty, _)) => {
                    is_whole &= self.delete_each(tree, part, &progress).await?;
                }
                // A server with a low jute.maxbuffer closes the connection.
                Err(Failure::NoAnswer(RequestError::Lost, _)) => {
                    self.batch = part.len() / 2;
                    continue;
                }
                Err(failure) => return Err(failure),
            }
            left = rest;
        }
        Ok(self.delete_each(tree, left, &progress).await? && is_whole)
    }

    /// How many of these znodes go into the next transaction.
    fn fitting(&self, tree: &Subtree, znodes: &[usize]) -> usize {
        let mut bytes = 0;
        let fits = |at: &&usize| {
            bytes += DELETE_BYTES + self.session.whole(&tree.path(**at)).len();
            bytes <= MAX_BATCH_BYTES
        };
        znodes.iter().take(self.batch).take_while(fits).count().max(1)
    }

    async fn delete_together(&mut self, tree: &Subtree, znodes: &[usize]) -> Result<(), Failure> {
        let ops = znodes.iter().map(|at| delete_request(tree, *at)).collect();
        let results = match self.session.ask(&tree.path(TOP), Request::Multi { ops }).await? {
            Response::Multi(results) => results,
            other => return Err(odd(&other)),
        };

        for (at, result) in znodes.iter().zip(results) {
            // The operations before the one that failed have the code 0.
            if let OpResult::Error(code) = result
                && code != 0
            {
                let error = ZkError::from_code(code).unwrap_or(ZkError::RuntimeInconsistency);
                return Err(Failure::Refused(error, tree.path(*at)));
            }
        }
        self.deleted += znodes.len();
        Ok(())
    }

    /// Returns false if one of them has new children.
    async fn delete_each(&mut self, tree: &Subtree, znodes: &[usize], progress: &ProgressBar) -> Result<bool, Failure> {
        let (mut pipeline, mut left) = (Pipeline::new(self.session), znodes.iter());
        let (mut is_whole, mut refusal) = (true, None);
        loop {
            while refusal.is_none()
                && pipeline.has_room()
                && let Some(at) = left.next()
            {
                pipeline.send(*at, delete_request(tree, *at));
            }
            match pipeline.receive().await? {
                None => return refusal.map_or(Ok(is_whole), Err),
                Some((_, Ok(_))) => self.deleted += 1,
                Some((_, Err(ZkError::NoNode))) => {}
                Some((_, Err(ZkError::NotEmpty))) => is_whole = false,
                Some((at, Err(error))) => refusal = refusal.or_else(|| Some(Failure::Refused(error, tree.path(at)))),
            }
            progress.inc(1);
        }
    }
}

fn delete_request(tree: &Subtree, at: usize) -> Request {
    Request::Delete { path: tree.path(at), version: -1 }
}
