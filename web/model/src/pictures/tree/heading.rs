//! The heading of a panel: whose tree it is, and what the picture leaves out.

use super::activity::Tie;
use super::face::ZnodeDetail;
use super::layout::TreeLayout;
use super::panel::TreePanel;
use super::replicas::Replica;
use super::{LINE, TreeFacts, TreeLine};
use crate::drawing::{Anchor, Group, point, text};
use crate::geometry::Area;
use crate::pictures::colours::epoch_class;
use crate::texts::Key;
use zebu_core::tree::NodeKind;

/// The title, and as many notes as have room after it. The area has one row or more.
pub(super) fn draw(facts: &TreeFacts<'_>, replica: &Replica<'_>, notes: Vec<TreeLine>, area: Area) -> Group {
    let (texts, size, server) = (facts.scene.texts, facts.size, replica.server);
    let key = if area.width() > size * 30.0 { Key::StageZnodes } else { Key::ZnodesTitleShort };
    let title = TreeLine::new("bold-text", texts.fill(key, &[("id", &server.id)]));

    let mut heading = Group::new("heading", "tree-heading").class(epoch_class(server.epoch));
    let mut at = point(area.left, area.top + size * LINE / 2.0);
    for line in [title].into_iter().chain(notes) {
        if at.x + text::width(&line.text, size) > area.right && at.y + size * LINE * 1.4 <= area.bottom {
            at = point(area.left, at.y + size * LINE);
        }
        let words = line.fit(size, area.right - at.x);
        if !words.ends_with('…') {
            heading.text(line.class, at, size, Anchor::Start, &words);
            at.x += text::width(&words, size) + size * 0.8;
        }
    }
    heading
}

/// The notes of the only large panel, the most important first.
pub(super) fn notes(facts: &TreeFacts<'_>, panel: &TreePanel<'_>, layout: &TreeLayout) -> Vec<TreeLine> {
    let (scene, texts, replica) = (&facts.scene, facts.scene.texts, &panel.replica);
    let part = |key, shown: usize, all: usize| TreeLine::new("", texts.fill(key, &[("n", &shown), ("all", &all)]));
    let znodes =
        || layout.placed.iter().map(|placed| &panel.selection.znodes[placed.index]).filter(|znode| znode.exists());
    let mut notes = Vec::new();
    if let Some(down) = facts.named_servers().iter().find(|id| Replica::of(scene, **id).is_none()) {
        notes.push(TreeLine::new("alarm-text", texts.fill(Key::ZnodesInstead, &[("id", down)])));
    }
    if !replica.is_whole && replica.branches.is_none() {
        notes.push(TreeLine::new("bold-text", texts.t(Key::ZnodesPartial)));
    }

    let is_summary = layout.placed.iter().any(|placed| placed.hidden > 0 || placed.prefix.starts_with('…'));
    let search = replica.branches.and_then(|branches| branches.excerpt.found.as_ref());
    if let Some(search) = search.filter(|search| !search.is_complete) {
        notes.push(part(Key::ZnodesSearched, search.searched, replica.znode_count(scene)));
    }
    match panel.selection.found {
        Some(0) if !replica.is_whole && search.is_none_or(|search| !search.is_complete) => {
            notes.push(TreeLine::new("alarm-text", texts.t(Key::ZnodesFoundNoneKnown)));
        }
        Some(0) => notes.push(TreeLine::new("alarm-text", texts.t(Key::ZnodesFoundNone))),
        Some(found) => notes.push(part(Key::ZnodesFound, znodes().filter(|znode| znode.is_found).count(), found)),
        None if is_summary || !replica.is_whole => {
            notes.push(part(Key::ZnodesShown, znodes().count(), replica.znode_count(scene)))
        }
        None => {}
    }
    if panel.clients.count() < panel.members {
        notes.push(part(Key::ZnodesShownClients, panel.clients.count(), panel.members));
    }

    notes.extend((replica.server.id != facts.newest.server.id).then(|| replica.status(scene, &facts.newest)));
    notes.extend(notifications(facts));
    for shape in znodes().filter(|_| layout.detail != ZnodeDetail::Full).filter_map(|znode| shape_text(znode.kind)) {
        let note = TreeLine::new("soft-text", texts.t(shape));
        notes.extend((!notes.contains(&note)).then_some(note));
    }
    notes
}

/// The sum of the notifications, if several clients have got some.
fn notifications(facts: &TreeFacts<'_>) -> Option<TreeLine> {
    let ties = facts.activities.iter().flat_map(|activity| &activity.ties);
    let counts = ties.filter_map(|(_, tie)| if let Tie::Notified(_, count) = tie { Some(count) } else { None });
    counts.clone().nth(1)?;

    let count: usize = counts.sum();
    Some(TreeLine::new("bold-text", facts.scene.texts.fill(Key::ZnodesNotifications, &[("n", &count)])))
}

/// Explains a shape if the znodes have no room for the names of their kinds.
fn shape_text(kind: NodeKind) -> Option<Key> {
    match kind {
        NodeKind::Persistent => None,
        NodeKind::Ephemeral(_) => Some(Key::ZnodesShapeEphemeral),
        NodeKind::Container => Some(Key::ZnodesShapeContainer),
        NodeKind::Ttl(_) => Some(Key::ZnodesShapeTtl),
    }
}
