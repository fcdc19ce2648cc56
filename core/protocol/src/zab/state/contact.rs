//! The line in a notification that says how its sender stands to its receiver. `extras/broken_links/contact.rs` has the
//! rules that use it.

use crate::space::DataSize;
use alloc::format;
use alloc::string::String;

/// The start of the line with a [`Contact`].
const CONTACT: &str = "#zebu.contact ";

/// How the sender of a notification stands to its receiver.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(in crate::zab) struct Contact {
    /// It has lately had a notification from the receiver.
    pub(in crate::zab) hears: bool,
    /// It follows the receiver, or is free to.
    pub(in crate::zab) backs: bool,
    /// Whether a quorum backs the sender. `None` while its election is too young to tell.
    pub(in crate::zab) has_quorum: Option<bool>,
    /// It has a quorum connection with the receiver, and a reason to be silent on it.
    pub(in crate::zab) is_busy: bool,
    /// It has lost data, and counts for no quorum.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(in crate::zab) is_lost: bool,
    /// How much data it has, if its driver measures. A server without room for that much doesn't follow it.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    pub(in crate::zab) data: Option<DataSize>,
    /// It is short of disk or memory.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "core::ops::Not::not"))]
    pub(in crate::zab) is_short: bool,
    /// It only sends this notification because its position has moved.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "core::ops::Not::not"))]
    pub(in crate::zab) is_report: bool,
    /// As a leader, it lets its learners keep their clients through an election.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "core::ops::Not::not"))]
    pub(in crate::zab) takes_claims: bool,
}

impl Contact {
    /// Puts the line before the configuration of a notification.
    pub(in crate::zab) fn attach(self, config: &str) -> String {
        let mut line = format!("{CONTACT}hears={} backs={}", u8::from(self.hears), u8::from(self.backs));
        match self.has_quorum {
            Some(true) => line.push_str(" quorum=1"),
            Some(false) => line.push_str(" quorum=0"),
            None => {}
        }
        if self.is_busy {
            line.push_str(" busy=1");
        }
        if self.is_lost {
            line.push_str(" lost=1");
        }
        if let Some(data) = self.data {
            line.push_str(&format!(" bytes={} znodes={}", data.bytes, data.znodes));
        }
        if self.is_short {
            line.push_str(" short=1");
        }
        if self.is_report {
            line.push_str(" report=1");
        }
        if self.takes_claims {
            line.push_str(" claims=1");
        }
        line + "\n" + config
    }

    /// Splits a text into the contact, if it has one, and the configuration.
    pub(in crate::zab) fn detach(text: &str) -> (Option<Contact>, &str) {
        let Some(rest) = text.strip_prefix(CONTACT) else { return (None, text) };
        let Some((line, config)) = rest.split_once('\n') else { return (None, text) };

        let mut contact = Contact::default();
        for (key, value) in line.split(' ').filter_map(|word| word.split_once('=')) {
            match key {
                "hears" => contact.hears = value == "1",
                "backs" => contact.backs = value == "1",
                "quorum" => contact.has_quorum = Some(value == "1"),
                "busy" => contact.is_busy = value == "1",
                "lost" => contact.is_lost = value == "1",
                "short" => contact.is_short = value == "1",
                "claims" => contact.takes_claims = value == "1",
                "report" => contact.is_report = value == "1",
                // A size that can't be read counts as 0, which keeps nobody out.
                "bytes" => contact.data.get_or_insert_default().bytes = value.parse().unwrap_or(0),
                "znodes" => contact.data.get_or_insert_default().znodes = value.parse().unwrap_or(0),
                // Later versions may say more.
                _ => {}
            }
        }
        (Some(contact), config)
    }
}
