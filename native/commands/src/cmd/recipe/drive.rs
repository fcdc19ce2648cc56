//! Runs a recipe's state machine with a real client.

use super::heartbeat::Heartbeat;
use crate::client::wait::Wait;
use crate::client::{ClientOptions, Events, Handle, Incoming, start};
use crate::output::say_error;
use std::collections::VecDeque;
use std::time::Duration;
use tokio::time::sleep_until;
use zebu_client::client::{Answer, ClientEvent, ClientState, Ending, RequestError};
use zebu_client::recipe::{Event, Output, Recipe, RecipeCommand, Spec};
use zebu_protocol::time::Instant;
use zebu_server::support::clock::Clock;
use zebu_server::support::{entropy, task};

/// A running recipe and its client.
pub struct Drive {
    recipe: Recipe,
    /// The name of this client.
    me: String,
    options: ClientOptions,
    client: Handle,
    events: Events,
    clock: Clock,
    /// The recipe waits for a response.
    has_asked: bool,
    recipe_events: VecDeque<Event>,
    connected: bool,
    /// The client has ended.
    ended: bool,
}

impl Drive {
    /// Connects and starts the recipe.
    pub fn start(spec: Spec, me: &str, options: ClientOptions) -> Drive {
        let (client, events) = start(options.clone());
        task::spawn(explain_slow_start(client.clone(), options.clone()));
        Drive {
            recipe: Recipe::new(spec, me, entropy::seed()),
            me: me.into(),
            options,
            client,
            events,
            clock: Clock::new(),
            has_asked: false,
            recipe_events: VecDeque::new(),
            connected: false,
            ended: false,
        }
    }

    /// Gives up the session with all that it holds, and starts the recipe again in a new one.
    pub fn start_again(&mut self) {
        let (old, patience) = (self.client.clone(), self.options.timeout);
        task::spawn(async move { old.close(patience).await });
        *self = Drive { connected: true, ..Drive::start(self.recipe.spec().clone(), &self.me, self.options.clone()) };
    }

    /// Confirms the present session. `znode` is what [`Event::Acquired`] has named.
    pub fn heartbeat(&self, znode: Option<&str>) -> Heartbeat {
        let dir = self.recipe.spec().path.trim_end_matches('/');
        let path = znode.map(|znode| if znode.starts_with('/') { znode.into() } else { format!("{dir}/{znode}") });
        Heartbeat::new(self.client.clone(), self.options.to.hosts.clone(), path)
    }

    /// Whether the client was ever connected.
    pub fn was_connected(&self) -> bool {
        self.connected
    }

    /// Whether the recipe has ended.
    pub fn is_over(&self) -> bool {
        self.recipe.is_over()
    }

    /// Whether the recipe has ended and [`Drive::next`] has returned all its events.
    pub fn is_done(&self) -> bool {
        self.is_over() && self.recipe_events.is_empty()
    }

    /// The state of the client's session.
    pub fn state(&self) -> ClientState {
        self.client.status().state
    }

    /// Why no server can be reached.
    pub fn connect_errors(&self) -> Vec<String> {
        self.client.status().connect_errors
    }

    /// Passes a command of the application to the recipe.
    pub fn command(&mut self, command: &RecipeCommand) {
        self.step(|recipe, now, out| recipe.command(now, command, out));
    }

    /// Closes the session.
    pub async fn close(&self, patience: Duration) {
        self.client.close(patience).await;
    }

    fn step(&mut self, call: impl FnOnce(&mut Recipe, Instant, &mut Vec<Output>)) {
        let mut out = Vec::new();
        call(&mut self.recipe, self.clock.now().mono, &mut out);
        for output in out {
            match output {
                Output::Request(request) => {
                    self.has_asked = true;
                    self.client.submit(request);
                }
                Output::Event(event) => self.recipe_events.push_back(event),
            }
        }
    }

