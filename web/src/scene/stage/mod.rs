//! The still part of the stage: servers, links, clients. Messages are in [`crate::scene::packets`].

pub mod disc;

use crate::history::messages::{Light, Message, Side};
use crate::scene::epoch_class;
use crate::scene::layout::Layout;
use crate::scene::ledger::{Ledger, Meter, Stamp, meters};
use crate::scene::space::{Area, LINE, Point, Taken};
use std::rc::Rc;
use zebu_core::collections::BTreeMap;
use zebu_core::config::MemberKind;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::protocol_event::PhaseName;
use zebu_core::recipe::State;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::fault::UnsteadyLink;
use zebu_core::sim::view::{ClientView, DisplayState, Flight, Place, ProtocolView, ServerView, WorldView};
use zebu_core::status::{Timer, TimerKind};
use zebu_core::stream::Mirror;
use zebu_core::time::Instant;

/// Everything that stands still between two events.
#[derive(Clone, Debug, PartialEq)]
pub struct Stage {
    /// The places.
    pub layout: Rc<Layout>,
    /// Servers in order of id.
    pub servers: Vec<Server>,
    /// Every pair of servers, in order.
    pub links: Vec<Link>,
    /// Clients in order of id.
    pub clients: Vec<Client>,
    /// Messages that are causes or effects of what is picked.
    pub lit: BTreeMap<u64, Side>,
    /// Where nothing else can be written.
    pub taken: Rc<Taken>,
}

/// A transaction beside its server.
#[derive(Clone, Debug, PartialEq)]
pub struct Block {
    /// Its number in its epoch.
    pub counter: u32,
    /// Its epoch's colour.
    pub colour: &'static str,
    /// How far it has come on this server.
    pub stamp: Stamp,
}

/// One server's disc and its words.
#[derive(Clone, Debug, PartialEq)]
pub struct Server {
    /// Its id.
    pub id: ServerId,
    /// Its centre.
    pub at: Point,
    /// What it does.
    pub state: DisplayState,
    /// It is an established leader, and no server knows a later epoch: a full crown. Other leaders have a hollow one.
    pub reigns: bool,
    /// It has no vote.
    pub observer: bool,
    /// Frozen.
    pub paused: bool,
    /// Its phase, when that is not the normal one of its state.
    pub phase: Option<PhaseName>,
    /// Its epoch's number.
    pub epoch: i64,
    /// Its epoch's colour.
    pub colour: &'static str,
    /// Whom it follows.
    pub follows: Option<ServerId>,
    /// For whom it votes, while looking.
    pub votes_for: Option<(ServerId, Zxid)>,
    /// End of its log.
    pub logged: Zxid,
    /// End of what it knows to be committed.
    pub committed: Zxid,
    /// It has a snapshot up to here instead of a log.
    pub snapshot: Option<Zxid>,
    /// While leading with something uncommitted: the oldest, its acknowledgements, how many are needed.
    pub acks: Option<(Zxid, usize, usize)>,
    /// The same of the new members, while a change is open.
    pub joint: Option<Meter>,
    /// The newest transactions of all logs, as far as there is room: those that it has. The same place stands for the same
    /// transaction on each server.
    pub blocks: Vec<Option<Block>>,
    /// The clock that matters most.
    pub clock: Option<Clock>,
    /// Where the words about that clock have room.
    pub clock_room: Option<Point>,
    /// Cause or effect of what is picked.
    pub lit: Option<Side>,
    /// The current caption is about it.
    pub spoken: bool,
    /// What a compared protocol adds.
    pub protocol: Option<ProtocolView>,
}

/// A running clock, drawn as an arc around its server.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Clock {
    /// What for.
    pub what: TimerKind,
    /// The share that is left, 0 to 1.
    pub share: f64,
    /// What is left, microseconds.
    pub left: u64,
    /// So little is left that it should be seen from the last row.
    pub urgent: bool,
}

impl Clock {
    /// A timer at a moment; nothing for those that only keep a rhythm.
    pub fn of(timer: &Timer, now: Instant) -> Option<Clock> {
        let whole = u64::try_from(timer.whole.as_micros()).unwrap_or(u64::MAX).max(1);
        let left = timer.at.0.saturating_sub(now.0);
        let share = (left as f64 / whole as f64).clamp(0.0, 1.0);
        let patience = matches!(timer.what, TimerKind::LeaderSilent | TimerKind::QuorumSilent | TimerKind::Join);
        (timer.what != TimerKind::Tick && timer.what != TimerKind::Redial).then_some(Clock {
            what: timer.what,
            share,
            left,
            urgent: patience && share < 0.62,
        })
    }
}

