//! Faults that are injected one by one: in single messages, links, timers, disks and clocks, or at random. Like every
//! command they are part of what determines a run.
//!
//! Connections behave like TCP: messages stay in order, and no single one is lost. So a lossy link only costs time (TCP
//! repeats segments), a duplicate is discarded by the receiver, and dropping a message breaks its connection, which
//! both ends notice.

use crate::sim::view::Place;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use serde::{Deserialize, Serialize};
use zebu_protocol::id::ServerId;

/// The most `MessageRule`s that can wait for a matching message at the same time.
pub const MAX_RULES: usize = 20;

/// The longest delay that a single fault may cause, milliseconds.
pub const MAX_DURATION_MS: u32 = 600_000;

/// The largest share of packets that a link can lose.
pub const MAX_LOSS_PERCENT: u32 = 90;

/// A fault of a single message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MessageAct {
    /// Drop it. Its connection breaks.
    Drop,
    /// Deliver it twice. The receiver's TCP discards the copy.
    Duplicate,
    /// Hold it, and all messages after it on its connection.
    Hold,
    /// Release a held message.
    Release,
    /// Delay it. Messages after it can't overtake it.
    Delay {
        /// Milliseconds.
        millis: u32,
    },
    /// Deliver it now. This is only possible if no earlier message is in flight on its connection.
    Now,
}

/// A fault for the next message that matches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageRule {
    /// The type of the message (`COMMIT`); any if not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// The sender; any if not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Place>,
    /// The receiver; any if not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<Place>,
    /// A part of its label (`1:5`); any if not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub with: Option<String>,
    /// The fault.
    pub act: MessageAct,
}

/// A fault of a server's next timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TimerAct {
    /// It expires now: the server's clock jumps ahead.
    Fire,
    /// It is noticed late: the server's thread wakes late.
    Stretch {
        /// Milliseconds.
        millis: u32,
    },
    /// It expires together with the next timer of another server.
    Align {
        /// The other server.
        with: ServerId,
    },
}

/// A fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    /// Random faults of a link in one direction, for all later messages.
    Unsteady {
        /// Sending side.
        from: ServerId,
        /// Receiving side.
        to: ServerId,
        /// The largest random delay of a message.
        jitter_ms: u32,
        /// Lost transmissions, in percent. TCP repeats them after a timeout.
        loss_percent: u32,
        /// Duplicated messages, in percent.
        copy_percent: u32,
    },
    /// A fault of a message in flight.
    Message {
        /// Its number.
        id: u64,
        /// The fault.
        act: MessageAct,
    },
    /// A fault of the next message that matches.
    NextMessage(MessageRule),
    /// Removes all rules that still wait for their message.
    ForgetRules,
    /// A fault of a server's next timer.
    Timer {
        /// The server.
        server: ServerId,
        /// The fault.
        act: TimerAct,
    },
    /// When the server stops next, its disk loses everything that isn't synced.
    LoseTail {
        /// The server.
        server: ServerId,
    },
    /// A server's disk is full, so its next sync fails; or it has room again.
    DiskFull {
        /// The server.
        server: ServerId,
        /// Whether it is full.
        full: bool,
    },
    /// A server's clock jumps ahead, or stands still until the other clocks have caught up.
    ClockJump {
        /// The server.
        server: ServerId,
        /// How far, in milliseconds; back if negative.
        millis: i32,
    },
    /// Changes the speed of a server's clock.
    ClockRate {
        /// The server.
        server: ServerId,
        /// 100 is right, 200 is twice as fast.
        percent: u32,
    },
    /// Random faults until [`Fault::StopRandom`].
    #[serde(rename = "chaos")]
    Random {
        /// Their seed.
        seed: u64,
    },
    /// Stops random faults and repairs everything.
    #[serde(rename = "calm")]
    StopRandom,
}

