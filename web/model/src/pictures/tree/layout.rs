//! Arranges as many of the selected znodes as there is room for. Each branch has a column of its own, so the way down
//! from a leaf is free. All lengths are in type sizes.

use super::selection::Selection;
use super::znode::{Detail, Znode};
use crate::drawing::{point, text};
use crate::geometry::{Area, Point};
use zebu_core::tree::path;

/// The least room between two columns, and between two rows.
pub(super) const COLUMN_GAP: f64 = 0.6;
const ROW_GAP: f64 = 0.95;

/// The height of the button for hidden children.
const MORE_HEIGHT: f64 = 1.7;

/// Which ancestors are left out if only one branch of theirs is drawn.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Omit {
    Nothing,
    /// Those that are neither chosen nor the parent of a chosen znode.
    Chains,
    ChainsAndRoot,
}

/// A znode with its place.
#[derive(Clone)]
pub(super) struct Placed {
    /// Its position in the selection.
    pub index: usize,
    /// The position of the nearest drawn ancestor in the layout.
    pub above: Option<usize>,
    pub row: usize,
    /// Stands for ancestors that are not drawn.
    pub prefix: &'static str,
    /// The number of children that are not drawn.
    pub hidden: usize,
    pub is_leaf: bool,
    /// The middle of its column.
    pub x: f64,
    size: (f64, f64),
}

pub(super) struct Shown<'a> {
    pub znode: &'a Znode,
    pub placed: &'a Placed,
    /// If it isn't visible: the nearest point that is.
    pub area: Area,
    pub is_visible: bool,
}

/// Znodes in rows and columns.
pub(super) struct Layout {
    pub placed: Vec<Placed>,
    pub detail: Detail,
    pub width: f64,
    pub rows: Vec<f64>,
}

/// The sizes of the selected znodes with one amount of detail.
pub(super) struct Measured<'a> {
    selection: &'a Selection,
    detail: Detail,
    sizes: Vec<(f64, f64)>,
}

