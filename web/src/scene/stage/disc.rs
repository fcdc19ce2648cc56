//! What is written on a server's disc. A line that has no room is left out; what happens now comes before the role.

use crate::scene::space::{ASCENT, LINE, width};

/// A line of text: where its letters stand, from the disc's centre, and their size.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Line {
    /// Below the centre.
    pub y: f64,
    /// Height of the letters.
    pub size: f64,
}

/// The lines on a disc.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct DiscText {
    /// The server's id.
    pub number: Line,
    /// What it is.
    pub role: Option<Line>,
    /// What it does just now.
    pub phase: Option<Line>,
}

/// The least part of a disc's radius that its number is high.
const NUMBER: f64 = 0.5;

impl DiscText {
    /// The lines of a disc of this radius: letters no smaller than `smallest`, and room below for half a badge.
    pub fn new(radius: f64, smallest: f64, badge: f64, role: &str, phase: Option<&str>) -> DiscText {
        let size = (radius * 0.285).max(smallest);
        let role = (role, size);
        let phase = phase.map(|text| (text, (radius * 0.22).max(smallest).min(size)));
        let (top, bottom) = (3.0 - radius, radius - badge - 1.0);
        let lines = |role: Option<(&str, f64)>, phase: Option<(&str, f64)>, least: f64| {
            let below: f64 = [role, phase].iter().flatten().map(|(_, size)| size * LINE).sum();
            let number = (radius * 0.7).min((bottom - top - below) / LINE);
            // The middle of what is written is a little above that of the room: a disc is widest there.
            let mut y = top + (bottom - top - below - number * LINE) * 0.5;
            let mut next = |size: f64| {
                let line = Line { y: y + size * ASCENT, size };
                y += size * LINE;
                line
            };
            let number = next(number);
            let mut fits = number.size >= least;
            let mut place = |line: Option<(&str, f64)>| {
                line.map(|(text, size)| {
                    let line = next(size);
                    let far = (line.y + size * 0.1).abs().max((line.y - size * 0.7).abs());
                    fits &= width(text, size) / 2.0 <= (radius * radius - far * far).max(0.0).sqrt() - 1.0;
                    line
                })
            };
            let (role, phase) = (place(role), place(phase));
            fits.then_some(DiscText { number, role, phase })
        };
        let least = radius * NUMBER;
        None.or_else(|| phase.and_then(|phase| lines(Some(role), Some(phase), least)))
            .or_else(|| phase.and_then(|phase| lines(None, Some(phase), least)))
            .or_else(|| lines(Some(role), None, least))
            .or_else(|| lines(None, None, 0.0))
            .unwrap_or(DiscText { number: Line { y: radius * 0.25, size: radius * 0.7 }, role: None, phase: None })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_stand_one_below_the_other_and_within_the_disc() {
        for radius in [20.0, 34.0, 46.0, 60.0, 75.0, 110.0] {
            for smallest in [11.0, 18.0] {
                for (role, phase) in [("LEADING", Some("discovery")), ("follows 5", None), ("寻找领导者", Some("发现"))]
                {
                    let badge = smallest * 0.8;
                    let text = DiscText::new(radius, smallest, badge, role, phase);
                    let lines: Vec<Line> = [Some(text.number), text.role, text.phase].into_iter().flatten().collect();
                    for pair in lines.windows(2) {
                        let (above, below) = (pair[0], pair[1]);
                        let bottom = above.y + (LINE - ASCENT) * above.size;
                        assert!(below.y - ASCENT * below.size >= bottom - 0.01, "{radius} {text:?}");
                        assert!(below.size >= smallest);
                    }
                    let last = lines[lines.len() - 1];
                    assert!(last.y + (LINE - ASCENT) * last.size <= radius - badge + 0.01, "{radius} {text:?}");
                }
            }
        }
        let large = DiscText::new(75.0, 18.0, 15.0, "LEADING", Some("discovery"));
        assert!(large.role.is_some() && large.phase.is_some(), "{large:?}");
        let small = DiscText::new(44.0, 18.0, 15.0, "LEADING", Some("sync"));
        assert!(small.role.is_none() && small.phase.is_some(), "what happens now comes first: {small:?}");
    }
}
