//! Plays a run. Between two moves the playhead travels from one simulated instant to the next, so that messages glide.
//! How long that takes depends on what there is to see, not on the simulated time: important events stay longer on the
//! screen, and quiet time is skipped. In lessons, [`pace`](crate::history::playback::pace) knows more about it.

use crate::history::importance::{Importance, importance};
use crate::history::load::has_load;
use crate::history::playback::pace::{FLIGHT, MAX_SECONDS, Pace, Preview, QUIET, reading_of_event};
use crate::history::playback::puzzle;
use crate::history::timeline::{StepResult, Timeline};
use crate::texts::Texts;
use zebu_core::time::Instant;

/// How many more moves a frame may look at than it may make.
const LOOK_AHEAD: usize = 8;

/// Playback time in which the playhead catches up after a single step.
const CATCH_UP: f64 = 0.28;

/// Under load, a run plays in real time, and waits at an event for this share of the usual time.
const HOLD_UNDER_LOAD: f64 = 0.3;

/// The slowest speed, as a power of two.
pub const SLOWEST: i8 = -6;

pub const FASTEST: i8 = 6;

/// The way of the playhead from one move to the next.
#[derive(Clone, Copy, Debug)]
struct Gap {
    from: f64,
    to: f64,
    /// Playback time for which the picture stands still first.
    still: f64,
    show: f64,
    gone: f64,
    /// A lesson has nothing new to tell meanwhile.
    idle: bool,
}

/// What the caption is about during playback.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Told {
    /// The event at this moment.
    Event(u64),
    /// The same, with its reason.
    Explained(u64),
    /// Nothing has happened for a while.
    Idle,
    /// A passage has just begun, and nothing has happened in it.
    Nothing,
}

/// Play, pause, speed and the position of the playhead.
pub struct Player {
    playing: bool,
    speed: i8,
    gap: Option<Gap>,
    /// Simulated microseconds that the stage shows.
    head: f64,
    /// After a step: where the playhead started, and the playback time since then.
    glide: Option<(f64, f64)>,
    /// Playback time for which the last event stays on the screen.
    held: f64,
    /// Simulated microseconds skipped in the current quiet time.
    skipped: u64,
    /// The pace of the current passage of a lesson, and the look ahead that finds it.
    pace: Option<Pace>,
    preview: Option<Preview>,
    /// What the caption of the passage is about.
    told: Told,
    /// The passage is over: playback time until that is said.
    ending: Option<f64>,
}

/// What a frame brought.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Frame {
    pub moves: usize,
    /// A passage of the scenario is over, and playback has paused.
    pub ends_passage: bool,
    /// Nothing will ever happen without a command.
    pub rests: bool,
}

impl Player {
    /// A player at the beginning of a run.
    pub fn new(playing: bool) -> Player {
        Player {
            playing,
            speed: 0,
            gap: None,
            head: 0.0,
            glide: None,
            held: 0.0,
            skipped: 0,
            pace: None,
            preview: None,
            told: Told::Nothing,
            ending: None,
        }
    }

    pub fn is_playing(&self) -> bool {
        self.playing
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
        (self.playing && self.skipped > 400_000).then_some(self.skipped)
    }

    pub fn set_playing(&mut self, playing: bool) {
        self.playing = playing;
        self.skipped = 0;
        self.ending = None;
    }

    /// Whether all of a passage has happened, and its last event is still shown.
    pub fn is_ending(&self) -> bool {
        self.ending.is_some()
    }

    /// What the caption is about while a passage of a lesson plays.
    pub fn told(&self) -> Told {
        self.told
    }

    pub fn set_speed(&mut self, speed: i8) {
        self.speed = speed.clamp(SLOWEST, FASTEST);
    }

    /// The simulated instant to draw, in microseconds.
    pub fn head(&self) -> f64 {
        match self.glide {
            Some((from, gone)) => {
                let share = (gone / CATCH_UP).clamp(0.0, 1.0);
                from + (self.head - from) * (1.0 - (1.0 - share) * (1.0 - share))
            }
            None => self.head,
        }
    }

