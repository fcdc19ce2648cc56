//! The file `zebu.hosts`: the last known addresses of the members, for a start while the name server is down.
//!
//! Each line has an address and a name. A server works without the file, so it is not synced.

use crate::support::files;
use crate::support::host_names::{ANSWERED, HOST_NAMES};
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use tracing::warn;

const NAME: &str = "zebu.hosts";

/// Reads the file, before the first lookup.
pub(crate) fn recall(data_dir: &Path) {
    let path = data_dir.join(NAME);
    let bytes = match std::fs::read(&path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return,
        Err(error) => return warn!("can't read {}: {error}; this start needs the name server", path.display()),
    };
    let Some(entries) = files::without_checksum(&bytes).and_then(parse) else {
        return warn!("{}: the file is damaged; this start needs the name server", path.display());
    };

    for (ip, host) in entries {
        HOST_NAMES.recall(host, ip);
    }
}

fn parse(text: &str) -> Option<Vec<(IpAddr, &str)>> {
    text.lines().map(|line| line.split_once(' ').and_then(|(ip, host)| Some((ip.parse().ok()?, host)))).collect()
}

/// Writes the file whenever the addresses of these hosts have changed.
pub(crate) async fn keep_up_to_date(data_dir: PathBuf, hosts: impl Fn() -> BTreeSet<String>) {
    let mut written = String::new();
    loop {
        let answered = ANSWERED.notified();
        let text = lines(&hosts());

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
fn lines(hosts: &BTreeSet<String>) -> String {
    let mut lines = Vec::new();
    for host in hosts.iter().filter(|host| host.parse::<IpAddr>().is_err()) {
        lines.extend(HOST_NAMES.last_known(host).iter().map(|ip| format!("{ip} {host}")));
    }
    lines.sort();
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recalled_addresses_are_kept_for_the_next_start_unless_the_file_is_cut() {
        let dir = tempfile::tempdir().unwrap();
        let (hosts, text) = (BTreeSet::from(["zk1.invalid".to_owned()]), "127.0.0.9 zk1.invalid\n::1 zk1.invalid");

        for (content, expected) in [(text.to_owned(), ""), (files::with_checksum(text), text)] {
            std::fs::write(dir.path().join(NAME), content).unwrap();
            recall(dir.path());
            assert_eq!(lines(&hosts), expected);
        }
    }
}
