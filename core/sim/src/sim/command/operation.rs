//! What an operator does to a server, on purpose or by mistake.

use crate::sim::command::{ClientId, Port};
use crate::sim::spec::WorldSpec;
use alloc::format;
use alloc::string::ToString;
use alloc::vec::Vec;
use core::fmt;
use serde::{Deserialize, Serialize};
use zebu_protocol::config::{Ensemble, MemberKind};
use zebu_protocol::id::{Epoch, ServerId};

/// An operator's action on one server. The server must be stopped, unless the action says otherwise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
#[non_exhaustive]
pub enum Operation {
    /// Write these members into its configuration file.
    Configure(MemberList),
    /// Configure it as a standalone server.
    Standalone,
    /// Request these members with a `reconfig`, through this running server.
    Reconfig(MemberList),
    /// Replace its data directory by that of another ensemble with the same addresses. The data of the other ensemble
    /// has the znode `/foreign`.
    ForeignDirectory {
        /// The last epoch of the other ensemble.
        epoch: u16,
        /// The number of its further writes.
        writes: u8,
    },
    /// Tell the checks that empty servers will found a new ensemble, to which this server's data is foreign. All
    /// servers must be stopped. All clients end.
    LeaveBehind,
    /// Make a copy of its data directory.
    CopyDirectory,
    /// Replace its data directory by that copy.
    PutCopyBack,
    /// Delete the log file with the transactions of this epoch after the newest snapshot.
    DeleteLog(Epoch),
    /// Delete its newest snapshot.
    DeleteSnapshot,
    /// Delete its manifest, which has the lineage.
    DeleteLineage,
    /// Make a backup from this server, which must serve clients.
    Backup,
    /// Replace its data directory by the backup, as `zebu restore` does. All servers must be stopped. All clients end.
    Restore,
    /// From now on, its syncs and its messages from other servers wait for [`Operation::Sync`] and
    /// [`Operation::Receive`]. So a scenario can choose their exact order. The server may be running.
    Stepwise,
    /// Deliver the oldest message that waits for this running server.
    Receive {
        /// The sender.
        from: ServerId,
        /// The port.
        port: Port,
    },
    /// End the sync that waits on this running server.
    Sync,
    /// Move a client to this server, with its session, even across a partition. The server may be running.
    TakeClient(ClientId),
    /// Changes nothing, because every server keeps a manifest. Scenario files of 0.4.0 may have it.
    KeepManifest,
    /// Accept its data as it is, as `zebu data accept` does.
    Accept,
    /// Remove this many transactions from the end of its log.
    CutLog(u32),
    /// Replace its snapshots and logs by those in the copy of its data directory. The manifest and the epochs stay.
    PutOldFilesBack,
    /// Its present configuration is a mistake. Without this, an operator who configures a member to be alone also accepts
    /// its data when the server asks for that.
    Misconfigured,
}

impl Operation {
    /// Whether this action switches the world to its rules for operators (`Options::expect_operator`). From then on
    /// files may be missing.
    pub(crate) fn needs_operator(&self) -> bool {
        !matches!(self, Operation::TakeClient(_))
    }
}

/// The `server.N` lines of a configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct MemberList {
    /// The voters.
    pub voters: Vec<ServerId>,
    /// The observers.
    pub observers: Vec<ServerId>,
    /// The members that are listed with other quorum and election ports than the usual ones.
    pub moved: Vec<ServerId>,
}

impl MemberList {
    pub(crate) fn ids(&self) -> impl Iterator<Item = ServerId> + '_ {
        self.voters.iter().chain(&self.observers).copied()
    }

    pub(crate) fn contains(&self, server: ServerId) -> bool {
        self.ids().any(|id| id == server)
    }

    pub(crate) fn ensemble(&self, spec: &WorldSpec) -> Ensemble {
        let member = |id| {
            let kind = if self.voters.contains(&id) { MemberKind::Participant } else { MemberKind::Observer };
            let mut member = WorldSpec::member(id, kind, spec.reconfig);
            if self.moved.contains(&id) {
                member.address = format!("10.0.0.{id}:2889:3889");
            }
            (id, member)
        };
        Ensemble::new(self.ids().map(member).collect())
    }
}

impl fmt::Display for MemberList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = [("voters", &self.voters), (", observers", &self.observers), (", other ports for", &self.moved)];
        for (name, ids) in parts.into_iter().filter(|(_, ids)| !ids.is_empty()) {
            write!(f, "{name} {}", ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(","))?;
        }
        Ok(())
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Operation::Configure(list) => write!(f, "configure {list}"),
            Operation::Standalone => f.write_str("configure as standalone"),
            Operation::Reconfig(list) => write!(f, "reconfig to {list}"),
            Operation::ForeignDirectory { epoch, writes } => {
                write!(f, "use the data directory of another ensemble (epoch {epoch}, {writes} writes)")
            }
            Operation::LeaveBehind => f.write_str("found a new ensemble without its data"),
            Operation::CopyDirectory => f.write_str("copy the data directory"),
            Operation::PutCopyBack => f.write_str("put the old copy of the data directory back"),
            Operation::DeleteLog(epoch) => write!(f, "delete the log of epoch {epoch}"),
            Operation::DeleteSnapshot => f.write_str("delete the newest snapshot"),
            Operation::DeleteLineage => f.write_str("delete the lineage"),
            Operation::Backup => f.write_str("make a backup"),
            Operation::Restore => f.write_str("restore the backup"),
            Operation::Stepwise => f.write_str("hold its messages and syncs"),
            Operation::Receive { from, port: Port::Election } => write!(f, "deliver a vote of server {from}"),
            Operation::Receive { from, port: Port::Quorum } => write!(f, "deliver a packet of server {from}"),
            Operation::Sync => f.write_str("end its sync"),
            Operation::TakeClient(client) => write!(f, "take over client {client}"),
            Operation::Misconfigured => f.write_str("its configuration is a mistake"),
            Operation::KeepManifest => f.write_str("keep a manifest"),
            Operation::Accept => f.write_str("accept its data"),
            Operation::CutLog(count) => write!(f, "cut {count} transactions off the log"),
            Operation::PutOldFilesBack => f.write_str("put the old snapshots and logs back"),
        }
    }
}
