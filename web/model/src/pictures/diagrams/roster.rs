//! The servers of a diagram, as rows or side by side. Each shows whether it leads, is stopped or is cut off, and its name
//! opens its menu.

use super::sheet::{self, Sheet, Styled};
use crate::action::{Action, Target, View};
use crate::drawing::{Anchor, Group, parts, point};
use crate::geometry::{Area, Point};
use crate::islands::{self, is_voter};
use crate::pictures::Scene;
use crate::pictures::colours::epoch_class;
use crate::texts::Key;
use zebu_core::collections::order;
use zebu_core::id::ServerId;
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::view::protocol::{Fact, Role};
use zebu_core::sim::view::{DisplayState, ProtocolView, ServerView, WorldView};

/// In type sizes: the width of the names of rows, and the height of servers that stand side by side.
pub const NAME_WIDTH: f64 = 8.8;

/// The start of the key of a line between two sides.
pub const PARTITION: &str = "partition";
pub const STRIP_HEIGHT: f64 = 5.6;

/// A server with its place in the network.
pub struct Member<'a> {
    pub server: &'a ServerView,
    /// Equal for servers that can reach each other.
    island: usize,
    is_cut_off: bool,
    /// The running servers of its island to which it can't send.
    unreached: Vec<ServerId>,
}

/// The servers, island by island.
pub fn members<'a>(scene: &Scene<'a>) -> Vec<Member<'a>> {
    let (view, rule) = (scene.view, scene.quorum_rule());

    // An island is known by its first server.
    let groups = islands::of(view);
    let first = |id| {
        groups
            .iter()
            .find(|group| group.contains(&id))
            .and_then(|group| view.servers.iter().position(|server| group.contains(&server.id)))
    };
    let islands: Vec<usize> = view.servers.iter().filter_map(|server| first(server.id)).collect();

    let mut members = Vec::new();
    for (server, &island) in view.servers.iter().zip(&islands) {
        let neighbours = view.servers.iter().zip(&islands).filter(|(_, other)| **other == island);
        let reached: Vec<_> = neighbours.clone().filter_map(|(other, _)| is_voter(other).then_some(other.id)).collect();
        let is_cut_off = !rule.is_met(&reached, voters(view) / 2 + 1);
        // Followers don't talk to each other, so a cut between them would only distract.
        let talks_to = |other: &ServerView| {
            other.state != DisplayState::Down
                && [server, other].iter().any(|end| matches!(end.state, DisplayState::Leading | DisplayState::Looking))
        };
        let unreached = neighbours
            .filter(|(other, _)| talks_to(other) && islands::is_cut(view, server.id, other.id))
            .map(|(other, _)| other.id)
            .collect();
        members.push(Member { server, island, is_cut_off, unreached });
    }
    order::sort_by_key(&mut members, |member| member.island);
    members
}

pub fn voters(view: &WorldView) -> usize {
    view.servers.iter().filter(|server| is_voter(server)).count()
}

/// The size of a quorum, as the server with the newest data knows it.
pub fn quorum(view: &WorldView) -> usize {
    view.servers.iter().max_by_key(|server| server.committed).map_or(1, |server| server.quorum)
}

/// The established leader of the newest epoch.
pub fn leader(view: &WorldView) -> Option<&ServerView> {
    let leaders = view.servers.iter().filter(|server| server.state == DisplayState::Leading && server.serving);
    leaders.max_by_key(|server| server.epoch)
}

/// A fact about a server of a compared protocol.
pub fn fact(server: &ServerView, wanted: Fact) -> Option<&str> {
    server.protocol.as_ref()?.facts.iter().find(|(fact, _)| *fact == wanted).map(|(_, value)| value.as_str())
}

