//! Questions as links, on the page Explore and among the results of a search.

use yew::prelude::*;
use zebu_lab_model::explore::questions::ExploreQuestion;
use zebu_lab_model::texts::{Key, Texts};

pub fn question_list(texts: &Texts, questions: &[&ExploreQuestion]) -> Html {
    html! {
        <nav class="question-list" aria-label={texts.t(Key::QuestionsTitle)}>
            <h2>{ texts.t(Key::QuestionsTitle) }</h2>
            <ul>{ for questions.iter().map(|question| links(texts, question)) }</ul>
        </nav>
    }
}

fn links(texts: &Texts, ExploreQuestion { titles, setups, .. }: &ExploreQuestion) -> Html {
    let links = setups().into_iter().zip(*titles).map(|(setup, title)| {
        html! { <a href={setup.address()}>{ texts.t(*title) }</a> }
    });
    html! { <li>{ for links }</li> }
}
