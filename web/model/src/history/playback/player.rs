//! Plays a run. Between two moves the playhead travels from one simulated instant to the next, so that messages glide.
//! How long that takes depends on what there is to see, not on the simulated time: important events stay longer on the
//! screen, and quiet time is skipped. A look ahead makes the run wait for a reader.

use crate::history::importance::{Importance, importance};
use crate::history::load::has_load;
use crate::history::playback::countdown::{Countdown, Wait};
use crate::history::playback::headline::{HeadlineDetail, HeadlineSubject};
use crate::history::playback::pace::latency;
use crate::history::playback::playhead::{Playhead, RunningTransition};
use crate::history::playback::preview::{Preview, PreviewStart};
use crate::history::playback::puzzle;
use crate::history::playback::schedule::{Schedule, Transition, seconds_of};
use crate::history::playback::sim_time::SimTime;
use crate::history::playback::step_plan::StepPlan;
use crate::history::timeline::{StepResult, Timeline};
use crate::history::waves::WAVE_LENGTH;
use crate::texts::Texts;
use zebu_core::time::Instant;

/// How many more moves a frame may look at than it may make.
const LOOK_AHEAD: usize = 8;

/// Under load, a run plays in real time, and waits at an event for this share of the usual time.
const HOLD_UNDER_LOAD: f64 = 0.3;

/// A message in transit has arrived when the playhead is so many times its usual time after the last move.
const MAX_LEAD_FLIGHTS: f64 = 2.0;

/// A frame counts for at most so many seconds.
const MAX_FRAME_SECONDS: f64 = 0.1;

/// The slowest speed, as a power of two.
pub const SLOWEST: i8 = -6;

pub const FASTEST: i8 = 6;

/// Quiet time is worth telling from this length on.
const NOTABLE_SKIP: SimTime = SimTime::from_millis(400.0);

/// Play, pause, speed and the position of the playhead.
pub struct Player {
    activity: PlayerState,
    speed: i8,
    detail: HeadlineDetail,
    playhead: Playhead,
    headline: ShownHeadline,
    look_ahead: LookAhead,
    /// The seconds for which the last event stays on the screen.
    hold_seconds: f64,
    /// How much of the current quiet time has been skipped.
    skipped: SimTime,
}

enum PlayerState {
    Paused,
    Playing,
    /// It plays what is left of a press of Step.
    Stepping(StepPlan),
    /// The passage is over, and its last event is still shown.
    Ending {
        seconds_left: f64,
    },
}

#[derive(Clone, Copy)]
struct ShownHeadline {
    subject: HeadlineSubject,
    /// For how long it has been shown.
    seconds: f64,
}

/// What is known about the moves that come next.
enum LookAhead {
    NotBegun,
    Running(Box<Preview>),
    Done(Schedule),
}

/// What a frame brought.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PlayedFrame {
    pub moves: usize,
    /// A passage or a press of Step is over, and playback has paused.
    pub has_paused: bool,
    /// A countdown has gone on, or the headline has changed without a move.
    pub is_retold: bool,
    /// Nothing will ever happen without a command.
    pub rests: bool,
}

impl Player {
    /// A player at the beginning of a run.
    pub fn new(playing: bool) -> Player {
        Player {
            activity: if playing { PlayerState::Playing } else { PlayerState::Paused },
            speed: 0,
            detail: HeadlineDetail::default(),
            playhead: Playhead::default(),
            headline: ShownHeadline { subject: HeadlineSubject::Wave, seconds: 0.0 },
            look_ahead: LookAhead::NotBegun,
            hold_seconds: 0.0,
            skipped: SimTime::ZERO,
        }
    }

    pub fn is_playing(&self) -> bool {
        !matches!(self.activity, PlayerState::Paused)
    }

    /// Speed as a power of two.
    pub fn speed(&self) -> i8 {
        self.speed
    }

