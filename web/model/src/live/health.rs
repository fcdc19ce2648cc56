//! The headline about a real ensemble, and the card of each server.

use super::{incidents, knowledge, wording};
use crate::texts::states::state_key;
use crate::texts::{Key, Texts, capital};
use zebu_core::id::ServerId;
use zebu_core::sim::view::{DisplayState, ServerView, WorldView};
use zebu_core::stream::{Mirror, Presence};
use zebu_live::health::{
    Caveat, Concern, Health, ServerConcern, ServerHealth, State, StopVerdict, Unplaced, WriteState,
};

/// A disk that takes so many microseconds for a write stands out.
const SLOW_SYNC_US: u64 = 100_000;

/// How something is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HealthTone {
    Good,
    /// It works, but needs attention.
    Weak,
    Bad,
    Unknown,
}

impl HealthTone {
    /// Its name in style rules.
    pub fn name(self) -> &'static str {
        match self {
            HealthTone::Good => "good",
            HealthTone::Weak => "weak",
            HealthTone::Bad => "bad",
            HealthTone::Unknown => "unknown",
        }
    }
}

/// Whether writes succeed now, how many more failures the ensemble survives, and which servers are at fault or short.
pub fn headline(t: &Texts, health: &Health) -> (HealthTone, String) {
    let (mut tone, mut text) = writes_and_spare(t, health);
    let mut causes = findings(t, &health.causes);
    causes.extend(unplaced_causes(t, &health.unplaced));

    let short: Vec<ServerId> =
        health.servers.iter().filter(|one| one.short_of.is_some() && !one.is_at_fault).map(|one| one.server).collect();
    if !short.is_empty() && !matches!(health.writes, WriteState::NoRoom(_)) {
        causes.push(t.fill(Key::HealthShort, &[("servers", &t.servers(&short))]));
    }

    for cause in causes {
        text = t.fill(Key::HealthBoth, &[("first", &text), ("second", &cause)]);
        if tone == HealthTone::Good {
            tone = HealthTone::Weak;
        }
    }
    (tone, text)
}

fn unplaced_causes(t: &Texts, servers: &[Unplaced]) -> Vec<String> {
    let mut causes = Vec::new();
    for (state, key) in
        [(State::Down, Key::ConcernDown), (State::Missing, Key::ConcernMissing), (State::Unknown, Key::ConcernNoAnswer)]
    {
        let alike: Vec<&str> = servers.iter().filter(|one| one.state == state).map(|one| &*one.address).collect();
        if !alike.is_empty() {
            causes.push(t.fill(key, &[("servers", &alike.join(&t.t(Key::ListComma))), ("n", &alike.len())]));
        }
    }
    causes
}

fn writes_and_spare(t: &Texts, health: &Health) -> (HealthTone, String) {
    let (tone, writes) = match health.writes {
        WriteState::Succeed => (HealthTone::Good, t.t(Key::HealthWritesSucceed)),
        WriteState::Ready => (HealthTone::Good, t.t(Key::HealthWritesReady)),
        WriteState::Unknown if seem_all_down(health) => return (HealthTone::Bad, t.t(Key::HealthWritesNoServer)),
        WriteState::Unknown => (HealthTone::Unknown, t.t(Key::HealthWritesUnknown)),
        WriteState::NoRoom(id) => return (HealthTone::Bad, t.fill(Key::HealthWritesNoRoom, &[("id", &id)])),
        WriteState::Fail => return (HealthTone::Bad, t.t(Key::HealthWritesFail)),
        WriteState::NoQuorumSeen => return (HealthTone::Bad, t.t(Key::HealthWritesUnseen)),
        WriteState::Wait(ms) => return (HealthTone::Bad, t.fill(Key::HealthWritesWait, &[("time", &length(t, ms))])),
    };

    let (tone, spare) = match (health.spare, health.spare_at_most) {
        (_, None | Some(0)) if health.writes == WriteState::Unknown || health.servers.is_empty() => {
            return (tone, writes);
        }
        (_, None | Some(0)) => {
            (if tone == HealthTone::Good { HealthTone::Weak } else { tone }, t.t(Key::HealthSpareNone))
        }
        (Some(sure @ 1..), Some(most)) if sure < most => (tone, t.fill(Key::HealthSpareAtLeast, &[("n", &sure)])),
        (Some(sure @ 1..), Some(_)) => (tone, t.fill(Key::HealthSpare, &[("n", &sure)])),
        // The headline goes on with the servers that can't be asked.
        (None | Some(0), Some(_)) => return (tone, writes),
    };
    (tone, t.fill(Key::HealthBoth, &[("first", &writes), ("second", &spare)]))
}

