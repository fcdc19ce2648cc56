//! A second way to find outcomes. The history follows events and messages. This reader sees none of them: it compares
//! the roles, logs, links and transcripts of one view with those of the next.

use crate::history::outcomes::OutcomeKind;
use std::mem;
use zebu_core::collections::{BTreeMap, BTreeSet};
use zebu_core::config::MemberKind;
use zebu_core::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_core::protocol_event::PhaseName;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::{ClientView, DisplayState, LogCell, ServerView, TranscriptEntry, WorldView};
use zebu_core::time::Instant;
use zebu_core::wire::client::{EventKind, WatcherEvent};

/// As much of an outcome as views show.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Fact {
    Committed { zxid: Zxid, leader: ServerId },
    Waits { zxid: Zxid, leader: ServerId, acks: Vec<ServerId> },
    Discarded { zxid: Zxid, holders: Vec<ServerId> },
    Survived { zxid: Zxid, leader: ServerId },
    Elected { leader: ServerId, epoch: Epoch },
    GaveUp { leader: ServerId, epoch: Epoch },
    NoMajority { servers: Vec<ServerId>, voters: usize },
    CaughtUp { server: ServerId, leader: ServerId },
    WatchFired { client: ClientId, kind: EventKind, path: String },
    SessionExpired { session: SessionId, client: Option<ClientId>, leader: ServerId, ephemerals: Vec<String> },
}

impl Fact {
    /// `None` for a request that is in no log. The end of the run tells whether that is true.
    pub fn of(kind: &OutcomeKind) -> Option<Fact> {
        Some(match kind.clone() {
            OutcomeKind::NotCarriedOut { .. } | OutcomeKind::Answered { .. } => return None,
            OutcomeKind::Committed { write, leader, .. } => Fact::Committed { zxid: write.zxid, leader },
            OutcomeKind::Waits { write, leader, acks } => Fact::Waits { zxid: write.zxid, leader, acks: sorted(acks) },
            OutcomeKind::Discarded { write, holders, .. } => Fact::Discarded { zxid: write.zxid, holders },
            OutcomeKind::Survived { write, leader } => Fact::Survived { zxid: write.zxid, leader },
            OutcomeKind::Elected { leader, epoch, .. } => Fact::Elected { leader, epoch },
            OutcomeKind::GaveUp { leader, epoch, .. } => Fact::GaveUp { leader, epoch },
            OutcomeKind::NoMajority { servers, voters } => Fact::NoMajority { servers, voters },
            OutcomeKind::CaughtUp { server, leader, .. } => Fact::CaughtUp { server, leader },
            OutcomeKind::WatchFired { client, kind, path } => Fact::WatchFired { client, kind, path },
            OutcomeKind::SessionExpired { session, client, leader, ephemerals } => {
                Fact::SessionExpired { session, client, leader, ephemerals }
            }
        })
    }
}

pub(super) struct Reader {
    /// With their moments.
    pub facts: Vec<(u64, Fact)>,
    /// Each write that has been in a log since the start, with the servers that have had it.
    pub logged: BTreeMap<Zxid, BTreeSet<ServerId>>,
    /// The leaders as they were when they became established, with that moment.
    pub leaders: Vec<(u64, ServerView)>,
    /// The last view.
    pub view: WorldView,
    moment: u64,
    /// The last transaction before the start.
    prepared: Zxid,
    /// The writes that are neither committed nor discarded.
    open: BTreeSet<Zxid>,
    waiting: BTreeSet<Zxid>,
    /// The servers that began to follow a leader that was established by then.
    latecomers: BTreeSet<ServerId>,
}

impl Reader {
    /// Begins at a view in which no write is on its way.
    pub fn new(view: WorldView) -> Reader {
        Reader {
            facts: Vec::new(),
            logged: BTreeMap::new(),
            leaders: Vec::new(),
            prepared: view.servers.iter().map(|server| server.logged).max().unwrap(),
            view,
            moment: 0,
            open: BTreeSet::new(),
            waiting: BTreeSet::new(),
            latecomers: BTreeSet::new(),
        }
    }

    pub fn read(&mut self, moment: u64, now: WorldView) {
        let before = mem::take(&mut self.view);
        self.moment = moment;

        self.read_network(&before, &now);
        self.read_clients(&before, &now);
        for (was, is) in before.servers.iter().zip(&now.servers) {
            self.read_log(was, is);
            self.read_leader(was, is, &now);
            self.read_learner(was, is, &before);
        }
        self.read_discards(&now);
        self.view = now;
    }

