//! Which parts of the stage are taken, so that no text covers another one or a server, and none leaves the picture.

/// Height of a line of text, in sizes of its letters: a browser's box of a text is that high.
pub const LINE: f64 = 1.22;

/// From the top of that box to the line on which the letters stand.
pub const ASCENT: f64 = 0.97;

/// A place on the stage.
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

    /// The distance to `other`.
    pub fn distance(self, other: Point) -> f64 {
        // Asked for every message in every frame: no stage is so large that the squares would not fit.
        let (x, y) = (self.x - other.x, self.y - other.y);
        (x * x + y * y).sqrt()
    }
}

/// A box on the stage.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Area {
    /// Its left edge.
    pub left: f64,
    /// Its upper edge.
    pub top: f64,
    /// Its right edge.
    pub right: f64,
    /// Its lower edge.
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

    /// A box around a point.
    pub fn around(at: Point, width: f64, height: f64) -> Area {
        let (w, h) = (width / 2.0, height / 2.0);
        Area { left: at.x - w, top: at.y - h, right: at.x + w, bottom: at.y + h }
    }

    /// Whether two boxes overlap.
    pub fn meets(&self, other: &Area) -> bool {
        self.left < other.right && other.left < self.right && self.top < other.bottom && other.top < self.bottom
    }

    /// The same with this much more on each side.
    pub fn grown(&self, by: f64) -> Area {
        Area { left: self.left - by, top: self.top - by, right: self.right + by, bottom: self.bottom + by }
    }

    /// Whether a point lies in it.
    pub fn holds(&self, at: Point) -> bool {
        self.left <= at.x && at.x <= self.right && self.top <= at.y && at.y <= self.bottom
    }

    /// Its middle.
    pub fn middle(&self) -> Point {
        Point { x: (self.left + self.right) / 2.0, y: (self.top + self.bottom) / 2.0 }
    }
}

/// What stands on a stage of this size.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Taken {
    size: (f64, f64),
    discs: Vec<(Point, f64)>,
    areas: Vec<Area>,
}

impl Taken {
    /// An empty stage.
    pub fn new(width: f64, height: f64) -> Taken {
        Taken { size: (width, height), discs: Vec::new(), areas: Vec::new() }
    }

    /// A disc stands here.
    pub fn disc(&mut self, at: Point, radius: f64) {
        self.discs.push((at, radius));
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
        let covers = |(at, radius): &(Point, f64)| {
            let x = (area.left - at.x).max(at.x - area.right).max(0.0);
            let y = (area.top - at.y).max(at.y - area.bottom).max(0.0);
            x * x + y * y < radius * radius
        };
        self.contains(area) && !self.areas.iter().any(|a| a.meets(area)) && !self.discs.iter().any(covers)
    }

    /// Takes the first of these boxes that is free.
    pub fn take(&mut self, boxes: impl IntoIterator<Item = Area>) -> Option<Area> {
        let found = boxes.into_iter().find(|area| self.is_free(area))?;
        self.areas.push(found);
        Some(found)
    }
}

/// The width of a text of this size: Chinese characters are as wide as they are high.
pub fn width(text: &str, size: f64) -> f64 {
    text.chars().map(|c| if c.is_ascii() { 0.58 } else { 1.02 }).sum::<f64>() * size
}

/// The width of a text whose letters are all equally wide.
pub fn mono_width(text: &str, size: f64) -> f64 {
    text.chars().map(|c| if c.is_ascii() { 0.6 } else { 1.02 }).sum::<f64>() * size
}

/// As much of a text of equally wide letters as there is room for, with a sign where something is missing.
pub fn shortened(text: &str, size: f64, room: f64) -> String {
    if mono_width(text, size) <= room {
        return text.into();
    }
    let mut kept = String::new();
    for c in text.chars() {
        kept.push(c);
        if mono_width(&kept, size) + size > room {
            kept.pop();
            break;
        }
    }
    format!("{}…", kept.trim_end())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_box_is_free_where_nothing_stands() {
        let at = |x, y| Point { x, y };
        let mut taken = Taken::new(200.0, 100.0);
        taken.disc(at(50.0, 50.0), 20.0);
        let boxes = [at(50.0, 50.0), at(75.0, 50.0), at(195.0, 50.0), at(90.0, 50.0)];
        let found = taken.take(boxes.map(|p| Area::around(p, 20.0, 10.0)));
        assert_eq!(found.map(|a| a.middle()), Some(at(90.0, 50.0)), "not on the disc, not over the edge");
        assert!(!taken.is_free(&Area::around(at(90.0, 50.0), 4.0, 4.0)), "it is taken now");
        assert!(taken.is_free(&Area::around(at(68.0, 68.0), 4.0, 4.0)), "a disc has no corners");
    }

    #[test]
    fn a_text_is_shortened_to_its_room() {
        assert_eq!(shortened("votes for 5", 10.0, 67.0), "votes for 5");
        assert_eq!(shortened("votes for 5", 10.0, 50.0), "votes…");
        assert!(width("投票", 10.0) > 20.0);
    }
}