fn seem_all_down(health: &Health) -> bool {
    let seems_down = |concern: &Concern| matches!(concern, Concern::Down | Concern::Missing | Concern::ProbablyDown(_));
    !health.servers.is_empty() && health.servers.iter().all(|server| server.concerns.iter().any(seems_down))
}

/// What every real server's card has, whichever program it runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Card {
    /// `None` if no server tells the members. Then `host` is the address that the user gave.
    pub id: Option<ServerId>,
    pub host: Option<String>,
    pub role: String,
    pub leads: bool,
    pub tone: HealthTone,
    /// Zxid, lag, sync time and clients, each with whether it stands out. A server that doesn't serve has none.
    pub figures: Vec<Figure>,
    /// What is wrong, or could not be checked.
    pub remarks: Vec<String>,
    /// `None` for a server that is out already, and in the past.
    pub can_stop: Option<StopVerdict>,
}

type Figure = (Key, Option<String>, bool);

/// The cards of the present, which only depend on its `health`. The `mirror` adds the figures.
pub fn cards(t: &Texts, health: &Health, mirror: &Mirror) -> Vec<Card> {
    let mut cards: Vec<Card> = health.servers.iter().map(|server| card(t, server, mirror)).collect();
    cards.extend(health.unplaced.iter().map(|server| unplaced_card(t, server)));

    let mut said = Vec::new();
    for card in &mut cards {
        card.remarks.retain(|remark| !said.contains(remark));
        said.extend_from_slice(&card.remarks);
    }
    cards
}

/// The cards of a moment that has no health: the roles as they were recorded.
pub fn recorded_cards(t: &Texts, mirror: &Mirror, view: &WorldView) -> Vec<Card> {
    view.servers.iter().map(|server| recorded_card(t, mirror, server)).collect()
}

/// What the programs or settings of the servers hide. It stands once, below the cards.
pub fn unchecked(t: &Texts, health: &Health) -> Vec<String> {
    let mut hidden = Vec::new();
    for ServerHealth { server, concerns, .. } in &health.servers {
        let concerns = concerns.iter().filter(|concern| is_hidden(concern));
        hidden.extend(concerns.map(|concern| ServerConcern { server: *server, concern: concern.clone() }));
    }
    let mut sentences = findings(t, &hidden);
    if health.unplaced.iter().any(|server| server.state != State::Down) {
        sentences.push(t.t(Key::HealthNoMembers));
    }
    sentences
}

fn is_hidden(concern: &Concern) -> bool {
    matches!(concern, Concern::Disabled(_) | Concern::NoFigures)
}

