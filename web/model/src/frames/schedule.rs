//! Draws the page in parts. During playback, and while the slider is dragged, each frame draws the stage and one more
//! part, so that no frame takes too long. After any other action, and while paused, all parts are drawn.

use std::cell::{Cell, RefCell};

/// One that is drawn in its turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PagePart {
    /// The sheet of tools, and the panels beside the picture.
    Drawer,
    Foot,
}

const PARTS: usize = 2;

/// Which parts are to be drawn, and what they were when they last were.
#[derive(Default)]
pub struct RenderSchedule<T> {
    due: [Cell<bool>; PARTS],
    stale: [bool; PARTS],
    turn: usize,
    drawn: RefCell<[Option<(u32, T)>; PARTS]>,
}

impl<T: Clone> RenderSchedule<T> {
    /// Something changed: each has to be drawn sooner or later.
    pub fn changed(&mut self) {
        self.stale = [true; PARTS];
    }

    /// Whether one has not been drawn since something changed.
    pub fn is_stale(&self) -> bool {
        self.stale.contains(&true)
    }

    pub fn all(&mut self) {
        self.due = [const { Cell::new(true) }; PARTS];
        self.stale = [false; PARTS];
    }

    /// Draws the next one that has to be drawn.
    pub fn one(&mut self) {
        let next = (0..PARTS).map(|n| (self.turn + n) % PARTS).find(|part| self.stale[*part]);
        if let Some(part) = next {
            self.due[part].set(true);
            self.stale[part] = false;
            self.turn = (part + 1) % PARTS;
        }
    }

    /// Draws this one, whatever is with the others.
    pub fn this(&mut self, part: PagePart) {
        self.due[part as usize].set(true);
        self.stale[part as usize] = false;
    }

    /// A part with its version. It is made anew if it is due.
    pub fn show(&self, part: PagePart, make: impl FnOnce() -> T) -> (u32, T) {
        let kept = &mut self.drawn.borrow_mut()[part as usize];
        let version = kept.as_ref().map_or(0, |(version, _)| *version);

        // What is due stays so until it has been drawn, should several changes come before a drawing.
        kept.take_if(|_| self.due[part as usize].get());
        self.due[part as usize].set(false);
        kept.get_or_insert_with(|| (version.wrapping_add(1), make())).clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_take_turns_and_all_are_drawn_when_asked() {
        let mut parts = RenderSchedule::default();
        let all = [PagePart::Drawer, PagePart::Foot];
        let drawn = |parts: &RenderSchedule<()>| {
            let mut made = Vec::new();
            for part in all {
                parts.show(part, || made.push(part));
            }
            made
        };
        assert_eq!(drawn(&parts), all, "there is nothing yet");
        assert!(drawn(&parts).is_empty());
        parts.changed();
        for part in all {
            assert!(parts.is_stale());
            parts.one();
            assert_eq!(drawn(&parts), [part]);
        }
        assert!(!parts.is_stale());
        parts.one();
        assert!(drawn(&parts).is_empty());
        parts.all();
        assert_eq!(drawn(&parts), all);
        assert!(drawn(&parts).is_empty(), "once is enough");
    }

    #[test]
    fn each_move_of_a_slider_draws_the_timeline_and_one_part_more() {
        let mut parts = RenderSchedule::default();
        let mut drawn = |moves: usize| {
            for _ in 0..moves {
                parts.changed();
                parts.this(PagePart::Foot);
                parts.one();
            }
            let mut made = Vec::new();
            for part in [PagePart::Drawer, PagePart::Foot] {
                parts.show(part, || made.push(part));
            }
            (made, parts.is_stale())
        };
        drawn(0);
        assert_eq!(drawn(1), (vec![PagePart::Drawer, PagePart::Foot], false));
    }
}
