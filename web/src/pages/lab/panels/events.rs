//! What happened, in words, newest first.

use crate::widgets::context::{Lab, use_lab};
use yew::prelude::*;
use zebu_lab_model::action::Action;
use zebu_lab_model::history::event_index::Entry;
use zebu_lab_model::history::importance::Importance;
use zebu_lab_model::texts::Key;
use zebu_lab_model::texts::captions::caption;

pub const SHOWN: usize = 60;

#[derive(Properties, PartialEq)]
pub struct EventListProps {
    /// Oldest first.
    pub entries: Vec<Entry>,
    /// The moment that is shown.
    pub now: u64,
    /// Acknowledgements that commit.
    pub need: usize,
}

#[component]
pub fn EventList(EventListProps { entries, now, need }: &EventListProps) -> Html {
    let Lab { texts: t, send } = &use_lab();
    html! {
        <section class="events-pane" aria-label={t.t(Key::EventsTitle)}>
            if entries.is_empty() {
                <p class="quiet">{ t.t(Key::EventsNone) }</p>
            }
            <ol class="events" data-testid="event-list">
                { for entries.iter().rev().map(|e| {
                    let words = caption(t, &e.what, *need);
                    let later = e.event > *now;
                    let go = send.reform({
                        let event = e.event;
                        move |_: MouseEvent| Action::Seek(event)
                    });
                    html! {
                        <li class={classes!("event", later.then_some("later"),
                                (e.importance == Importance::Highlight).then_some("landmark"), (e.importance <= Importance::Small).then_some("small"))}>
                            <button type="button" class="when mono" onclick={go} title={t.fill(Key::EventsGo, &[("n", &e.event)])}>
                                { format!("{:.2}", e.at.0 as f64 / 1e6) }
                            </button>
                            <div>
                                <p class="what">{ words.as_ref().map_or_default(|w| w.text.clone()) }</p>
                                if let Some(why) = words.map(|w| w.why).filter(|w| !w.is_empty()) {
                                    <p class="because">{ why }</p>
                                }
                            </div>
                        </li>
                    }
                }) }
            </ol>
        </section>
    }
}