impl fmt::Display for MessageAct {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MessageAct::Drop => f.write_str("drop"),
            MessageAct::Duplicate => f.write_str("duplicate"),
            MessageAct::Hold => f.write_str("hold"),
            MessageAct::Release => f.write_str("release"),
            MessageAct::Delay { millis } => write!(f, "delay by {millis} ms"),
            MessageAct::Now => f.write_str("deliver now"),
        }
    }
}

impl fmt::Display for MessageRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} the next {}", self.act, self.kind.as_deref().unwrap_or("message"))?;
        if let Some(with) = &self.with {
            write!(f, " with \"{with}\"")?;
        }
        if let Some(from) = self.from {
            write!(f, " from {from}")?;
        }
        if let Some(to) = self.to {
            write!(f, " to {to}")?;
        }
        Ok(())
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Unsteady { from, to, jitter_ms, loss_percent, copy_percent } => write!(
                f,
                "link {from} -> {to}: up to {jitter_ms} ms of jitter, {loss_percent} % lost, {copy_percent} % duplicated"
            ),
            Fault::Message { id, act } => write!(f, "{act} message {id}"),
            Fault::NextMessage(rule) => rule.fmt(f),
            Fault::ForgetRules => f.write_str("remove all message rules"),
            Fault::Timer { server, act: TimerAct::Fire } => write!(f, "server {server}'s next timer expires now"),
            Fault::Timer { server, act: TimerAct::Stretch { millis } } => {
                write!(f, "server {server}'s next timer is noticed {millis} ms late")
            }
            Fault::Timer { server, act: TimerAct::Align { with } } => {
                write!(f, "server {server}'s next timer expires together with server {with}'s")
            }
            Fault::LoseTail { server } => {
                write!(f, "when server {server} stops next, it loses everything that is not synced")
            }
            Fault::DiskFull { server, full: true } => write!(f, "server {server}'s disk is full"),
            Fault::DiskFull { server, full: false } => write!(f, "server {server}'s disk has room again"),
            Fault::ClockJump { server, millis } => write!(f, "server {server}'s clock jumps by {millis} ms"),
            Fault::ClockRate { server, percent } => write!(f, "server {server}'s clock runs at {percent} %"),
            Fault::Random { seed } => write!(f, "random faults with seed {seed}"),
            Fault::StopRandom => f.write_str("stop random faults and repair everything"),
        }
    }
}

/// All faults that are in effect.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveFaults {
    /// Links with random faults.
    pub links: Vec<UnsteadyLink>,
    /// Servers with a fault of their disk, clock or timer.
    pub servers: Vec<FaultyServer>,
    /// Messages that are held, or wait for one that is.
    pub held: Vec<u64>,
    /// Rules that wait for their message, oldest first.
    pub rules: Vec<MessageRule>,
    /// The seed of the random faults, while there are any.
    #[serde(rename = "chaos")]
    pub random_seed: Option<u64>,
}

/// A link with random faults, in one direction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnsteadyLink {
    /// Sending side.
    pub from: ServerId,
    /// Receiving side.
    pub to: ServerId,
    /// The largest random delay of a message, milliseconds.
    pub jitter_ms: u32,
    /// Lost transmissions, in percent.
    pub loss_percent: u32,
    /// Duplicated messages, in percent.
    pub copy_percent: u32,
    /// Transmissions that were lost and repeated so far.
    pub resent: u32,
    /// Duplicates so far.
    pub copies: u32,
}

/// A server with a fault of its disk, clock or timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultyServer {
    /// The server.
    pub server: ServerId,
    /// Additional time for each sync, milliseconds.
    pub disk_ms: u32,
    /// The disk is full.
    pub full: bool,
    /// The next sync fails.
    pub fails: bool,
    /// Everything that isn't synced is lost when the server stops next.
    pub loses_tail: bool,
    /// How far its clock is ahead, microseconds.
    pub ahead_us: i64,
    /// The speed of its clock, percent.
    pub clock_percent: u32,
    /// How late its next timer is noticed, milliseconds.
    pub stretched_ms: u32,
}
