//! Finds out which servers exist, and which of them this one is.

use super::error::ConfigError;
use super::keys::Keys;
use super::members::{IdSource, ServerLine};
use super::membership::{self, InitialMembers};
use std::collections::BTreeMap;
use std::path::Path;
use zebu_config_file::members::lines_of;
use zebu_config_file::members::{server_lines, stands_alone};
use zebu_protocol::config::{Ensemble, Member, MemberKind, Reconfig};
use zebu_protocol::id::ServerId;

/// This server and its ensemble.
pub struct Identity {
    pub id: ServerId,
    pub standalone: bool,
    pub members: InitialMembers,
    pub reconfig: Reconfig,
}

impl Identity {
    pub fn read(
        file: &Path,
        keys: &mut Keys<'_>,
        data_dir: &Path,
        id_source: IdSource,
        remarks: &mut Vec<String>,
    ) -> Result<Identity, ConfigError> {
        let changes = keys.flag("reconfigEnabled", false)?;
        let mut members = match membership::dynamic_file(file, keys)? {
            Some(members) => members,
            None => {
                let servers = server_lines(keys)?;
                membership::of_lines(file, keys, servers, changes)?
            }
        };

        let standalone = stands_alone(keys, &members.servers)?;
        let id =
            if standalone { only_member(&mut members) } else { member_id(&mut members, id_source, data_dir, keys)? };

        let reconfig = match (changes, standalone) {
            (false, _) => Reconfig::Disabled,
            (true, true) => Reconfig::Alone,
            (true, false) if keys.flag("standaloneEnabled", true)? => Reconfig::Enabled { least: 2 },
            (true, false) => Reconfig::Enabled { least: 1 },
        };
        check_peer_type(keys, &members.servers, id, remarks)?;
        Ok(Identity { id, standalone, members, reconfig })
    }
}

/// The id of a server in an ensemble. While it is being added, only the proposed members have its line.
fn member_id(
    members: &mut InitialMembers,
    source: IdSource,
    data_dir: &Path,
    keys: &mut Keys<'_>,
) -> Result<ServerId, ConfigError> {
    let mut lines = members.proposed.as_ref().map(lines_of).unwrap_or_default();
    lines.extend(members.servers.clone());

    let id = source.id(data_dir, &lines, keys)?;
    members.servers.extend(lines.remove_entry(&id));
    Ok(id)
}

/// The id of a standalone server. The core needs a member, so one is added if there is no `server.N` line.
fn only_member(members: &mut InitialMembers) -> ServerId {
    if let Some(id) = members.servers.keys().next() {
        return *id;
    }

    let (id, host, kind) = (ServerId(1), "127.0.0.1".to_string(), MemberKind::Participant);
    let line = ServerLine { line: 0, host, quorum_port: 2888, election_port: 3888, kind, client: None, secure: None };
    members.servers.insert(id, line);
    members.ensemble = Ensemble::new([(id, Member::new(kind, "127.0.0.1:2888:3888".into()))].into_iter().collect());
    id
}

/// Warns if `peerType` contradicts the server list, which takes precedence as in Apache's server.
fn check_peer_type(
    keys: &mut Keys<'_>,
    servers: &BTreeMap<ServerId, ServerLine>,
    id: ServerId,
    remarks: &mut Vec<String>,
) -> Result<(), ConfigError> {
    let said = keys.word("peerType", &["participant", "observer"])?;
    let kind = servers.get(&id).map(|s| s.kind);
    let (said, kind) = match (said, kind) {
        (Some(0), Some(MemberKind::Observer)) => ("participant", "an observer"),
        (Some(1), Some(MemberKind::Participant)) => ("observer", "a participant"),
        _ => return Ok(()),
    };
    remarks.push(format!("peerType={said} is ignored, since server.{id} is {kind} in the server list"));
    Ok(())
}
