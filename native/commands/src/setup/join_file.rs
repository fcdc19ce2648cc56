//! A *join file* has all that a server needs to become a member: the settings of a present member, the files that
//! they name, the operator's login, the authority, and the list of members. It is as secret as these.

use super::java_properties::{self, ScriptProperty};
use super::{member_lists, names};
use base64ct::{Base64, Encoding as _};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use zebu_config_file::members::PREFIXES;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;
use zebu_server::config_file::{ConfigError, ConfigText, ServerLine, ZooCfg, jaas_path};
use zebu_server::support::files::{FileError, folder_of};
use zebu_server::support::user_file::SizeLimit;

/// The version of the format.
const VERSION: u32 = 1;

const JAAS_KEY: &str = "java.security.auth.login.config";

/// Files beside `zoo.cfg` that count although no key names them.
const UNNAMED_FILES: [&str; 4] = [names::OPERATOR_LOGIN, names::AUTHORITY_KEY, "java.env", "zookeeper-env.sh"];

/// Keys that limit a port to one address of a host.
const ADDRESS_KEYS: [&str; 4] =
    ["clientPortAddress", "secureClientPortAddress", "admin.serverAddress", "metricsProvider.httpHost"];

/// See the [module](self).
#[derive(Clone)]
pub struct JoinFile {
    /// The server that it is for. `None` if it is for all founders of a new ensemble.
    pub id: Option<ServerId>,
    /// Whether the ensemble has had no leader yet, so that there is no data to copy.
    pub is_new: bool,
    /// The `server.N` lines, with groups and weights. Empty for a standalone server.
    pub members: String,
    /// A `zoo.cfg` without members. Its keys name the files below without a directory.
    pub settings: ConfigText,
    /// The content of files, by their names.
    pub files: BTreeMap<String, Vec<u8>>,
}

/// Why there is no join file.
#[derive(Debug, thiserror::Error)]
pub enum JoinFileError {
    #[error("{0}; run this as root, or as the server's user")]
    Unreadable(#[from] FileError),
    #[error(transparent)]
    Config(Box<ConfigError>),
    #[error(
        "the new server would lack the Java property {name}, which {} sets; move it to SERVER_JVMFLAGS in the file \
         java.env beside zoo.cfg, and repeat the command",
        script.display()
    )]
    LostProperty { name: String, script: PathBuf },
    #[error("server {0} is not among the members")]
    NoMember(ServerId),
    #[error("it is empty; if it comes from a pipe, see the message of the command before it")]
    Empty,
    #[error("it is no join file, or only a part of one ({0}); get one with `zebu member add`")]
    Invalid(String),
    #[error("it was written by a newer version of Zebu; install the same version on this host")]
    Newer,
}

/// The file as JSON.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Stored {
    zebu_join_file: u32,
    id: Option<ServerId>,
    is_new: bool,
    members: String,
    settings: String,
    /// In Base64.
    files: BTreeMap<String, String>,
}

impl JoinFile {
    /// For the member `id`, with the present settings and secrets of the server that has the configuration `cfg`.
    ///
    /// # Errors
    /// One of its files can't be read, or one of its Java properties can't be passed on.
    pub fn for_member(cfg: &ZooCfg, members: &Ensemble, id: ServerId) -> Result<JoinFile, JoinFileError> {
        let newcomer = members.member(id).and_then(ServerLine::of).ok_or(JoinFileError::NoMember(id))?;
        let settings = ConfigText::new(&read(&cfg.file)?);
        let mut join =
            JoinFile { id: Some(id), is_new: false, members: members.lines(), settings, files: BTreeMap::new() };

        join.take_java_properties(cfg)?;
        join.remove_own_settings(cfg, &newcomer.host);
        join.make_member(cfg);
        join.take_named_files()?;
        for name in UNNAMED_FILES {
            let file = folder_of(&cfg.file).join(name);
            if file.exists() {
                join.files.insert(name.into(), read(&file)?);
            }
        }
        // The newcomer must not give the id of a removed server to another host either.
        for (version, file) in member_lists::beside(&cfg.file)? {
            join.files.insert(member_lists::name(version), read(&file)?);
        }
        Ok(join)
    }

