//! What belongs to time beside the slider: branches, bookmarks, run until, what comes next, a look at another moment.

use crate::widgets::context::{Lab, use_lab};
use crate::widgets::forms::{on_submit, value_at, value_of};
use crate::widgets::{Button, Dispatch, icons};
use web_sys::HtmlSelectElement;
use yew::prelude::*;
use zebu_core::id::{Epoch, ServerId, Zxid};
use zebu_core::scenario::RunAction;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::Upcoming;
use zebu_core::sim::view::{DisplayState, Flight, WorldView};
use zebu_lab_model::action::view_options::ViewAction;
use zebu_lab_model::action::{Action, TimeAction, View};
use zebu_lab_model::drawing::point;
use zebu_lab_model::history::axis::Axis;
use zebu_lab_model::history::branches::BranchView;
use zebu_lab_model::history::run_until::Goal;
use zebu_lab_model::pictures::colours::epoch_class;
use zebu_lab_model::texts::{Key, Texts, captions, failures, next_event};
use zebu_scenario_file::saved_run::Bookmark;

/// What a branch is called: the command that made it.
fn branch_words(t: &Texts, line: &BranchView) -> String {
    if line.parent.is_none() {
        return t.t(Key::TimeTravelLineFirst);
    }
    let command = match &line.what {
        Some(RunAction::Give(command)) => command,
        Some(other) => return other.fault_change().map_or_default(|command| failures::command(t, &command)),
        None => return t.t(Key::TimeTravelLineUndone),
    };
    let event = TraceEvent::Command { command: command.clone() };
    captions::caption(t, &event, 0).map_or_else(|| command.to_string(), |c| c.text)
}

/// A branch with its number.
pub fn branch_name(t: &Texts, line: &BranchView) -> String {
    t.fill(Key::TimeTravelLine, &[("n", &line.id), ("what", &branch_words(t, line))])
}

/// The branches of the run, where there is more than one: each a button, as long as it is.
pub fn branches(t: &Texts, branches: &[BranchView], axis: &Axis<'_>) -> Html {
    if branches.len() < 2 {
        return html! {};
    }
    let longest = branches.iter().map(|l| l.length.max(axis.place(l.from))).fold(1.0, f32::max);
    html! {
        <ol class="lines" aria-label={t.t(Key::TimeTravelLines)} data-testid="lines">
            { for branches.iter().map(|line| {
                let words = branch_words(t, line);
                let (from, to) = (axis.place(line.from) / longest * 100.0, line.length / longest * 100.0);
                let style = format!("margin-left:{from:.1}%;width:{:.1}%", (to - from).max(2.0));
                let label = t.fill(Key::TimeTravelLineLabel, &[("n", &line.id), ("from", &line.from), ("end", &line.end), ("what", &words)]);
                html! {
                    <li key={line.id}><Button class={classes!("line", line.current.then_some("current"))} {label} pressed={Some(line.current)}
                        action={Action::Time(TimeAction::Branch(line.id))}>
                        <span class="line-bar" {style}></span><span class="line-name">{ branch_name(t, line) }</span>
                    </Button>
                    if !line.current {
                        <Button class="tiny compare" label={t.fill(Key::BranchesOpen, &[("n", &line.id)])} action={Action::Time(TimeAction::Compare(line.id))}>
                            { t.t(Key::BranchesOpenShort) }
                        </Button>
                    }
                    </li>
                }
            }) }
        </ol>
    }
}

/// What comes next: each a button that runs until it.
pub fn future(t: &Texts, upcoming: &[Upcoming], flights: &[Flight], now: u64) -> Html {
    html! {
        <div class="future" role="group" aria-label={t.t(Key::TimeTravelFutureTitle)} data-testid="future">
            <h3>{ t.t(Key::TimeTravelFuture) }</h3>
            <ol>
                { for upcoming.iter().enumerate().map(|(i, coming)| {
                    let words = next_event::upcoming(t, coming, flights);
                    let wait = t.duration(coming.event.at.0.saturating_sub(now));
                    let label = format!("{}, {wait}", t.fill(Key::TimeTravelFutureRun, &[("what", &words)]));
                    let goal = match coming.message {
                        Some(id) => Goal::Message(id),
                        None => Goal::Passed(coming.event.at),
                    };
                    html! {
                        <li key={i}><Button class={classes!("coming", coming.event.quiet.then_some("quiet"))} {label}
                            action={Action::Time(TimeAction::Until(goal))}><b>{ words }</b>{ " " }<span>{ wait }</span></Button></li>
                    }
                }) }
            </ol>
        </div>
    }
}

