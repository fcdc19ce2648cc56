//! What the page sends to `zebu lab`: commands, questions, and requests for more steps.

use crate::browser;
use crate::browser::live::Failure;
use crate::widgets::Dispatch;
use gloo_timers::callback::Timeout;
use yew::Callback;
use zebu_core::sim::command::Command;
use zebu_lab_model::action::{Action, LiveAction};
use zebu_lab_model::live::lookups::PROBE;
use zebu_lab_model::route::Route;
use zebu_lab_model::state::State;
use zebu_lab_model::state::live::{Connection, Live};

/// Milliseconds between a failed request and the next one.
const RETRY_MS: u32 = 1000;

/// `zebu` answers a request for steps within a second. After so many milliseconds, it counts as silent.
const MAX_SILENCE_MS: u32 = 5000;

/// The response to a request for the steps from a position.
pub struct Polled {
    from: u64,
    result: Result<Vec<u8>, Failure>,
}

/// At most one request for steps is under way.
pub struct Requests {
    send: Dispatch,
    polled: Callback<Polled>,
    is_polling: bool,
    /// Reports that the request takes too long, unless it is dropped first.
    silence: Option<Timeout>,
}

impl Requests {
    pub fn new(send: Dispatch, polled: Callback<Polled>) -> Requests {
        Requests { send, polled, is_polling: false, silence: None }
    }

    /// Sends the commands that wait, and asks for answers and more steps.
    pub fn exchange(&mut self, state: &mut State) {
        if state.live().is_none() {
            return;
        }
        for (topic, address) in state.due_questions(browser::clock()) {
            let answered = self.send.reform(move |response: Result<_, Failure>| {
                Action::Live(LiveAction::Answered(topic, response.map_err(Failure::reason)))
            });
            browser::live::request(&address, (address == PROBE).then_some(""), answered);
        }

        let Some(live) = state.mode.live_mut() else { return };
        if let Some(deployment) = live.to_explore.take() {
            return browser::go(&Route::Explore(vec![deployment]));
        }
        live.commands.drain(..).for_each(|command| self.command(&command));
        self.poll(live);
    }

    /// The action for a response, unless the page wants other steps by now.
    pub fn receive(&mut self, Polled { from, result }: Polled, state: &State) -> Option<Action> {
        self.is_polling = false;
        self.silence = None;
        let is_wanted = state.live().and_then(Live::wanted) == Some(from);

        let action = match result {
            Ok(steps) => LiveAction::Received(steps),
            Err(Failure::Coming) => LiveAction::Coming,
            Err(Failure::Unreachable) => LiveAction::Unanswered,
            Err(failure) => LiveAction::Failed(failure.reason()),
        };
        is_wanted.then_some(Action::Live(action))
    }

    fn command(&self, command: &Command) {
        let refused = self.send.reform(|why| Action::Live(LiveAction::Refused(why)));
        match serde_json::to_string(command) {
            Ok(json) => {
                let done = move |result: Result<_, Failure>| {
                    if let Err(failure) = result {
                        refused.emit(failure.reason());
                    }
                };
                browser::live::request("live/command", Some(&json), done.into());
            }
            Err(error) => refused.emit(error.to_string()),
        }
    }

    fn poll(&mut self, live: &Live) {
        let Some(from) = live.wanted().filter(|_| !self.is_polling) else { return };
        self.is_polling = true;

        // A suspended process keeps its connections, and the page would show its last health as the present one.
        if matches!(live.connection, Connection::Opening | Connection::Open) {
            let send = self.send.clone();
            self.silence = Some(Timeout::new(MAX_SILENCE_MS, move || send.emit(Action::Live(LiveAction::Overdue))));
        }

        let done = self.polled.reform(move |result| Polled { from, result });
        let ask = move || browser::live::request(&format!("live/events?from={from}"), None, done);
        if matches!(live.connection, Connection::Offline | Connection::Coming | Connection::Lost(_)) {
            Timeout::new(RETRY_MS, ask).forget();
        } else {
            ask();
        }
    }
}
