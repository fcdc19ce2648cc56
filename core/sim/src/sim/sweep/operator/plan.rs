//! Draws what the operator of a seed does, and what the ensemble must achieve after each step.
//!
//! A plan demands only what a correct protocol can give. Each procedure begins and ends with all members in sync.

use crate::sim::command::{Command, DiskDamage, MemberList, Operation};
use crate::sim::sweep_streams;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::collections::{BTreeMap, BTreeSet};
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;

/// The number of machines. Those that aren't members are stopped.
pub(in crate::sim::sweep) const MACHINES: u32 = 5;

/// After this many seconds, a write is in the floor of each voter, and the others have stored that it has the write.
const RECORDED_AFTER_SECONDS: u32 = 7;

/// One step of a plan.
#[derive(Clone, Debug)]
pub(super) enum PlanStep {
    /// The operator gives this command.
    Give(Command),
    Wait(Duration),
    /// Random faults of the running servers for this time.
    Faults(Duration),
    /// A write must be answered.
    Write,
    /// These servers must serve, with everything on their disks that was committed when the step began.
    InSync(Vec<ServerId>),
    /// A `reconfig` to these members must succeed.
    Reconfig(MemberList),
    /// The leader is killed, and restarts within a second.
    RestartLeader,
    /// The server gets the data directory of another ensemble. The number is that ensemble's epoch minus this one's.
    Foreign(ServerId, i64),
    /// One of the server's files is deleted.
    DeleteFile(ServerId),
    /// The server's log loses its end or a file, with a transaction that its manifest requires.
    ShortenLog(ServerId),
}

/// Draws the steps of a seed. With `reconfig`, members change by that request, otherwise by rolling restarts.
pub(super) fn draw(seed: u64, reconfig: bool) -> Vec<PlanStep> {
    let mut plan = Planner {
        rng: Rng::new(seed).fork(sweep_streams::OPERATOR_PLAN),
        reconfig,
        members: MemberList::default(),
        lists: BTreeMap::new(),
        running: BTreeSet::new(),
        was_replicated: false,
        steps: Vec::new(),
    };
    plan.found();

    for _ in 0..plan.rng.between(1, 3) {
        match plan.rng.below(13) {
            0 => plan.restore(),
            _ if plan.members.voters.len() < 3 => plan.change_members(),
            1 | 2 => plan.foreign_directory(),
            3 => plan.old_copy(),
            4 => plan.deleted_file(),
            5 => plan.replace_disk(),
            10.. => plan.loss_at_needed_voter(),
            _ => plan.change_members(),
        }
        plan.expect_all();
        if plan.rng.below(2) == 0 {
            plan.disturb();
            plan.expect_all();
        }
    }
    plan.steps
}

/// The steps so far, and the state that they lead to.
struct Planner {
    rng: Rng,
    reconfig: bool,
    members: MemberList,
    /// What the operator last wrote into each server's configuration.
    lists: BTreeMap<ServerId, MemberList>,
    running: BTreeSet<ServerId>,
    /// Whether the ensemble has had more than one member before some change of members.
    was_replicated: bool,
    steps: Vec<PlanStep>,
}

impl Planner {
    /// Plans the first start of the ensemble, with 1, 3 or 5 voters.
    fn found(&mut self) {
        let sizes = [(1, 0), (1, 0), (3, 0), (3, 0), (3, 0), (3, 0), (3, 1), (5, 0)];
        let (voters, observers) = sizes[self.rng.below(sizes.len() as u64) as usize];
        let mut spare = self.spare().into_iter();
        self.members.voters.extend(spare.by_ref().take(voters));
        self.members.observers.extend(spare.take(observers));

        for server in self.shuffled_members() {
            self.configure(server, self.members.clone());
            self.start(server);
        }
        self.expect_all();
    }

    fn change_members(&mut self) {
        if self.members.ids().count() > 1 {
            self.was_replicated = true;
        }
        let next = self.next_members();
        let old = core::mem::replace(&mut self.members, next);
        for server in self.shuffled_members().into_iter().filter(|id| !old.contains(*id)) {
            self.wipe(server);
        }

        if self.reconfig {
            self.reconfigure(&old);
        } else if let [only] = old.voters[..] {
            self.grow_from(only);
        } else {
            self.roll(&old);
        }
    }

