//! Somebody who tries things out in free mode, without a plan.

use crate::forms::client_menu::{self, LockOffer};
use crate::history::preparation::{PRICE, WORKERS};
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::rng::Rng;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::{DisplayState, ServerView, WorldView};

const CLIENTS: u64 = 4;

pub(super) struct Person {
    pub dice: Rng,
    /// Each value is written once, so it tells whose write it is.
    pub authors: BTreeMap<String, ClientId>,
}

impl Person {
    pub fn new(seed: u64) -> Person {
        Person { dice: Rng::new(seed).fork(1), authors: BTreeMap::new() }
    }

    /// The next thing to do. The simulation may refuse it.
    pub fn command(&mut self, view: &WorldView) -> Command {
        loop {
            let command = match self.dice.below(20) {
                0..=4 => self.fault(view),
                5..=8 => self.repair(view),
                _ => self.use_client(view),
            };
            if let Some(command) = command {
                return command;
            }
        }
    }

    fn fault(&mut self, view: &WorldView) -> Option<Command> {
        let server = self.victim(view)?;
        let other = self.server(view, |other| other.id != server)?;
        Some(match self.dice.below(10) {
            0..=3 => Command::Kill { server },
            4 => Command::Pause { server },
            5 => Command::Cut { from: server, to: other, both: true },
            6 => Command::Cut { from: server, to: other, both: self.dice.below(2) == 0 },
            _ => self.partition(view, server),
        })
    }

    /// People like to hit the leader.
    fn victim(&mut self, view: &WorldView) -> Option<ServerId> {
        if self.dice.below(2) == 0 {
            return self.server(view, |server| server.state == DisplayState::Leading);
        }
        self.server(view, |server| server.state != DisplayState::Down)
    }

    fn partition(&mut self, view: &WorldView, victim: ServerId) -> Command {
        let ids = view.servers.iter().map(|server| server.id);
        let (near, far) = ids.partition(|id| *id == victim || self.dice.below(4) == 0);
        Command::Partition { groups: vec![near, far] }
    }

    fn repair(&mut self, view: &WorldView) -> Option<Command> {
        let all = repairs(view);
        let command = self.dice.pick(&all)?.clone();
        if command == Command::HealAll && self.dice.below(4) == 0 {
            let link = self.dice.pick(&view.links)?;
            return Some(Command::Heal { from: link.from, to: link.to, both: true });
        }
        Some(command)
    }

    fn use_client(&mut self, view: &WorldView) -> Option<Command> {
        let client = ClientId(u32::try_from(self.dice.below(CLIENTS)).unwrap());
        let home = self.server(view, |server| server.state != DisplayState::Down)?;
        let Some(known) = view.clients.iter().find(|known| known.id == client) else {
            return Some(Command::Connect { client, server: home });
        };
        if known.ended {
            return client_menu::restart(view, known, Some(home));
        }

        let line = match self.dice.below(16) {
            0 => return Some(Command::KillClient { client }),
            1 => return Some(use_lock(client, LockOffer::of(view, Some(known))?)),
            2 | 3 => client_menu::watch(view, PRICE).ok()?,
            4 => client_menu::watch(view, WORKERS).ok()?,
            5 | 6 => format!("{} {}", client_menu::ephemeral(view, client, None), self.value(client)),
            7 => format!("create {PRICE} {}", self.value(client)),
            8 => format!("create -s /n {}", self.value(client)),
            _ => format!("set {PRICE} {}", self.value(client)),
        };
        Some(Command::Ask { client, line, via: None })
    }

    fn value(&mut self, author: ClientId) -> String {
        let value = format!("v{}", 100 + self.authors.len());
        self.authors.insert(value.clone(), author);
        value
    }

    fn server(&mut self, view: &WorldView, fits: impl Fn(&ServerView) -> bool) -> Option<ServerId> {
        let ids: Vec<ServerId> = view.servers.iter().filter(|server| fits(server)).map(|server| server.id).collect();
        self.dice.pick(&ids).copied()
    }
}

fn use_lock(client: ClientId, offer: LockOffer) -> Command {
    match offer {
        LockOffer::Take(line) => Command::RunRecipe { client, line },
        LockOffer::Release | LockOffer::StopWaiting => Command::ControlRecipe { client, line: "stop".into() },
    }
}

/// The commands that end all faults of servers and links.
pub(super) fn repairs(view: &WorldView) -> Vec<Command> {
    let mut commands = Vec::new();
    if !view.links.is_empty() {
        commands.push(Command::HealAll);
    }
    for server in &view.servers {
        if server.state == DisplayState::Down {
            commands.push(Command::Restart { server: server.id });
        } else if server.paused {
            commands.push(Command::Resume { server: server.id });
        }
    }
    commands
}
