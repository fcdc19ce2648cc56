//! The clients, each beside its server, with its last request and what became of it.

use super::client_label::ClientLabel;
use super::layout::{ClientPlace, ClientSpot};
use super::{StageCanvas, home};
use crate::action::{Action, Target};
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::geometry::{Area, Point};
use crate::pictures::tree::sessions::countdown_of_owner;
use crate::pictures::{Scene, timer_arc};
use crate::texts::Key;
use zebu_core::collections::order;
use zebu_core::recipe::State;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::{ClientView, Place};

/// The radius of a session's ring, in type sizes.
const RING: f64 = 1.3;

/// The most lines beside a client.
const MAX_LINES: usize = 3;

/// A text, and its style class.
type ClientWords<'a> = (&'a str, &'static str);

/// The most clients that are drawn. The others are counted.
const MAX_COUNT: usize = 12;

/// A client that has ended would only distract from a followed message.
fn shown<'a>(scene: &Scene<'a>) -> impl Iterator<Item = &'a ClientView> {
    scene.view.clients.iter().filter(|client| !client.ended || !scene.options.follows)
}

/// The clients to draw, the most important first. If nobody could write, there is a seat for a new client.
pub(super) fn seats(scene: &Scene<'_>, offers_client: bool) -> Vec<ClientSpot> {
    let mut clients: Vec<&ClientView> = shown(scene).collect();
    if clients.len() > 4 {
        order::sort_by_key(&mut clients, |client| (scene.highlight.fades_client(client.id), client.ended, client.id));
    }
    let mut seats: Vec<ClientSpot> =
        clients.iter().take(MAX_COUNT).map(|client| (client.id, home(scene, client))).collect();

    // A followed message needs the room, unless a student waits for something to decide.
    let has_room = !scene.options.follows || scene.options.you.is_some();
    if offers_client && has_room && clients.iter().all(|client| client.ended) {
        let free = (0..).map(ClientId).find(|id| clients.iter().all(|client| client.id != *id));
        seats.extend(free.map(|id| (id, None)));
    }
    seats
}

