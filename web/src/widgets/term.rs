//! A text in which every term of the field can be asked for its meaning, by pointer or by focus.

use crate::widgets::context::use_lab;
use yew::prelude::*;
use zebu_lab_model::texts::glossary::{explanation, parts};

#[derive(Properties, PartialEq)]
pub struct TextWithTermsProps {
    pub text: String,
}

#[component]
pub fn TextWithTerms(TextWithTermsProps { text }: &TextWithTermsProps) -> Html {
    let t = &use_lab().texts;
    html! {
        { for parts(t.lang, text).into_iter().map(|part| match part.term.filter(|_| !t.is_about_seat) {
            Some(term) if explanation(t, term).is_some() => html! { <Term word={part.text} {term}/> },
            Some(_) | None => html! { { part.text } },
        }) }
    }
}

#[derive(Properties, PartialEq)]
struct TermProps {
    word: String,
    term: &'static str,
}

/// The explanation is in the page only while it is asked for, so that nothing reads it out unasked.
#[component]
fn Term(TermProps { word, term }: &TermProps) -> Html {
    let t = &use_lab().texts;
    let open = use_state(|| false);
    let set = |to: bool| {
        let open = open.clone();
        move || open.set(to)
    };
    let (enter, leave, focus, blur) = (set(true), set(false), set(true), set(false));
    html! {
        <span class="term" tabindex="0" data-term={*term} aria-describedby={open.then_some("term-tip")}
            onmouseenter={move |_| enter()} onmouseleave={move |_| leave()} onfocus={move |_| focus()} onblur={move |_| blur()}>
            { word }
            if *open { <span class="tip" id="term-tip" role="tooltip">{ explanation(t, term) }</span> }
        </span>
    }
}