/// What a direction of a link is like.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Way {
    /// Open.
    Open,
    /// Slower by so many milliseconds.
    Slow(u32),
    /// Nothing gets through.
    Cut,
}

/// The line between two servers.
#[derive(Clone, Debug, PartialEq)]
pub struct Link {
    /// The smaller id.
    pub a: ServerId,
    /// The larger id.
    pub b: ServerId,
    /// Edge of `a`'s disc.
    pub from: Point,
    /// Edge of `b`'s disc.
    pub to: Point,
    /// Where it is marked as cut or slow: near its middle, beside no other server.
    pub mark: Point,
    /// What is written beside it, if there is room.
    pub note: Option<LinkNote>,
    /// From `a` to `b`.
    pub forth: Way,
    /// From `b` to `a`.
    pub back: Way,
    /// One follows the other in this epoch's colour.
    pub reign: Option<&'static str>,
    /// Between real servers: the number of digits in the messages per second. Negative if most go from `b` to `a`.
    pub flow: i32,
}

/// The delay, jitter, loss and duplication of a link.
#[derive(Clone, Debug, PartialEq)]
pub struct LinkNote {
    /// The middle of its lines.
    pub at: Point,
    /// The key of each line's text, and its number.
    pub lines: Vec<(&'static str, u32)>,
}

/// One client's square.
#[derive(Clone, Debug, PartialEq)]
pub struct Client {
    /// Its name.
    pub id: ClientId,
    /// Its centre.
    pub at: Point,
    /// Edge of its server's disc, if it is connected.
    pub server: Option<Point>,
    /// Has a session and a connection.
    pub connected: bool,
    /// Its session is over.
    pub ended: bool,
    /// It waits for an answer.
    pub waiting: bool,
    /// Its recipe holds the lock or another resource.
    pub holds: bool,
}

impl Stage {
    /// The stage for a view.
    pub fn new(view: &WorldView, width: f64, height: f64) -> Stage {
        let ids: Vec<ServerId> = view.servers.iter().map(|s| s.id).collect();
        Stage::on(view, Rc::new(Layout::ring(&ids, width, height)))
    }

    /// The stage for a view with its servers at these places.
    pub fn on(view: &WorldView, layout: Rc<Layout>) -> Stage {
        Stage::with_unsteady_links(view, layout, &[])
    }

    /// As [`Stage::on`], with notes on these links.
    pub fn with_unsteady_links(view: &WorldView, layout: Rc<Layout>, unsteady: &[UnsteadyLink]) -> Stage {
        // There can be several coordinators, each for its own transaction.
        let apart = view.servers.iter().any(|s| s.protocol.as_ref().is_some_and(|m| m.badge.is_some()));
        let newest = view.servers.iter().filter(|s| is_established(s)).map(|s| s.epoch).max();
        let mut servers: Vec<Server> = view
            .servers
            .iter()
            .map(|s| {
                let at = layout.server(s.id).unwrap_or_default();
                server(s, at, (apart || newest == Some(s.epoch)) && is_established(s), view.at)
            })
            .collect();
        if layout.blocks > 0 {
            add_blocks(&mut servers, view, layout.blocks);
        }
        let mut links = links(view, &layout, &servers);
        let clients = clients(&view.clients, &layout, taken(&servers, &layout, true));
        let mut taken = taken(&servers, &layout, false);
        let square = layout.client_radius() * 2.0 + 4.0;
        clients.iter().for_each(|c| taken.area(Area::around(c.at, square, square)));
        for link in &mut links {
            link.note = place_note(link, unsteady, &layout, &mut taken);
        }
        place_clocks(&mut servers, &layout, &mut taken);
        Stage { layout, servers, links, clients, lit: BTreeMap::new(), taken: Rc::new(taken) }
    }

    /// The same with the traffic of real servers.
    pub fn with_traffic(mut self, mirror: &Mirror) -> Stage {
        let rate = |from, to| Some(mirror.server(from)?.traffic.sent.iter().find(|(peer, _)| *peer == to)?.1);
        for link in self.links.iter_mut().filter(|link| link.forth != Way::Cut && link.back != Way::Cut) {
            let (forth, back) = (rate(link.a, link.b), rate(link.b, link.a));
            let digits = forth.max(back).and_then(u32::checked_ilog10).map_or(0, |log| log.cast_signed() + 1);
            link.flow = if forth >= back { digits } else { -digits };
        }
        self
    }

