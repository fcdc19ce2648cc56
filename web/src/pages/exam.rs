//! The dialog in which a teacher enters an exam's situation, with the answer beside it.

use crate::browser;
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::dialog::Frame;
use crate::widgets::forms::{on_submit, pasted_text, value_at};
use crate::widgets::{Button, Dispatch, options};
use yew::prelude::*;
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::sim::initial_state::StateField;
use zebu_lab_model::action::Action;
use zebu_lab_model::exam::answer::{ExamAnswer, RunOutcome};
use zebu_lab_model::exam::fate::{Fate, ranges};
use zebu_lab_model::exam::form::{ExamField, Form, FormEdit, MAX_PROPOSERS, PROTOCOLS, paxos};
use zebu_lab_model::exam::mistake::Mistakes;
use zebu_lab_model::pictures::colours::epoch_class;
use zebu_lab_model::settings::SERVERS;
use zebu_lab_model::state::RecordedRun;
use zebu_lab_model::texts::protocols::{protocol, protocol_key};
use zebu_lab_model::texts::{Key, Texts};

/// So many entries in a row are written as a range.
const SHORTEST_RANGE: usize = 5;

#[derive(Properties, PartialEq)]
pub struct ExamProps {
    pub form: Form,
}

#[component]
pub fn Exam(ExamProps { form }: &ExamProps) -> Html {
    let Lab { texts, send } = &use_lab();
    let t = &*Texts::about(texts.lang, form.protocol);

    let result = use_memo(form.clone(), |form| form.is_asked.then(|| form.read().map(|situation| situation.answer())));
    use_effect_with(form.is_asked, |is_asked| {
        if *is_asked {
            browser::give_focus(".exam [aria-invalid=true], .exam-answer");
        }
    });

    let (answer, mistakes) = match &*result {
        Some(Ok(answer)) => (Some(answer), None),
        Some(Err(mistakes)) => (None, Some(mistakes)),
        None => (None, None),
    };
    let fields = Fields { t, send, form, mistakes, defaults: form.defaults() };
    let ids: Vec<ServerId> = form.ids().collect();

    html! {
        <Frame class="exam" title={t.t(Key::ExamTitle)}>
            <form onsubmit={on_submit(send, || [Action::Exam(FormEdit::Ask)])}>
                if let Some(part) = &form.unread {
                    <p class="exam-mistake" role="alert">{ t.fill(Key::ExamWrongLink, &[("value", part)]) }</p>
                }
                { fields.choices() }
                <p class="quiet">{ t.t(Key::ExamHint) }</p>
                { for ids.chunk_by(|one, next| form.fields(*one) == form.fields(*next)).map(|ids| fields.table(ids)) }
                <button type="submit" class="btn primary">{ t.t(Key::ExamQuestion) }</button>
            </form>
            if let Some(answer) = answer { { answer_card(t, send, answer) } }
        </Frame>
    }
}

struct Fields<'a> {
    t: &'a Texts,
    send: &'a Dispatch,
    form: &'a Form,
    mistakes: Option<&'a Mistakes>,
    defaults: BTreeMap<(ServerId, ExamField), String>,
}