impl StageCanvas<'_> {
    /// The lines to their servers, and the clients.
    pub(super) fn clients(&mut self) -> (Group, Group) {
        let (mut tethers, mut layer) = (Group::new("tethers", ""), Group::new("clients", ""));
        let mut hidden = shown(self.scene).count();
        for place in &self.layout.clients {
            self.taken.area(Area::around(place.at, self.size * 2.1, self.size * 2.1));
            let Some(client) = self.scene.view.clients.iter().find(|client| client.id == place.id) else {
                layer.add(self.new_client(place));
                continue;
            };
            hidden -= 1;
            layer.add(self.client(client, place));
            if let Some(tether) = self.tether(client, place) {
                tethers.add(tether);
            }
        }

        if hidden > 0 {
            self.count_hidden(&mut layer, hidden);
        }
        (tethers, layer)
    }

    fn client(&mut self, client: &ClientView, place: &ClientPlace) -> Group {
        let t = self.scene.texts;
        let ClientLabel { request, result, class, is_mistaken } = ClientLabel::of(self.scene, client);
        let ring = countdown_of_owner(self.scene, client);
        let left = ring.map(|ring| t.fill(Key::RequestSessionLeft, &[("n", &format!("{:.1}", ring.seconds))]));

        let mut state = if request.is_empty() { result.clone() } else { format!("{request}: {result}") };
        if let Some(left) = &left {
            state = format!("{state}{}{left}", t.t(Key::ListComma));
        }
        let holds = !client.ended && client.recipe.as_ref().is_some_and(|recipe| recipe.state == State::Holding);
        let mut group = Group::new(client.id, "client")
            .at(place.at)
            .class_if(holds, "holds")
            .class_if(is_mistaken, "is-mistaken")
            .class_if(self.scene.highlight.fades_client(client.id), "is-faded")
            .button(
                t.fill(Key::StageClientLabel, &[("id", &client.id), ("state", &state)]),
                Action::Menu(Some(Target::Client(client.id))),
            );

        // The ring or the words may need the place of the sign for a pause. The words say it too.
        let mut disc = client.clone();
        disc.paused &= place.words.is_none_or(|room| ring.is_none() && room.left < place.at.x);
        let Some((ring, left)) = ring.zip(left) else {
            group.add(parts::client(&disc, self.size));
            let request = if request.is_empty() { t.t(Key::ClientWho) } else { request };
            self.words(&mut group, place, &request, &[(&result, class)]);
            return group;
        };

        group.add(timer_arc::arc(ring.share, self.size * RING).class("session-ring is-urgent"));
        group.add(parts::client(&disc, self.size));
        self.taken.area(Area::around(place.at, self.size * RING * 2.0, self.size * RING * 2.0));

        let words = place.words.map(|room| further_from(place.at, room, self.size * (RING - 0.9)));
        self.words(&mut group, &ClientPlace { words, ..*place }, &request, &[(&result, class), (&left, "alarm-text")]);
        group
    }

    fn new_client(&mut self, place: &ClientPlace) -> Group {
        let (label, arm) = (self.scene.texts.t(Key::RequestNewClient), self.size * 0.4);
        let mut group = Group::new("new", "new-client")
            .at(place.at)
            .button(label.clone(), Action::Menu(Some(Target::Client(place.id))));
        group.circle("new-client-face", Point::default(), self.size);
        group.line("ink-line", &[point(-arm, 0.0), point(arm, 0.0)]);
        group.line("ink-line", &[point(0.0, -arm), point(0.0, arm)]);
        self.words(&mut group, place, "", &[(&label, "soft-text")]);
        group
    }

    /// The lines beside the disc. The request gets those that the news leave. A tap on them is a tap on the client.
    fn words(&mut self, group: &mut Group, place: &ClientPlace, request: &str, news: &[ClientWords<'_>]) {
        group.circle("touch-area", Point::default(), self.size * if place.words.is_some() { 1.7 } else { 1.15 });
        let Some(room) = place.words else { return };

        let size = self.small_type();
        let mut lines = Vec::new();
        for (index, (words, class)) in news.iter().enumerate() {
            let most = MAX_LINES - lines.len() - (news.len() - 1 - index);
            lines.extend(wrap_clauses(words, size, room.width(), most).into_iter().map(|line| (line, *class)));
        }
        if lines.len() < MAX_LINES {
            let request = text::wrap(request, size, room.width(), MAX_LINES - lines.len());
            lines.splice(..0, request.into_iter().map(|line| (line, "")));
        }

        let pitch = size * 1.12;
        let height = pitch * lines.len() as f64;
        for (index, (line, class)) in lines.iter().enumerate() {
            let width = text::width(line, size);
            let block =
                Area::around(room.middle(), room.width() - width, (room.height() - height).max(0.0)).nearest(place.at);
            let middle = block.moved(0.0, pitch * (index as f64 + 0.5) - height / 2.0);
            self.taken.area(Area::around(middle, width, pitch));

            let at = middle.moved(-place.at.x, -place.at.y);
            group.rect("touch-area", Area::around(at, width, pitch), 0.0);
            group.text(class, at, size, Anchor::Middle, line);
        }
    }

    fn tether(&self, client: &ClientView, place: &ClientPlace) -> Option<Group> {
        let server = client.server.filter(|_| client.connected && !client.ended)?;
        let (_, to) = self.layout.ends(Place::Client(client.id), Place::Server(server))?;
        let mut tether = Group::new(client.id, "").class_if(self.scene.highlight.fades_client(client.id), "is-faded");
        let from = place.at.towards(to, self.size / place.at.distance(to).max(1.0));
        tether.line(if client.cut { "alarm-line dashed-line" } else { "client-tether" }, &[from, to]);
        Some(tether)
    }

    fn count_hidden(&mut self, layer: &mut Group, hidden: usize) {
        let size = self.small_type();
        let Area { right: width, bottom: height, .. } = self.layout.area;
        let words = self.scene.texts.fill(Key::RequestMoreClients, &[("n", &hidden)]);
        let length = text::width(&words, size);
        let rows = (3..(height / size * 2.0) as u32).map(|row| height - f64::from(row) * size / 2.0);
        let columns = [width - length / 2.0 - size, width / 2.0, length / 2.0 + size];
        if let Some(area) = self.taken.take(rows.flat_map(|y| columns.map(|x| Area::around(point(x, y), length, size))))
        {
            layer.text("soft-text outlined-text", area.middle(), size, Anchor::Middle, &words);
        }
    }
}

/// Like [`text::wrap`], but two clauses that need two lines get one each.
fn wrap_clauses(words: &str, size: f64, width: f64, most: usize) -> Vec<String> {
    let lines = text::wrap(words, size, width, most);
    let clauses: Vec<String> = words.split_inclusive([',', '，']).map(|clause| clause.trim().into()).collect();
    let fit = clauses.iter().all(|clause| text::width(clause, size) <= width);
    if fit && clauses.len() == lines.len() { clauses } else { lines }
}

/// An area, moved away from a point by `distance`.
fn further_from(at: Point, area: Area, distance: f64) -> Area {
    let step = at.ahead(area.nearest(at), distance);
    Area::around(area.middle().moved(step.x - at.x, step.y - at.y), area.width(), area.height())
}