    /// The same with causes and effects lit.
    pub fn lit(mut self, light: &Light, messages: &[Message]) -> Stage {
        let sides: BTreeMap<Place, Side> = light.places().collect();
        for server in &mut self.servers {
            server.lit = sides.get(&Place::Server(server.id)).copied();
        }
        self.lit = messages.iter().filter_map(|m| Some((m.id, light.message(m)?))).collect();
        self
    }

    /// The same with a mark on the server that the caption is about.
    pub fn spoken(mut self, of: Option<ServerId>) -> Stage {
        for server in &mut self.servers {
            server.spoken = of == Some(server.id);
        }
        self
    }

    /// The same, but the texts of messages keep clear of the rings around these servers.
    pub fn with_halos(mut self, servers: impl IntoIterator<Item = ServerId>) -> Stage {
        for at in servers.into_iter().filter_map(|id| self.layout.server(id)) {
            Rc::make_mut(&mut self.taken).disc(at, halo_radius(self.layout.radius) + 2.0);
        }
        self
    }

    /// A client's centre.
    pub fn client(&self, id: ClientId) -> Option<Point> {
        self.clients.iter().find(|c| c.id == id).map(|c| c.at)
    }

    /// Where a message starts and ends: just outside the shapes at both ends.
    pub fn ends(&self, flight: &Flight) -> Option<(Point, Point)> {
        let (a, ra) = self.place(flight.from)?;
        let (b, rb) = self.place(flight.to)?;
        let d = a.distance(b).max(1.0);
        Some((a.towards(b, (ra / d).min(0.45)), b.towards(a, (rb / d).min(0.45))))
    }

