//! The handle to a running client.

use super::run;
use super::status::{ClientOptions, Incoming, ReplyTo, Status, TaskCommand};
use std::time::{Duration, Instant};
use tokio::sync::{mpsc, oneshot, watch};
use zebu_client::client::{Answer, ClientState, Credential, Ending, HostPort, RequestError};
use zebu_protocol::wire::client::{Request, WatchType};
use zebu_server::support::task;

/// A handle to a running client. Clones share the session. When the last one is dropped, the client ends, and its session
/// expires later unless [`Handle::close`] was called.
#[derive(Clone, Debug)]
pub struct Handle {
    commands: mpsc::UnboundedSender<TaskCommand>,
    status: watch::Receiver<Status>,
}

/// Watch events, changes of the session and the responses to [`Handle::submit`], in the order in which they arrived. An
/// event arrives before the response that shows its change, and after the response that set its watch.
pub type Events = mpsc::UnboundedReceiver<Incoming>;

/// The response to a request that was sent.
#[derive(Debug)]
pub struct PendingAnswer(oneshot::Receiver<Answer>);

impl PendingAnswer {
    /// # Errors
    /// As for [`Handle::request`].
    pub async fn wait(self) -> Answer {
        self.0.await.unwrap_or(Err(RequestError::Over(Ending::Closed)))
    }
}

/// Starts a client on the current tokio runtime. It connects at once and keeps its session, also when it has to change the
/// server, until the session is closed.
pub fn start(options: ClientOptions) -> (Handle, Events) {
    let (commands, queue) = mpsc::unbounded_channel();
    let (sender, events) = mpsc::unbounded_channel();
    let first = Status {
        state: ClientState::Connecting,
        host: None,
        session: None,
        connect_errors: Vec::new(),
        trusted_until: Instant::now(),
        timeout: options.timeout,
    };
    let (show, status) = watch::channel(first);
    task::spawn(run::run(options, queue, sender, show));
    (Handle { commands, status }, events)
}

impl Handle {
    /// Sends a request and waits for the response. Paths are relative to the chroot. Without a connection, the request
    /// waits for one, but at most for the session timeout. Dropping the future does not cancel the request.
    ///
    /// # Errors
    /// The server's error, or the reason why there is no response ([`RequestError`]).
    pub async fn request(&self, request: Request) -> Answer {
        self.ask(request, false).wait().await
    }

    /// Like [`Handle::request`], but paths ignore the chroot.
    ///
    /// # Errors
    /// As for [`Handle::request`].
    pub async fn request_beside(&self, request: Request) -> Answer {
        self.ask(request, true).wait().await
    }

    /// Like [`Handle::request`], but the response goes to [`Events`]. A caller that waits for responses and events at
    /// the same time needs this: with two queues, it can't tell which of them arrived first.
    pub fn submit(&self, request: Request) {
        // If the client has ended, its queue of events ends too.
        let _ = self.commands.send(TaskCommand::Ask { request, beside: false, reply: ReplyTo::WithEvents });
    }

    /// Like [`Handle::request`], but the caller can send more before it waits.
    pub fn send(&self, request: Request) -> PendingAnswer {
        self.ask(request, false)
    }

    fn ask(&self, request: Request, beside: bool) -> PendingAnswer {
        let (reply, answer) = oneshot::channel();
        // If the client has ended, this drops `reply`.
        let _ = self.commands.send(TaskCommand::Ask { request, beside, reply: ReplyTo::Caller(reply) });
        PendingAnswer(answer)
    }

    /// Authenticates on this and all later connections. Returns when the current server has accepted the credential. Without
    /// a connection it returns at once, and the next server checks the credential.
    ///
    /// # Errors
    /// [`RequestError::Over`] with [`Ending::AuthFailed`] if the server refuses it; the session can't be used any more then.
    /// [`RequestError::Lost`] if the connection ends first; the credential is sent again on the next one.
    pub async fn authenticate(&self, credential: Credential) -> Result<(), RequestError> {
        let (reply, answer) = oneshot::channel();
        let over = RequestError::Over(Ending::Closed);
        self.commands.send(TaskCommand::Authenticate { credential, reply }).map_err(|_| over)?;
        answer.await.unwrap_or(Err(over))
    }

    /// Forgets watches without telling the server. They are not set again on the next connection.
    pub fn forget_watches(&self, path: String, kind: WatchType) {
        // A client that has ended has no watches.
        let _ = self.commands.send(TaskCommand::Forget { path, kind });
    }

    /// Continues the session at another server of the connection string.
    pub fn move_to(&self, host: HostPort) {
        // A client that has ended has no session.
        let _ = self.commands.send(TaskCommand::Move(host));
    }

    /// The current status.
    pub fn status(&self) -> Status {
        self.status.borrow().clone()
    }

    /// Waits until a server serves the session, or the session has ended.
    pub async fn settled(&self) {
        // An error means that the client has ended, which settles it too.
        let _ = self.status.clone().wait_for(|status| status.state != ClientState::Connecting).await;
    }

    /// Closes the session, which removes its ephemeral znodes. Waits for the server's response at most for `limit`.
    pub async fn close(&self, limit: Duration) {
        // Without a response the session expires later.
        let _ = tokio::time::timeout(limit, self.request(Request::CloseSession)).await;
    }
}
