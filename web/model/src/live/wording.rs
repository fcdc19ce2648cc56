//! Words for what is known about real servers and their clients, and for what is not.

use crate::live::knowledge;
use crate::texts::{Texts, capital};
use zebu_core::id::ServerId;
use zebu_core::stream::{Mirror, Presence, Unread};
use zebu_live::applications::Client;
use zebu_live::stopping::Verdict;
use zebu_live::unknown::Unknown;

/// The line of figures above the picture. It has only what was observed.
pub fn figures(t: &Texts, mirror: &Mirror, has_controls: bool) -> String {
    let unknown = knowledge::unknown(Some(mirror));
    let Some((leader, _)) = mirror.known_leader() else {
        return if unknown.is_empty() {
            t.t("live.leaderless")
        } else {
            t.fill("live.leader.unknown", &[("servers", &t.servers(&unknown))])
        };
    };

    let serving = mirror.servers.iter().filter(|server| mirror.presence(server.id) == Presence::Streamed);
    let serving = serving
        .filter_map(|server| Some((server, &server.summary.as_ref().filter(|(_, summary)| summary.status.serving)?.1)));
    let streamed = serving.max_by_key(|(server, summary)| (summary.status.epoch, server.id == leader));
    let traffic = streamed.filter(|(server, _)| server.has_traffic()).map(|(server, _)| &server.traffic);
    if has_controls && traffic.is_none_or(|traffic| traffic.commit_us.is_none()) {
        return t.t("live.hint");
    }

    let sample = mirror.server(leader).and_then(|server| server.sample());
    let sessions =
        streamed.map(|(_, summary)| summary.status.sessions as u64).or(sample.and_then(|sample| sample.sessions));
    let znodes = knowledge::znode_count(mirror, streamed.map_or(leader, |(server, _)| server.id));
    let figures = [
        ("live.figure.writes", traffic.map(|traffic| traffic.commits.to_string())),
        ("live.figure.commit", traffic.and_then(|traffic| traffic.commit_us).map(|us| t.duration(us))),
        ("live.figure.sync", traffic.and_then(|traffic| traffic.sync_us).map(|us| t.duration(us))),
        ("live.figure.sessions", sessions.map(|sessions| sessions.to_string())),
        ("live.figure.znodes", znodes.map(|znodes| znodes.to_string())),
    ];
    let known = figures.into_iter().filter_map(|(key, value)| Some(t.fill(key, &[("n", &value?)])));
    known.collect::<Vec<_>>().join(" · ")
}

/// Why a server is unknown, in a few words. `KEY.help` says what to do.
pub fn unread_key(why: Unread) -> &'static str {
    match why {
        Unread::NotReached => "live.unread.not-reached",
        Unread::NoAnswer => "live.unread.no-answer",
        Unread::Disabled => "live.unread.disabled",
        Unread::NotRecorded => "live.unread.not-recorded",
    }
}

/// What the other servers say about one that the lab can't read.
pub fn hearsay(t: &Texts, mirror: &Mirror, id: ServerId) -> Option<String> {
    let leader = mirror.known_leader().map(|(leader, _)| leader);
    match (mirror.witness(id), mirror.leader()) {
        (Some(witness), _) => {
            Some(t.fill(if Some(id) == leader { "live.says.leads" } else { "live.says.follows" }, &[("id", &witness)]))
        }
        (None, Some((server, status))) if !status.learners.contains(&id) => {
            Some(t.fill("live.says.lost", &[("id", &server.id)]))
        }
        (None, _) => None,
    }
}

/// The reason for the answer to "Can I stop this server now?".
pub fn verdict(t: &Texts, verdict: &Verdict) -> String {
    let (key, servers) = match verdict {
        Verdict::Observer => ("stop.observer", &[][..]),
        Verdict::QuorumRemains(ids) => ("stop.remains", &ids[..]),
        Verdict::Election(ids) => ("stop.election", &ids[..]),
        Verdict::Indispensable => ("stop.indispensable", &[][..]),
        Verdict::TooFew(ids) => ("stop.too-few", &ids[..]),
        Verdict::Unread(ids) => ("stop.unread", &ids[..]),
        Verdict::NoMembers => ("stop.no-members", &[][..]),
    };
    t.fill(key, &[("servers", &t.servers(servers))])
}

/// Why something can't be known, and how to change that.
pub fn unknown(t: &Texts, why: &Unknown) -> String {
    match why {
        Unknown::NoAddress => t.t("unknown.no-address"),
        Unknown::NotServing => t.t("unknown.not-serving"),
        Unknown::Failed(why) if why.is_empty() => t.t("live.lost"),
        Unknown::Failed(why) => t.fill("unknown.failed", &[("why", why)]),
        Unknown::Disabled(word) => t.fill("unknown.disabled", &[("word", word)]),
        Unknown::Denied => t.t("unknown.denied"),
        Unknown::NeedsZebu => t.t("unknown.needs-zebu"),
        Unknown::Filtered(option) => t.fill("unknown.filtered", &[("option", option)]),
    }
}

/// One sentence for each reason why the entries of some servers are missing. `partly` is the key of the text for
/// servers that can tell only a part.
pub fn gaps(t: &Texts, gaps: &[(ServerId, Unknown)], partly: &str) -> Vec<String> {
    let firsts = gaps.iter().enumerate().filter(|(at, (_, why))| gaps[..*at].iter().all(|(_, other)| other != why));
    let sentence = |(_, (_, why)): (usize, &(ServerId, Unknown))| {
        let ids: Vec<ServerId> = gaps.iter().filter(|(_, other)| other == why).map(|(id, _)| *id).collect();
        let key = if *why == Unknown::NeedsZebu { partly } else { "unknown.gap" };
        capital(&t.fill(key, &[("servers", &t.servers(&ids)), ("why", &unknown(t, why))]))
    };
    firsts.map(sentence).collect()
}

/// The name of a client, and more about it.
pub fn client(t: &Texts, client: &Client) -> (String, String) {
    match &client.connection {
        Some(connection) => {
            let key = if connection.is_open { "live.client.at" } else { "live.client.was-at" };
            (connection.address.clone(), t.fill(key, &[("session", &client.session), ("id", &connection.server)]))
        }
        None => (client.session.to_string(), t.t("live.client.no-address")),
    }
}
