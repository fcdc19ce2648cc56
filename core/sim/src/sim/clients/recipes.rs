//! Runs recipes at simulated clients: carries out what [`Recipe`] returns.

use crate::sim::CommandError;
use crate::sim::clients::events::REDIAL;
use crate::sim::clients::requests::line_of;
use crate::sim::clients::{ClientDriver, Clients};
use crate::sim::command::ClientId;
use crate::sim::trace::TraceEvent;
use alloc::string::ToString;
use alloc::vec::Vec;
use zebu_client::client::{Client, Ending, RequestError};
use zebu_client::recipe::{Output, Recipe, RecipeCommand, Spec};
use zebu_protocol::id::Zxid;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::{Request, Response};
use zebu_stream::message::ClientRequest;

impl Clients {
    pub fn check_recipe_start(&self, id: ClientId, line: &str) -> Result<(), CommandError> {
        self.check_awake(id)?;
        if self.living(id)?.runs_recipe() {
            return Err(CommandError::RecipeRuns(id));
        }
        line.parse::<Spec>()?;
        Ok(())
    }

    pub fn check_recipe_command(&self, id: ClientId, line: &str) -> Result<(), CommandError> {
        self.check_awake(id)?;
        if !self.living(id)?.runs_recipe() {
            return Err(CommandError::NoRecipe(id));
        }
        line.parse::<RecipeCommand>()?;
        Ok(())
    }

    pub fn is_recipe_time(&self, id: ClientId, at: Instant) -> bool {
        let recipe = self.actors.get(&id).and_then(|actor| actor.recipe.as_ref());
        recipe.and_then(Recipe::deadline).is_some_and(|deadline| deadline <= at)
    }
}

impl ClientDriver<'_> {
    pub fn run_recipe(&mut self, spec: Spec) {
        let seed = self.cx.rng.next_u64();
        let Some(actor) = self.actor_mut() else { return };
        actor.recipe = Some(Recipe::new(spec, &actor.id.to_string(), seed));
        actor.recipe_xid = None;
        if let Some(session) = actor.client.session()
            && actor.client.is_served()
        {
            self.with_recipe(|recipe, now, out| recipe.on_connected(now, session, false, out));
        }
    }

    pub fn control_recipe(&mut self, command: &RecipeCommand) {
        self.with_recipe(|recipe, now, out| recipe.command(now, command, out));
    }

    /// Calls a method of the client's recipe, if it has one, and carries out the outputs.
    pub(super) fn with_recipe(&mut self, call: impl FnOnce(&mut Recipe, Instant, &mut Vec<Output>)) {
        let now = self.cx.now;
        let Some(actor) = self.actor_mut().filter(|actor| !actor.dead) else { return };
        let Some(recipe) = actor.recipe.as_mut().filter(|recipe| !recipe.is_over()) else { return };
        let mut out = Vec::new();
        call(recipe, now, &mut out);

        let kind = recipe.spec().kind;
        let path = recipe.spec().path.clone();
        for output in out {
            match output {
                Output::Request(request) => self.send_recipe_request(request),
                Output::Event(what) => {
                    self.cx.record(|| TraceEvent::Recipe { client: self.id, recipe: kind, path: path.clone(), what });
                }
            }
        }
        if let Some(actor) = self.actor_mut() {
            actor.set_timer();
        }
    }

    fn send_recipe_request(&mut self, request: Request) {
        let Some(actor) = self.clients.actors.get_mut(&self.id) else { return };
        let shown = ClientRequest::new(&line_of(&request), request.clone());
        let mut out = Vec::new();
        let Ok(xid) = actor.client.ask(self.cx.now, request, &mut out) else {
            // The client has no connection or no session. The recipe learns that from another event.
            return;
        };

        actor.recipe_xid = Some(xid);
        actor.asked(Some(xid), shown.clone());
        actor.pending_requests.insert(xid, shown.clone());
        self.cx.record(|| TraceEvent::Asked { client: self.id, server: Some(actor.home), request: shown });
        self.carry_out(out);
    }

    /// The client got a response, perhaps to its recipe's request.
    pub(super) fn on_recipe_answer(&mut self, xid: i32, answer: Result<(Zxid, Response), RequestError>) {
        let Some(actor) = self.actor_mut().filter(|actor| actor.recipe_xid == Some(xid)) else { return };
        actor.recipe_xid = None;
        let answer = match actor.client.ending() {
            Some(ending) => Err(RequestError::Over(ending)),
            None => answer,
        };
        self.with_recipe(|recipe, now, out| recipe.on_answer(now, answer, out));
    }

    /// After its session has expired, a program opens another one, and its recipe starts again.
    pub(super) fn reopen_session(&mut self, ending: Ending) {
        let wished_ms = self.cx.options.spec.session_ms;
        let Some(actor) = self.actor_mut() else { return };
        if ending == Ending::Expired && actor.runs_recipe() {
            actor.client = Client::new(wished_ms);
            actor.recipe_xid = None;
            self.redial(REDIAL);
        }
    }
}
