//! How much a frame may do, from how long the last ones took.

/// Milliseconds in which the moves of one frame should be done: while a show glides, and on the way to a moment far
/// away, when nothing glides.
pub const MOVES_MS: (f64, f64) = (5.0, 40.0);

/// Milliseconds between two drawings of the page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameRate {
    Normal,
    Fast,
    /// The run goes to a distant moment.
    Far,
}

impl FrameRate {
    fn wait(self) -> f64 {
        match self {
            FrameRate::Normal => 30.0,
            FrameRate::Fast => 60.0,
            FrameRate::Far => 200.0,
        }
    }
}

/// Drawings may take one part in so many of the time.
pub const DRAW_SHARE: f64 = 6.0;

/// Milliseconds after which there is a drawing, however long they take.
pub const DRAW_LATEST: f64 = 240.0;

/// How much may be done in a frame, from how long it took before. Messages move in every frame; panels, which nobody
/// reads sixty times a second, are drawn less often the faster playback runs.
pub struct FrameBudget {
    limit: usize,
    drawn: f64,
    cost: f64,
    due: bool,
}

impl Default for FrameBudget {
    fn default() -> FrameBudget {
        FrameBudget { limit: 8, drawn: 0.0, cost: 0.0, due: false }
    }
}

impl FrameBudget {
    /// Moves allowed in the next frame.
    pub fn limit(&self) -> usize {
        self.limit
    }

    /// Takes note of how long the moves of a frame took, and whether they were on the way to a moment far away.
    pub fn took(&mut self, ms: f64, far: bool) {
        let enough = if far { MOVES_MS.1 } else { MOVES_MS.0 };
        self.limit = if ms > enough { (self.limit / 2).max(2) } else { (self.limit + 1).min(60) };
    }

    /// Takes note of how long a drawing took.
    pub fn drew(&mut self, ms: f64) {
        self.cost = ms.clamp(0.0, 100.0);
    }

    /// After an action: the next frame draws.
    pub fn hurry(&mut self) {
        self.due = true;
        self.drawn = 0.0;
    }

    /// Whether to draw the panels now, at `at` milliseconds: something changed and the last drawing is long enough ago.
    pub fn draw(&mut self, at: f64, changed: bool, rate: FrameRate) -> bool {
        self.due |= changed;
        let wait = rate.wait().max((self.cost * DRAW_SHARE).min(DRAW_LATEST));
        let draw = self.due && at - self.drawn >= wait;
        if draw {
            self.drawn = at;
            self.due = false;
        }
        draw
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_moves_lower_the_limit_and_quick_ones_raise_it() {
        let mut pace = FrameBudget::default();
        for _ in 0..10 {
            pace.took(50.0, false);
        }
        assert_eq!(pace.limit(), 2);
        for _ in 0..100 {
            pace.took(1.0, false);
        }
        assert_eq!(pace.limit(), 60);
        pace.took(20.0, true);
        assert_eq!(pace.limit(), 60, "on the way nobody minds");
    }

    #[test]
    fn a_change_is_always_drawn_in_the_end() {
        let mut pace = FrameBudget::default();
        assert!(pace.draw(1000.0, true, FrameRate::Far));
        assert!(!pace.draw(1016.0, true, FrameRate::Far));
        assert!(!pace.draw(1032.0, false, FrameRate::Far));
        assert!(pace.draw(1220.0, false, FrameRate::Far));
        assert!(!pace.draw(1500.0, false, FrameRate::Far), "nothing changed since");
        pace.drew(20.0);
        assert!(!pace.draw(1330.0, true, FrameRate::Normal), "a slow drawing waits longer");
        assert!(pace.draw(1341.0, false, FrameRate::Normal));
        pace.drew(100.0);
        assert!(!pace.draw(1500.0, true, FrameRate::Fast));
        assert!(pace.draw(1585.0, false, FrameRate::Fast), "but not for ever");
    }
}
