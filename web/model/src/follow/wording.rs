//! Reactions in plain words. The names that the protocol has for its messages are shown only on request.

use super::decision::{Choice, Decision};
use super::harm::Harm;
use super::message::Meaning;
use super::reaction::{Cause, Consequence, Reaction};
use crate::history::messages::SentMessage;
use crate::texts::messages;
use crate::texts::{Caption, Key, Texts, capital, captions};
use std::fmt::Display;
use std::sync::Arc;
use zebu_core::config::MemberKind;
use zebu_core::id::Zxid;
use zebu_core::protocol_event::{SyncKind, VoteCriterion};
use zebu_core::sim::view::{Place, WorldView};
use zebu_core::stream::message::{Message, MessageKind, Operation, Subject, Transaction};
use zebu_core::wire::notification::Vote;

/// Puts reactions into words.
#[derive(Clone, Copy)]
pub struct Wording<'a> {
    pub texts: &'a Texts,
    /// Its logs say what a zxid stands for.
    pub view: &'a WorldView,
}

impl Wording<'_> {
    /// What happens to the server, and what it does then.
    pub fn caption(self, reaction: &Reaction) -> Caption {
        let t = self.texts;
        let own = if let Consequence::Other(event) = &reaction.change {
            captions::caption(t, event, self.quorum())
        } else {
            None
        };
        let cause = match (&reaction.cause, &reaction.change) {
            (Cause::Message(message), _) => self.arrival(message, &reaction.change),
            (_, Consequence::Other(_)) => return own.unwrap_or_else(|| captions::before_all(t)),
            (Cause::Disk, _) => t.fill(Key::FollowCauseDisk, &[("s", &name(reaction.place))]),
            (Cause::Other, Consequence::StartsElection(servers)) => {
                capital(&t.fill(Key::FollowCauseNoLeader, &[("servers", &t.servers(servers)), ("n", &servers.len())]))
            }
            (Cause::Other, Consequence::Elects(_)) => {
                t.fill(Key::FollowCauseNoBetterVote, &[("s", &name(reaction.place))])
            }
            (Cause::Other, Consequence::PlansSync { .. }) => {
                t.fill(Key::FollowCauseOwnLog, &[("s", &name(reaction.place))])
            }
            (Cause::Other, _) => t.fill(Key::FollowCauseTime, &[("s", &name(reaction.place))]),
        };

        let change = own.map_or_else(|| self.change(reaction), |own| own.text);
        let adopts = matches!(reaction.change, Consequence::AdoptsVote { .. });
        let sequel = if adopts { reaction.sequel.as_ref() } else { None };
        let sequel = sequel.map(|sequel| match sequel {
            Consequence::Elects(leader) => t.fill(Key::FollowSequelElects, &[("leader", leader)]),
            _ => t.t(Key::FollowSequelMajority),
        });
        Caption { text: cause, why: [change].into_iter().chain(sequel).collect::<Vec<_>>().join(" ") }
    }

    fn is_observer(self, place: Place) -> bool {
        self.view.servers.iter().any(|server| Place::Server(server.id) == place && server.kind == MemberKind::Observer)
    }

    fn is_reconfiguring(self, place: Place) -> bool {
        let server = self.view.servers.iter().find(|server| Place::Server(server.id) == place);
        server.and_then(|server| server.details.members.as_ref()).is_some_and(|members| members.proposed.is_some())
    }

    /// Whether the message offers a lower epoch than its receiver has promised.
    fn breaks_promise(self, reaction: &Reaction) -> bool {
        let Some(Subject::Epoch(offered)) = reaction.message().map(|sent| &sent.message.subject) else { return false };
        self.view.servers.iter().any(|server| reaction.is_at(server.id) && server.accepted > *offered)
    }

    fn voters(self) -> usize {
        self.view.servers.iter().filter(|server| server.kind == MemberKind::Participant).count()
    }

    fn quorum(self) -> usize {
        self.view.servers.first().map_or(1, |server| server.quorum)
    }

    pub(super) fn is_zookeeper(self) -> bool {
        self.view.servers.iter().all(|server| server.protocol.is_none())
    }

    /// What a transaction does, such as `/x=2`.
    pub fn write(self, zxid: Zxid) -> String {
        self.transaction(zxid).map_or_else(|| zxid.to_string(), |transaction| self.entry(&transaction))
    }

    pub(super) fn entry(self, transaction: &Transaction) -> String {
        if transaction.is_refusal() {
            self.texts.t(Key::LogsRefusal)
        } else {
            messages::transaction(self.texts, transaction)
        }
    }

    fn transaction(self, zxid: Zxid) -> Option<Arc<Transaction>> {
        let mut cells = self.view.servers.iter().flat_map(|server| server.log.iter().rev());
        cells.find(|cell| cell.zxid == zxid).map(|cell| cell.transaction.clone())
    }

    /// A request as it was typed: `set /x 2`. The other protocols have only one kind.
    pub(super) fn request(self, message: &Message) -> String {
        let operation = if let MessageKind::Operation(operation) = message.kind { operation } else { Operation::Set };
        format!("{} {}", operation.name(), messages::subject(self.texts, &message.subject).replacen('=', " ", 1))
    }

    /// The epoch or the zxid in a message, without a word.
    pub(super) fn number(self, message: &Message) -> String {
        match &message.subject {
            Subject::Epoch(epoch) => epoch.to_string(),
            other => messages::subject(self.texts, other),
        }
    }

    fn arrival(self, sent: &SentMessage, change: &Consequence) -> String {
        let message = &sent.message;
        let (key, what) = match sent.meaning() {
            Meaning::Write | Meaning::Read => (Key::FollowCauseRequest, self.request(message)),
            _ if message.kind == MessageKind::WatchEvent => (Key::FollowCauseWatch, String::new()),
            _ if matches!(sent.to, Place::Client(_)) => (Key::FollowCauseResponse, String::new()),
            _ if !self.is_zookeeper() => (Key::FollowCauseOther, self.label(message)),
            Meaning::Request => (Key::FollowCauseForwarded, String::new()),
            // The logs show zxids during a recovery.
            Meaning::Proposal(zxid) if matches!(change, Consequence::GetsMissingWrite(_)) => {
                (Key::FollowCauseMissing, zxid.to_string())
            }
            Meaning::Proposal(zxid) => (Key::FollowCauseProposal, self.write(zxid)),
            Meaning::Ack(zxid) => (Key::FollowCauseAck, self.write(zxid)),
            Meaning::Commit(zxid) => (Key::FollowCauseCommit, self.write(zxid)),
            Meaning::Vote(_) if self.is_observer(sent.from) => (Key::FollowCauseObserver, String::new()),
            Meaning::Vote(candidate) => (Key::FollowCauseVote, candidate.to_string()),
            Meaning::FollowerInfo => (Key::FollowCauseLastPromise, self.number(message)),
            Meaning::LeaderInfo => (Key::FollowCauseEpoch, self.number(message)),
            Meaning::AckEpoch => (Key::FollowCausePromise, self.number(message)),
            Meaning::Sync(_) => (Key::FollowCauseSync, self.label(message)),
            Meaning::NewLeader => (Key::FollowCauseComplete, String::new()),
            Meaning::AckHistory => (Key::FollowCauseStored, String::new()),
            Meaning::UpToDate => (Key::FollowCauseServe, String::new()),
            Meaning::Response | Meaning::Other => (Key::FollowCauseOther, self.label(message)),
        };
        self.texts.fill(key, &[("from", &name(sent.from)), ("to", &name(sent.to)), ("what", &what)])
    }

    fn change(self, reaction: &Reaction) -> String {
        let t = self.texts;
        let place = reaction.place;
        let is_refusal =
            reaction.zxid().and_then(|zxid| self.transaction(zxid)).is_some_and(|entry| entry.is_refusal());

        let say = |key, values: &[(&str, &dyn Display)]| t.fill(key, &[values, &[("s", &name(place))]].concat());
        match reaction.change {
            Consequence::Proposes(_) if is_refusal => say(Key::FollowProposesRefusal, &[]),
            Consequence::Applies(_) if is_refusal => say(Key::WaveRefusal, &[]),

            Consequence::AdoptsVote { .. } | Consequence::KeepsVote { .. } | Consequence::CountsVote { .. }
                if self.is_observer(place) =>
            {
                say(Key::FollowListens, &[])
            }
            Consequence::Forwards => say(Key::FollowForwards, &[]),
            Consequence::Proposes(_) => say(Key::FollowProposes, &[]),
            Consequence::Logs { is_acknowledged: false, .. } => say(Key::FollowLogs, &[]),
            Consequence::Logs { is_acknowledged: true, .. } => say(Key::FollowAcksEarly, &[]),
            Consequence::Acknowledges(_) => say(Key::FollowAcks, &[]),
            Consequence::CountsAck { by, have, need, commits, .. } => {
                let key = match commits {
                    true if t.is_weighted => Key::FollowCommitsWithoutMajority,
                    true if have < need => Key::FollowCommitsEarly,
                    true if have * 2 <= self.voters() => Key::FollowCommitsWithoutMajority,
                    false if self.is_reconfiguring(place) => Key::FollowNeedsBoth,
                    false if t.is_weighted => Key::FollowLacksQuorum,
                    true if is_refusal => Key::FollowCommitsRefusal,
                    true => Key::FollowCommits,
                    false if have >= need => Key::FollowHoldsBack,
                    false if Place::Server(by) == place => Key::FollowCountsItself,
                    false => Key::FollowWaits,
                };
                say(key, &[("have", &have), ("need", &need)])
            }
            Consequence::IgnoresAck => say(Key::FollowIgnoresAck, &[]),
            Consequence::Applies(_) => say(Key::FollowApplies, &[]),
            Consequence::Reads => say(Key::FollowReads, &[]),
            Consequence::IsAnswered { has_failed } => {
                say(if has_failed { Key::FollowRefused } else { Key::FollowAnswered }, &[])
            }

            Consequence::StartsElection(ref servers) => {
                say(if servers.len() == 1 { Key::FollowStarts } else { Key::FollowAllStart }, &[])
            }
            Consequence::AdoptsVote { received, own } => {
                say(Key::FollowAdopts, &[("why", &self.better(received, own))])
            }
            Consequence::KeepsVote { received, own } => say(Key::FollowKeeps, &[("why", &self.better(own, received))]),
            Consequence::CountsVote { have, need } if have < need => {
                say(Key::FollowCountsVote, &[("have", &have), ("need", &need)])
            }
            Consequence::CountsVote { have, .. } => say(Key::FollowCountsMore, &[("have", &have)]),
            Consequence::HearsVote => say(Key::FollowHearsVote, &[]),
            Consequence::HasMajority(ref voters) => say(Key::FollowMajority, &[("have", &voters.len())]),
            Consequence::Elects(leader) if Place::Server(leader) == place => say(Key::FollowLeads, &[]),
            Consequence::Elects(leader) => say(Key::FollowFollows, &[("leader", &leader)]),

            Consequence::HearsLastPromise { has_epoch } => {
                say(if has_epoch { Key::FollowRepeatsEpoch } else { Key::FollowNotesPromise }, &[])
            }
            Consequence::ChoosesEpoch(epoch) => say(Key::FollowChoosesEpoch, &[("epoch", &epoch)]),
            Consequence::AsksForPromises => say(Key::FollowAsksPromises, &[]),
            Consequence::StoresEpoch if self.breaks_promise(reaction) => say(Key::FollowBreaksPromise, &[]),
            Consequence::StoresEpoch => say(Key::FollowStoresEpoch, &[]),
            Consequence::RefusesEpoch => say(Key::FollowRefusesEpoch, &[]),
            Consequence::Promises(epoch) => say(Key::FollowPromises, &[("epoch", &epoch)]),
            Consequence::HearsPromise => say(Key::FollowHearsPromise, &[]),
            Consequence::PlansSync { learner, kind, last, is_equal } => {
                let key = match kind {
                    SyncKind::Diff if is_equal => Key::FollowPlansNothing,
                    SyncKind::Diff => Key::FollowPlansDiff,
                    SyncKind::Trunc => Key::FollowPlansTrunc,
                    SyncKind::Snap => Key::FollowPlansSnap,
                };
                say(key, &[("learner", &learner), ("last", &last)])
            }
            Consequence::BeginsSync(SyncKind::Diff) => say(Key::FollowBeginsDiff, &[]),
            Consequence::BeginsSync(SyncKind::Trunc) => say(Key::FollowBeginsTrunc, &[]),
            Consequence::BeginsSync(SyncKind::Snap) => say(Key::FollowBeginsSnap, &[]),
            Consequence::GetsMissingWrite(_) => say(Key::FollowGetsMissing, &[]),
            Consequence::StoresHistory => say(Key::FollowStoresHistory, &[]),
            Consequence::ConfirmsHistory => say(Key::FollowConfirms, &[]),
            Consequence::IsEstablished(epoch) => say(Key::FollowEstablished, &[("epoch", &epoch)]),
            Consequence::HearsConfirmation { admits } => {
                say(if admits { Key::FollowAdmits } else { Key::FollowAwaitsMore }, &[])
            }
            Consequence::Serves => say(Key::FollowServes, &[]),

            Consequence::Receives | Consequence::Other(_) if matches!(place, Place::Client(_)) => {
                say(Key::FollowClientReceives, &[])
            }
            Consequence::Receives | Consequence::Other(_) => say(Key::FollowReceives, &[]),
        }
    }

    /// Why one vote beats another.
    pub fn better(self, winner: Vote, loser: Vote) -> String {
        let (key, x, y): (Key, &dyn Display, &dyn Display) = match VoteCriterion::between(&winner, &loser) {
            _ if winner < loser => return self.texts.t(Key::FollowBetterBroken),
            VoteCriterion::Epoch => (Key::FollowBetterEpoch, &winner.epoch, &loser.epoch),
            VoteCriterion::Zxid => (Key::FollowBetterWrite, &winner.zxid, &loser.zxid),
            VoteCriterion::ServerId => (Key::FollowBetterNumber, &winner.leader, &loser.leader),
        };
        self.texts.fill(key, &[("x", x), ("y", y)])
    }

    /// The question to the student, with all facts that decide it.
    pub fn question(self, decision: Decision) -> String {
        let t = self.texts;
        let vote =
            |vote: Vote| t.fill(Key::TurnVote, &[("id", &vote.leader), ("epoch", &vote.epoch), ("zxid", &vote.zxid)]);
        match decision {
            Decision::Vote { own, received } => {
                t.fill(Key::TurnAskVote, &[("received", &vote(received)), ("own", &vote(own))])
            }
            Decision::Ack { is_on_disk: true } => t.t(Key::TurnAskAckOnDisk),
            Decision::Ack { is_on_disk: false } => t.t(Key::TurnAskAckInMemory),
            Decision::Commit { have, voters } => t.fill(Key::TurnAskCommit, &[("have", &have), ("all", &voters)]),
            Decision::Epoch { offered, promised } => {
                t.fill(Key::TurnAskEpoch, &[("offered", &offered), ("promised", &promised)])
            }
            Decision::Sync { learner, last, own, remembered } => {
                let (oldest, newest) = remembered.unwrap_or((last, last));
                let key = match remembered {
                    None => Key::TurnRemembersNothing,
                    Some(_) if oldest == newest => Key::TurnRemembersOne,
                    Some(_) => Key::TurnRemembers,
                };
                let writes = t.fill(key, &[("epoch", &last.epoch()), ("oldest", &oldest), ("newest", &newest)]);
                t.fill(Key::TurnAskSync, &[("learner", &learner), ("last", &last), ("own", &own), ("writes", &writes)])
            }
        }
    }

    pub fn choice(self, choice: Choice) -> String {
        self.texts.t(match choice {
            Choice::AdoptVote => Key::TurnAdopt,
            Choice::KeepVote => Key::TurnKeep,
            Choice::SendAck => Key::TurnSendAck,
            Choice::HoldAck => Key::TurnHoldAck,
            Choice::Commit => Key::TurnCommit,
            Choice::Wait => Key::TurnWait,
            Choice::AcceptEpoch => Key::TurnAccept,
            Choice::RefuseEpoch => Key::TurnRefuse,
            Choice::Sync(SyncKind::Diff) => Key::TurnDiff,
            Choice::Sync(SyncKind::Trunc) => Key::TurnTrunc,
            Choice::Sync(SyncKind::Snap) => Key::TurnSnap,
        })
    }

    pub fn why_not(self, wrong: Choice, decision: Decision) -> String {
        self.texts.t(match wrong {
            Choice::AdoptVote | Choice::KeepVote => Key::TurnNotVote,
            Choice::SendAck => Key::TurnNotSendAck,
            Choice::HoldAck => Key::TurnNotHoldAck,
            Choice::Commit if decision.is_half() => Key::TurnNotHalf,
            Choice::Commit => Key::TurnNotCommit,
            Choice::Wait => Key::TurnNotWait,
            Choice::AcceptEpoch => Key::TurnNotAccept,
            Choice::RefuseEpoch => Key::TurnNotRefuse,
            Choice::Sync(_) if decision.answer() == Choice::Sync(SyncKind::Snap) => Key::TurnNotWithoutSnap,
            Choice::Sync(SyncKind::Diff) => Key::TurnNotDiff,
            Choice::Sync(SyncKind::Trunc) => Key::TurnNotTrunc,
            Choice::Sync(SyncKind::Snap) => Key::TurnNotSnap,
        })
    }

    /// What a wrong choice has led to. `None` while the choice itself is shown.
    pub fn harm(self, harm: &Harm) -> Option<Caption> {
        let t = self.texts;
        let (text, why) = match harm {
            Harm::Chosen(_) => return None,
            Harm::Committed { write, on_disk, .. } => (
                t.fill(Key::HarmCommitted, &[("write", &messages::transaction(t, write))]),
                t.fill(Key::HarmCommittedWhy, &[("n", &on_disk.len())]),
            ),
            Harm::Lost { write, leader } => (
                t.fill(Key::HarmLost, &[("leader", leader)]),
                t.fill(Key::HarmLostWhy, &[("write", &messages::transaction(t, write))]),
            ),
            Harm::Escaped => (t.t(Key::HarmEscaped), t.t(Key::HarmEscapedWhy)),
        };
        Some(Caption { text, why })
    }
}

/// The number of a server, or the letter of a client.
pub fn name(place: Place) -> String {
    match place {
        Place::Server(id) => id.to_string(),
        Place::Client(id) => id.to_string(),
    }
}