/// The value of a highlight that has no moment, only a summary.
const INCIDENT: &str = "incident";

#[derive(Properties, PartialEq)]
pub struct TimeMenuProps {
    pub servers: Vec<ServerId>,
    /// The epoch that a new leader has to pass.
    pub epoch: Epoch,
    pub bookmarks: Vec<Bookmark>,
    /// Highlights to jump to, newest first: moment and words.
    pub highlights: Vec<(u64, String)>,
    /// Incidents of real servers that are older than the run's events, newest first.
    pub incidents: Vec<String>,
}

/// Highlights, “run until”, bookmarks and undo.
#[component]
pub fn TimeMenu(TimeMenuProps { servers, epoch, bookmarks, highlights, incidents }: &TimeMenuProps) -> Html {
    let is_empty = highlights.is_empty() && incidents.is_empty();
    let Lab { texts: t, send } = &use_lab();
    let (zxid, server) = (use_node_ref(), use_node_ref());
    let until = |key: Key, goal: Goal| {
        html! { <Button class="small" label={t.t(key)} action={Action::Time(TimeAction::Until(goal))}/> }
    };
    let (typed, chosen) = (zxid.clone(), server.clone());
    let onsubmit = on_submit(send, move || {
        let (text, at) = (value_of(&typed), ServerId(value_of(&chosen).parse().unwrap_or(1)));
        let goal = zxid_of(&text).map(|zxid| Goal::Committed(zxid, at));
        [Action::Time(goal.map_or(TimeAction::NoZxid(text), TimeAction::Until))]
    });
    let jump = {
        let send = send.clone();
        Callback::from(move |e: Event| {
            if let Some(select) = e.target_dyn_into::<HtmlSelectElement>() {
                if let Ok(moment) = select.value().parse() {
                    send.emit(Action::Seek(moment));
                } else if select.value() == INCIDENT {
                    send.emit(Action::View(ViewAction::Show(View::Incidents)));
                }
                select.set_value("");
            }
        })
    };
    html! {
        <div class="time-panel">
            <select class="landmarks" onchange={jump} aria-label={t.t(Key::PlayLandmarks)} disabled={is_empty}>
                <option value="" selected=true>{ if is_empty { t.t(Key::PlayLandmarksNone) } else { t.t(Key::PlayLandmarks) } }</option>
                { for highlights.iter().map(|(moment, words)| html! { <option key={*moment} value={moment.to_string()}>{ words }</option> }) }
                <>{ for incidents.iter().map(|words| html! { <option value={INCIDENT}>{ words }</option> }) }</>
            </select>
            <h3>{ t.t(Key::TimeTravelUntil) }</h3>
            <div class="fault-buttons">
                { until(Key::TimeTravelUntilLeader, Goal::Leader(*epoch)) }
                { until(Key::TimeTravelUntilReply, Goal::Reply) }
                { until(Key::TimeTravelUntilBroken, Goal::Broken) }
            </div>
            <form class="until-zxid" {onsubmit}>
                <input ref={zxid} type="text" placeholder="1:4" size="6" maxlength="24" aria-label={t.t(Key::TimeTravelUntilZxidLabel)}/>
                <span>{ t.t(Key::TimeTravelUntilZxid) }</span>
                <select ref={server} aria-label={t.t(Key::TimeTravelUntilServerLabel)}>
                    { for servers.iter().enumerate().map(|(i, s)| html! { <option value={s.to_string()} selected={i == 0}>{ s.to_string() }</option> }) }
                </select>
                <button type="submit" class="btn small">{ t.t(Key::TimeTravelUntilGo) }</button>
            </form>
            <h3>{ t.t(Key::TimeTravelMarks) }</h3>
            if bookmarks.is_empty() { <p class="quiet small">{ t.t(Key::TimeTravelMarksNone) }</p> }
            <ol class="bookmarks" data-testid="bookmarks">
                { for bookmarks.iter().enumerate().map(|(i, mark)| bookmark(t, i, mark, send)) }
            </ol>
            <div class="fault-buttons">
                <Button class="small" label={t.t(Key::TimeTravelMark)} title={t.t(Key::TimeTravelMarkTitle)} action={Action::Time(TimeAction::Mark)}/>
                <Button class="small" label={t.t(Key::TimeTravelUndo)} title={t.t(Key::TimeTravelUndoTitle)} action={Action::Time(TimeAction::Undo)}/>
            </div>
        </div>
    }
}

