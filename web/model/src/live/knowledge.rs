//! What is known about each real server. A view of the world can only say "down" for a server that nobody has seen.

use std::borrow::Cow;
use zebu_core::id::ServerId;
use zebu_core::sim::view::{DisplayState, WorldView};
use zebu_core::stream::{Mirror, Presence, Unread};
use zebu_core::wire::notification::ServerState;
use zebu_live::stopping::{Health, Verdict};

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

/// Whether the ensemble keeps its quorum without a server.
pub fn can_stop(mirror: &Mirror, view: &WorldView, id: ServerId) -> Verdict {
    Verdict::of(id, mirror.ensemble().as_ref(), &|other| health(mirror, view, other))
}

fn health(mirror: &Mirror, view: &WorldView, id: ServerId) -> Health {
    let leader = mirror.known_leader().map(|(leader, _)| leader);
    // A leader with a stream says which servers it has, even those that the lab can't read.
    let learners = mirror.leader().filter(|(server, _)| Some(server.id) == leader).map(|(_, status)| &status.learners);
    let is_learner = learners.map(|learners| learners.contains(&id));

    let shown = view.servers.iter().find(|server| server.id == id);
    let serves = shown.is_some_and(|server| server.serving && !server.paused && server.state != DisplayState::Looking);
    let sample = mirror.server(id).and_then(|server| server.sample());
    let is_behind = sample.is_some_and(|sample| sample.is_behind || sample.state == ServerState::Looking);
    let is_cut_off =
        mirror.cut.iter().any(|(from, to)| [(Some(*from), *to), (Some(*to), *from)].contains(&(leader, id)));

    match mirror.presence(id) {
        Presence::Unknown(Unread::NoAnswer) if is_learner != Some(false) => Health::Unknown,
        Presence::Unknown(_) if Some(id) == leader => Health::Leads,
        Presence::Unknown(_) => is_learner.map_or(Health::Unknown, |is| if is { Health::Follows } else { Health::Out }),
        Presence::Streamed | Presence::Sampled if serves && Some(id) == leader => Health::Leads,
        Presence::Streamed | Presence::Sampled if serves && !is_behind && !is_cut_off && is_learner != Some(false) => {
            if shown.is_some_and(|server| server.state == DisplayState::Leading) {
                Health::Out
            } else {
                Health::Follows
            }
        }
        Presence::Streamed | Presence::Sampled | Presence::Down => Health::Out,
    }
}
