//! The file `zebu.hosts`: the last known addresses of the members, for a start while the name server is down.
//!
//! Each line has an address, a name, and where the line was written. A copy of the data directory may use the same names
//! for other machines, and must never call the original ones. A server works without the file, so it is not synced.

use crate::support::files;
use crate::support::host_names::{ANSWERED, HOST_NAMES};
use crate::support::user_file::SizeLimit;
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};
use std::path::{Path, PathBuf};
use tracing::warn;

const NAME: &str = "zebu.hosts";

/// Choosing a route needs some port.
const DISCARD_PORT: u16 = 9;

/// Reads the file, before the first lookup.
pub(crate) fn recall(data_dir: &Path) {
    let path = data_dir.join(NAME);
    let bytes = match SizeLimit::SERVER_NOTES.read(&path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return,
        Err(error) => return warn!("can't read {}: {error}; this start needs the name server", path.display()),
    };
    let Some(text) = files::without_checksum(&bytes) else {
        return warn!("{}: the file is damaged; this start needs the name server", path.display());
    };

    for (ip, host, written_at) in text.lines().filter_map(parse) {
        if origin(data_dir, ip).is_ok_and(|here| here == written_at) {
            HOST_NAMES.recall(host, ip);
        }
    }
}

fn parse(line: &str) -> Option<(IpAddr, &str, &str)> {
    let mut words = line.splitn(3, ' ');
    Some((words.next()?.parse().ok()?, words.next()?, words.next()?))
}

/// This machine's address on the route to `peer`, and the directory. No packet is sent.
fn origin(data_dir: &Path, peer: IpAddr) -> std::io::Result<String> {
    let any: IpAddr = if peer.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0))?;
    socket.connect((peer, DISCARD_PORT))?;
    Ok(format!("{} {}", socket.local_addr()?.ip(), std::path::absolute(data_dir)?.display()))
}

/// Writes the file whenever the addresses of these hosts have changed.
pub(crate) async fn keep_up_to_date(data_dir: PathBuf, hosts: impl Fn() -> BTreeSet<String>) {
    let mut written = String::new();
    loop {
        let answered = ANSWERED.notified();
        let text = lines(&data_dir, &hosts());

        if text != written {
            let (path, content) = (data_dir.join(NAME), files::with_checksum(&text));
            // A panic has already been logged.
            let writing = tokio::task::spawn_blocking(move || files::write_unsynced(&path, content.as_bytes()));
            if let Ok(Err(error)) = writing.await {
                warn!("{error}; the next start may need the name server");
            }
            written = text;
        }
        answered.await;
    }
}

/// Sorted, because a name server may rotate its answers.
fn lines(data_dir: &Path, hosts: &BTreeSet<String>) -> String {
    let mut lines = Vec::new();
    for host in hosts.iter().filter(|host| host.parse::<IpAddr>().is_err()) {
        for ip in HOST_NAMES.last_known(host) {
            // An address without a route is of no use.
            if let Ok(origin) = origin(data_dir, ip) {
                lines.push(format!("{ip} {host} {origin}"));
            }
        }
    }
    lines.sort();
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_recalled_unless_the_file_is_cut_or_copied() {
        let dir = tempfile::tempdir().unwrap();
        let line = |machine: &str, dir: &Path| format!("127.0.0.1 zk1.invalid {machine} {}", dir.display());
        let own = line("127.0.0.1", dir.path());

        for (content, expected) in [
            (own.clone(), ""),
            (files::with_checksum(&line("127.0.0.2", dir.path())), ""),
            (files::with_checksum(&line("127.0.0.1", Path::new("/original"))), ""),
            (files::with_checksum(&own), &own),
        ] {
            std::fs::write(dir.path().join(NAME), content).unwrap();
            recall(dir.path());
            assert_eq!(lines(dir.path(), &BTreeSet::from(["zk1.invalid".to_owned()])), expected);
        }
    }
}
