//! The client that the commands use: requests whose errors name the path.

use super::failure::Failure;
use super::notices::Notices;
use crate::client::wait::Wait;
use crate::client::{ClientOptions, Events, Handle, start};
use std::cell::Cell;
use std::pin::pin;
use std::time::{Duration, Instant};
use zebu_client::client::{ClientState, Credential, RequestError};
use zebu_protocol::tree::path;
use zebu_protocol::wire::client::{Request, Response};
use zebu_protocol::wire::record::Stat;

/// How long closing the session may take.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// A client and how it was made.
pub struct Session {
    /// The client.
    pub client: Handle,
    /// How it connects.
    pub options: ClientOptions,
    notices: Notices,
    /// Whether the present command has said what it waits for.
    has_explained_wait: Cell<bool>,
    has_asked: Cell<bool>,
}

/// Data and stat of a znode.
pub type Node = (Option<bytes::Bytes>, Stat);

impl Session {
    /// Connects.
    pub fn start(options: ClientOptions, notices: Notices) -> (Session, Events) {
        let (client, events) = start(options.clone());
        (
            Session { client, options, notices, has_explained_wait: Cell::new(false), has_asked: Cell::new(false) },
            events,
        )
    }

    /// Each command says at most once what it waits for.
    pub fn begin_command(&self) {
        self.has_explained_wait.set(false);
    }

    /// Waits for something that only a server can bring about. After two seconds, says what is in the way.
    pub async fn wait_for<T>(&self, outcome: impl Future<Output = T>) -> T {
        let mut outcome = pin!(outcome);
        tokio::select! {
            biased;
            outcome = &mut outcome => return outcome,
            wait = Wait::explain(&self.client, &self.options), if !self.has_explained_wait.get() => {
                self.notices.wait(&wait);
                self.has_explained_wait.set(true);
            }
        }
        outcome.await
    }

    /// The state of the session.
    pub fn state(&self) -> ClientState {
        self.client.status().state
    }

    /// Whether it is of no use to send a request. If a login is refused early, the first request tells the user that.
    pub fn is_known_to_be_over(&self) -> bool {
        let state = self.state();
        if state == ClientState::AuthFailed { self.has_asked.get() } else { !state.is_alive() }
    }

