//! What a server that joins with `--replace` takes over from the configuration that its host had.

use super::args::InitArgs;
use super::place::{Before, Place};
use crate::setup::join_file::JoinFile;
use crate::setup::names;
use std::collections::BTreeMap;
use zebu_config_file::members::PREFIXES;
use zebu_server::config_file::{ConfigText, Store};
use zebu_server::tls::inspect;

/// Clients and monitoring know the host by these, so they are not those of the member that wrote the join file.
const PORT_KEYS: [&str; 6] = [
    "clientPort",
    "clientPortAddress",
    "secureClientPort",
    "secureClientPortAddress",
    "admin.serverPort",
    "admin.serverAddress",
];

/// The settings of the old server.
#[derive(Default)]
pub struct Predecessor {
    settings: BTreeMap<String, String>,
    /// The names in its certificate.
    pub host_names: Vec<String>,
    /// Its key and certificate.
    pub key_store: Option<String>,
}

impl Predecessor {
    /// It is empty unless the operator replaces a member's configuration.
    pub fn of(args: &InitArgs, place: &Place) -> Predecessor {
        let (Some(_), Before::Unwanted, Some(old)) = (&args.join, place.before, &place.old_config) else {
            return Predecessor::default();
        };
        let entries = old.entries().map(|(key, value)| (key.to_string(), value.to_string()));
        // The old server may have had no certificate, or it is among the lost files.
        let store = Store::without_password(&place.dir.join(names::KEY_STORE));
        Predecessor {
            settings: entries.collect(),
            host_names: inspect::own_certificate(&store).map_or_default(|old| old.hosts),
            key_store: inspect::as_pem(&store, &store).ok().map(|old| old.key_store()),
        }
    }

    /// Whether it tells on which ports this host serves.
    pub fn has_ports(&self) -> bool {
        PORT_KEYS.iter().any(|key| self.settings.contains_key(*key))
    }

    /// Puts its ports into the new settings. It opens no kind of port that the ensemble doesn't have.
    pub fn keep_ports(&self, settings: &mut ConfigText) {
        for key in PORT_KEYS {
            if let Some(value) = self.settings.get(key)
                && (key.ends_with("Address") || settings.get(key).is_some())
            {
                settings.set(key, value);
            }
        }
    }

    /// A warning that names its other settings which the new server lacks. Their values may be secret.
    pub fn lost_settings(&self, new: &JoinFile) -> Option<String> {
        let files = new.file_entries();
        let is_expected = |key: &str| {
            ["dataDir", "dataLogDir", "dynamicConfigFile", "peerType"].contains(&key)
                // It belongs to the operator's login, which comes from the join file too.
                || key == "DigestAuthenticationProvider.superDigest"
                || PORT_KEYS.contains(&key)
                || PREFIXES.iter().any(|prefix| key.starts_with(prefix))
                || files.contains_key(key)
        };
        let lost =
            self.settings.iter().filter(|(key, value)| !is_expected(key) && new.settings.get(key) != Some(value));
        let keys: Vec<&str> = lost.map(|(key, _)| key.as_str()).collect();
        if keys.is_empty() {
            return None;
        }
        Some(format!(
            "the old zoo.cfg had other values than the join file for {}; set them again if you need them",
            keys.join(", ")
        ))
    }
}
