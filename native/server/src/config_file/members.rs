//! This server's own `server.N` line, and the file `myid`.

use super::error::ConfigError;
use super::keys::{Keys, one_host};
use super::properties::Entry;
use super::text;
use std::collections::BTreeMap;
use std::path::Path;
use zebu_config_file::server_line::port;
use zebu_protocol::id::ServerId;

pub use zebu_config_file::server_line::{ServerLine, bracketed};
pub use zebu_protocol::config::MAX_ID;

/// How much of a wrong `myid` an error quotes.
const MAX_QUOTED_CHARS: usize = 40;

/// If this server's own `server.N` line has a TLS address for clients, returns it as entries for `secureClientPort` and
/// `secureClientPortAddress`.
///
/// # Errors
/// `secureClientPort` is another port.
pub fn secure_entries(keys: &mut Keys<'_>, own: Option<&ServerLine>) -> Result<Vec<Entry>, ConfigError> {
    let Some((host, own_port)) = own.and_then(|own| own.secure.as_ref()) else { return Ok(Vec::new()) };
    if let Some(entry) = keys.find("secureClientPort")
        && entry.value != "0"
        && port(&entry.value) != Some(*own_port)
    {
        return Err(keys.wrong(entry, format_args!("{own_port}, as in the server.N line of this server")));
    }

    let mut entries = Vec::new();
    if let Some(host) = host.as_deref().and_then(one_host) {
        entries.push(Entry { line: 0, key: "secureClientPortAddress".into(), value: host });
    }
    entries.push(Entry { line: 0, key: "secureClientPort".into(), value: own_port.to_string() });
    Ok(entries)
}

/// Where the id of this server comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IdSource {
    /// From the file `myid`.
    MyId,
    /// Any id that fits `clientPort`. Only for checking the other settings when `myid` is wrong.
    Guess,
}

impl IdSource {
    /// This server's id.
    ///
    /// # Errors
    /// As [`my_id`].
    pub fn id(
        self,
        data_dir: &Path,
        servers: &BTreeMap<ServerId, ServerLine>,
        keys: &mut Keys<'_>,
    ) -> Result<ServerId, ConfigError> {
        match self {
            IdSource::MyId => my_id(data_dir, servers),
            IdSource::Guess => {
                let wanted = keys.find("clientPort").and_then(|entry| port(&entry.value));
                let fits = |line: &ServerLine| line.client.as_ref().map(|(_, port)| *port) == wanted;
                let best = servers.iter().find(|(_, line)| fits(line)).or(servers.first_key_value());
                Ok(best.map_or(ServerId(1), |(id, _)| *id))
            }
        }
    }
}

/// Reads this server's id from `<data_dir>/myid`.
///
/// # Errors
/// The file is missing, or has no id from the server list.
pub fn my_id(data_dir: &Path, servers: &BTreeMap<ServerId, ServerLine>) -> Result<ServerId, ConfigError> {
    let file = data_dir.join("myid");
    let ids = servers.keys().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let wrong = |what: String| ConfigError::MyId { file: file.clone(), what };

    let text = match text::read(&file) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Err(wrong(why_missing(data_dir, &ids))),
        Err(error) => return Err(wrong(format!("can't read the file: {error}"))),
    };

    let first_line = text.lines().next().unwrap_or_default().trim();
    let Ok(id @ 0..=MAX_ID) = first_line.parse::<i64>() else {
        let shown: String = first_line.chars().take(MAX_QUOTED_CHARS).collect();
        return Err(wrong(format!("the first line is {shown:?}, but must be this server's id, one of {ids}")));
    };
    if !servers.contains_key(&ServerId(id)) {
        return Err(wrong(format!(
            "the id is {id}, but there is no server.{id} line; the configured server ids are {ids}. If this server was \
             removed, it can't start with these files. To use it again, run `zebu member add HOST` on the host of a \
             member, and here `zebu data reset --discard DIR` and `zebu init DIR --join FILE --replace`. If it is new, or \
             the others still wait for it, list it and the members in zoo.cfg, without a dynamicConfigFile line"
        )));
    }
    Ok(ServerId(id))
}

/// A missing `myid` is often the first sign of missing data, which a new file would only hide.
fn why_missing(data_dir: &Path, ids: &str) -> String {
    let found = if data_dir.exists() { "the file does not exist" } else { "its directory does not exist" };
    format!(
        "{found}. If the disk of dataDir is not mounted, mount it. If the data was moved, or the path is mistyped, correct \
         dataDir. Only if this server is new, or its data is gone for good, set it up with `zebu member add` and `zebu \
         init --join`, or write its id (one of {ids}) into this file"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn myid_must_be_in_the_server_list() {
        let dir = tempfile::tempdir().expect("a folder");
        let servers =
            (1..=3).map(|i| (ServerId(i), ServerLine::parse(1, &format!("h{i}:1:2")).expect("valid"))).collect();
        let refusal = |what: &str| {
            let error = my_id(dir.path(), &servers).expect_err(what).to_string();
            assert!(error.contains("myid") && error.contains(what) && error.contains("1, 2, 3"), "{error}");
        };
        refusal("does not exist");
        for (content, what) in [
            (&b""[..], "\"\""),
            (b"two\n", "\"two\""),
            (b"-1", "\"-1\""),
            (b"256", "\"256\""),
            (b"\xff\xfe2", "must be this server's id"),
            (b"99999999999999999999", "must be this server's id"),
            (b"4\n", "no server.4 line"),
        ] {
            fs::write(dir.path().join("myid"), content).expect("written");
            refusal(what);
        }
        for content in ["2", "2\n", " 2 \nsecond line\n", "2\r\n", "\u{feff}2", "2\0\r\0\n\0"] {
            fs::write(dir.path().join("myid"), content).expect("written");
            assert_eq!(my_id(dir.path(), &servers).expect(content), ServerId(2));
        }
    }
}
