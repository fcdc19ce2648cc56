//! What is known about each real server. A view of the world can only say "down" for a server that nobody has seen.

use std::borrow::Cow;
use zebu_core::id::ServerId;
use zebu_core::sim::view::WorldView;
use zebu_core::stream::{Mirror, Presence};

/// How much is known about a server. A simulation has no mirror, and knows everything.
pub fn presence(mirror: Option<&Mirror>, id: ServerId) -> Presence {
    mirror.map_or(Presence::Streamed, |mirror| mirror.presence(id))
}

/// Whether nothing is known about a server's present state.
pub fn is_unknown(mirror: Option<&Mirror>, id: ServerId) -> bool {
    matches!(presence(mirror, id), Presence::Unknown(_))
}

/// Whether the log, the votes and the timers of a server are known, or were when it went down.
pub fn has_details(mirror: Option<&Mirror>, id: ServerId) -> bool {
    match presence(mirror, id) {
        Presence::Streamed => true,
        Presence::Down => mirror.and_then(|mirror| mirror.server(id)).is_some_and(|server| server.summary.is_some()),
        Presence::Sampled | Presence::Unknown(_) => false,
    }
}

/// Whether the zxids in its view were observed.
pub fn has_zxids(mirror: Option<&Mirror>, id: ServerId) -> bool {
    let has_sample = mirror.and_then(|mirror| mirror.server(id)?.sample()).is_some();
    has_details(mirror, id) || (has_sample && presence(mirror, id) == Presence::Sampled)
}

/// The view with only the servers that have details.
pub fn detailed<'a>(mirror: Option<&Mirror>, view: &'a WorldView) -> Cow<'a, WorldView> {
    let mut view = Cow::Borrowed(view);
    if !without_details(mirror).is_empty() {
        view.to_mut().servers.retain(|server| has_details(mirror, server.id));
    }
    view
}

/// The servers that [`detailed`] leaves out.
pub fn without_details(mirror: Option<&Mirror>) -> Vec<ServerId> {
    ids(mirror).filter(|id| !has_details(mirror, *id)).collect()
}

/// The servers about which nothing is known.
pub fn unknown(mirror: Option<&Mirror>) -> Vec<ServerId> {
    ids(mirror).filter(|id| is_unknown(mirror, *id)).collect()
}

fn ids(mirror: Option<&Mirror>) -> impl Iterator<Item = ServerId> {
    mirror.into_iter().flat_map(|mirror| &mirror.servers).map(|server| server.id)
}

/// The host of a member, as the configuration names it.
pub fn host(mirror: &Mirror, id: ServerId) -> Option<String> {
    Some(mirror.ensemble()?.member(id)?.address.rsplitn(3, ':').nth(2)?.into())
}

/// The number of all znodes of a server.
pub fn znode_count(mirror: &Mirror, id: ServerId) -> Option<u64> {
    let server = mirror.server(id)?;
    match mirror.presence(id) {
        Presence::Streamed => Some(server.summary.as_ref()?.1.znodes as u64),
        Presence::Sampled => Some(server.sample()?.znodes),
        Presence::Down | Presence::Unknown(_) => None,
    }
}

/// Whether any server has had an event stream. Otherwise only their states are known.
pub fn has_stream(mirror: &Mirror) -> bool {
    mirror.servers.iter().any(|server| server.summary.is_some())
}