    /// Makes settings of the Java properties whose scripts stay behind, such as Debian's file `environment`.
    fn take_java_properties(&mut self, cfg: &ZooCfg) -> Result<(), JoinFileError> {
        let properties = java_properties::in_effect(&cfg.file).map_err(|error| JoinFileError::Config(error.into()))?;
        for ScriptProperty { script, name, value, key } in properties {
            if UNNAMED_FILES.iter().any(|carried| script.ends_with(carried)) {
                continue;
            }
            let Some(key) = key else { return Err(JoinFileError::LostProperty { name, script: script.to_path_buf() }) };
            self.settings.set(&key, &value);
        }
        Ok(())
    }

    /// Removes or changes what is only true of the present member.
    fn remove_own_settings(&mut self, cfg: &ZooCfg, new_host: &str) {
        self.settings.remove_where(|key| {
            matches!(key, "dynamicConfigFile" | "peerType" | "dataLogDir")
                || PREFIXES.iter().any(|prefix| key.starts_with(prefix))
                || (key.contains("keyStore.") && !is_key_store(key))
        });

        // The member may have these in its `server.N` line.
        let secure_port = cfg.secure.as_ref().and_then(|secure| secure.port);
        for (key, port) in [("clientPort", cfg.client_port), ("secureClientPort", secure_port)] {
            if let Some(port) = port {
                self.settings.set(key, &port.to_string());
            }
        }

        for key in ADDRESS_KEYS {
            if self.settings.get(key).is_some_and(|address| !is_valid_on_every_host(address)) {
                self.settings.set(key, new_host);
            }
        }
    }

    /// Adds the keys that a standalone server may lack.
    fn make_member(&mut self, cfg: &ZooCfg) {
        if cfg.standalone {
            self.settings.set("reconfigEnabled", "true");
            self.settings.set("standaloneEnabled", "false");
            self.settings.set("initLimit", &cfg.timeouts.init_limit.to_string());
            self.settings.set("syncLimit", &cfg.timeouts.sync_limit.to_string());
        }
    }

    /// Reads the files that the settings name. A private key stays on its host.
    fn take_named_files(&mut self) -> Result<(), FileError> {
        let mut taken: BTreeMap<PathBuf, String> = BTreeMap::new();
        for (key, value) in self.file_entries() {
            if is_key_store(&key) {
                self.settings.set(&key, names::KEY_STORE);
                continue;
            }

            let path = if key == JAAS_KEY { jaas_path(&value) } else { value.into() };
            let name = taken.get(&path).cloned().unwrap_or_else(|| self.free_name(&key, &path));
            self.files.insert(name.clone(), read(&path)?);
            self.settings.set(&key, &name);
            taken.insert(path, name);
        }
        Ok(())
    }

    /// The file's own name if that is free, and otherwise that of its key.
    fn free_name(&self, key: &str, path: &Path) -> String {
        match path.file_name().and_then(|name| name.to_str()) {
            Some(name) if is_allowed_name(name) && !self.files.contains_key(name) => name.into(),
            _ => key.into(),
        }
    }

    /// The keys that name a file, with their values.
    pub fn file_entries(&self) -> BTreeMap<String, String> {
        let names_file = |key: &str| {
            key.ends_with(".location")
                || key.ends_with(".passwordPath")
                || [JAAS_KEY, "sessionSecretFile"].contains(&key)
        };
        let entries = self.settings.entries().filter(|(key, value)| names_file(key) && !value.is_empty());
        entries.map(|(key, value)| (key.into(), value.into())).collect()
    }

    /// Whether a server with these settings needs a certificate.
    pub fn has_tls(&self) -> bool {
        self.settings.entries().any(|(key, _)| is_key_store(key))
    }

    /// The content of the file.
    pub fn text(&self) -> String {
        let stored = Stored {
            zebu_join_file: VERSION,
            id: self.id,
            is_new: self.is_new,
            members: self.members.clone(),
            settings: String::from_utf8_lossy(&self.settings.to_bytes()).into_owned(),
            files: self.files.iter().map(|(name, content)| (name.clone(), Base64::encode_string(content))).collect(),
        };
        format!("{:#}\n", json!(stored))
    }

    /// Reads the content of a file.
    ///
    /// # Errors
    /// It is no complete join file.
    pub fn parse(text: &str) -> Result<JoinFile, JoinFileError> {
        if text.trim().is_empty() {
            return Err(JoinFileError::Empty);
        }
        // The library's own message may quote a secret.
        let invalid =
            |error: serde_json::Error| JoinFileError::Invalid(format!("see its line {}", error.line().max(1)));
        let value: serde_json::Value = serde_json::from_str(text).map_err(invalid)?;
        if value["zebuJoinFile"].as_u64().is_some_and(|version| version > VERSION.into()) {
            return Err(JoinFileError::Newer);
        }
        let stored: Stored = serde_json::from_value(value).map_err(invalid)?;

        let mut files = BTreeMap::new();
        for (name, content) in stored.files {
            match Base64::decode_vec(&content) {
                Ok(content) if is_allowed_name(&name) || member_lists::is_name(&name) => files.insert(name, content),
                _ => return Err(JoinFileError::Invalid(format!("see its file {name:?}"))),
            };
        }
        let settings = ConfigText::new(stored.settings.as_bytes());
        Ok(JoinFile { id: stored.id, is_new: stored.is_new, members: stored.members, settings, files })
    }
}

