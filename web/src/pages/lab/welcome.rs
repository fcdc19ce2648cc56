//! The words and buttons of the first screen.

use crate::widgets::context::{Lab, use_lab};
use crate::widgets::{Button, icons};
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;
use zebu_lab_model::action::{Action, LiveAction};
use zebu_lab_model::course::outline::PATHS;
use zebu_lab_model::lessons::scenarios::FIRST;
use zebu_lab_model::route::Route;
use zebu_lab_model::texts::Key;

#[derive(Properties, PartialEq)]
pub struct Props {
    pub leader: Option<ServerId>,
    /// The commands that give the ensemble a quorum again. Empty while it has one.
    pub repairs: Vec<Command>,
    pub offers_ways: bool,
}

/// The invitation to stop the leader, to begin the course or to explore, and after that two more ways on.
#[component]
pub fn Invitation(Props { leader, repairs, offers_ways }: &Props) -> Html {
    let Lab { texts, send } = use_lab();
    let (icon, label, commands) = if repairs.is_empty() {
        (icons::kill(), texts.t(Key::WelcomeStop), leader.iter().map(|&server| Command::Kill { server }).collect())
    } else {
        (icons::restart(), texts.t(Key::WelcomeRepair), repairs.clone())
    };
    // Not `disabled`, which would take the keyboard's focus away during the election.
    let is_idle = commands.is_empty().then_some("true");
    let onclick = move |_: MouseEvent| commands.iter().for_each(|command| send.emit(Action::Command(command.clone())));

    let way = |name: Key, about: Key, action: Action| {
        let (name, about) = (texts.t(name), texts.t(about));
        html! {
            <Button class="way-on" label={format!("{name} {about}")} {action}>
                <b>{ &name }</b>{ " " }<span>{ &about }</span>
            </Button>
        }
    };
    html! {
        <div class="invitation">
            <button type="button" class="btn primary" aria-disabled={is_idle} {onclick}>{ icon }{ label }</button>
            { way(Key::CourseTitle, Key::WelcomeCourseAbout, Action::Route(Route::lesson(FIRST, PATHS.first()).to_string())) }
            <a class="btn way-on" href={Route::Explore(Vec::new()).to_string()}>
                <b>{ texts.t(Key::WelcomeExplore) }</b>{ " " }<span>{ texts.t(Key::WelcomeExploreAbout) }</span>
            </a>
            if *offers_ways {
                { way(Key::AppFree, Key::WelcomeFreeAbout, Action::Leave) }
                { way(Key::LiveTitle, Key::WelcomeLiveAbout, Action::Live(LiveAction::Open)) }
            }
        </div>
    }
}
