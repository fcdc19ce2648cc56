//! Runs recipes at simulated clients: carries out what [`Recipe`] returns.

use crate::sim::client_events::REDIAL;
use crate::sim::command::ClientId;
use crate::sim::typed::trace::TraceEvent;
use crate::sim::{CommandError, World};
use alloc::format;
use alloc::string::ToString;
use alloc::vec::Vec;
use zebu_client::client::{Client, Ending, RequestError, command_line};
use zebu_client::recipe::{Output, Recipe, RecipeCommand, Spec, SpecError};
use zebu_protocol::id::Zxid;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::{Request, Response};
use zebu_stream::message::ClientRequest;

impl World {
    pub(in crate::sim) fn check_recipe_start(&self, id: ClientId, line: &str) -> Result<(), CommandError> {
        self.check_awake(id)?;
        if self.clients.get(&id).and_then(|a| a.recipe.as_ref()).is_some_and(|recipe| !recipe.is_over()) {
            return Err(CommandError::RecipeRuns(id));
        }
        Ok(line.parse::<Spec>().map(|_| ())?)
    }

    pub(in crate::sim) fn check_recipe_command(&self, id: ClientId, line: &str) -> Result<(), CommandError> {
        self.check_awake(id)?;
        if self.clients.get(&id).and_then(|a| a.recipe.as_ref()).is_none_or(Recipe::is_over) {
            return Err(CommandError::NoRecipe(id));
        }
        line.parse::<RecipeCommand>().map(|_| ()).map_err(|e: SpecError| e.into())
    }

    pub(in crate::sim) fn run_recipe(&mut self, id: ClientId, spec: Spec) {
        let seed = self.rng.next_u64();
        let Some(actor) = self.clients.get_mut(&id) else { return };
        actor.recipe = Some(Recipe::new(spec, &id.to_string(), seed));
        actor.recipe_xid = None;
        if let Some(session) = actor.client.session().filter(|_| actor.client.is_served()) {
            self.recipe(id, |recipe, now, out| recipe.on_connected(now, session, false, out));
        }
    }

    pub(in crate::sim) fn control_recipe(&mut self, id: ClientId, command: &RecipeCommand) {
        self.recipe(id, |recipe, now, out| recipe.command(now, command, out));
    }

    /// Calls a method of a client's recipe, if it has one, and carries out the outputs.
    pub(in crate::sim) fn recipe(&mut self, id: ClientId, call: impl FnOnce(&mut Recipe, Instant, &mut Vec<Output>)) {
        let now = self.now;
        let Some(actor) = self.clients.get_mut(&id).filter(|a| !a.dead) else { return };
        let Some(recipe) = actor.recipe.as_mut().filter(|recipe| !recipe.is_over()) else { return };
        let mut out = Vec::new();
        call(recipe, now, &mut out);
        let (kind, path) = (recipe.spec().kind, recipe.spec().path.clone());
        for output in out {
            match output {
                Output::Request(request) => self.send_recipe_request(id, request),
                Output::Event(what) => {
                    self.record(|| TraceEvent::Recipe { client: id, recipe: kind, path: path.clone(), what });
                }
            }
        }
        if let Some(actor) = self.clients.get_mut(&id) {
            actor.set_timer();
        }
    }

    fn send_recipe_request(&mut self, id: ClientId, request: Request) {
        let now = self.now;
        let Some(actor) = self.clients.get_mut(&id) else { return };
        let text = format!("{} {}", command_line::name(&request), command_line::label(&request));
        let shown = ClientRequest::new(&text, request.clone());
        let mut out = Vec::new();
        let Ok(xid) = actor.client.ask(now, request, &mut out) else {
            // It is told about the end of the connection or the session separately.
            return;
        };
        actor.recipe_xid = Some(xid);
        actor.asked(Some(xid), shown.clone());
        actor.lines.insert(xid, shown.clone());
        let server = Some(actor.home);
        self.record(|| TraceEvent::Asked { client: id, server, request: shown });
        self.client_outputs(id, out);
    }

    /// A client got a response, perhaps to its recipe's request.
    pub(in crate::sim) fn on_recipe_answer(
        &mut self,
        id: ClientId,
        xid: i32,
        answer: Result<(Zxid, Response), RequestError>,
    ) {
        let Some(actor) = self.clients.get_mut(&id).filter(|a| a.recipe_xid == Some(xid)) else { return };
        actor.recipe_xid = None;
        let answer = match actor.client.ending() {
            Some(ending) => Err(RequestError::Over(ending)),
            None => answer,
        };
        self.recipe(id, |recipe, now, out| recipe.on_answer(now, answer, out));
    }

    pub(in crate::sim) fn is_recipe_time(&self, id: ClientId, at: Instant) -> bool {
        let recipe = self.clients.get(&id).and_then(|a| a.recipe.as_ref());
        recipe.and_then(Recipe::deadline).is_some_and(|deadline| deadline <= at)
    }

    /// Time has passed for a client's recipe. Returns whether it had something to do.
    pub(in crate::sim) fn on_recipe_time(&mut self, id: ClientId) -> bool {
        let due = self.is_recipe_time(id, self.now);
        if due {
            self.recipe(id, |recipe, now, out| recipe.on_time(now, out));
        }
        due
    }

    /// After its session has expired, a program opens another one, and its recipe starts again.
    pub(in crate::sim) fn reopen_session(&mut self, id: ClientId, ending: Ending) {
        let wished_ms = self.spec.session_ms;
        let Some(actor) = self.clients.get_mut(&id) else { return };
        if ending == Ending::Expired && actor.recipe.as_ref().is_some_and(|recipe| !recipe.is_over()) {
            actor.client = Client::new(wished_ms);
            actor.recipe_xid = None;
            self.redial(id, REDIAL);
        }
    }
}
