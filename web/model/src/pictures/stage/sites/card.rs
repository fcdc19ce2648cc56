//! What the card of a deployed server says below its id and role.

use crate::drawing::{Anchor, Group, point, text};
use crate::geometry::Area;
use crate::pictures::stage::Canvas;
use crate::pictures::stage::islands::are_linked;
use crate::pictures::stage::site_plan::ROW;
use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::DeployedServer;
use zebu_core::typed::view::{DisplayState, ServerView};

impl Canvas<'_> {
    /// Writes the lines that have room. The card's tooltip gets all of them.
    pub(in crate::pictures::stage) fn describe(
        &self,
        card: &mut Group,
        server: &ServerView,
        member: &DeployedServer,
        frame: Area,
    ) {
        let (t, size, room) = (self.scene.texts, self.small_type(), frame.width() - self.size * 0.5);
        let mut lines = vec![("", [member.host.clone(), short_host(&member.host).into()])];
        if let Some(group) = member.group.filter(|_| !member.observer) {
            let weight = member.weight.unwrap_or(1);
            let words = |key| t.fill(key, &[("group", &group), ("weight", &weight)]);
            lines.push(("", [Key::SiteWeight, Key::SiteWeightShort].map(words)));
        }
        if server.state != DisplayState::Down {
            let (words, class) = self.state_line(server, room);
            lines.push((class, [words.clone(), words]));
        }

        let mut y = frame.top + self.size * (self.layout.detail.heading() + ROW / 2.0 - 0.2);
        for (class, [long, short]) in &lines {
            card.label = card.label.take().map(|label| format!("{label} · {long}"));
            if y + size / 2.0 < frame.bottom {
                card.text(class, point(0.0, y), size, Anchor::Middle, &text::first_fitting(&[long, short], size, room));
            }
            y += ROW * self.size;
        }
    }

    /// Whether a deployed server is cut off from several others, and reaches none. Its card says so, and not each link.
    pub(in crate::pictures::stage) fn is_alone(&self, id: ServerId) -> bool {
        let view = self.scene.view;
        self.deployment.is_some()
            && view.servers.len() > 2
            && view.servers.iter().all(|other| other.id == id || !are_linked(view, id, other.id))
    }

    /// The value that somebody has written, or else the server's share of the load.
    fn state_line(&self, server: &ServerView, room: f64) -> (String, &'static str) {
        if self.scene.options.details {
            return (server.committed.to_string(), "server-value");
        }
        if self.subject.is_some() {
            return self.value(server, self.small_type(), room);
        }

        let clients: u32 = self.site_clients.iter().filter_map(|site| site.connected.get(&server.id)).sum();
        (self.scene.texts.fill(Key::SiteConnectedShort, &[("all", &clients)]), "soft-text")
    }
}

/// The part in which hosts usually differ: the start of a name, or the end of an address.
fn short_host(host: &str) -> &str {
    if host.ends_with(']') || host.chars().all(|letter| letter.is_ascii_digit() || letter == '.') {
        return host.rfind(['.', ':']).map_or(host, |last| host[last..].trim_end_matches(']'));
    }
    host.split('.').next().unwrap_or(host)
}
