//! Follows each request from the command that makes it until it ends. A write that a leader proposes gets its outcome
//! from its log entry. Every other request gets it here.

use super::authors::leads_to;
use super::{Hindrance, OutcomeKind};
use std::sync::Arc;
use zebu_core::client::command_line;
use zebu_core::error::ZkError;
use zebu_core::sim::command::ClientId;
use zebu_core::stream::message::{ClientRequest, ClientResponse, Operation, Transaction};
use zebu_core::time::Instant;

/// Oldest first.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Requests(Vec<OpenRequest>);

#[derive(Clone, Debug, PartialEq)]
struct OpenRequest {
    client: ClientId,
    request: ClientRequest,
    stage: RequestStage,
    sent_at: Option<Instant>,
    /// Reads and refusals are a recipe's routine, so only its writes that reach no leader are news.
    is_of_recipe: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RequestStage {
    /// Its client has no connection.
    Unsent,
    Sent,
    /// Its client has stopped waiting, but a message may still bring it to a leader.
    Abandoned,
    Proposed,
    /// A leader has refused it, and its client doesn't know that yet.
    Refused,
}

impl Requests {
    /// Somebody tells a client to make a request.
    pub fn make(&mut self, client: ClientId, line: &str) {
        // The simulator has refused a line that is no request.
        if let Ok(request) = command_line::parse(line) {
            let request = ClientRequest::new(line.trim(), request);
            self.0.push(OpenRequest {
                client,
                request,
                stage: RequestStage::Unsent,
                sent_at: None,
                is_of_recipe: false,
            });
        }
    }

    pub fn send(&mut self, client: ClientId, request: &ClientRequest, at: Instant) {
        let (stage, sent_at) = (RequestStage::Sent, Some(at));
        if let Some(index) = self.find(client, RequestStage::Unsent, |open| open == request) {
            (self.0[index].stage, self.0[index].sent_at) = (stage, sent_at);
        } else if is_write(request) {
            self.0.push(OpenRequest { client, request: request.clone(), stage, sent_at, is_of_recipe: true });
        }
    }

    /// A leader proposes a transaction for this client, or refuses its oldest write.
    pub fn propose(&mut self, client: ClientId, transaction: &Transaction) -> Option<OutcomeKind> {
        let is_refusal = transaction.is_refusal();
        let is_cause = |request: &ClientRequest| {
            let fits = request.parsed.as_deref().is_some_and(|request| leads_to(request, transaction));
            is_write(request) && (fits || is_refusal)
        };

        // A client may have repeated a write that it has given up. Then it is the repetition that arrives.
        if let Some(index) = self.find(client, RequestStage::Sent, is_cause) {
            self.0[index].stage = if is_refusal { RequestStage::Refused } else { RequestStage::Proposed };
            return None;
        }
        let abandoned = self.0.remove(self.find(client, RequestStage::Abandoned, is_cause)?);
        abandoned.not_carried_out(Hindrance::Refusal(None)).filter(|_| is_refusal)
    }

    pub fn answer(
        &mut self,
        client: ClientId,
        request: &ClientRequest,
        response: &Arc<ClientResponse>,
    ) -> Option<OutcomeKind> {
        let index = self.0.iter().position(|open| {
            open.client == client
                && open.request == *request
                && !matches!(open.stage, RequestStage::Unsent | RequestStage::Abandoned)
        })?;
        if matches!(response.error(), Some(ZkError::ConnectionLoss | ZkError::SessionExpired)) {
            return self.give_up(index);
        }

        let open = self.0.remove(index);
        if !is_write(request) {
            return Some(OutcomeKind::Answered { client, request: open.request, response: response.clone() });
        }
        open.not_carried_out(Hindrance::Refusal(Some(response.error().or(response.rollback())?)))
    }

    /// The session of a client is over, or the client is stopped. It sends nothing more, and gets no answers.
    pub fn end(&mut self, client: ClientId) -> Vec<OutcomeKind> {
        let mut outcomes = Vec::new();
        while let Some(index) =
            self.0.iter().position(|open| open.client == client && open.stage != RequestStage::Abandoned)
        {
            outcomes.extend(self.give_up(index));
        }
        outcomes
    }

    fn give_up(&mut self, index: usize) -> Option<OutcomeKind> {
        let open = &mut self.0[index];
        let why = match open.stage {
            RequestStage::Sent | RequestStage::Abandoned if is_write(&open.request) => {
                open.stage = RequestStage::Abandoned;
                return None;
            }
            RequestStage::Sent | RequestStage::Abandoned => Some(Hindrance::NoAnswer),
            RequestStage::Unsent => Some(Hindrance::NotSent),
            RequestStage::Refused => Some(Hindrance::Refusal(None)),
            RequestStage::Proposed => None,
        };
        self.0.remove(index).not_carried_out(why?)
    }

    pub fn has_unsent(&self, client: ClientId) -> bool {
        self.find(client, RequestStage::Unsent, |_| true).is_some()
    }

    pub fn has_abandoned(&self) -> bool {
        self.0.iter().any(|open| open.stage == RequestStage::Abandoned)
    }

    pub fn is_abandoned(&self, line: &str) -> bool {
        self.0.iter().any(|open| open.stage == RequestStage::Abandoned && *open.request.line == *line)
    }

    /// The abandoned writes that no message can bring to a leader any more.
    pub fn take_unheard(&mut self, has_message: impl Fn(ClientId) -> bool) -> Vec<OutcomeKind> {
        let unheard = self.0.extract_if(.., |open| open.stage == RequestStage::Abandoned && !has_message(open.client));
        unheard.filter_map(|open| open.not_carried_out(Hindrance::NoLeader)).collect()
    }

    fn find(&self, client: ClientId, stage: RequestStage, fits: impl Fn(&ClientRequest) -> bool) -> Option<usize> {
        self.0.iter().position(|open| open.client == client && open.stage == stage && fits(&open.request))
    }
}

impl OpenRequest {
    fn not_carried_out(self, why: Hindrance) -> Option<OutcomeKind> {
        let is_news = !self.is_of_recipe || why == Hindrance::NoLeader;
        is_news.then_some(OutcomeKind::NotCarriedOut {
            client: self.client,
            request: self.request,
            sent_at: self.sent_at,
            why,
        })
    }
}

fn is_write(request: &ClientRequest) -> bool {
    request.operation().is_some_and(needs_leader)
}

pub(super) fn needs_leader(operation: Operation) -> bool {
    use Operation::{Create, Delete, Multi, Reconfig, Set, SetAcl};
    matches!(operation, Create | Set | Delete | SetAcl | Multi | Reconfig)
}
