//! Arranges as many of the selected znodes as there is room for. The tree grows to the right. The notes and the owner of
//! a leaf follow it, and further marks hang below it, like all that belongs to a parent. All lengths are in type sizes.

use super::LINE;
use super::face::{Face, HEIGHT, MarkFace, ZnodeDetail};
use super::selection::Selection;
use crate::drawing::{point, text};
use crate::geometry::Area;
use zebu_core::tree::path;

/// The room between two columns, between two rows, and between the things beside a znode and their lines.
const BRANCH: f64 = 1.4;
const ROW_GAP: f64 = 0.25;
const GAP: f64 = 0.45;
const LINE_GAP: f64 = 0.12;

/// The things below a parent share a line up to this width.
const BELOW_PARENT: f64 = 8.0;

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
pub(super) struct PlacedZnode {
    /// Its position in the selection.
    pub index: usize,
    /// The position of the nearest drawn ancestor in the layout.
    pub above: Option<usize>,
    pub column: usize,
    /// Stands for ancestors that are not drawn.
    pub prefix: &'static str,
    /// The number of children that are not drawn.
    pub hidden: usize,
    pub is_leaf: bool,
    /// Its box.
    pub frame: Area,
    pub beside: Beside,
}

/// The places of what belongs to a znode, from the middle of its box's left edge.
#[derive(Clone, Default)]
pub(super) struct Beside {
    /// The button for its hidden children.
    pub more: Option<Area>,
    pub notes: Vec<Area>,
    pub marks: Vec<Area>,
    /// How far these and the box reach.
    pub right: f64,
    bottom: f64,
}

/// Znodes in rows and columns, from the upper left corner.
pub(super) struct TreeLayout {
    pub placed: Vec<PlacedZnode>,
    pub detail: ZnodeDetail,
    pub width: f64,
    pub height: f64,
}

/// The sizes of the selected znodes with one amount of detail.
pub(super) struct Measured<'a> {
    selection: &'a Selection,
    detail: ZnodeDetail,
    widths: Vec<Widths>,
}

struct Widths {
    frame: f64,
    notes: Vec<f64>,
    marks: Vec<f64>,
    /// The position of its owner among the marks.
    owner: Option<usize>,
}

