//! The number fields of faults. The browser checks their ranges, and keeps what was typed.

use crate::widgets::context::Lab;
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlInputElement};
use yew::prelude::*;
use zebu_core::sim::deployment::MAX_CLIENTS;
use zebu_core::sim::fault::MAX_DURATION_MS;
use zebu_core::sim::timed_fault::MAX_LOSS_PERCENT;
use zebu_lab_model::action::Action;
use zebu_lab_model::texts::failure_kinds::Size;
use zebu_lab_model::texts::{Key, Texts};

/// A field. If it is empty, its placeholder counts.
#[derive(Clone, Copy)]
pub(super) struct NumberField {
    name: &'static str,
    label: Key,
    /// What a typed 1 stands for: 1000 for seconds that are read as milliseconds.
    unit: u32,
    range: (u32, u32),
    empty: Empty,
}

/// What an empty field means.
#[derive(Clone, Copy)]
enum Empty {
    Number(u32),
    /// No number, with the key of the text that says so.
    Nothing(Key),
}

const HOUR_MS: u32 = 3_600_000;

pub(super) const SYNC: NumberField =
    NumberField::new("sync", Key::TimedFieldSync, 1, (1, MAX_DURATION_MS), Empty::Number(300));
pub(super) const DELAY: NumberField =
    NumberField::new("delay", Key::TimedFieldDelay, 1, (1, MAX_DURATION_MS), Empty::Number(200));
pub(super) const LOSS: NumberField =
    NumberField::new("loss", Key::TimedFieldLoss, 1, (1, MAX_LOSS_PERCENT), Empty::Number(5));
pub(super) const DOWN: NumberField =
    NumberField::new("down", Key::TimedFieldDown, 1000, (10, MAX_DURATION_MS), Empty::Number(2000));
pub(super) const UP: NumberField = NumberField { name: "up", label: Key::TimedFieldUp, ..DOWN };
pub(super) const CLIENTS: NumberField =
    NumberField::new("clients", Key::TimedFieldClients, 1, (1, MAX_CLIENTS), Empty::Number(300));
pub(super) const DURATION: NumberField =
    NumberField::new("duration", Key::TimedFieldDuration, 1000, (1, HOUR_MS), Empty::Nothing(Key::TimedNoEnd));
pub(super) const AFTER: NumberField =
    NumberField::new("after", Key::TimedFieldAfter, 1000, (0, HOUR_MS), Empty::Nothing(Key::TimedNow));
pub(super) const SKIP: NumberField = NumberField::new("skip", Key::TimedFieldSkip, 1, (1, 600), Empty::Number(30));

impl NumberField {
    const fn new(name: &'static str, label: Key, unit: u32, range: (u32, u32), empty: Empty) -> NumberField {
        NumberField { name, label, unit, range, empty }
    }

    pub fn of(size: Size) -> NumberField {
        match size {
            Size::Sync => SYNC,
            Size::Delay => DELAY,
            Size::Loss => LOSS,
            Size::Down => DOWN,
            Size::Up => UP,
            Size::Clients => CLIENTS,
        }
    }

    /// It has no `value`, which each drawing during playback would restore.
    pub fn view(&self, texts: &Texts) -> Html {
        let typed = |number: u32| (f64::from(number) / f64::from(self.unit)).to_string();
        let placeholder = match self.empty {
            Empty::Number(number) => typed(number),
            Empty::Nothing(key) => texts.t(key),
        };
        html! {
            <label key={self.name}>{ texts.t(self.label) }
                <input type="number" name={self.name} min={typed(self.range.0)} max={typed(self.range.1)}
                    step={if self.unit == 1 { "1" } else { "any" }} {placeholder}/>
            </label>
        }
    }

    /// Its number in a form that is submitted.
    pub fn read(&self, event: &SubmitEvent) -> Option<u32> {
        let input = event.target_dyn_into::<Element>()?.query_selector(&format!("[name={}]", self.name)).ok()??;
        let typed = input.dyn_ref::<HtmlInputElement>()?.value_as_number();
        match self.empty {
            _ if typed.is_finite() => Some((typed * f64::from(self.unit)).round() as u32),
            Empty::Number(number) => Some(number),
            Empty::Nothing(_) => None,
        }
    }

    /// A form of this field and one button.
    pub fn form(self, lab: &Lab, button: String, action: Callback<u32, Action>) -> Html {
        let send = lab.send.clone();
        let onsubmit = Callback::from(move |event: SubmitEvent| {
            event.prevent_default();
            if let Some(number) = self.read(&event) {
                send.emit(action.emit(number));
            }
        });
        html! {
            <form class="rule-form" {onsubmit}>
                { self.view(&lab.texts) }
                <button type="submit" class="btn small">{ button }</button>
            </form>
        }
    }
}
