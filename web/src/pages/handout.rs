//! The page with a lesson's handout. `static/print.css` makes it fit on paper, also in black and white.

use crate::browser;
use crate::widgets::context::Lab;
use crate::widgets::picture::Picture;
use std::rc::Rc;
use web_sys::HtmlInputElement;
use yew::prelude::*;
use zebu_core::scenario::{Question, Run};
use zebu_lab_model::handout::{self, HandoutSituation, Moment};
use zebu_lab_model::history::driver::ScenarioOutcome;
use zebu_lab_model::lessons::choices::shuffled;
use zebu_lab_model::lessons::scenarios;
use zebu_lab_model::route::Route;
use zebu_lab_model::texts::{Key, Lang, Texts};

#[derive(Properties, PartialEq)]
pub struct HandoutProps {
    pub name: String,
}

pub enum HandoutMsg {
    /// Show the answers, or hide them.
    Answers(bool),
    Language(Lang),
}

pub struct Handout {
    texts: Rc<Texts>,
    lesson: Option<Run>,
    situation: HandoutSituation,
    moments: Vec<Moment>,
    outcome: Option<ScenarioOutcome>,
    answers: bool,
}

impl Component for Handout {
    type Message = HandoutMsg;
    type Properties = HandoutProps;

    fn create(ctx: &Context<Handout>) -> Handout {
        let lesson = scenarios::find(&ctx.props().name);
        let texts = Texts::load(Lang::from_tag(&browser::language()));
        let (moments, outcome) = handout::moments(&ctx.props().name, texts.lang);

        browser::remove_loading();
        let situation = handout::situation(&ctx.props().name, texts.lang);
        let page = Handout { texts, lesson, situation, moments, outcome, answers: false };
        page.apply_language();
        page
    }

    fn update(&mut self, ctx: &Context<Handout>, msg: HandoutMsg) -> bool {
        match msg {
            HandoutMsg::Answers(answers) => self.answers = answers,
            HandoutMsg::Language(lang) => {
                self.texts = Texts::load(lang);
                (self.moments, self.outcome) = handout::moments(&ctx.props().name, lang);
                self.situation = handout::situation(&ctx.props().name, lang);
                browser::store("zebu-language", lang.tag());
                self.apply_language();
            }
        }
        true
    }

    fn view(&self, ctx: &Context<Handout>) -> Html {
        let t = &self.texts;
        let Some(lesson) = &self.lesson else {
            return html! {
                <main class="handout">
                    <p role="alert">{ t.fill(Key::ErrorScenario, &[("name", &ctx.props().name)]) }</p>
                    <p><a href={Route::Welcome.to_string()}>{ t.t(Key::CompareBack) }</a></p>
                </main>
            };
        };
        let questions: Vec<&Question> = lesson.steps().iter().filter_map(|step| step.predict.as_ref()).collect();
        Lab { texts: t.clone(), send: Callback::noop() }.around(html! {
            <main class="handout">
                { self.tools(ctx) }
                <h1>{ t.own(lesson.title()) }</h1>
                <p class="lead">{ t.own(lesson.about()) }</p>
                <p class="name">{ t.t(Key::HandoutName) }<span></span>{ t.t(Key::HandoutDate) }<span></span></p>
                <section class="situation">
                    <div class="picture" inert=true><Picture drawing={self.situation.drawing.clone()}/></div>
                    <div>{ for self.situation.notes.iter().map(|note| html! { <p>{ t.own(note) }</p> }) }</div>
                </section>
                if let Some(challenge) = lesson.challenge() {
                    <section><h2>{ t.t(Key::HandoutTask) }</h2><p>{ t.own(&challenge.goal) }</p><p class="room"></p></section>
                }
                <section class="questions">
                    <h2>{ t.t(Key::HandoutQuestions) }</h2>
                    <ol>{ for questions.iter().map(|question| ask(t, question)) }</ol>
                </section>
                if self.answers {
                    <section class="moments">
                        <h2>{ t.t(Key::HandoutMoments) }</h2>
                        if let Some(ScenarioOutcome::Failed { why }) = &self.outcome {
                            <p role="alert">{ t.fill(Key::ScenarioFailed, &[("why", why)]) }</p>
                        }
                        <ol>{ for self.moments.iter().map(|moment| self.picture(moment)) }</ol>
                    </section>
                    <section class="answers">
                        <h2>{ t.t(Key::HandoutAnswers) }</h2>
                        <ol>{ for questions.iter().map(|question| answer(t, question)) }</ol>
                        if let Some(challenge) = lesson.challenge() { <p>{ t.own(&challenge.proof) }</p> }
                    </section>
                }
            </main>
        })
    }
}

impl Handout {
    fn apply_language(&self) {
        let title = match &self.lesson {
            Some(lesson) => self.texts.own(lesson.title()),
            None => self.texts.t(Key::CourseTitle),
        };
        browser::set_root("lang", Some(self.texts.lang.tag()));
        browser::set_title(&title);
    }

    /// What is on the screen only.
    fn tools(&self, ctx: &Context<Handout>) -> Html {
        let t = &self.texts;
        let link = ctx.link();
        let other = t.lang.other();
        let toggle = link.batch_callback(|e: Event| {
            e.target_dyn_into::<HtmlInputElement>().map(|field| HandoutMsg::Answers(field.checked()))
        });
        html! {
            <nav class="handout-tools">
                <button type="button" class="btn primary" onclick={Callback::from(|_: MouseEvent| browser::print())}>{ t.t(Key::HandoutPrint) }</button>
                <label><input type="checkbox" checked={self.answers} onchange={toggle}/>{ t.t(Key::HandoutWithAnswers) }</label>
                <button type="button" class="btn" lang={other.tag()} onclick={browser::texts::switch(other, link.callback(HandoutMsg::Language))}>{ t.t(Key::HeadLang) }</button>
                <a class="btn" href={Route::lesson(&ctx.props().name, None).to_string()}>{ t.t(Key::HandoutLesson) }</a>
            </nav>
        }
    }

    fn picture(&self, moment: &Moment) -> Html {
        let time = format!("{:.2}", moment.at.0 as f64 / 1e6);
        html! {
            <li>
                <div class="picture" inert=true>
                    <Picture drawing={moment.drawing.clone()}/>
                </div>
                <p>{ self.texts.own(&moment.note) }{ " " }<small>{ self.texts.fill(Key::TimeS, &[("n", &time)]) }</small></p>
            </li>
        }
    }
}

fn ask(t: &Texts, question: &Question) -> Html {
    html! {
        <li>
            <p>{ t.own(&question.question) }</p>
            <ul>{ for shuffled(question).into_iter().map(|(_, choice)| html! { <li>{ t.own(choice) }</li> }) }</ul>
            <p class="room">{ t.t(Key::HandoutBecause) }</p>
        </li>
    }
}

fn answer(t: &Texts, question: &Question) -> Html {
    let right = question.right_choice().map_or_default(|choice| t.own(choice));
    html! { <li><b>{ right }</b>{ " – " }{ t.own(&question.because) }</li> }
}
