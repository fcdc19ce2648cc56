//! Makes random runs. In each round a bare majority works without the other servers, until it is interrupted.
//!
//! A write is only lost when one majority doesn't know what another has done. Faults at random times rarely get there.
//! The rounds don't depend on which rule is broken or which bug is planted.

use super::finding::HarmfulRun;
use super::plan::{Plan, Wait};
use super::trial::{Goal, ShrinkTrial};
use crate::sim::command::Command;
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};
use zebu_protocol::config::MemberKind;
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;

/// The znodes that a run may create, one for each round.
const PATHS: [&str; 5] = ["/a", "/b", "/c", "/d", "/e"];

const SLOW_DISK_MS: u32 = 300;

/// Long enough for a message and a sync.
const SETTLE_MS: u32 = 30;

/// Long enough to open a session on all servers.
const CONNECT_MS: u32 = 200;

struct Rounds<'a> {
    trial: ShrinkTrial,
    rng: &'a mut Rng,
    servers: Vec<ServerId>,
    /// The other servers are cut off. Otherwise they crash.
    partitions: bool,
    last_leader: Option<ServerId>,
    /// The writes whose answer the writer didn't wait for.
    uncertain: Vec<&'static str>,
}

/// Continues a plan with random rounds until a write is lost.
pub(super) fn try_rounds(start: Plan, rng: &mut Rng) -> Option<HarmfulRun> {
    let trial = ShrinkTrial::of(start, Goal::LostWrite);
    let servers = trial.world.server_ids().collect();
    let partitions = rng.below(3) == 0;
    let mut rounds = Rounds { trial, rng, servers, partitions, last_leader: None, uncertain: Vec::new() };

    rounds.connect_writer()?;
    PATHS.into_iter().find_map(|path| rounds.play(path))
}

impl Rounds<'_> {
    fn one_in(&mut self, count: u64) -> bool {
        self.rng.below(count) == 0
    }

    fn connect_writer(&mut self) -> Option<()> {
        self.trial.wait(Wait::Serving(self.servers.clone()));
        self.last_leader = self.trial.world.leader();

        self.trial.give(Command::Connect { client: self.trial.played.writer, server: self.last_leader? });
        self.trial.wait(Wait::Millis(CONNECT_MS));
        Some(())
    }

    fn play(&mut self, path: &'static str) -> Option<HarmfulRun> {
        let group = if path == PATHS[0] && self.one_in(2) { self.servers.clone() } else { self.draw_majority() };
        let victim = *self.rng.pick(&group)?;
        self.switch_to(&group);
        if self.one_in(4) {
            self.trial.give(Command::DiskDelay { server: victim, millis: SLOW_DISK_MS });
        }

        let needs_election = self.trial.world.leader().is_none();
        if needs_election && self.one_in(3) {
            self.trial.wait(Wait::Epoch(victim));
            self.last_leader = self.trial.world.processes().running_server(victim)?.peer().leader();
            self.crash(&group);
            return None;
        }

        self.trial.wait(Wait::Serving(group.clone()));
        if let Some(finding) = self.trial.finding() {
            return Some(finding);
        }

        self.last_leader = self.trial.world.leader();
        self.work(&group, victim, path)?;
        if !self.partitions && self.one_in(2) {
            self.crash(&group);
        }
        None
    }

    /// More often than not, it lacks the last leader.
    fn draw_majority(&mut self) -> Vec<ServerId> {
        let size = self.servers.len() / 2 + 1;
        let mut group = self.servers.clone();
        if group.len() > size && self.one_in(2) {
            group.retain(|id| Some(*id) != self.last_leader);
        }
        while group.len() > size {
            group.remove(self.rng.below(group.len() as u64) as usize);
        }
        group
    }

    fn others(&self, group: &[ServerId]) -> Vec<ServerId> {
        self.servers.iter().copied().filter(|id| !group.contains(id)).collect()
    }

    fn switch_to(&mut self, group: &[ServerId]) {
        let others = self.others(group);
        if self.partitions && !others.is_empty() {
            self.trial.give(Command::HealAll);
            self.trial.give(Command::Partition { groups: vec![group.to_vec(), others] });
        } else {
            for server in others {
                self.trial.give(Command::Kill { server });
            }
        }

        for &server in group {
            self.trial.give(Command::Restart { server });
        }
    }

    /// The leader crashes last, so it may have a transaction that nobody else has.
    fn crash(&mut self, group: &[ServerId]) {
        for &server in group.iter().filter(|id| Some(**id) != self.last_leader) {
            self.trial.give(Command::Kill { server });
        }
        if let Some(server) = self.last_leader {
            self.trial.wait(Wait::Millis(SETTLE_MS));
            self.trial.give(Command::Kill { server });
        }
    }

    /// The writer reads and writes at the leader; `None` if there is no leader.
    fn work(&mut self, group: &[ServerId], victim: ServerId, path: &'static str) -> Option<()> {
        let (leader, client) = (self.last_leader?, self.trial.played.writer);
        for uncertain in self.uncertain.clone() {
            self.ask(format!("get {uncertain}"), Wait::Answer(client));
        }
        if path != PATHS[0] && self.one_in(2) {
            return Some(());
        }

        if self.one_in(2) {
            self.uncertain.push(path);
            self.ask(format!("create {path}"), Wait::Proposal(leader));
            return Some(());
        }

        if self.one_in(3) {
            self.trial.give(Command::DiskFail { server: victim });
        }
        self.ask(format!("create {path}"), Wait::Answer(client));

        if self.trial.played.spec.reconfig && self.one_in(2) {
            let members = self.others(group).into_iter().chain([leader]);
            let members = members.map(|id| (id, MemberKind::Participant)).collect();
            self.trial.give(Command::ReplaceMembers { client, members });
            self.trial.wait(Wait::Answer(client));
        }
        Some(())
    }

    fn ask(&mut self, line: String, until: Wait) {
        self.trial.give(Command::Ask { client: self.trial.played.writer, line, via: self.last_leader });
        self.trial.wait(until);
    }
}