fn read(file: &Path) -> Result<Vec<u8>, FileError> {
    SizeLimit::CERTIFICATES.read(file).map_err(FileError::new("can't read", file))
}

fn is_key_store(key: &str) -> bool {
    key.ends_with("keyStore.location")
}

fn is_valid_on_every_host(address: &str) -> bool {
    let ip = address.trim_matches(['[', ']']).parse::<IpAddr>();
    address == "localhost" || ip.is_ok_and(|ip| ip.is_loopback() || ip.is_unspecified())
}

/// Whether a join file may carry a file of this name. The name must have no directory, and must not be that of a file
/// which each server makes for itself.
fn is_allowed_name(name: &str) -> bool {
    let is_plain = name.chars().all(|c| c.is_alphanumeric() || "._-".contains(c));
    let is_reserved = name.starts_with(names::CONFIG) || [names::KEY_STORE, names::JOIN_FILE, "data"].contains(&name);
    is_plain && !name.is_empty() && !name.starts_with('.') && !is_reserved
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    fn of_hand_made_member(dir: &Path) -> JoinFile {
        let secret = "0123456789abcdef".repeat(2);
        fs::write(dir.join("myid"), "1").expect("written");
        fs::write(dir.join("my secret"), &secret).expect("written");
        fs::write(dir.join("java.env"), "").expect("written");
        let mut text = ConfigText::new(
            b"\xef\xbb\xbf# Mine.\r\ninitLimit=9\r\nsyncLimit=4\r\nzookeeper.snapCount=77\r\nclientPortAddress=10.0.0.1\r\n\
              admin.serverAddress=127.0.0.1\r\npeerType=participant\r\nserver.1=zk1:1:2;2185\r\nserver.2=zk2:1:2;2185\r\n",
        );
        for (key, name) in [("dataDir", ""), ("dataLogDir", "log"), ("sessionSecretFile", "my secret")] {
            text.set(key, &dir.join(name).to_string_lossy());
        }
        fs::write(dir.join("zoo.cfg"), text.to_bytes()).expect("written");

        let cfg = ZooCfg::load(&dir.join("zoo.cfg")).expect("valid");
        JoinFile::for_member(&cfg, &cfg.ensemble, ServerId(2)).expect("readable")
    }

    #[test]
    fn it_has_the_shared_settings_and_their_files() {
        let dir = tempfile::tempdir().expect("a directory");
        let join = JoinFile::parse(&of_hand_made_member(dir.path()).text()).expect("valid");

        for (key, value) in [
            ("snapCount", Some("77")),
            ("clientPort", Some("2185")),
            ("clientPortAddress", Some("zk2")),
            ("admin.serverAddress", Some("127.0.0.1")),
            ("sessionSecretFile", Some("sessionSecretFile")),
            ("dataLogDir", None),
            ("peerType", None),
            ("server.1", None),
        ] {
            assert_eq!(join.settings.get(key), value, "{key}");
        }
        assert_eq!(join.files.keys().collect::<Vec<_>>(), ["java.env", "sessionSecretFile"]);
        assert_eq!((join.id, join.members.lines().count()), (Some(ServerId(2)), 2));
    }

    #[test]
    fn a_part_of_a_file_or_a_name_with_a_directory_is_refused() {
        let dir = tempfile::tempdir().expect("a directory");
        let text = of_hand_made_member(dir.path()).text();

        for length in 0..text.trim_end().len() {
            assert!(JoinFile::parse(&text[..length]).is_err(), "{length}");
        }
        for name in ["../java.env", "/java.env", "zoo.cfg", ".."] {
            assert!(JoinFile::parse(&text.replace("java.env", name)).is_err(), "{name}");
        }
        let newer = text.replace("\"zebuJoinFile\": 1", "\"zebuJoinFile\": 2");
        assert!(matches!(JoinFile::parse(&newer), Err(JoinFileError::Newer)));
    }
}