    fn place(&self, place: Place) -> Option<(Point, f64)> {
        match place {
            Place::Server(id) => Some((self.layout.server(id)?, self.layout.radius)),
            Place::Client(id) => Some((self.client(id)?, self.layout.client_radius())),
        }
    }
}

/// The radius of the ring that marks a server as selected, or as the subject of the caption.
pub fn halo_radius(radius: f64) -> f64 {
    (radius * 1.24).min(radius + 15.0)
}

fn is_established(s: &ServerView) -> bool {
    let works = s.phase == Some(PhaseName::Broadcast) || s.protocol.as_ref().is_some_and(|m| m.badge.is_some());
    s.state == DisplayState::Leading && works
}

fn server(s: &ServerView, at: Point, reigns: bool, now: Instant) -> Server {
    let looking = s.state == DisplayState::Looking;
    let proposal = s.outstanding.first().filter(|_| s.state == DisplayState::Leading);
    let meter = proposal.map(|(zxid, by)| (*zxid, meters(s, by)));
    Server {
        id: s.id,
        at,
        state: s.state,
        reigns,
        observer: s.kind == MemberKind::Observer,
        paused: s.paused,
        phase: s.phase.filter(|p| !matches!(p, PhaseName::Broadcast | PhaseName::Election)),
        epoch: s.epoch.0,
        colour: if looking || s.state == DisplayState::Down { "e0" } else { epoch_class(s.epoch) },
        follows: s.leader.filter(|l| *l != s.id && !looking),
        votes_for: s
            .vote
            .filter(|v| looking && s.kind != MemberKind::Observer && v.leader != ServerId::NONE)
            .map(|v| (v.leader, v.zxid)),
        logged: s.logged,
        committed: s.committed,
        snapshot: Some(s.snapshot).filter(|z| *z > Zxid::ZERO && s.log.first().is_none_or(|c| c.zxid > *z)),
        acks: meter.map(|(zxid, ((have, need), _))| (zxid, have, need)),
        joint: meter.and_then(|(_, (_, joint))| joint),
        blocks: Vec::new(),
        clock: s.details.timers.first().filter(|_| !s.paused).and_then(|timer| Clock::of(timer, now)),
        clock_room: None,
        lit: None,
        spoken: false,
        protocol: s.protocol.clone(),
    }
}

/// Gives each server the newest transactions of the logs.
fn add_blocks(servers: &mut [Server], view: &WorldView, most: usize) {
    let ledger = Ledger::new(view, most, false);
    for (server, row) in servers.iter_mut().zip(&ledger.rows) {
        let blocks = ledger.columns.iter().zip(&row.cells).map(|(column, cell)| {
            let cell = cell.as_ref()?;
            Some(Block { counter: column.zxid.counter(), colour: column.colour, stamp: cell.stamp })
        });
        server.blocks = blocks.collect();
    }
}

/// Width and height of the page's buttons in both upper corners.
const BUTTONS: (f64, f64) = (300.0, 40.0);

/// The same on a phone: the width on the left, the width on the right, and the height.
const PHONE_BUTTONS: (f64, f64, f64) = (150.0, 74.0, 52.0);
const PHONE_WIDTH: f64 = 480.0;

/// What the servers and their words take; with `ever`, whatever the servers do.
fn taken(servers: &[Server], layout: &Layout, ever: bool) -> Taken {
    let mut taken = Taken::new(layout.width, layout.height);
    let (r, text) = (layout.radius, layout.badge_text());
    if layout.width > BUTTONS.0 * 2.2 {
        let at = |x| Area::around(Point { x, y: BUTTONS.1 / 2.0 }, BUTTONS.0, BUTTONS.1);
        taken.area(at(BUTTONS.0 / 2.0));
        taken.area(at(layout.width - BUTTONS.0 / 2.0));
    } else if layout.width <= PHONE_WIDTH {
        let (left, right, bottom) = PHONE_BUTTONS;
        taken.area(Area { left: 0.0, top: 0.0, right: left, bottom });
        taken.area(Area { left: layout.width - right, top: 0.0, right: layout.width, bottom });
    }
    for s in servers {
        let leads = ever || s.state == DisplayState::Leading;
        // A clock is an arc around the disc.
        let edge = if leads {
            1.17
        } else if s.clock.is_some() {
            1.13
        } else {
            1.06
        };
        taken.disc(s.at, r * edge);
        // Badges of compared protocols say more than an epoch.
        let letters = if s.protocol.as_ref().is_some_and(|m| m.badge.is_some()) { 13.0 } else { 8.0 };
        taken.area(Area::around(Point { x: s.at.x, y: s.at.y + r }, letters * text * 0.58 + text, text * 1.7));
        if leads {
            taken.area(Area::around(Point { x: s.at.x, y: s.at.y - r * 1.37 }, r * 0.9, r * 0.36));
        }
        if layout.label_width > 0.0 {
            taken.area(layout.words(s.at));
        }
    }
    taken
}

/// Letters that the words about a clock need at most.
const NOTE: f64 = 18.0;

/// The same for a line about a link.
const LINK_NOTE: f64 = 15.0;

/// Finds room for what is said about clocks: the server's other signs show the same, so it may be missing.
fn place_clocks(servers: &mut [Server], layout: &Layout, taken: &mut Taken) {
    let size = layout.badge_text();
    let (r, w, h) = (layout.radius, NOTE * size * 0.56, size * LINE);
    for s in servers.iter_mut().filter(|s| s.clock.is_some_and(|c| c.urgent)) {
        let (near, far) = (r * 0.86 + w / 2.0, r * 1.3 + w / 2.0);
        let places = [(near, -r * 1.02), (-near, -r * 1.02), (near, r * 1.05), (-near, r * 1.05)];
        let more = [(far, 0.0), (-far, 0.0), (0.0, -r * 1.36 - h / 2.0), (0.0, r + size * 1.7 + h / 2.0)];
        let areas = places.iter().chain(&more).map(|(x, y)| Area::around(Point { x: s.at.x + x, y: s.at.y + y }, w, h));
        s.clock_room = taken.take(areas).map(|area| area.middle());
    }
}

/// The note on a slow or unsteady link, as near to its mark as possible. Where the two directions differ, it has the
/// larger numbers.
fn place_note(link: &Link, unsteady: &[UnsteadyLink], layout: &Layout, taken: &mut Taken) -> Option<LinkNote> {
    let ways = unsteady.iter().filter(|l| (l.from.min(l.to), l.from.max(l.to)) == (link.a, link.b));
    let most = |number: fn(&UnsteadyLink) -> u32| ways.clone().map(number).max().unwrap_or(0);
    let delay = |way| if let Way::Slow(ms) = way { ms } else { 0 };
    let lines = [
        ("stage.link.slow", delay(link.forth).max(delay(link.back))),
        ("fl.note.jitter", most(|l| l.jitter_ms)),
        ("fl.note.loss", most(|l| l.loss_percent)),
        ("fl.note.copies", most(|l| l.copy_percent)),
    ];
    let lines: Vec<_> = lines.into_iter().filter(|(_, number)| *number > 0).collect();
    if lines.is_empty() {
        return None;
    }
    let size = layout.note_text();
    let (w, h) = (LINK_NOTE * size * 0.56, size * LINE * lines.len() as f64);
    let shares = (0..7).flat_map(|n| [0.5 - 0.05 * f64::from(n), 0.5 + 0.05 * f64::from(n)]);
    let along = std::iter::once(link.mark).chain(shares.map(|share| link.from.towards(link.to, share)));
    let beside = along.flat_map(|p| [-1.0, 1.0].map(|side| Point { x: p.x, y: p.y + side * (h / 2.0 + 9.0) }));
    let places = beside.chain(around(link.mark, layout, size / 2.0));
    let at = taken.take(places.map(|at| Area::around(at, w, h)))?.middle();
    Some(LinkNote { at, lines })
}

fn links(view: &WorldView, layout: &Layout, servers: &[Server]) -> Vec<Link> {
    let way = |from: ServerId, to: ServerId| {
        view.links.iter().find(|l| l.from == from && l.to == to).map_or(Way::Open, |l| {
            if l.cut {
                Way::Cut
            } else if l.delay_ms > 0 {
                Way::Slow(l.delay_ms)
            } else {
                Way::Open
            }
        })
    };
    let mut links = Vec::new();
    for (i, a) in servers.iter().enumerate() {
        for b in servers.iter().skip(i + 1) {
            let d = a.at.distance(b.at).max(1.0);
            let inset = (layout.radius + 3.0) / d;
            let reign = [(a, b), (b, a)].into_iter().find_map(|(learner, leader)| {
                (learner.follows == Some(leader.id) && learner.state != DisplayState::Down).then_some(learner.colour)
            });
            let (from, to) = (a.at.towards(b.at, inset), b.at.towards(a.at, inset));
            let (forth, back) = (way(a.id, b.id), way(b.id, a.id));
            let others = servers.iter().filter(|s| s.id != a.id && s.id != b.id);
            let mark = if (forth, back) == (Way::Open, Way::Open) {
                from.towards(to, 0.5)
            } else {
                mark((from, to), others, layout)
            };
            links.push(Link { a: a.id, b: b.id, from, to, mark, note: None, forth, back, reign, flow: 0 });
        }
    }
    links
}

/// The point of a line nearest to its middle that is on no disc and no badge of `others`; the middle if no point is free.
fn mark<'a>((from, to): (Point, Point), others: impl Iterator<Item = &'a Server> + Clone, layout: &Layout) -> Point {
    let (r, text) = (layout.radius, layout.text);
    let is_free = |p: Point| {
        let covers = |s: &Server| {
            let (x, y) = ((p.x - s.at.x).abs(), p.y - s.at.y);
            p.distance(s.at) < r * 1.3 || (x < text * 3.6 && (y - r).abs() < text * 1.6)
        };
        !others.clone().any(covers)
    };
    let shares = (0..=4).flat_map(|n| [0.5 - 0.06 * f64::from(n), 0.5 + 0.06 * f64::from(n)]);
    shares.map(|share| from.towards(to, share)).find(|p| is_free(*p)).unwrap_or(from.towards(to, 0.5))
}

