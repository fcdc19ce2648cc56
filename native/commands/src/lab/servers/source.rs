//! Finds out what answers at an address. If it has an event stream, reads it and converts its times to this machine's
//! clock.

use super::access::ANSWER_TIMEOUT;
use super::given::{GivenAddress, PortKind};
use super::remote::{Port, Remote};
use super::{LabAccess, Servers};
use crate::client::admin::AdminError;
use crate::client::identity::Identity;
use crate::client::server_status::{ServerStatus, StatusError};
use crate::client::time_limit::timeout;
use crate::client::{self, http};
use crate::lab::collector::{Collector, DELAY};
use axum::body::{Body, Bytes};
use axum::http::{Request, StatusCode, Version, header};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;
use zebu_client::client::{ConnectError, HostPort};
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;
use zebu_stream::{Annex, Decoder, ExtendedStep, FormatError, Item, Observation, Record, ServerStep, Unread, VERSION};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The time between two attempts at an address: while nothing answers there, and after any other failure.
const RETRY_WHILE_DOWN: Duration = Duration::from_millis(100);
const RETRY: Duration = Duration::from_secs(2);

/// After this time without a step, a server is shown as silent.
const SILENCE: Duration = Duration::from_secs(3);

/// After this time without a step, a new connection is tried. The server's machine may have been restarted.
const DEAD: Duration = Duration::from_secs(30);

/// After this time, an AdminServer that has no stream and doesn't tell who it is gets asked again.
const ASK_AGAIN: Duration = Duration::from_secs(60);

/// Why there is no stream.
#[derive(Debug, thiserror::Error)]
pub(super) enum SourceError {
    #[error("{0} (the lab needs a running server, at its AdminServer port or its client port)")]
    Connect(ConnectError),
    #[error("no response; the server may be paused or unreachable")]
    Silent,
    #[error("the connection was lost: {0}")]
    Io(#[from] axum::Error),
    #[error("can't create the HTTP request: {0}; check --command-url")]
    Request(#[from] axum::http::Error),
    #[error("the server closed the event stream")]
    Closed,
    #[error(
        "this is neither an AdminServer nor a client port that answers. If the port uses TLS, add --ca (and --cert if \
         it requires a client certificate), or give -s the server's zoo.cfg"
    )]
    NotHttp,
    #[error(
        "this AdminServer has no event stream, and tells no status. If the server sets admin.commandURL, pass that path \
         to --command-url"
    )]
    NotFound,
    #[error("the user gave another address of this server")]
    Replaced,
    #[error(
        "access denied ({0}); give -s the server's zoo.cfg as its operator, or use `zebu lab --auth-file` with a user \
         that has all permissions on /"
    )]
    Denied(String),
    #[error(
        "this server is ignored, because {1} has the same server id ({0}); list each server only once, and don't mix \
         ensembles"
    )]
    SameId(ServerId, HostPort),
    #[error("{0}")]
    Refused(String),
    #[error(transparent)]
    Format(#[from] FormatError),
}

/// An address.
pub(super) struct Source {
    pub servers: Servers,
    pub address: HostPort,
    /// The server that is expected there, if the user didn't give the address.
    pub guess: Option<Arc<Remote>>,
}

/// What is known about the server.
#[derive(Default)]
struct Known {
    running: Option<Arc<Remote>>,
    is_silent: bool,
    /// It has told its id, so its sampler says from now on whether it is down.
    is_identified: bool,
    members: Option<String>,
    /// When it has answered that it has no event stream, if that was its last answer.
    not_found_at: Option<std::time::Instant>,
}

