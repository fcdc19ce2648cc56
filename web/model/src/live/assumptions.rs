//! Words what a simulation of real servers has measured and what it assumes.

use crate::texts::{Key, Texts};
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{Deployment, Location};
use zebu_core::sim::origin::Assumption;

pub fn describe(t: &Texts, assumption: &Assumption, deployment: &Deployment) -> String {
    let nothing = String::new();
    let (key, about) = match assumption {
        Assumption::Majority => (Key::AssumedMajority, nothing),
        Assumption::WrongQuorum => (Key::AssumedWrongQuorum, nothing),
        Assumption::OtherTimeouts => (Key::AssumedOtherTimeouts, nothing),
        Assumption::AllTimeouts => (Key::AssumedAllTimeouts, nothing),
        Assumption::ConnectTimeout => (Key::AssumedConnectTimeout, deployment.timeouts.connect_ms.to_string()),
        Assumption::Election => (Key::AssumedElection, nothing),
        Assumption::Looking(ids) => (Key::AssumedLooking, t.servers(ids)),
        Assumption::Copied(ids) => (Key::AssumedCopied, t.servers(ids)),
        Assumption::Missing(ids) => (Key::AssumedMissing, t.servers(ids)),
        Assumption::Down(ids) => (Key::AssumedDown, t.servers(ids)),
        Assumption::Paused(ids) => (Key::AssumedPaused, t.servers(ids)),
        Assumption::Cut(links) => (Key::AssumedCut, pairs(t, links, "→")),
        Assumption::AllRoundTrips => (Key::AssumedAllRoundTrips, t.duration(deployment.local_round_trip_us.into())),
        Assumption::RoundTrips(links) => (Key::AssumedRoundTrips, pairs(t, links, "–")),
        Assumption::SyncTimes(ids) => (Key::AssumedSyncTimes, t.servers(ids)),
        Assumption::Filter => (Key::AssumedFilter, nothing),
        Assumption::OlderLogs => (Key::AssumedOlderLogs, nothing),
        Assumption::Load => {
            (Key::AssumedLoad, deployment.sites.iter().map(|site| site.clients).sum::<u32>().to_string())
        }
        Assumption::OneSite => (Key::AssumedOneSite, nothing),
        Assumption::Machines => (Key::AssumedMachines, nothing),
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
        |of: String, us: u32| t.fill(Key::MeasuredEntry, &[("of", &of.trim_end()), ("time", &t.duration(us.into()))]);

    let trips = deployment.round_trips.iter().filter_map(|trip| match trip.between {
        [Location::Server(a), Location::Server(b)] if !is_assumed((a, b)) => Some(entry(format!("{a}–{b}"), trip.us)),
        _ => None,
    });
    let syncs = deployment.servers.iter().filter_map(|server| Some(entry(t.servers(&[server.id]), server.sync_us?)));

    let lists: [(_, Vec<String>); 2] =
        [(Key::MeasuredRoundTrips, trips.collect()), (Key::MeasuredSyncs, syncs.collect())];
    let known = lists.iter().filter(|(_, list)| !list.is_empty());
    known.map(|(key, list)| t.fill(*key, &[("list", &list.join(&t.t(Key::ListComma)))])).collect()
}

fn pairs(t: &Texts, links: &[(ServerId, ServerId)], sign: &str) -> String {
    links.iter().map(|(from, to)| format!("{from}{sign}{to}")).collect::<Vec<_>>().join(&t.t(Key::ListComma))
}
