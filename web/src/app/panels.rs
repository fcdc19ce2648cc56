//! The panels around the picture: what of the state each of them shows.

use super::App;
use crate::pages::lab::faults::links::Links;
use crate::pages::lab::faults::{Faults, timed};
use crate::pages::lab::panels::checks::Checks;
use crate::pages::lab::panels::clients::Clients;
use crate::pages::lab::panels::events::{EventList, SHOWN};
use crate::pages::lab::panels::inspector::Inspector;
use crate::pages::lab::panels::members::Members;
use crate::pages::lab::panels::protocols::model;
use crate::pages::lab::stage::legend::Legend;
use crate::pages::lab::timeline::time_travel::{self, TimeMenu};
use crate::pages::live;
use crate::widgets::{Button, icons};
use yew::prelude::*;
use zebu_core::config::MemberKind;
use zebu_core::id::{ServerId, SessionId};
use zebu_core::sim::check::Rule;
use zebu_core::sim::trace::TraceEvent;
use zebu_lab_model::action::{Action, Panel};
use zebu_lab_model::forms::inspector::{Inspected, Totals};
use zebu_lab_model::history::axis::Axis;
use zebu_lab_model::history::event_index::Entry;
use zebu_lab_model::live::knowledge;
use zebu_lab_model::pictures::tree::differences;
use zebu_lab_model::state::Mode;
use zebu_lab_model::texts::{Key, captions, next_event};

const LANDMARKS: usize = 40;

impl App {
    /// The buttons that open and close these panels.
    pub(super) fn panel_buttons(&self, panels: Vec<Panel>) -> Html {
        html! {
            <nav class="panel-buttons" aria-label={self.state.texts.t(Key::ToolsPanels)}>
                { for panels.into_iter().map(|panel| self.panel_button(panel)) }
            </nav>
        }
    }

    fn panel_button(&self, panel: Panel) -> Html {
        let is_open = self.state.shown_panels().contains(&panel);
        let onclick = self.send.reform(move |_| if is_open { Action::Hide(panel) } else { Action::Show(panel) });
        html! {
            <button type="button" class="btn" key={panel.name()} data-opens={panel.name()} aria-expanded={is_open.to_string()} {onclick}>
                { icons::panel(panel) }{ self.panel_title(panel) }
            </button>
        }
    }

    /// The open panels beside the picture.
    pub(super) fn drawer(&self) -> Html {
        let (state, t) = (&self.state, &self.state.texts);
        let panels = state.shown_panels();
        if panels.is_empty() && !state.view_options.legend {
            return html! {};
        }

        let framed = |panel: Panel| {
            html! {
                <section key={panel.name()} class="side-panel" data-panel={panel.name()}>
                    <header>
                        <h2>{ self.panel_title(panel) }</h2>
                        <Button class="ghost icon-only" label={t.t(Key::PanelClose)} action={Action::Hide(panel)}>{ icons::close() }</Button>
                    </header>
                    { self.panel(panel) }
                </section>
            }
        };
        html! {
            <aside class="drawer">
                if state.view_options.legend { <Legend legend={self.legend()}/> }
                <div>{ for panels.into_iter().map(framed) }</div>
            </aside>
        }
    }

    fn panel_title(&self, panel: Panel) -> String {
        let key = match panel {
            Panel::Clients => Key::PanelClients,
            Panel::Faults => Key::PanelFaults,
            Panel::Members => Key::PanelMembers,
            Panel::Protocol => Key::PanelProtocol,
            Panel::Server => Key::PanelServer,
            Panel::Events => Key::PanelEvents,
            Panel::Timeline => Key::PanelTimeline,
            Panel::Checks => Key::PanelChecks,
        };
        self.state.texts.fill(key, &[("id", &self.state.selected)])
    }

    fn panel(&self, panel: Panel) -> Html {
        let state = &self.state;
        let now = state.timeline().moment();
        let left_out = knowledge::without_details(state.playback.mirror());
        let has_no_stream = !left_out.is_empty() && left_out.len() == state.view().servers.len();

        match panel {
            Panel::Events if has_no_stream && self.entries().is_empty() => {
                let servers = state.texts.servers(&left_out);
                html! { <p class="live-gap">{ state.texts.fill(Key::LiveNeedsStream, &[("servers", &servers)]) }</p> }
            }
            Panel::Clients => html! {
                <Clients clients={state.view().clients.clone()} servers={state.playback.servers()} free={state.playback.free_client()}
                    left={self.left_of_sessions()} recipes={state.spec().protocol.is_zookeeper() && state.live().is_none()}/>
            },
            Panel::Faults => self.faults(),
            Panel::Members => self.members(),
            Panel::Protocol => model::view(&state.texts, state.view()),
            Panel::Server => self.server_panel(),
            Panel::Events => html! { <EventList entries={self.entries()} {now} need={self.need()}/> },
            Panel::Timeline => self.timeline_details(),
            Panel::Checks => html! { <>{ self.live().assumptions() }{ self.checks() }</> },
        }
    }

    fn server_panel(&self) -> Html {
        let (state, mirror) = (&self.state, self.state.playback.mirror());
        let Some(server) = state.view().servers.iter().find(|server| server.id == state.selected) else {
            return html! {};
        };
        let totals = mirror.and_then(|mirror| Totals::of(mirror.server(server.id)?));
        let (differs, owners) = (differences(&state.scene(), state.selected), self.owners());
        let inspected = Inspected { server: server.clone(), differs, owners, now: state.view().at, totals };

        html! {
            <>
                { mirror.map(|mirror| live::server::overview(state, mirror, server)) }
                if knowledge::has_details(mirror, server.id) {
                    <Inspector {inspected}/>
                }
            </>
        }
    }