impl Source {
    /// Passes the server's steps to the collector forever, and reconnects when necessary. Ends if the address is a client
    /// port.
    pub async fn follow(self) {
        // A client port would count a request in HTTP as the fault of a client on this host.
        if self.is_untried() && self.find_kind().await == PortKind::Client {
            return self.warn(None);
        }

        let mut known = Known { is_identified: self.guess.is_some(), ..Known::default() };
        loop {
            let Err(error) =
                if self.lacks_stream(&known) { Err(SourceError::NotFound) } else { self.read(&mut known).await };
            if !matches!(error, SourceError::Silent | SourceError::Replaced) {
                self.end_stream(&mut known);
            }

            let is_down = matches!(
                error,
                SourceError::Connect(_) | SourceError::Silent | SourceError::Io(_) | SourceError::Closed
            );
            let problem = match error {
                SourceError::Replaced => return self.warn(None),
                // A tunnel accepts connections before its server is there.
                SourceError::NotHttp
                    if !known.is_identified && self.try_word(&self.address).await == PortKind::Client =>
                {
                    self.set_kind(PortKind::Client);
                    return self.warn(None);
                }
                SourceError::NotFound | SourceError::Denied(_) | SourceError::Refused(_) => {
                    self.take_without_stream(&mut known, error).await
                }
                // Health shows it.
                SourceError::NotHttp if known.is_identified => None,
                _ if is_down && (known.is_identified || self.servers.access.is_in_demo || self.is_shown()) => None,
                _ => Some(error),
            };
            self.warn(problem.map(|problem| problem.to_string()));
            sleep(if is_down { RETRY_WHILE_DOWN } else { RETRY }).await;
        }
    }

    /// Whether asking for the stream again would only put a warning into the log of Apache's server.
    fn lacks_stream(&self, known: &Known) -> bool {
        let Some(refused) = known.not_found_at else { return false };
        let is_here = |remote: &Arc<Remote>| remote.admin().is_some_and(|admin| admin.address == self.address);

        match self.servers.remotes().into_iter().find(is_here) {
            Some(remote) => remote.is_apache(),
            None => self.guess.is_none() && refused.elapsed() < ASK_AGAIN,
        }
    }

    fn collector(&self) -> &Collector {
        &self.servers.collector
    }

    fn warn(&self, problem: Option<String>) {
        self.servers.warn(&self.address, problem);
    }

    /// Whether Health has a card for this address. While no server has answered, all addresses may be wrong.
    fn is_shown(&self) -> bool {
        let roster = self.servers.roster();
        // There is no roster yet.
        if roster.given.is_empty() {
            return true;
        }
        if roster.ensemble.is_some() {
            return roster.given.iter().any(|given| given.address == self.address && given.id.is_some());
        }
        self.servers.state.lock().given.addresses.iter().any(|given| given.kind.is_server())
    }

    fn is_untried(&self) -> bool {
        let state = self.servers.state.lock();
        state.given.addresses.iter().any(|given| given.address == self.address && given.kind == PortKind::Untried)
    }

    /// Waits until something answers.
    async fn find_kind(&self) -> PortKind {
        loop {
            let (kind, fallback) = tokio::join!(self.try_word(&self.address), self.answering_fallback());
            if let (PortKind::Silent(_), Some(client)) = (&kind, fallback) {
                self.replace_with(client);
                return PortKind::Client;
            }
            self.set_kind(kind.clone());
            let PortKind::Silent(error) = kind else { return kind };

            let problem = match error {
                StatusError::Connect(error) => SourceError::Connect(error),
                _ => SourceError::Silent,
            };
            self.warn(if self.is_shown() { None } else { Some(problem.to_string()) });
            sleep(RETRY_WHILE_DOWN).await;
        }
    }

    async fn answering_fallback(&self) -> Option<HostPort> {
        let given = self.servers.state.lock().given.addresses.iter().find(|one| one.address == self.address).cloned();
        let client = given?.fallback?;
        if self.try_word(&client).await == PortKind::Client { Some(client) } else { None }
    }

    /// The server may only have opened its client port first, so its AdminServer is still sought.
    fn replace_with(&self, client: HostPort) {
        let mut state = self.servers.state.lock();
        state.admin_ports.insert(self.address.port);
        state.given.addresses.retain(|given| given.address != self.address && given.address != client);
        state.given.addresses.push(GivenAddress { kind: PortKind::Client, ..GivenAddress::new(client) });
        self.servers.updates.wake.notify_one();
    }

    async fn try_word(&self, address: &HostPort) -> PortKind {
        let tls = self.servers.access.tls.clone();
        match ServerStatus::ask_any_port(address.clone(), tls, ANSWER_TIMEOUT).await {
            Ok(_) => PortKind::Client,
            Err(error) if error.is_answer() => PortKind::Client,
            Err(error) if error.is_mistake() || error == StatusError::NoAnswer => PortKind::Other,
            // An AdminServer may close the connection before it has read all.
            Err(StatusError::Connect(ConnectError::Broken(_))) if accepts_connections(address).await => PortKind::Other,
            Err(error) => PortKind::Silent(error),
        }
    }

