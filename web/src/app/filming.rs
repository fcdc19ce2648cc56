//! Filming the stage.

use super::{App, AppMsg};
use crate::browser::film::{Film, Taken, Words};
use crate::widgets::Button;
use yew::prelude::*;
use zebu_lab_model::action::{Action, Filming};
use zebu_lab_model::texts::Key;

impl App {
    /// Begins or ends a film.
    pub(super) fn film(&mut self, ctx: &Context<App>, what: &Filming) {
        match what {
            Filming::Start(seconds) => match Film::start(*seconds, ctx.link().callback(AppMsg::Taken)) {
                Ok(film) => self.film = Some(film),
                Err(what) => self.film_failed(what),
            },
            Filming::Enough => {
                if let Some(Err(what)) = self.film.as_mut().map(Film::finish) {
                    self.film_failed(what);
                }
            }
            Filming::Drop => self.film = None,
            Filming::Saved(..) | Filming::Failed(_) => {}
        }
    }

    /// Whether the film stays where it is, because a passage of the lesson has ended and its summary is being read.
    pub(super) fn film_stays(&mut self) -> bool {
        let note = self.state.lesson_text().map_or_default(|lesson| lesson.note);
        self.film.as_mut().is_some_and(|film| film.stays(&note))
    }

    /// The page shows the moment of the next picture.
    pub(super) fn shoot(&mut self) {
        if !std::mem::take(&mut self.shoot) {
            return;
        }
        let note = self.state.lesson_text().map_or_default(|lesson| lesson.note);
        let under = Words { note, caption: self.current_caption().text };
        if let Some(Err(what)) = self.film.as_mut().map(|film| film.shoot(&under)) {
            self.film_failed(what);
        }
    }

    /// A picture was encoded, or all are. What comes after the end of its film is dropped.
    pub(super) fn taken(&mut self, news: Taken) {
        let Some(film) = &mut self.film else { return };
        match news {
            Taken::Picture(Ok(frame)) => film.add(frame),
            // Still pictures take longer, but any browser that knows WebP can make them.
            Taken::Picture(Err(_)) if film.without_encoder() => {}
            Taken::Picture(Err(what)) | Taken::Finished(Err(what)) => self.film_failed(what),
            Taken::Finished(Ok(())) => self.film_over(),
        }
    }

    fn film_over(&mut self) {
        let Some(film) = self.film.take() else { return };
        match film.save() {
            Ok((seconds, bytes)) => {
                let tenths = (seconds * 10.0).round() as u32;
                self.send.emit(Action::Film(Filming::Saved(tenths, bytes)));
            }
            Err(what) => self.film_failed(what),
        }
    }

    fn film_failed(&mut self, what: String) {
        self.film = None;
        self.send.emit(Action::Film(Filming::Failed(what)));
    }

    /// How far the film is, and how to end it.
    pub(super) fn film_bar(&self) -> Html {
        let Some(film) = &self.film else { return html! {} };
        let t = &self.state.texts;
        let (there, wanted) = film.progress();
        let words = t.fill(Key::FilmProgress, &[("n", &format!("{there:.1}")), ("all", &format!("{wanted:.0}"))]);
        html! {
            <div class="notice filming" role="status" data-testid="filming">
                <progress value={there.to_string()} max={wanted.to_string()} aria-label={t.t(Key::FilmTitle)}></progress>
                <p>{ words }</p>
                <Button label={t.t(Key::FilmEnough)} action={Action::Film(Filming::Enough)}/>
                <Button label={t.t(Key::FilmDrop)} action={Action::Film(Filming::Drop)}/>
            </div>
        }
    }
}
