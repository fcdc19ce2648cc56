//! The sentence of each outcome. It has the reason in short, and the second line says what follows from it.

use crate::history::outcomes::{Hindrance, OutcomeKind, Write};
use crate::texts::paths::short_path;
use crate::texts::{Caption, Key, Texts, captions, messages, responses};
use zebu_core::id::ServerId;
use zebu_core::protocol_event::{ProtocolEvent, SyncKind};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::stream::message::{ClientRequest, Transaction};

/// `need` is the size of a quorum, and `is_split` tells whether servers run on more than one side.
pub fn caption(t: &Texts, outcome: &OutcomeKind, need: usize, is_split: bool) -> Caption {
    let of_event = |event| captions::caption(t, &event, need).unwrap_or_default();
    let of_write = |text, write, why| Caption { text: t.fill(text, &[("write", &name(t, write))]), why: t.t(why) };

    match outcome {
        OutcomeKind::Committed { write, acks, .. } => commit(t, &content(t, &write.transaction), acks.len() >= need),
        OutcomeKind::Waits { write, acks, .. } => Caption {
            text: t.fill(Key::OutcomeWaits, &[("write", &name(t, write)), ("n", &acks.len())]),
            why: t.fill(Key::OutcomeWaitsWhy, &[("need", &need)]),
        },
        OutcomeKind::Discarded { write, is_lost: true, .. } => of_write(Key::OutcomeLost, write, Key::OutcomeLostWhy),
        OutcomeKind::Discarded { write, .. } => of_write(Key::OutcomeDiscarded, write, Key::OutcomeDiscardedWhy),
        OutcomeKind::Survived { write, .. } => of_write(Key::OutcomeSurvived, write, Key::OutcomeSurvivedWhy),
        OutcomeKind::NotCarriedOut { client, request, why, .. } => not_carried_out(t, *client, request, *why),
        OutcomeKind::Answered { client, request, response } => {
            let (client, request, response) = (*client, request.clone(), response.clone());
            of_event(TraceEvent::Answered { client, request, error: response.error(), response, zxid: None })
        }

        OutcomeKind::Elected { leader, epoch, by } => {
            let what = ProtocolEvent::Established { epoch: *epoch, by: by.clone() };
            of_event(TraceEvent::Note { server: *leader, what })
        }
        OutcomeKind::GaveUp { leader, why, .. } => Caption {
            text: t.fill(Key::OutcomeGaveUp, &[("s", leader), ("why", &t.t(captions::stand_down_key(*why)))]),
            why: t.t(Key::OutcomeGaveUpWhy),
        },
        OutcomeKind::NoMajority { servers, voters } => no_majority(t, servers, *voters, is_split),
        OutcomeKind::CaughtUp { server, by, .. } => Caption {
            text: t.fill(Key::OutcomeCaughtUp, &[("s", server)]),
            why: t.t(match by {
                SyncKind::Diff => Key::OutcomeCaughtUpDiff,
                SyncKind::Trunc => Key::OutcomeCaughtUpTrunc,
                SyncKind::Snap => Key::OutcomeCaughtUpSnap,
            }),
        },

        OutcomeKind::WatchFired { client, kind, path } => {
            of_event(TraceEvent::WatchFired { client: *client, kind: *kind, path: path.clone() })
        }
        OutcomeKind::SessionExpired { session, client: None, leader, .. } => {
            of_event(TraceEvent::Note { server: *leader, what: ProtocolEvent::SessionExpired { session: *session } })
        }
        OutcomeKind::SessionExpired { client: Some(client), ephemerals, .. } => Caption {
            text: t.fill(Key::OutcomeSessionExpired, &[("c", client)]),
            why: match ephemerals.first() {
                Some(path) if ephemerals.len() == 1 => {
                    t.fill(Key::OutcomeSessionExpiredOne, &[("path", &short_path(path))])
                }
                Some(_) => t.fill(Key::OutcomeSessionExpiredMany, &[("n", &ephemerals.len())]),
                None => t.t(Key::OutcomeSessionExpiredNone),
            },
        },
    }
}