fn card(t: &Texts, health: &ServerHealth, mirror: &Mirror) -> Card {
    let ServerHealth { server: id, state, concerns, .. } = health;
    let mut figures = Vec::new();
    if serves(*state) {
        figures = figures_of(t, mirror, *id, Some(health));
    }

    let mut remarks = Vec::new();
    if let Some(what) = health.short_of
        && *state != State::SteppedAside
    {
        remarks.push(t.fill(Key::ConcernShort, &[("id", id), ("what", &incidents::resource(t, what))]));
    }
    for concern in concerns.iter().filter(|concern| is_news(concern, *state)) {
        remarks.push(finding(t, &ServerConcern { server: *id, concern: concern.clone() }, &[*id]));
    }

    if health.is_at_fault && *state == State::NoLeader && remarks.is_empty() {
        remarks.push(t.t(Key::HealthSeeLog));
    }
    let is_probably_down = concerns.iter().any(|concern| matches!(concern, Concern::ProbablyDown(_)));
    if is_probably_down {
        remarks.push(t.t(Key::HealthOtherPort));
    }

    let is_affected = health.short_of.is_some() || concerns.iter().any(Concern::is_fault);
    let tone = if health.is_at_fault {
        HealthTone::Bad
    } else if *state == State::Unknown && !is_probably_down {
        HealthTone::Unknown
    } else if is_probably_down || is_affected || figures.iter().any(|(_, _, stands_out)| *stands_out) {
        HealthTone::Weak
    } else {
        HealthTone::Good
    };

    let is_out = health.verdict == StopVerdict::AlreadyOut || !serves(*state);
    Card {
        id: Some(*id),
        host: health.host.clone().or_else(|| knowledge::host(mirror, *id)),
        role: role(t, *state),
        leads: *state == State::Leader,
        tone,
        figures,
        remarks,
        can_stop: if is_out { None } else { Some(health.verdict.clone()) },
    }
}

fn unplaced_card(t: &Texts, Unplaced { address, state }: &Unplaced) -> Card {
    let tone = match state {
        State::Leader | State::Follower | State::Observer => HealthTone::Good,
        State::NoLeader => HealthTone::Weak,
        State::Down | State::Missing | State::SteppedAside => HealthTone::Bad,
        State::Unknown => HealthTone::Unknown,
    };
    Card {
        id: None,
        host: Some(address.clone()),
        role: role(t, *state),
        leads: *state == State::Leader,
        tone,
        figures: Vec::new(),
        remarks: Vec::new(),
        can_stop: None,
    }
}

fn recorded_card(t: &Texts, mirror: &Mirror, server: &ServerView) -> Card {
    let (key, tone) = match (mirror.presence(server.id), server.state) {
        (Presence::Unknown(_), _) => (Key::ServerUnknown, HealthTone::Unknown),
        _ if server.paused => (Key::HealthPaused, HealthTone::Bad),
        (_, DisplayState::Down) => (state_key(DisplayState::Down), HealthTone::Bad),
        (_, DisplayState::Looking) => (Key::IslandNoLeader, HealthTone::Weak),
        (_, DisplayState::Leading) => (Key::ServerLeader, HealthTone::Good),
        (_, DisplayState::Following) => (Key::HealthFollower, HealthTone::Good),
        (_, DisplayState::Observing) => (Key::ServerObserver, HealthTone::Good),
    };
    let mut remarks = Vec::new();
    if let Presence::Unknown(why) = mirror.presence(server.id) {
        remarks.push(t.t(wording::unread_help_key(why)));
    }

    Card {
        id: Some(server.id),
        host: knowledge::host(mirror, server.id),
        role: t.t(key),
        leads: key == Key::ServerLeader,
        tone: if tone == HealthTone::Good && !server.serving { HealthTone::Weak } else { tone },
        figures: if tone == HealthTone::Good { figures_of(t, mirror, server.id, None) } else { Vec::new() },
        remarks,
        can_stop: None,
    }
}