impl<'a> Measured<'a> {
    pub fn new(selection: &'a Selection, detail: Detail) -> Measured<'a> {
        Measured { selection, detail, sizes: selection.znodes.iter().map(|znode| znode.measure(detail)).collect() }
    }

    /// All wanted znodes, if they fit. A root with one child is the first thing to be left out.
    pub fn whole(&self, room: (f64, f64), needs_root: bool) -> Option<Layout> {
        let attempt = |omit| Some(self.arrange(&self.selection.wanted, omit)).filter(|layout| layout.fits(room));
        attempt(Omit::Nothing).or_else(|| attempt(if needs_root { Omit::Chains } else { Omit::ChainsAndRoot }))
    }

    /// The most important znodes that fit.
    pub fn part(&self, room: (f64, f64)) -> Layout {
        let (mut chosen, mut full_parents) = (Vec::new(), Vec::new());
        for index in &self.selection.wanted {
            let parent = self.selection.znodes[*index].parent;
            if chosen.contains(index) || full_parents.contains(&parent) {
                continue;
            }

            chosen.push(*index);
            if parent.is_some() && !self.arrange(&chosen, Omit::Chains).fits(room) {
                chosen.pop();
                // A later sibling with a shorter name must not take its place.
                full_parents.push(parent);
            }
        }
        self.arrange(&chosen, Omit::Chains)
    }

    fn arrange(&self, chosen: &[usize], omit: Omit) -> Layout {
        let mut placed = self.rows(chosen, omit);
        let mut rows = vec![0.0; placed.iter().map(|one| one.row + 1).max().unwrap_or(0)];
        placed.iter().for_each(|one| rows[one.row] = one.size.1.max(rows[one.row]));

        let width = set_columns(&mut placed);
        Layout { placed, detail: self.detail, width, rows }
    }

    /// For each znode that leads to a chosen one: the number of such children, and of those that exist.
    fn branches(&self, chosen: &[usize]) -> Vec<Option<(usize, usize)>> {
        let mut branches = vec![None; self.sizes.len()];
        chosen.iter().for_each(|index| branches[*index] = Some((0, 0)));
        for (index, znode) in self.selection.znodes.iter().enumerate().rev() {
            if let (Some(_), Some(parent)) = (branches[index], znode.parent) {
                let (all, existing) = branches[parent].unwrap_or_default();
                branches[parent] =
                    Some((all + 1, existing + usize::from(znode.exists() && znode.path != path::ZOOKEEPER)));
            }
        }
        branches
    }

    /// The chosen znodes and the ancestors that connect them, each in its row.
    fn rows(&self, chosen: &[usize], omit: Omit) -> Vec<Placed> {
        let znodes = &self.selection.znodes;
        let is_near = |index| chosen.iter().any(|other| *other == index || znodes[*other].parent == Some(index));
        let (mut placed, mut nearest) = (Vec::<Placed>::new(), vec![None::<usize>; znodes.len()]);
        for (index, (znode, branches)) in znodes.iter().zip(self.branches(chosen)).enumerate() {
            let Some((branches, existing)) = branches else { continue };
            let above = znode.parent.and_then(|parent| nearest[parent]);
            // `/zookeeper` is not counted.
            let hidden = znode.children.saturating_sub(existing + usize::from(znode.parent.is_none()));
            let is_needless = match znode.parent {
                None => omit == Omit::ChainsAndRoot && hidden == 0,
                Some(_) => branches == 1 && omit != Omit::Nothing && !is_near(index),
            };
            if branches == 1 && is_needless {
                nearest[index] = above;
                continue;
            }

            let prefix = match (znode.parent, above.map(|above| placed[above].index)) {
                (parent, drawn) if parent == drawn => "",
                (Some(0), None) => "/",
                _ => "…/",
            };
            let size = (self.sizes[index].0 + text::width(prefix, 1.0), self.sizes[index].1);
            let row = above.map_or(0, |above| placed[above].row + 1);
            nearest[index] = Some(placed.len());
            placed.push(Placed { index, above, row, prefix, hidden, is_leaf: branches == 0, x: 0.0, size });
        }
        placed
    }
}

/// Gives each branch a column below its parent, and returns the width of all.
fn set_columns(placed: &mut [Placed]) -> f64 {
    let (mut widths, mut below) = (vec![0.0; placed.len()], vec![0.0; placed.len()]);
    for (position, one) in placed.iter().enumerate().rev() {
        widths[position] = f64::max(one.size.0 + one.more_width() + COLUMN_GAP, below[position]);
        if let Some(above) = one.above {
            below[above] += widths[position];
        }
    }

    let mut next_left = vec![0.0; placed.len()];
    for (position, one) in placed.iter_mut().enumerate() {
        one.x = one.above.map_or(0.0, |above| next_left[above]) + widths[position] / 2.0;
        next_left[position] = one.x - below[position] / 2.0;
        if let Some(above) = one.above {
            next_left[above] += widths[position];
        }
    }
    widths.first().copied().unwrap_or(0.0)
}

impl Placed {
    fn more_width(&self) -> f64 {
        self.hidden.checked_ilog10().map_or(0.0, |digits| 2.5 + f64::from(digits) * 0.68)
    }

    /// The button for its hidden children, beside its `area`.
    pub fn more(&self, area: Area, size: f64) -> Area {
        let width = self.more_width() * size;
        Area {
            left: area.right + width.min(size * 0.25),
            ..Area::around(point(area.right, area.middle().y), width * 2.0, MORE_HEIGHT * size)
        }
    }
}

impl Layout {
    fn height(&self, gap: f64) -> f64 {
        self.rows.iter().map(|row| row + gap).sum::<f64>() - gap
    }

    fn fits(&self, room: (f64, f64)) -> bool {
        self.width <= room.0 && self.height(ROW_GAP) <= room.1
    }

    /// The area of each znode in pixels, spread over some of the spare room around `middle`.
    pub fn areas(&self, middle: Point, room: (f64, f64), size: f64) -> Vec<Area> {
        let spread = (room.0 / self.width.max(1.0)).clamp(1.0, 1.5);
        let gap = ROW_GAP + ((room.1 - self.height(ROW_GAP)) / (self.rows.len() as f64 + 0.5)).clamp(0.0, 2.0);
        let area = |one: &Placed| {
            let left = (one.x - self.width / 2.0) * spread - (one.size.0 + one.more_width()) / 2.0;
            let top = self.rows.iter().take(one.row).map(|row| row + gap).sum::<f64>() - self.height(gap) / 2.0;
            Area::new(middle.x + left * size, middle.y + top * size, one.size.0 * size, one.size.1 * size)
        };
        self.placed.iter().map(area).collect()
    }
}
