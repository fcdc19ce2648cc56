//! Single facts about a world, for those who look after every event. A whole view would take too long.

use crate::sim::World;
use crate::sim::command::ClientId;
use crate::sim::view::TranscriptEntry;
use zebu_protocol::id::{Epoch, ServerId};
use zebu_protocol::server::{Server, Unshared};

impl World {
    pub(crate) fn running_server(&self, id: ServerId) -> Option<&Server<Unshared>> {
        self.processes[self.index(id)?].server.as_ref()
    }

    /// The `currentEpoch` on a server's disk.
    pub(crate) fn stored_epoch(&self, id: ServerId) -> Option<Epoch> {
        Some(self.processes[self.index(id)?].disk.media.current)
    }

    /// A client's last requests with their responses, oldest first.
    pub(crate) fn transcript(&self, client: ClientId) -> impl Iterator<Item = &TranscriptEntry> {
        self.clients.get(&client).into_iter().flat_map(|actor| &actor.transcript).map(|exchange| &exchange.entry)
    }
}
