//! Single facts about a world, for those who look after every event. A whole view would take too long.

use crate::sim::World;
use crate::sim::command::ClientId;
use crate::sim::process::Processes;
use crate::sim::typed::view::TranscriptEntry;

impl World {
    pub(crate) fn processes(&self) -> &Processes {
        &self.processes
    }

    /// A client's last requests with their responses, oldest first.
    pub(crate) fn transcript(&self, client: ClientId) -> impl Iterator<Item = &TranscriptEntry> {
        self.clients.get(&client).into_iter().flat_map(|actor| &actor.transcript).map(|exchange| &exchange.entry)
    }
}