    fn faults(&self) -> Html {
        let state = &self.state;
        let voters = state.view().servers.iter().filter(|server| server.kind == MemberKind::Participant);
        let voters: Vec<ServerId> = voters.map(|server| server.id).collect();
        html! {
            <>
                { timed::panel(state, &self.send) }
                <Links servers={state.playback.servers()} {voters} links={state.view().links.clone()} lasso={state.lasso}/>
                if state.live().is_none() {
                    <Faults servers={state.playback.servers()} selected={state.selected} active_faults={state.time.active_faults.clone()}
                        messages={self.messages()}/>
                    <div class="to-checks">{ self.panel_button(Panel::Checks) }</div>
                }
            </>
        }
    }

    fn members(&self) -> Html {
        let state = &self.state;
        let known = state.playback.members().cloned();
        html! { if let Some(members) = known { <Members servers={state.playback.servers()} {members}/> } }
    }

    fn checks(&self) -> Html {
        let state = &self.state;
        let words = |moment| state.texts.fill(Key::CheckReplayBroken, &[("n", &moment), ("seed", &state.spec().seed)]);
        html! { <Checks checks={state.view().checks.clone()} diverged={state.timeline().diverged().map(words)} moments={self.violations()}/> }
    }

    fn timeline_details(&self) -> Html {
        let (state, t) = (&self.state, &self.state.texts);
        let (run, view) = (state.timeline(), state.view());
        let epoch =
            view.servers.iter().filter(|server| server.serving).map(|server| server.epoch).max().unwrap_or_default();
        let next = next_event::text(t, view).unwrap_or_else(|| t.t(Key::PlayNothing));
        let due = view.next.as_ref().map(|next| t.duration(next.event.at.0.saturating_sub(view.at.0)));

        html! {
            <div class="panel-form">
                { time_travel::branches(t, &run.branches(), &Axis::of(run.history())) }
                <TimeMenu servers={state.playback.servers()} {epoch} bookmarks={state.time.bookmarks.clone()} highlights={self.highlights()} incidents={self.live().earlier_incidents()}/>
                if matches!(&state.mode, Mode::Free) && self.editing.is_none() {
                    <Button label={t.t(Key::RecordButton)} action={Action::Record}/>
                }
                if state.live().is_none() {
                    <p class="next-event">{ t.t(Key::PlayNext) }{ ": " }{ next }
                        if let Some(due) = due { { " · " }{ t.fill(Key::PlayIn, &[("time", &due)]) } }
                    </p>
                    if run.moment() < run.frontier() { <p class="quiet small">{ t.t(Key::PlayUndone) }</p> }
                    { time_travel::future(t, &state.time.upcoming, &view.flights, view.at.0) }
                }
            </div>
        }
    }

    fn highlights(&self) -> Vec<(u64, String)> {
        let newest = self.state.timeline().history().highlights().rev().take(LANDMARKS);
        let worded = newest.filter_map(|entry| {
            let words = captions::caption(&self.state.texts, &entry.what, self.need())?;
            Some((entry.event, format!("{:.2} · {}", entry.at.0 as f64 / 1e6, words.text)))
        });
        worded.collect()
    }

    /// Messages that are listed: none during playback, since nobody could press one.
    pub(super) fn messages(&self) -> Vec<zebu_core::sim::view::Flight> {
        let s = &self.state;
        if s.player().is_playing() {
            return Vec::new();
        }
        s.view().flights.iter().filter(|f| !f.message.is_heartbeat).cloned().collect()
    }

    /// The part of the event list around this moment.
    fn entries(&self) -> Vec<Entry> {
        let entries = self.state.timeline().history().entries();
        let now = self.state.timeline().moment();
        let here = entries.partition_point(|e| e.event <= now);
        // What comes next would answer a student's question.
        let ahead = if self.state.is_deciding() { 0 } else { 8 };
        let end = (here + ahead).min(entries.len());
        entries.get(end.saturating_sub(SHOWN)..end).unwrap_or_default().to_vec()
    }

    /// What the leader has left of each session: microseconds, and of how many.
    fn left_of_sessions(&self) -> Vec<(SessionId, u64, u64)> {
        let view = self.state.view();
        let sessions = self.state.playback.leader().into_iter().flat_map(|s| &s.sessions);
        let left = sessions.filter_map(|session| {
            let left = session.expires?.since(view.at).as_micros();
            let of = u64::try_from(session.timeout_ms).unwrap_or(0) * 1000;
            Some((session.id, u64::try_from(left).unwrap_or(u64::MAX).min(of), of))
        });
        left.collect()
    }

    fn owners(&self) -> Vec<(SessionId, String)> {
        self.state.view().clients.iter().filter_map(|c| Some((c.session?, c.id.to_string()))).collect()
    }

    /// The violated invariants with their moments, as far as played.
    fn violations(&self) -> Vec<(Rule, u64)> {
        if self.state.view().checks.iter().all(|c| c.broken.is_none()) {
            return Vec::new();
        }
        let highlights = self.state.timeline().history().highlights();
        highlights
            .filter_map(|e| match &*e.what {
                TraceEvent::Violation { rule, .. } => Some((*rule, e.event)),
                _ => None,
            })
            .collect()
    }
}
