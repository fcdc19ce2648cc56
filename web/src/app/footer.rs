//! What is below the picture: the bar that belongs to it, playback, and the way through a lesson.

use super::App;
use crate::pages::lab::caption::Steps;
use crate::pages::lab::faults::timed;
use crate::pages::lab::puzzle::controls::time_buttons;
use crate::pages::lab::timeline::{TimelineBar, time_travel};
use crate::pages::lab::view_switch::ViewSwitch;
use crate::pages::lab::welcome::Invitation;
use crate::pages::lab::your_turn::{PlaceList, message_buttons};
use crate::widgets::kept::kept;
use crate::widgets::playback::{Controls, play_button};
use crate::widgets::{Button, chart, icons};
use yew::prelude::*;
use zebu_core::sim::command::Command;
use zebu_core::typed::view::DisplayState;
use zebu_lab_model::action::view_options::ViewAction;
use zebu_lab_model::action::{Action, Dialog, Panel, View};
use zebu_lab_model::charts;
use zebu_lab_model::course::page::Page;
use zebu_lab_model::frames::schedule::Part;
use zebu_lab_model::live::knowledge;
use zebu_lab_model::pictures::bands;
use zebu_lab_model::state::Situation;
use zebu_lab_model::state::lesson_text::ScenarioText;
use zebu_lab_model::texts::Key;
use zebu_lab_model::texts::invariants;

impl App {
    pub(super) fn footer(&self, scenario: Option<ScenarioText>) -> Html {
        let state = &self.state;
        if let Some(welcome) = state.mode.welcome() {
            return html! {
                <footer class="welcome-foot">
                    <Invitation leader={state.playback.leader().map(|leader| leader.id)} repairs={self.repairs()} offers_ways={welcome.offers_ways}/>
                    <div class="picture-bar">
                        { play_button(&state.texts, state.player().is_playing(), "round") }
                        { self.remarks() }
                        if state.layout.is_classroom { { self.classroom_buttons() } }
                    </div>
                </footer>
            };
        }

        let is_detailed = state.shown_panels().contains(&Panel::Timeline);
        html! {
            <footer class={classes!("foot", is_detailed.then_some("is-detailed"))}>
                { self.picture_bar() }
                if state.has_player() { { kept(self.parts.show(Part::Foot, || self.playback())) } }
                if let Some(referee) = state.playback.referee() {
                    { time_buttons(state, referee) }
                } else if let Some(scenario) = scenario {
                    <Steps {scenario} is_playing={state.player().is_playing()}/>
                } else if state.is_following() {
                    { message_buttons(&state.texts, state.following.score()) }
                }
            </footer>
        }
    }

    fn picture_bar(&self) -> Html {
        let (state, t) = (&self.state, &self.state.texts);
        html! {
            <div class="picture-bar">
                <ViewSwitch shown={state.view_options.view} protocol={state.spec().protocol}
                    has_seat={state.mode.has_seat() || state.view_options.view == View::Seat} has_events={state.playback.has_events()}/>
                if state.is_following() && !state.viewpoint().places_to_take(&state.playback).is_empty() {
                    <PlaceList servers={state.viewpoint().places_to_take(&state.playback)} you={state.viewpoint().you(&state.playback)}/>
                } else if state.mode.can_follow(&state.playback) && !state.is_following() && state.scenario().is_none() {
                    <Button class="follow-button" label={t.t(Key::FollowBegin)} action={Action::NextMessage} title={format!("{} (m)", t.t(Key::FollowBegin))}/>
                }
                if state.layout.is_classroom {
                    { self.classroom_buttons() }
                    <Button class="ghost notes-button" label={t.t(Key::ClassroomNotes)} action={Action::Notes}/>
                } else if !state.layout.is_embedded && !state.view_options.view.is_page() {
                    <Button class="ghost" label={t.t(Key::LegendButton)} action={Action::View(ViewAction::Legend)}
                        pressed={state.view_options.legend} title={format!("{} (l)", t.t(Key::LegendButton))}/>
                    if state.scenario().is_some() {
                        <Button class="ghost" label={t.t(Key::HeadTools)} action={Action::Tools} pressed={state.layout.tools} title={t.t(Key::HeadToolsTitle)}/>
                    }
                }
                { timed::bar(state) }
                { self.remarks() }
            </div>
        }
    }

    fn classroom_buttons(&self) -> Html {
        let label = self.state.texts.t(Key::ClassroomLeave);
        let title = format!("{label} (s)");
        html! {
            <>
                <Button class="icon-only" label={self.state.texts.t(Key::CourseTitle)}
                    action={Action::Open(Some(Dialog::Course(Page::Overview)))}>{ icons::course() }</Button>
                <Button class="icon-only" {label} {title} action={Action::Classroom}>{ icons::leave_frame() }</Button>
            </>
        }
    }

