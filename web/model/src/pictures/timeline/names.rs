//! What a landmark is called, in two or three words.

use crate::drawing::text;
use crate::history::faults::{Fault, FaultKind};
use crate::history::landmarks::News;
use crate::history::outcomes::{OutcomeKind, Write};
use crate::history::playback::outcome_captions::side_name;
use crate::pictures::stage::traffic::requested;
use crate::texts::{Key, Texts, messages};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::Place;
use zebu_core::stream::message::{ClientRequest, Transaction};

/// In multiples of the type size.
const MAX_WRITE_WIDTH: f64 = 6.0;

/// Whether a moment is good or bad news.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MomentTone {
    Plain,
    Good,
    Bad,
    Bookmark,
}

impl MomentTone {
    /// Its style class.
    pub fn class(self) -> &'static str {
        match self {
            MomentTone::Plain => "is-plain",
            MomentTone::Good => "is-good",
            MomentTone::Bad => "is-bad",
            MomentTone::Bookmark => "bookmark",
        }
    }
}

pub(super) fn of(t: &Texts, news: News<'_>) -> (String, MomentTone) {
    match news {
        News::Fault(fault) => of_fault(t, fault),
        News::Outcome(outcome) => of_outcome(t, outcome),
        News::Leader(leader) => (t.fill(Key::MomentLeads, &[("id", &leader)]), MomentTone::Plain),
        News::Minority { servers, has_leader } => {
            let tone = if has_leader { MomentTone::Bad } else { MomentTone::Plain };
            (t.fill(Key::MomentMinority, &[("side", &side_name(servers))]), tone)
        }
        News::Lock(client) => (t.fill(Key::MomentLock, &[("id", &client)]), MomentTone::Good),
    }
}

fn of_fault(t: &Texts, fault: &Fault) -> (String, MomentTone) {
    let key = match fault.kind {
        FaultKind::Stopped => Key::MomentStopped,
        FaultKind::Started => Key::MomentStarted,
        FaultKind::Paused => Key::MomentPaused,
        FaultKind::Resumed => Key::MomentResumed,
        FaultKind::Cut => Key::MomentCut,
        FaultKind::Split => Key::MomentSplit,
        FaultKind::Repaired => Key::MomentRepaired,
        FaultKind::Disk => Key::MomentDisk,
        FaultKind::Violation => return (t.t(Key::MomentViolated), MomentTone::Bad),
    };

    let id = |place: &Place| match place {
        // A single number before "stopped" would read as a count.
        Place::Server(id) if fault.places.len() == 1 && fault.kind != FaultKind::Disk => {
            t.fill(Key::MomentServer, &[("id", id)])
        }
        Place::Server(id) => id.to_string(),
        Place::Client(id) => id.to_string(),
    };
    let ids: Vec<String> = fault.places.iter().map(id).collect();
    (t.fill(key, &[("ids", &ids.join(&t.t(Key::ListComma)))]), MomentTone::Plain)
}

fn of_outcome(t: &Texts, outcome: &OutcomeKind) -> (String, MomentTone) {
    let of_write = |key, write: &Write| t.fill(key, &[("write", &brief(t, &write.transaction))]);
    match outcome {
        OutcomeKind::Committed { write, .. } | OutcomeKind::Survived { write, .. } => {
            (of_write(Key::MomentCommitted, write), MomentTone::Good)
        }
        OutcomeKind::Waits { write, .. } => (of_write(Key::MomentWaits, write), MomentTone::Plain),
        OutcomeKind::Discarded { write, is_lost: true, .. } => (of_write(Key::MomentLost, write), MomentTone::Bad),
        OutcomeKind::Discarded { write, .. } => (of_write(Key::MomentNotCarriedOut, write), MomentTone::Bad),
        OutcomeKind::NotCarriedOut { client, request, .. } => {
            (t.fill(Key::MomentNotCarriedOut, &[("write", &brief_request(t, *client, request))]), MomentTone::Bad)
        }
        OutcomeKind::Answered { client, .. } => (t.fill(Key::MomentAnswered, &[("id", client)]), MomentTone::Plain),
        OutcomeKind::Elected { leader, .. } => (t.fill(Key::MomentLeads, &[("id", leader)]), MomentTone::Plain),
        OutcomeKind::GaveUp { leader, .. } => (t.fill(Key::MomentGaveUp, &[("id", leader)]), MomentTone::Plain),
        OutcomeKind::NoMajority { .. } => (t.t(Key::IslandMinority), MomentTone::Bad),
        OutcomeKind::CaughtUp { server, .. } => (t.fill(Key::MomentCaughtUp, &[("id", server)]), MomentTone::Plain),
        OutcomeKind::WatchFired { client, .. } => (t.fill(Key::MomentNotified, &[("id", client)]), MomentTone::Plain),
        OutcomeKind::SessionExpired { .. } => (t.t(Key::TimersExpired), MomentTone::Bad),
    }
}

/// A write as the logs name it. Its value alone could be taken for a server or a count.
fn brief(t: &Texts, transaction: &Transaction) -> String {
    let mut words = messages::brief_transaction(t, transaction);
    if let Some((parent, _)) = transaction.path().and_then(|path| path.rsplit_once('/'))
        && text::width(&words, 1.0) > MAX_WRITE_WIDTH
    {
        words = words.replacen(&format!("{parent}/"), "", 1);
    }

    // A short name would say nothing if it lost another part.
    let room = if words.contains('…') { MAX_WRITE_WIDTH * 1.2 } else { MAX_WRITE_WIDTH };
    text::fit_ends(&words, room)
}

fn brief_request(t: &Texts, client: ClientId, request: &ClientRequest) -> String {
    match request.parsed.as_deref().and_then(requested) {
        Some(write) => brief(t, &write),
        None => t.fill(Key::MomentRequest, &[("id", &client)]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Lang;

    #[test]
    fn a_released_lock_has_its_short_name() {
        let release = Transaction::Delete("/locks/lock-0123456789abcdef-0000000012".into());
        assert_eq!(brief(&Texts::load(Lang::En), &release), "−lock-…12");
    }
}