    /// Speed as text: `×2`, `×1/4`.
    pub fn speed_text(&self) -> String {
        speed_text(self.speed)
    }

    /// Simulated microseconds skipped in this quiet time, if that is worth telling.
    pub fn skipped(&self) -> Option<u64> {
        (self.is_playing() && self.skipped > NOTABLE_SKIP).then_some(self.skipped.micros() as u64)
    }

    pub fn set_playing(&mut self, playing: bool) {
        self.end_step();
        self.activity = if playing { PlayerState::Playing } else { PlayerState::Paused };
        self.skipped = SimTime::ZERO;
    }

    /// Whether all of a passage has happened, and its last event is still shown.
    pub fn is_ending(&self) -> bool {
        matches!(self.activity, PlayerState::Ending { .. })
    }

    /// What the headline says.
    pub fn subject(&self) -> HeadlineSubject {
        self.headline.subject
    }

    pub fn detail(&self) -> HeadlineDetail {
        self.detail
    }

    pub fn set_detail(&mut self, detail: HeadlineDetail) {
        self.detail = detail;
    }

    /// The wait that is being played.
    pub fn countdown(&self, texts: &Texts) -> Option<Countdown> {
        self.wait()?.countdown_at(self.playhead.time, texts)
    }

    /// The share of the current countdown that is left.
    pub fn countdown_share(&self) -> Option<f64> {
        self.wait()?.share_at(self.playhead.time)
    }

    fn wait(&self) -> Option<Wait> {
        if self.is_playing() { self.playhead.wait() } else { None }
    }

    pub fn set_speed(&mut self, speed: i8) {
        self.speed = speed.clamp(SLOWEST, FASTEST);
    }

    /// The simulated moment to draw.
    pub fn playhead(&self) -> SimTime {
        self.playhead.drawn()
    }

    /// To be called after a jump in time: nothing glides or waits.
    pub fn jumped(&mut self, timeline: &Timeline) {
        self.playhead = Playhead::at(timeline.world().now().into());
        self.hold_seconds = 0.0;
        self.skipped = SimTime::ZERO;
        self.headline.subject = self.subject_at(timeline);
        self.plan_again(timeline);
    }

    /// To be called after a command: messages may be due at another time now.
    pub fn disturbed(&mut self, timeline: &Timeline, hold_seconds: f64) {
        self.hold_seconds = hold_seconds;
        if self.is_ending() {
            self.activity = PlayerState::Playing;
        }

        // A command takes effect at the time of the last move. Suppose that the playhead has gone far into the quiet time
        // after that move. Then the command's messages would arrive before they could be seen.
        let now = SimTime::from(timeline.world().now());
        if self.playhead.time - now > latency(timeline.world()) * MAX_LEAD_FLIGHTS {
            self.playhead.time = now;
        }

        // A command can take effect later, such as a request that waits for a connection. Then the headline goes on.
        let shown = self.headline.seconds;
        self.plan_again(timeline);
        if has_new_wave(timeline) {
            self.headline.subject = self.subject_at(timeline);
        } else {
            self.headline.seconds = shown;
        }
    }

    /// What the headline says of a moment that was not reached by playing.
    fn subject_at(&self, timeline: &Timeline) -> HeadlineSubject {
        let Some(wave) = timeline.history().waves().upto(timeline.moment()).last() else {
            return HeadlineSubject::Wave;
        };
        let is_over = timeline.world().now().since(wave.at) >= WAVE_LENGTH;
        // A lesson has its own words for where it has got to, and a puzzle goes from event to event.
        let is_scripted = has_steps(timeline) || timeline.driver().referee().is_some();
        if self.detail.leaves_out(wave) || (is_over && !is_scripted) {
            HeadlineSubject::Situation
        } else {
            HeadlineSubject::Wave
        }
    }

    /// Lets the headline state the situation, because nothing more is coming.
    pub fn rest(&mut self) {
        self.headline.subject = HeadlineSubject::Situation;
    }