impl Member<'_> {
    pub fn is_stopped(&self) -> bool {
        self.server.state == DisplayState::Down
    }

    fn fault(&self, scene: &Scene<'_>) -> Option<String> {
        let faults = [
            (self.is_stopped(), Key::RosterStopped),
            (self.server.paused, Key::RosterPaused),
            (self.is_cut_off, Key::RosterCutOff),
        ];
        let own = faults.iter().find(|(holds, _)| *holds).map(|(_, key)| scene.texts.t(*key));
        own.or_else(|| match &self.unreached[..] {
            [] => None,
            [id] => Some(scene.texts.fill(Key::RosterCutLink, &[("id", id)])),
            several => Some(scene.texts.fill(Key::RosterCutLinks, &[("n", &several.len())])),
        })
    }

    fn role(&self, scene: &Scene<'_>) -> String {
        match (self.server.protocol.as_ref().map(|own| own.role), self.server.state) {
            (None | Some(Role::Leader | Role::Follower | Role::Looking), DisplayState::Down) => String::new(),
            (Some(Role::Leader), _) | (None, DisplayState::Leading) => scene.texts.t(Key::RosterLeader),
            (Some(role), _) => scene.texts.t(crate::texts::protocols::role_key(role)),
            (None, DisplayState::Following) => scene.texts.t(Key::ProtocolRoleFollower),
            (None, DisplayState::Looking) => scene.texts.t(Key::ProtocolRoleLooking),
            (None, DisplayState::Observing) => scene.texts.t(Key::RosterObserver),
        }
    }

    fn epoch(&self, scene: &Scene<'_>) -> Option<String> {
        let key = match scene.world.spec().protocol {
            Protocol::ZooKeeper | Protocol::PaperZab => Key::RosterEpoch,
            Protocol::Raft { .. } => Key::RosterTerm,
            Protocol::TwoPhaseCommit | Protocol::ThreePhaseCommit | Protocol::Paxos { .. } => return None,
        };
        Some(scene.texts.fill(key, &[("n", &self.server.epoch)]))
    }

    /// The button with its id in the disc `face`, and a sign for its state at `sign`.
    fn name(&self, sheet: &Sheet<'_>, touch: Area, face: Area, sign: Point) -> Group {
        let (scene, id) = (sheet.scene, self.server.id);
        let state = self.fault(scene).unwrap_or_else(|| self.role(scene));
        let label = scene.texts.fill(Key::RosterName, &[("id", &id), ("state", &state)]);
        let mut name = Group::new("name", "roster-name")
            .class_if(self.epoch(scene).is_some(), epoch_class(self.server.epoch))
            .class_if(self.is_stopped(), "roster-stopped")
            .class_if(self.epoch(scene).is_some() && islands::is_established(self.server), "roster-leader")
            .button(label, Action::Menu(Some(Target::Server(id))));

        name.rect("touch-area", touch, 0.0);
        name.rect("roster-face", face, face.height() / 2.0);
        sheet.write(
            &mut name,
            face,
            (face.height() * 0.62).floor(),
            Anchor::Middle,
            ("bold-text roster-id", &id.to_string()),
        );
        name.add(self.sign(sheet.size * 0.36).at(sign));
        name
    }

    fn sign(&self, radius: f64) -> Group {
        let server = self.server;
        let mut sign = Group::new("sign", "");
        if self.is_stopped() {
            parts::cross(&mut sign, "alarm-line", Point::default(), radius);
        } else if server.paused {
            for x in [-0.6 * radius, 0.6 * radius] {
                sign.line("alarm-line", &[point(x, -radius), point(x, radius)]);
            }
        } else if server.protocol.as_ref().map_or(server.state == DisplayState::Leading, leads) {
            return parts::crown(radius * 2.0, server.serving);
        } else if self.is_cut_off || !self.unreached.is_empty() {
            let corners = [(0.5, -1.2), (-0.6, 0.0), (0.6, 0.0), (-0.5, 1.2)];
            sign.line("roster-partition", &corners.map(|(x, y)| point(x * radius, y * radius)));
        }
        sign
    }

    fn group(&self, scene: &Scene<'_>) -> Group {
        let id = self.server.id;
        Group::new(format!("server-{id}"), "").class_if(scene.highlight.fades_server(id), "is-faded")
    }

    /// The server in a column: its sign, its name, a detail, and its fault or role.
    pub fn standing(&self, sheet: &Sheet<'_>, area: Area, detail: Styled<'_>) -> Group {
        let size = sheet.size;
        let mut group = self.group(sheet.scene).at(area.middle());
        let area = Area::around(Point::default(), area.width(), area.height());
        let face = Area::around(point(0.0, -0.75 * size), area.width().min(size * 2.0), size * 2.0);
        group.add(self.name(sheet, area, face, point(0.0, -2.3 * size)));

        let (fault, role) = (self.fault(sheet.scene), self.role(sheet.scene));
        let state = fault.as_deref().map_or(("soft-text", role.as_str()), |fault| ("alarm-text", fault));
        let lines = [detail, state].into_iter().filter(|(_, line)| !line.is_empty() && sheet.fits(line, area.width()));
        for (line, y) in lines.zip([0.95, 2.15]) {
            sheet.write_detail(&mut group, sheet::lowered(area, y * size), line);
        }
        group
    }
}

/// Rows of equal height in the free room of a sheet. The origin of a row is at the middle of its height.
pub struct Rows {
    /// The room of a row beside its name.
    pub body: Area,
    all: Area,
    count: usize,
}

impl Rows {
    pub fn new(sheet: &Sheet<'_>, count: usize) -> Rows {
        let step = sheet.free.height() / count.max(1) as f64;
        let height = step - (step * 0.2).min(sheet.size * 0.7);
        let left = sheet.free.left + sheet.size * 4.0 + if sheet.is_narrow { 0.0 } else { sheet.small * 6.1 };
        let body = Area { left, top: -height / 2.0, right: sheet.free.right - sheet.size * 0.3, bottom: height / 2.0 };
        Rows { body, all: sheet.free, count }
    }

