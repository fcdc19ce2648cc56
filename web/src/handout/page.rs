//! The page with a lesson's handout. `static/print.css` makes it fit on paper, also in black and white.

use crate::browser;
use crate::browser::message_painter::Painter;
use crate::components::context::Lab;
use crate::components::question::own;
use crate::components::stage::Stage;
use crate::handout::{self, Moment};
use crate::history::driver::Outcome;
use crate::scenarios;
use crate::scene::layout::Layout;
use crate::scene::packets::Motion;
use crate::scene::stage::Stage as StageModel;
use crate::texts::{Lang, Texts};
use std::rc::Rc;
use web_sys::HtmlInputElement;
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::scenario::{Question, Scenario};
use zebu_core::sim::view::Flight;

/// The size of a picture in its own units, as on the page that compares protocols. On paper it is 11 cm wide.
const SIZE: (f64, f64) = (590.0, 340.0);

/// The most messages in a picture: in a still picture, more of them would only cover the servers.
const MOST_MESSAGES: usize = 5;

/// Properties of [`Handout`].
#[derive(Properties, PartialEq)]
pub struct Props {
    /// The lesson's name.
    pub name: String,
}

/// A message to the page.
pub enum Msg {
    /// Show the answers, or hide them.
    Answers(bool),
    /// Another language.
    Language(Lang),
}

struct Picture {
    moment: Moment,
    stage: Rc<StageModel>,
    painter: Painter,
}

/// The page.
pub struct Handout {
    texts: Rc<Texts>,
    lesson: Option<Scenario>,
    pictures: Vec<Picture>,
    outcome: Option<Outcome>,
    answers: bool,
}

impl Component for Handout {
    type Message = Msg;
    type Properties = Props;

    fn create(ctx: &Context<Handout>) -> Handout {
        let lesson = scenarios::find(&ctx.props().name);
        let (moments, outcome) = lesson.as_ref().map(handout::moments).unwrap_or_default();
        let picture = |moment: Moment| {
            let ids: Vec<ServerId> = moment.view.servers.iter().map(|s| s.id).collect();
            let stage = Rc::new(StageModel::on(&moment.view, Rc::new(Layout::small(&ids, SIZE.0, SIZE.1))));
            Picture { moment, stage, painter: Painter::new(NodeRef::default()) }
        };
        let pictures = moments.into_iter().map(picture).collect();
        browser::remove_loading();
        let texts = Texts::load(Lang::from_tag(&browser::language()));
        let page = Handout { texts, lesson, pictures, outcome, answers: false };
        page.apply_language();
        page
    }

    fn update(&mut self, _: &Context<Handout>, msg: Msg) -> bool {
        match msg {
            Msg::Answers(answers) => self.answers = answers,
            Msg::Language(lang) => {
                self.texts = Texts::load(lang);
                browser::store("zebu-language", lang.tag());
                self.apply_language();
            }
        }
        true
    }

    fn rendered(&mut self, _: &Context<Handout>, first: bool) {
        if first {
            for Picture { moment, stage, painter } in &mut self.pictures {
                let view = &moment.view;
                let messages: Vec<Flight> = view.flights.iter().filter(|f| !f.heartbeat).cloned().collect();
                let shown = if messages.len() <= MOST_MESSAGES { messages.as_slice() } else { &[] };
                painter.update(shown, view.at, stage, true);
                painter.frame(view.at.0 as f64, 0.0, Motion::Full);
            }
        }
    }

