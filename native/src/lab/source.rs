//! Reads the event stream of one server, and converts its times to this machine's clock.

use super::collector::{Collector, DELAY};
use crate::client::{self, http};
use crate::output::say_error;
use axum::body::{Body, Bytes};
use axum::http::{HeaderValue, Request, StatusCode, Version, header};
use std::time::Duration;
use tokio::time::{sleep, timeout};
use zebu_core::client::{ConnectError, HostPort};
use zebu_core::id::ServerId;
use zebu_core::stream::{Decoder, FormatError, Item, Record, Step, VERSION};
use zebu_core::time::Instant;
use zebu_server::stream::Filter;
use zebu_server::tls::ClientTls;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// After this time without a step, a server is shown as silent.
const SILENCE: Duration = Duration::from_secs(3);

/// After this time without a step, a new connection is tried. The server's machine may have been restarted.
const DEAD: Duration = Duration::from_secs(30);

/// Why there is no stream.
#[derive(Debug, thiserror::Error)]
enum SourceError {
    #[error("{0}; check that the server is running and that this is its AdminServer port")]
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
        "the response is not HTTP; use the port in admin.serverPort. If that port uses TLS, add --ca (and --cert if \
         it requires a client certificate)"
    )]
    NotHttp,
    #[error(
        "this server has no event stream for the lab; check that it runs a recent version of Zebu. If the server sets \
         admin.commandURL, pass that path to --command-url"
    )]
    NotFound,
    #[error("access denied ({0}); use `zebu lab --auth-file` with a user that has all permissions on /")]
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

/// The AdminServer of a server, and what to ask it for.
#[derive(Clone, Debug)]
pub struct Source {
    /// Its address.
    pub address: HostPort,
    /// Its `admin.commandURL`.
    pub command_url: String,
    /// The header `Authorization`.
    pub authorization: HeaderValue,
    /// The TLS settings, if it has TLS.
    pub tls: Option<ClientTls>,
    /// The filter.
    pub filter: Filter,
    /// Whether the demo runs it. Then it is no problem if it is down or paused.
    pub is_in_demo: bool,
}

/// What is known about the server.
#[derive(Default)]
struct Known {
    running: Option<ServerId>,
    is_silent: bool,
}

impl Source {
    /// Passes the server's steps to the collector forever, and reconnects when necessary.
    pub async fn follow(self, collector: Collector) {
        let mut known = Known::default();
        loop {
            let Err(error) = self.read(&collector, &mut known).await;
            if !matches!(error, SourceError::Silent)
                && let Some(server) = std::mem::take(&mut known).running
            {
                // The other servers may have noticed it a little earlier.
                collector.add(Step { at: collector.now() - DELAY / 2, server, items: vec![Item::Stopped] }.with(None));
            }
            let is_down = matches!(
                error,
                SourceError::Connect(_) | SourceError::Silent | SourceError::Io(_) | SourceError::Closed
            );
            if !(is_down && self.is_in_demo) {
                self.warn(&collector, Some(error.to_string()));
            }
            sleep(Duration::from_millis(if is_down { 100 } else { 2000 })).await;
        }
    }

    fn warn(&self, collector: &Collector, problem: Option<String>) {
        if collector.set_warning(&self.address.to_string(), problem.as_deref()) {
            say_error!("{}: {}", self.address, problem.as_deref().unwrap_or("connected"));
        }
    }

    async fn read(&self, collector: &Collector, known: &mut Known) -> Result<std::convert::Infallible, SourceError> {
        let mut stream = timeout(CONNECT_TIMEOUT, self.open()).await.map_err(|_| SourceError::Silent)??;
        if let Some(server) = known.running {
            collector.report(server, vec![Item::Gap]);
        }
        let is_local = self.address.host == "localhost"
            || self.address.host.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_loopback());
        let (mut decoder, mut offset) = (Decoder::default(), ClockOffset { is_local, least: None });
        loop {
            decoder.push(&receive(&mut stream, collector, known).await?);
            let now = collector.now();
            while let Some((record, _)) = decoder.next_record()? {
                let Record::Step(mut step) = record else { continue };
                if known.running.is_none() {
                    let first = collector.first_address(step.server, &self.address);
                    if first != self.address {
                        return Err(SourceError::SameId(step.server, first));
                    }
                }
                known.running = Some(step.server);
                if std::mem::take(&mut known.is_silent) {
                    step.items.insert(0, Item::Silent(false));
                }
                collector.add(Step { at: offset.convert(step.at, now), ..step }.with(decoder.take_settings()));
            }
            let differs = decoder.other_version().or((decoder.skipped() > 0).then_some(VERSION));
            self.warn(
                collector,
                differs.map(|version| {
                    format!(
                        "the event stream is from another version of Zebu (format {version}); some events may be \
                         missing"
                    )
                }),
            );
        }
    }

    /// Requests the event stream.
    async fn open(&self) -> Result<Body, SourceError> {
        let Source { address, command_url, authorization, filter, .. } = self;
        // With HTTP/1.0 the server needn't divide the stream into chunks.
        let request = Request::get(format!("{}/events?{}", command_url.trim_end_matches('/'), filter.to_query()))
            .version(Version::HTTP_10)
            .header(header::HOST, address.to_string())
            .header(header::AUTHORIZATION, authorization)
            .body(Body::empty())?;

        let stream = client::dial(address.clone(), self.tls.clone()).await.map_err(SourceError::Connect)?;
        let Ok(response) = http::send(stream, request).await else {
            return Err(if self.is_in_demo { SourceError::Closed } else { SourceError::NotHttp });
        };

        let content_type = response.headers().get(header::CONTENT_TYPE);
        let is_stream = content_type.is_some_and(|value| value.as_bytes().starts_with(b"application/octet-stream"));
        match response.status() {
            StatusCode::OK if is_stream => Ok(response.into_body()),
            // Apache 3.8 answers unknown commands with 200.
            StatusCode::OK | StatusCode::NOT_FOUND => Err(SourceError::NotFound),
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => Err(SourceError::Denied(http::reason(response).await)),
            _ => Err(SourceError::Refused(http::reason(response).await)),
        }
    }
}

/// Waits for more of the stream. Reports the server as silent if that takes long.
async fn receive(stream: &mut Body, collector: &Collector, known: &mut Known) -> Result<Bytes, SourceError> {
    if let Ok(bytes) = timeout(SILENCE, http::next_bytes(stream)).await {
        return bytes?.ok_or(SourceError::Closed);
    }

    if let Some(server) = known.running {
        known.is_silent = true;
        collector.report(server, vec![Item::Silent(true)]);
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
