//! Replaces Kerberos in a build without the feature `kerberos`. Its settings are refused, so these types have no values.

use super::outcome::{KerberosError, LoginError, LoginStep};
use crate::config_file::KerberosCfg;

/// Would have the server's key.
pub enum Acceptor {}

impl Acceptor {
    pub fn load_or_restart(_: &KerberosCfg) -> Result<Acceptor, KerberosError> {
        Err(KerberosError::Disabled)
    }

    pub fn exchange(&self) -> Exchange {
        match *self {}
    }
}

/// Would be the login of one client.
pub enum Exchange {}

impl Exchange {
    pub fn respond(&mut self, _: &[u8]) -> Result<LoginStep, LoginError> {
        match *self {}
    }
}
