//! Makes a standalone server the first member of an ensemble. It takes no `reconfig`, so this edits its files.

use super::error::MemberError;
use super::hosts;
use super::name::{Address, PeerPorts};
use super::new_line::{USUAL_PORTS, line_at};
use super::survey::Survey;
use std::collections::BTreeMap;
use std::io::Write as _;
use std::net::{IpAddr, UdpSocket};
use std::path::PathBuf;
use zebu_config_file::members::{PREFIXES, lines_of};
use zebu_protocol::config::{Ensemble, Member};
use zebu_protocol::id::ServerId;
use zebu_server::config_file::{ConfigText, JavaArgs, MAX_ID, ZooCfg, read_text};
use zebu_server::support::files::{self, FileError};
use zebu_server::support::user_file::SizeLimit;
use zebu_server::tls::inspect;

/// The limits that a member needs, with the values that `zebu init` writes.
const LIMITS: [(&str, &str); 2] = [("initLimit", "10"), ("syncLimit", "5")];

/// Whether the files of the route's server decide about the members. That is so until its first start as a member.
pub fn is_growing(cfg: &ZooCfg, survey: &Survey) -> bool {
    if cfg.standalone {
        return true;
    }
    let has_never_led = cfg.ensemble.version() == 0 && cfg.ensemble.voters().eq([cfg.id]);
    has_never_led && (survey.is_first_stopped() || survey.is_standalone())
}

/// The ensemble that has only the standalone server, at an address that `newcomer` can reach.
pub async fn first_member(cfg: &ZooCfg, wanted: Option<&Address>, newcomer: &str) -> Result<Ensemble, MemberError> {
    let has_line = ConfigText::new(&read(cfg)?).entries().any(|(key, _)| lists_members(key));
    let mut line = match cfg.own_line() {
        Some(line) if has_line => line.clone(),
        Some(_) | None => line_at("0.0.0.0", USUAL_PORTS),
    };

    if let Some(wanted) = wanted {
        let ports = wanted.ports.unwrap_or(PeerPorts::of(&line));
        line.host.clone_from(&wanted.host);
        line.quorum_port = ports.quorum;
        line.election_port = ports.election;
    } else if hosts::is_wildcard(&line.host) {
        hosts::resolve(newcomer).await?;
        line.host = if hosts::is_public(newcomer).await { hosts::machine_name()? } else { "127.0.0.1".into() };
    }
    check_own_host(cfg, &line.host).await.map_err(|error| MemberError::OwnHost(error.into()))?;
    check_certificate(cfg, &line.host).await?;

    let id = if has_line { cfg.id } else { stored_id(cfg).unwrap_or(cfg.id) };
    let member = Member { kind: line.kind, address: line.to_string(), client: line.clients_text() };
    Ok(Ensemble::new(BTreeMap::from([(id, member)])))
}

/// `first`, and the servers that were added since the last start. They must be able to reach it.
pub async fn with_earlier_additions(cfg: &ZooCfg, first: Ensemble) -> Result<Ensemble, MemberError> {
    if cfg.standalone {
        return Ok(first);
    }

    let own = lines_of(&first);
    for (id, line) in lines_of(&cfg.ensemble) {
        if id != cfg.id {
            hosts::check_new(&line.host, &own, cfg).await?;
        }
    }
    Ok(cfg.ensemble.clone().with_addresses(first.members().map(|(id, member)| (id, member.address.clone()))))
}

/// The settings with which `newcomer` can reach the first member. Debian gives a machine's own name a loopback address.
pub async fn reachable(cfg: &ZooCfg, first: &Ensemble, newcomer: &str) -> ZooCfg {
    let mut cfg = cfg.clone();
    for line in lines_of(first).values() {
        if !hosts::is_localhost(&line.host) && !hosts::is_public(&line.host).await && hosts::is_public(newcomer).await {
            cfg.quorum_listen_on_all_ips = true;
        }
    }
    cfg
}

/// The server won't start unless it can listen on its own host.
async fn check_own_host(cfg: &ZooCfg, host: &str) -> Result<(), MemberError> {
    if hosts::is_wildcard(host) {
        return Err(MemberError::WildcardHost(host.into()));
    }
    let addresses = hosts::resolve(host).await?;
    let is_here = addresses.into_iter().any(|address| UdpSocket::bind((address, 0)).is_ok());
    if is_here || cfg.quorum_listen_on_all_ips { Ok(()) } else { Err(MemberError::NotThisHost(host.into())) }
}

