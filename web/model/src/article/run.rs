//! A figure on the screen: the reader's attempt, the film of its last move, and "Show me".

use super::attempt::Attempt;
use super::experience::Experience;
use super::facts::{FigureFacts, Server};
use super::figure::{Cue, Figure, FigureTopic};
use super::figures;
use super::film::Film;
use super::moves::{Handle, Move};
use super::picture::{self, Button, FigurePicture, PictureSubject};
use super::simulation::Shot;
use super::verdict::{Progress, Sentence};
use crate::drawing::{Drawing, text};
use crate::route::Route;
use crate::texts::{Caption, Key, Texts};
use std::rc::Rc;
use zebu_core::sim::CommandError;
use zebu_core::stream::message::MessageKind;

/// Seconds for which "Show me" leaves a caption: for the picture, and for each type size of the caption's width.
const LOOKING_TIME: f64 = 1.2;
const READING_TIME: f64 = 0.06;

/// Any size tells whether two pictures differ.
const SOME_SIZE: (f64, f64) = (960.0, 320.0);

pub struct FigureRun {
    pub(super) attempt: Attempt,
    texts: Rc<Texts>,
    film: Film,
    /// With reduced motion there are no films.
    has_motion: bool,
    /// The replaced leader that wakes up in this film, and what the figure has pointed out about it.
    woken: Option<Server>,
    remark: Option<Sentence>,
    /// How far the reader was before this film.
    progress_before: Progress,
    buttons_before: Vec<Button>,
    experience: Experience,
    show: Option<CuedShow>,
}

struct CuedShow {
    cues: &'static [Cue],
    /// Seconds until the first of them.
    pause: f64,
}

impl FigureRun {
    /// # Errors
    /// Here and below: the simulator has refused a command of the figure. The tests of the figures rule that out.
    pub fn new(figure: &'static Figure, texts: Rc<Texts>) -> Result<FigureRun, CommandError> {
        Ok(FigureRun {
            attempt: Attempt::new(figure, true)?,
            texts,
            film: Film::default(),
            has_motion: true,
            woken: None,
            remark: None,
            progress_before: Progress::Open,
            buttons_before: Vec::new(),
            experience: Experience::default(),
            show: None,
        })
    }

    pub fn set_texts(&mut self, texts: Rc<Texts>) {
        self.texts = texts;
    }

    pub fn set_motion(&mut self, has_motion: bool) {
        self.has_motion = has_motion;
    }

    /// Makes a move of the reader, who thereby takes over from "Show me".
    ///
    /// # Errors
    /// Like [`FigureRun::new`].
    pub fn press(&mut self, step: Move) -> Result<(), CommandError> {
        if !self.attempt.allows(step) {
            return Ok(());
        }
        self.show = None;
        self.play(step)
    }

    /// An attempt has one rule from its start to its end, so the switch begins a new one.
    ///
    /// # Errors
    /// Like [`FigureRun::new`].
    pub fn start_again(&mut self, rule_holds: bool) -> Result<(), CommandError> {
        self.stop();
        self.attempt = Attempt::new(self.attempt.figure, rule_holds)?;
        Ok(())
    }

    /// # Errors
    /// Like [`FigureRun::new`].
    pub fn show_me(&mut self) -> Result<(), CommandError> {
        self.start_again(true)?;
        self.show = Some(CuedShow { cues: self.attempt.figure.show, pause: LOOKING_TIME });
        Ok(())
    }

    /// Ends "Show me", and goes to the end of the current move.
    pub fn stop(&mut self) {
        self.show = None;
        self.film = Film::default();
    }

    /// The figure after all of "Show me".
    ///
    /// # Errors
    /// Like [`FigureRun::new`].
    pub fn at_end_of_show(figure: &'static Figure, texts: Rc<Texts>) -> Result<FigureRun, CommandError> {
        let mut run = FigureRun { has_motion: false, ..FigureRun::new(figure, texts)? };
        figure.show.iter().try_for_each(|cue| run.follow(*cue))?;
        Ok(run)
    }

    fn follow(&mut self, cue: Cue) -> Result<(), CommandError> {
        let rule_holds = match cue {
            Cue::Do(step) => return self.play(step),
            Cue::Rule(holds) => holds,
            Cue::Again => self.attempt.rule_holds,
        };
        self.attempt = Attempt::new(self.attempt.figure, rule_holds)?;
        Ok(())
    }