fn figures_of(t: &Texts, mirror: &Mirror, id: ServerId, health: Option<&ServerHealth>) -> Vec<Figure> {
    let is_read = matches!(mirror.presence(id), Presence::Streamed | Presence::Sampled);
    let reported = if is_read { mirror.server(id) } else { None };
    let sample = reported.and_then(|server| server.sample());
    let committed = reported.and_then(|server| Some(server.summary.as_ref()?.1.status.committed));
    let zxid = sample.map(|sample| sample.zxid).or(committed);

    let concerns = health.map_or(&[][..], |health| &health.concerns);
    let lags = match health {
        Some(_) => concerns.contains(&Concern::Behind),
        None => sample.is_some_and(|sample| sample.is_behind),
    };
    let sync_us = health.and_then(|health| health.sync_us);
    let waited_ms =
        concerns.iter().find_map(|concern| if let Concern::DiskWaits(ms) = concern { Some(*ms) } else { None });
    let sync = waited_ms.map(|ms| format!("≥ {}", length(t, ms))).or(sync_us.map(|us| t.duration(us)));

    vec![
        (Key::HealthZxid, zxid.map(|zxid| zxid.to_string()), false),
        (Key::HealthLag, sample.and_then(|sample| sample.lag).map(|lag| lag.to_string()), lags),
        (Key::HealthSync, sync, waited_ms.is_some() || sync_us >= Some(SLOW_SYNC_US)),
        (Key::HealthClients, sample.map(|sample| sample.connections.to_string()), false),
    ]
}

fn serves(state: State) -> bool {
    matches!(state, State::Leader | State::Follower | State::Observer)
}

fn role(t: &Texts, state: State) -> String {
    t.t(match state {
        State::Leader => Key::ServerLeader,
        State::Follower => Key::HealthFollower,
        State::Observer => Key::ServerObserver,
        State::NoLeader => Key::IslandNoLeader,
        State::SteppedAside => Key::HealthAside,
        State::Down => state_key(DisplayState::Down),
        State::Missing => Key::HealthMissing,
        State::Unknown => Key::ServerUnknown,
    })
}

/// Whether a card needs a sentence for this. Its role says some of them, and others stand below the cards.
fn is_news(concern: &Concern, state: State) -> bool {
    let is_said = matches!(
        concern,
        Concern::Down | Concern::Missing | Concern::NoLeader | Concern::NoRoom | Concern::NoRecentWrite
    );
    !is_said && (!is_hidden(concern) || state == State::Unknown)
}

/// The reason for the answer to "Can I stop this server now?", and what a "yes" doesn't cover.
pub fn verdict(t: &Texts, ServerHealth { verdict, caveats, .. }: &ServerHealth) -> Vec<String> {
    let (key, servers) = match verdict {
        StopVerdict::Observer => (Key::StopObserver, &[][..]),
        StopVerdict::QuorumRemains(ids) => (Key::StopRemains, &ids[..]),
        StopVerdict::Election(ids) => (Key::StopElection, &ids[..]),
        StopVerdict::AlreadyOut => (Key::StopAlreadyOut, &[][..]),
        StopVerdict::Indispensable => (Key::StopIndispensable, &[][..]),
        StopVerdict::TooFew(_) => (Key::StopTooFew, &[][..]),
        StopVerdict::Unchecked(_) => (Key::StopUnchecked, &[][..]),
        StopVerdict::NoMembers => (Key::StopNoMembers, &[][..]),
    };

    let mut sentences = vec![t.fill(key, &[("servers", &t.servers(servers))])];
    sentences.extend(findings(t, verdict.findings()));
    sentences.extend(caveats.iter().map(|one| caveat(t, one)));
    sentences
}

fn caveat(t: &Texts, caveat: &Caveat) -> String {
    match caveat {
        Caveat::SlowDisk { server, ms } => t.fill(Key::CaveatSlowDisk, &[("id", server), ("time", &length(t, *ms))]),
        Caveat::NoRoom(id) => t.fill(Key::CaveatNoRoom, &[("id", id)]),
        Caveat::RoomForClients => t.t(Key::CaveatRoom),
        Caveat::LargeMessages => t.t(Key::CaveatLargeMessages),
        Caveat::Handshakes(ids) => t.fill(Key::CaveatHandshakes, &[("servers", &t.servers(ids))]),
    }
}