    fn view(&self, ctx: &Context<Handout>) -> Html {
        let t = &self.texts;
        let Some(lesson) = &self.lesson else {
            return html! {
                <main class="handout">
                    <p role="alert">{ t.fill("err.scenario", &[("name", &ctx.props().name)]) }</p>
                    <p><a href="#/">{ t.t("side.back") }</a></p>
                </main>
            };
        };
        let questions: Vec<&Question> = lesson.steps.iter().filter_map(|step| step.predict.as_ref()).collect();
        Lab { texts: t.clone(), send: Callback::noop() }.around(html! {
            <main class="handout">
                { self.tools(ctx) }
                <h1>{ own(t, &lesson.title) }</h1>
                <p class="lead">{ own(t, &lesson.about) }</p>
                <p class="name">{ t.t("handout.name") }<span></span>{ t.t("handout.date") }<span></span></p>
                if let Some(challenge) = &lesson.challenge {
                    <section><h2>{ t.t("handout.task") }</h2><p>{ own(t, &challenge.goal) }</p><p class="room"></p></section>
                }
                <section class="questions">
                    <h2>{ t.t("handout.questions") }</h2>
                    <ol>{ for questions.iter().map(|question| ask(t, question)) }</ol>
                </section>
                <section class="moments">
                    <h2>{ t.t("handout.moments") }</h2>
                    if let Some(Outcome::Failed { why }) = &self.outcome {
                        <p role="alert">{ t.fill("scenario.failed", &[("why", why)]) }</p>
                    }
                    <ol>{ for self.pictures.iter().map(|picture| self.picture(picture)) }</ol>
                </section>
                if self.answers {
                    <section class="answers">
                        <h2>{ t.t("handout.answers") }</h2>
                        <ol>{ for questions.iter().map(|question| answer(t, question)) }</ol>
                        if let Some(challenge) = &lesson.challenge { <p>{ own(t, &challenge.proof) }</p> }
                    </section>
                }
            </main>
        })
    }
}

impl Handout {
    fn apply_language(&self) {
        let title = self.lesson.as_ref().map(|lesson| own(&self.texts, &lesson.title)).unwrap_or_default();
        browser::set_root("lang", Some(self.texts.lang.tag()));
        browser::set_title(&title);
    }

    /// What is on the screen only.
    fn tools(&self, ctx: &Context<Handout>) -> Html {
        let t = &self.texts;
        let link = ctx.link();
        let other = t.lang.other();
        let toggle = link.batch_callback(|e: Event| {
            e.target_dyn_into::<HtmlInputElement>().map(|field| Msg::Answers(field.checked()))
        });
        html! {
            <nav class="handout-tools">
                <button type="button" class="btn primary" onclick={Callback::from(|_: MouseEvent| browser::print())}>{ t.t("handout.print") }</button>
                <label><input type="checkbox" checked={self.answers} onchange={toggle}/>{ t.t("handout.with.answers") }</label>
                <button type="button" class="btn" lang={other.tag()} onclick={link.callback(move |_: MouseEvent| Msg::Language(other))}>{ t.t("head.lang") }</button>
                <a class="btn" href={format!("#/s/{}", ctx.props().name)}>{ t.t("handout.lesson") }</a>
            </nav>
        }
    }

    fn picture(&self, picture: &Picture) -> Html {
        let Picture { moment, stage, painter } = picture;
        let time = format!("{:.2}", moment.view.at.0 as f64 / 1e6);
        html! {
            <li>
                <div class="picture" inert=true>
                    <Stage texts={self.texts.clone()} stage={stage.clone()} selected={ServerId(0)} send={Callback::noop()}
                        packets={painter.root()}/>
                </div>
                <p>{ own(&self.texts, &moment.note) }{ " " }<small>{ self.texts.fill("time.s", &[("n", &time)]) }</small></p>
            </li>
        }
    }
}

fn ask(t: &Texts, question: &Question) -> Html {
    html! {
        <li>
            <p>{ own(t, &question.question) }</p>
            <ul>{ for question.choices.iter().map(|choice| html! { <li>{ own(t, choice) }</li> }) }</ul>
            <p class="room">{ t.t("handout.because") }</p>
        </li>
    }
}

fn answer(t: &Texts, question: &Question) -> Html {
    let right = question.choices.get(question.answer).map(|choice| own(t, choice)).unwrap_or_default();
    html! { <li><b>{ right }</b>{ " – " }{ own(t, &question.because) }</li> }
}