    /// To be called after a jump in time: nothing glides or waits.
    pub fn jumped(&mut self, timeline: &Timeline) {
        self.gap = None;
        self.glide = None;
        self.held = 0.0;
        self.skipped = 0;
        self.head = micros(timeline.world().now());
        self.plan_again(timeline);
    }

    /// To be called after a command: messages may be due at another time now.
    pub fn disturbed(&mut self, timeline: &Timeline, held: f64) {
        self.held = held;
        self.ending = None;
        self.plan_again(timeline);
    }

    /// Forgets the pace of the passage. The new one begins with time to read about the last event.
    pub fn plan_again(&mut self, timeline: &Timeline) {
        (self.gap, self.pace, self.preview) = (None, None, None);

        let moment = timeline.moment();
        let follows_command = timeline.commands().last().is_some_and(|(at, _)| *at == moment);
        let is_old = timeline.driver().begins_passage() && timeline.world().now() > Instant(0) && !follows_command;
        self.told = if is_old { Told::Nothing } else { Told::Event(moment) };
    }

    pub fn step(&mut self, timeline: &mut Timeline) -> Option<StepResult> {
        let from = self.head();
        let happened = timeline.step()?;
        self.jumped(timeline);
        self.glide = Some((from, 0.0));
        Some(happened)
    }

    /// Advances playback by `dt` seconds. Makes at most `limit` moves, so that the page stays responsive at any speed.
    pub fn frame(&mut self, timeline: &mut Timeline, texts: &Texts, dt: f64, limit: usize) -> Frame {
        let mut frame = Frame::default();
        if let Some((_, gone)) = &mut self.glide {
            *gone += dt;
            if *gone >= CATCH_UP {
                self.glide = None;
            }
        }
        if !self.playing {
            // While somebody reads, there is time to look at the next passage.
            if timeline.driver().begins_passage() {
                self.knows_pace(timeline, texts, limit);
            }
            return frame;
        }
        let mut left = dt.min(0.1) * 2f64.powi(i32::from(self.speed));
        if let Some(ending) = &mut self.ending {
            *ending -= left;
            if *ending <= 0.0 {
                self.set_playing(false);
                frame.ends_passage = true;
            }
            return frame;
        }
        if !self.knows_pace(timeline, texts, limit) {
            return frame;
        }
        while frame.moves < limit {
            let gap = match &mut self.gap {
                Some(gap) => gap,
                None => {
                    let Some(gap) = self.next_gap(timeline) else {
                        frame.rests = true;
                        return frame;
                    };
                    self.gap.insert(gap)
                }
            };
            if gap.idle && gap.gone + left >= gap.still {
                self.told = Told::Idle;
            }
            if gap.gone + left < gap.still + gap.show {
                gap.gone += left;
                let share = if gap.gone > gap.still { (gap.gone - gap.still) / gap.show } else { 0.0 };
                self.head = gap.from + (gap.to - gap.from) * share;
                return frame;
            }
            left -= gap.still + gap.show - gap.gone;
            self.head = gap.to;
            self.gap = None;
            let verdict = timeline.driver().verdict();
            let was_over = timeline.driver().outcome().is_some();
            let Some(happened) = timeline.step() else {
                frame.rests = true;
                return frame;
            };
            frame.moves += 1;
            self.head = self.head.max(micros(timeline.world().now()));
            self.held = most_important(&happened).seconds();
            if self.held > 0.0 || timeline.is_busy() {
                self.skipped = 0;
            }
            let moment = timeline.moment();
            if let Some(pace) = self.pace.as_ref().filter(|pace| pace.shows(moment)) {
                self.told = if pace.decisive == Some(moment) { Told::Explained(moment) } else { Told::Event(moment) };
            }
            if happened.moved.starts_step
                || timeline.driver().outcome().is_some() != was_over
                || puzzle::stops(timeline, verdict, &happened)
            {
                self.held = 0.0;
                self.ending = self.pace.take().map(|pace| pace.end).filter(|seconds| *seconds > 0.0);
                if self.ending.is_none() {
                    self.set_playing(false);
                    frame.ends_passage = true;
                }
                return frame;
            }
        }
        frame
    }

