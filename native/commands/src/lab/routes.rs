//! The routes of the lab's live mode, and their protection against other web pages.

use super::capture::Capture;
use super::command::LabCommand;
use super::files::{self, LabFiles};
use super::questions::Questions;
#[cfg(feature = "recording")]
use super::recordings::Recordings;
use super::servers::Servers;
use axum::Router;
use axum::extract::{ConnectInfo, Query, Request, State};
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::any;
use axum::serve::ListenerExt as _;
use bytes::Bytes;
use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use subtle::ConstantTimeEq as _;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot, watch};
use zebu_stream::Source;

/// How long a request for steps waits for new ones.
const POLL: Duration = Duration::from_secs(1);

/// The longest command, bytes.
const MAX_COMMAND: usize = 4096;

/// A command for the demo, and where to send the reason if it is refused.
pub type DemoOrder = (LabCommand, oneshot::Sender<Result<(), String>>);

/// What the live mode shows.
#[derive(Clone)]
pub enum Live {
    /// Nothing.
    Off,
    /// A file, or what was made from files.
    File(Bytes),
    /// Recordings, of which the page can ask for any part.
    #[cfg(feature = "recording")]
    Recordings(std::sync::Arc<Recordings>),
    /// Running servers. Those of the demo take commands.
    Servers { capture: watch::Receiver<Capture>, questions: Questions, orders: Option<mpsc::Sender<DemoOrder>> },
}

impl Live {
    /// Running servers.
    pub fn of(servers: Servers, orders: Option<mpsc::Sender<DemoOrder>>) -> Live {
        Live::Servers { capture: servers.collector().capture(), questions: Questions::new(servers), orders }
    }
}

/// Serves the lab forever. With a `key`, the live mode answers only requests that have it.
///
/// # Errors
/// The listener fails.
pub async fn serve(listener: TcpListener, lab: LabFiles, live: Live, key: Option<String>) -> std::io::Result<()> {
    let routes: Router = files::router(lab).route("/live/{name}", any(respond).with_state((live, key)));
    // Without this option, events only arrive a little later.
    let listener = listener.tap_io(|stream| drop(stream.set_nodelay(true)));
    axum::serve(listener, routes.into_make_service_with_connect_info::<SocketAddr>()).await
}

async fn respond(
    State((live, key)): State<(Live, Option<String>)>,
    ConnectInfo(remote): ConnectInfo<SocketAddr>,
    request: Request,
) -> Response {
    let result = match check_page(request.headers()).and_then(|()| check_key(request.headers(), key.as_deref())) {
        Ok(()) => answer(live, remote.ip().to_canonical().is_loopback(), request).await,
        Err(why) => Err((StatusCode::FORBIDDEN, why.into())),
    };
    ([(header::CACHE_CONTROL, "no-store"), (header::X_CONTENT_TYPE_OPTIONS, "nosniff")], result).into_response()
}

async fn answer(live: Live, is_local: bool, request: Request) -> Result<Bytes, (StatusCode, String)> {
    let Query(query) = Query::<HashMap<String, String>>::try_from_uri(request.uri()).unwrap_or_default();
    let not_found = || (StatusCode::NOT_FOUND, "not found".into());
    match (request.method(), request.uri().path(), live) {
        (&Method::GET, "/live/events", Live::File(bytes)) => Ok(bytes),
        #[cfg(feature = "recording")]
        (&Method::GET, "/live/events", Live::Recordings(recordings)) => {
            let part = recordings.part(query.get("at").and_then(|ms| ms.parse().ok())).await;
            part.map_err(|why| (StatusCode::CONFLICT, why))
        }
        (&Method::GET, "/live/events", Live::Servers { mut capture, orders, .. }) => {
            let from = query.get("from").and_then(|from| from.parse().ok()).unwrap_or(0);
            // After the timeout, the response has only the header.
            drop(tokio::time::timeout(POLL, capture.wait_for(|capture| capture.end() != from)).await);
            let source = if is_local && orders.is_some() { Source::Demo } else { Source::Servers };
            Ok(capture.borrow().read(from, source).into())
        }
        (&Method::GET, path, Live::Servers { questions, .. }) => {
            let answer = questions.answer(path.trim_start_matches("/live/"), &query).await;
            answer.map_err(|invalid| (StatusCode::BAD_REQUEST, invalid.to_string()))?.ok_or_else(not_found)
        }
        (&Method::POST, "/live/probe", Live::Servers { questions, .. }) => Ok(questions.probe().await),
        (&Method::POST, "/live/command", Live::Servers { orders: Some(orders), .. }) if is_local => {
            let invalid = |why: String| (StatusCode::BAD_REQUEST, format!("invalid command: {why}"));
            let body =
                axum::body::to_bytes(request.into_body(), MAX_COMMAND).await.map_err(|e| invalid(e.to_string()))?;
            let Some(command) = LabCommand::read(&body).map_err(|e| invalid(e.to_string()))? else {
                return Err((StatusCode::CONFLICT, "this action only works in a simulation".into()));
            };

            let (reply, result) = oneshot::channel();
            // If the demo has ended, `reply` is dropped.
            drop(orders.send((command, reply)).await);
            let result = result.await.unwrap_or_else(|_| Err("the demo is shutting down".into()));
            result.map(|()| Bytes::new()).map_err(|why| (StatusCode::CONFLICT, why))
        }
        (&Method::POST, "/live/command", _) => Err((
            StatusCode::FORBIDDEN,
            "the lab can control only the servers of `zebu demo`, and only from the machine that runs them".into(),
        )),
        _ => Err(not_found()),
    }
}

