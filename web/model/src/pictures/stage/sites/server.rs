//! What a deployed server says besides its role.

use crate::drawing::text;
use crate::islands::are_linked;
use crate::pictures::stage::StageCanvas;
use crate::pictures::stage::server::ServerLine;
use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::DeployedServer;
use zebu_core::sim::view::{DisplayState, ServerView};

impl StageCanvas<'_> {
    /// Its host, its weight and its state.
    pub(in crate::pictures::stage) fn deployed_lines(
        &self,
        server: &ServerView,
        member: &DeployedServer,
    ) -> Vec<ServerLine> {
        let room = self.room_for_words();
        let fitting = |[long, short]: &[String; 2]| (text::first_fitting(&[long, short], self.small_type(), room), "");

        let mut lines: Vec<ServerLine> = self.settings(member).iter().map(fitting).collect();
        if server.state != DisplayState::Down {
            lines.push(self.state_line(server, room));
        }
        lines
    }

    /// Its host and its weight in full, for the tooltip.
    pub(in crate::pictures::stage) fn description(&self, member: &DeployedServer) -> String {
        self.settings(member).into_iter().map(|[long, _]| long).collect::<Vec<_>>().join(" · ")
    }

    /// Each in a long and a short form.
    fn settings(&self, member: &DeployedServer) -> Vec<[String; 2]> {
        let mut settings = vec![[member.host.clone(), short_host(&member.host).into()]];
        if let Some(group) = member.group
            && !member.observer
        {
            let weight = member.weight.unwrap_or(1);
            let words = |key| self.scene.texts.fill(key, &[("group", &group), ("weight", &weight)]);
            settings.push([Key::SiteWeight, Key::SiteWeightShort].map(words));
        }
        settings
    }

    /// Whether a deployed server is cut off from several others, and reaches none. Its role says so, and not each link.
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
        if self.subject.is_some() && self.regions.znodes.is_none() {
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
