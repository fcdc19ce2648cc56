//! Random scenarios that end shortly before servers have to make a kind of decision.

use crate::follow::decision::Kind;
use serde_json::{Value, json};
use zebu_core::protocol_event::VoteCriterion;
use zebu_core::rng::Rng;
use zebu_core::scenario::Run;

/// Milliseconds between the proposals to two followers.
const STAGGER: u64 = 40;

pub(super) struct RoundSituation {
    /// A scenario file without its steps.
    pub file: Value,
    pub steps: Vec<Value>,
}

/// What earlier leaders have left on the disk of a server.
#[derive(Clone)]
struct Disk {
    /// The epoch of each entry.
    log: Vec<u64>,
    epoch: u64,
    promised: u64,
}

impl RoundSituation {
    pub fn random(kind: Kind, field: VoteCriterion, rng: &mut Rng) -> RoundSituation {
        // With four servers, half of them is no majority.
        let servers = if kind == Kind::Commit { rng.between(3, 5) } else { 3 + 2 * rng.below(2) };

        // A leader that searched its disk before a SNAP would give that answer away.
        let world = json!({
            "servers": servers, "seed": rng.below(1_000_000), "start": "none", "session_ms": 10_000,
            "settles_early": true, "first_vote": "present", "history_from_disk": kind != Kind::Sync,
        });
        let file = json!({ "name": "situation", "title": "Situation", "world": world });
        let mut situation = RoundSituation { file, steps: Vec::new() };

        match kind {
            Kind::Commit | Kind::Ack => situation.write(servers, rng),
            Kind::Vote if field == VoteCriterion::Epoch => situation.start(&with_outdated_write(servers, rng), None),
            Kind::Vote => situation.start(&disks(servers, rng), None),
            Kind::Sync => {
                let mut disks = disks(servers, rng);
                let absent = stay_away(&mut disks, rng);
                situation.start(&disks, Some(absent));
            }
            Kind::Epoch => situation.start(&with_failed_leader(disks(servers, rng), rng), None),
        }
        situation
    }

    pub fn run(&self) -> Option<Run> {
        let mut file = self.file.clone();
        file["steps"] = json!(self.steps);
        zebu_scenario_file::read_bundled(&file.to_string()).ok().map(|file| file.run)
    }

    /// A client sends its second write to the leader. One follower may have stopped.
    fn write(&mut self, servers: u64, rng: &mut Rng) {
        let leader = servers - rng.below(2);
        let mut followers = shuffled((1..=servers).filter(|server| *server != leader), rng);
        (1..=leader).for_each(|server| self.press("restart", json!(server)));
        self.until(json!({ "leader": { "server": leader } }));
        (leader + 1..=servers).for_each(|server| self.press("restart", json!(server)));
        self.until(json!("agreed"));

        self.press("connect", json!({ "client": "A", "server": leader }));
        self.until(json!({ "connected": "A" }));
        self.press("ask", json!({ "client": "A", "line": "create /x 1" }));
        self.until(json!({ "all": [{ "answered": { "client": "A" } }, "agreed"] }));

        if let Some(stopped) = followers.pop_if(|_| rng.below(2) == 1) {
            self.press("kill", json!(stopped));
        }
        // One after the other, so the picture shows no disk with the write whose ACK is still on its way.
        for (place, to) in (0..).zip(followers) {
            self.press("delay", json!({ "from": leader, "to": to, "ms": place * STAGGER }));
        }
        self.press("ask", json!({ "client": "A", "line": "set /x 2" }));
    }

    /// The servers start from these disks. The one with the index `late` finds the others with a leader.
    fn start(&mut self, disks: &[Disk], late: Option<usize>) {
        let state = |disk: &Disk| json!({ "log": disk.log, "epoch": disk.epoch, "promised": disk.promised });
        self.file["initial_state"] = disks.iter().map(state).collect();

        for index in (0..disks.len()).filter(|index| Some(*index) != late) {
            self.press("restart", json!(index + 1));
        }
        if let Some(late) = late {
            self.until(json!("agreed"));
            self.press("restart", json!(late + 1));
        }
    }