    /// Tells the next roster how to ask a given address.
    fn set_kind(&self, kind: PortKind) {
        for given in &mut self.servers.state.lock().given.addresses {
            if given.address == self.address && given.kind != kind {
                given.kind = kind.clone();
                self.servers.updates.wake.notify_one();
            }
        }
    }

    fn end_stream(&self, known: &mut Known) {
        let Some(remote) = known.running.take() else { return };
        known.is_silent = false;
        remote.set_streaming(false);

        // The other servers may have noticed it a little earlier. Whether it is down, the next sample will tell.
        let step = ServerStep { at: self.collector().now() - DELAY / 2, server: remote.id, items: vec![Item::Stopped] };
        let unknown =
            (!self.servers.access.is_in_demo).then_some(Annex::Observation(Observation::Unread(Unread::NoAnswer)));
        self.collector().add(step.with(None).annexed(unknown));
    }

    /// An AdminServer that gives no stream can still be sampled. Returns the problem that is left.
    async fn take_without_stream(&self, known: &mut Known, error: SourceError) -> Option<SourceError> {
        let is_apache = matches!(error, SourceError::NotFound);
        self.set_kind(if is_apache { PortKind::ApacheAdmin } else { PortKind::ZebuAdmin });

        if !known.is_identified {
            let admin = self.servers.access.anonymous(&self.address);
            match Identity::at_admin_port(&admin, ANSWER_TIMEOUT).await {
                Ok(identity) => {
                    if let Err(problem) = self.claim(identity.id) {
                        return Some(problem);
                    }
                    known.is_identified = true;
                }
                // Health shows it.
                Err(AdminError::NotServing(_)) => {}
                Err(_) => return Some(error),
            }
        }
        if is_apache { None } else { Some(error) }
    }

    /// Takes note that this is the AdminServer of the server with this id.
    fn claim(&self, id: ServerId) -> Result<Arc<Remote>, SourceError> {
        if let Some(expected) = &self.guess {
            let is_in_use = expected.admin().is_some_and(|admin| admin.address == self.address);
            return if is_in_use && expected.id == id { Ok(expected.clone()) } else { Err(SourceError::Replaced) };
        }

        let remote =
            self.servers.remote(id).ok_or_else(|| SourceError::Refused("there are too many servers".into()))?;
        let (mut state, mut facts) = (self.servers.state.lock(), remote.facts.lock());
        if let Some(other) = facts.admin.as_ref().filter(|other| other.is_given && other.address != self.address) {
            return Err(SourceError::SameId(id, other.address.clone()));
        }

        state.admin_ports.insert(self.address.port);
        facts.admin = Some(Port { address: self.address.clone(), is_given: true });
        if let Some(given) = state.given.addresses.iter().find(|given| given.address == self.address)
            && let Some(client) = &given.client
        {
            facts.client = Some(Port { address: client.clone(), is_given: true });
        }
        remote.wake.notify_one();
        Ok(remote.clone())
    }