fn not_carried_out(t: &Texts, client: ClientId, request: &ClientRequest, hindrance: Hindrance) -> Caption {
    let (reason, why) = match hindrance {
        Hindrance::NotSent => (t.t(Key::HindranceNotSent), Key::HindranceNotSentWhy),
        Hindrance::NoLeader => (t.t(Key::HindranceNoLeader), Key::HindranceNoLeaderWhy),
        Hindrance::NoAnswer => (t.t(Key::HindranceNoAnswer), Key::HindranceNoAnswerWhy),
        Hindrance::Refusal(None) => (t.t(Key::HindranceRefusal), Key::HindranceRefusalUnknownWhy),
        Hindrance::Refusal(Some(error)) => (responses::refusal(t, request, error), Key::HindranceRefusalWhy),
    };

    let line = responses::short_request(t, request);
    Caption {
        text: t.fill(Key::OutcomeNotCarriedOut, &[("c", &client), ("line", &line), ("reason", &reason)]),
        why: t.fill(why, &[("c", &client)]),
    }
}

/// With groups and weights, the number of ACKs doesn't tell whether they are enough.
pub(super) fn commit(t: &Texts, write: &str, has_enough_acks: bool) -> Caption {
    let (text, why) = if has_enough_acks || t.is_weighted {
        (Key::WaveCommit, Key::WaveCommitWhy)
    } else {
        (Key::WaveCommitEarly, Key::WaveCommitEarlyWhy)
    };
    Caption { text: t.fill(text, &[("write", &write)]), why: t.t(why) }
}

fn no_majority(t: &Texts, servers: &[ServerId], voters: usize, is_split: bool) -> Caption {
    let key = match servers {
        [] => Key::SituationAllStopped,
        _ if is_split => Key::OutcomeNoMajoritySide,
        _ => Key::OutcomeNoMajority,
    };
    Caption {
        text: t.fill(key, &[("side", &side_name(servers)), ("n", &servers.len()), ("all", &voters)]),
        why: t.fill(Key::OutcomeNoMajorityWhy, &[("need", &(voters / 2 + 1))]),
    }
}

/// What is said of an outcome while the run rests after it. `None` if the situation shows it anyway.
pub fn reminder(t: &Texts, outcome: &OutcomeKind) -> Option<String> {
    Some(match outcome {
        OutcomeKind::Committed { write, .. } => t.fill(Key::ReminderCommitted, &[("write", &name(t, write))]),
        OutcomeKind::Discarded { write, is_lost: true, .. } => t.fill(Key::ReminderLost, &[("write", &name(t, write))]),
        OutcomeKind::Discarded { write, .. } => t.fill(Key::ReminderDiscarded, &[("write", &name(t, write))]),
        OutcomeKind::Survived { write, .. } => t.fill(Key::ReminderSurvived, &[("write", &name(t, write))]),
        OutcomeKind::NotCarriedOut { client, request, .. } => {
            t.fill(Key::ReminderNotCarriedOut, &[("c", client), ("line", &responses::short_request(t, request))])
        }
        OutcomeKind::WatchFired { client, path, .. } => {
            t.fill(Key::ReminderWatch, &[("c", client), ("path", &short_path(path))])
        }
        OutcomeKind::SessionExpired { client, .. } => t.fill(Key::ReminderSession, &[("c", &(*client)?)]),
        OutcomeKind::Waits { .. }
        | OutcomeKind::Answered { .. }
        | OutcomeKind::Elected { .. }
        | OutcomeKind::GaveUp { .. }
        | OutcomeKind::NoMajority { .. }
        | OutcomeKind::CaughtUp { .. } => return None,
    })
}

/// `A's write /x=20`, at the beginning of a sentence.
pub fn name(t: &Texts, write: &Write) -> String {
    let content = content(t, &write.transaction);
    match write.client {
        Some(client) => t.fill(Key::OutcomeWriteOf, &[("c", &client), ("write", &content)]),
        None => t.fill(Key::OutcomeWrite, &[("write", &content)]),
    }
}

/// `/x=20`. The znode of a lock has a long random name, which is shortened.
pub(super) fn content(t: &Texts, transaction: &Transaction) -> String {
    let words = messages::transaction(t, transaction);
    match transaction.path() {
        Some(path) => words.replacen(path, &short_path(path), 1),
        None => words,
    }
}

/// `4+5`.
pub fn side_name(servers: &[ServerId]) -> String {
    servers.iter().map(ServerId::to_string).collect::<Vec<_>>().join("+")
}

/// A sentence about one side of a partition.
pub(super) fn on_side(t: &Texts, servers: &[ServerId], sentence: &str) -> String {
    t.fill(Key::OutcomeOnSide, &[("side", &side_name(servers)), ("sentence", &sentence)])
}
