//! The znodes of a server, and what clients make of them: who holds a lock, who waits for whom, what is in a queue. All of
//! it is read from the znodes, their owners and the watches; a client's recipe only says what its znodes are for.

use zebu_core::collections::{BTreeSet, order};
use zebu_core::id::{ServerId, SessionId};
use zebu_core::recipe::{Kind, State};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::data::ZnodeDetails;
use zebu_core::sim::view::{ClientView, DisplayState, WorldView};
use zebu_core::tree::NodeKind;
use zebu_core::wire::client::WatchType;

/// The most znodes that are listed; the rest are counted.
pub const ROWS: usize = 120;

/// A znode in the list.
#[derive(Clone, Debug, PartialEq)]
pub struct ZnodeRow {
    /// Depth, 0 for the root.
    pub depth: usize,
    /// The last part of its path.
    pub name: String,
    /// All that its server knows.
    pub details: ZnodeDetails,
    /// The client whose session owns it.
    pub owner: Option<ClientId>,
    /// Its name ends in a counter.
    pub sequential: bool,
    /// The clients that watch it, on any server, and how.
    pub watchers: Vec<(ClientId, WatchType)>,
}

/// What a group of znodes is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Use {
    /// A lock or an election on one znode.
    Lock,
    /// A lock with a queue.
    LockQueue,
    /// Items to be worked on.
    Queue,
    /// A barrier: closed while its znode exists.
    Barrier,
    /// A barrier that opens when enough clients are there.
    DoubleBarrier,
    /// The members that are present.
    Members,
    /// The collectors and their sources.
    Assignment,
}

impl Use {
    /// What the znodes of a recipe are for; `None` if a single value is all there is.
    fn of(kind: Kind) -> Option<Use> {
        match kind {
            Kind::Lock | Kind::Election => Some(Use::Lock),
            Kind::QueueLock | Kind::ReadLock | Kind::WriteLock => Some(Use::LockQueue),
            Kind::Producer | Kind::Consumer => Some(Use::Queue),
            Kind::Barrier => Some(Use::Barrier),
            Kind::DoubleBarrier => Some(Use::DoubleBarrier),
            Kind::Member | Kind::Members => Some(Use::Members),
            Kind::Collector | Kind::Assigner => Some(Use::Assignment),
            Kind::Config | Kind::Naming => None,
        }
    }

    /// Its name in texts and style rules.
    pub fn name(self) -> &'static str {
        match self {
            Use::Lock => "lock",
            Use::LockQueue => "lock-queue",
            Use::Queue => "queue",
            Use::Barrier => "barrier",
            Use::DoubleBarrier => "double-barrier",
            Use::Members => "members",
            Use::Assignment => "assignment",
        }
    }
}

/// What somebody or something in a picture does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It has the lock, or works on an item, or is in.
    Holds,
    /// It waits.
    Waits,
    /// It is there.
    Present,
    /// Its client is dead or cut off, its session not over yet.
    Gone,
}

impl Standing {
    /// Its name in texts and style rules.
    pub fn name(self) -> &'static str {
        match self {
            Standing::Holds => "holds",
            Standing::Waits => "waits",
            Standing::Present => "present",
            Standing::Gone => "gone",
        }
    }
}

/// One place in a picture.
#[derive(Clone, Debug, PartialEq)]
pub struct Station {
    /// Its client.
    pub client: Option<ClientId>,
    /// The last part of its znode's path; empty without one.
    pub znode: String,
    /// What is in the znode.
    pub data: String,
    /// What it does.
    pub standing: Standing,
    /// The client whose znode it watches.
    pub waits_for: Option<ClientId>,
}

/// A recipe as a picture.
#[derive(Clone, Debug, PartialEq)]
pub struct Picture {
    /// What it is.
    pub what: Use,
    /// Its znode.
    pub path: String,
    /// The znode that closes a barrier, or opens a double one, exists.
    pub marked: bool,
    /// From the first to the last.
    pub stations: Vec<Station>,
}

/// Everything that the data view shows.
#[derive(Clone, Debug, PartialEq)]
pub struct DataView {
    /// Whose znodes these are.
    pub server: ServerId,
    /// In path order.
    pub rows: Vec<ZnodeRow>,
    /// More that are not listed.
    pub more: usize,
    /// One for each recipe that runs.
    pub pictures: Vec<Picture>,
}

