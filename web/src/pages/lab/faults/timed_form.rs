//! The form that adds a fault with a size, a duration and a beginning.

use super::number_field::{AFTER, DURATION, NumberField};
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::forms::value_at;
use yew::prelude::*;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::deployment::Location;
use zebu_core::sim::timed_fault::{FailureSpec, FaultChange, FaultSpec};
use zebu_lab_model::action::Action;
use zebu_lab_model::texts::failure_kinds::{FailureKind, Hits, KINDS};
use zebu_lab_model::texts::{Key, Texts, capital, failures};

/// What can fail.
#[derive(Clone, PartialEq)]
pub(super) enum Subject {
    Location(Location),
    Link([Location; 2]),
    Client(ClientId),
    Load,
}

impl Subject {
    fn name(&self, texts: &Texts) -> String {
        match self {
            Subject::Location(location) => capital(&failures::location(texts, location)),
            Subject::Link(ends) => ends.each_ref().map(|end| failures::location(texts, end)).join(" – "),
            Subject::Client(id) => texts.fill(Key::RequestClient, &[("id", id)]),
            Subject::Load => texts.t(Key::TimedLoad),
        }
    }

    fn kinds(&self, has_links: bool) -> Vec<&'static FailureKind> {
        let hits: &[Hits] = match self {
            Subject::Location(_) if has_links => &[Hits::Location, Hits::Link],
            Subject::Location(_) => &[Hits::Location],
            Subject::Link(_) => &[Hits::Link],
            Subject::Client(_) => &[Hits::Client],
            Subject::Load => &[Hits::Load],
        };
        KINDS.iter().filter(|kind| hits.contains(&kind.hits)).collect()
    }

    /// A server has links to the other servers, and a site to the other sites.
    fn other_ends(&self, locations: &[Location]) -> Vec<Location> {
        let Subject::Location(own) = self else { return Vec::new() };
        let is_site = |location: &Location| matches!(location, Location::Site(_));
        locations.iter().filter(|other| *other != own && is_site(other) == is_site(own)).cloned().collect()
    }

    fn failure(&self, name: &str, other_end: Option<&Location>, numbers: &[u32]) -> Option<FailureSpec> {
        let locations = match self {
            Subject::Location(own) => [own].into_iter().chain(other_end).cloned().collect(),
            Subject::Link(ends) => ends.to_vec(),
            Subject::Client(id) => return Some(FailureSpec::PauseClient(*id)),
            Subject::Load => Vec::new(),
        };
        FailureSpec::from_parts(name, &locations, numbers)
    }
}

#[derive(Properties, PartialEq)]
pub(super) struct TimedFaultFormProps {
    pub subjects: Vec<Subject>,
    pub locations: Vec<Location>,
}

#[component]
pub(super) fn TimedFaultForm(TimedFaultFormProps { subjects, locations }: &TimedFaultFormProps) -> Html {
    let Lab { texts, send } = &use_lab();
    let choices = [use_state(String::new), use_state(String::new), use_state(String::new)];

    let names = subjects.iter().map(|subject| subject.name(texts)).collect();
    let (index, subject_list) = choose(texts.t(Key::TimedWhere), names, &choices[0]);
    let Some(subject) = subjects.get(index).cloned() else { return html! {} };

    let mut ends = subject.other_ends(locations);
    let kinds = subject.kinds(!ends.is_empty());
    let names = kinds.iter().map(|kind| texts.t(kind.title)).collect();
    let (index, kind_list) = choose(texts.t(Key::TimedWhat), names, &choices[1]);
    let &FailureKind { name, hits, sizes, .. } = kinds[index];

    if hits != Hits::Link {
        ends.clear();
    }
    let names = ends.iter().map(|end| capital(&failures::location(texts, end))).collect();
    let (index, end_list) = choose(texts.t(Key::TimedOtherEnd), names, &choices[2]);
    let other_end = ends.get(index).cloned();

    let failure = move |numbers: &[u32]| subject.failure(name, other_end.as_ref(), numbers);
    let is_momentary = failure(&vec![0; sizes.len()]).is_some_and(|failure| failure.is_momentary());
    let times: &[NumberField] = if is_momentary { &[AFTER] } else { &[DURATION, AFTER] };
    let send = send.clone();
    let onsubmit = Callback::from(move |event: SubmitEvent| {
        event.prevent_default();
        let numbers: Vec<u32> = sizes.iter().filter_map(|size| NumberField::of(*size).read(&event)).collect();
        let what = failure(&numbers).expect("each kind has the fields of its numbers");
        let (after_ms, for_ms) = (AFTER.read(&event).unwrap_or(0), DURATION.read(&event));
        send.emit(Action::Fault(FaultChange::Inject(FaultSpec::new(what, after_ms, for_ms))));
    });

    html! {
        <form class="rule-form timed-form" {onsubmit}>
            if subjects.len() > 1 { { subject_list } }
            { kind_list }
            if !ends.is_empty() { { end_list } }
            <div class="timed-fields">{ for sizes.iter().map(|size| NumberField::of(*size).view(texts)) }</div>
            <div class="timed-fields">{ for times.iter().map(|field| field.view(texts)) }</div>
            <button type="submit" class="btn primary">{ texts.t(Key::TimedAdd) }</button>
        </form>
    }
}

/// The index of the chosen name, and the list to choose from. A choice stays while the list has its name.
fn choose(label: String, names: Vec<String>, choice: &UseStateHandle<String>) -> (usize, Html) {
    let chosen = names.iter().position(|name| *name == **choice).unwrap_or(0);
    let choice = choice.clone();
    let onchange = move |event: Event| choice.set(value_at(&event));
    let option = |(index, name): (usize, &String)| {
        html! { <option value={name.clone()} selected={index == chosen}>{ name }</option> }
    };

    // With other names it is a new element, because the browser would keep the position of the old choice.
    let list = html! {
        <label key={names.concat()}>{ &label }
            <select aria-label={label.clone()} {onchange}>{ for names.iter().enumerate().map(option) }</select>
        </label>
    };
    (chosen, list)
}