    /// The next event of the recipe; `None` after its end. Can be cancelled at any time.
    pub async fn next(&mut self) -> Option<Event> {
        loop {
            if let Some(event) = self.recipe_events.pop_front() {
                return Some(event);
            }
            if self.is_over() {
                return None;
            }
            let deadline = self.recipe.deadline().map(|at| self.clock.std_instant(at));
            // Responses and events share one queue. A recipe ignores an event that overtakes the response to the request
            // that set its watch, and then waits forever.
            tokio::select! {
                biased;
                incoming = self.events.recv(), if !self.ended => match incoming {
                    Some(Incoming::Event(event)) => self.on_event(event),
                    Some(Incoming::Answer(answer)) => self.on_answer(answer),
                    // The client's task has ended.
                    None => {
                        self.ended = true;
                        self.on_over(Ending::Closed);
                    }
                },
                () = sleep_until(deadline.unwrap_or_else(std::time::Instant::now).into()), if deadline.is_some() => {
                    self.step(Recipe::on_time);
                }
            }
        }
    }

    fn on_answer(&mut self, answer: Answer) {
        if std::mem::take(&mut self.has_asked) {
            self.step(|recipe, now, out| recipe.on_answer(now, answer, out));
        }
    }

    fn on_event(&mut self, event: ClientEvent) {
        match event {
            ClientEvent::Connected { session, fresh, .. } => {
                self.connected = true;
                self.step(|recipe, now, out| recipe.on_connected(now, session, fresh, out));
            }
            ClientEvent::Disconnected => {
                let left = self.client.status().trusted_until.saturating_duration_since(std::time::Instant::now());
                self.step(|recipe, now, out| recipe.on_disconnected(now, now + left, out));
            }
            ClientEvent::Watch { event, .. } => self.step(|recipe, now, out| recipe.on_watch(now, &event, out)),
            ClientEvent::Over(ending) => self.on_over(ending),
            ClientEvent::Answer { .. } | ClientEvent::Unanswered { .. } | ClientEvent::Auth { .. } => {}
        }
    }

    fn on_over(&mut self, ending: Ending) {
        self.on_answer(Err(RequestError::Over(ending)));
        self.step(|recipe, now, out| recipe.on_over(now, ending, out));
        if ending == Ending::Expired && !self.recipe.is_over() {
            (self.client, self.events) = start(self.options.clone());
        }
    }
}

/// Before the first session, a recipe has no event that would tell its user anything.
async fn explain_slow_start(client: Handle, options: ClientOptions) {
    tokio::select! {
        () = client.settled() => {}
        wait = Wait::explain(&client, &options) => say_error!("{wait}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::tests::{frame, listen, options};
    use bytes::{Bytes, BytesMut};
    use tokio::io::AsyncWriteExt as _;
    use zebu_protocol::id::{SessionId, Zxid};
    use zebu_protocol::wire::client::{
        ConnectResponse, EventKind, RequestHeader, Response, WatcherEvent, event_frame, reply_frame,
    };

    #[tokio::test]
    async fn a_watch_that_fires_right_after_its_response_is_not_lost() {
        let (listener, address) = listen().await;
        let mut drive = Drive::start("members /web".parse().unwrap(), "me", options(&address));
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut buffer = BytesMut::new();
            frame(&mut stream, &mut buffer).await.unwrap();
            let passwd = Bytes::from_static(&[1; 16]);
            let welcome = ConnectResponse { timeout_ms: 40_000, session: SessionId(5), passwd, read_only: Some(false) };
            stream.write_all(&welcome.frame()).await.unwrap();
            let changed = event_frame(Zxid(1), &WatcherEvent { kind: EventKind::ChildrenChanged, path: "/web".into() });
            for (names, event) in [(vec![], changed), (vec!["a".into()], Bytes::new())] {
                let (header, _) = RequestHeader::decode(frame(&mut stream, &mut buffer).await.unwrap()).unwrap();
                let response = reply_frame(header.xid, Zxid(1), &Ok(Response::Children(names)));
                // One write, so that the client has both before the recipe handles the first.
                stream.write_all(&[response, event].concat()).await.unwrap();
            }
            while frame(&mut stream, &mut buffer).await.is_some() {}
        });
        for names in [vec![], vec!["a".to_string()]] {
            let event = tokio::time::timeout(Duration::from_secs(10), drive.next()).await;
            assert_eq!(event, Ok(Some(Event::Members { names })));
        }
    }
}
