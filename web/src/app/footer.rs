//! The row of controls below the picture. All others are behind Tools.

use super::App;
use crate::browser;
use crate::pages::lab::caption::{progress, steps};
use crate::pages::lab::puzzle::controls::time_buttons;
use crate::pages::lab::timeline::{TimelineBar, lanes, time_travel};
use crate::pages::lab::view_switch::live_pages;
use crate::pages::lab::your_turn::score;
use crate::widgets::kept::kept;
use crate::widgets::playback::play_button;
use crate::widgets::{Button, chart};
use yew::prelude::*;
use zebu_lab_model::action::view_options::ViewAction;
use zebu_lab_model::action::{Action, Panel, View};
use zebu_lab_model::charts;
use zebu_lab_model::frames::schedule::PagePart;
use zebu_lab_model::history::axis::Axis;
use zebu_lab_model::live::knowledge;
use zebu_lab_model::pictures::bands;
use zebu_lab_model::route::Route;
use zebu_lab_model::state::lesson_text::ScenarioText;
use zebu_lab_model::texts::{Key, invariants};

impl App {
    pub(super) fn welcome_footer(&self) -> Html {
        let (state, t) = (&self.state, &self.state.texts);
        let article = Route::Article(String::new()).to_string();

        html! {
            <footer class="welcome-foot">
                <div class="invitation">
                    { self.suggested_fault() }
                    if state.has_article() {
                        <a class="btn way-on" href={article}>{ t.t(Key::ArticleRead) }{ " ↓" }</a>
                    }
                    { self.way_back() }
                    { self.alert() }
                    { play_button(t, state.player().is_playing(), "round") }
                    if state.layout.is_classroom { { self.classroom_buttons() } }
                </div>
                <p class="gesture-hint">{ t.t(self.welcome_hint()) }</p>
            </footer>
        }
    }

    /// Above the article a finger neither draws nor drags.
    fn welcome_hint(&self) -> Key {
        if self.state.has_article() && browser::media("(pointer: coarse)") { Key::BarTaps } else { Key::BarGestures }
    }

    pub(super) fn footer(&self, scenario: Option<ScenarioText>) -> Html {
        let (state, t) = (&self.state, &self.state.texts);
        let referee = state.playback.referee();

        html! {
            <footer class={classes!("foot", state.has_player().then_some("has-player"))}>
                if state.live().is_some() { { live_pages(state) } }
                <div class="transport" hidden={!state.has_player() || referee.is_some()}>
                    { play_button(t, state.player().is_playing(), "round primary play-button") }
                    <Button label={t.t(Key::PlayStep)} action={Action::NextWave} title={t.t(Key::PlayStepTitle)}/>
                </div>
                { kept(self.parts.show(PagePart::Foot, || self.timeline())) }
                { self.remark() }
                <div class="next-row">
                    { self.alert() }
                    { self.way_back() }
                    if let Some(referee) = referee {
                        { time_buttons(state, referee) }
                    } else if let Some(scenario) = &scenario {
                        { progress(t, scenario) }
                        { steps(t, scenario) }
                    } else {
                        { self.suggested_fault() }
                    }
                    { self.tools_button() }
                </div>
            </footer>
        }
    }

    fn suggested_fault(&self) -> Option<Html> {
        let suggestion = self.state.suggestion()?;
        let (actions, send) = (suggestion.actions(), self.send.clone());

        // Not `disabled`, which would take the keyboard's focus away during the election.
        let is_idle = actions.is_empty().then_some("true");
        let onclick = move |_| actions.iter().for_each(|action| send.emit(action.clone()));
        Some(html! {
            <button type="button" class="btn primary suggestion" aria-disabled={is_idle} {onclick}>
                { suggestion.label(&self.state.texts) }
            </button>
        })
    }

    fn way_back(&self) -> Option<Html> {
        // Live has a button for the stage among those of its pages.
        if self.state.live().is_some() {
            return None;
        }

        let choice = self.state.way_back()?;
        let label = self.state.texts.t(match choice {
            ViewAction::Show(View::Stage) | ViewAction::Parts(_) => Key::BarToStage,
            ViewAction::Show(_) => Key::BarToLesson,
            _ => Key::BarStopFollowing,
        });
        let title = format!("{label} (Esc)");
        Some(html! { <Button class="way-back" {label} {title} action={Action::View(choice)}/> })
    }