impl<'a> Measured<'a> {
    pub fn new(selection: &'a Selection, detail: ZnodeDetail) -> Measured<'a> {
        let widths = selection.znodes.iter().map(|znode| {
            let face = Face::new(znode, detail);
            Widths {
                frame: face.width(),
                notes: face.notes.iter().map(|(_, note)| text::width(note, 1.0) + 0.15).collect(),
                marks: face.marks.iter().map(MarkFace::width).collect(),
                owner: face.marks.iter().position(MarkFace::is_owner),
            }
        });
        Measured { selection, detail, widths: widths.collect() }
    }

    /// All wanted znodes, if they fit. A root with one child is the first thing to be left out.
    pub fn whole(&self, room: (f64, f64), needs_root: bool) -> Option<TreeLayout> {
        let attempt = |omit| Some(self.arrange(&self.selection.wanted, omit, room.0)).filter(|one| one.fits(room));
        attempt(Omit::Nothing).or_else(|| attempt(if needs_root { Omit::Chains } else { Omit::ChainsAndRoot }))
    }

    /// Whether the znodes that the story is about fit.
    pub fn has_room_for_story(&self, room: (f64, f64)) -> bool {
        self.arrange(self.selection.story(), Omit::Chains, room.0).fits(room)
    }

    /// The most important znodes that fit.
    pub fn part(&self, room: (f64, f64)) -> TreeLayout {
        let (mut chosen, mut full_parents) = (Vec::new(), Vec::new());
        for index in &self.selection.wanted {
            let parent = self.selection.znodes[*index].parent;
            if chosen.contains(index) || full_parents.contains(&parent) {
                continue;
            }

            chosen.push(*index);
            if parent.is_some() && !self.arrange(&chosen, Omit::Chains, room.0).fits(room) {
                chosen.pop();
                // A later sibling with a shorter name must not take its place.
                full_parents.push(parent);
            }
        }
        self.arrange(&chosen, Omit::Chains, room.0)
    }

    fn arrange(&self, chosen: &[usize], omit: Omit, room: f64) -> TreeLayout {
        let mut placed = self.outline(chosen, omit);
        let width = self.set_columns(&mut placed, room);
        let height = set_rows(&mut placed);
        TreeLayout { placed, detail: self.detail, width, height }
    }

    /// For each znode that leads to a chosen one: the number of such children, and of those that exist.
    fn branches(&self, chosen: &[usize]) -> Vec<Option<(usize, usize)>> {
        let mut branches = vec![None; self.widths.len()];
        for index in chosen {
            branches[*index] = Some((0, 0));
        }
        for (index, znode) in self.selection.znodes.iter().enumerate().rev() {
            if let (Some(_), Some(parent)) = (branches[index], znode.parent) {
                let (all, existing) = branches[parent].unwrap_or_default();
                branches[parent] =
                    Some((all + 1, existing + usize::from(znode.exists() && znode.path != path::ZOOKEEPER)));
            }
        }
        branches
    }

    /// The chosen znodes and the ancestors that connect them, still without their places.
    fn outline(&self, chosen: &[usize], omit: Omit) -> Vec<PlacedZnode> {
        let znodes = &self.selection.znodes;
        let is_near = |index| chosen.iter().any(|other| *other == index || znodes[*other].parent == Some(index));
        let (mut placed, mut nearest) = (Vec::<PlacedZnode>::new(), vec![None::<usize>; znodes.len()]);
        for (index, (znode, branches)) in znodes.iter().zip(self.branches(chosen)).enumerate() {
            let Some((branches, existing)) = branches else { continue };
            let above = znode.parent.and_then(|parent| nearest[parent]);
            // `/zookeeper` is not counted.
            let hidden = znode.children.saturating_sub(existing + usize::from(znode.parent.is_none()));
            let is_needless = match znode.parent {
                None => omit == Omit::ChainsAndRoot && hidden == 0 && znode.marks.is_empty(),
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
            nearest[index] = Some(placed.len());
            placed.push(PlacedZnode {
                index,
                above,
                column: above.map_or(0, |above| placed[above].column + 1),
                prefix,
                hidden,
                is_leaf: branches == 0,
                frame: Area::new(0.0, 0.0, self.widths[index].frame + text::width(prefix, 1.0), HEIGHT),
                beside: Beside::default(),
            });
        }
        placed
    }

    /// Puts each znode to the right of its parent, and returns the width of all.
    fn set_columns(&self, placed: &mut [PlacedZnode], room: f64) -> f64 {
        let mut width: f64 = 0.0;
        for position in 0..placed.len() {
            let left = placed[position].above.map_or(0.0, |above| placed[above].right() + BRANCH);
            let one = &mut placed[position];
            one.frame = Area::new(left, 0.0, one.frame.width(), HEIGHT);
            one.beside = self.beside(one, room - left);
            width = width.max(one.right());
        }
        width
    }

    fn beside(&self, one: &PlacedZnode, room: f64) -> Beside {
        if !one.is_leaf {
            return self.below(one, one.frame.width().max(BELOW_PARENT));
        }

        let after = self.after(one, room);
        // The names of kinds are compared, so they all stand on the same side.
        if after.right > room && self.widths[one.index].owner.is_none() && self.detail != ZnodeDetail::Full {
            return self.below(one, room);
        }
        after
    }

    /// Everything stands below the box, in lines of this width.
    fn below(&self, one: &PlacedZnode, width: f64) -> Beside {
        let widths = &self.widths[one.index];
        let mut flow = LineFlow::below(one, width);
        let more = self.more(one, &mut flow);
        let notes = widths.notes.iter().map(|width| flow.place(*width, LINE)).collect();
        // An ephemeral znode has no children, but a client may ask for one.
        if widths.owner.is_some() {
            flow.begin_line(0.0, HEIGHT);
        }
        let marks = self.marks(widths, &mut flow);
        Beside { more, notes, marks, right: flow.right, bottom: flow.line.bottom }
    }

    /// The notes follow the box, and then the marks.
    fn after(&self, one: &PlacedZnode, room: f64) -> Beside {
        let widths = &self.widths[one.index];
        let mut flow = LineFlow::after(one, room);
        let more = self.more(one, &mut flow);

        // The line to an owner has to be level with its znode.
        let put = if widths.owner.is_some() { LineFlow::append } else { LineFlow::place };
        let notes = widths.notes.iter().map(|width| put(&mut flow, *width, LINE)).collect();
        let marks = self.marks(widths, &mut flow);
        Beside { more, notes, marks, right: flow.right, bottom: flow.line.bottom }
    }

    fn more(&self, one: &PlacedZnode, flow: &mut LineFlow) -> Option<Area> {
        if !self.selection.can_unfold {
            return None;
        }
        let further_digits = one.hidden.checked_ilog10()?;
        Some(flow.place(2.25 + f64::from(further_digits) * 0.68, MORE_HEIGHT))
    }

    /// A mark that follows other words would seem to be about them. So it hangs below the box, unless room is short.
    fn marks(&self, widths: &Widths, flow: &mut LineFlow) -> Vec<Area> {
        let mut marks = Vec::new();
        for width in &widths.marks {
            let is_level = widths.owner.is_some_and(|owner| marks.len() <= owner);
            let can_follow = flow.has_room(*width, HEIGHT) && (flow.is_at_start() || self.detail >= ZnodeDetail::Brief);
            if !is_level && !can_follow {
                flow.begin_line(0.0, HEIGHT);
            }
            marks.push(flow.append(*width, HEIGHT));
        }
        marks
    }
}

/// Puts things into lines, like words.
struct LineFlow {
    /// Where lines begin, and where they should end.
    start: f64,
    end: f64,
    /// What is left of the current line.
    line: Area,
    /// Where the current line began.
    line_start: f64,
    right: f64,
}

impl LineFlow {
    fn after(one: &PlacedZnode, end: f64) -> LineFlow {
        let start = one.frame.width() + GAP;
        let line = Area::new(start, -HEIGHT / 2.0, 0.0, HEIGHT);
        LineFlow { start, end, line, line_start: start, right: one.frame.width() }
    }

    /// No line has begun yet.
    fn below(one: &PlacedZnode, end: f64) -> LineFlow {
        LineFlow {
            start: 0.0,
            end,
            line: Area::new(0.0, HEIGHT / 2.0, 0.0, 0.0),
            line_start: 0.0,
            right: one.frame.width(),
        }
    }

    fn is_at_start(&self) -> bool {
        self.line.left <= self.line_start
    }

    fn has_room(&self, width: f64, height: f64) -> bool {
        height <= self.line.height() + 0.01 && (self.is_at_start() || self.line.left + width <= self.end)
    }

    fn begin_line(&mut self, left: f64, height: f64) {
        self.line = Area::new(left, self.line.bottom + LINE_GAP, 0.0, height);
        self.line_start = left;
    }

    fn place(&mut self, width: f64, height: f64) -> Area {
        if !self.has_room(width, height) {
            self.begin_line(self.start, height);
        }
        self.append(width, height)
    }

    /// Puts it into the current line, even if it has no room there.
    fn append(&mut self, width: f64, height: f64) -> Area {
        let area = Area::around(point(self.line.left + width / 2.0, self.line.middle().y), width, height);
        self.line.left = area.right + GAP;
        self.right = self.right.max(area.right);
        area
    }
}

/// The rows of a znode and its descendants.
#[derive(Clone, Copy, Default)]
struct SubtreeRows {
    height: f64,
    /// From their top to the middle of the znode, and to the top of its first child's rows.
    middle: f64,
    children_top: f64,
}

/// Gives each leaf a row, and puts a parent in the middle of its children. Returns the height of all.
fn set_rows(placed: &mut [PlacedZnode]) -> f64 {
    let mut rows = vec![SubtreeRows::default(); placed.len()];
    for position in (0..placed.len()).rev() {
        let (mut stacked, mut first, mut last) = (0.0, None, 0.0);
        let column = placed[position].column;
        let descendants = (position + 1..placed.len()).take_while(|other| placed[*other].column > column);
        for child in descendants.filter(|child| placed[*child].above == Some(position)) {
            last = stacked + rows[child].middle;
            first = first.or(Some(last));
            stacked += rows[child].height;
        }

        let between = f64::midpoint(first.unwrap_or(0.0), last);
        let middle = between.max((HEIGHT + ROW_GAP) / 2.0);
        let children_top = middle - between;
        let height = (children_top + stacked).max(middle + placed[position].beside.bottom + ROW_GAP / 2.0);
        rows[position] = SubtreeRows { height, middle, children_top };
    }

    let mut next_top = vec![0.0; placed.len()];
    for (position, one) in placed.iter_mut().enumerate() {
        let top = one.above.map_or(0.0, |above| next_top[above]);
        one.frame = Area::new(one.frame.left, top + rows[position].middle - HEIGHT / 2.0, one.frame.width(), HEIGHT);
        next_top[position] = top + rows[position].children_top;
        if let Some(above) = one.above {
            next_top[above] += rows[position].height;
        }
    }
    rows.first().map_or(0.0, |root| root.height)
}

impl PlacedZnode {
    /// The right edge of its box and of all that belongs to it.
    fn right(&self) -> f64 {
        self.frame.left + self.beside.right
    }
}

impl TreeLayout {
    fn fits(&self, room: (f64, f64)) -> bool {
        self.width <= room.0 && self.height <= room.1
    }

    /// Moves the rows apart, if `room` is higher than they need.
    pub fn spread(&mut self, room: f64, most: f64) {
        let factor = (room / self.height.max(1.0)).clamp(1.0, most);
        for one in &mut self.placed {
            one.frame =
                Area::new(one.frame.left, one.frame.middle().y * factor - HEIGHT / 2.0, one.frame.width(), HEIGHT);
        }
        self.height *= factor;
    }
}
