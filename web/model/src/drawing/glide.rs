//! Moves what is shown towards the current drawing, a little in each frame. No picture has animation code of its own.

use crate::drawing::{Group, Shape, ShapeKind, point};
use crate::geometry::{Area, Point};
use std::rc::Rc;

/// Seconds in which a group covers about two thirds of its remaining way.
const INERTIA: f64 = 0.09;

/// Seconds in which a group appears or disappears.
const FADE: f64 = 0.25;

/// Pixels. What is closer to its place than this has arrived.
const CLOSE: f64 = 0.6;

/// Seconds that a journey takes.
const TRAVEL: f64 = 0.7;

/// The way of a group from one part of a picture to another. A group without opacity is seen only on this way.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Journey {
    start: Point,
    /// The share of its time that has passed. In a still picture it is 1.
    progress: f64,
}

impl Journey {
    fn place(self, target: &Group, shown: &mut Group) {
        shown.journey = Some(self);
        shown.at = self.start.towards(target.at, eased(self.progress));
        shown.opacity = target.opacity.max(1.0 - self.progress * self.progress);
    }
}

impl From<Point> for Journey {
    fn from(start: Point) -> Journey {
        Journey { start, progress: 1.0 }
    }
}

/// The share of a way after a share of its time, for a movement that starts and ends slowly.
pub fn eased(share: f64) -> f64 {
    share * share * (3.0 - 2.0 * share)
}

/// What to show `seconds` later. The result is `target` itself once everything has arrived. Journeys cover at least the share
/// `haste` of their time, so that a fast run doesn't get ahead of them.
pub fn advance(shown: &Rc<Group>, target: &Rc<Group>, seconds: f64, haste: f64) -> Rc<Group> {
    Advance { share: seconds / (seconds + INERTIA), fade: seconds / FADE, travel: haste.max(seconds / TRAVEL) }
        .group(shown, target)
}

/// The class of a group that comes and goes at once, because another text takes its place.
pub const AT_ONCE: &str = "at-once";

fn fades(group: &Group) -> bool {
    !group.has_class(AT_ONCE)
}

struct Advance {
    share: f64,
    fade: f64,
    travel: f64,
}

impl Advance {
    fn group(&self, shown: &Rc<Group>, target: &Rc<Group>) -> Rc<Group> {
        if Rc::ptr_eq(shown, target) || shown == target {
            return target.clone();
        }

        let mut next = Group::clone(target);
        next.at = self.point(shown.at, target.at);
        next.opacity = (shown.opacity + self.fade).min(target.opacity);
        if let Some(journey) = shown.journey.filter(|journey| journey.progress < 1.0) {
            Journey { progress: (journey.progress + self.travel).min(1.0), ..journey }.place(target, &mut next);
        }
        if shown.shapes.len() == next.shapes.len() {
            shown.shapes.iter().zip(&mut next.shapes).for_each(|(from, to)| self.shape(from, to));
        }

        for group in &mut next.groups {
            *group = match shown.groups.iter().find(|before| before.key == group.key) {
                Some(before) => self.group(before, group),
                None => self.appearing(group),
            };
        }
        for (index, gone) in shown.groups.iter().enumerate() {
            if fades(gone) && gone.opacity > self.fade && target.groups.iter().all(|group| group.key != gone.key) {
                let fading = Group { opacity: gone.opacity - self.fade, action: None, ..Group::clone(gone) };
                next.groups.insert(index.min(next.groups.len()), Rc::new(fading));
            }
        }
        Rc::new(next)
    }

    fn appearing(&self, target: &Rc<Group>) -> Rc<Group> {
        let mut first = Group::clone(target);
        match target.journey {
            Some(journey) => Journey { progress: 0.0, ..journey }.place(target, &mut first),
            None if fades(target) => first.opacity = self.fade.min(target.opacity),
            None => {}
        }
        Rc::new(first)
    }

    fn shape(&self, from: &Shape, to: &mut Shape) {
        match (&from.kind, &mut to.kind) {
            (ShapeKind::Rect { area: from, .. }, ShapeKind::Rect { area, .. }) => {
                let (left, top) = (self.number(from.left, area.left), self.number(from.top, area.top));
                let (right, bottom) = (self.number(from.right, area.right), self.number(from.bottom, area.bottom));
                *area = Area { left, top, right, bottom };
            }
            (ShapeKind::Circle { at: from, .. }, ShapeKind::Circle { at, .. })
            | (ShapeKind::Text { at: from, .. }, ShapeKind::Text { at, .. }) => *at = self.point(*from, *at),
            (ShapeKind::Line(from), ShapeKind::Line(to)) if from.len() == to.len() => self.points(from, to),
            (ShapeKind::Curve(from), ShapeKind::Curve(to)) => self.points(from, to),
            _ => {}
        }
    }

    fn points(&self, from: &[Point], to: &mut [Point]) {
        from.iter().zip(to).for_each(|(from, to)| *to = self.point(*from, *to));
    }

    fn point(&self, from: Point, to: Point) -> Point {
        point(self.number(from.x, to.x), self.number(from.y, to.y))
    }

    fn number(&self, from: f64, to: f64) -> f64 {
        if (to - from).abs() > CLOSE { from + (to - from) * self.share } else { to }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn picture(groups: &[(&str, f64)]) -> Rc<Group> {
        let mut root = Group::new("root", "");
        groups.iter().for_each(|(key, x)| root.add(Group::new(key, "").at(point(*x, 0.0))));
        Rc::new(root)
    }

    #[test]
    fn a_token_travels_from_its_source_without_a_jump() {
        let mut root = Group::new("root", "");
        root.add(Group::new("token", "").at(point(700.0, 0.0)).coming_from(Some(point(100.0, 0.0))));
        let target = Rc::new(root);

        let mut shown = advance(&picture(&[]), &target, 0.0, 0.0);
        assert_eq!((shown.groups[0].at.x, shown.groups[0].opacity), (100.0, 1.0));
        for _ in 0..60 {
            let next = advance(&shown, &target, 1.0 / 60.0, 0.0);
            assert!((0.0..25.0).contains(&(next.groups[0].at.x - shown.groups[0].at.x)));
            shown = next;
        }
        assert!(Rc::ptr_eq(&shown, &target));
    }

    #[test]
    fn groups_move_appear_and_disappear_within_a_second() {
        let target = picture(&[("stays", 900.0), ("comes", 50.0)]);
        let mut shown = advance(&picture(&[("goes", 0.0), ("stays", 0.0)]), &target, 1.0 / 60.0, 0.0);
        let [goes, stays, comes] = &shown.groups[..] else { panic!("{shown:?}") };
        assert!(goes.opacity < 1.0 && comes.opacity < 0.1 && (1.0..450.0).contains(&stays.at.x));

        for _ in 0..59 {
            shown = advance(&shown, &target, 1.0 / 60.0, 0.0);
        }
        assert!(Rc::ptr_eq(&shown, &target));
    }
}