    /// Draws the members after the next change.
    fn next_members(&mut self) -> MemberList {
        let mut next = self.members.clone();
        next.voters = self.shuffled(next.voters);
        let spare = self.spare().into_iter();

        match (next.voters.len(), self.rng.below(6)) {
            // The observers become voters.
            _ if !next.observers.is_empty() => next.voters.append(&mut next.observers),
            (1, _) | (3, 0 | 1) => next.voters.extend(spare.take(2)),
            (3, 2) => next.voters.extend(spare.take(1)),
            (3, 3) => next.voters.truncate(1),
            // One machine is replaced.
            (3, 4) => next.voters = next.voters.into_iter().skip(1).chain(spare.take(1)).collect(),
            // Some voters get other ports.
            (voters, 5) => {
                let count = if self.reconfig { self.rng.between(1, voters as u64) } else { 1 };
                next.moved.extend(next.voters.iter().take(count as usize));
            }
            _ => next.voters.truncate(3),
        }
        next
    }

    /// Plans the change from `old` to `self.members` by a `reconfig` request.
    fn reconfigure(&mut self, old: &MemberList) {
        for server in self.shuffled_members().into_iter().filter(|id| !old.contains(*id)) {
            let mut list = old.clone();
            list.voters.push(server);
            self.configure(server, list);
            self.start(server);
        }
        self.expect_all();

        self.steps.push(PlanStep::Reconfig(self.members.clone()));
        self.steps.push(PlanStep::InSync(self.members.ids().collect()));
        for server in self.leaving(old) {
            self.stop(server);
        }
    }

    /// A rolling restart. Servers that leave stop first: otherwise the old and the new list could each have a quorum.
    fn roll(&mut self, old: &MemberList) {
        for server in self.leaving(old) {
            self.stop(server);
            if self.has_quorum(old) {
                self.expect_all();
            }
        }

        for server in self.shuffled_members() {
            if self.running.contains(&server) {
                self.stop(server);
                if self.has_quorum(old) && self.rng.below(3) > 0 {
                    self.steps.push(PlanStep::Write);
                }
            }
            self.configure(server, self.members.clone());
            self.start(server);
            if self.has_quorum(old) {
                self.steps.push(PlanStep::Write);
            }
            if self.has_both_quorums(old) {
                // A server with the old list may not know the leader.
                let updated = self.running.iter().filter(|id| self.lists.get(id) == Some(&self.members));
                self.steps.push(PlanStep::InSync(updated.copied().collect()));
            }
        }
    }

    /// Whether the running servers can elect a leader, while some of them still have the `old` list.
    fn has_quorum(&self, old: &MemberList) -> bool {
        // Whether a majority of the voters in `list` run with exactly that list.
        let agrees = |list| is_majority(list, |id| self.running.contains(id) && self.lists.get(id) == Some(list));
        // The new list is only enough if the old one can't have commits that the running servers lack. Those could be
        // on stopped servers with the old list, and on servers that have left.
        let is_rolled = self.members.ids().all(|id| self.lists.get(&id) != Some(old));
        let is_shrinking = self.members.ids().all(|id| old.contains(id));
        let knows_all = is_rolled || is_shrinking || !is_majority(old, |id| !self.running.contains(id));
        agrees(old) || (agrees(&self.members) && knows_all) || self.has_both_quorums(old)
    }

    /// Whether the running servers reach each other, and are a quorum of both lists.
    fn has_both_quorums(&self, old: &MemberList) -> bool {
        let votes =
            |id: &ServerId| self.running.contains(id) && self.lists.get(id).is_some_and(|own| own.voters.contains(id));
        old.moved == self.members.moved && is_majority(old, votes) && is_majority(&self.members, votes)
    }

    /// Plans how the single server `only` becomes three. If both empty servers start before it, they can't tell that
    /// from a first start. They then found a new ensemble, to which the data of `only` is foreign.
    fn grow_from(&mut self, only: ServerId) {
        self.stop(only);
        let order = self.shuffled_members();
        let is_late = order.last() == Some(&only);
        if is_late {
            self.operate(only, Operation::LeaveBehind);
        }

        for server in order {
            self.configure(server, self.members.clone());
            self.start(server);
            // Two of the three must serve, with one exception. If `only` once had other members, it can't know whether
            // they have gone on without it, until all servers say that they haven't.
            if self.running.len() == 2 && (is_late || !self.was_replicated) {
                self.expect_all();
            }
        }
        if is_late {
            self.go_on_without(only);
        }
    }

