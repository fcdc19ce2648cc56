//! Chooses the names that have room above the timeline, and places them. All lengths are pixels.

use super::names::MomentTone;
use crate::drawing::text;
use crate::history::landmarks::Weight;
use std::cmp::Reverse;
use zebu_core::collections::order;

/// The longest name, and the room around one, in multiples of the type size.
const MAX_NAME: f64 = 15.0;
pub(super) const NAME_PADDING: f64 = 0.8;

#[derive(Clone, Debug, PartialEq)]
pub struct NamedMoment {
    pub moment: u64,
    /// A share of the timeline.
    pub place: f64,
    pub name: String,
    pub tone: MomentTone,
    pub(super) weight: Weight,
}

/// A name that has room.
pub struct Label<'a> {
    pub of: &'a NamedMoment,
    pub text: String,
    pub left: f64,
    pub width: f64,
    /// Its position among all names.
    index: usize,
    /// The least and the greatest `left` at which it stands over its tick.
    range: (f64, f64),
}

/// A name gives way to a weightier one, or else to a later one. It may move aside, but never leaves its tick.
pub(super) fn fitting(moments: &[NamedMoment], room: f64, size: f64) -> Vec<Label<'_>> {
    let named = (0..moments.len()).filter(|index| !moments[*index].name.trim().is_empty());
    let mut waiting: Vec<Label<'_>> = named.map(|index| label(moments, index, room, size)).collect();
    order::sort_by_key(&mut waiting, |label| Reverse((label.of.weight, label.index)));

    let mut labels: Vec<Label<'_>> = Vec::new();
    for label in waiting {
        let position = labels.partition_point(|other| other.index < label.index);
        labels.insert(position, label);
        if !fit(&labels) {
            labels.remove(position);
        }
    }

    spread(&mut labels);
    labels
}

fn label(moments: &[NamedMoment], index: usize, room: f64, size: f64) -> Label<'_> {
    let of = &moments[index];
    let text = text::fit(&of.name, size, MAX_NAME * size);
    let width = text::width(&text, size) + NAME_PADDING * size;
    let tick = of.place * room;

    // A tick between two names could belong to either. That is only right if both are about its moment.
    let is_shared = moments.iter().filter(|other| other.moment == of.moment).count() > 1;
    let inset = if is_shared { 0.0 } else { size };
    let last = (room - width).max(0.0);
    let least = (tick - width + inset).clamp(0.0, last);
    let greatest = (tick - inset).max(0.0).min(room - width);
    Label { of, text, left: tick - width / 2.0, width, index, range: (least, greatest) }
}

/// Whether they can stand side by side.
fn fit(labels: &[Label<'_>]) -> bool {
    let mut edge: f64 = 0.0;
    for label in labels {
        let left = edge.max(label.range.0);
        if left > label.range.1 {
            return false;
        }
        edge = left + label.width;
    }
    true
}

/// Moves names that fit from the middle of their ticks, as far as their neighbours need.
fn spread(labels: &mut [Label<'_>]) {
    let mut edge: f64 = 0.0;
    for label in labels.iter_mut() {
        label.range.0 = label.range.0.max(edge);
        edge = label.range.0 + label.width;
    }

    let mut edge = f64::INFINITY;
    for label in labels.iter_mut().rev() {
        label.left = label.left.min(label.range.1).min(edge - label.width).max(label.range.0);
        edge = label.left;
    }
}