/// A sentence for each finding. Some name all servers to which they apply.
fn findings(t: &Texts, all: &[ServerConcern]) -> Vec<String> {
    let mut sentences = Vec::new();
    for one in all {
        let alike = all.iter().filter(|other| other.concern == one.concern);
        let sentence = finding(t, one, &alike.map(|other| other.server).collect::<Vec<_>>());
        if !sentences.contains(&sentence) {
            sentences.push(sentence);
        }
    }
    sentences
}

fn finding(t: &Texts, ServerConcern { server, concern }: &ServerConcern, alike: &[ServerId]) -> String {
    let (key, detail) = match concern {
        Concern::Down => (Key::ConcernDown, String::new()),
        Concern::Missing => (Key::ConcernMissing, String::new()),
        Concern::CutOff => (Key::ConcernCutOff, String::new()),
        Concern::NoNewConnections => (Key::ConcernNoNewConnections, String::new()),
        Concern::WrongData => (Key::ConcernWrongData, String::new()),
        Concern::DoubtfulData => (Key::ConcernDoubtfulData, String::new()),
        Concern::NoLeader => (Key::ConcernNoLeader, String::new()),
        Concern::Behind => (Key::ConcernBehind, String::new()),
        Concern::LeaderSilent => (Key::ConcernLeaderSilent, String::new()),
        Concern::WritesWait(ms) => (Key::ConcernWritesWait, length(t, *ms)),
        Concern::DiskWaits(ms) => (Key::ConcernDiskWaits, length(t, *ms)),
        Concern::DiskFull => (Key::ConcernDiskFull, String::new()),
        Concern::NoRoom => (Key::ConcernNoRoom, String::new()),
        Concern::SteppedAside(what) => (Key::ConcernSteppedAside, incidents::resource(t, *what)),
        Concern::DiskFails => (Key::ConcernDiskFails, String::new()),
        Concern::LacksFiles => (Key::ConcernLacksFiles, String::new()),
        Concern::CannotReach(other) => (Key::ConcernCannotReach, other.to_string()),
        Concern::HandshakeFails(other) => (Key::ConcernHandshakeFails, other.to_string()),
        Concern::OtherVoters(ids) => (Key::ConcernOtherVoters, t.ids(ids)),
        Concern::NotFound => (Key::ConcernNotFound, String::new()),
        Concern::ProbablyDown(address) => (Key::ConcernProbablyDown, address.clone()),
        Concern::NoAnswer => (Key::ConcernNoAnswer, String::new()),
        Concern::Disabled(word) => (Key::ConcernDisabled, word.clone()),
        Concern::NoFigures => (Key::ConcernNoFigures, String::new()),
        Concern::NoRecentWrite => (Key::ConcernNoRecentWrite, String::new()),
        Concern::LinksUnchecked => (Key::ConcernLinksUnchecked, String::new()),
        Concern::TakesNoClients => (Key::ConcernTakesNoClients, String::new()),
    };
    capital(&t.fill(key, &[("id", server), ("servers", &t.servers(alike)), ("n", &alike.len()), ("what", &detail)]))
}