impl DataView {
    /// The znodes of the selected server; if it is down, of another one. `None` if none runs.
    pub fn new(world: &dyn crate::world::World, view: &WorldView, selected: ServerId) -> Option<DataView> {
        let runs = |id: ServerId| view.servers.iter().any(|s| s.id == id && s.state != DisplayState::Down);
        let leader = view.servers.iter().filter(|s| s.state == DisplayState::Leading).max_by_key(|s| s.epoch);
        let any = view.servers.iter().map(|s| s.id);
        let server = [selected].into_iter().chain(leader.map(|s| s.id)).chain(any).find(|id| runs(*id))?;
        // A server knows only the watches of its own clients.
        let watches = view.servers.iter().flat_map(|s| world.znodes(s.id)).flat_map(|z| {
            let path = z.path;
            z.watches.into_iter().map(move |w| (path.clone(), w.session, w.kind))
        });
        Some(DataView::of(server, world.znodes(server), &watches.collect::<Vec<_>>(), &view.clients))
    }

    fn of(
        server: ServerId,
        znodes: Vec<ZnodeDetails>,
        watches: &[(String, SessionId, WatchType)],
        clients: &[ClientView],
    ) -> DataView {
        let client = |session: SessionId| clients.iter().find(|c| c.session == Some(session)).map(|c| c.id);
        let mut rows: Vec<ZnodeRow> = znodes
            .into_iter()
            .map(|details| {
                let name = details.path.rsplit('/').next().filter(|name| !name.is_empty()).unwrap_or("/").to_string();
                let of_path = watches.iter().filter(|(path, ..)| *path == details.path);
                ZnodeRow {
                    depth: if details.path == "/" { 0 } else { details.path.matches('/').count() },
                    sequential: number(&name).is_some(),
                    name,
                    owner: if let NodeKind::Ephemeral(session) = details.kind { client(session) } else { None },
                    watchers: of_path.filter_map(|(_, session, kind)| Some((client(*session)?, *kind))).collect(),
                    details,
                }
            })
            .collect();
        let pictures = pictures(&rows, clients);
        let more = rows.len().saturating_sub(ROWS);
        rows.truncate(ROWS);
        DataView { server, rows, more, pictures }
    }
}

/// The counter at the end of a sequential znode's name.
fn number(name: &str) -> Option<u32> {
    let start = name.len().checked_sub(10)?;
    name.get(start..).filter(|end| end.bytes().all(|b| b.is_ascii_digit()))?.parse().ok()
}

fn pictures(rows: &[ZnodeRow], clients: &[ClientView]) -> Vec<Picture> {
    let mut known: BTreeSet<(Use, &str)> = BTreeSet::new();
    for recipe in clients.iter().filter_map(|c| c.recipe.as_ref()) {
        if !matches!(recipe.state, State::Over | State::Failed) {
            known.extend(Use::of(recipe.kind).map(|what| (what, recipe.path.as_str())));
        }
    }
    known.into_iter().map(|(what, path)| picture(what, path, &Znodes { rows, clients })).collect()
}

struct Znodes<'a> {
    rows: &'a [ZnodeRow],
    clients: &'a [ClientView],
}

