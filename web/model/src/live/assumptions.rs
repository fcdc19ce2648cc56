//! Words what a simulation of real servers has measured and what it assumes.

use crate::texts::Texts;
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{Deployment, Location};
use zebu_core::sim::origin::Assumption;

/// One or two sentences.
pub fn describe(t: &Texts, assumption: &Assumption, deployment: &Deployment) -> String {
    let nothing = String::new();
    let (key, about) = match assumption {
        Assumption::Majority => ("assumed.majority", nothing),
        Assumption::WrongQuorum => ("assumed.wrong-quorum", nothing),
        Assumption::OtherTimeouts => ("assumed.other-timeouts", nothing),
        Assumption::AllTimeouts => ("assumed.all-timeouts", nothing),
        Assumption::ConnectTimeout => ("assumed.connect-timeout", deployment.timeouts.connect_ms.to_string()),
        Assumption::Election => ("assumed.election", nothing),
        Assumption::Looking(ids) => ("assumed.looking", t.servers(ids)),
        Assumption::Copied(ids) => ("assumed.copied", t.servers(ids)),
        Assumption::Missing(ids) => ("assumed.missing", t.servers(ids)),
        Assumption::Down(ids) => ("assumed.down", t.servers(ids)),
        Assumption::Paused(ids) => ("assumed.paused", t.servers(ids)),
        Assumption::Cut(links) => ("assumed.cut", pairs(t, links, "→")),
        Assumption::AllRoundTrips => ("assumed.all-round-trips", t.duration(deployment.local_round_trip_us.into())),
        Assumption::RoundTrips(links) => ("assumed.round-trips", pairs(t, links, "–")),
        Assumption::SyncTimes(ids) => ("assumed.sync-times", t.servers(ids)),
        Assumption::Filter => ("assumed.filter", nothing),
        Assumption::OlderLogs => ("assumed.older-logs", nothing),
        Assumption::Load => ("assumed.load", deployment.sites.iter().map(|site| site.clients).sum::<u32>().to_string()),
        Assumption::OneSite => ("assumed.one-site", nothing),
        Assumption::Machines => ("assumed.machines", nothing),
    };

    let sync = t.duration(deployment.sync_us.into());
    let session = t.duration(u64::from(deployment.granted_session_ms()) * 1000);
    t.fill(
        key,
        &[("about", &about), ("sync", &sync), ("session", &session), ("rate", &deployment.load.writes_per_second)],
    )
}

/// A sentence about the measured round trips and one about the syncs, as far as there are any.
pub fn measured(t: &Texts, assumptions: &[Assumption], deployment: &Deployment) -> Vec<String> {
    let is_assumed =
        |pair| assumptions.iter().any(|assumed| matches!(assumed, Assumption::RoundTrips(all) if all.contains(&pair)));
    let entry =
        |of: String, us: u32| t.fill("measured.entry", &[("of", &of.trim_end()), ("time", &t.duration(us.into()))]);

    let trips = deployment.round_trips.iter().filter_map(|trip| match trip.between {
        [Location::Server(a), Location::Server(b)] if !is_assumed((a, b)) => Some(entry(format!("{a}–{b}"), trip.us)),
        _ => None,
    });
    let syncs = deployment.servers.iter().filter_map(|server| Some(entry(t.servers(&[server.id]), server.sync_us?)));

    let lists: [(_, Vec<String>); 2] = [("measured.round-trips", trips.collect()), ("measured.syncs", syncs.collect())];
    let known = lists.iter().filter(|(_, list)| !list.is_empty());
    known.map(|(key, list)| t.fill(key, &[("list", &list.join(&t.t("list.comma")))])).collect()
}

fn pairs(t: &Texts, links: &[(ServerId, ServerId)], sign: &str) -> String {
    links.iter().map(|(from, to)| format!("{from}{sign}{to}")).collect::<Vec<_>>().join(&t.t("list.comma"))
}
