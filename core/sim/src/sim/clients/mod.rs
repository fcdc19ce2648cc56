//! The clients of a world: those of the user, of a sweep, and of a deployment's load.
//!
//! Clients send to servers only through the network. This part reads the servers' processes directly only to choose a
//! server, to check commands, and for the measurements of the load.

mod events;
pub(super) mod experience;
mod faults;
pub(super) mod load;
pub(super) mod measurements;
mod recipes;
mod reconfig;
mod requests;

use crate::sim::CommandError;
use crate::sim::actor::{Actor, Actors};
use crate::sim::clients::load::LoadClients;
use crate::sim::command::ClientId;
use crate::sim::context::Context;
use crate::sim::net::Net;
use crate::sim::process::Processes;
use crate::sim::queue::Due;
use crate::sim::view::Place;
use crate::sim::view::TranscriptEntry;
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::time::Duration;

#[derive(Clone, Default)]
pub(super) struct Clients {
    pub actors: Actors,
    load: Option<Box<LoadClients>>,
}

/// Drives one client during an event or a command. It does nothing if there is no such client.
pub(super) struct ClientDriver<'a> {
    cx: &'a mut Context,
    net: &'a mut Net,
    processes: &'a Processes,
    clients: &'a mut Clients,
    id: ClientId,
}

impl ClientDriver<'_> {
    fn actor(&self) -> Option<&Actor> {
        self.clients.actors.get(&self.id)
    }

    fn actor_mut(&mut self) -> Option<&mut Actor> {
        self.clients.actors.get_mut(&self.id)
    }

    fn place(&self) -> Place {
        Place::Client(self.id)
    }

    /// Closes the client's end of a connection. The server notices that.
    fn close(&mut self, conn: u64) {
        self.net.close(self.cx, conn, self.place(), false);
    }

    fn redial(&mut self, wait: Duration) {
        self.clients.redial(self.cx, self.id, wait);
    }
}

impl Clients {
    /// The driver of the client with this `id`.
    pub fn driver<'a>(
        &'a mut self,
        cx: &'a mut Context,
        net: &'a mut Net,
        processes: &'a Processes,
        id: ClientId,
    ) -> ClientDriver<'a> {
        ClientDriver { cx, net, processes, clients: self, id }
    }

    /// Whether a client's session has ended, or it doesn't exist.
    pub fn is_over(&self, client: ClientId) -> bool {
        self.actors.get(&client).is_none_or(Actor::is_over)
    }

    /// The number of a client's pending requests.
    pub fn open_requests(&self, client: ClientId) -> usize {
        self.actors.get(&client).map_or(0, |actor| actor.pending_requests.len() + actor.waiting.len())
    }

    /// The xids of the requests that working clients have sent, and still wait for.
    pub fn unanswered_requests(&self) -> Vec<(ClientId, i32)> {
        let working = self.actors.values().filter(|actor| !actor.dead && !actor.paused && !actor.cut);
        working.flat_map(|actor| actor.client.pending().map(|(xid, _)| (actor.id, xid))).collect()
    }

    /// Whether a client's last request succeeded; `None` while it is pending, or if there was none.
    pub fn last_answer(&self, client: ClientId) -> Option<bool> {
        let last = self.transcript(client).filter(|entry| entry.request().is_some()).last()?;
        last.response().map(|response| !response.has_failed())
    }

    /// A client's last requests with their responses, oldest first.
    pub fn transcript(&self, client: ClientId) -> impl Iterator<Item = &TranscriptEntry> {
        self.actors.get(&client).into_iter().flat_map(|actor| &actor.transcript).map(|exchange| &exchange.entry)
    }

    /// Removes a client whose session has ended.
    pub fn forget(&mut self, client: ClientId) {
        if self.is_over(client) {
            self.actors.remove(&client);
        }
    }

    /// A client whose session hasn't ended.
    pub fn living(&self, id: ClientId) -> Result<&Actor, CommandError> {
        match self.actors.get(&id) {
            None => Err(CommandError::NoSuchClient(id)),
            Some(actor) if actor.is_over() => Err(CommandError::ClientEnded(id)),
            Some(actor) => Ok(actor),
        }
    }

    /// Checks that a client can carry out commands.
    pub fn check_awake(&self, id: ClientId) -> Result<(), CommandError> {
        if self.living(id)?.paused { Err(CommandError::ClientPaused(id)) } else { Ok(()) }
    }

    /// Makes a client connect to its server after `wait`.
    fn redial(&mut self, cx: &mut Context, id: ClientId, wait: Duration) {
        let Some(actor) = self.actors.get_mut(&id) else { return };
        actor.attempt += 1;
        cx.queue.push(cx.now + wait, Due::ClientDial { client: id, attempt: actor.attempt });
    }
}
