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

/// The entries that the TLS address in this server's own line stands for.
///
/// # Errors
/// `secureClientPort` is another port.
pub fn secure_entries(keys: &mut Keys<'_>, own: Option<&ServerLine>) -> Result<Vec<Entry>, ConfigError> {
    let Some((host, own_port)) = own.and_then(|own| own.secure.as_ref()) else { return Ok(Vec::new()) };
    if let Some(entry) =
        keys.find("secureClientPort").filter(|entry| entry.value != "0" && port(&entry.value) != Some(*own_port))
    {
        return Err(keys.wrong(entry, format_args!("{own_port}, as in the server.N line of this server")));
    }
    let entry = |key: &str, value| Entry { line: 0, key: key.into(), value };
    let host = host.as_deref().and_then(one_host).map(|host| entry("secureClientPortAddress", host));
    Ok(host.into_iter().chain([entry("secureClientPort", own_port.to_string())]).collect())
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
                let best = servers.iter().min_by_key(|(_, line)| line.client.as_ref().map(|c| c.1) != wanted);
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
    let ids: Vec<String> = servers.keys().map(ToString::to_string).collect();
    let ids = ids.join(", ");
    let wrong = |what: String| ConfigError::MyId { file: file.clone(), what };
    let text = text::read(&file).map_err(|e| {
        wrong(match e.kind() {
            std::io::ErrorKind::NotFound => {
                format!("the file does not exist; create it and write this server's id into it (one of {ids})")
            }
            _ => format!("can't read the file: {e}"),
        })
    })?;
    let first = text.lines().next().unwrap_or_default().trim();
    let id = first.parse::<i64>().ok().filter(|id| (0..=MAX_ID).contains(id)).ok_or_else(|| {
        let shown: String = first.chars().take(40).collect();
        wrong(format!("the first line is {shown:?}, but must be this server's id, one of {ids}"))
    })?;
    if !servers.contains_key(&ServerId(id)) {
        return Err(wrong(format!(
            "the id is {id}, but there is no server.{id} line; the configured server ids are {ids}. If this server is \
             new, or was just removed and the others still wait for it, list it and the members in zoo.cfg, without a \
             dynamicConfigFile line"
        )));
    }
    Ok(ServerId(id))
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