    fn replace_disk(&mut self) {
        let server = self.any_member();
        self.start_empty(server);
    }

    fn foreign_directory(&mut self) {
        for _ in 0..self.rng.below(2) {
            self.elect();
        }
        let server = self.any_member();
        self.take_out(server);
        self.give_foreign_data(server);
        self.bring_back(server);
        self.go_on_without(server);
    }

    fn give_foreign_data(&mut self, server: ServerId) {
        let epochs_ahead = [-1, 0, 0, 1, 5][self.rng.below(5) as usize];
        self.steps.push(PlanStep::Foreign(server, epochs_ahead));
    }

    /// The other servers must serve through further elections or faults while the server with `foreign` data runs. Then
    /// its disk is emptied, and it joins them.
    fn go_on_without(&mut self, foreign: ServerId) {
        self.running.remove(&foreign);
        self.expect_all();
        for _ in 0..self.rng.between(1, 2) {
            self.disturb();
            self.expect_all();
        }
        self.start_empty(foreign);
    }

    fn old_copy(&mut self) {
        let server = self.any_member();
        self.stop(server);
        self.operate(server, Operation::CopyDirectory);
        self.start(server);
        self.expect_all();
        if self.rng.below(2) == 0 {
            self.elect();
        }

        self.take_out(server);
        self.operate(server, Operation::PutCopyBack);
        self.bring_back(server);
    }

    fn deleted_file(&mut self) {
        for _ in 0..self.rng.between(1, 2) {
            self.elect();
        }
        let server = self.any_member();
        self.take_out(server);
        self.steps.push(PlanStep::DeleteFile(server));
        self.bring_back(server);
    }

    /// A bare quorum commits writes, and one of its voters then loses them. It starts beside the voters that have never
    /// had these writes. If they elected a leader, the writes would be lost.
    fn loss_at_needed_voter(&mut self) {
        let voters = self.shuffled(self.members.voters.clone());
        let (quorum, stale) = voters.split_at(voters.len() / 2 + 1);
        let loser = quorum[0];
        self.copy_and_go_on(loser);

        for &server in stale {
            self.stop(server);
        }
        self.expect_all();
        for server in self.shuffled(self.running.iter().copied().collect()) {
            self.stop(server);
        }
        let is_foreign = self.lose_writes(loser);

        for server in self.shuffled([stale, &[loser]].concat()) {
            self.start(server);
        }
        self.wait_seconds(3);
        for server in self.shuffled_members() {
            if !self.running.contains(&server) {
                self.start(server);
            }
        }
        if is_foreign {
            self.go_on_without(loser);
        }
    }

    /// Copies the directory of a server, and waits until all voters have recorded a later write.
    fn copy_and_go_on(&mut self, server: ServerId) {
        self.stop(server);
        self.operate(server, Operation::CopyDirectory);
        self.start(server);
        self.expect_all();
        if self.rng.below(2) == 0 {
            self.elect();
        }
        self.wait_seconds(RECORDED_AFTER_SECONDS);
    }

    /// Takes the newest writes from a stopped server in a way that can be noticed. Returns whether its data is foreign.
    fn lose_writes(&mut self, server: ServerId) -> bool {
        match self.rng.below(8) {
            0 | 1 => self.steps.push(PlanStep::ShortenLog(server)),
            2 => self.operate(server, Operation::PutOldFilesBack),
            3..=5 => self.operate(server, Operation::PutCopyBack),
            6 => {
                self.wipe(server);
                self.configure(server, self.members.clone());
            }
            _ => {
                self.give_foreign_data(server);
                return true;
            }
        }
        false
    }

    /// No single step may take long.
    fn wait_seconds(&mut self, seconds: u32) {
        self.steps.extend((0..seconds).map(|_| PlanStep::Wait(Duration::from_secs(1))));
    }

