//! The exercises of "Your turn". A seed decides what has happened before, and whose place the student takes. They are
//! ordinary scenarios, so the core makes every decision.

use crate::texts::{Key, Lang, Texts};
use serde_json::{Value, json};
use zebu_core::id::ServerId;
use zebu_core::rng::Rng;
use zebu_core::scenario::Run;

/// The lessons that have exercises.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    Write,
    Election,
    Recovery,
}

/// The same exercise for everyone who has its address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Exercise {
    pub subject: Subject,
    pub seed: u64,
}

impl Subject {
    pub const ALL: [Subject; 3] = [Subject::Write, Subject::Election, Subject::Recovery];

    /// The name of the lesson, which is also its name in an address.
    pub fn lesson(self) -> &'static str {
        match self {
            Subject::Write => "one-write",
            Subject::Election => "one-election",
            Subject::Recovery => "one-recovery",
        }
    }

    pub fn of_lesson(name: &str) -> Option<Subject> {
        Subject::ALL.into_iter().find(|subject| subject.lesson() == name)
    }
}

impl Exercise {
    pub fn first(subject: Subject) -> Exercise {
        Exercise { subject, seed: 1 }
    }

    pub fn next(self) -> Exercise {
        Exercise { seed: self.seed.wrapping_add(1), ..self }
    }

    /// The run, and the student's server in each of its passages. `None` would be a mistake here, which a test shows.
    pub fn script(self) -> Option<(Run, Vec<ServerId>)> {
        // Five servers need more ACKs and more comparisons.
        let servers = match self.subject {
            Subject::Write if self.seed.is_multiple_of(2) => 5,
            Subject::Election if self.seed % 3 == 2 || self.seed % 6 == 4 => 5,
            Subject::Write | Subject::Election | Subject::Recovery => 3,
        };
        let mut script = Script { servers, rng: Rng::new(self.seed), steps: Vec::new(), places: Vec::new(), value: 0 };
        let (title, about) = match self.subject {
            Subject::Write => (Key::ExerciseWrite, Key::ExerciseWriteAbout),
            Subject::Election => (Key::ExerciseElection, Key::ExerciseElectionAbout),
            Subject::Recovery => (Key::ExerciseRecovery, Key::ExerciseRecoveryAbout),
        };
        match self.subject {
            Subject::Write => script.write(),
            Subject::Election => script.election(self.seed),
            Subject::Recovery => script.recovery(self.seed),
        }

        let world = json!({
            "servers": servers, "seed": self.seed, "start": "none", "session_ms": 10_000,
            "settles_early": true, "first_vote": "present", "history_from_disk": true,
        });
        let name = format!("your-turn-{}", self.subject.lesson());
        let file =
            json!({ "name": name, "title": text(title), "about": text(about), "world": world, "steps": script.steps });
        zebu_scenario_file::read_bundled(&file.to_string()).ok().map(|file| (file.run, script.places))
    }
}

fn text(key: Key) -> Value {
    json!({ "en": Texts::load(Lang::En).t(key), "zh": Texts::load(Lang::Zh).t(key) })
}

/// The steps of an exercise.
struct Script {
    servers: u64,
    rng: Rng,
    steps: Vec<Value>,
    places: Vec<ServerId>,
    /// The last value that was written.
    value: u32,
}

impl Script {
    /// The student is the leader for one write, and a follower for the next.
    fn write(&mut self) {
        let leader = self.servers - self.rng.below(2);
        let followers = self.begin(leader);
        if self.rng.below(2) == 1 {
            self.press("kill", json!(followers[1]));
        }

        // One after the other, so the picture shows no disk with the write whose ACK is still on its way.
        for (place, to) in (0..).zip(&followers) {
            self.press("delay", json!({ "from": leader, "to": to, "ms": place * 40 }));
        }
        self.passage(leader, Key::ExerciseWriteLeader, Script::confirmed_write);
        // The other followers get the proposal later, so the student's ACK counts.
        self.passage(followers[0], Key::ExerciseWriteFollower, Script::confirmed_write);
    }

    /// All servers start at once. In turn, the student's server has all writes, lacks some, or has another epoch.
    fn election(&mut self, seed: u64) {
        let (you, late) = match seed % 3 {
            0 => self.differ_in_epochs(seed.is_multiple_of(2)),
            other => self.differ_in_writes(other == 2),
        };
        self.press("kill", json!("up"));

        // The worse votes come first, so the student both keeps and adopts one. A server that is behind would also relay
        // the best vote, so that reaches it late too.
        for from in &late {
            for to in (1..=self.servers).filter(|to| *to == you || !late.contains(to)) {
                self.press("delay", json!({ "from": from, "to": to, "ms": 30 }));
            }
        }
        self.passage(you, Key::ExerciseElectionOver, |script| {
            script.press("restart", json!("all"));
            script.until(json!({ "state": { "at": you, "is": "following" } }));
        });
    }

