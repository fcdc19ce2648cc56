//! What became of the clients during each outage.

use super::{Entry, Event, Incident, Journal, TOGETHER_MS};

/// Adds to each outage what its servers have done with their clients. `incidents` has the newest first.
pub(super) fn add(incidents: &mut [Incident], journals: &[&Journal]) {
    for journal in journals {
        for clients in &journal.held_clients {
            let mut outages = incidents.iter_mut().filter(|incident| incident.is_outage());
            let Some(outage) = outages.find(|outage| outage.from_ms <= clients.at_ms) else { continue };
            // A follower has its clients back a moment after the leader serves.
            if clients.at_ms > outage.until_ms().saturating_add(TOGETHER_MS) {
                continue;
            }

            let event = match clients.not_kept {
                Some(why) => Event::ClientsNotKept(clients.count, why),
                None => Event::ClientsKept(clients.count),
            };
            let place = outage.parts.partition_point(|part| part.at_ms <= clients.at_ms);
            outage.parts.insert(place, Entry::new(journal.witness.server, clients.at_ms, event));
        }
    }
}

impl Incident {
    /// How many clients have kept their connections through it. Each counts once, also if it had several elections.
    pub fn kept_clients(&self) -> usize {
        let mut by_server = std::collections::BTreeMap::new();
        for part in &self.parts {
            if let Event::ClientsKept(count) = part.event {
                by_server.insert(part.server, count);
            }
        }
        by_server.values().sum()
    }
}
