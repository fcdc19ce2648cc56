//! The view "One message": one message travels and changes something, while the others recede. Beside the servers stand
//! the rules, and the way that has led here.

mod card;
mod comparison;
mod entry_key;
mod layout;
mod messages;
mod rule_list;
mod trail;

use crate::action::{Action, Target};
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::follow::reaction::Reaction;
use crate::follow::rules::Topic;
use crate::follow::wording::Wording;
use crate::follow::{Followed, Presentation};
use crate::geometry::{Area, Taken};
use crate::pictures::Scene;
use crate::pictures::stage::islands::is_cut;
use crate::pictures::stage::{home, request_and_result, subject};
use crate::texts::Key;
use layout::Layout;
use zebu_core::id::ServerId;
use zebu_core::typed::view::{ClientView, Place};

/// What all parts of the picture are drawn from.
struct Canvas<'a> {
    scene: &'a Scene<'a>,
    layout: Layout,
    topic: Topic,
    /// The znode whose value the cards show.
    subject: Option<String>,
    taken: Taken,
}

pub fn draw(scene: &Scene<'_>) -> Group {
    let topic = scene.focus.topic(scene.world.spec().protocol, scene.view);
    let (layout, taken) = Layout::new(scene);
    let mut canvas = Canvas { scene, layout, topic, subject: subject(scene), taken };

    let mut root = Group::new("one-message", "one-message");
    root.rect("follow-ground", canvas.layout.stage, canvas.layout.size);

    // What is drawn first has the first choice of the free room.
    let (clients, servers) = (canvas.clients(), canvas.servers());
    let comparison = canvas.comparison();
    // The meter should keep its place from one message to the next, but never take the only place of a message.
    let free = canvas.taken.clone();
    let (mut meter, mut message) = (canvas.meter(), canvas.followed_message());
    if message.as_ref().is_some_and(|(_, has_label)| !has_label) {
        canvas.taken = free;
        message = canvas.followed_message();
        meter = canvas.meter();
    }

    let links = canvas.links();
    let mut messages = canvas.other_messages();
    messages.groups.extend(message.map(|(pill, _)| pill.into()));

    let layers = [links, clients, servers].into_iter().chain(meter).chain([messages]).chain(comparison);
    layers
        .chain(canvas.entry_key())
        .chain([canvas.rule_list()])
        .chain(canvas.trail())
        .for_each(|layer| root.add(layer));
    root
}

impl<'a> Canvas<'a> {
    fn followed(&self) -> Option<(&'a Followed, Presentation)> {
        self.scene.focus.shown
    }

    /// The reaction, once its change may be shown.
    fn done(&self) -> Option<&'a Reaction> {
        self.followed().filter(|(_, progress)| *progress == Presentation::Done).map(|(followed, _)| &followed.reaction)
    }

    fn wording(&self) -> Wording<'a> {
        Wording { texts: self.scene.texts, view: self.scene.view }
    }

    fn links(&mut self) -> Group {
        let mut layer = Group::new("links", "");
        let ids: Vec<ServerId> = self.scene.view.servers.iter().map(|server| server.id).collect();
        for (index, a) in ids.iter().enumerate() {
            ids[index + 1..].iter().filter_map(|b| self.link(*a, *b)).for_each(|link| layer.add(link));
        }
        layer.groups.extend(self.way().map(Into::into));
        layer
    }

    fn link(&mut self, a: ServerId, b: ServerId) -> Option<Group> {
        let (t, view) = (self.scene.texts, self.scene.view);
        let (from, to) = self.layout.ends(Place::Server(a), Place::Server(b))?;
        let is_cut = is_cut(view, a, b) || is_cut(view, b, a);
        let state = t.t(if is_cut { Key::StageLinkCut } else { Key::StageLinkOpen });
        let label = t.fill(Key::StageLinkLabel, &[("a", &a), ("b", &b), ("state", &state)]);

        let mut link = Group::new(format!("{a}-{b}"), "link")
            .class_if(is_cut, "cut")
            .button(label, Action::Menu(Some(Target::Link(a, b))));
        link.line("link-touch-area", &[from, to]);
        link.line("link-line", &[from, to]);

        let size = self.layout.size;
        let places = [0.5, 0.35, 0.65].map(|share| Area::around(from.towards(to, share), size, size));
        if let Some(mark) = is_cut.then(|| self.taken.take(places)).flatten() {
            parts::cross(&mut link, "link-cross", mark.middle(), size * 0.42);
        }
        Some(link)
    }

    fn clients(&mut self) -> Group {
        let mut layer = Group::new("clients", "");
        for client in &self.scene.view.clients {
            let tether = client.server.filter(|_| client.connected);
            if let Some((from, to)) =
                tether.and_then(|server| self.layout.ends(Place::Client(client.id), Place::Server(server)))
            {
                layer.line("client-tether", &[from, to]);
            }
            layer.groups.extend(self.client(client).map(Into::into));
        }
        layer
    }

    fn client(&self, client: &ClientView) -> Option<Group> {
        let (t, size) = (self.scene.texts, self.layout.size);
        let (request, (result, class)) = request_and_result(t, client);
        let label = t.fill(Key::StageClientLabel, &[("id", &client.id), ("state", &format!("{request}: {result}"))]);
        let at = self.layout.area(Place::Client(client.id))?.middle();

        let mut group =
            Group::new(client.id, "client").at(at).button(label, Action::Menu(Some(Target::Client(client.id))));
        group.add(parts::client(client, size));
        if !self.layout.clients_with_words.contains(&client.id) {
            return Some(group);
        }
        let card = self.layout.area(Place::Server(home(self.scene, client)?))?;
        let first = if at.y + size * 1.1 < card.top { -3.0 } else { 1.8 };
        for (row, (line, class)) in [(request, ""), (result, class)].into_iter().enumerate() {
            let line = text::fit(&line, size, size * layout::CLIENT.0);
            group.text(class, point(0.0, size * (first + row as f64 * 1.2)), size, Anchor::Middle, &line);
        }
        Some(group)
    }
}
