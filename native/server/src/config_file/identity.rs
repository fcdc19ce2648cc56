//! Finds out which servers exist, and which of them this one is.

use super::error::ConfigError;
use super::keys::Keys;
use super::members::{IdSource, ServerLine};
use super::membership::{self, InitialMembers};
use std::collections::BTreeMap;
use std::path::Path;
use zebu_config_file::members::{ensemble, lines_of, server_lines, stands_alone};
use zebu_protocol::config::{Ensemble, Member, MemberKind, Reconfig};
use zebu_protocol::id::ServerId;

/// This server and its ensemble.
pub struct ServerIdentity {
    pub id: ServerId,
    pub standalone: bool,
    pub members: InitialMembers,
    pub reconfig: Reconfig,
}

impl ServerIdentity {
    pub fn read(
        file: &Path,
        keys: &mut Keys<'_>,
        data_dir: &Path,
        id_source: IdSource,
        remarks: &mut Vec<String>,
    ) -> Result<ServerIdentity, ConfigError> {
        let can_reconfigure = keys.flag("reconfigEnabled", false)?;
        let mut members = match membership::dynamic_file(file, keys)? {
            Some(members) => members,
            None => {
                let servers = server_lines(keys)?;
                let ensemble = ensemble(file, keys, &servers)?;
                let proposed = if can_reconfigure { membership::proposed(file)? } else { None };
                InitialMembers { servers, ensemble, proposed }
            }
        };

        let standalone = stands_alone(keys, &members.servers)?;
        let id =
            if standalone { only_member(&mut members) } else { member_id(&mut members, id_source, data_dir, keys)? };

        let reconfig = match (can_reconfigure, standalone) {
            (false, _) => Reconfig::Disabled,
            (true, true) => Reconfig::Alone,
            (true, false) if keys.flag("standaloneEnabled", true)? => Reconfig::Enabled { least: 2 },
            (true, false) => Reconfig::Enabled { least: 1 },
        };
        check_peer_type(keys, &members.servers, id, remarks)?;
        Ok(ServerIdentity { id, standalone, members, reconfig })
    }
}

/// The id of a server in an ensemble. While a reconfiguration is adding the server, its `server.N` line is only in the
/// proposed configuration. The line is then copied to `members.servers`.
fn member_id(
    members: &mut InitialMembers,
    source: IdSource,
    data_dir: &Path,
    keys: &mut Keys<'_>,
) -> Result<ServerId, ConfigError> {
    let mut lines = members.proposed.as_ref().map_or_default(lines_of);
    lines.extend(members.servers.clone());

    let id = source.id(data_dir, &lines, keys)?;
    if let Some(own) = lines.remove(&id) {
        members.servers.insert(id, own);
    }
    Ok(id)
}

/// The id of a standalone server. The core needs a member, so one is added if there is no `server.N` line.
fn only_member(members: &mut InitialMembers) -> ServerId {
    if let Some(id) = members.servers.keys().next() {
        return *id;
    }

    let id = ServerId(1);
    let line = ServerLine {
        line: 0,
        host: "127.0.0.1".into(),
        quorum_port: 2888,
        election_port: 3888,
        kind: MemberKind::Participant,
        client: None,
        secure: None,
    };
    members.ensemble = Ensemble::new([(id, Member::new(line.kind, line.to_string()))].into());
    members.servers.insert(id, line);
    id
}

/// Warns if `peerType` contradicts the server list, which takes precedence as in Apache's server.
fn check_peer_type(
    keys: &mut Keys<'_>,
    servers: &BTreeMap<ServerId, ServerLine>,
    id: ServerId,
    remarks: &mut Vec<String>,
) -> Result<(), ConfigError> {
    let Some(peer_type) = keys.one_of("peerType", &["participant", "observer"])? else { return Ok(()) };
    let listed_as = match servers.get(&id).map(|line| line.kind) {
        Some(MemberKind::Observer) if peer_type == "participant" => "an observer",
        Some(MemberKind::Participant) if peer_type == "observer" => "a participant",
        _ => return Ok(()),
    };
    remarks.push(format!("peerType={peer_type} is ignored, since server.{id} is {listed_as} in the server list"));
    Ok(())
}