    /// Forgets the schedule. The new one begins with time to read the headline.
    pub fn plan_again(&mut self, timeline: &Timeline) {
        self.end_step();
        self.playhead.running = None;
        self.look_ahead = LookAhead::NotBegun;
        self.headline.seconds = 0.0;

        let moment = timeline.moment();
        let follows_command = timeline.commands().last().is_some_and(|(at, _)| *at == moment);
        let is_old = timeline.driver().begins_passage() && timeline.world().now() > Instant(0) && !follows_command;
        self.headline.subject = match self.headline.subject {
            _ if is_old => HeadlineSubject::Nothing,
            HeadlineSubject::Held(_) | HeadlineSubject::Situation => self.headline.subject,
            HeadlineSubject::Wave
            | HeadlineSubject::Explained
            | HeadlineSubject::FastForward(_)
            | HeadlineSubject::Nothing => HeadlineSubject::Wave,
        };
    }

    pub fn step(&mut self, timeline: &mut Timeline) -> Option<StepResult> {
        let from = self.playhead();
        let happened = timeline.step()?;
        self.jumped(timeline);
        self.playhead.glide_from(from);
        Some(happened)
    }

    /// Plays a press of Step, and pauses at its end.
    pub fn begin_step(&mut self, plan: StepPlan) {
        self.set_playing(true);
        self.playhead.running = None;
        self.headline.subject = if plan.is_last { HeadlineSubject::Situation } else { HeadlineSubject::Wave };
        self.activity = PlayerState::Stepping(plan);
    }

    pub fn is_stepping(&self) -> bool {
        matches!(self.activity, PlayerState::Stepping(_))
    }

    /// Goes to the end of the press at once.
    pub fn complete_step(&mut self, timeline: &mut Timeline) {
        self.play_step(timeline, f64::INFINITY, usize::MAX);
    }

    fn end_step(&mut self) {
        if self.is_stepping() {
            self.activity = PlayerState::Paused;
            self.playhead.running = None;
        }
    }

    /// Advances playback by one frame. Makes at most `limit` moves, so that the page stays responsive at any speed.
    /// `texts` are those in which the headlines are read.
    pub fn frame(&mut self, timeline: &mut Timeline, texts: &Texts, frame_seconds: f64, limit: usize) -> PlayedFrame {
        self.playhead.advance_glide(frame_seconds);
        if !self.is_playing() {
            // While somebody reads, there is time to look at the next passage.
            if timeline.driver().begins_passage() {
                self.knows_pace(timeline, texts, limit);
            }
            return PlayedFrame::default();
        }

        let seconds = frame_seconds.min(MAX_FRAME_SECONDS) * 2f64.powi(i32::from(self.speed));
        match self.activity {
            PlayerState::Paused => PlayedFrame::default(),
            PlayerState::Stepping(_) => self.play_step(timeline, seconds, limit.saturating_mul(LOOK_AHEAD)),
            PlayerState::Ending { seconds_left } => {
                PlayedFrame { has_paused: self.pause_in(seconds_left - seconds), ..PlayedFrame::default() }
            }
            PlayerState::Playing => {
                let before = (self.headline.subject, self.countdown_share());
                let frame = self.play(timeline, texts, seconds, limit);
                PlayedFrame { is_retold: (self.headline.subject, self.countdown_share()) != before, ..frame }
            }
        }
    }

    /// Returns whether that is now.
    fn pause_in(&mut self, seconds: f64) -> bool {
        self.activity = PlayerState::Ending { seconds_left: seconds };
        if seconds <= 0.0 {
            self.set_playing(false);
        }
        !self.is_playing()
    }

