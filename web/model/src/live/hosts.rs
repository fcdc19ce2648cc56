//! Words for the table of clients by host, and for the large subtrees.

use crate::live::{incidents, wording};
use crate::texts::{Key, Texts, capital};
use zebu_core::id::ServerId;
use zebu_live::host_table::{Count, FoundSession, HostRow, HostTable, LastRefusal, Occupancy, Part, Trouble};
use zebu_live::hosts::{Reason, SessionState};
use zebu_live::subtrees::Size;
use zebu_live::unknown::Unknown;

/// Names the first host of a table of those that are being refused.
pub fn alert(t: &Texts, table: &HostTable) -> Option<String> {
    let row = table.rows.first()?;
    let why = t.t(reason_key(row.refusal.as_ref()?.reason));
    let key = if table.more == 0 { Key::HostsAlert } else { Key::HostsAlertMore };
    Some(t.fill(key, &[("host", &row.address), ("n", &table.more), ("why", &why)]))
}

pub fn name(t: &Texts, row: &HostRow) -> String {
    if row.address.is_empty() { t.t(Key::LiveClientNoAddress) } else { row.address.clone() }
}

/// How much its row stands out.
pub fn tone(row: &HostRow) -> &'static str {
    match row.trouble {
        Some(Trouble::Refused | Trouble::AtLimit) => "bad",
        Some(Trouble::NearLimit | Trouble::WasRefused) => "warning",
        None => "plain",
    }
}

pub fn occupancy(t: &Texts, Occupancy { server, connections, limit }: Occupancy) -> String {
    t.fill(Key::HostsLimit, &[("n", &connections), ("limit", &limit), ("id", &server)])
}

/// The shortest and the longest timeout.
pub fn timeouts(t: &Texts, (shortest, longest): (u64, u64)) -> String {
    let seconds = |ms: u64| format!("{:.1}", ms as f64 / 1000.0).replace(".0", "");
    let mut range = seconds(shortest);
    if seconds(longest) != range {
        range = format!("{range}–{}", seconds(longest));
    }
    t.fill(Key::TimeS, &[("n", &range)])
}

pub fn refusal(t: &Texts, refusal: &LastRefusal) -> String {
    let (time, why) = (incidents::age(t, refusal.age_ms.cast_signed()), t.t(reason_key(refusal.reason)));
    let key = if refusal.count == 1 { Key::HostsRefusedOnce } else { Key::HostsRefused };
    t.fill(key, &[("n", &refusal.count), ("time", &time), ("id", &refusal.server), ("why", &why)])
}

/// Similar reasons share their words. The remedy tells them apart.
fn reason_key(reason: Reason) -> Key {
    match reason {
        Reason::TooManyFromAddress => Key::RefusalHostLimit,
        Reason::TooManyConnections => Key::RefusalServerLimit,
        Reason::NoDescriptors => Key::RefusalDescriptors,
        Reason::NoMemory | Reason::NoReserve => Key::RefusalShort,
        Reason::Throttled | Reason::TooManyHandshakes => Key::RefusalThrottled,
        Reason::TlsFailed | Reason::UnexpectedTls => Key::RefusalTls,
        Reason::NoSessionInTime => Key::RefusalNoSession,
        Reason::NotServing | Reason::ReadOnly => Key::RefusalNoQuorum,
        Reason::LeaderDoesNotServe => Key::RefusalLeader,
        Reason::AheadOfServer | Reason::AheadOfEnsemble => Key::RefusalAhead,
        Reason::WrongPassword => Key::RefusalPassword,
        Reason::SessionEnded | Reason::SessionMoved => Key::RefusalSessionGone,
        Reason::Silent => Key::RefusalSilent,
        Reason::SlowReader => Key::RefusalSlowReader,
        Reason::TooMuchMemory | Reason::TooManyLargeRequests => Key::RefusalMemory,
        Reason::TooManyWatches => Key::RefusalWatches,
        Reason::RequestTooLarge => Key::RefusalTooLarge,
        Reason::InvalidRequest | Reason::UnsupportedOperation => Key::RefusalInvalid,
        Reason::LoginRequired | Reason::LoginFailed | Reason::SaslFailed | Reason::TooManyIdentities => {
            Key::RefusalLogin
        }
        Reason::WrongEnsemble => Key::RefusalEnsemble,
        Reason::Other => Key::RefusalOther,
    }
}