fn length(t: &Texts, ms: u64) -> String {
    incidents::length(t, i64::try_from(ms).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Lang;

    fn server(id: i64, state: State, concerns: &[Concern], is_at_fault: bool) -> ServerHealth {
        ServerHealth {
            server: ServerId(id),
            host: None,
            state,
            is_at_fault,
            concerns: concerns.to_vec(),
            sync_us: None,
            short_of: None,
            verdict: StopVerdict::AlreadyOut,
            caveats: Vec::new(),
        }
    }

    fn health(writes: WriteState, spare: Option<usize>, servers: Vec<ServerHealth>) -> Health {
        let blamed = servers.iter().filter(|server| server.is_at_fault);
        let causes = blamed.map(|one| ServerConcern { server: one.server, concern: one.concerns[0].clone() }).collect();
        Health { writes, spare, spare_at_most: spare, servers, causes, unplaced: Vec::new() }
    }

    #[test]
    fn the_servers_at_fault_stand_out_and_the_headline_names_them() {
        let t = Texts::load(Lang::En);
        let down = |id| server(id, State::Down, &[Concern::Down], true);
        let outage = health(
            WriteState::Fail,
            None,
            vec![down(1), down(2), server(3, State::NoLeader, &[Concern::NoLeader], false)],
        );
        assert_eq!(
            headline(&t, &outage),
            (HealthTone::Bad, "Writes fail: there is no working quorum. Servers 1 and 2 are down.".into())
        );

        let cards = cards(&t, &outage, &Mirror::default());
        assert!(cards.iter().map(|card| card.tone).eq([HealthTone::Bad, HealthTone::Bad, HealthTone::Weak]));
        assert!(cards.iter().all(|card| card.can_stop.is_none() && card.remarks.is_empty()));

        let (tone, text) = headline(&t, &health(WriteState::Succeed, Some(1), vec![down(5)]));
        assert!(tone == HealthTone::Weak && text.ends_with("1 more failure. Server 5 is down."), "{text}");
    }

    #[test]
    fn it_is_bad_if_all_members_seem_to_be_down() {
        let guessed = server(2, State::Unknown, &[Concern::ProbablyDown("b:2181".into())], false);
        let servers = vec![server(1, State::Down, &[Concern::Down], true), guessed];
        let (tone, text) = headline(&Texts::load(Lang::En), &health(WriteState::Unknown, None, servers));
        assert!(tone == HealthTone::Bad && text.starts_with("No server answers"), "{text}");
    }

    #[test]
    fn without_members_the_headline_names_addresses() {
        let unplaced = [("a:2181", State::Down), ("b:2181", State::NoLeader)];
        let unplaced = unplaced.map(|(address, state)| Unplaced { address: address.into(), state });
        let (tone, text) = headline(&Texts::load(Lang::En), &Health::without_members(unplaced.into()));
        assert!(tone == HealthTone::Bad && text.ends_with(" a:2181 is down."), "{text}");
    }

    #[test]
    fn the_headline_names_a_short_server() {
        let short_of = Some(zebu_live::checkup::Resource::Disk);
        let short = ServerHealth { short_of, ..server(2, State::Follower, &[Concern::NoRoom], false) };

        let (tone, text) = headline(&Texts::load(Lang::En), &health(WriteState::Succeed, Some(1), vec![short]));
        assert!(
            tone == HealthTone::Weak && text.ends_with("1 more failure. No room for more data on server 2."),
            "{text}"
        );
    }

    #[test]
    fn the_headline_promises_only_what_is_known() {
        let said = |writes, spare, spare_at_most| {
            let servers = vec![server(1, State::Leader, &[], false)];
            headline(&Texts::load(Lang::En), &Health { spare_at_most, ..health(writes, spare, servers) })
        };
        for (found, tone, ending) in [
            (said(WriteState::Unknown, None, Some(0)), HealthTone::Unknown, "whether writes succeed."),
            (said(WriteState::Succeed, Some(2), Some(2)), HealthTone::Good, "survives 2 more failures."),
            (said(WriteState::Succeed, Some(1), Some(4)), HealthTone::Good, "survives at least 1 more failure."),
            (said(WriteState::Ready, Some(0), Some(0)), HealthTone::Weak, "One more failure can stop them."),
            (said(WriteState::Succeed, Some(0), Some(1)), HealthTone::Good, "Writes succeed."),
            (said(WriteState::Wait(4000), Some(1), Some(1)), HealthTone::Bad, "for at least 4.0 s."),
            (said(WriteState::NoRoom(ServerId(2)), Some(1), Some(1)), HealthTone::Bad, "server 2 has no room."),
            (said(WriteState::Fail, None, None), HealthTone::Bad, "no working quorum."),
        ] {
            assert!(found.0 == tone && found.1.ends_with(ending), "{found:?}");
        }
    }
}
