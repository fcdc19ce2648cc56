//! Every reason to refuse or drop a client, with its remedy. `test_refused_clients.py` needs a case for each.

use super::recent::Recent;
use crate::net::refusals::Refusals;
use crate::support::clock::wall_millis;
use parking_lot::Mutex;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use zebu_live::hosts::{LATELY_MS, RefusedConnections};

pub use zebu_live::hosts::Reason;

/// How long a host's refusals are told after the last one, unless they are routine.
const KEPT_MS: u64 = 60 * 60 * 1000;

/// The log level of a reason. A reason that also occurs in a healthy ensemble, for example during a restart, is
/// *routine*, and has `Info`.
#[derive(Clone, Copy, Debug)]
enum Level {
    Info,
    Warn,
}

fn remedy(reason: Reason) -> (Level, &'static str) {
    use Level::{Info, Warn};
    match reason {
        Reason::NoDescriptors => (Warn, "Raise the limit of open files (ulimit -n, or LimitNOFILE in systemd)"),
        Reason::NoMemory => (Warn, "Look for a client that leaks connections, or give the server more memory"),
        Reason::TooManyConnections => (Warn, "Raise maxCnxns, or spread the clients over more servers"),
        Reason::TooManyFromAddress => {
            (Warn, "Check whether that client leaks connections. If many share the address, raise maxClientCnxns")
        }
        Reason::Throttled => (Warn, "It will try again. If this lasts, raise connection_throttle_tokens"),
        Reason::TooManyHandshakes => {
            (Warn, "It will try again. If this lasts, raise netty.server.outstandingHandshake.limit")
        }
        Reason::TlsFailed => (
            Warn,
            "Unless the client has only given up waiting, check its TLS settings and the certificates of both sides",
        ),
        Reason::UnexpectedTls => (Warn, "Connect it to secureClientPort, or set client.portUnification=true"),
        Reason::NoSessionInTime => {
            (Info, "Check that it is a ZooKeeper client, and that the disks of the ensemble complete writes")
        }
        Reason::NotServing => {
            (Info, "This is normal during an election. If it lasts, find the missing servers with `zebu status`")
        }
        Reason::ReadOnly => (
            Info,
            "Restore the quorum. Until then, a client must allow read-only mode, and a new session needs \
             localSessionsEnabled=true",
        ),
        Reason::LeaderDoesNotServe => (Info, "Give clients the addresses of all servers, or set leaderServes=yes"),
        Reason::AheadOfServer => {
            (Info, "It will try another server. If this lasts, check this server's LAG with `zebu status`")
        }
        Reason::AheadOfEnsemble => (
            Warn,
            "The data was lost or replaced, or the client knows another ensemble. Restore the data, or restart \
             the client",
        ),
        Reason::WrongPassword => (Warn, "If the session is its own, compare sessionSecretFile on all servers"),
        Reason::SessionEnded => {
            (Info, "It needs a new session. If this is frequent, look for its pauses, or raise its session timeout")
        }
        Reason::SessionMoved => {
            (Info, "This is normal after a reconnect. If it repeats, check whether two programs share the session")
        }
        Reason::Silent => (Info, "Look for pauses of the client or of its network, or raise its session timeout"),
        Reason::SlowReader => (Warn, "Look for pauses of the client, or let it ask for less at once"),
        Reason::TooMuchMemory => (Warn, "Let it ask for less at once, or raise clientMemoryLimitInKb"),
        Reason::TooManyWatches => (Warn, "Give the server more memory, or let the client set fewer watches"),
        Reason::NoReserve => (Warn, "It will try again. Make room, and check whether it leaks ephemeral znodes"),
        Reason::TooManyLargeRequests => (Warn, "Send fewer large requests at once, or raise largeRequestMaxBytes"),
        Reason::RequestTooLarge => (
            Warn,
            "If it is a ZooKeeper client, send less in one request, or raise jute.maxbuffer on all servers and \
             clients",
        ),
        Reason::InvalidRequest => (Warn, "Check that it is a ZooKeeper client, and that no proxy adds a header"),
        Reason::UnsupportedOperation => (Warn, "Turn off the feature of the client that uses this operation"),
        Reason::LoginRequired => {
            (Warn, "Give the client credentials, or change enforce.auth.schemes or sessionRequireClientSASLAuth")
        }
        Reason::LoginFailed => (Warn, "Check the client's scheme and credentials, and the authProvider keys"),
        Reason::SaslFailed => (
            Warn,
            "A keytab must be current, and readable for this server. For other problems, compare the client's JAAS \
             configuration with the section Server of this one",
        ),
        Reason::TooManyIdentities => (Warn, "Let the client add fewer or shorter credentials"),
        Reason::WrongEnsemble => (Warn, "Correct the client's connect string, or add the name to ensembleAuthName"),
        Reason::Other => (Warn, "Read the server's log"),
    }
}