    fn play_step(&mut self, timeline: &mut Timeline, mut seconds: f64, limit: usize) -> PlayedFrame {
        let mut frame = PlayedFrame::default();
        while frame.moves < limit
            && let PlayerState::Stepping(plan) = &mut self.activity
        {
            if self.playhead.running.is_none() {
                self.playhead.running =
                    plan.transitions.pop_front().map(|next| RunningTransition::new(self.playhead.time, next));
            }
            let is_at_stop = plan.transitions.is_empty();
            let Some(left) = self.advance_playhead(seconds) else { break };
            seconds = left;

            if is_at_stop || timeline.step().is_none() {
                self.plan_again(timeline);
                frame.has_paused = true;
            } else {
                frame.moves += 1;
            }
        }
        frame
    }

    fn play(&mut self, timeline: &mut Timeline, texts: &Texts, mut seconds: f64, limit: usize) -> PlayedFrame {
        let mut frame = PlayedFrame::default();
        while frame.moves < limit {
            if self.playhead.running.is_none() {
                if !self.knows_pace(timeline, texts, limit) {
                    self.headline.seconds += seconds;
                    if let LookAhead::Running(preview) = &mut self.look_ahead {
                        preview.note_delay(seconds);
                    }
                    break;
                }
                let Some(next) = self.next_transition(timeline) else { return PlayedFrame { rests: true, ..frame } };
                self.playhead.running = Some(next);
                self.follow_schedule(timeline);
            }
            let Some(left) = self.advance_playhead(seconds) else { break };
            seconds = left;

            let verdict = timeline.driver().verdict();
            let was_over = timeline.driver().outcome().is_some();
            let Some(happened) = timeline.step() else { return PlayedFrame { rests: true, ..frame } };
            frame.moves += 1;
            self.note_move(timeline, &happened);

            let ends_passage = happened.moved.starts_step || timeline.driver().outcome().is_some() != was_over;
            if ends_passage || puzzle::stops(timeline, verdict, &happened) {
                let last = if ends_passage { self.scheduled(timeline) } else { None };
                self.hold_seconds = 0.0;
                frame.has_paused = self.pause_in(seconds_of(last.as_slice()));
                break;
            }
        }
        frame
    }

    /// Moves the playhead for so many seconds. Returns those that are left when it has reached the next move.
    fn advance_playhead(&mut self, seconds: f64) -> Option<f64> {
        let needed = self.playhead.seconds_left()?;
        self.headline.seconds += seconds.min(needed);
        self.playhead.advance(seconds);
        (seconds >= needed).then_some(seconds - needed)
    }

    fn note_move(&mut self, timeline: &Timeline, happened: &StepResult) {
        self.playhead.time = self.playhead.time.max(SimTime::from(timeline.world().now()));
        self.hold_seconds = most_important(happened).seconds();
        if self.hold_seconds > 0.0 || timeline.is_busy() {
            self.skipped = SimTime::ZERO;
        }

        if has_new_wave(timeline) && matches!(self.headline.subject, HeadlineSubject::Wave | HeadlineSubject::Explained)
        {
            self.headline.seconds = 0.0;
        }
        match self.scheduled(timeline) {
            Some(_) => self.follow_schedule(timeline),
            None => self.headline.subject = self.subject_at(timeline),
        }
    }

    /// Lets the headline say what the schedule has for this moment.
    fn follow_schedule(&mut self, timeline: &Timeline) {
        if let Some(Transition { subject, .. }) = self.scheduled(timeline)
            && subject != self.headline.subject
        {
            self.headline = ShownHeadline { subject, seconds: 0.0 };
        }
    }

    fn scheduled(&self, timeline: &Timeline) -> Option<Transition> {
        let LookAhead::Done(schedule) = &self.look_ahead else { return None };
        schedule.after(timeline.moment()).copied()
    }

