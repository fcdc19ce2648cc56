//! A lineage as one line of text: words of the form `key=number,number`, with hexadecimal numbers.

use super::identity::{Departure, DiskId, Identity, Restore, VotersDigest};
use super::{EpochStart, Lineage, MAX_ZNODES};
use crate::id::{Epoch, ServerId, Zxid};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use core::str::FromStr;

/// The start of the line in a notification. Apache's server and older versions take it for a comment.
const PREFIX: &str = "#zebu.lineage ";

/// A text that is not a lineage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvalidLineage;

impl fmt::Display for InvalidLineage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("expected words of the form key=number,number")
    }
}

impl core::error::Error for InvalidLineage {}

impl Lineage {
    /// Puts the lineage before the configuration of a notification.
    pub(crate) fn attach(&self, config: &str) -> String {
        format!("{PREFIX}{self}\n{config}")
    }

    /// Splits the text of a notification into the lineage, if it has a valid one, and the configuration.
    pub(crate) fn detach(text: &str) -> (Option<Lineage>, &str) {
        match text.strip_prefix(PREFIX).and_then(|rest| rest.split_once('\n')) {
            Some((line, config)) => (line.parse().ok(), config),
            None => (None, text),
        }
    }

    fn read_word(&mut self, key: &str, numbers: &[i64]) -> Result<(), InvalidLineage> {
        let epoch = |number| Some(Epoch(number)).filter(|e| (Epoch(0)..=Epoch::LAST).contains(e)).ok_or(InvalidLineage);
        match (key, numbers) {
            ("log", &[committed, last]) => (self.committed, self.last) = (Zxid(committed), Zxid(last)),
            ("current", &[number]) => self.current = Some(epoch(number)?),
            ("alone", &[number]) => self.led_alone = Some(epoch(number)?),
            ("epoch", &[number, stamp, previous, alone]) => {
                let (stamp, previous) = (stamp.cast_unsigned(), Zxid(previous));
                self.add_epoch(epoch(number)?, EpochStart { stamp, previous, alone: alone != 0 });
            }
            ("tree", &[at]) => self.oldest.at = Zxid(at),
            ("znode", &[zxid, time]) if self.oldest.created.len() < MAX_ZNODES => {
                self.oldest.created.push((Zxid(zxid), time));
            }
            ("disproved", &[number, last]) => self.disprove((epoch(number)?, Zxid(last))),
            ("disk", &[server, id]) => self.identity.own = Some((ServerId(server), DiskId(id.cast_unsigned()))),
            ("member", &[server, id]) => drop(self.identity.remember(ServerId(server), DiskId(id.cast_unsigned()))),
            ("restore", &[base, skipped, id]) => {
                let (base, skipped, disk) = (Zxid(base), epoch(skipped)?, DiskId(id.cast_unsigned()));
                self.identity.restore = Some(Restore { base, skipped, disk });
            }
            ("replicated", &[flag]) => self.identity.was_replicated = flag != 0,
            ("voters", &[number, digest]) => {
                self.identity.voters = Some((epoch(number)?, VotersDigest(digest.cast_unsigned())));
            }
            ("left", &[accepted, current, committed]) => {
                let (accepted, current, committed) = (epoch(accepted)?, epoch(current)?, Zxid(committed));
                self.identity.departure = Some(Departure { accepted, current, committed });
            }
            // Later versions may know more facts.
            _ => {}
        }
        Ok(())
    }
}

impl fmt::Display for Lineage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "log={:x},{:x}", self.committed.0, self.last.0)?;
        self.current.iter().try_for_each(|epoch| write!(f, " current={:x}", epoch.0))?;
        self.led_alone.iter().try_for_each(|epoch| write!(f, " alone={:x}", epoch.0))?;
        for (epoch, EpochStart { stamp, previous, alone }) in &self.epochs {
            write!(f, " epoch={:x},{stamp:x},{:x},{}", epoch.0, previous.0, u8::from(*alone))?;
        }

        write!(f, " tree={:x}", self.oldest.at.0)?;
        self.oldest.created.iter().try_for_each(|(zxid, time)| write!(f, " znode={:x},{time:x}", zxid.0))?;
        self.disproved.iter().try_for_each(|(epoch, last)| write!(f, " disproved={:x},{:x}", epoch.0, last.0))?;

        let Identity { own, known, restore, was_replicated, voters, departure } = &self.identity;
        own.iter().try_for_each(|(server, disk)| write!(f, " disk={:x},{:x}", server.0, disk.0))?;
        known.iter().try_for_each(|(server, disk)| write!(f, " member={:x},{:x}", server.0, disk.0))?;
        restore.iter().try_for_each(|r| write!(f, " restore={:x},{:x},{:x}", r.base.0, r.skipped.0, r.disk.0))?;
        voters.iter().try_for_each(|(epoch, digest)| write!(f, " voters={:x},{:x}", epoch.0, digest.0))?;
        if let Some(Departure { accepted, current, committed }) = departure {
            write!(f, " left={:x},{:x},{:x}", accepted.0, current.0, committed.0)?;
        }
        f.write_str(if *was_replicated { " replicated=1" } else { "" })
    }
}

impl FromStr for Lineage {
    type Err = InvalidLineage;

    fn from_str(text: &str) -> Result<Lineage, InvalidLineage> {
        let mut lineage = Lineage::default();
        for word in text.split_ascii_whitespace() {
            let (key, numbers) = word.split_once('=').ok_or(InvalidLineage)?;
            let numbers = numbers.split(',').map(|number| u64::from_str_radix(number, 16).map(u64::cast_signed));
            lineage.read_word(key, &numbers.collect::<Result<Vec<_>, _>>().map_err(|_| InvalidLineage)?)?;
        }
        Ok(lineage)
    }
}