fn bookmark(t: &Texts, index: usize, mark: &Bookmark, send: &Dispatch) -> Html {
    let onchange = send.reform(move |event: Event| Action::Time(TimeAction::Rename(index, value_at(&event))));
    html! {
        <li key={index}>
            <Button class="tiny" label={t.fill(Key::TimeTravelMarkGo, &[("n", &mark.moment)])} action={Action::Time(TimeAction::GoMark(index))}>
                { mark.moment.to_string() }
            </Button>
            <input type="text" value={mark.name.clone()} maxlength="80" aria-label={t.fill(Key::TimeTravelMarkName, &[("n", &mark.moment)])} {onchange}/>
            <Button class="tiny" label={t.fill(Key::TimeTravelMarkDrop, &[("n", &mark.moment)])} action={Action::Time(TimeAction::Unmark(index))}>
                { icons::close() }
            </Button>
        </li>
    }
}

/// `epoch:counter`.
fn zxid_of(text: &str) -> Option<Zxid> {
    let (epoch, counter) = text.trim().split_once(':')?;
    Some(Zxid::new(Epoch(epoch.trim().parse().ok()?), counter.trim().parse().ok()?))
}

/// A small picture of another moment; `share` says where over the timeline it stands, 0 to 1.
pub fn preview(t: &Texts, moment: u64, view: &WorldView, share: f32) -> Html {
    const SIZE: (f64, f64) = (760.0, 500.0);
    let place = |id: ServerId| {
        let share = view.servers.iter().position(|server| server.id == id)? as f64 / view.servers.len() as f64;
        let (sin, cos) = (share * std::f64::consts::TAU).sin_cos();
        Some(point(SIZE.0 * (0.5 + sin * 0.38), SIZE.1 * (0.5 - cos * 0.38)))
    };
    let time = t.fill(Key::TimeS, &[("n", &format!("{:.2}", view.at.0 as f64 / 1e6))]);
    html! {
        <figure class="preview" style={format!("left:max(123px, {:.1}%)", share.clamp(0.0, 1.0) * 100.0)} data-testid="preview">
            <svg viewBox={format!("0 0 {} {}", SIZE.0, SIZE.1)} aria-hidden="true">
                { for view.links.iter().filter(|l| l.cut).filter_map(|l| {
                    let (a, b) = (place(l.from)?, place(l.to)?);
                    Some(html! { <path class="mini-cut" d={format!("M{:.0} {:.0}L{:.0} {:.0}", a.x, a.y, b.x, b.y)}/> })
                }) }
                { for view.servers.iter().filter_map(|s| {
                    let at = place(s.id)?;
                    let kind = match s.state {
                        DisplayState::Down => "down",
                        DisplayState::Looking => "looking",
                        DisplayState::Leading => "leading",
                        DisplayState::Following | DisplayState::Observing => "following",
                    };
                    Some(html! {
                        <g class={classes!("mini", kind, epoch_class(s.epoch))}>
                            <circle cx={format!("{:.0}", at.x)} cy={format!("{:.0}", at.y)} r="46"/>
                            <text x={format!("{:.0}", at.x)} y={format!("{:.0}", at.y + 16.0)} text-anchor="middle">{ s.id.to_string() }</text>
                        </g>
                    })
                }) }
            </svg>
            <figcaption>{ t.fill(Key::TimeTravelPreview, &[("n", &moment), ("time", &time)]) }</figcaption>
        </figure>
    }
}