impl Fields<'_> {
    fn choices(&self) -> Html {
        let (t, form) = (self.t, self.form);
        let names = PROTOCOLS.map(|known| (protocol_key(known).into(), protocol(t, known)));
        let choose = self.send.reform(|event: Event| {
            let chosen = PROTOCOLS.into_iter().find(|known| protocol_key(*known) == value_at(&event));
            Action::Exam(FormEdit::Protocol(chosen.unwrap_or_default()))
        });
        let fewest = SERVERS.0 + form.proposers().unwrap_or(0);

        html! {
            <div class="exam-choices">
                <label>{ t.t(Key::ProtocolName) }
                    <select onchange={choose}>{ options(names.into(), protocol_key(form.protocol)) }</select>
                </label>
                { self.count(Key::ExamServers, (fewest, SERVERS.1), form.servers, FormEdit::Servers) }
                if let Some(proposers) = form.proposers() {
                    { self.count(Key::ExamProposers, (1, MAX_PROPOSERS), proposers, |n| FormEdit::Protocol(paxos(n))) }
                }
                if form.is_blank() { <Button label={t.t(Key::ExamExample)} action={Action::Exam(FormEdit::Example)}/> }
            </div>
        }
    }

    fn count(&self, label: Key, (low, high): (u32, u32), chosen: u32, change: fn(u32) -> FormEdit) -> Html {
        let onchange =
            self.send.reform(move |event: Event| Action::Exam(change(value_at(&event).parse().unwrap_or(low))));
        let counts = (low..=high).map(|count| (count.to_string(), count.to_string())).collect();
        html! { <label>{ self.t.t(label) }<select {onchange}>{ options(counts, &chosen.to_string()) }</select></label> }
    }

    /// These servers have the same fields.
    fn table(&self, ids: &[ServerId]) -> Html {
        let fields = ids.first().map_or_default(|id| self.form.fields(*id));
        let role = if fields.contains(&ExamField::Value) { Key::ExamProposer } else { Key::ExamServer };

        html! {
            <table>
                <thead><tr>
                    <th>{ self.t.t(role) }</th>
                    { for fields.iter().map(|field| html! { <th data-field={field.name()}>{ self.name(*field) }</th> }) }
                    <th>{ self.t.t(Key::ExamStopped) }</th>
                </tr></thead>
                { for ids.iter().map(|id| self.rows(*id, &fields)) }
            </table>
        }
    }

    fn rows(&self, id: ServerId, fields: &[ExamField]) -> Html {
        let message = |field: ExamField| self.mistakes?.message(self.t, id, field);
        let label = |name: String| self.t.fill(Key::ExamFieldOf, &[("name", &name), ("id", &id)]);
        let described = |field: ExamField| format!("exam-{}-{id}", field.name());

        let input = |field: ExamField| {
            let oninput =
                self.send.reform(move |event: InputEvent| Action::Exam(FormEdit::Type(id, field, value_at(&event))));
            let is_wrong = message(field).is_some();
            html! {
                <td><input type="text" value={self.form.text(id, field).to_owned()} {oninput} onpaste={self.on_paste(id, field)}
                    aria-label={label(self.name(field))}
                    placeholder={self.defaults.get(&(id, field)).cloned()} autocomplete="off" spellcheck="false"
                    aria-invalid={is_wrong.to_string()} aria-describedby={is_wrong.then(|| described(field))}/></td>
            }
        };
        let mistake = |field: &ExamField| {
            let (text, width) = (message(*field)?, (fields.len() + 1).to_string());
            Some(
                html! { <tr><td></td><td class="exam-mistake" id={described(*field)} colspan={width}>{ text }</td></tr> },
            )
        };

        html! {
            <tbody key={id.0}>
                <tr>
                    <th scope="row">{ id.0 }</th>
                    { for fields.iter().copied().map(input) }
                    <td><input type="checkbox" checked={self.form.stopped.contains(&id)} aria-label={label(self.t.t(Key::ExamStopped))}
                        onchange={self.send.reform(move |_| Action::Exam(FormEdit::ToggleStopped(id)))}/></td>
                </tr>
                { for fields.iter().filter_map(mistake) }
            </tbody>
        }
    }

    fn on_paste(&self, id: ServerId, field: ExamField) -> Callback<Event> {
        let (form, send) = (self.form.clone(), self.send.clone());
        Callback::from(move |event: Event| {
            for change in form.spread(id, field, &pasted_text(&event).unwrap_or_default()) {
                event.prevent_default();
                send.emit(Action::Exam(change));
            }
        })
    }

    fn name(&self, field: ExamField) -> String {
        self.t.t(match field {
            ExamField::Disk(StateField::Log) => Key::ExamFieldLog,
            ExamField::Disk(StateField::Epoch) => Key::ExamFieldEpoch,
            ExamField::Disk(StateField::Promised) => Key::ExamFieldPromised,
            ExamField::Disk(StateField::Accepted) => Key::ExamFieldAccepted,
            ExamField::Disk(StateField::Number) => Key::ExamFieldNumber,
            ExamField::Disk(_) => return field.name().into(),
            ExamField::Value => Key::ExamFieldValue,
        })
    }
}

fn answer_card(t: &Texts, send: &Dispatch, answer: &ExamAnswer) -> Html {
    let list = |outcomes: &[RunOutcome]| {
        html! { <ul>{ for outcomes.iter().map(|outcome| outcome_row(t, send, answer, outcome)) }</ul> }
    };

    html! {
        <section class="exam-answer" tabindex="-1" aria-label={t.t(Key::LessonAnswer)}>
            if let Some(warning) = answer.situation.warning(t) { <p class="exam-warning">{ warning }</p> }
            <h3>{ answer.headline(t) }</h3>
            if let Some(past) = answer.past(t) { <p>{ past }</p> }
            { for answer.situation.remarks(t).into_iter().map(|remark| html! { <p class="quiet">{ remark }</p> }) }
            { fates(t, answer) }
            { list(&answer.outcomes) }
            if !answer.after_return.is_empty() {
                <h4>{ answer.if_they_return(t) }</h4>
                { list(&answer.after_return) }
            }
            <Button label={t.t(Key::ExamTry)} action={Action::TryExam}/>
        </section>
    }
}

fn fates(t: &Texts, answer: &ExamAnswer) -> Html {
    let fates = answer.fates();
    let is_undecided = fates.iter().any(|(fate, _)| *fate != Fate::Committed);

    let rows = fates.into_iter().map(|(fate, entries)| {
        let (name, why) = answer.fate_words(t, &fate);
        let entries = ranges(&entries, SHORTEST_RANGE).into_iter();
        html! {
            <>
                <dt><strong>{ name }</strong>{ " " }{ why }</dt>
                <dd data-fate={fate.look()}>
                    { for entries.map(|(first, words)| html! { <><b class={epoch_class(first.epoch())}>{ words }</b>{ " " }</> }) }
                </dd>
            </>
        }
    });
    html! {
        <>
            <dl>{ for rows }</dl>
            if is_undecided { <p class="quiet">{ t.t(Key::ExamFateCondition) }</p> }
        </>
    }
}

fn outcome_row(t: &Texts, send: &Dispatch, answer: &ExamAnswer, outcome: &RunOutcome) -> Html {
    let (own, shown) = (answer.clone(), outcome.clone());
    let lesson = Callback::from(move |()| own.lesson(&shown));
    let (watch, edit) = (lesson.clone(), lesson);

    html! {
        <li>
            <span>{ answer.sentence(t, outcome) }</span>
            <button type="button" class="btn" onclick={send.reform(move |_| Action::OpenFile(watch.emit(())))}>{ t.t(Key::ExamWatch) }</button>
            <button type="button" class="btn ghost" onclick={move |_| browser::handover::open_editor_with(RecordedRun { file: edit.emit(()), start: 0 })}>{ t.t(Key::ExamEdit) }</button>
        </li>
    }
}
