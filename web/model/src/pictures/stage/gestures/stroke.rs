//! A stroke across links, which cuts them.

use super::{servers, side};
use crate::drawing::{Group, parts};
use crate::geometry::Point;
use crate::pictures::stage::Stage;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;
use zebu_core::sim::islands;

/// The links whose ends the stroke separates, and where it crosses them.
fn crossed(stage: &Stage, points: &[Point]) -> Vec<((ServerId, ServerId), Point)> {
    let crossing = |link: &(ServerId, ServerId)| {
        let (a, b) = (stage.layout.server(link.0)?.middle(), stage.layout.server(link.1)?.middle());
        let mut crossings = points.windows(2).filter_map(|step| intersection((step[0], step[1]), (a, b)));
        let first = crossings.next()?;
        crossings.count().is_multiple_of(2).then_some((*link, first))
    };
    stage.open_links.iter().filter_map(crossing).collect()
}

/// A stroke that splits an island is one partition, so that it has one caption and one undo.
pub(super) fn cuts(stage: &Stage, points: &[Point]) -> Vec<Command> {
    let servers = servers(&stage.layout);
    let mut crossed: Vec<_> = crossed(stage, points).into_iter().map(|(link, _)| link).collect();
    let groups = islands::connected(&servers, &|a, b| {
        let link = (a.min(b), a.max(b));
        stage.open_links.contains(&link) && !crossed.contains(&link)
    });

    crossed.retain(|(a, b)| groups.iter().any(|group| group.contains(a) && group.contains(b)));
    let before = islands::connected(&servers, &|a, b| stage.open_links.contains(&(a.min(b), a.max(b))));
    let partition = (groups.len() > before.len()).then_some(Command::Partition { groups });
    crossed.into_iter().map(|(from, to)| Command::Cut { from, to, both: true }).chain(partition).collect()
}

pub(super) fn draw(root: &mut Group, stage: &Stage, points: &[Point]) {
    root.line("gesture-stroke", points);
    for (_, at) in crossed(stage, points) {
        parts::cross(root, "link-cross", at, stage.layout.type_size * 0.5);
    }
}

fn intersection(step: (Point, Point), link: (Point, Point)) -> Option<Point> {
    let separates = |line, (a, b): (Point, Point)| (side(line, a) > 0.0) != (side(line, b) > 0.0);
    let (before, after) = (side(link, step.0), side(link, step.1));
    (separates(link, step) && separates(step, link)).then(|| step.0.towards(step.1, before / (before - after)))
}
