//! Which parts of the stage are taken, so that no text covers another one or a server, and none leaves the picture.

/// Height of a line of text, in sizes of its letters: a browser's box of a text is that high.
pub const LINE: f64 = 1.22;

#[derive(Clone, Copy, Debug, PartialEq, Default)]
pub struct Point {
    /// From the left edge.
    pub x: f64,
    /// From the upper edge.
    pub y: f64,
}

impl Point {
    /// The point that is so much further right and down.
    pub fn moved(self, x: f64, y: f64) -> Point {
        Point { x: self.x + x, y: self.y + y }
    }

    /// The point `share` of the way from `self` to `to`.
    pub fn towards(self, to: Point, share: f64) -> Point {
        Point { x: self.x + (to.x - self.x) * share, y: self.y + (to.y - self.y) * share }
    }

    /// The point that is `length` away from `self`, in the direction of `to`.
    pub fn ahead(self, to: Point, length: f64) -> Point {
        self.towards(to, length / self.distance(to).max(1.0))
    }

    pub fn distance(self, other: Point) -> f64 {
        // Asked for every message in every frame: no stage is so large that the squares would not fit.
        let (x, y) = (self.x - other.x, self.y - other.y);
        (x * x + y * y).sqrt()
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Area {
    pub left: f64,
    pub top: f64,
    pub right: f64,
    pub bottom: f64,
}

impl Area {
    /// A box with this upper left corner and this size.
    pub fn new(left: f64, top: f64, width: f64, height: f64) -> Area {
        Area { left, top, right: left + width, bottom: top + height }
    }

    pub fn width(&self) -> f64 {
        self.right - self.left
    }

    pub fn height(&self) -> f64 {
        self.bottom - self.top
    }

    pub fn around(at: Point, width: f64, height: f64) -> Area {
        let (w, h) = (width / 2.0, height / 2.0);
        Area { left: at.x - w, top: at.y - h, right: at.x + w, bottom: at.y + h }
    }

    /// Cuts a strip off its top, and returns that.
    pub fn take_top(&mut self, height: f64) -> Area {
        let strip = Area { bottom: self.top + height, ..*self };
        self.top = strip.bottom;
        strip
    }

    /// Cuts a strip off its bottom, and returns that.
    pub fn take_bottom(&mut self, height: f64) -> Area {
        let strip = Area { top: self.bottom - height, ..*self };
        self.bottom = strip.top;
        strip
    }

    pub fn meets(&self, other: &Area) -> bool {
        self.left < other.right && other.left < self.right && self.top < other.bottom && other.top < self.bottom
    }

    /// The same with this much more on each side.
    pub fn grown(&self, by: f64) -> Area {
        Area { left: self.left - by, top: self.top - by, right: self.right + by, bottom: self.bottom + by }
    }

    pub fn holds(&self, at: Point) -> bool {
        self.left <= at.x && at.x <= self.right && self.top <= at.y && at.y <= self.bottom
    }

    /// Its point that is nearest to `to`.
    pub fn nearest(&self, to: Point) -> Point {
        Point { x: to.x.max(self.left).min(self.right), y: to.y.max(self.top).min(self.bottom) }
    }

    /// Where the line from a point in it to `to` leaves it.
    pub fn exit(&self, from: Point, to: Point) -> Point {
        let edge = self.nearest(to);
        let share = |from: f64, edge: f64, to: f64| if edge == to { 1.0 } else { (edge - from) / (to - from) };
        from.towards(to, share(from.x, edge.x, to.x).min(share(from.y, edge.y, to.y)))
    }

    /// Whether the line from `a` to `b` goes through it.
    pub fn is_crossed(&self, a: Point, b: Point) -> bool {
        crosses(a, b, (self.left, self.top, self.right, self.bottom))
    }

    pub fn middle(&self) -> Point {
        Point { x: (self.left + self.right) / 2.0, y: (self.top + self.bottom) / 2.0 }
    }
}

/// What stands on a stage of this size.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Taken {
    size: (f64, f64),
    areas: Vec<Area>,
}

impl Taken {
    pub fn new(width: f64, height: f64) -> Taken {
        Taken { size: (width, height), areas: Vec::new() }
    }

    /// Something stands in this box.
    pub fn area(&mut self, area: Area) {
        self.areas.push(area);
    }

    /// Whether a box lies in the picture.
    pub fn contains(&self, area: &Area) -> bool {
        area.left >= 0.0 && area.top >= 0.0 && area.right <= self.size.0 && area.bottom <= self.size.1
    }

    /// Whether a box lies in the picture and covers nothing.
    pub fn is_free(&self, area: &Area) -> bool {
        self.contains(area) && !self.areas.iter().any(|a| a.meets(area))
    }

    /// Takes the first of these boxes that is free.
    pub fn take(&mut self, boxes: impl IntoIterator<Item = Area>) -> Option<Area> {
        let found = boxes.into_iter().find(|area| self.is_free(area))?;
        self.areas.push(found);
        Some(found)
    }
}

/// Whether the line from `a` to `b` goes through a box: left, top, right, bottom.
pub fn crosses(a: Point, b: Point, (left, top, right, bottom): (f64, f64, f64, f64)) -> bool {
    // The part of the line, in shares of it, that is within the box from side to side, and from top to bottom.
    let within = |from: f64, to: f64, low: f64, high: f64| {
        let way = to - from;
        if way.abs() < 1e-9 {
            return if low < from && from < high { (0.0, 1.0) } else { (1.0, 0.0) };
        }
        let (one, other) = ((low - from) / way, (high - from) / way);
        (one.min(other), one.max(other))
    };
    let (x, y) = (within(a.x, b.x, left, right), within(a.y, b.y, top, bottom));
    x.0.max(y.0).max(0.0) < x.1.min(y.1).min(1.0)
}
