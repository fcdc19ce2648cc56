//! Runs recipes at simulated clients: carries out what [`Recipe`] returns.

use crate::sim::CommandError;
use crate::sim::clients::Clients;
use crate::sim::clients::events::REDIAL;
use crate::sim::command::ClientId;
use crate::sim::context::Context;
use crate::sim::net::Net;
use crate::sim::process::Processes;
use crate::sim::typed::trace::TraceEvent;
use alloc::format;
use alloc::string::ToString;
use alloc::vec::Vec;
use zebu_client::client::{Client, Ending, RequestError, command_line};
use zebu_client::recipe::{Output, Recipe, RecipeCommand, Spec, SpecError};
use zebu_protocol::id::Zxid;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::{Request, Response};
use zebu_stream::message::ClientRequest;

impl Clients {
    pub fn check_recipe_start(&self, id: ClientId, line: &str) -> Result<(), CommandError> {
        self.check_awake(id)?;
        if self.actors.get(&id).and_then(|a| a.recipe.as_ref()).is_some_and(|recipe| !recipe.is_over()) {
            return Err(CommandError::RecipeRuns(id));
        }
        Ok(line.parse::<Spec>().map(|_| ())?)
    }

    pub fn check_recipe_command(&self, id: ClientId, line: &str) -> Result<(), CommandError> {
        self.check_awake(id)?;
        if self.actors.get(&id).and_then(|a| a.recipe.as_ref()).is_none_or(Recipe::is_over) {
            return Err(CommandError::NoRecipe(id));
        }
        line.parse::<RecipeCommand>().map(|_| ()).map_err(|e: SpecError| e.into())
    }

    pub fn run_recipe(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes, id: ClientId, spec: Spec) {
        let seed = cx.rng.next_u64();
        let Some(actor) = self.actors.get_mut(&id) else { return };
        actor.recipe = Some(Recipe::new(spec, &id.to_string(), seed));
        actor.recipe_xid = None;
        if let Some(session) = actor.client.session()
            && actor.client.is_served()
        {
            self.recipe(cx, net, processes, id, |recipe, now, out| recipe.on_connected(now, session, false, out));
        }
    }

    pub fn control_recipe(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        id: ClientId,
        command: &RecipeCommand,
    ) {
        self.recipe(cx, net, processes, id, |recipe, now, out| recipe.command(now, command, out));
    }

    /// Calls a method of a client's recipe, if it has one, and carries out the outputs.
    pub(super) fn recipe(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        id: ClientId,
        call: impl FnOnce(&mut Recipe, Instant, &mut Vec<Output>),
    ) {
        let now = cx.now;
        let Some(actor) = self.actors.get_mut(&id).filter(|a| !a.dead) else { return };
        let Some(recipe) = actor.recipe.as_mut().filter(|recipe| !recipe.is_over()) else { return };
        let mut out = Vec::new();
        call(recipe, now, &mut out);
        let (kind, path) = (recipe.spec().kind, recipe.spec().path.clone());
        for output in out {
            match output {
                Output::Request(request) => self.send_recipe_request(cx, net, processes, id, request),
                Output::Event(what) => {
                    cx.record(|| TraceEvent::Recipe { client: id, recipe: kind, path: path.clone(), what });
                }
            }
        }
        if let Some(actor) = self.actors.get_mut(&id) {
            actor.set_timer();
        }
    }

    fn send_recipe_request(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        id: ClientId,
        request: Request,
    ) {
        let now = cx.now;
        let Some(actor) = self.actors.get_mut(&id) else { return };
        let text = format!("{} {}", command_line::name(&request), command_line::label(&request));
        let shown = ClientRequest::new(&text, request.clone());
        let mut out = Vec::new();
        let Ok(xid) = actor.client.ask(now, request, &mut out) else {
            // It is told about the end of the connection or the session separately.
            return;
        };
        actor.recipe_xid = Some(xid);
        actor.asked(Some(xid), shown.clone());
        actor.pending_requests.insert(xid, shown.clone());
        let server = Some(actor.home);
        cx.record(|| TraceEvent::Asked { client: id, server, request: shown });
        self.carry_out(cx, net, processes, id, out);
    }

    /// A client got a response, perhaps to its recipe's request.
    pub(super) fn on_recipe_answer(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        id: ClientId,
        xid: i32,
        answer: Result<(Zxid, Response), RequestError>,
    ) {
        let Some(actor) = self.actors.get_mut(&id).filter(|a| a.recipe_xid == Some(xid)) else { return };
        actor.recipe_xid = None;
        let answer = match actor.client.ending() {
            Some(ending) => Err(RequestError::Over(ending)),
            None => answer,
        };
        self.recipe(cx, net, processes, id, |recipe, now, out| recipe.on_answer(now, answer, out));
    }

    pub fn is_recipe_time(&self, id: ClientId, at: Instant) -> bool {
        let recipe = self.actors.get(&id).and_then(|a| a.recipe.as_ref());
        recipe.and_then(Recipe::deadline).is_some_and(|deadline| deadline <= at)
    }

    /// Time has passed for a client's recipe. Returns whether it had something to do.
    pub(super) fn on_recipe_time(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        id: ClientId,
    ) -> bool {
        let due = self.is_recipe_time(id, cx.now);
        if due {
            self.recipe(cx, net, processes, id, |recipe, now, out| recipe.on_time(now, out));
        }
        due
    }

    /// After its session has expired, a program opens another one, and its recipe starts again.
    pub(super) fn reopen_session(&mut self, cx: &mut Context, id: ClientId, ending: Ending) {
        let wished_ms = cx.options.spec.session_ms;
        let Some(actor) = self.actors.get_mut(&id) else { return };
        if ending == Ending::Expired && actor.recipe.as_ref().is_some_and(|recipe| !recipe.is_over()) {
            actor.client = Client::new(wished_ms);
            actor.recipe_xid = None;
            self.redial(cx, id, REDIAL);
        }
    }
}