    /// What needs attention, or else how to change the picture by hand.
    fn remarks(&self) -> Html {
        let (state, t) = (&self.state, &self.state.texts);
        let broken = state.view().checks.iter().find(|check| check.broken.is_some()).map(|check| &*check.name);
        // The picture of the seat shows it without the terms of the rule.
        let broken = broken.filter(|_| state.view_options.view != View::Seat);
        let broken = broken.or(state.timeline().diverged().map(|_| "replay"));
        let hint = if state.playback.deployment().is_some() { Key::SiteHint } else { Key::BarGestures };
        let needs_stream = state.view_options.view.needs_stream();
        let left_out = knowledge::without_details(state.playback.mirror().filter(|_| needs_stream));
        let has_gestures =
            state.scenario().is_none() && state.view_options.view == View::Stage && state.mode.takes_commands();

        html! {
            <>
                if let Some(tried) = state.searching() {
                    <p class="bar-remark" role="status">{ t.fill(Key::SearchRunning, &[("n", &tried)]) }</p>
                    <Button label={t.t(Key::SearchCancel)} action={Action::CancelSearch}/>
                } else if let Some(name) = broken {
                    <p class="violation" role="alert">
                        <Button label={t.fill(Key::BarViolated, &[("rule", &invariants::title(t, name))])} action={Action::Show(Panel::Checks)}/>
                    </p>
                } else if let Some(stopped) = time_travel::stopped(t, state.time.stopped_at(state.timeline())) {
                    <p class="bar-remark" role="status" data-testid="stopped">{ stopped }</p>
                } else if !left_out.is_empty() {
                    <p class="bar-remark" data-testid="left-out">{ t.fill(Key::LiveLeftOut, &[("servers", &t.servers(&left_out))]) }</p>
                } else if has_gestures {
                    <p class="bar-remark gesture-hint">{ t.t(hint) }</p>
                }
                if self.has_cut_link() && state.mode.takes_commands() {
                    <Button class="repair-links" label={t.t(Key::BarRepair)} action={Action::Command(Command::HealAll)}
                        title={format!("{} (h)", t.t(Key::BarRepair))}/>
                }
            </>
        }
    }

    fn has_cut_link(&self) -> bool {
        self.state.view().links.iter().any(|link| link.cut)
    }

    /// The commands that give the ensemble of the first screen a quorum again.
    fn repairs(&self) -> Vec<Command> {
        if Situation::of(&self.state.playback) != Situation::NoQuorum {
            return Vec::new();
        }
        let servers = self.state.view().servers.iter().filter_map(|server| match server.state {
            DisplayState::Down => Some(Command::Restart { server: server.id }),
            _ => server.paused.then_some(Command::Resume { server: server.id }),
        });
        servers.chain(self.has_cut_link().then_some(Command::HealAll)).collect()
    }

    fn playback(&self) -> Html {
        let (state, t) = (&self.state, &self.state.texts);
        let (run, player) = (state.timeline(), state.player());
        let (now, frontier) = (run.moment(), run.frontier());
        let time = t.fill(Key::TimeS, &[("n", &format!("{:.2}", state.view().at.0 as f64 / 1e6))]);

        let bookmarks = state.time.bookmarks.iter().filter(|mark| mark.line == run.branch());
        let bookmarks: Vec<u64> = bookmarks.map(|mark| mark.moment).collect();
        let is_zookeeper = state.spec().protocol.is_zookeeper();
        let model = bands::model(run.history(), &state.playback.servers(), is_zookeeper, (now, frontier), &bookmarks);
        let preview = html! { <>{ self.editor_page().map(|page| page.pins()) }{ self.preview() }</> };

        html! {
            <>
                { self.chart() }
                <Controls playing={player.is_playing()} speed={player.speed_text()} past={now > 0} can_follow={state.mode.can_follow(&state.playback) && state.scenario().is_some() && !state.is_following()}/>
                <TimelineBar {model} {now} {frontier} time={time.clone()} {preview}/>
                <p class="run-position">
                    if let Some(lesson) = state.scenario().filter(|_| state.layout.is_classroom) { <b>{ t.own(lesson.title()) }</b>{ " · " } }
                    { time }{ " · " }
                    if let Some(skipped) = player.skipped() {
                        <span data-testid="skipped">{ t.fill(Key::BarSkipped, &[("time", &t.duration(skipped))]) }</span>
                    } else {
                        { t.fill(Key::PlayEvent, &[("n", &now), ("all", &frontier)]) }
                    }
                </p>
            </>
        }
    }

    fn chart(&self) -> Option<Html> {
        let run = self.state.timeline();
        let (chart, end) = (charts::run::chart(&self.state.texts, run)?, run.measurements().0.millis().max(1));
        Some(chart::view(&chart, &self.send.reform(move |time| Action::SeekPlace(time as f32 / end as f32))))
    }

    fn preview(&self) -> Html {
        let Some((moment, view)) = &self.state.time.preview else { return html! {} };
        let history = self.state.timeline().history();
        time_travel::preview(&self.state.texts, *moment, view, history.place(*moment) / history.length().max(1.0))
    }
}