/// What to do about a refusal. `None` for a reason of a later release, for which only the server has words.
pub fn remedy(t: &Texts, reason: Reason) -> Option<String> {
    let key = match reason {
        Reason::NoDescriptors => Key::RemedyNoDescriptors,
        Reason::NoMemory => Key::RemedyNoMemory,
        Reason::TooManyConnections => Key::RemedyTooManyConnections,
        Reason::TooManyFromAddress => Key::RemedyTooManyFromAddress,
        Reason::Throttled => Key::RemedyThrottled,
        Reason::TooManyHandshakes => Key::RemedyTooManyHandshakes,
        Reason::TlsFailed => Key::RemedyTlsFailed,
        Reason::UnexpectedTls => Key::RemedyUnexpectedTls,
        Reason::NoSessionInTime => Key::RemedyNoSessionInTime,
        Reason::NotServing => Key::RemedyNotServing,
        Reason::ReadOnly => Key::RemedyReadOnly,
        Reason::LeaderDoesNotServe => Key::RemedyLeaderDoesNotServe,
        Reason::AheadOfServer => Key::RemedyAheadOfServer,
        Reason::AheadOfEnsemble => Key::RemedyAheadOfEnsemble,
        Reason::WrongPassword => Key::RemedyWrongPassword,
        Reason::SessionEnded => Key::RemedySessionEnded,
        Reason::SessionMoved => Key::RemedySessionMoved,
        Reason::Silent => Key::RemedySilent,
        Reason::SlowReader => Key::RemedySlowReader,
        Reason::TooMuchMemory => Key::RemedyTooMuchMemory,
        Reason::TooManyWatches => Key::RemedyTooManyWatches,
        Reason::NoReserve => Key::RemedyNoReserve,
        Reason::TooManyLargeRequests => Key::RemedyTooManyLargeRequests,
        Reason::RequestTooLarge => Key::RemedyRequestTooLarge,
        Reason::InvalidRequest => Key::RemedyInvalidRequest,
        Reason::UnsupportedOperation => Key::RemedyUnsupportedOperation,
        Reason::LoginRequired => Key::RemedyLoginRequired,
        Reason::LoginFailed => Key::RemedyLoginFailed,
        Reason::SaslFailed => Key::RemedySaslFailed,
        Reason::TooManyIdentities => Key::RemedyTooManyIdentities,
        Reason::WrongEnsemble => Key::RemedyWrongEnsemble,
        Reason::Other => return None,
    };
    Some(t.t(key))
}

/// One sentence for each thing that some servers don't tell.
pub fn gaps(t: &Texts, table: &HostTable) -> Vec<String> {
    let mut sentences = Vec::new();
    for (gap, servers) in table.gaps_by_reason() {
        let what = t.t(match gap.part {
            Part::Clients => Key::HostsPartClients,
            Part::Limit => Key::HostsPartLimit,
            Part::Watches => Key::HostsWatches,
            Part::OtherWatches => Key::HostsPartOtherWatches,
            Part::Ephemerals => Key::HostsEphemerals,
            Part::History => Key::HostsPartHistory,
        });
        let why = match &gap.why {
            Unknown::NeedsZebu => t.t(Key::HostsNeedsZebu),
            Unknown::NotServing => t.t(Key::HostsDown),
            other => wording::unknown(t, other),
        };
        sentences.push(capital(
            &t.fill(Key::HostsGap, &[("what", &what), ("servers", &t.servers(&servers)), ("why", &why)]),
        ));
    }
    sentences
}

/// The facts that are known, each with the key of its name.
pub fn session(t: &Texts, session: &FoundSession) -> Vec<(Key, String)> {
    let mut state = t.t(match session.state {
        SessionState::Alive if session.is_connected => Key::HostsStateConnected,
        SessionState::Alive => Key::HostsStateDisconnected,
        SessionState::Closed => Key::HostsStateClosed,
        SessionState::Expired => Key::HostsStateExpired,
        SessionState::Ended => Key::HostsStateEnded,
    });
    if let Some(ms) = session.ended_ms {
        state = t.fill(Key::HostsStateAgo, &[("state", &state), ("time", &incidents::age(t, ms.cast_signed()))]);
    }
    let place = |(address, id): &(String, ServerId)| t.fill(Key::HostsPlace, &[("address", address), ("id", id)]);

    let mut facts = vec![
        (Key::HostsSession, Some(format!("{} · {state}", session.id))),
        (Key::HostsHost, session.connection.as_ref().map(place)),
        (Key::HostsTimeout, session.timeout_ms.map(|ms| timeouts(t, (ms, ms)))),
        (Key::HostsAge, session.age_ms.map(|ms| incidents::age(t, ms.cast_signed()))),
    ];
    // No server remembers what an ended session had.
    if session.state == SessionState::Alive {
        facts.push((Key::HostsWatches, Some(session.watches.to_string())));
        facts.push((Key::HostsEphemerals, Some(session.ephemerals.to_string())));
    }
    facts.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
}

/// The figures of a subtree. Without `is_complete`, they are lower bounds.
pub fn size(t: &Texts, size: Size, is_complete: bool) -> Vec<String> {
    let count = |known: u64| Count { known, is_partial: !is_complete };
    let mut words = vec![t.fill(Key::LiveFigureZnodes, &[("n", &count(size.znodes))])];
    if size.new_znodes > 0 {
        words.push(t.fill(Key::AppsSubtreesNew, &[("n", &count(size.new_znodes))]));
    }

    match size.bytes {
        0..1024 => {}
        1024..0x10_0000 => words.push(format!("{} KiB", size.bytes >> 10)),
        _ => words.push(format!("{:.1} MiB", size.bytes as f64 / f64::from(1 << 20))),
    }
    words
}