    fn play(&mut self, step: Move) -> Result<(), CommandError> {
        self.progress_before = self.attempt.verdict.progress;
        self.buttons_before = self.buttons_at_rest();
        let unread = self.attempt.simulation.unread_requests();
        self.woken = figures::woken_leader(self.attempt.facts(), step).cloned();

        let mut shots = self.attempt.play(step)?;
        self.experience.note(&self.attempt.verdict);
        // A request that has waited at a paused server doesn't travel a second time.
        for shot in shots.iter_mut().filter(|_| matches!(step, Move::Wake(_))) {
            shot.flights.retain(|flight| unread.iter().all(|request| request.id != flight.id));
        }

        if self.has_motion {
            let (topic, woken) = (self.attempt.figure.topic, self.woken.as_ref());
            let is_pointed_out = |facts: &FigureFacts| {
                let key = woken.and_then(|old| figures::remark(old, facts)).map(|remark| remark.key);
                matches!(key, Some(Key::FigureEpochsTries | Key::FigureEpochsCalls))
            };
            // A move comes after the one before, so the reader has to see how that has ended.
            self.film = Film::new(self.visible(shots), topic, &is_pointed_out).after(std::mem::take(&mut self.film));
            self.remark = None;
            self.note_remark();
        }
        Ok(())
    }

    /// Leaves out the messages that the figure doesn't show, and then the shots that look like the one before.
    fn visible(&self, shots: Vec<Shot>) -> Vec<Shot> {
        let ids = |shot: &Shot| shot.flights.iter().map(|flight| flight.id).collect::<Vec<_>>();
        let drawing = |facts: &FigureFacts| picture::draw(&self.subject(facts, &[]), SOME_SIZE).drawing;
        let topic = self.attempt.figure.topic;

        let mut kept: Vec<Shot> = Vec::new();
        let mut shown: Option<(Rc<FigureFacts>, Drawing)> = None;
        for mut shot in shots {
            shot.flights.retain(|flight| picture::is_shown(topic, flight, &shot.facts, shot.at));
            let mut is_new = kept.last().is_none_or(|last| ids(last) != ids(&shot));

            if shown.as_ref().is_none_or(|(facts, _)| !Rc::ptr_eq(facts, &shot.facts)) {
                let drawing = drawing(&shot.facts);
                is_new |= shown.is_none_or(|(_, before)| before != drawing);
                shown = Some((shot.facts.clone(), drawing));
            }
            if is_new {
                kept.push(shot);
            }
        }
        kept
    }

    fn note_remark(&mut self) {
        if let Some((old, scene)) = self.woken.as_ref().zip(self.film.scene())
            && let Some(remark) = figures::remark(old, &scene.facts)
        {
            self.remark = Some(remark);
        }
    }

    /// Plays so many seconds. Returns whether anything has changed, besides the places of the messages.
    ///
    /// # Errors
    /// Like [`FigureRun::new`].
    pub fn frame(&mut self, seconds: f64) -> Result<bool, CommandError> {
        if self.is_moving() {
            let was_waiting = self.film.is_waiting();
            let is_changed = self.film.advance(seconds);
            self.note_remark();
            return Ok(is_changed || was_waiting != self.film.is_waiting());
        }

        let Some(show) = &mut self.show else { return Ok(false) };
        show.pause -= seconds;
        if show.pause > 0.0 {
            return Ok(false);
        }

        let Some((cue, cues)) = self.show.take().and_then(|show| show.cues.split_first()) else { return Ok(true) };
        self.follow(*cue)?;
        if !cues.is_empty() {
            let pause = LOOKING_TIME + text::width(&self.attempt.verdict.text(&self.texts), READING_TIME);
            self.show = Some(CuedShow { cues, pause });
        }
        Ok(true)
    }

    /// Whether a move is being played.
    pub fn is_moving(&self) -> bool {
        self.film.scene().is_some()
    }

    pub fn is_showing(&self) -> bool {
        self.show.is_some()
    }

    pub fn rule_holds(&self) -> bool {
        self.attempt.rule_holds
    }