    fn press(&mut self, action: &str, about: Value) {
        self.steps.push(json!({ "do": { "press": { action: about } } }));
    }

    fn until(&mut self, condition: Value) {
        self.steps.push(json!({ "do": { "until": { "condition": condition, "within_ms": 10_000 } } }));
    }
}

/// The disks after up to three leaders, each with another majority.
fn disks(servers: u64, rng: &mut Rng) -> Vec<Disk> {
    let first = Disk { log: vec![1; rng.between(1, 2) as usize], epoch: 1, promised: 1 };
    let mut disks = vec![first; servers as usize];

    for epoch in 1..=rng.between(1, 3) {
        let mut majority = shuffled(0..disks.len(), rng);
        majority.truncate(disks.len() / 2 + 1);
        lead(&mut disks, &majority, epoch, rng.below(3), rng);
    }
    disks
}

/// A leader has stopped with a write that only it has. The others have begun an epoch since, without a write.
fn with_outdated_write(servers: u64, rng: &mut Rng) -> Vec<Disk> {
    let mut disks = disks(servers, rng);
    let leader = winner(&disks, 0..disks.len()).unwrap_or_default();
    let epoch = disks[leader].epoch;
    disks[leader].log.push(epoch);

    let mut others = shuffled((0..disks.len()).filter(|server| *server != leader), rng);
    others.truncate(disks.len() / 2 + 1);
    lead(&mut disks, &others, epoch + 1, 0, rng);
    disks
}

/// A majority begins an epoch. Its leader stops before all its proposals have arrived.
fn lead(disks: &mut [Disk], majority: &[usize], epoch: u64, writes: u64, rng: &mut Rng) {
    let Some(leader) = winner(disks, majority.iter().copied()) else { return };
    let history = disks[leader].log.clone();

    for member in majority {
        let arrived = if *member == leader { writes } else { rng.between(0, writes) };
        let log = [history.clone(), vec![epoch; arrived as usize]].concat();
        disks[*member] = Disk { log, epoch, promised: epoch };
    }
}

/// Returns a server that stops, perhaps the leader with a write that only it has. The others may go on without it.
fn stay_away(disks: &mut [Disk], rng: &mut Rng) -> usize {
    let leader = winner(disks, 0..disks.len()).unwrap_or_default();
    let epoch = disks[leader].epoch;
    let absent = if rng.below(2) == 0 { leader } else { rng.below(disks.len() as u64) as usize };
    if absent == leader {
        disks[leader].log.push(epoch);
    }

    if rng.below(2) == 0 {
        let others: Vec<usize> = (0..disks.len()).filter(|server| *server != absent).collect();
        lead(disks, &others, epoch + 1, rng.between(1, 2), rng);
    }
    absent
}

/// While the best server was away, the second best was elected a few times. Each time it stopped just after it had
/// stored a new epoch.
fn with_failed_leader(mut disks: Vec<Disk>, rng: &mut Rng) -> Vec<Disk> {
    let best = winner(&disks, 0..disks.len());
    let latest = disks.iter().map(|disk| disk.promised).max().unwrap_or_default();
    if let Some(second) = winner(&disks, (0..disks.len()).filter(|server| Some(*server) != best)) {
        disks[second].promised = latest + rng.between(1, 3);
    }
    disks
}

/// Whom these servers have elected. Of two logs of one epoch, the longer one is newer.
fn winner(disks: &[Disk], among: impl Iterator<Item = usize>) -> Option<usize> {
    among.max_by_key(|server| (disks[*server].epoch, disks[*server].log.len(), *server))
}

fn shuffled<T>(items: impl Iterator<Item = T>, rng: &mut Rng) -> Vec<T> {
    let mut shuffled = Vec::new();
    for item in items {
        shuffled.insert(rng.below(shuffled.len() as u64 + 1) as usize, item);
    }
    shuffled
}