    /// Whether it is known how fast to play. What comes is looked at before, a part in each frame.
    fn knows_pace(&mut self, timeline: &Timeline, texts: &Texts, limit: usize) -> bool {
        if let LookAhead::Done(schedule) = &self.look_ahead {
            if schedule.goes_on_after(timeline.moment()) {
                return true;
            }
            self.look_ahead = LookAhead::NotBegun;
        }
        if plays_in_real_time(timeline) || next_move_time(timeline).is_none() {
            return true;
        }

        let mut preview = match std::mem::replace(&mut self.look_ahead, LookAhead::NotBegun) {
            LookAhead::Running(preview) => preview,
            LookAhead::NotBegun | LookAhead::Done(_) => Box::new(Preview::new(timeline, texts, self.preview_start())),
        };
        self.look_ahead = match preview.advance(texts, limit.saturating_mul(LOOK_AHEAD)) {
            Some(schedule) => LookAhead::Done(schedule),
            None => LookAhead::Running(preview),
        };
        matches!(self.look_ahead, LookAhead::Done(_))
    }

    fn preview_start(&self) -> PreviewStart {
        let ShownHeadline { subject, seconds } = self.headline;
        PreviewStart { playhead: self.playhead.time, subject, shown_seconds: seconds, detail: self.detail }
    }

    fn next_transition(&mut self, timeline: &Timeline) -> Option<RunningTransition> {
        let world = timeline.world();
        let to = SimTime::from(next_move_time(timeline)?);
        let from = self.playhead.time.max(world.now().into()).min(to);
        let usual = Transition::between(world, from, to, timeline.is_busy());
        if plays_in_real_time(timeline) {
            let still_seconds = self.hold_seconds * HOLD_UNDER_LOAD;
            let moving_seconds = (to - from).real_seconds();
            return Some(RunningTransition::new(from, Transition { still_seconds, moving_seconds, ..usual }));
        }

        if !usual.is_busy && to - from > latency(world) {
            self.skipped = self.skipped + (to - from);
        }
        let transition = match self.scheduled(timeline) {
            // A countdown is short already.
            Some(planned) if planned.wait.is_some() => planned,
            Some(planned) => {
                Transition { moving_seconds: puzzle::seconds(timeline, planned.moving_seconds), ..planned }
            }
            None => Transition { moving_seconds: usual.moving_seconds.max(self.hold_seconds), ..usual },
        };
        Some(RunningTransition::new(from, transition))
    }
}

/// A deployment does, unless it is in a lesson: its point is how long an outage takes.
pub fn plays_in_real_time(timeline: &Timeline) -> bool {
    has_load(timeline.world()) && !has_steps(timeline)
}

/// Even if nothing happens by itself, a scenario may still give a command.
fn next_move_time(timeline: &Timeline) -> Option<Instant> {
    let world = timeline.world();
    world.next_event_time().or_else(|| has_steps(timeline).then(|| world.now()))
}

fn has_new_wave(timeline: &Timeline) -> bool {
    let moment = timeline.moment();
    timeline.history().waves().upto(moment).last().is_some_and(|wave| wave.moment == moment)
}

fn has_steps(timeline: &Timeline) -> bool {
    timeline.driver().scenario().is_some() && timeline.driver().outcome().is_none()
}

/// A speed that is a power of two, as text: `×2`, `×1/4`.
pub fn speed_text(speed: i8) -> String {
    let n = 1u64 << speed.unsigned_abs().min(63);
    if speed < 0 { format!("×1/{n}") } else { format!("×{n}") }
}

