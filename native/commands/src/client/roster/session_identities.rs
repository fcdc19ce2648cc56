//! Remembers who the servers are that only tell it in a session. A session is a write, and the lab asks every second.

use crate::client::ClientOptions;
use crate::client::identity::Identity;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use zebu_client::client::HostPort;

/// After this time a server is asked again, since the members may have changed.
const MAX_AGE: Duration = Duration::from_secs(60);

/// The latest result at each client address, and its time. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct SessionIdentities(Arc<Mutex<BTreeMap<HostPort, Told>>>);

type Told = (Instant, Option<Identity>);

impl SessionIdentities {
    /// Who answers at this address. `None` if it doesn't tell.
    pub(super) async fn ask(&self, address: &HostPort, login: &ClientOptions, limit: Duration) -> Option<Identity> {
        if let Some((at, identity)) = self.0.lock().get(address)
            && at.elapsed() < MAX_AGE
        {
            return identity.clone();
        }

        let options = ClientOptions { to: ClientOptions::to(address, None).to, ..login.clone() };
        // The status already says why a server doesn't answer.
        let identity = Identity::at_client_port(address, options, limit).await.ok();
        self.0.lock().insert(address.clone(), (Instant::now(), identity.clone()));
        identity
    }

    /// For a server that doesn't serve. Another one may come up at its address.
    pub(super) fn forget(&self, address: &HostPort) {
        self.0.lock().remove(address);
    }
}
