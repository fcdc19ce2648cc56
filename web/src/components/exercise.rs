//! What an exercise has besides a challenge: its allowed faults, and that it is remembered when it is solved.

use crate::browser::progress;
use crate::components::context::use_lab;
use yew::prelude::*;

/// Properties of [`Exercise`].
#[derive(Properties, Clone, Debug, PartialEq)]
pub struct Props {
    /// The scenario's name.
    pub name: String,
    /// The names of the allowed faults.
    pub allowed: String,
    /// The goal is reached.
    pub reached: bool,
}

/// The allowed faults of an exercise.
#[component]
pub fn Exercise(props: &Props) -> Html {
    let Props { name, allowed, reached } = props;
    let t = &use_lab().texts;
    use_effect_with((name.clone(), *reached), |(name, reached)| {
        if *reached {
            progress::solve(name);
        }
    });
    html! { <p class="small" data-testid="allowed">{ t.fill("exercise.allowed", &[("faults", allowed)]) }</p> }
}
