//! The clients that people create in the lab. Each has a real session with the demo's servers.

use super::error::ControlError;
use crate::client::{self, ClientOptions, Events, Handle, Incoming};
use crate::lab::collector::Collector;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use tokio::sync::mpsc;
use zebu_client::client::{Answer, ClientEvent, ConnectString, HostPort, RequestError, command_line};
use zebu_protocol::id::ServerId;
use zebu_protocol::wire::client::Request;
use zebu_server::support::task;
use zebu_stream::{ClientId, Item, ReportedClient, TranscriptLine};

/// One client for each letter.
const MAX_CLIENTS: u32 = 26;

const SESSION_TIMEOUT: Duration = Duration::from_secs(30);

/// The number of requests and events that are shown, and the most requests that wait.
const LINES: usize = 8;

/// A request as typed, and the server to send it to.
type Typed = (String, Request, Option<ServerId>);

/// All clients.
#[derive(Debug)]
pub struct Clients {
    servers: BTreeMap<ServerId, HostPort>,
    collector: Collector,
    /// `None` for a client that was killed.
    clients: BTreeMap<ClientId, Option<mpsc::Sender<Typed>>>,
}

impl Clients {
    /// No clients yet. `servers` has the client ports.
    pub fn new(servers: BTreeMap<ServerId, HostPort>, collector: Collector) -> Clients {
        Clients { servers, collector, clients: BTreeMap::new() }
    }

    /// Sends a request. A new client is started first.
    ///
    /// # Errors
    /// The line is no request, or the client can't take it.
    pub fn ask(&mut self, id: ClientId, line: String, via: Option<ServerId>) -> Result<(), ControlError> {
        let request = command_line::parse(&line)?;
        if id.0 >= MAX_CLIENTS {
            return Err(ControlError::TooManyClients(MAX_CLIENTS));
        }
        let client = self
            .clients
            .entry(id)
            .or_insert_with(|| Some(DemoClient::start(id, self.servers.clone(), self.collector.clone())));
        let client = client.as_ref().filter(|client| !client.is_closed()).ok_or(ControlError::ClientEnded(id))?;
        client.try_send((line, request, via)).map_err(|_| ControlError::TooManyRequests(id))
    }

    /// Ends a client without closing its session.
    ///
    /// # Errors
    /// There is no such client.
    pub fn kill(&mut self, id: ClientId) -> Result<(), ControlError> {
        self.clients.get_mut(&id).map(|client| *client = None).ok_or(ControlError::NoSuchClient(id))
    }
}

/// The task of one client. It sends one request at a time, like a shell.
struct DemoClient {
    handle: Handle,
    servers: BTreeMap<ServerId, HostPort>,
    collector: Collector,
    id: ClientId,
    transcript: VecDeque<TranscriptLine>,
    waiting: Option<String>,
    has_ended: bool,
}

impl DemoClient {
    fn start(id: ClientId, servers: BTreeMap<ServerId, HostPort>, collector: Collector) -> mpsc::Sender<Typed> {
        let to = ConnectString { hosts: servers.values().cloned().collect(), chroot: Default::default() };
        let options = ClientOptions {
            to,
            first: None,
            timeout: SESSION_TIMEOUT,
            read_only: false,
            credentials: Vec::new(),
            sasl: None,
            tls: None,
        };
        let (handle, events) = client::start(options);
        let (sender, requests) = mpsc::channel(LINES);
        let client =
            DemoClient { handle, servers, collector, id, transcript: VecDeque::new(), waiting: None, has_ended: false };
        task::spawn(client.run(requests, events));
        sender
    }

    async fn run(mut self, mut requests: mpsc::Receiver<Typed>, mut events: Events) {
        while !self.has_ended || self.waiting.is_some() {
            let mut items = Vec::new();
            tokio::select! {
                typed = requests.recv(), if self.waiting.is_none() => match typed {
                    Some((line, request, via)) => {
                        items.push(self.asked(line, via));
                        self.handle.submit(request);
                    }
                    None => self.has_ended = true,
                },
                incoming = events.recv() => match incoming {
                    Some(Incoming::Answer(answer)) => items.push(self.answered(answer)),
                    Some(Incoming::Event(ClientEvent::Watch { event, .. })) => {
                        self.add_line(command_line::event(&event), true);
                    }
                    Some(Incoming::Event(ClientEvent::Over(_))) => self.has_ended = true,
                    Some(Incoming::Event(_)) => {}
                    None => (self.has_ended, self.waiting) = (true, None),
                },
            }
            items.insert(0, Item::Client(Box::new(self.view())));
            self.collector.report(ServerId::NONE, items);
        }
    }

    fn asked(&mut self, line: String, via: Option<ServerId>) -> Item {
        if let Some(host) = via.and_then(|via| self.servers.get(&via)) {
            self.handle.move_to(host.clone());
        }
        self.add_line(line.clone(), false);
        self.waiting = Some(line.clone());
        Item::Asked { client: self.id, server: via.or(self.view().server), line }
    }

    fn answered(&mut self, answer: Answer) -> Item {
        let zxid = answer.as_ref().ok().map(|(zxid, _)| *zxid);
        let outcome = answer.map(|(_, response)| response).map_err(RequestError::code);
        let answer = command_line::answer(&outcome);
        if let Some(entry) = self.transcript.iter_mut().rfind(|entry| !entry.event) {
            (entry.answer, entry.failed) = (Some(answer.clone()), outcome.is_err());
        }
        let (line, error) = (self.waiting.take().unwrap_or_default(), outcome.err().map(|error| error.code()));
        Item::Answered { client: self.id, line, answer, error, zxid }
    }

    fn add_line(&mut self, line: String, event: bool) {
        if self.transcript.len() == LINES {
            self.transcript.pop_front();
        }
        self.transcript.push_back(TranscriptLine { line, answer: None, failed: false, event });
    }

    fn view(&self) -> ReportedClient {
        let status = self.handle.status();
        ReportedClient {
            id: self.id,
            server: self.servers.iter().find(|(_, host)| Some(*host) == status.host.as_ref()).map(|(id, _)| *id),
            connected: status.state.is_served() && !self.has_ended,
            session: status.session,
            ended: self.has_ended,
            paused: false,
            cut: false,
            recipe: None,
            waiting: self.waiting.clone(),
            transcript: self.transcript.iter().cloned().collect(),
        }
    }
}