    /// Server 3 has the longest log, but the others have a later epoch. Returns the student's server, and those with a
    /// better vote.
    fn differ_in_epochs(&mut self, is_old_leader: bool) -> (u64, Vec<u64>) {
        self.begin(3);
        (0..self.rng.below(3)).for_each(|_| self.confirmed_write());
        self.lose_leader_with_write(false);

        if is_old_leader { (3, vec![1, 2]) } else { (1, vec![2]) }
    }

    /// Some servers miss writes. Returns the student's server, and those with a better vote.
    fn differ_in_writes(&mut self, is_behind: bool) -> (u64, Vec<u64>) {
        let leader = self.servers / 2 + 1;
        let mut others = self.begin(leader);
        // A server hears a worse vote only from one with a larger number. The others hear its vote first, and adopt it.
        let larger = others.iter().position(|server| *server > leader).unwrap_or(0);
        others.swap(0, larger);

        let behind: Vec<u64> = others.drain(..self.servers as usize / 2).collect();
        for server in &behind {
            self.press("kill", json!(server));
            (0..=self.rng.below(2)).for_each(|_| self.confirmed_write());
        }
        self.press("kill-client", json!("A"));

        others.push(leader);
        others.sort_unstable();
        let you = if is_behind { behind[behind.len() - 1] } else { others.remove(0) };
        (you, others)
    }

    /// The student is the leader when a server returns, and then a follower when the leader fails.
    fn recovery(&mut self, seed: u64) {
        self.begin(3);
        (0..self.rng.below(3)).for_each(|_| self.confirmed_write());
        let (leader, returning) = match seed % 3 {
            1 => {
                self.press("kill", json!(1));
                (0..=self.rng.below(2)).for_each(|_| self.confirmed_write());
                self.press("kill-client", json!("A"));
                (3, 1)
            }
            other => {
                self.lose_leader_with_write(other == 0);
                (2, 3)
            }
        };

        self.passage(leader, Key::ExerciseRecoveryLeader, |script| {
            script.press("restart", json!(returning));
            script.until(json!("agreed"));
        });
        self.passage(1, Key::ExerciseRecoveryFollower, |script| {
            script.press("kill", json!(leader));
            script.until(json!({ "state": { "at": 1, "is": "looking" } }));
            script.until(json!("agreed"));
        });
    }

    /// Server 3 stops with a write that only it has. With `goes_on`, the next leader commits one of its own.
    fn lose_leader_with_write(&mut self, goes_on: bool) {
        self.press("cut", json!({ "from": 3, "to": "1,2", "both": true }));
        self.ask("A");
        self.steps.push(json!({ "do": { "run": { "ms": 50 } } }));
        self.press("kill", json!(3));
        self.press("kill-client", json!("A"));
        self.steps.push(json!({ "do": { "press": "heal-all" } }));
        self.until(json!({ "all": [{ "leader": { "server": 2 } }, "agreed"] }));

        if goes_on {
            self.connect("B", 2);
            self.ask("B");
            self.until(json!({ "all": [{ "answered": { "client": "B" } }, "agreed"] }));
            self.press("kill-client", json!("B"));
        }
    }

    /// Starts all servers so that this one leads, with client A and a first write. Returns the others, shuffled.
    fn begin(&mut self, leader: u64) -> Vec<u64> {
        let first = leader - self.servers / 2..=leader;
        first.clone().for_each(|server| self.press("restart", json!(server)));
        self.until(json!({ "leader": { "server": leader } }));
        (1..=self.servers)
            .filter(|server| !first.contains(server))
            .for_each(|server| self.press("restart", json!(server)));
        self.until(json!("agreed"));

        self.connect("A", leader);
        self.confirmed_write();

        let mut others = Vec::new();
        for server in (1..=self.servers).filter(|server| *server != leader) {
            others.insert(self.rng.below(others.len() as u64 + 1) as usize, server);
        }
        others
    }

    /// The steps that `add` adds are a passage, in which the student is server `you`.
    fn passage(&mut self, you: u64, note: Key, add: impl FnOnce(&mut Script)) {
        let first = self.steps.len();
        add(self);
        self.steps[first]["note"] = text(note);
        self.steps[first]["show"] = json!({ "view": "one-message" });
        self.places.push(ServerId(you.cast_signed()));
    }

    fn connect(&mut self, client: &str, server: u64) {
        self.press("connect", json!({ "client": client, "server": server }));
        self.until(json!({ "connected": client }));
    }

    fn confirmed_write(&mut self) {
        self.ask("A");
        self.until(json!({ "all": [{ "answered": { "client": "A" } }, "agreed"] }));
    }

    fn ask(&mut self, client: &str) {
        self.value += 1;
        let line = format!("{} /x {}", if self.value == 1 { "create" } else { "set" }, self.value);
        self.press("ask", json!({ "client": client, "line": line }));
    }

    fn press(&mut self, action: &str, about: Value) {
        self.steps.push(json!({ "do": { "press": { action: about } } }));
    }

    fn until(&mut self, condition: Value) {
        self.steps.push(json!({ "do": { "until": { "condition": condition, "within_ms": 10_000 } } }));
    }
}
