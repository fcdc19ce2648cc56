//! Finds out whether the other members can't reach this server, because its own name has a loopback address here. The
//! usual cause is Debian's `/etc/hosts`.

use crate::config_file::ZooCfg;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

/// How long a check of a configuration waits for its lookups.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// The warning that a server with this configuration would log. It opens no port.
///
/// # Errors
/// There is no runtime for the lookups.
pub fn check(cfg: &ZooCfg) -> io::Result<Option<String>> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let found = runtime.block_on(async { tokio::time::timeout(LOOKUP_TIMEOUT, look_up(cfg)).await });
    // A lookup may still be waiting.
    runtime.shutdown_background();

    // Names are often unknown until the machines are set up, so no answer is no finding.
    Ok(found.unwrap_or_default())
}

async fn look_up(cfg: &ZooCfg) -> Option<String> {
    if cfg.standalone || cfg.quorum_listen_on_all_ips {
        return None;
    }
    let own = cfg.own_line()?;
    let address = first_address(cfg, &own.host).await?;
    if !address.is_loopback() {
        return None;
    }
    warning_if_others_are_remote(cfg, &format!("{} is {address}", own.host)).await
}

/// For a server that listens only on loopback, as `own` describes.
pub(crate) async fn warning_if_others_are_remote(cfg: &ZooCfg, own: &str) -> Option<String> {
    for (id, line) in cfg.servers.iter().filter(|(id, _)| **id != cfg.id) {
        let Some(remote) = first_address(cfg, &line.host).await else { continue };
        if !remote.is_loopback() && !remote.is_unspecified() {
            return Some(format!(
                "server.{}: {own} here, which server {id} at {remote} can't reach. Correct /etc/hosts or this line, or \
                 set quorumListenOnAllIPs=true",
                cfg.id
            ));
        }
    }
    None
}

/// `None` for a name that can't be resolved. The election reports that.
async fn first_address(cfg: &ZooCfg, host: &str) -> Option<IpAddr> {
    let addresses = cfg.ip_preference.resolve(host, 0).await.ok()?;
    addresses.first().map(SocketAddr::ip)
}