    pub fn origin(&self, index: usize) -> Point {
        point(0.0, sheet::line(self.all, index, self.count).middle().y)
    }

    pub fn name_origin(&self) -> Point {
        point(self.body.left, 0.0)
    }

    /// The whole name of a row, the box of its id, and the room for words. They are measured from
    /// [`Rows::name_origin`], where the menu opens.
    pub fn name_areas(&self, size: f64) -> [Area; 3] {
        let whole = Area { left: self.all.left - self.body.left, right: -size * 0.4, ..self.body };
        let face = sheet::flattened(sheet::span(whole, whole.left + size * 1.45, size * 1.8), size * 1.8);
        [whole, face, Area { left: face.right + size * 0.4, ..whole }]
    }

    /// Adds a row for each server, which `fill` completes, and a jagged line between two islands.
    pub fn draw(&self, sheet: &Sheet<'_>, root: &mut Group, fill: &dyn Fn(&mut Group, &ServerView)) {
        let heading = Area::new(self.all.left, self.all.top - sheet.size * 1.5, sheet.size * 3.6, sheet.size * 1.5);
        let anchor = if sheet.is_narrow { Anchor::Start } else { Anchor::End };
        sheet.write(root, heading, sheet.small, anchor, ("soft-text", &sheet.scene.texts.t(Key::RosterServer)));

        let mut island = 0;
        for (index, member) in members(sheet.scene).iter().enumerate() {
            let area = sheet::line(self.all, index, self.count);
            let mut row = member.group(sheet.scene).at(self.origin(index));
            if member.is_stopped() {
                row.rect("roster-shade", sheet::lowered(area, -row.at.y), 0.0);
            }
            row.add(self.name(sheet, member).at(self.name_origin()));
            fill(&mut row, member.server);
            root.add(row);

            if member.island == island {
                root.line("diagram-rule", &[point(area.left, area.top), point(area.right, area.top)]);
            } else {
                root.add(partition(member.island, area, (area.height() - self.body.height()) * 0.25));
            }
            island = member.island;
        }
    }

    fn name(&self, sheet: &Sheet<'_>, member: &Member<'_>) -> Group {
        let [whole, face, words] = self.name_areas(sheet.size);
        let mut name = member.name(sheet, whole, face, point(whole.left + sheet.size * 0.7, 0.0));
        if sheet.is_narrow {
            return name;
        }

        let (fault, role, epoch) = (member.fault(sheet.scene), member.role(sheet.scene), member.epoch(sheet.scene));
        let (main, detail) = match &fault {
            Some(fault) => (("alarm-text", fault.as_str()), epoch.as_deref().unwrap_or(&role)),
            None => (("", role.as_str()), epoch.as_deref().unwrap_or_default()),
        };
        Sheet { size: sheet.small, ..*sheet }.write_pair(&mut name, words, Anchor::Start, main, ("soft-text", detail));
        name
    }
}

fn partition(island: usize, below: Area, swing: f64) -> Group {
    const CORNERS: u32 = 40;
    let corner = |index: u32| {
        let x = below.left + below.width() * f64::from(index) / f64::from(CORNERS);
        point(x, if index.is_multiple_of(2) { swing } else { -swing })
    };
    let mut line = Group::new(format!("{PARTITION}-{island}"), "").at(point(0.0, below.top));
    line.line("roster-partition", &(0..=CORNERS).map(corner).collect::<Vec<_>>());
    line
}

/// Adds all servers side by side at the bottom of the sheet. `detail` gets the width that its text may have.
pub fn strip(sheet: &mut Sheet<'_>, root: &mut Group, detail: &dyn Fn(&ServerView, f64) -> (&'static str, String)) {
    let members = members(sheet.scene);
    let area = sheet.take_bottom(STRIP_HEIGHT);
    let area = Area::around(area.middle(), area.width().min(members.len() as f64 * sheet.size * 8.0), area.height());
    for (index, member) in members.iter().enumerate() {
        let column = sheet::column(area, index, members.len(), sheet.size * 0.3);
        let (class, detail) = detail(member.server, column.width());
        root.add(member.standing(sheet, column, (class, &detail)));
    }
}

/// A diagram that has nothing to show says why. Its servers can still be used.
pub fn empty(scene: &Scene<'_>, view: View, why: &str) -> Group {
    let mut sheet = Sheet::new(scene, 44.0, STRIP_HEIGHT + 2.0);
    let mut root = sheet::root(view);
    strip(&mut sheet, &mut root, &|_, _| ("", String::new()));
    root.add(sheet.verdict("empty", sheet.free, None, ("soft-text", why)));
    root
}

/// A crown means a leader. A coordinator is in charge of only one transaction, and there can be several.
fn leads(protocol: &ProtocolView) -> bool {
    protocol.crown && protocol.role != Role::Coordinator
}