    /// Whether it is known how fast to play. A passage of a lesson is looked at before, a part in each frame.
    fn knows_pace(&mut self, timeline: &Timeline, texts: &Texts, limit: usize) -> bool {
        if timeline.driver().scenario().is_none() || timeline.driver().outcome().is_some() {
            (self.pace, self.preview) = (None, None);
            return true;
        }
        if self.pace.as_ref().is_some_and(|pace| pace.after(timeline.moment()).is_some()) {
            return true;
        }

        let last = timeline.history().caption_at(timeline.moment()).filter(|_| self.told != Told::Nothing);
        let hold = last.map_or(0.0, |entry| reading_of_event(texts, &entry.what, false));
        let preview = self.preview.get_or_insert_with(|| Preview::new(timeline, texts, hold));
        self.pace = preview.advance(texts, limit.saturating_mul(LOOK_AHEAD));
        if self.pace.is_some() {
            self.preview = None;
        }
        self.pace.is_some()
    }

    fn next_gap(&mut self, timeline: &Timeline) -> Option<Gap> {
        let world = timeline.world();
        // Even if nothing happens by itself, a scenario may still give a command.
        let waits = || timeline.driver().scenario().is_some() && timeline.driver().outcome().is_none();
        let to = micros(world.next_event_time().or_else(|| waits().then(|| world.now()))?);
        let from = self.head.max(micros(world.now())).min(to);
        let latency = world.spec().latency;
        let nominal = (latency.min_us.saturating_add(latency.max_us) / 2).max(1) as f64;
        let scaled = (to - from) / nominal * FLIGHT;
        if let Some(way) = self.pace.as_ref().and_then(|pace| pace.after(timeline.moment())) {
            if way.idle && scaled > QUIET * 2.0 {
                self.skipped += (to - from) as u64;
            }
            let to = way.at.max(from);
            return Some(Gap { from, to, still: way.still, show: way.glide, gone: 0.0, idle: way.idle });
        }
        if has_load(world) {
            let (still, show) = (self.held * HOLD_UNDER_LOAD, (to - from) / 1e6);
            return Some(Gap { from, to, still, show, gone: 0.0, idle: false });
        }

        let flow = if timeline.is_busy() { scaled.min(MAX_SECONDS) } else { (scaled * 0.4).min(QUIET) };
        if !timeline.is_busy() && scaled > QUIET * 2.0 {
            self.skipped += (to - from) as u64;
        }
        Some(Gap { from, to, still: 0.0, show: puzzle::seconds(timeline, flow, self.held), gone: 0.0, idle: false })
    }
}

/// A speed that is a power of two, as text: `×2`, `×1/4`.
pub fn speed_text(speed: i8) -> String {
    let n = 1u64 << speed.unsigned_abs().min(63);
    if speed < 0 { format!("×1/{n}") } else { format!("×{n}") }
}

fn most_important(happened: &StepResult) -> Importance {
    happened.records.iter().map(|r| importance(&r.event)).max().unwrap_or(Importance::Quiet)
}

fn micros(at: Instant) -> f64 {
    at.0 as f64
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
        let (head, moment) = (player.head(), timeline.moment());
        assert_eq!(play(&mut player, &mut timeline, 5.0), 0);
        assert_eq!((player.head(), timeline.moment()), (head, moment));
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
    fn the_head_never_goes_back_and_never_passes_the_next_event() {
        let (mut player, mut timeline) = fresh();
        let mut last = 0.0;
        for _ in 0..1200 {
            player.frame(&mut timeline, &english(), 1.0 / 60.0, 60);
            assert!(player.head() >= last);
            last = player.head();
            if let Some(next) = timeline.world().next_event_time() {
                assert!(last <= micros(next) + 1.0);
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
        assert_eq!(player.head(), micros(timeline.world().now()));
    }
}