impl<'a> Znodes<'a> {
    fn at(&self, path: &str) -> Option<&'a ZnodeRow> {
        self.rows.iter().find(|row| row.details.path == path)
    }

    /// The children of a znode: sequential ones by their counters, the others by their names.
    fn below(&self, path: &str) -> Vec<&'a ZnodeRow> {
        let parent = path.trim_end_matches('/');
        let is_child = |row: &&ZnodeRow| {
            row.details
                .path
                .strip_prefix(parent)
                .and_then(|rest| rest.strip_prefix('/'))
                .is_some_and(|name| !name.is_empty() && !name.contains('/'))
        };
        let mut children: Vec<&ZnodeRow> = self.rows.iter().filter(is_child).collect();
        order::sort_by_key(&mut children, |row| number(&row.name).unwrap_or(0));
        children
    }

    /// Clients that run a recipe for this at this path.
    fn busy(&self, what: Use, path: &'a str) -> impl Iterator<Item = &'a ClientView> + use<'a> {
        self.clients.iter().filter(move |c| {
            !c.ended && c.recipe.as_ref().is_some_and(|r| Use::of(r.kind) == Some(what) && r.path == path)
        })
    }

    fn standing(&self, client: ClientId) -> Standing {
        let Some(client) = self.clients.iter().find(|c| c.id == client) else { return Standing::Gone };
        match client.recipe.as_ref().map(|r| r.state) {
            _ if client.ended || client.cut || client.paused => Standing::Gone,
            Some(State::Holding | State::Unsure) => Standing::Holds,
            Some(State::Waiting | State::Trying | State::Leaving | State::Away) => Standing::Waits,
            Some(State::Watching | State::Idle | State::Over | State::Failed) | None => Standing::Present,
        }
    }

    /// A znode with its owner.
    fn station(&self, row: &ZnodeRow) -> Station {
        Station {
            client: row.owner,
            znode: row.name.clone(),
            data: row.details.data.clone(),
            standing: row.owner.map_or(Standing::Present, |c| self.standing(c)),
            waits_for: None,
        }
    }

    /// Clients without a znode of their own that watch this one.
    fn waiting(&self, what: Use, path: &'a str, on: Option<&ZnodeRow>) -> Vec<Station> {
        let holder = on.and_then(|row| row.owner);
        let watches = |c: &ClientView| on.is_some_and(|row| row.watchers.iter().any(|(who, _)| *who == c.id));
        let waiting = self.busy(what, path).filter(|c| Some(c.id) != holder && watches(c));
        waiting.map(|c| Station { waits_for: holder, ..alone(c.id, Standing::Waits) }).collect()
    }
}

fn alone(client: ClientId, standing: Standing) -> Station {
    Station { client: Some(client), znode: String::new(), data: String::new(), standing, waits_for: None }
}

fn picture<'a>(what: Use, path: &'a str, znodes: &Znodes<'a>) -> Picture {
    let own = znodes.at(path);
    let (marked, stations) = match what {
        Use::Lock => {
            let holder = own.map(|row| znodes.station(row));
            (own.is_some(), holder.into_iter().chain(znodes.waiting(what, path, own)).collect())
        }
        Use::Barrier => (own.is_some(), znodes.waiting(what, path, own)),
        Use::LockQueue => (own.is_some(), queue(znodes, &znodes.below(path))),
        Use::DoubleBarrier => {
            let inside = znodes.below(path);
            let ready = inside.iter().any(|row| row.name == "ready");
            (ready, inside.iter().filter(|row| row.name != "ready").map(|row| znodes.station(row)).collect())
        }
        Use::Queue => (own.is_some(), items(znodes, path)),
        Use::Members => (own.is_some(), znodes.below(path).iter().map(|row| znodes.station(row)).collect()),
        Use::Assignment => (own.is_some(), znodes.below(path).iter().map(|row| collector(znodes, row)).collect()),
    };
    Picture { what, path: path.into(), marked, stations }
}

/// Each client waits for the owner of the znode that it watches.
fn queue(znodes: &Znodes<'_>, children: &[&ZnodeRow]) -> Vec<Station> {
    let watched = |by: ClientId| children.iter().find(|row| row.watchers.iter().any(|(who, _)| *who == by));
    let stations = children.iter().map(|row| {
        let waits_for = row.owner.and_then(watched).and_then(|before| before.owner);
        Station { waits_for, ..znodes.station(row) }
    });
    stations.collect()
}

/// The items of a queue, each with the client that works on it, and the clients that wait for one.
fn items(znodes: &Znodes<'_>, path: &str) -> Vec<Station> {
    let taken = znodes.below(&format!("{path}/taken"));
    let items = znodes.below(&format!("{path}/items"));
    let mut stations: Vec<Station> = items
        .iter()
        .map(|item| {
            let client = taken.iter().find(|claim| claim.name == item.name).and_then(|claim| claim.owner);
            let standing = match client.map(|c| znodes.standing(c)) {
                Some(Standing::Gone) => Standing::Gone,
                Some(_) => Standing::Holds,
                None => Standing::Present,
            };
            Station { client, standing, ..znodes.station(item) }
        })
        .collect();
    let idle = znodes.clients.iter().filter(|c| {
        !c.ended
            && c.recipe
                .as_ref()
                .is_some_and(|r| r.kind == Kind::Consumer && r.path == path && r.state == State::Waiting)
    });
    stations.extend(idle.map(|c| alone(c.id, Standing::Waits)));
    stations
}