    fn note(&mut self, fact: Fact) {
        self.facts.push((self.moment, fact));
    }

    fn read_network(&mut self, before: &WorldView, now: &WorldView) {
        // The servers of a new world start one after the other.
        let stopped =
            |view: &WorldView| view.servers.iter().filter(|server| server.state == DisplayState::Down).count();
        if now.at == Instant::ZERO && stopped(now) < stopped(before) {
            return;
        }

        let known = minorities(before);
        for servers in minorities(now).into_iter().filter(|side| !known.contains(side)) {
            self.note(Fact::NoMajority { servers, voters: voters(now).count() });
        }
    }

    fn read_clients(&mut self, before: &WorldView, now: &WorldView) {
        for client in &now.clients {
            let Some(was) = before.clients.iter().find(|was| was.id == client.id) else { continue };
            for event in new_watch_events(was, client) {
                self.note(Fact::WatchFired { client: client.id, kind: event.kind, path: event.path.to_string() });
            }
        }
    }

    fn read_log(&mut self, was: &ServerView, is: &ServerView) {
        let prepared = self.prepared;
        for cell in writes(is).filter(|cell| cell.zxid > prepared && !has(was, cell.zxid)) {
            if !self.logged.contains_key(&cell.zxid) {
                self.open.insert(cell.zxid);
            }
            self.logged.entry(cell.zxid).or_default().insert(is.id);
        }
    }

    fn read_leader(&mut self, was: &ServerView, is: &ServerView, now: &WorldView) {
        let leader = is.id;
        match (is_established(was), is_established(is)) {
            (false, true) => self.read_new_leader(is),
            (true, true) => {
                self.read_commits(is);
                self.read_waits(is, now);
                self.read_sessions(was, is, now);
            }
            (true, false) if is.state != DisplayState::Down => self.note(Fact::GaveUp { leader, epoch: was.epoch }),
            (_, false) => {}
        }
    }

    fn read_new_leader(&mut self, leader: &ServerView) {
        self.note(Fact::Elected { leader: leader.id, epoch: leader.epoch });
        self.leaders.push((self.moment, leader.clone()));

        for LogCell { zxid, .. } in writes(leader) {
            if self.open.remove(zxid) {
                self.note(Fact::Survived { zxid: *zxid, leader: leader.id });
            }
        }
    }

    fn read_commits(&mut self, leader: &ServerView) {
        for cell in writes(leader).filter(|cell| cell.committed) {
            if self.open.remove(&cell.zxid) {
                self.note(Fact::Committed { zxid: cell.zxid, leader: leader.id });
            }
        }
    }

    fn read_waits(&mut self, leader: &ServerView, now: &WorldView) {
        for (zxid, acks) in &leader.outstanding {
            let mut reached = voters(now).filter(|voter| runs(voter) && are_linked(now, leader.id, voter.id));
            let is_stuck = runs(leader) && reached.all(|voter| acks.contains(&voter.id)) && acks.len() < leader.quorum;
            if is_stuck && self.open.contains(zxid) && self.waiting.insert(*zxid) {
                self.note(Fact::Waits { zxid: *zxid, leader: leader.id, acks: sorted(acks.clone()) });
            }
        }
    }

    /// No client of these runs closes its session, so a session whose timer ends has expired.
    fn read_sessions(&mut self, was: &ServerView, is: &ServerView, now: &WorldView) {
        let has_timer = |server: &ServerView, id| server.sessions.iter().any(|it| it.id == id && it.expires.is_some());
        for session in is.sessions.iter().map(|session| session.id) {
            if has_timer(was, session) && !has_timer(is, session) {
                let owned = is.tree.iter().filter(|znode| znode.owner == Some(session));
                let ephemerals = owned.map(|znode| znode.path.clone()).collect();
                let client = now.clients.iter().find(|client| client.session == Some(session)).map(|client| client.id);
                self.note(Fact::SessionExpired { session, client, leader: is.id, ephemerals });
            }
        }
    }

