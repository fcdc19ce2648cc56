//! The small picture of a lesson. Pictures are made one after the other, with pauses in which the page handles input.

use crate::widgets::context::use_lab;
use crate::widgets::picture::Picture;
use gloo_timers::callback::Timeout;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::{Rc, Weak};
use yew::prelude::*;
use zebu_lab_model::drawing::Drawing;
use zebu_lab_model::texts::Lang;
use zebu_lab_model::thumbnail::HiddenRun;

/// Milliseconds between two pieces of work.
const PAUSE: u32 = 4;

type ThumbnailKey = (&'static str, Lang);

struct Job {
    subject: ThumbnailKey,
    run: Option<HiddenRun>,
    /// Gone when the thumbnail has left the page.
    waiting: Weak<UseForceUpdateHandle>,
}

thread_local! {
    static JOBS: RefCell<VecDeque<Job>> = const { RefCell::new(VecDeque::new()) };
    static DRAWINGS: RefCell<Vec<(ThumbnailKey, Drawing)>> = const { RefCell::new(Vec::new()) };
}

#[derive(Properties, PartialEq)]
pub struct ThumbnailProps {
    pub lesson: &'static str,
}

#[component]
pub fn Thumbnail(props: &ThumbnailProps) -> Html {
    let subject = (props.lesson, use_lab().texts.lang);
    let drawing = DRAWINGS.with_borrow(|all| all.iter().find(|(other, _)| *other == subject).cloned());

    let waiting = Rc::new(use_force_update());
    let is_missing = drawing.is_none();
    use_effect_with(subject, move |_| {
        if is_missing {
            enqueue(Job { subject, run: None, waiting: Rc::downgrade(&waiting) });
        }
        move || drop(waiting)
    });

    html! {
        <span class="thumbnail" aria-hidden="true">
            if let Some((_, drawing)) = drawing { <Picture {drawing}/> }
        </span>
    }
}

fn enqueue(job: Job) {
    JOBS.with_borrow_mut(|jobs| {
        if jobs.is_empty() {
            Timeout::new(PAUSE, work).forget();
        }
        jobs.push_back(job);
    });
}

fn work() {
    let finished = JOBS.with_borrow_mut(|jobs| {
        let finished = advance(jobs);
        if !jobs.is_empty() {
            Timeout::new(PAUSE, work).forget();
        }
        finished
    });

    if let Some(thumbnail) = finished.and_then(|job| job.waiting.upgrade()) {
        thumbnail.force_update();
    }
}

/// Does a piece of the first job, and returns the job if that was its last one.
fn advance(jobs: &mut VecDeque<Job>) -> Option<Job> {
    jobs.retain(|job| job.waiting.strong_count() > 0);
    let job = jobs.front_mut()?;
    let Some(run) = &mut job.run else {
        let (lesson, lang) = job.subject;
        job.run = Some(HiddenRun::new(lesson, lang));
        return None;
    };

    let drawing = run.advance()?;
    DRAWINGS.with_borrow_mut(|all| all.push((job.subject, drawing)));
    jobs.pop_front()
}
