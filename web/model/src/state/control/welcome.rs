//! Runs the first screen.

use crate::action::{Highlight, View};
use crate::state::State;
use crate::state::mode::Mode;
use crate::state::welcome::{self, Welcome};

/// More events than the first election or a write takes.
const MAX_EVENTS: usize = 2_000;

/// The commands before the first picture: a session, and three values.
const FIRST_COMMANDS: usize = 4;

impl State {
    /// Opens the first screen, after the election and the first writes.
    pub(super) fn open_welcome(&mut self) {
        self.begin_free();
        self.playback.player.set_speed(0);
        self.view_options.view = View::Stage;
        self.view_options.follows = false;
        self.view_options.highlight = welcome::highlight();

        self.settle();
        for _ in 0..FIRST_COMMANDS {
            self.write_next();
            self.settle();
        }
        self.mode = Mode::Welcome(Welcome::default());
    }

    /// Hands the run over to free mode.
    pub(super) fn leave_welcome(&mut self) {
        if self.mode.welcome().is_some() {
            self.mode = Mode::Free;
            self.view_options.highlight = Highlight::default();
        }
    }

    /// Runs until there is a leader and only heartbeats are left.
    fn settle(&mut self) {
        for _ in 0..MAX_EVENTS {
            self.playback.timeline.step();
            if self.playback.timeline.world().leader().is_some() && !self.playback.timeline.is_busy() {
                self.refresh();
                if welcome::is_settled(&self.playback) {
                    break;
                }
            }
        }
        self.seek(self.playback.timeline.moment());
    }

    /// Gives the writer's next command, if it can take one.
    pub(super) fn write_next(&mut self) -> bool {
        self.look();
        let Some(command) = welcome::next_write(&self.playback) else { return false };
        if let Some(welcome) = self.mode.welcome_mut() {
            welcome.note_write(self.playback.view.at);
        }

        // A notice is about what the visitor did, and stays.
        let notice = self.notice.take();
        if self.command(command) {
            self.notice = notice;
        }
        true
    }
}