    fn read_learner(&mut self, was: &ServerView, is: &ServerView, before: &WorldView) {
        let Some(leader) = is.leader.filter(|leader| *leader != is.id) else {
            self.latecomers.remove(&is.id);
            return;
        };

        if was.leader != is.leader && before.servers.iter().any(|other| other.id == leader && is_established(other)) {
            self.latecomers.insert(is.id);
        }
        if is.serving && self.latecomers.remove(&is.id) {
            self.note(Fact::CaughtUp { server: is.id, leader });
        }
    }

    /// A write is discarded for good when a later epoch is established without it. That shows when it leaves a log.
    fn read_discards(&mut self, now: &WorldView) {
        let Some(epoch) = self.leaders.iter().map(|(_, leader)| leader.epoch).max() else { return };
        let doomed: Vec<Zxid> = self.open.iter().copied().filter(|zxid| zxid.epoch() < epoch).collect();

        for zxid in doomed {
            let holders: Vec<ServerId> = self.logged[&zxid].iter().copied().collect();
            if holders_of(now, zxid) != holders {
                self.open.remove(&zxid);
                self.note(Fact::Discarded { zxid, holders });
            }
        }
    }
}

fn sorted(mut ids: Vec<ServerId>) -> Vec<ServerId> {
    ids.sort();
    ids
}

fn is_established(server: &ServerView) -> bool {
    server.state == DisplayState::Leading && server.phase == Some(PhaseName::Broadcast)
}

fn runs(server: &ServerView) -> bool {
    server.state != DisplayState::Down && !server.paused
}

fn voters(view: &WorldView) -> impl Iterator<Item = &ServerView> {
    view.servers.iter().filter(|server| server.kind == MemberKind::Participant)
}

/// The entries of a log that change znodes.
fn writes(server: &ServerView) -> impl Iterator<Item = &LogCell> {
    server.log.iter().filter(|cell| cell.transaction.path().is_some())
}

pub(super) fn has(server: &ServerView, zxid: Zxid) -> bool {
    server.log.binary_search_by_key(&zxid, |cell| cell.zxid).is_ok()
}

fn holders_of(view: &WorldView, zxid: Zxid) -> Vec<ServerId> {
    view.servers.iter().filter(|server| has(server, zxid)).map(|server| server.id).collect()
}

fn is_cut(view: &WorldView, from: ServerId, to: ServerId) -> bool {
    view.links.iter().any(|link| link.cut && link.from == from && link.to == to)
}

/// A proposal and its ACK need both directions.
fn are_linked(view: &WorldView, one: ServerId, other: ServerId) -> bool {
    !is_cut(view, one, other) && !is_cut(view, other, one)
}

/// The running voters of each island on which they are too few. If no voter runs, that is the empty group.
///
/// As in the picture, a link in one direction holds an island together, and so does an observer or a paused server.
fn minorities(view: &WorldView) -> Vec<Vec<ServerId>> {
    let running: Vec<ServerId> = voters(view).filter(|voter| runs(voter)).map(|voter| voter.id).collect();
    if running.is_empty() {
        return vec![Vec::new()];
    }

    let touch = |one, other| !is_cut(view, one, other) || !is_cut(view, other, one);
    let started = view.servers.iter().filter(|server| server.state != DisplayState::Down);
    let mut rest: Vec<ServerId> = started.map(|server| server.id).collect();
    let mut groups = Vec::new();
    while let Some(first) = rest.pop() {
        let mut island = vec![first];
        while let Some(next) = rest.iter().position(|id| island.iter().any(|member| touch(*member, *id))) {
            island.push(rest.remove(next));
        }
        groups.push(running.iter().copied().filter(|id| island.contains(id)).collect::<Vec<_>>());
    }
    groups.retain(|group| (1..=voters(view).count() / 2).contains(&group.len()));
    groups
}

/// A transcript forgets its oldest entries, and its requests get their responses in place.
fn new_watch_events<'a>(was: &ClientView, is: &'a ClientView) -> Vec<&'a WatcherEvent> {
    let is_same = |(old, new): (&TranscriptEntry, &TranscriptEntry)| {
        old == new || (old.is_pending() && old.request() == new.request())
    };
    let mut kept = was.transcript.as_slice();
    while kept.len() > is.transcript.len() || !kept.iter().zip(&is.transcript).all(is_same) {
        kept = &kept[1..];
    }

    let new = is.transcript[kept.len()..].iter();
    new.filter_map(|entry| if let TranscriptEntry::WatchEvent(event) = entry { Some(event) } else { None }).collect()
}
