//! The card of a real server that has no stream. It is sampled, or else unknown.

use super::Canvas;
use super::layout::Detail;
use crate::drawing::{Anchor, Group, point, text};
use crate::geometry::Area;
use crate::live::{knowledge, wording as live};
use crate::texts::Key;
use zebu_core::stream::Presence;
use zebu_core::typed::view::{DisplayState, ServerView};

/// What such a card says.
pub(super) struct Outside {
    pub role: String,
    pub is_unknown: bool,
    /// The large line with its style class, and the small ones, of which the first that has room is drawn.
    main: (&'static str, String),
    small: Vec<String>,
    /// The line beside the card.
    pub note: Option<String>,
}

impl Outside {
    /// All of it, for screen readers.
    pub fn label(&self) -> String {
        let lines = [Some(&self.role), Some(&self.main.1), self.small.first(), self.note.as_ref()];
        lines.into_iter().flatten().cloned().collect::<Vec<_>>().join(", ")
    }
}

impl Canvas<'_> {
    /// `None` if the server has a stream, or is down.
    pub(super) fn outside(&self, server: &ServerView) -> Option<Outside> {
        let (t, mirror) = (self.scene.texts, self.scene.mirror?);
        let host = || knowledge::host(mirror, server.id);
        match mirror.presence(server.id) {
            Presence::Streamed | Presence::Down => None,
            Presence::Unknown(why) => Some(Outside {
                role: t.t(Key::ServerUnknown),
                is_unknown: true,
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
                Some(Outside { role: self.sampled_role(server), is_unknown: false, main, small, note })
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

    /// The rows below the heading.
    pub(super) fn outside_rows(&self, card: &mut Group, outside: &Outside, frame: Area) {
        let (small, room) = (self.small_type(), frame.width() - self.size * 0.6);
        if self.layout.detail >= Detail::Value {
            let (class, words) = &outside.main;
            let size = (room / text::width(words, 1.0)).min(self.size * 1.1).max(small);
            card.text(
                class,
                point(0.0, frame.top + self.size * 2.65),
                size,
                Anchor::Middle,
                &text::fit(words, size, room),
            );
        }
        if self.layout.detail == Detail::Log && !outside.small.is_empty() {
            let words = text::first_fitting(&outside.small.iter().map(String::as_str).collect::<Vec<_>>(), small, room);
            card.text("soft-text", point(0.0, frame.bottom - self.size * 1.1), small, Anchor::Middle, &words);
        }
    }
}