    /// It changes only when the picture has shown why.
    pub fn progress(&self) -> Progress {
        match self.progress_before {
            _ if !self.is_moving() => self.attempt.verdict.progress,
            Progress::Reached => Progress::Reached,
            Progress::Open | Progress::Prevented => Progress::Open,
        }
    }

    /// The simulated microseconds at which the messages are drawn.
    pub fn playhead(&self) -> f64 {
        self.film.playhead().unwrap_or(f64::MAX)
    }

    /// At rest, the verdict and a hint. While the figure moves, what was done.
    pub fn caption(&self) -> Caption {
        let texts = &self.texts;
        if let Some(step) = self.attempt.last.filter(|_| self.is_moving()) {
            let text = self.remark.clone().unwrap_or_else(|| step.report()).text(texts);
            return Caption { text, why: self.activity(step).map_or_default(|key| texts.t(key)) };
        }

        let why = match self.next_cue() {
            Some(Cue::Do(step)) => texts.fill(Key::FigureNext, &[("move", &step.label().text(texts))]),
            Some(Cue::Rule(_)) => texts.t(Key::FigureNextRule),
            Some(Cue::Again) => texts.t(Key::FigureNextAgain),
            None => self.experience.hint(&self.attempt.verdict).text(texts),
        };
        Caption { text: self.attempt.verdict.text(texts), why }
    }

    /// What the servers do in this moment of a film.
    fn activity(&self, step: Move) -> Option<Key> {
        if self.film.is_waiting() && step != Move::Wait {
            return Some(Key::FigureDidWait);
        }
        if !matches!(step, Move::Write(_)) || self.attempt.figure.topic != FigureTopic::Commit {
            return None;
        }

        self.film.scene()?.flights.iter().rev().find_map(|flight| match flight.message.kind {
            MessageKind::Proposal => Some(Key::FigureStepProposal),
            MessageKind::Ack => Some(Key::FigureStepAck),
            MessageKind::Commit => Some(Key::FigureStepCommit),
            _ => None,
        })
    }

    /// Paper has no switch, so this says if the rule is off.
    pub fn caption_on_paper(&self) -> String {
        let verdict = self.attempt.verdict.text(&self.texts);
        if self.rule_holds() { verdict } else { self.texts.fill(Key::FigureWithoutRule, &[("verdict", &verdict)]) }
    }

    fn next_cue(&self) -> Option<Cue> {
        self.show.as_ref().filter(|_| !self.is_moving())?.cues.first().copied()
    }

    fn buttons_at_rest(&self) -> Vec<Button> {
        let is_next = |step| self.next_cue() == Some(Cue::Do(step));
        let button = |step| Button { step, is_enabled: self.attempt.allows(step), is_next: is_next(step) };
        self.attempt.moves().into_iter().map(button).collect()
    }

    /// During a film, the button of a client doesn't give away how it ends.
    fn buttons(&self) -> Vec<Button> {
        let mut buttons = self.buttons_at_rest();
        for (button, before) in buttons.iter_mut().zip(&self.buttons_before) {
            if self.is_moving() && matches!(button.step.handle(), Handle::Request(_)) {
                let is_enabled = button.is_enabled && before.is_enabled && button.step == before.step;
                *button = Button { step: before.step, is_enabled, is_next: false };
            }
        }
        buttons
    }

    pub fn picture(&self, size: (f64, f64)) -> FigurePicture {
        let buttons = self.buttons();
        match self.film.scene() {
            Some(scene) => {
                picture::draw(&PictureSubject { flights: &scene.flights, ..self.subject(&scene.facts, &buttons) }, size)
            }
            None => {
                let flights = self.attempt.simulation.unread_requests();
                picture::draw(
                    &PictureSubject { flights: &flights, ..self.subject(self.attempt.facts(), &buttons) },
                    size,
                )
            }
        }
    }

    /// The picture without its buttons.
    pub fn still(&self, size: (f64, f64)) -> Drawing {
        picture::draw(&self.subject(self.attempt.facts(), &[]), size).drawing
    }

    fn subject<'a>(&'a self, facts: &'a FigureFacts, buttons: &'a [Button]) -> PictureSubject<'a> {
        PictureSubject { figure: self.attempt.figure, facts, flights: &[], buttons, texts: &self.texts }
    }

    /// The same moment in free mode.
    pub fn in_free_mode(&self) -> Option<Route> {
        self.attempt.simulation.in_free_mode()
    }
}
