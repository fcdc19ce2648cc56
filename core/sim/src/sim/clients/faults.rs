//! Faults of clients: cut off, paused, killed.

use crate::sim::CommandError;
use crate::sim::clients::Clients;
use crate::sim::command::{ClientId, Command};
use crate::sim::context::Context;
use crate::sim::net::Net;
use crate::sim::process::Processes;
use crate::sim::view::Place;
use core::time::Duration;

impl Clients {
    pub fn check_client_fault(&self, command: &Command) -> Result<(), CommandError> {
        let refused = |refused: bool, why: CommandError| if refused { Err(why) } else { Ok(()) };
        match command {
            Command::CutClient { client: id } => refused(self.living(*id)?.cut, CommandError::ClientCut(*id)),
            Command::HealClient { client: id } => refused(!self.living(*id)?.cut, CommandError::ClientNotCut(*id)),
            Command::PauseClient { client: id } => refused(self.living(*id)?.paused, CommandError::ClientPaused(*id)),
            Command::ResumeClient { client: id } => {
                refused(!self.living(*id)?.paused, CommandError::ClientNotPaused(*id))
            }
            _ => Ok(()),
        }
    }

    /// Cuts a client off: it loses its connection and reaches no server. A paused client doesn't notice until it is
    /// resumed.
    pub fn cut(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes, id: ClientId) {
        let Some(actor) = self.actors.get_mut(&id) else { return };
        actor.cut = true;
        if actor.paused {
            if let Some(conn) = actor.conn {
                net.close(cx, conn, Place::Client(id), false);
            }
        } else {
            self.leave_server(cx, net, processes, id);
        }
    }

    pub fn heal(&mut self, cx: &mut Context, id: ClientId) {
        let Some(actor) = self.actors.get_mut(&id) else { return };
        if core::mem::take(&mut actor.cut) {
            self.redial(cx, id, Duration::ZERO);
        }
    }

    pub fn pause(&mut self, id: ClientId) {
        let Some(actor) = self.actors.get_mut(&id) else { return };
        actor.paused = true;
        actor.set_timer();
    }

    pub fn resume(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes, id: ClientId) {
        let Some(actor) = self.actors.get_mut(&id) else { return };
        actor.paused = false;
        actor.set_timer();
        let dialled = actor.dialled.take();
        let (gone, idle) = (actor.cut && actor.conn.is_some(), actor.conn.is_none());
        if gone {
            self.leave_server(cx, net, processes, id);
        } else if let Some((conn, up)) = dialled {
            self.on_dialled(cx, net, processes, id, conn, up);
        } else if idle {
            self.redial(cx, id, Duration::ZERO);
        }
        net.unstall(cx.now, None, Place::Client(id), &mut cx.queue);
    }

    /// Kills a client. It doesn't close its session.
    pub fn kill(&mut self, cx: &mut Context, net: &mut Net, id: ClientId) {
        let Some(actor) = self.actors.get_mut(&id) else { return };
        actor.dead = true;
        let conn = actor.conn.take();
        actor.set_timer();
        if let Some(conn) = conn {
            net.close(cx, conn, Place::Client(id), false);
        }
    }
}
