//! Faults in scenarios. Servers are chosen by their role, messages by their type and label.

use crate::compare::AnyWorld;
use crate::scenario::{ClientName, Selector};
use crate::sim::fault::{Fault, MessageAct, MessageRule, TimerAct};
use crate::sim::view::{Flight, Place};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use serde::{Deserialize, Serialize};
use zebu_protocol::id::ServerId;

/// Chooses messages. Everything that isn't given may have any value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MessageChoice {
    /// The type: `COMMIT`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// The sending server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Selector>,
    /// The receiving server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<Selector>,
    /// The client that sends or receives it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<ClientName>,
    /// A part of the label: `1:5`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub with: Option<String>,
}

/// A fault, see [`Fault`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum FaultAction {
    /// Random faults on the links from each of `from` to each of `to`.
    Unsteady {
        /// Sending side.
        from: Selector,
        /// Receiving side.
        to: Selector,
        /// The largest random delay of a message, milliseconds.
        #[serde(default)]
        jitter_ms: u32,
        /// Lost transmissions, in percent.
        #[serde(default)]
        loss_percent: u32,
        /// Duplicated messages, in percent.
        #[serde(default)]
        copy_percent: u32,
    },
    /// A fault of every message in flight that matches. There must be at least one.
    Message {
        /// The messages.
        which: MessageChoice,
        /// The fault.
        act: MessageAct,
    },
    /// A fault of the next message that matches.
    NextMessage {
        /// The message.
        which: MessageChoice,
        /// The fault.
        act: MessageAct,
    },
    /// Removes all rules that still wait for their message.
    ForgetRules,
    /// The next timer of these servers expires now.
    FireTimer(Selector),
    /// The next timer of these servers is noticed late.
    StretchTimer {
        /// The servers.
        server: Selector,
        /// Milliseconds.
        ms: u32,
    },
    /// The next timer of these servers expires together with that of another server.
    AlignTimer {
        /// The servers.
        server: Selector,
        /// The other server.
        with: Selector,
    },
    /// When these servers stop next, their disks lose everything that isn't synced.
    LoseTail(Selector),
    /// The disks of these servers are full, or have room again.
    DiskFull {
        /// The servers.
        server: Selector,
        /// Whether they are full.
        full: bool,
    },
    /// Sets the clocks of these servers.
    ClockJump {
        /// The servers.
        server: Selector,
        /// How far, in milliseconds; back if negative.
        ms: i32,
    },
    /// Changes the speed of these servers' clocks.
    ClockRate {
        /// The servers.
        server: Selector,
        /// 100 is right.
        percent: u32,
    },
    /// Starts random faults.
    #[serde(rename = "chaos")]
    Random {
        /// Their seed.
        seed: u64,
    },
    /// Stops random faults and repairs everything.
    #[serde(rename = "calm")]
    StopRandom,
}

/// Finds the servers that match a selector.
type Resolve<'a> = &'a dyn Fn(&Selector) -> Result<Vec<ServerId>, String>;

impl MessageChoice {
    fn ends(&self, resolve: Resolve<'_>) -> Result<(Option<Place>, Option<Place>), String> {
        let one = |selector: &Option<Selector>| match selector {
            None => Ok(None),
            Some(selector) => match resolve(selector)?.as_slice() {
                [one] => Ok(Some(Place::Server(*one))),
                several => Err(format!("\"{selector}\" matches {} servers instead of one", several.len())),
            },
        };
        let client = self.client.map(|name| Place::Client(name.0));
        let (from, to) = (one(&self.from)?, one(&self.to)?);
        // The client is at the end for which no server is given.
        Ok(match (from, to) {
            (None, Some(_)) => (client, to),
            (Some(_), None) => (from, client),
            (None, None) if client.is_some() => (client, None),
            ends => ends,
        })
    }

    fn fits(&self, from: Option<Place>, to: Option<Place>, flight: &Flight) -> bool {
        from.is_none_or(|p| p == flight.from)
            && to.is_none_or(|p| p == flight.to)
            && self.kind.as_ref().is_none_or(|k| k == flight.message.kind.name())
            && self.with.as_ref().is_none_or(|w| flight.message.subject.label().contains(w.as_str()))
    }
}