/// Checks that a request comes from the lab itself, and not from another page in the user's browser.
fn check_page(headers: &HeaderMap) -> Result<(), &'static str> {
    let text = |name| headers.get(name).map(|value| value.to_str().unwrap_or_default());
    let host = text("host").unwrap_or_default();
    let name = host.parse::<axum::http::uri::Authority>().map(|host| host.host().trim_matches(['[', ']']).to_owned());
    // The owner of any other name could point it at this machine (DNS rebinding).
    if !name.is_ok_and(|name| name == "localhost" || name.parse::<IpAddr>().is_ok()) {
        return Err("this host name is not allowed; open the lab with an IP address or localhost in the URL");
    }
    // A browser lets other pages send this header only after asking for permission, which is never given.
    if text("zebu-lab").is_none() || text("origin").is_some_and(|origin| origin.strip_prefix("http://") != Some(host)) {
        return Err("requests from other web pages are not allowed");
    }
    Ok(())
}

/// The page takes the key from its address. A cookie would also go to the other ports of this machine.
fn check_key(headers: &HeaderMap, key: Option<&str>) -> Result<(), &'static str> {
    let Some(key) = key else { return Ok(()) };
    if headers.get("zebu-lab").is_some_and(|sent| sent.as_bytes().ct_eq(key.as_bytes()).into()) {
        Ok(())
    } else {
        Err("this lab shows protected data; open the whole address that `zebu lab` printed, with its key")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::collector::Collector;
    use crate::lab::servers::{Given, LabAccess};

    #[test]
    fn only_the_lab_itself_is_served() {
        let is_served = |lines: &str| {
            let pairs = lines.split(' ').filter_map(|line| line.split_once('='));
            check_page(&pairs.map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect()).is_ok()
        };
        for own in ["host=localhost:8080 zebu-lab=1", "host=[::1]:80 zebu-lab=1 origin=http://[::1]:80"] {
            assert!(is_served(own), "{own}");
        }
        for foreign in [
            "zebu-lab=1",
            "host=127.0.0.1:8080",
            "host=127.0.0.1:8080 zebu-lab=1 origin=http://127.0.0.1:3000",
            "host=127.0.0.1:8080 zebu-lab=1 origin=null",
            "host=example.org:8080 zebu-lab=1 origin=http://example.org:8080",
        ] {
            assert!(!is_served(foreign), "{foreign}");
        }
    }

    #[tokio::test]
    async fn other_machines_cannot_give_commands() {
        let (orders, mut given) = mpsc::channel(1);
        let live = Live::of(Servers::watch(Given::default(), LabAccess::of_demo(), Collector::start()), Some(orders));
        let request = Request::post("/live/command").body("\"heal-all\"".into()).unwrap();
        assert_eq!(answer(live, false, request).await.unwrap_err().0, StatusCode::FORBIDDEN);
        assert!(given.try_recv().is_err());
    }
}
