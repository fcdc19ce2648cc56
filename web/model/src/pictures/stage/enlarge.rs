//! The buttons that enlarge a part of the stage.

use super::regions::Regions;
use super::{Marks, StageCanvas};
use crate::action::view_options::ViewAction;
use crate::action::{Action, Parts, View};
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::geometry::{Area, Point};
use crate::pictures::Scene;
use crate::texts::Key;

/// The room of the button that enlarges the servers. `None` if it would change nothing.
pub(super) fn corner(scene: &Scene<'_>, marks: &Marks, regions: &Regions) -> Option<Area> {
    let enlarges = regions.logs.or(regions.znodes).is_some();
    if !marks.has_controls || marks.is_scripted || (!enlarges && scene.options.parts == Parts::ALL) {
        return None;
    }

    let width = regions.type_size.max(scene.smallest_type) * 2.0;
    Some(Area::new(regions.servers.right - width, regions.servers.bottom - width, width, width))
}

impl StageCanvas<'_> {
    /// The title of a part. A click opens the view that has the whole of it.
    pub(super) fn part_title(&self, title: &str, view: View, area: Area) -> Group {
        let size = self.side_type();
        let words = text::fit(title, size, area.width() - size * 1.5);
        let start = point(area.left, area.middle().y);
        let icon = start.moved(text::width(&words, size) + size * 0.8, 0.0);

        let label = self.scene.texts.fill(Key::StageEnlarge, &[("part", &view.title(self.scene.texts))]);
        let mut button = Group::new("title", "part-title").button(label, Action::View(ViewAction::Show(view)));
        button.rect("touch-area", Area { right: icon.x + size, ..area }.grown(size * 0.25), 0.0);
        button.text("soft-text", start, size, Anchor::Start, &words);
        corners(&mut button, icon, size * 0.33, true);
        button
    }

    /// Gives the whole picture to the servers, or shares it again.
    pub(super) fn enlarge_servers(&self) -> Option<Group> {
        let corner = self.layout.corner?.middle();
        let enlarges = self.regions.logs.or(self.regions.znodes).is_some();
        let size = self.side_type();
        let (key, parts) =
            if enlarges { (Key::StageOnlyServers, Parts::NONE) } else { (Key::StageAllParts, Parts::ALL) };

        let mut button =
            Group::new("enlarge", "part-title").button(self.scene.texts.t(key), Action::View(ViewAction::Parts(parts)));
        button.circle("touch-area", corner, size * 1.1);
        corners(&mut button, corner, size * 0.33, enlarges);
        Some(button)
    }
}

/// Two arrows that point apart, or at each other.
fn corners(group: &mut Group, at: Point, reach: f64, point_apart: bool) {
    for side in [reach, -reach] {
        let inner = at.moved(side * 0.25, -side * 0.25);
        let outer = at.moved(side * 1.1, -side * 1.1);
        let (from, tip) = if point_apart { (inner, outer) } else { (outer, inner) };

        group.line("part-icon", &[from, tip]);
        parts::arrowhead(group, "part-icon", from, tip, reach * 0.7);
    }
}
