//! Where a server with reconfiguration stores its members: in its configuration files, or in `zebu.members` if those
//! can't be written, as in a container.
//!
//! What an operator writes into the configuration files counts against the data. Files that have only missed a change
//! must not. So `zebu.members` has what they should say, and applies as long as they still say what they did then.

use crate::config_file::{MembershipFiles, ZooCfg, with_known_hosts};
use crate::support::files::{self, FileError};
use std::path::{Path, PathBuf};
use tracing::{error, warn};
use zebu_protocol::config::{Ensemble, Membership};
use zebu_protocol::id::Zxid;
use zebu_protocol::server::Recovered;
use zebu_protocol::tree::path::CONFIG;

/// The name of the file, in the folder of snapshots. It has the list in the configuration files, the committed members
/// and the proposed ones, with an empty line between them.
pub(super) const NAME: &str = "zebu.members";

/// Stores the members.
#[derive(Clone, Debug)]
pub struct MemberStore {
    files: MembershipFiles,
    /// What the configuration files list.
    listed: Ensemble,
    fallback: PathBuf,
}

impl MemberStore {
    /// For a server that has just read `cfg`, and has its snapshots in `dir`.
    pub fn new(cfg: &ZooCfg, dir: &Path) -> MemberStore {
        MemberStore::with(MembershipFiles::new(&cfg.file, cfg.id), cfg.ensemble.clone(), dir)
    }

    pub(super) fn with(files: MembershipFiles, listed: Ensemble, dir: &Path) -> MemberStore {
        MemberStore { files, listed, fallback: dir.join(NAME) }
    }

    /// Stores the members durably. Fails only if the data directory can't be written either.
    pub(super) fn write(&mut self, members: &Membership, on_progress: &dyn Fn()) -> Result<(), FileError> {
        let members = &Membership {
            committed: with_known_hosts(&members.committed, &self.listed),
            proposed: members.proposed.as_ref().map(|proposed| with_known_hosts(proposed, &self.listed)),
        };

        if let Err(failure) = self.files.write(members, on_progress) {
            error!(
                "{failure}. The new list of members is saved in the data directory, but not in the configuration \
                 files: if the server started with an empty data directory, it would use the old list. Make the \
                 configuration directory writable; the next reconfiguration writes the files again"
            );
            return self.write_fallback(members);
        }

        if members.committed.version() != 0 {
            self.listed = members.committed.clone();
        }
        self.remove_fallback()
    }

    /// The members that the configuration files have missed, unless an operator has changed those since.
    pub fn missed(&self) -> Result<Option<Membership>, FileError> {
        let bytes = match std::fs::read(&self.fallback) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(FileError::new("can't read", &self.fallback)(error)),
        };

        match files::without_checksum(&bytes).and_then(parse) {
            Some((listed, members)) if listed == self.listed => return Ok(Some(members)),
            Some(_) => {}
            None => warn!("{}: the file is damaged; using the members in the configuration", self.fallback.display()),
        }
        self.remove_fallback().map(|()| None)
    }

    /// Earlier versions kept no `zebu.members`. If the configuration files can't be written, and the data has this
    /// server at the same address, they may have missed any change in that data.
    pub fn upgrade(&self, cfg: &ZooCfg, recovered: &Recovered) -> Result<(), FileError> {
        let text = recovered.tree.get(CONFIG).and_then(|node| node.data_now());
        let in_data = text.and_then(|text| Ensemble::parse(&String::from_utf8_lossy(&text)).ok());
        let is_copy =
            in_data.is_some_and(|list| list.member(cfg.id).is_some_and(|own| Some(own) != self.listed.member(cfg.id)));
        if is_copy || recovered.accepted.0 == 0 || self.fallback.exists() || self.files.are_writable() {
            return Ok(());
        }

        let later = self.listed.clone().with_version(Zxid::new(recovered.accepted.next(), 1).0);
        self.write_fallback(&Membership { committed: self.listed.clone(), proposed: Some(later) })
    }

    fn write_fallback(&self, members: &Membership) -> Result<(), FileError> {
        let lists = [&self.listed, &members.committed].into_iter().chain(&members.proposed);
        let text = lists.map(Ensemble::text).collect::<Vec<_>>().join("\n\n");
        files::write_whole(&self.fallback, files::with_checksum(&text).as_bytes())
    }

    fn remove_fallback(&self) -> Result<(), FileError> {
        if !self.fallback.exists() {
            return Ok(());
        }
        files::remove(&self.fallback)?;
        files::sync_dir(files::folder_of(&self.fallback))
    }
}

fn parse(text: &str) -> Option<(Ensemble, Membership)> {
    let mut lists = text.split("\n\n").map(Ensemble::parse);
    let (listed, committed) = (lists.next()?.ok()?, lists.next()?.ok()?);
    Some((listed, Membership { committed, proposed: lists.next().transpose().ok()? }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_protocol::id::ServerId;

    fn list(host: &str, version: i64) -> Ensemble {
        Ensemble::parse(&format!("server.1={host}:1:2")).unwrap().with_version(version)
    }

    #[test]
    fn the_files_keep_the_host_of_a_leader_that_lists_itself_as_a_wildcard() {
        for (known, leaders, stored) in [("a", "0.0.0.0", "a"), ("[fd00::1]", "[::]", "[fd00::1]"), ("a", "b", "b")] {
            let dir = tempfile::tempdir().unwrap();
            std::fs::write(dir.path().join("zoo.cfg"), "").unwrap();
            std::fs::write(dir.path().join("zoo.cfg.dynamic.1"), list(leaders, 1).lines()).unwrap();
            let files = MembershipFiles::new(&dir.path().join("zoo.cfg"), ServerId(2));

            let members = Membership { committed: list(leaders, 1), proposed: None };
            MemberStore::with(files, list(known, 0), dir.path()).write(&members, &|| {}).unwrap();
            let text = std::fs::read_to_string(dir.path().join("zoo.cfg.dynamic.1")).unwrap();
            assert_eq!(Ensemble::parse(&text).unwrap(), list(stored, 0));
        }
    }

    #[test]
    fn files_that_cant_be_written_count_only_when_an_operator_changes_them() {
        let dir = tempfile::tempdir().unwrap();
        let read_only = MembershipFiles::new(&dir.path().join("missing/zoo.cfg"), ServerId(1));
        let started_with = |listed| MemberStore::with(read_only.clone(), listed, dir.path());

        let members = Membership { committed: list("b", 0x1_0000_0005), proposed: Some(list("c", 0x1_0000_0009)) };
        started_with(list("a", 0)).write(&members, &|| {}).unwrap();
        assert_eq!(started_with(list("a", 0)).missed().unwrap(), Some(members));

        assert_eq!(started_with(list("staging", 0)).missed().unwrap(), None);
        assert_eq!(started_with(list("a", 0)).missed().unwrap(), None);
    }
}
