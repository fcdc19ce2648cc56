//! Many requests in flight, so that a large tree doesn't take a round trip for each znode.

use super::failure::Failure;
use super::session::Session;
use crate::client::PendingAnswer;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use std::collections::VecDeque;
use zebu_client::client::RequestError;
use zebu_protocol::error::ZkError;
use zebu_protocol::wire::client::{Request, Response};

/// How many requests are in flight. It is well below a server's limit for all clients together.
const MAX_IN_FLIGHT: usize = 200;

/// How many connections in a row may be lost without a response.
const MAX_LOSSES: usize = 3;

/// Requests that can be repeated without harm, each with a number of the caller's choice.
pub struct Pipeline<'a> {
    session: &'a Session,
    sent: VecDeque<(usize, Request, PendingAnswer)>,
}

impl<'a> Pipeline<'a> {
    pub fn new(session: &'a Session) -> Pipeline<'a> {
        Pipeline { session, sent: VecDeque::new() }
    }

    pub fn has_room(&self) -> bool {
        self.sent.len() < MAX_IN_FLIGHT
    }

    pub fn send(&mut self, number: usize, request: Request) {
        let answer = self.session.client.send(request.clone());
        self.sent.push_back((number, request, answer));
    }

    /// The number and the result of the oldest request. After a lost connection, all open requests are sent again.
    pub async fn receive(&mut self) -> Result<Option<(usize, Result<Response, ZkError>)>, Failure> {
        let mut losses = 0;
        while let Some((number, request, answer)) = self.sent.pop_front() {
            match self.session.wait_for(answer.wait()).await {
                Ok((_, response)) => return Ok(Some((number, Ok(response)))),
                Err(RequestError::Refused(error)) => return Ok(Some((number, Err(error)))),
                Err(RequestError::Lost) if losses < MAX_LOSSES => losses += 1,
                Err(error) => return Err(self.session.failure(error, "")),
            }

            let later = std::mem::take(&mut self.sent);
            self.send(number, request);
            for (number, request, _) in later {
                self.send(number, request);
            }
        }
        Ok(None)
    }
}

/// Counts znodes on standard error, if that is a terminal, until it is dropped.
pub fn progress(verb: &'static str) -> ProgressBar {
    let style = ProgressStyle::with_template("{human_pos} znodes {msg}");
    let bar = ProgressBar::no_length().with_message(verb).with_finish(ProgressFinish::AndClear);
    bar.with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()))
}