/// Clients stand beside their servers, where nothing else does, and if possible with room for a message above them.
fn clients(views: &[ClientView], layout: &Layout, mut taken: Taken) -> Vec<Client> {
    let mut placed: Vec<(Option<ServerId>, usize)> = Vec::new();
    let half = layout.client_radius();
    views
        .iter()
        .map(|c| {
            let home = c.server.filter(|_| !c.ended);
            let nth = match placed.iter_mut().find(|(s, _)| *s == home) {
                Some((_, n)) => {
                    *n += 1;
                    *n - 1
                }
                None => {
                    placed.push((home, 1));
                    0
                }
            };
            let wanted = layout.client(home, nth);
            let centre = home.and_then(|s| layout.server(s));
            let square = |at: &Point| Area::around(*at, half * 2.0 + 4.0, half * 2.0 + 4.0);
            let with_message = |at: &Point| {
                let (size, out) = (layout.message_text(), if centre.is_some_and(|s| at.x < s.x) { -1.0 } else { 1.0 });
                let (width, height) = (size * 6.0, size * 1.9);
                let above = centre.is_none_or(|s| at.y <= s.y + 1.0);
                let y = at.y + (half + height / 2.0 + 3.0) * if above { -1.0 } else { 1.0 };
                Area::around(Point { x: at.x + out * (width / 2.0 - half), y }, width, height)
            };
            let places = || std::iter::once(wanted).chain(around(centre.unwrap_or(wanted), layout, half));
            // On the small stages of the comparison, such a place would be beside another server.
            let roomy = places()
                .take_while(|_| layout.label_width > 0.0)
                .find(|at| taken.is_free(&square(at)) && taken.is_free(&with_message(at)));
            let at = roomy.or_else(|| places().find(|at| taken.is_free(&square(at)))).unwrap_or(wanted);
            taken.area(square(&at));
            let server = home.and_then(|s| layout.server(s)).map(|p| {
                let d = p.distance(at).max(1.0);
                p.towards(at, (layout.radius + 3.0) / d)
            });
            let holds =
                !c.ended && c.recipe.as_ref().is_some_and(|r| matches!(r.state, State::Holding | State::Unsure));
            Client { id: c.id, at, server, connected: c.connected, ended: c.ended, waiting: c.waiting.is_some(), holds }
        })
        .collect()
}

