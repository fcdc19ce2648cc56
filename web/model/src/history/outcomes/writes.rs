//! Follows each write from its proposal until it is committed and answered, or is discarded.

use super::network::Network;
use super::{OutcomeKind, Write};
use std::rc::Rc;
use zebu_core::id::{Epoch, ServerId, Zxid};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::{ServerView, WorldView};
use zebu_core::stream::message::Transaction;

/// Real servers can have thousands of writes under way. The later ones get no outcomes.
const MAX_OPEN_WRITES: usize = 64;

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct OpenWrites(Vec<OpenWrite>);

#[derive(Clone, Debug, PartialEq)]
struct OpenWrite {
    write: Write,
    stage: WriteStage,
    /// This leader of a later epoch is established without it, so it will never be in a leader's history again.
    doomed_by: Option<ServerId>,
    /// The servers whose logs have had it, and those that had it at the last look.
    past_holders: Vec<ServerId>,
    holders: Vec<ServerId>,
    /// Its client was told that it is done. For an entry that was only found, a commit has to stand for that.
    is_confirmed: bool,
    /// Whether a client waits for the answer.
    is_awaited: bool,
}

#[derive(Clone, Debug, PartialEq)]
enum WriteStage {
    Proposed {
        leader: ServerId,
        acks: Vec<ServerId>,
        waits: bool,
    },
    /// Its client has no answer yet.
    Committed {
        leader: ServerId,
    },
    /// It was found in a log, and an elected leader lacks it.
    Found,
    /// Some servers still have it.
    Discarded,
}

impl OpenWrites {
    /// `successor` is the established leader of a later epoch, if there is one already.
    pub fn propose(&mut self, write: Write, leader: ServerId, successor: Option<ServerId>, is_awaited: bool) {
        let stage = WriteStage::Proposed { leader, acks: Vec::new(), waits: false };
        self.add(OpenWrite { doomed_by: successor, is_awaited, ..OpenWrite::new(write, stage) });
    }