fn most_important(happened: &StepResult) -> Importance {
    happened.records.iter().map(|r| importance(&r.event)).max().unwrap_or(Importance::Quiet)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::driver::Driver;
    use crate::texts::Lang;
    use std::rc::Rc;
    use zebu_core::sim::WorldSpec;

    fn english() -> Rc<Texts> {
        thread_local!(static TEXTS: Rc<Texts> = Texts::load(Lang::En));
        TEXTS.with(Rc::clone)
    }

    fn fresh() -> (Player, Timeline) {
        (Player::new(true), Timeline::new(Driver::free(WorldSpec::default())))
    }

    /// Plays `seconds` of playback time in frames; returns the moves.
    fn play(player: &mut Player, timeline: &mut Timeline, seconds: f64) -> usize {
        let mut moves = 0;
        for _ in 0..(seconds * 60.0) as usize {
            moves += player.frame(timeline, &english(), 1.0 / 60.0, 60).moves;
        }
        moves
    }

    #[test]
    fn an_important_event_stays_on_the_screen() {
        let (mut player, mut timeline) = fresh();
        let mut seen: Vec<(Importance, f64)> = Vec::new();
        let mut clock = 0.0;
        while clock < 30.0 {
            let before = timeline.history().entries().len();
            player.frame(&mut timeline, &english(), 1.0 / 60.0, 60);
            clock += 1.0 / 60.0;
            for e in &timeline.history().entries()[before..] {
                if e.importance >= Importance::Turn && seen.last().is_none_or(|(_, t)| *t != clock) {
                    seen.push((e.importance, clock));
                }
            }
        }
        assert!(seen.len() >= 4, "{seen:?}");
        for pair in seen.windows(2) {
            assert!(pair[1].1 - pair[0].1 >= 0.58, "{pair:?}");
        }
    }

    #[test]
    fn the_order_of_events_is_the_same_at_all_speeds() {
        let mut ends = Vec::new();
        for speed in [-6, -2, 0, 4, 6] {
            let (mut player, mut timeline) = fresh();
            player.set_speed(speed);
            while timeline.moment() < 200 {
                player.frame(&mut timeline, &english(), 0.1, 60);
            }
            timeline.seek(200);
            ends.push(timeline.world().digest());
        }
        assert_eq!(ends[0], ends[1]);
        assert_eq!(ends[1], ends[2]);
    }

    #[test]
    fn nothing_moves_while_paused() {
        let (mut player, mut timeline) = fresh();
        play(&mut player, &mut timeline, 3.0);
        player.set_playing(false);
        let (head, moment) = (player.playhead().micros(), timeline.moment());
        assert_eq!(play(&mut player, &mut timeline, 5.0), 0);
        assert_eq!((player.playhead().micros(), timeline.moment()), (head, moment));
    }

    #[test]
    fn quiet_time_is_skipped() {
        let (mut player, mut timeline) = fresh();
        player.set_speed(4);
        play(&mut player, &mut timeline, 12.0);
        player.set_speed(0);
        let before = timeline.world().now();
        play(&mut player, &mut timeline, 10.0);
        let passed = timeline.world().now().since(before).as_secs_f64();
        assert!(passed > 1.5, "an idle ensemble passes {passed} s in 10 s of show");
    }

    #[test]
    fn the_playhead_never_goes_back_and_never_passes_the_next_event() {
        let (mut player, mut timeline) = fresh();
        let mut last = 0.0;
        for _ in 0..1200 {
            player.frame(&mut timeline, &english(), 1.0 / 60.0, 60);
            assert!(player.playhead().micros() >= last);
            last = player.playhead().micros();
            if let Some(next) = timeline.world().next_event_time() {
                assert!(last <= SimTime::from(next).micros() + 1.0);
            }
        }
    }

    #[test]
    fn speeds_have_limits_and_names() {
        let mut player = Player::new(false);
        let name = |p: &mut Player, s: i8| {
            p.set_speed(s);
            p.speed_text()
        };
        assert_eq!(
            [
                name(&mut player, -99),
                name(&mut player, -2),
                name(&mut player, 0),
                name(&mut player, 4),
                name(&mut player, 99)
            ],
            ["×1/64", "×1/4", "×1", "×16", "×64"]
        );
    }

    #[test]
    fn a_step_glides_and_arrives() {
        let (mut player, mut timeline) = fresh();
        player.set_playing(false);
        for _ in 0..20 {
            player.step(&mut timeline);
        }
        play(&mut player, &mut timeline, 0.5);
        assert_eq!(player.playhead(), SimTime::from(timeline.world().now()));
    }
}
