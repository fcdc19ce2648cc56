//! A wait in which nothing can be seen is played as a countdown to what ends it.

use crate::history::outcomes::OutcomeKind;
use crate::history::playback::sim_time::SimTime;
use crate::history::waves::{FailoverStep, Wave, WaveKind};
use crate::texts::{Key, Texts};
use zebu_core::id::ServerId;
use zebu_core::protocol_event::{ProtocolEvent, StandDown};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::trace::{SessionChange, TraceEvent};

/// It runs down in so many steps, so that the page isn't drawn anew in every frame.
const STEPS: f64 = 30.0;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Wait {
    pub from: SimTime,
    pub until: SimTime,
    pub awaited: Awaited,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Awaited {
    /// This server will give up on its leader, or on its followers.
    Leader(ServerId),
    Followers(ServerId),
    BetterVote,
    Session(ClientId),
    /// They are on a slow link, or a connection has to repeat them after a cut.
    Messages,
    /// A server or client will try again to find a leader or a server.
    Retry,
    Other,
}

/// A countdown as it is shown.
#[derive(Clone, Debug, PartialEq)]
pub struct Countdown {
    pub words: String,
    /// The share of it that is left.
    pub share: f64,
}

impl Awaited {
    /// What a wait is for, if this wave ends it.
    pub fn before(wave: &Wave, has_messages: bool) -> Awaited {
        if let Some(OutcomeKind::SessionExpired { client, .. }) = wave.outcomes.first() {
            return client.map_or(Awaited::Other, Awaited::Session);
        }

        match (&wave.kind, &*wave.event) {
            (_, TraceEvent::Note { server, what: ProtocolEvent::StoodDown { why } }) => match why {
                StandDown::LeaderSilent => Awaited::Leader(*server),
                StandDown::LostQuorum => Awaited::Followers(*server),
                _ => Awaited::Other,
            },
            (
                WaveKind::Failover(FailoverStep::Elected),
                TraceEvent::Note { what: ProtocolEvent::Elected { .. }, .. },
            ) => Awaited::BetterVote,
            (WaveKind::Write(..) | WaveKind::Failover(_), _) if has_messages => Awaited::Messages,
            (WaveKind::Failover(_), _) | (_, TraceEvent::Session { what: SessionChange::Resumed { .. }, .. }) => {
                Awaited::Retry
            }
            _ => Awaited::Other,
        }
    }

    /// Whether a timer ends the wait by itself, so that no message has to be seen arriving.
    pub fn is_timer(self) -> bool {
        !matches!(self, Awaited::Messages | Awaited::Retry | Awaited::Other)
    }
}

impl Wait {
    /// The share that is left at this playhead. `None` before and after it.
    pub fn share_at(self, playhead: SimTime) -> Option<f64> {
        let share = (self.until - playhead) / (self.until - self.from);
        (share > 0.0 && share < 1.0).then(|| (share * STEPS).ceil() / STEPS)
    }

    pub fn countdown_at(self, playhead: SimTime, t: &Texts) -> Option<Countdown> {
        let share = self.share_at(playhead)?;
        let tenths = ((self.until - self.from) * share / SimTime::from_millis(100.0)).ceil();
        let time = t.fill(Key::TimeS, &[("n", &format!("{:.1}", tenths / 10.0))]);

        let words = match self.awaited {
            // The sale of a seat is told without any term.
            _ if t.is_about_seat => t.fill(Key::CountdownOther, &[("time", &time)]),
            Awaited::Leader(server) => t.fill(Key::CountdownLeader, &[("s", &server), ("time", &time)]),
            Awaited::Followers(server) => t.fill(Key::CountdownFollowers, &[("s", &server), ("time", &time)]),
            Awaited::BetterVote => t.fill(Key::CountdownBetterVote, &[("time", &time)]),
            Awaited::Session(client) => t.fill(Key::CountdownSession, &[("c", &client), ("time", &time)]),
            Awaited::Messages => t.fill(Key::CountdownMessages, &[("time", &time)]),
            Awaited::Retry => t.fill(Key::CountdownRetry, &[("time", &time)]),
            Awaited::Other => t.fill(Key::CountdownOther, &[("time", &time)]),
        };
        Some(Countdown { words, share })
    }
}
