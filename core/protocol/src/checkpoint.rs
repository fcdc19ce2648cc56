//! How a checkpoint stores a [`Config`]. A checkpoint is the whole state of a server, written with serde.
//!
//! The usual form of a `Config` is part of the simulator's digests and leaves out some fields. A replay needs them all.
//! Only the passwords in the rules of access stay out: connections check them, and no step of a server does.

use crate::config::Config;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub(crate) fn serialize<S: Serializer>(config: &Config, serializer: S) -> Result<S::Ok, S::Error> {
    (config, config.observer_wait, &config.access).serialize(serializer)
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Config, D::Error> {
    let (config, observer_wait, access) = Deserialize::deserialize(deserializer)?;
    Ok(Config { observer_wait, access, ..config })
}