    fn add(&mut self, open: OpenWrite) {
        if changes_znodes(&open.write.transaction) && self.0.len() < MAX_OPEN_WRITES {
            self.0.push(open);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A leader counts an ACK. Returns how many have arrived for that write, if it is followed.
    pub fn acknowledge(&mut self, counter: ServerId, zxid: Zxid, by: ServerId) -> Option<usize> {
        let open = self.0.iter_mut().find(|open| open.write.zxid == zxid)?;
        let WriteStage::Proposed { leader, acks, .. } = &mut open.stage else { return None };
        if *leader != counter {
            return None;
        }

        acks.push(by);
        Some(acks.len())
    }

    /// A leader stops counting the ACKs of a follower whose connection has ended.
    pub fn drop_void_acks(&mut self, view: &WorldView) {
        for open in &mut self.0 {
            let WriteStage::Proposed { leader, acks, .. } = &mut open.stage else { continue };
            let Some(leader) = view.servers.iter().find(|server| server.id == *leader) else { continue };
            if let Some((_, counted)) = leader.outstanding.iter().find(|(zxid, _)| *zxid == open.write.zxid) {
                acks.clone_from(counted);
            }
        }
    }

    /// An established leader commits a write of its own epoch.
    pub fn commit(&mut self, committer: ServerId, zxid: Zxid) -> Option<OutcomeKind> {
        let index = self.0.iter().position(|open| {
            open.write.zxid == zxid && matches!(open.stage, WriteStage::Proposed { leader, .. } if leader == committer)
        })?;

        let open = &mut self.0[index];
        let WriteStage::Proposed { leader, acks, .. } = open.stage.clone() else { return None };
        open.stage = WriteStage::Committed { leader };

        let write = open.write.clone();
        if !open.is_awaited && open.doomed_by.is_none() {
            self.0.remove(index);
        }
        Some(OutcomeKind::Committed { write, leader, acks })
    }

    /// A client has the answer to the write with this zxid.
    pub fn answer(&mut self, zxid: Zxid) {
        self.0.retain_mut(|open| {
            open.is_confirmed |= open.write.zxid == zxid && matches!(open.stage, WriteStage::Committed { .. });
            !open.is_confirmed || open.safely_committed_by().is_none()
        });
    }

    /// A client stops waiting. What a working leader has committed for it has no further outcome.
    pub fn abandon(&mut self, client: ClientId, is_leading: impl Fn(ServerId) -> bool) {
        for open in self.0.iter_mut().filter(|open| open.write.client == Some(client)) {
            open.is_awaited = false;
        }
        self.0.retain(|open| open.write.client != Some(client) || !open.safely_committed_by().is_some_and(&is_leading));
    }

    /// The writes that have just got all the ACKs that their leader can get, which are too few.
    pub fn begin_waiting(&mut self, network: &Network, is_leading: impl Fn(ServerId) -> bool) -> Vec<OutcomeKind> {
        let mut outcomes = Vec::new();
        for open in &mut self.0 {
            let WriteStage::Proposed { leader, acks, waits } = &mut open.stage else { continue };
            let Some(reached) = network.minority_around(*leader) else { continue };
            if !*waits && is_leading(*leader) && reached.iter().all(|voter| acks.contains(voter)) {
                *waits = true;
                outcomes.push(OutcomeKind::Waits { write: open.write.clone(), leader: *leader, acks: acks.clone() });
            }
        }
        outcomes
    }

    /// Adds the entries that an elected leader lacks, and that aren't followed yet. They were in a log when the run
    /// began, or a broken rule has let them be committed.
    pub fn find_strays(&mut self, view: &WorldView, leader: &ServerView) {
        for cell in view.servers.iter().flat_map(|server| &server.log) {
            let is_known = self.0.iter().any(|open| open.write.zxid == cell.zxid);
            if !is_known && cell.zxid.epoch() < leader.epoch && !has_in_history(leader, cell.zxid) {
                let transaction = Rc::new(Transaction::clone(&cell.transaction));
                self.add(OpenWrite::new(Write { zxid: cell.zxid, transaction, client: None }, WriteStage::Found));
            }
        }
    }

    /// A leader is established. That decides all writes of earlier epochs. Returns those that have survived.
    pub fn decide(&mut self, leader: &ServerView, epoch: Epoch) -> Vec<OutcomeKind> {
        let mut outcomes = Vec::new();
        self.0.retain_mut(|open| {
            if open.write.zxid.epoch() >= epoch || open.stage == WriteStage::Discarded {
                return true;
            }

            if open.doomed_by.is_some() || !has_in_history(leader, open.write.zxid) {
                open.doomed_by = Some(leader.id);
                return true;
            }

            // A commit has been told already.
            if matches!(open.stage, WriteStage::Proposed { .. }) {
                outcomes.push(OutcomeKind::Survived { write: open.write.clone(), leader: leader.id });
            }
            false
        });
        outcomes
    }

    /// Looks at who has each write now. Returns those that are discarded.
    pub fn look_at_logs(&mut self, view: &WorldView) -> Vec<OutcomeKind> {
        let mut outcomes = Vec::new();
        for open in &mut self.0 {
            open.look_at_logs(view);

            // Suppose that a server truncates its log for a leader that then fails before it is established. Another
            // holder can still win the next election. So only a doomed write is discarded.
            let Some(leader) = open.doomed_by.filter(|_| open.stage != WriteStage::Discarded) else { continue };
            // A server may never give up a confirmed write, so that one is lost as soon as it is doomed.
            if open.is_confirmed || open.holders.is_empty() || open.holders.len() < open.past_holders.len() {
                open.stage = WriteStage::Discarded;
                outcomes.push(OutcomeKind::Discarded {
                    write: open.write.clone(),
                    leader,
                    holders: open.past_holders.clone(),
                    is_lost: open.is_confirmed,
                });
            }
        }

        self.0.retain(|open| open.stage != WriteStage::Discarded || !open.holders.is_empty());
        outcomes
    }
}

impl OpenWrite {
    fn new(write: Write, stage: WriteStage) -> OpenWrite {
        OpenWrite {
            write,
            stage,
            doomed_by: None,
            past_holders: Vec::new(),
            holders: Vec::new(),
            is_confirmed: false,
            is_awaited: false,
        }
    }

    /// With a broken rule, a leader can commit a write that its successor lacks.
    fn safely_committed_by(&self) -> Option<ServerId> {
        let WriteStage::Committed { leader } = self.stage else { return None };
        self.doomed_by.is_none().then_some(leader)
    }

    fn look_at_logs(&mut self, view: &WorldView) {
        self.holders.clear();
        for server in &view.servers {
            let Some(cell) = server.log.iter().rfind(|cell| cell.zxid == self.write.zxid) else { continue };
            self.is_confirmed |= cell.committed && self.stage == WriteStage::Found;
            self.holders.push(server.id);

            if let Err(index) = self.past_holders.binary_search(&server.id) {
                self.past_holders.insert(index, server.id);
            }
        }
    }
}

pub(super) fn changes_znodes(transaction: &Transaction) -> bool {
    !transaction.is_session() && !transaction.is_refusal()
}

/// An entry before the beginning of its log is in its snapshot.
fn has_in_history(server: &ServerView, zxid: Zxid) -> bool {
    let is_before_log = server.log.first().is_none_or(|first| zxid < first.zxid);
    (is_before_log && zxid <= server.logged) || server.log.iter().any(|cell| cell.zxid == zxid)
}
