//! `dump`: sessions, their ephemeral znodes, and connections.

use super::push::push;
use crate::context::ServerContext;
use crate::monitoring::introspection::background::{ListBudget, ListTooLong};
use crate::monitoring::introspection::connections::{ConnectionDetails, by_expiry};
use crate::monitoring::introspection::sessions::{Expiries, Global, Sessions};
use crate::support::printable::printable;
use std::collections::BTreeMap;
use std::sync::Arc;
use zebu_protocol::id::{ClientConnId, SessionId};

/// The response to `dump`.
pub fn text(context: &ServerContext, sessions: &Sessions, asking: ClientConnId) -> Result<String, ListTooLong> {
    let mut budget = ListBudget::of(context);
    let ephemerals = context.ephemerals(&mut budget)?;

    let mut out = String::with_capacity(budget.text_capacity());
    push_sessions(&mut out, sessions);
    push_ephemerals(&mut out, &ephemerals);
    push_connections(&mut out, &context.connections(Some(asking)));
    Ok(out)
}

fn push_sessions(out: &mut String, sessions: &Sessions) {
    out.push_str("SessionTracker dump:\n");
    if let Some(local) = &sessions.local {
        out.push_str("Local ");
        push_expiries(out, local);
    }
    match &sessions.global {
        Global::Tracked(buckets) => {
            if sessions.local.is_some() {
                out.push_str("Global ");
            }
            push_expiries(out, buckets);
        }
        Global::Known(known) => {
            push(out, format_args!("Global Sessions({}):\n", known.len()));
            for (session, timeout) in known {
                push(out, format_args!("{session}\t{timeout}ms\n"));
            }
        }
    }
}

fn push_expiries(out: &mut String, buckets: &Expiries) {
    let count: usize = buckets.values().map(Vec::len).sum();
    push(out, format_args!("Session Sets ({})/({count}):\n", buckets.len()));
    for (at, sessions) in buckets {
        push(out, format_args!("{} expire at {}:\n", sessions.len(), date(*at)));
        for session in sessions {
            push(out, format_args!("\t{session}\n"));
        }
    }
}

fn push_ephemerals(out: &mut String, ephemerals: &BTreeMap<SessionId, Vec<Arc<str>>>) {
    push(out, format_args!("ephemeral nodes dump:\nSessions with Ephemerals ({}):\n", ephemerals.len()));
    for (session, paths) in ephemerals {
        push(out, format_args!("{session}:\n"));
        for path in paths {
            push(out, format_args!("\t{}\n", printable(path)));
        }
    }
}

fn push_connections(out: &mut String, connections: &[ConnectionDetails]) {
    let groups = by_expiry(connections);
    push(out, format_args!("Connections dump:\nConnections Sets ({})/({}):\n", groups.len(), connections.len()));
    for (at, connections) in groups {
        push(out, format_args!("{} expire at {}:\n", connections.len(), date(at)));
        for conn in connections {
            let session = conn.session.unwrap_or(SessionId(0));
            push(out, format_args!("\tip: /{} sessionId: {session}\n", conn.remote));
        }
    }
}

/// Formats a time like Java's `Date`, in UTC. `at` is in milliseconds since 1970.
fn date(at: i64) -> String {
    let at = jiff::Timestamp::from_millisecond(at).unwrap_or(jiff::Timestamp::MAX);
    at.strftime("%a %b %d %H:%M:%S UTC %Y").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::conn_stats::ConnStats;
    use std::net::SocketAddr;

    const SESSION: SessionId = SessionId(0x0100_003c_c7b3_00c0);

    fn connection(port: u16, session: Option<SessionId>, expires: i64) -> ConnectionDetails {
        ConnectionDetails {
            secure: false,
            remote: SocketAddr::from(([127, 0, 0, 1], port)),
            interest: 1,
            queued: 0,
            session,
            established: 0,
            stats: ConnStats::default().snapshot(),
            expires,
        }
    }

    #[test]
    fn the_format_is_apaches() {
        let mut out = String::new();
        let at = 1_795_416_318_000;
        push_sessions(
            &mut out,
            &Sessions { local: None, global: Global::Tracked(BTreeMap::from([(at, vec![SESSION])])) },
        );
        push_ephemerals(&mut out, &BTreeMap::from([(SESSION, vec!["/f4v/e".into()])]));
        push_connections(&mut out, &[connection(50748, None, at - 7000), connection(50684, Some(SESSION), at + 3500)]);
        let expected = "SessionTracker dump:\nSession Sets (1)/(1):\n1 expire at Mon Nov 23 06:45:18 UTC 2026:\n\
                        \t0x100003cc7b300c0\nephemeral nodes dump:\nSessions with Ephemerals (1):\n\
                        0x100003cc7b300c0:\n\t/f4v/e\nConnections dump:\nConnections Sets (2)/(2):\n\
                        1 expire at Mon Nov 23 06:45:12 UTC 2026:\n\tip: /127.0.0.1:50748 sessionId: 0x0\n\
                        1 expire at Mon Nov 23 06:45:22 UTC 2026:\n\tip: /127.0.0.1:50684 sessionId: 0x100003cc7b300c0\n";
        assert_eq!(out, expected);
        let mut out = String::new();
        let known = Global::Known(BTreeMap::from([(SESSION, 4000)]));
        push_sessions(&mut out, &Sessions { local: None, global: known });
        assert_eq!(out, "SessionTracker dump:\nGlobal Sessions(1):\n0x100003cc7b300c0\t4000ms\n");
        let local = || Some(BTreeMap::from([(at, vec![SESSION])]));
        let local_sets = "SessionTracker dump:\nLocal Session Sets (1)/(1):\n\
                          1 expire at Mon Nov 23 06:45:18 UTC 2026:\n\t0x100003cc7b300c0\n";
        for (global, rest) in [
            (Global::Known(BTreeMap::new()), "Global Sessions(0):\n"),
            (Global::Tracked(BTreeMap::new()), "Global Session Sets (0)/(0):\n"),
        ] {
            let mut out = String::new();
            push_sessions(&mut out, &Sessions { local: local(), global });
            assert_eq!(out, format!("{local_sets}{rest}"));
        }
    }
}
