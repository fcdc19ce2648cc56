//! The words of a real server that has no stream. It is sampled, or else unknown.

use super::StageCanvas;
use super::server::ServerLine;
use crate::drawing::text;
use crate::live::{knowledge, wording as live};
use crate::texts::Key;
use zebu_core::sim::view::{DisplayState, ServerView};
use zebu_core::stream::Presence;

/// What is known of it.
pub(super) struct Outside {
    pub role: String,
    /// The large line with its style class, and the small ones, of which the first that has room is drawn.
    main: (&'static str, String),
    small: Vec<String>,
    /// The line after these.
    pub note: Option<String>,
}

impl Outside {
    /// All of it, for screen readers.
    pub fn label(&self) -> String {
        let lines = [Some(&self.role), Some(&self.main.1), self.small.first(), self.note.as_ref()];
        lines.into_iter().flatten().cloned().collect::<Vec<_>>().join(", ")
    }
}

impl StageCanvas<'_> {
    /// `None` if the server has a stream, or is down.
    pub(super) fn outside(&self, server: &ServerView) -> Option<Outside> {
        let (t, mirror) = (self.scene.texts, self.scene.mirror?);
        let host = || knowledge::host(mirror, server.id);
        match mirror.presence(server.id) {
            Presence::Streamed | Presence::Down => None,
            Presence::Unknown(why) => Some(Outside {
                role: t.t(Key::ServerUnknown),
                main: ("server-value", host().unwrap_or_else(|| "?".into())),
                small: vec![t.t(live::unread_key(why))],
                note: live::hearsay(t, mirror, server.id),
            }),
            Presence::Sampled => {
                let note =
                    Some(host().map_or_else(
                        || t.t(Key::ServerSampled),
                        |host| format!("{host} · {}", t.t(Key::ServerSampled)),
                    ));
                let (main, small) = self.sample_lines(server);
                Some(Outside { role: self.sampled_role(server), main, small, note })
            }
        }
    }

    fn sampled_role(&self, server: &ServerView) -> String {
        let t = self.scene.texts;
        match (server.state, server.leader) {
            (DisplayState::Leading, _) => t.t(Key::ServerLeader),
            (DisplayState::Observing, _) => t.t(Key::ServerObserver),
            (DisplayState::Following, Some(leader)) => t.fill(Key::StateFollows, &[("id", &leader)]),
            (DisplayState::Following, None) => t.t(Key::StateFollowing),
            (DisplayState::Looking | DisplayState::Down, _) => t.t(Key::IslandNoLeader),
        }
    }

    fn sample_lines(&self, server: &ServerView) -> ((&'static str, String), Vec<String>) {
        let t = self.scene.texts;
        let Some(sample) = self.scene.mirror.and_then(|mirror| mirror.server(server.id)?.sample()) else {
            return (("soft-text", t.t(Key::ServerNotServing)), Vec::new());
        };

        let lag = sample
            .lag
            .filter(|_| server.state != DisplayState::Leading)
            .map(|lag| t.fill(Key::ServerLag, &[("n", &lag)]));
        let rest = [t.fill(Key::ServerConnections, &[("n", &sample.connections)]), t.duration(sample.latency_us.0)];
        let parts: Vec<String> = lag.into_iter().chain(rest).collect();
        let small = (1..=parts.len()).rev().map(|count| parts[..count].join(" · ")).collect();
        ((if sample.is_behind { "alarm-text" } else { "server-value" }, format!("zxid {}", sample.zxid)), small)
    }

    /// The lines beside its disc.
    pub(super) fn outside_lines(&self, outside: Outside) -> Vec<ServerLine> {
        let (class, main) = outside.main;
        let small: Vec<&str> = outside.small.iter().map(String::as_str).collect();
        let small = text::first_fitting(&small, self.small_type(), self.room_for_words());
        vec![(outside.role, "server-role"), (main, class), (small, "soft-text")]
    }
}
