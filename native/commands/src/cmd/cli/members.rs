//! `config` and `reconfig`: the members of the ensemble.

use super::failure::Failure;
use super::output::Output;
use super::parse::Parsed;
use super::session::{Session, odd};
use super::values::wrong;
use serde_json::json;
use zebu_protocol::config::{Ensemble, TextError};
use zebu_protocol::tree::path;
use zebu_protocol::wire::client::{Request, Response};
use zebu_protocol::wire::record::Stat;
use zebu_server::config_file::parse_properties;
use zebu_server::support::user_file::SizeLimit;

/// The change that a `reconfig` asks for. Each part is a list with commas.
pub(super) struct Change {
    joining: Option<String>,
    leaving: Option<String>,
    members: Option<String>,
}

impl Change {
    pub(super) fn of(parsed: &Parsed) -> Result<Change, Failure> {
        let value = |flag| parsed.has(flag).then(|| parsed.values(flag).collect::<Vec<_>>().join(","));
        let (joining, leaving, mut members) = (value("-add"), value("-remove"), value("-members"));
        let file = parsed.value("-file");
        let (whole, parts) = (members.is_some() || file.is_some(), joining.is_some() || leaving.is_some());
        if whole && parts {
            return Err(wrong("-file and -members can't be combined with -add or -remove"));
        }
        if members.is_some() && file.is_some() {
            return Err(wrong("-file and -members can't be combined"));
        }
        if !whole && !parts {
            return Err(wrong(format!("reconfig: no servers given; usage: {}", parsed.command.usage())));
        }
        if let Some(file) = file {
            members = Some(members_in(file)?);
        }
        Ok(Change { joining, leaving, members })
    }

    pub(super) fn is_whole_list(&self) -> bool {
        self.members.is_some()
    }

    /// The members after the change.
    pub(super) fn applied_to(&self, present: &Ensemble) -> Result<Ensemble, TextError> {
        match &self.members {
            Some(list) => Ensemble::parse(&list.replace(',', "\n")),
            None => present.changed(self.joining.as_deref(), self.leaving.as_deref()),
        }
    }
}

/// Replaces `-file` by `-members`. The file may be a pipe, which can be read only once.
pub(super) fn read_members_file(parsed: &mut Parsed) -> Result<(), Failure> {
    if parsed.has("-file")
        && let Some(members) = Change::of(parsed)?.members
    {
        parsed.replace_flag("-file", "-members", members);
    }
    Ok(())
}

impl Session {
    /// The text of `/zookeeper/config`.
    pub(super) async fn configuration(&self, watch: bool) -> Result<(String, Stat), Failure> {
        match self.ask_outside_chroot(path::CONFIG, Request::GetData { path: path::CONFIG.into(), watch }).await? {
            Response::Data(Some(data), stat) => Ok((String::from_utf8_lossy(&data).into_owned(), stat)),
            Response::Data(None, stat) => Ok(("null".into(), stat)),
            other => Err(odd(&other)),
        }
    }

    pub(super) async fn config(&self, parsed: &Parsed) -> Result<Output, Failure> {
        let (config, stat) = self.configuration(parsed.has("-w")).await?;
        let (version, clients) = client_addresses(&config);
        let short = format!("{version} {}", clients.join(","));
        let json = json!({ "config": config, "version": version, "clients": clients });
        let text = if parsed.has("-c") { short } else { config };
        Ok(Output::new(text, json).with_stat(&stat, parsed.has("-s")))
    }

    pub(super) async fn reconfig(&self, parsed: &Parsed) -> Result<Output, Failure> {
        let Change { joining, leaving, members } = Change::of(parsed)?;
        let config = match parsed.value("-v") {
            None => -1,
            Some(text) => i64::from_str_radix(text.trim_start_matches("0x"), 16)
                .map_err(|_| wrong(format!("invalid value \"{text}\" for -v: expected a hexadecimal version")))?,
        };
        match self.ask(path::CONFIG, Request::Reconfig { joining, leaving, members, config }).await? {
            Response::Data(data, stat) => {
                let config = String::from_utf8_lossy(&data.unwrap_or_default()).into_owned();
                let text = format!("Committed new configuration:\n{config}");
                Ok(Output::new(text, json!({ "config": config })).with_stat(&stat, parsed.has("-s")))
            }
            other => Err(odd(&other)),
        }
    }
}

/// The members, groups and weights in a `zoo.cfg` or a dynamic configuration file, separated by commas.
fn members_in(file: &str) -> Result<String, Failure> {
    let bytes = SizeLimit::SETTINGS.read(file).map_err(|error| Failure::Rule(format!("can't read {file}: {error}")))?;
    let mut entries = parse_properties(file.as_ref(), &bytes).map_err(|error| Failure::Rule(error.to_string()))?;
    entries.retain(|entry| ["server.", "group.", "weight."].iter().any(|kind| entry.key.starts_with(kind)));
    if entries.is_empty() {
        return Err(Failure::Rule(format!("{file} has no server.N line")));
    }
    Ok(entries.iter().map(|entry| format!("{}={}", entry.key, entry.value)).collect::<Vec<_>>().join(","))
}

/// The version of a configuration and the client addresses of its servers. A member has its client address after the
/// `;`; it may be only a port. Its address for TLS follows, and is only shown if there is no other.
fn client_addresses(config: &str) -> (String, Vec<String>) {
    let mut version = String::new();
    let mut clients = Vec::new();
    for (key, value) in config.lines().filter_map(|line| line.split_once('=')) {
        if key.trim() == "version" {
            version = value.trim().into();
        } else if key.starts_with("server.")
            && let Some(client) = value.trim().split(';').skip(1).find(|address| !address.is_empty())
        {
            clients.push(if client.contains(':') { client.into() } else { format!("0.0.0.0:{client}") });
        }
    }
    (version, clients)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_addresses_are_read_from_a_configuration() {
        for (config, version, clients) in [
            (
                "server.1=a:1:2:participant;c:2181\nserver.2=b:1:2:observer;2182\nversion=1f",
                "1f",
                vec!["c:2181", "0.0.0.0:2182"],
            ),
            ("server.1=a:1:2;a:2181;a:2281\nserver.2=b:1:2;;b:2281\nversion=2", "2", vec!["a:2181", "b:2281"]),
            ("server.1=a:1:2\nversion=0", "0", vec![]),
            ("null", "", vec![]),
        ] {
            assert_eq!(client_addresses(config), (version.into(), clients.into_iter().map(String::from).collect()));
        }
    }
}
