//! What was typed. It stays as it is, right or wrong, also in the address.

use super::examples;
use zebu_core::collections::{BTreeMap, BTreeSet};
use zebu_core::id::ServerId;
use zebu_core::sim::initial_state::StateField;
use zebu_core::sim::spec::{Protocol, Retry};

pub const PROTOCOLS: [Protocol; 3] = [Protocol::ZooKeeper, Protocol::RAFT, paxos(2)];
pub const MAX_PROPOSERS: u32 = 3;

pub const fn paxos(proposers: u32) -> Protocol {
    Protocol::Paxos { proposers, retry: Retry::BackOff }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Form {
    pub protocol: Protocol,
    pub servers: u32,
    /// Also the texts of fields that this protocol or this number of servers hides.
    pub typed: BTreeMap<(ServerId, ExamField), String>,
    /// Those that have crashed, and stay down.
    pub stopped: BTreeSet<ServerId>,
    /// The answer, or else the mistakes, were asked for.
    pub is_asked: bool,
    /// The part of a link that belongs to no field.
    pub unread: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ExamField {
    Disk(StateField),
    /// What a proposer wants to have chosen.
    Value,
}

/// What a teacher does with the form.
#[derive(Clone, Debug, PartialEq)]
pub enum FormEdit {
    Protocol(Protocol),
    Servers(u32),
    Type(ServerId, ExamField, String),
    ToggleStopped(ServerId),
    Example,
    Ask,
}

impl ExamField {
    pub const ALL: [ExamField; 6] = [
        ExamField::Disk(StateField::Log),
        ExamField::Disk(StateField::Epoch),
        ExamField::Disk(StateField::Promised),
        ExamField::Disk(StateField::Accepted),
        ExamField::Disk(StateField::Number),
        ExamField::Value,
    ];

    /// Its name in addresses and in the keys of texts.
    pub fn name(self) -> &'static str {
        match self {
            ExamField::Disk(field) => field.name(),
            ExamField::Value => "value",
        }
    }
}

impl Default for Form {
    fn default() -> Form {
        let (typed, stopped) = Default::default();
        Form { protocol: Protocol::ZooKeeper, servers: 3, typed, stopped, is_asked: false, unread: None }
    }
}

impl Form {
    pub fn ids(&self) -> impl Iterator<Item = ServerId> + use<> {
        (1..=self.servers.into()).map(ServerId)
    }

    /// `None` unless the protocol is Paxos.
    pub fn proposers(&self) -> Option<u32> {
        if let Protocol::Paxos { proposers, .. } = self.protocol { Some(proposers) } else { None }
    }

    pub fn fields(&self, server: ServerId) -> Vec<ExamField> {
        let own = StateField::of(self.protocol, server);
        own.iter()
            .copied()
            .map(ExamField::Disk)
            .chain(own.contains(&StateField::Number).then_some(ExamField::Value))
            .collect()
    }

    pub fn text(&self, server: ServerId, field: ExamField) -> &str {
        self.typed.get(&(server, field)).map_or("", String::as_str)
    }

    /// Whether an example would replace nothing.
    pub fn is_blank(&self) -> bool {
        !self.typed.keys().any(|(server, field)| self.fields(*server).contains(field))
    }

    pub fn change(&mut self, change: FormEdit) {
        (self.is_asked, self.unread) = (change == FormEdit::Ask, None);

        match change {
            FormEdit::Protocol(protocol) => self.choose_protocol(protocol),
            FormEdit::Servers(servers) => self.servers = servers,
            FormEdit::Type(server, field, text) if text.is_empty() => _ = self.typed.remove(&(server, field)),
            FormEdit::Type(server, field, text) => _ = self.typed.insert((server, field), text),
            FormEdit::ToggleStopped(server) if self.stopped.contains(&server) => _ = self.stopped.remove(&server),
            FormEdit::ToggleStopped(server) => _ = self.stopped.insert(server),
            FormEdit::Example => self.fill_in_example(),
            FormEdit::Ask => {}
        }
        self.keep_acceptors();
    }

    fn fill_in_example(&mut self) {
        let (protocol, rows, stopped): (_, &[&[&str]], _) = match self.protocol {
            Protocol::Raft { .. } => (self.protocol, &examples::RAFT, Some(7)),
            Protocol::Paxos { .. } => (paxos(2), &examples::PAXOS, None),
            _ => (self.protocol, &examples::ZOOKEEPER, Some(5)),
        };
        (self.protocol, self.servers) = (protocol, rows.len() as u32);
        self.stopped = stopped.map(ServerId).into_iter().collect();

        for (server, row) in self.ids().zip(rows) {
            let keys: Vec<(ServerId, ExamField)> =
                self.fields(server).into_iter().map(|field| (server, field)).collect();
            self.typed.extend(keys.into_iter().zip(row.iter().map(|text| (*text).to_owned())));
        }
    }

    /// Acceptors come after the proposers. Their texts move with them.
    fn choose_protocol(&mut self, protocol: Protocol) {
        let before = self.proposers();
        self.protocol = protocol;
        let Some((before, now)) = before.zip(self.proposers()) else { return };

        let shift = i64::from(now) - i64::from(before);
        let moved = |((server, field), text): ((ServerId, ExamField), String)| {
            let is_of_acceptor = matches!(field, ExamField::Disk(StateField::Promised | StateField::Accepted));
            ((if is_of_acceptor { ServerId(server.0 + shift) } else { server }, field), text)
        };
        self.typed = std::mem::take(&mut self.typed).into_iter().map(moved).collect();
        self.servers = (self.servers + now - before).min(crate::settings::SERVERS.1);
    }

    /// With fewer than three, Paxos has nothing to show.
    pub(crate) fn keep_acceptors(&mut self) {
        self.servers = self.servers.max(self.proposers().unwrap_or(0) + crate::settings::SERVERS.0);
    }
}