    fn restore(&mut self) {
        let source = self.any_member();
        self.operate(source, Operation::Backup);
        self.steps.push(PlanStep::Write);

        for server in self.shuffled_members() {
            self.stop(server);
        }
        for server in self.shuffled_members() {
            self.operate(server, Operation::Restore);
            self.configure(server, self.members.clone());
        }
        self.start_all();
    }

    /// Stops a server, and waits until all others have what it has acknowledged. Otherwise it might be impossible for
    /// any server to notice that the changed directory lacks the newest writes.
    fn take_out(&mut self, server: ServerId) {
        self.stop(server);
        self.expect_all();
    }

    /// Starts a stopped server again: either while the others keep running, or in a restart of all members.
    fn bring_back(&mut self, server: ServerId) {
        if self.rng.below(2) == 0 {
            return self.start(server);
        }
        for other in self.shuffled_members() {
            if other != server {
                self.stop(other);
            }
        }
        self.start_all();
    }

    fn start_all(&mut self) {
        for server in self.shuffled_members() {
            self.start(server);
        }
    }

    fn start_empty(&mut self, server: ServerId) {
        self.stop(server);
        self.wipe(server);
        self.configure(server, self.members.clone());
        self.start(server);
    }

    fn elect(&mut self) {
        self.steps.push(PlanStep::RestartLeader);
        self.expect_all();
    }

    fn disturb(&mut self) {
        let time = Duration::from_millis(self.rng.between(500, 4_000));
        self.steps.push(if self.rng.below(2) == 0 { PlanStep::RestartLeader } else { PlanStep::Faults(time) });
    }

    /// Plans two checks: a write succeeds, and then all running servers are in sync.
    fn expect_all(&mut self) {
        self.steps.extend([PlanStep::Write, PlanStep::InSync(self.running.iter().copied().collect())]);
    }

    fn configure(&mut self, server: ServerId, list: MemberList) {
        let is_edited_to_one = list.ids().count() == 1 && !self.reconfig;
        let standalone = is_edited_to_one && self.rng.below(2) == 0;
        self.operate(server, if standalone { Operation::Standalone } else { Operation::Configure(list.clone()) });
        // Otherwise a server whose manifest remembers other members would take their lack for a mistake.
        if is_edited_to_one && self.was_replicated {
            self.operate(server, Operation::Accept);
        }
        self.lists.insert(server, list);
    }

    fn operate(&mut self, server: ServerId, what: Operation) {
        self.steps.push(PlanStep::Give(Command::Operate { server, what }));
    }

    fn wipe(&mut self, server: ServerId) {
        self.steps.push(PlanStep::Give(Command::Damage { server, what: DiskDamage::Everything }));
    }

    fn start(&mut self, server: ServerId) {
        self.running.insert(server);
        self.give_and_wait(Command::Restart { server });
    }

    fn stop(&mut self, server: ServerId) {
        self.running.remove(&server);
        self.give_and_wait(Command::Kill { server });
    }

    fn give_and_wait(&mut self, command: Command) {
        let max_wait_ms = [0, 100, 1_000][self.rng.below(3) as usize];
        let wait = Duration::from_millis(self.rng.between(0, max_wait_ms));
        self.steps.extend([PlanStep::Give(command), PlanStep::Wait(wait)]);
    }

    fn leaving(&self, old: &MemberList) -> Vec<ServerId> {
        old.ids().filter(|id| !self.members.contains(*id)).collect()
    }

    /// The machines that aren't members, in random order.
    fn spare(&mut self) -> Vec<ServerId> {
        self.shuffled((1..=MACHINES.into()).map(ServerId).filter(|id| !self.members.contains(*id)).collect())
    }

    fn any_member(&mut self) -> ServerId {
        self.shuffled_members()[0]
    }

    fn shuffled_members(&mut self) -> Vec<ServerId> {
        self.shuffled(self.members.ids().collect())
    }

    fn shuffled(&mut self, mut servers: Vec<ServerId>) -> Vec<ServerId> {
        for last in 1..servers.len() {
            servers.swap(last, self.rng.between(0, last as u64) as usize);
        }
        servers
    }
}

fn is_majority(list: &MemberList, counts: impl Fn(&ServerId) -> bool) -> bool {
    list.voters.iter().filter(|id| counts(id)).count() * 2 > list.voters.len()
}