/// Places around a server, the nearest first, those away from the ring's middle before the others.
fn around(centre: Point, layout: &Layout, half: f64) -> impl Iterator<Item = Point> {
    let middle = Point { x: layout.width / 2.0, y: layout.height / 2.0 };
    let out = (centre.y - middle.y).atan2(centre.x - middle.x);
    let (first, step) = (layout.radius * 1.25 + half, half * 1.3);
    (0..14).flat_map(move |ring| {
        (0..24).map(move |turn| {
            let side = if turn % 2 == 0 { 1.0 } else { -1.0 };
            let angle = out + side * f64::from((turn + 1) / 2) * std::f64::consts::TAU / 24.0;
            let distance = first + f64::from(ring) * step;
            Point { x: centre.x + distance * angle.cos(), y: centre.y + distance * angle.sin() }
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scene::sample;
    use zebu_core::id::Epoch;
    use zebu_core::sim::view::{ConfigView, MembersView};

    #[test]
    fn a_leader_of_an_older_epoch_has_a_hollow_crown() {
        let mut view = sample::five();
        let stage = Stage::new(&view, 1152.0, 610.0);
        assert_eq!(stage.servers.iter().filter(|s| s.reigns).map(|s| s.id.0).collect::<Vec<_>>(), [3]);
        view.servers[4].state = DisplayState::Leading;
        view.servers[4].epoch = Epoch(1);
        let stage = Stage::new(&view, 1152.0, 610.0);
        assert_eq!(stage.servers.iter().filter(|s| s.reigns).map(|s| s.id.0).collect::<Vec<_>>(), [3]);
        view.servers[4].epoch = Epoch(3);
        let stage = Stage::new(&view, 1152.0, 610.0);
        assert_eq!(stage.servers.iter().filter(|s| s.reigns).map(|s| s.id.0).collect::<Vec<_>>(), [5]);
    }

    #[test]
    fn links_show_both_directions_and_who_follows_whom() {
        let stage = Stage::new(&sample::five(), 1152.0, 610.0);
        assert_eq!(stage.links.len(), 10);
        let find = |a, b| stage.links.iter().find(|l| l.a.0 == a && l.b.0 == b).unwrap();
        assert_eq!((find(1, 5).forth, find(1, 5).back), (Way::Cut, Way::Open));
        assert_eq!((find(2, 5).forth, find(2, 5).back), (Way::Slow(40), Way::Open));
        assert_eq!(find(1, 3).reign, Some("e2"));
        assert_eq!(find(1, 2).reign, None);
    }

    #[test]
    fn what_marks_a_link_lies_on_no_other_server() {
        for (width, height) in [(1152.0, 610.0), (1880.0, 520.0), (1920.0, 530.0), (776.0, 390.0), (390.0, 330.0)] {
            let stage = Stage::new(&sample::five(), width, height);
            let (r, text) = (stage.layout.radius, stage.layout.text);
            for l in &stage.links {
                let others = stage.servers.iter().filter(|s| s.id != l.a && s.id != l.b);
                let at = mark((l.from, l.to), others.clone(), &stage.layout);
                for s in others {
                    let (x, y) = ((at.x - s.at.x).abs(), (at.y - s.at.y - r).abs());
                    let on = at.distance(s.at) < r * 1.1 || (x < text * 2.8 && y < text * 0.8);
                    assert!(!on, "{}-{} is marked on server {}, {width} x {height}", l.a, l.b, s.id);
                }
            }
        }
    }

    #[test]
    fn clients_stand_beside_their_server_without_covering_each_other() {
        let stage = Stage::new(&sample::five(), 1152.0, 610.0);
        assert_eq!(stage.clients.len(), 2);
        let d = stage.clients[0].at.distance(stage.clients[1].at);
        assert!(d > stage.layout.client_radius() * 2.0, "{d}");
        for c in &stage.clients {
            for s in &stage.servers {
                assert!(c.at.distance(s.at) > stage.layout.radius + stage.layout.client_radius());
            }
        }
    }

    #[test]
    fn while_members_change_the_leader_shows_the_quorum_of_both_configurations() {
        let mut view = sample::five();
        let leader = &mut view.servers[2];
        let config = |voters: &[i64], quorum| ConfigView {
            version: leader.committed,
            voters: voters.iter().map(|id| ServerId(*id)).collect(),
            observers: vec![],
            quorum,
        };
        let (old, new) = (config(&[1, 2, 3], 2), config(&[1, 2, 3, 4, 5], 3));
        leader.outstanding = vec![(leader.logged, vec![ServerId(3), ServerId(4)])];
        leader.details.members = Some(MembersView { committed: old.clone(), proposed: Some(new) });
        let shown = Stage::new(&view, 1152.0, 610.0).servers[2].clone();
        assert_eq!((shown.acks.map(|a| (a.1, a.2)), shown.joint), (Some((1, 2)), Some((2, 3))));
        view.servers[2].details.members = Some(MembersView { committed: old, proposed: None });
        assert_eq!(Stage::new(&view, 1152.0, 610.0).servers[2].joint, None);
    }

    #[test]
    fn an_arc_has_the_value_of_the_models_clock() {
        use std::time::Duration;
        use zebu_core::sim::{World, WorldSpec};
        let mut view = sample::five();
        let clock = |what, left: u64| Timer { what, at: Instant(view.at.0 + left), whole: Duration::from_millis(2500) };
        let half = clock(TimerKind::LeaderSilent, 1_250_000);
        let tick = clock(TimerKind::Tick, 1_250_000);
        view.servers[0].details.timers = vec![half];
        view.servers[1].details.timers = vec![tick];
        let stage = Stage::new(&view, 1152.0, 610.0);
        let shown = stage.servers[0].clock.unwrap();
        assert_eq!((shown.share, shown.left, shown.urgent), (0.5, 1_250_000, true));
        assert_eq!(stage.servers[1].clock, None, "a rhythm is no patience");

        // The same in a world: at every moment, the arc is what is left of the core's own clock.
        let mut world = World::new(WorldSpec::default());
        let mut seen = 0;
        for _ in 0..400 {
            world.step().unwrap();
            let view = world.view();
            let stage = Stage::new(&view, 1152.0, 610.0);
            for (server, shown) in view.servers.iter().zip(&stage.servers) {
                if let (Some(timer), Some(clock)) = (server.details.timers.first(), shown.clock) {
                    let left = timer.at.0.saturating_sub(view.at.0);
                    assert_eq!(clock.left, left);
                    assert!((clock.share - left as f64 / timer.whole.as_micros() as f64).abs() < 1e-9);
                    seen += 1;
                }
            }
        }
        assert!(seen > 500, "{seen}");
    }

    #[test]
    fn votes_show_only_while_looking() {
        let mut view = sample::five();
        view.servers[0].state = DisplayState::Looking;
        let stage = Stage::new(&view, 1152.0, 610.0);
        assert_eq!(stage.servers[0].votes_for.map(|(s, _)| s.0), Some(3));
        assert_eq!(stage.servers[0].follows, None);
        assert_eq!(stage.servers[1].votes_for, None);
        assert_eq!(stage.servers[1].follows, Some(ServerId(3)));
    }
}