async fn check_certificate(cfg: &ZooCfg, host: &str) -> Result<(), MemberError> {
    let security = &cfg.quorum_security;
    let Some(tls) = &security.tls else { return Ok(()) };
    if !security.connects_with_tls || !tls.hosts.servers {
        return Ok(());
    }

    let names = inspect::own_certificate(&tls.key_store)?.hosts;
    let covers = |name: &String| match (name.strip_prefix("*."), host.split_once('.')) {
        (Some(domain), Some((_, own_domain))) => domain.eq_ignore_ascii_case(own_domain),
        _ => name.eq_ignore_ascii_case(host),
    };
    // A certificate without names is judged by its subject.
    if names.is_empty() || names.iter().any(covers) {
        return Ok(());
    }
    // The others may also accept an address by its name.
    if tls.hosts.reverse_dns
        && let Ok(address) = host.parse::<IpAddr>()
    {
        for name in &names {
            if hosts::resolve(name).await.is_ok_and(|addresses| addresses.contains(&address)) {
                return Ok(());
            }
        }
    }
    Err(MemberError::CertificateLacksHost { host: host.into(), names: names.join(", ") })
}

/// Writes `members` into the server's files.
pub fn write_members(cfg: &ZooCfg, members: &Ensemble) -> Result<(), MemberError> {
    let content = edited(&read(cfg)?, members, cfg.quorum_listen_on_all_ips);
    let own_id = members.voters().next().unwrap_or(cfg.id);

    // A standalone server ignores `myid`, so it can be written first. The new configuration can't be loaded without it.
    let my_id = my_id_file(cfg);
    let had_id = my_id.exists();
    if stored_id(cfg) != Some(own_id) {
        files::write_whole(&my_id, format!("{own_id}\n").as_bytes())?;
    }

    let replaced = replace_config(cfg, &content);
    if replaced.is_err() && !had_id {
        files::remove(&my_id)?;
    }
    replaced
}

fn replace_config(cfg: &ZooCfg, content: &[u8]) -> Result<(), MemberError> {
    let folder = files::folder_of(&cfg.file);
    let mut draft =
        tempfile::NamedTempFile::new_in(folder).map_err(FileError::new("can't create a file in", folder))?;
    draft.write_all(content).map_err(FileError::new("can't write", draft.path()))?;

    let loaded = ZooCfg::review(draft.path(), &JavaArgs::default()).and_then(|review| review.result);
    loaded.map_err(MemberError::WouldNotStart)?;

    // A link stays a link.
    let file = cfg.file.canonicalize().map_err(FileError::new("can't find", &cfg.file))?;
    Ok(files::write_whole(&file, content)?)
}

fn edited(content: &[u8], members: &Ensemble, listens_on_all: bool) -> Vec<u8> {
    let mut text = ConfigText::new(content);
    text.remove_where(lists_members);
    for (key, value) in LIMITS {
        if text.get(key).is_none() {
            text.set(key, value);
        }
    }
    if listens_on_all {
        text.set("quorumListenOnAllIPs", "true");
    }
    text.set("reconfigEnabled", "true");
    text.set("standaloneEnabled", "false");
    text.append(&members.lines());
    text.to_bytes()
}

fn lists_members(key: &str) -> bool {
    key == "dynamicConfigFile" || PREFIXES.iter().any(|prefix| key.starts_with(prefix))
}

fn read(cfg: &ZooCfg) -> Result<Vec<u8>, FileError> {
    SizeLimit::SETTINGS.read(&cfg.file).map_err(FileError::new("can't read", &cfg.file))
}

fn my_id_file(cfg: &ZooCfg) -> PathBuf {
    cfg.data_dir.join("myid")
}

/// The id that the server had in an earlier ensemble. Its data belongs to that id.
fn stored_id(cfg: &ZooCfg) -> Option<ServerId> {
    let text = read_text(&my_id_file(cfg)).ok()?;
    match text.lines().next()?.trim().parse() {
        Ok(id @ 0..=MAX_ID) => Some(ServerId(id)),
        Ok(_) | Err(_) => None,
    }
}