impl FaultAction {
    /// Converts it into faults of a world at this moment.
    ///
    /// # Errors
    /// A selector or a choice of messages that matches nothing.
    pub(super) fn faults(&self, world: &AnyWorld, resolve: Resolve<'_>) -> Result<Vec<Fault>, String> {
        let each = |selector: &Selector, f: &dyn Fn(ServerId) -> Fault| -> Result<Vec<Fault>, String> {
            Ok(resolve(selector)?.into_iter().map(f).collect())
        };
        Ok(match self {
            FaultAction::Unsteady { from, to, jitter_ms, loss_percent, copy_percent } => {
                let (jitter_ms, loss_percent, copy_percent) = (*jitter_ms, *loss_percent, *copy_percent);
                let to = resolve(to)?;
                let pairs = resolve(from)?.into_iter().flat_map(|from| to.iter().map(move |to| (from, *to)));
                pairs
                    .filter(|(from, to)| from != to)
                    .map(|(from, to)| Fault::Unsteady { from, to, jitter_ms, loss_percent, copy_percent })
                    .collect()
            }
            FaultAction::Message { which, act } => {
                let (from, to) = which.ends(resolve)?;
                let flights = world.flights();
                let found = flights.iter().filter(|f| which.fits(from, to, f));
                let faults: Vec<Fault> = found.map(|f| Fault::Message { id: f.id, act: *act }).collect();
                if faults.is_empty() {
                    return Err(format!("no message in flight matches: {which}"));
                }
                faults
            }
            FaultAction::NextMessage { which, act } => {
                let (from, to) = which.ends(resolve)?;
                let (kind, with) = (which.kind.clone(), which.with.clone());
                alloc::vec![Fault::NextMessage(MessageRule { kind, from, to, with, act: *act })]
            }
            FaultAction::ForgetRules => alloc::vec![Fault::ForgetRules],
            FaultAction::FireTimer(s) => each(s, &|server| Fault::Timer { server, act: TimerAct::Fire })?,
            FaultAction::StretchTimer { server, ms } => {
                each(server, &|server| Fault::Timer { server, act: TimerAct::Stretch { millis: *ms } })?
            }
            FaultAction::AlignTimer { server, with } => {
                let others = resolve(with)?;
                let Some(with) = others.first().copied() else { return Err(format!("\"{with}\" matches no server")) };
                each(server, &|server| Fault::Timer { server, act: TimerAct::Align { with } })?
            }
            FaultAction::LoseTail(s) => each(s, &|server| Fault::LoseTail { server })?,
            FaultAction::DiskFull { server, full } => each(server, &|server| Fault::DiskFull { server, full: *full })?,
            FaultAction::ClockJump { server, ms } => each(server, &|server| Fault::ClockJump { server, millis: *ms })?,
            FaultAction::ClockRate { server, percent } => {
                each(server, &|server| Fault::ClockRate { server, percent: *percent })?
            }
            FaultAction::Random { seed } => alloc::vec![Fault::Random { seed: *seed }],
            FaultAction::StopRandom => alloc::vec![Fault::StopRandom],
        })
    }
}

impl fmt::Display for MessageChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.kind.as_deref().unwrap_or("message"))?;
        if let Some(with) = &self.with {
            write!(f, " with \"{with}\"")?;
        }
        if let Some(from) = &self.from {
            write!(f, " from {from}")?;
        }
        if let Some(to) = &self.to {
            write!(f, " to {to}")?;
        }
        if let Some(client) = self.client {
            write!(f, " of client {}", client.0)?;
        }
        Ok(())
    }
}

impl fmt::Display for FaultAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FaultAction::Unsteady { from, to, .. } => write!(f, "make the links from {from} to {to} unsteady"),
            FaultAction::Message { which, act } => write!(f, "{act} {which}"),
            FaultAction::NextMessage { which, act } => write!(f, "{act} the next {which}"),
            FaultAction::ForgetRules => f.write_str("remove all message rules"),
            FaultAction::FireTimer(s) => write!(f, "the next timer of {s} expires now"),
            FaultAction::StretchTimer { server, ms } => {
                write!(f, "the next timer of {server} expires {ms} ms late")
            }
            FaultAction::AlignTimer { server, with } => {
                write!(f, "the next timer of {server} expires together with that of {with}")
            }
            FaultAction::LoseTail(s) => write!(f, "the disk of {s} loses unsynced data when the server next stops"),
            FaultAction::DiskFull { server, full: true } => write!(f, "fill the disk of {server}"),
            FaultAction::DiskFull { server, full: false } => write!(f, "make room on the disk of {server}"),
            FaultAction::ClockJump { server, ms } => write!(f, "the clock of {server} jumps by {ms} ms"),
            FaultAction::ClockRate { server, percent } => write!(f, "the clock of {server} runs at {percent} %"),
            FaultAction::Random { seed } => write!(f, "random faults with seed {seed}"),
            FaultAction::StopRandom => f.write_str("stop random faults and repair everything"),
        }
    }
}
