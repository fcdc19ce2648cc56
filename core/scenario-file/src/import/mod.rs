//! Makes a deployment for the simulator from configuration files.

mod error;
mod files;
mod remarks;
#[cfg(test)]
mod tests;

pub use error::{ImportError, Invalid};
pub use files::MAX_SIZE;
pub use remarks::Remark;
pub use zebu_config_file::error::Allowed;

use files::File;
use zebu_config_file::keys::Keys;
use zebu_config_file::usage::Usage;
use zebu_config_file::{dynamic, members, timeouts};
use zebu_core::collections::BTreeSet;
use zebu_core::config::Ensemble;
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{DeployedServer, Deployment, MAX_SITES, Site};

const SITE_NAMES: [&str; MAX_SITES as usize] = ["A", "B", "C", "D", "E", "F"];

/// The clients that a site gets for each of its servers, as in the presets.
pub const CLIENTS_PER_SERVER: u32 = 2;

/// A deployment that was read from files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Import {
    /// It is valid and has no name. Of the files' text, it has only the servers' hosts.
    pub deployment: Deployment,
    /// What it assumes and leaves out.
    pub remarks: Vec<Remark>,
}

/// Reads a `zoo.cfg` and, if it names one, its dynamic file. `files` has their names and contents, in any order.
///
/// A list of members alone is enough. Settings of a single machine, such as `dataDir` and `myid`, are not checked.
///
/// # Errors
/// A file is missing, a server would refuse the members or the timeouts, or they can't be simulated.
pub fn deployment(files: &[(&str, &[u8])]) -> Result<Import, ImportError> {
    let (file, others) = files::sort_out(files)?;
    let usage = Usage::default();
    let keys = &mut Keys::new(file.path(), &file.entries).recorded_in(&usage);
    let ensemble = ensemble(&file, &others, keys)?;

    let (mut deployment, mut remarks) = (Deployment::default(), Vec::new());
    if file.has_only_members() {
        dynamic::check_sum(file.path(), &file.text)?;
        remarks.push(Remark::DefaultTimeouts);
    } else {
        let standalone = members::stands_alone(keys, &members::lines_of(&ensemble))?;
        deployment.timeouts = timeouts::read(keys, standalone)?.simulated();
        remarks.extend(standalone.then_some(Remark::Standalone));
    }

    deployment.servers = servers(&ensemble);
    remarks.extend(assign_sites(&mut deployment));
    if keys.flag("readonlymode.enabled", false)? {
        deployment.set_read_only(keys.flag("localSessionsEnabled", false)?);
        remarks.extend((!deployment.read_only).then_some(Remark::ReadOnlyWithoutLocalSessions));
    }
    deployment.validate()?;

    for entry in &file.entries {
        remarks.extend(remarks::check_spelling(&file, entry, &usage)?);
    }
    remarks.extend(file.overridden.iter().map(|&(line, by)| Remark::Overridden { line, by }));
    remarks.extend(remarks::not_simulated(&file));
    remarks.retain(|remark| !deployment.read_only || *remark != Remark::NotSimulated("localSessionsEnabled"));
    Ok(Import { deployment, remarks })
}

fn ensemble(file: &File<'_>, others: &[File<'_>], keys: &mut Keys<'_>) -> Result<Ensemble, ImportError> {
    if let Some(entry) = dynamic::entry(keys)? {
        let named = files::dynamic(&entry.value, others)?;
        return Ok(dynamic::committed(named.path(), &named.text)?);
    }

    let servers = members::server_lines(keys)?;
    Ok(members::ensemble(file.path(), keys, &servers)?)
}

/// The members, all in the first site. A standalone server needs no `server.N` line.
fn servers(ensemble: &Ensemble) -> Vec<DeployedServer> {
    let mut servers = DeployedServer::all_of(ensemble, SITE_NAMES[0]);
    if servers.is_empty() {
        servers.push(DeployedServer::new(ServerId(1), "127.0.0.1".into(), SITE_NAMES[0].into()));
    }
    servers
}

/// Makes a site of each group, unless there are more groups than sites.
fn assign_sites(deployment: &mut Deployment) -> Option<Remark> {
    let groups: BTreeSet<i64> = deployment.servers.iter().filter_map(|server| server.group).collect();
    let count = if groups.len() <= SITE_NAMES.len() { groups.len().max(1) } else { 1 };
    let names = &SITE_NAMES[..count];
    for (group, name) in groups.iter().zip(names) {
        for server in deployment.servers.iter_mut().filter(|server| server.group == Some(*group)) {
            server.site = (*name).into();
        }
    }

    for name in names {
        let clients = deployment.servers_in(name).map(|_| CLIENTS_PER_SERVER).sum();
        deployment.sites.push(Site { name: (*name).into(), clients });
    }
    (deployment.servers.len() > 1).then_some(if count > 1 { Remark::GroupsAsSites } else { Remark::OneSite })
}