/// Logs each reason at a limited rate, and counts it for each host. So a frequent reason hides no other.
#[derive(Debug, Default)]
pub struct RefusalLog {
    by_reason: Mutex<BTreeMap<Reason, Arc<Refusals>>>,
    /// An election refuses all hosts. That must not displace the few hosts in `serious`.
    routine: Mutex<Recent<(IpAddr, Reason), Tally>>,
    serious: Mutex<Recent<(IpAddr, Reason), Tally>>,
}

/// The refusals of one host for one reason.
#[derive(Clone, Copy, Debug, Default)]
struct Tally {
    count: u64,
    last_ms: i64,
}

impl Tally {
    fn is_outdated(&self, level: Level, now_ms: i64) -> bool {
        let kept_ms = match level {
            Level::Info => LATELY_MS,
            Level::Warn => KEPT_MS,
        };
        now_ms > self.last_ms.saturating_add_unsigned(kept_ms)
    }
}

impl RefusalLog {
    /// Logs that the connection from `remote` is closed. `what` has the facts of this case.
    pub fn add(&self, remote: SocketAddr, reason: Reason, what: impl fmt::Display) {
        self.count(remote.ip(), reason, wall_millis());

        let refusals = self.by_reason.lock().entry(reason).or_default().clone();
        let (level, remedy) = remedy(reason);
        let message = format_args!("client {remote}: closing connection: {what}. {remedy}");
        match level {
            Level::Info => refusals.note(message),
            Level::Warn => refusals.log(message),
        }
    }

    fn count(&self, host: IpAddr, reason: Reason, now_ms: i64) {
        let (level, _) = remedy(reason);
        let mut tallies = self.tallies(level).lock();
        let tally = tallies.change((host, reason));
        let earlier = if tally.is_outdated(level, now_ms) { 0 } else { tally.count };
        *tally = Tally { count: earlier + 1, last_ms: now_ms };
    }

    /// The recent refusals of all hosts. Those that are not routine come first, and then the latest.
    pub fn recent(&self, now_ms: i64) -> Vec<(IpAddr, RefusedConnections)> {
        let mut all = Vec::new();
        for level in [Level::Warn, Level::Info] {
            // Connections need this lock, so the tallies are only copied under it.
            let tallies = self.tallies(level).lock().clone();
            for (&(host, reason), tally) in tallies.iter().filter(|(_, tally)| !tally.is_outdated(level, now_ms)) {
                let Tally { count, last_ms } = *tally;
                let (_, remedy) = remedy(reason);
                let is_routine = matches!(level, Level::Info);
                all.push((host, RefusedConnections { reason, is_routine, count, last_ms, remedy: remedy.into() }));
            }
        }

        all.sort_by_key(|(_, refusal)| (refusal.is_routine, Reverse(refusal.last_ms)));
        all
    }

    fn tallies(&self, level: Level) -> &Mutex<Recent<(IpAddr, Reason), Tally>> {
        match level {
            Level::Info => &self.routine,
            Level::Warn => &self.serious,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: i64 = 1_000_000_000;

    #[test]
    fn an_election_hides_no_serious_refusal() {
        let (log, guilty) = (RefusalLog::default(), IpAddr::from([10, 0, 0, 1]));
        log.count(guilty, Reason::RequestTooLarge, NOW_MS);
        for number in 0..50_000_u32 {
            log.count(IpAddr::from(number.to_be_bytes()), Reason::NotServing, NOW_MS + 1);
        }
        log.count(guilty, Reason::NotServing, NOW_MS + 2);

        let recent = log.recent(NOW_MS + 3);
        let first: Vec<_> = recent.iter().take(2).map(|(host, refusal)| (*host, refusal.reason)).collect();
        assert_eq!(first, [(guilty, Reason::RequestTooLarge), (guilty, Reason::NotServing)]);
        assert!(recent.len() < 10_000 && recent[1..].iter().all(|(_, refusal)| refusal.is_routine));
    }

    #[test]
    fn routine_refusals_are_forgotten_first_and_then_count_anew() {
        let (log, host) = (RefusalLog::default(), IpAddr::from([10, 0, 0, 1]));
        let at = |minute: i64| NOW_MS + minute * 60_000;
        let counts = |minute| Vec::from_iter(log.recent(at(minute)).iter().map(|(_, refusal)| refusal.count));
        for reason in [Reason::LoginFailed, Reason::LoginFailed, Reason::SessionMoved] {
            log.count(host, reason, at(0));
        }
        assert_eq!([9, 11, 61].map(counts), [vec![2, 1], vec![2], vec![]]);

        log.count(host, Reason::LoginFailed, at(61));
        assert_eq!(counts(61), [1]);
    }
}
