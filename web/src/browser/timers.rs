//! Delays that don't depend on animation frames, so that they also pass while the page is hidden.

use gloo_timers::callback::Timeout;
use yew::Callback;
use zebu_lab_model::action::Action;
use zebu_lab_model::state::{Notice, Pause, State};

/// The delays that are running. Each ends when its reason is gone.
#[derive(Default)]
pub struct Timers {
    pause: Option<(Pause, Timeout)>,
    notice: Option<(Notice, Timeout)>,
}

impl Timers {
    /// Starts and stops delays as the state says.
    pub fn follow(&mut self, state: &State, send: &Callback<Action>) {
        let pause = state.pause_to_read().map(|pause| (pause, pause.seconds));
        follow(&mut self.pause, pause, Action::Continue, send);
        let notice = state.notice.clone().and_then(|notice| Some((notice.clone(), notice.seconds(&state.texts)?)));
        follow(&mut self.notice, notice, Action::Dismiss, send);
    }
}

fn follow<T: PartialEq>(
    running: &mut Option<(T, Timeout)>,
    wanted: Option<(T, f64)>,
    then: Action,
    send: &Callback<Action>,
) {
    if running.as_ref().map(|(reason, _)| reason) == wanted.as_ref().map(|(reason, _)| reason) {
        return;
    }
    *running = wanted.map(|(reason, seconds)| {
        let send = send.clone();
        (reason, Timeout::new((seconds * 1000.0) as u32, move || send.emit(then)))
    });
}
