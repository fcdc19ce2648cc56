//! Moves the run, and keeps the view of its moment up to date.

use crate::state::State;
use crate::state::live::Connection;
use std::rc::Rc;
use zebu_core::id::ServerId;
use zebu_core::typed::view::Flight;

/// Seconds after which a slider that is not moved any more stands still.
const STILL: f64 = 0.12;

impl State {
    pub(super) fn frame(&mut self, dt: f64, limit: usize) -> bool {
        if self.continue_search() {
            return true;
        }
        if self.live().is_some_and(|live| live.follows) {
            return self.catch_up();
        }
        if self.continue_run(limit) {
            return true;
        }
        if let Some(since) = &mut self.dragging {
            *since += dt;
            if *since > STILL {
                self.dragging = None;
                self.digest = Some(self.timeline.digest());
                return true;
            }
        }
        if self.is_following() {
            return self.follow_frame(dt);
        }
        if self.player.is_playing() && self.stops_at_memory_limit() {
            return true;
        }
        let frame = self.player.frame(&mut self.timeline, &self.texts, dt, limit);
        if frame.rests
            && let Some(live) = self.live()
        {
            if live.connection == Connection::Complete {
                self.pause()
            } else {
                self.follow()
            }
            return true;
        }
        self.stale |= frame.moves > 0 || frame.ends_passage;
        if frame.ends_passage {
            self.begin_captions();
            self.refresh();
        } else if frame.moves > 0 {
            self.fly();
        }
        frame.moves > 0 || frame.ends_passage
    }

    /// Brings the picture up to this moment.
    pub fn look(&mut self) {
        if self.stale {
            self.refresh();
        }
    }

    pub(super) fn refresh(&mut self) {
        self.stale = false;
        self.fly();
        self.view = Rc::new(self.timeline.world().view_with(self.in_flight.clone(), &mut self.labels));
        // Hashing the world takes as long as a seek, so only while paused.
        let moving = self.player.is_playing() || self.dragging.is_some();
        self.digest = if moving { None } else { Some(self.timeline.digest()) };
        self.refresh_time();
        self.refresh_scene();
        self.refresh_following();
        if self.shown(self.selected).is_none() {
            self.selected = self.view.servers.first().map_or(ServerId(1), |server| server.id);
        }
    }

    /// Messages in transit at this moment.
    pub fn in_flight(&self) -> &[Flight] {
        &self.in_flight
    }

    pub(super) fn fly(&mut self) {
        // After a jump, the same number may mean another message.
        let known = if self.jumped { Vec::new() } else { std::mem::take(&mut self.in_flight) };
        self.in_flight = self.timeline.world().flights_from(known);
        self.hide_routine_messages();
    }

    pub(super) fn play(&mut self) {
        self.player.set_playing(true);
        // Removes what is only shown while paused.
        self.stale = true;
    }

    pub(super) fn pause(&mut self) {
        if let Some(live) = self.mode.live_mut() {
            live.follows = false;
        }
        self.player.set_playing(false);
        self.begin_captions();
        self.stale = true;
    }

    pub(super) fn seek(&mut self, moment: u64) {
        // Nothing is known about real servers before their first steps.
        let first = self.live().map_or(0, |live| live.capture.borrow().first_moment());
        self.timeline.seek(moment.max(first));
        self.player.jumped(&self.timeline);
        self.jumped = true;
        self.refresh();
    }
}