/// A collector with its sources, and with its load if it reports one.
fn collector(znodes: &Znodes<'_>, row: &ZnodeRow) -> Station {
    let client = znodes.clients.iter().find(|c| c.id.to_string() == row.name).map(|c| c.id);
    let standing = client.map_or(Standing::Present, |c| match znodes.standing(c) {
        Standing::Gone => Standing::Gone,
        _ => Standing::Present,
    });
    Station { client, standing, ..znodes.station(row) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::sim::World;
    use zebu_core::sim::WorldSpec;
    use zebu_core::sim::command::Command;
    use zebu_core::time::Instant;

    fn world(clients: u32) -> World {
        let mut world = World::new(WorldSpec { servers: 3, ..WorldSpec::default() });
        while !world.is_agreed() {
            assert!(world.step().is_some());
        }
        for n in 0..clients {
            let server = ServerId(i64::from(n % 3) + 1);
            world.command(&Command::Connect { client: ClientId(n), server }).unwrap();
        }
        run(&mut world, 500);
        world
    }

    fn run(world: &mut World, ms: u64) {
        let end = Instant(world.now().0 + ms * 1000);
        world.run_until(end);
    }

    fn start(world: &mut World, client: u32, line: &str) {
        world.command(&Command::RunRecipe { client: ClientId(client), line: line.into() }).unwrap();
        run(world, 400);
    }

    fn look(world: &World) -> DataView {
        DataView::new(&zebu_core::compare::AnyWorld::ZooKeeper(Box::new(world.clone())), &world.view(), ServerId(1))
            .unwrap()
    }

    #[test]
    fn in_a_lock_with_a_queue_each_waits_for_the_one_before() {
        let mut world = world(3);
        (0..3).for_each(|n| start(&mut world, n, "queue-lock /locks"));
        let data = look(&world);
        let [lock] = &data.pictures[..] else { panic!("{:?}", data.pictures) };
        let seen: Vec<_> = lock.stations.iter().map(|s| (s.client, s.standing, s.waits_for)).collect();
        let (a, b, c) = (Some(ClientId(0)), Some(ClientId(1)), Some(ClientId(2)));
        let all = [(a, Standing::Holds, None), (b, Standing::Waits, a), (c, Standing::Waits, b)];
        assert_eq!((lock.what, seen), (Use::LockQueue, all.to_vec()));
        let row = data.rows.iter().find(|r| r.owner == b).unwrap();
        assert!(row.sequential && row.depth == 2 && row.watchers == [(ClientId(2), WatchType::Data)], "{row:?}");
    }

    #[test]
    fn in_a_lock_on_one_znode_all_wait_for_its_owner() {
        let mut world = world(3);
        (0..3).for_each(|n| start(&mut world, n, "lock /lock"));
        let data = look(&world);
        let waits: Vec<_> = data.pictures[0].stations.iter().map(|s| (s.standing, s.waits_for)).collect();
        let waiting = (Standing::Waits, Some(ClientId(0)));
        assert_eq!(waits, [(Standing::Holds, None), waiting, waiting]);
    }

    #[test]
    fn an_item_that_is_worked_on_stays_in_the_queue() {
        let mut world = world(3);
        start(&mut world, 0, "producer /queue a b");
        start(&mut world, 1, "consumer /queue");
        run(&mut world, 500);
        let data = look(&world);
        let seen: Vec<_> = data.pictures[0].stations.iter().map(|s| (s.data.as_str(), s.client, s.standing)).collect();
        assert_eq!(seen, [("a", Some(ClientId(1)), Standing::Holds), ("b", None, Standing::Present)]);
    }

    #[test]
    fn without_a_recipe_there_is_no_picture_whatever_the_znodes_are_called() {
        let mut world = world(1);
        for line in ["create /locks", "create -e -s /locks/lock- A"] {
            world.command(&Command::Ask { client: ClientId(0), line: line.into(), via: None }).unwrap();
            run(&mut world, 300);
        }
        let data = look(&world);
        assert!(data.pictures.is_empty() && data.rows.iter().any(|r| r.sequential && r.owner == Some(ClientId(0))));
        world.command(&Command::Kill { server: ServerId(1) }).unwrap();
        assert_ne!(look(&world).server, ServerId(1), "another server that runs");
    }
}