    async fn read(&self, known: &mut Known) -> Result<std::convert::Infallible, SourceError> {
        let opened = timeout(CONNECT_TIMEOUT, self.open()).await.unwrap_or(Err(SourceError::Silent));
        known.not_found_at = matches!(opened, Err(SourceError::NotFound)).then(std::time::Instant::now);
        let mut stream = opened?;
        self.set_kind(PortKind::ZebuAdmin);

        if let Some(remote) = &known.running {
            self.collector().report(remote.id, vec![Item::Gap]);
        }
        let is_local = self.address.host == "localhost"
            || self.address.host.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_loopback());
        let (mut decoder, mut offset) = (Decoder::default(), ClockOffset { is_local, least: None });
        loop {
            decoder.push(&receive(&mut stream, self.collector(), known).await?);
            let now = self.collector().now();
            while let Some((record, _)) = decoder.next_record()? {
                let Record::Step(step) = record else { continue };
                let at = offset.convert(step.at, now);
                self.pass_on(decoder.extend(step).moved_to(at), known)?;
            }
            let differs = decoder.other_version().or((decoder.skipped() > 0).then_some(VERSION));
            self.warn(differs.map(|version| {
                format!(
                    "the event stream is from another version of Zebu (format {version}); some events may be missing"
                )
            }));
        }
    }

    fn pass_on(&self, mut step: ExtendedStep, known: &mut Known) -> Result<(), SourceError> {
        if known.running.is_none() || self.guess.is_some() {
            let remote = self.claim(step.server)?;
            remote.set_streaming(true);
            (known.running, known.is_identified) = (Some(remote), true);
        }
        if std::mem::take(&mut known.is_silent) {
            step.step.items.insert(0, Item::Silent(false));
        }

        let members = step.settings.as_ref().and_then(|settings| settings.members.as_ref());
        if let Some(members) = members.filter(|members| Some(*members) != known.members.as_ref()) {
            known.members = Some(members.clone());
            Ensemble::parse(members).into_iter().for_each(|members| self.servers.learn(members));
        }
        self.collector().add(step);
        Ok(())
    }

    /// Requests the event stream.
    async fn open(&self) -> Result<Body, SourceError> {
        let (address, LabAccess { command_url, authorization, filter, admin_tls, is_in_demo, .. }) =
            (&self.address, &*self.servers.access);
        // With HTTP/1.0 the server needn't divide the stream into chunks.
        let request = Request::get(format!("{}/events?{}", command_url.trim_end_matches('/'), filter.to_query()))
            .version(Version::HTTP_10)
            .header(header::HOST, address.to_string())
            .header(header::AUTHORIZATION, authorization)
            .body(Body::empty())?;

        let stream = client::dial(address.clone(), admin_tls.clone()).await.map_err(SourceError::Connect)?;
        let Ok(response) = http::send(stream, request).await else {
            return Err(if *is_in_demo { SourceError::Closed } else { SourceError::NotHttp });
        };

        let content_type = response.headers().get(header::CONTENT_TYPE);
        let is_stream = content_type.is_some_and(|value| value.as_bytes().starts_with(b"application/octet-stream"));
        match response.status() {
            StatusCode::OK if is_stream => Ok(response.into_body()),
            // Apache 3.8 answers unknown commands with 200.
            StatusCode::OK | StatusCode::NOT_FOUND => Err(SourceError::NotFound),
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                Err(SourceError::Denied(http::error_of(response).await.error))
            }
            _ => Err(SourceError::Refused(http::error_of(response).await.error)),
        }
    }
}

async fn accepts_connections(address: &HostPort) -> bool {
    matches!(timeout(CONNECT_TIMEOUT, client::dial(address.clone(), None)).await, Ok(Ok(_)))
}

/// Waits for more of the stream. Reports the server as silent if that takes long.
async fn receive(stream: &mut Body, collector: &Collector, known: &mut Known) -> Result<Bytes, SourceError> {
    if let Ok(bytes) = timeout(SILENCE, http::next_bytes(stream)).await {
        return bytes?.ok_or(SourceError::Closed);
    }

    if let Some(remote) = &known.running {
        known.is_silent = true;
        collector.report(remote.id, vec![Item::Silent(true)]);
    }
    timeout(DEAD, http::next_bytes(stream)).await.map_err(|_| SourceError::Silent)??.ok_or(SourceError::Closed)
}

/// The difference between this machine's clock and a server's, judged by the step that arrived fastest.
struct ClockOffset {
    is_local: bool,
    /// The least difference in microseconds, and when it was seen.
    least: Option<(i64, Instant)>,
}

impl ClockOffset {
    /// Clocks drift apart by at most one part in this many.
    const DRIFT: u64 = 10_000;

    fn convert(&mut self, at: Instant, arrived: Instant) -> Instant {
        let seen = arrived.0.cast_signed() - at.0.cast_signed();
        let known =
            self.least.map(|(least, then)| least + (arrived.0.saturating_sub(then.0) / Self::DRIFT).cast_signed());
        let offset = known.filter(|known| *known < seen).unwrap_or_else(|| self.least.insert((seen, arrived)).0);
        // On the same machine, a small difference is only the delay of the stream.
        if self.is_local && (0..DELAY.as_micros() as i64).contains(&offset) {
            at
        } else {
            Instant(at.0.saturating_add_signed(offset))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clocks_that_are_minutes_apart_are_aligned() {
        for error in [-300_000_000, 0, 420_000_000] {
            let mut offset = ClockOffset { is_local: false, least: None };
            let late_by = [9000, 200, 50_000, 700].into_iter().zip(1..).map(|(delay, n)| {
                let at: u64 = 1_000_000_000 + n * 100_000;
                offset.convert(Instant(at.saturating_add_signed(error)), Instant(at + delay)).0 - at
            });
            assert_eq!(late_by.collect::<Vec<_>>(), [9000, 200, 214, 220], "{error}");
        }
    }
}