    /// Waits until the session is open, or a server has failed.
    pub async fn await_opening(&self, patience: Duration) {
        let begun = Instant::now();
        let is_opening = || {
            let status = self.client.status();
            status.state.is_alive() && !status.state.is_served() && status.connect_errors.is_empty()
        };

        while is_opening() && begun.elapsed() < patience {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    /// Closes the session.
    pub async fn close(&self) {
        self.wait_for(self.client.close(CLOSE_TIMEOUT)).await;
    }

    /// The server's path for one of the client's.
    pub fn whole(&self, path: &str) -> String {
        let mut path = String::from(path);
        self.options.to.chroot.to_server(&mut path);
        path
    }

    /// The error of a request for `path`.
    pub fn failure(&self, error: RequestError, path: &str) -> Failure {
        match error {
            RequestError::Refused(error) => Failure::Refused(error, path.into()),
            other => Failure::NoAnswer(other, self.client.status().connect_errors),
        }
    }

    /// Sends a request. Errors name `path`.
    pub async fn ask(&self, path: &str, request: Request) -> Result<Response, Failure> {
        self.has_asked.set(true);
        let answer = self.wait_for(self.client.request(request)).await;
        answer.map(|(_, response)| response).map_err(|error| self.failure(error, path))
    }

    /// Sends a request whose paths ignore the chroot.
    pub async fn ask_outside_chroot(&self, path: &str, request: Request) -> Result<Response, Failure> {
        self.has_asked.set(true);
        let answer = self.wait_for(self.client.request_beside(request)).await;
        answer.map(|(_, response)| response).map_err(|error| self.failure(error, path))
    }

    /// Waits until a server responds. The content of its response doesn't matter.
    pub async fn reach_server(&self) -> Result<(), Failure> {
        match self.ask_outside_chroot("", Request::Exists { path: path::ROOT.into(), watch: false }).await {
            Err(failure @ Failure::NoAnswer(..)) => Err(failure),
            Ok(_) | Err(_) => Ok(()),
        }
    }

    /// Like [`Session::reach_server`], but ends as soon as it has said what it waits for.
    pub async fn try_server(&self) -> Result<(), Failure> {
        // Otherwise the request would explain its wait too.
        self.has_explained_wait.set(true);
        tokio::select! {
            reached = self.reach_server() => reached,
            wait = Wait::explain(&self.client, &self.options) => {
                self.notices.wait(&wait);
                Ok(())
            }
        }
    }

    /// Like [`Session::reach_server`], but waits for the whole timeout even if all servers refuse connections.
    pub async fn await_server(&self) -> Result<(), Failure> {
        match self.wait_for(tokio::time::timeout(self.options.timeout, self.client.settled())).await {
            // The response shows that the logins were accepted.
            Ok(()) => self.reach_server().await,
            Err(_) => Err(self.failure(RequestError::NotServed, "")),
        }
    }

    /// Authenticates this session and all later ones.
    pub async fn authenticate(&mut self, credential: Credential) -> Result<(), Failure> {
        // Makes sure that there is a server to check the credentials.
        self.reach_server().await?;
        let accepted = self.wait_for(self.client.authenticate(credential.clone())).await;
        accepted.map_err(|error| self.failure(error, ""))?;
        self.options.credentials.push(credential);
        Ok(())
    }

    /// A znode's data.
    pub async fn get(&self, path: &str, watch: bool) -> Result<Node, Failure> {
        match self.ask(path, Request::GetData { path: path.into(), watch }).await? {
            Response::Data(data, stat) => Ok((data, stat)),
            other => Err(odd(&other)),
        }
    }

    /// A znode's children, in order.
    pub async fn children(&self, path: &str, watch: bool) -> Result<(Vec<String>, Stat), Failure> {
        match self.ask(path, Request::GetChildren2 { path: path.into(), watch }).await? {
            Response::Children2(mut names, stat) => {
                names.sort_unstable();
                Ok((names, stat))
            }
            other => Err(odd(&other)),
        }
    }
}

/// A child's path.
pub fn join(parent: &str, name: &str) -> String {
    if parent == path::ROOT { format!("/{name}") } else { format!("{parent}/{name}") }
}

/// The error for a response of another type than the request.
pub fn odd(response: &Response) -> Failure {
    Failure::Rule(format!("unexpected response from the server: {response:?}"))
}

/// Checks a path before it is sent. The server appends a number to the path of a sequential znode.
///
/// # Errors
/// The path is not valid.
pub fn check_path(path: &str, sequential: bool) -> Result<(), Failure> {
    let whole = if sequential { format!("{path}1") } else { path.into() };
    path::validate(&whole).map_err(|_| {
        let rule = if path.starts_with('/') {
            "it must not end with /, contain //, use \".\" or \"..\" as a znode name, or contain control characters, \
             private characters or emoji"
        } else {
            "it must start with /"
        };
        Failure::Rule(format!("invalid path \"{path}\": {rule}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_checked_before_they_are_sent() {
        for (path, sequential, good) in [
            ("/", false, true),
            ("/a/b", false, true),
            ("/a/", true, true),
            ("/", true, true),
            ("/a/", false, false),
            ("a", false, false),
            ("", false, false),
            ("/a//b", false, false),
            ("/a/..", false, false),
        ] {
            assert_eq!(check_path(path, sequential).is_ok(), good, "{path:?}");
        }
        assert_eq!(join("/", "a"), "/a");
        assert_eq!(join("/a", "b"), "/a/b");
    }
}