    /// A search that goes on, or an invariant that is violated.
    fn alert(&self) -> Option<Html> {
        let (state, t) = (&self.state, &self.state.texts);
        if state.searching().is_some() {
            return Some(html! { <Button label={t.t(Key::SearchCancel)} action={Action::CancelSearch}/> });
        }

        let name = match state.view().checks.iter().find(|check| check.broken.is_some()) {
            // The picture of the seat shows it without the terms of the rule.
            Some(check) if state.view_options.view != View::Seat => &*check.name,
            _ if state.timeline().diverged().is_some() => "replay",
            _ => return None,
        };
        let label = t.fill(Key::BarViolated, &[("rule", &invariants::title(t, name))]);
        Some(html! { <p class="violation" role="alert"><Button {label} action={Action::Show(Panel::Checks)}/></p> })
    }

    /// The line below the timeline: what the picture doesn't tell, or else that it can be touched.
    fn remark(&self) -> Html {
        let (state, t) = (&self.state, &self.state.texts);
        let view = state.view_options.view;
        let left_out =
            if view.needs_stream() { knowledge::without_details(state.playback.mirror()) } else { Vec::new() };
        let hint = if state.playback.deployment().is_some() { Key::SiteHint } else { Key::BarTouch };

        html! {
            <div class="bar-remark">
                if let Some(tried) = state.searching() {
                    <p role="status">{ t.fill(Key::SearchRunning, &[("n", &tried)]) }</p>
                } else if !left_out.is_empty() {
                    <p data-testid="left-out">{ t.fill(Key::LiveLeftOut, &[("servers", &t.servers(&left_out))]) }</p>
                } else if let Some(lesson) = state.scenario() {
                    if state.layout.is_classroom && !state.has_player() { <p>{ t.own(lesson.title()) }</p> }
                } else if state.is_following() {
                    <p data-testid="score">{ score(t, state.following.score.count()) }</p>
                } else if view == View::Stage && state.mode.takes_commands() {
                    <p class="gesture-hint">{ t.t(hint) }</p>
                }
                if let Some(skipped) = state.player().skipped() {
                    <p class="skipped" data-testid="skipped">{ t.fill(Key::BarSkipped, &[("time", &t.duration(skipped))]) }</p>
                }
            </div>
        }
    }

    fn timeline(&self) -> Html {
        let (state, run) = (&self.state, self.state.timeline());
        let position = state.texts.fill(
            Key::PlayTimelineValue,
            &[("n", &run.moment()), ("all", &run.frontier()), ("time", &self.simulated_time())],
        );

        html! {
            <>
                { self.chart() }
                { self.lanes() }
                <TimelineBar overview={state.overview()} {position} is_large={state.layout.is_classroom}>
                    { self.editor_page().map(|page| page.pins()) }
                    { self.preview() }
                </TimelineBar>
            </>
        }
    }

    pub(super) fn simulated_time(&self) -> String {
        self.state.texts.fill(Key::TimeS, &[("n", &format!("{:.2}", self.state.view().at.0 as f64 / 1e6))])
    }

    fn lanes(&self) -> Option<Html> {
        let (state, run) = (&self.state, self.state.timeline());
        if !state.shown_panels().contains(&Panel::Timeline) {
            return None;
        }

        let is_zookeeper = state.spec().protocol.is_zookeeper();
        let model =
            bands::model(run.history(), &state.playback.servers(), is_zookeeper, (run.moment(), run.frontier()));
        Some(lanes(&state.texts, &model))
    }

    fn chart(&self) -> Option<Html> {
        let run = self.state.timeline();
        let (chart, end) = (charts::run::chart(&self.state.texts, run)?, run.measurements().0.millis().max(1));
        Some(chart::view(&chart, &self.send.reform(move |time| Action::SeekPlace(time as f32 / end as f32))))
    }

    fn preview(&self) -> Html {
        let Some((moment, view)) = &self.state.time.preview else { return html! {} };
        let share = Axis::of(self.state.timeline().history()).share(*moment);
        time_travel::preview(&self.state.texts, *moment, view, share)
    }
}
