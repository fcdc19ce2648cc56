//! Events of the protocol that are worth reporting to people: in logs, in the lab's captions and in recorded runs.

use crate::disk_integrity::DiskIntegrity;
use crate::id::{Epoch, ServerId, SessionId, Zxid};
use crate::tree::quota::Excess;
use crate::wire::notification::{ServerState, Vote};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use serde::{Deserialize, Serialize};

/// The criterion that decided between two votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum VoteCriterion {
    /// The larger epoch.
    Epoch,
    /// Same epoch, larger zxid.
    Zxid,
    /// Same epoch, same zxid, larger id.
    ServerId,
}

impl VoteCriterion {
    /// The criterion that decides between two different votes.
    pub fn between(a: &Vote, b: &Vote) -> VoteCriterion {
        if a.epoch != b.epoch {
            VoteCriterion::Epoch
        } else if a.zxid != b.zxid {
            VoteCriterion::Zxid
        } else {
            VoteCriterion::ServerId
        }
    }
}

/// The phases of Zab, with Apache's names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PhaseName {
    /// Phase 0: choose a leader.
    Election,
    /// Phase 1: agree on an epoch.
    Discovery,
    /// Phase 2: agree on the history.
    Synchronization,
    /// Phase 3: accept new transactions.
    Broadcast,
}

/// How a learner is brought up to date.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum SyncKind {
    /// Send the missing transactions.
    Diff,
    /// Truncate the learner's log, then send the missing transactions.
    Trunc,
    /// Send the whole state.
    Snap,
}

/// Why a server gave up its role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StandDown {
    /// A phase did not find its quorum in time.
    NoQuorumInTime,
    /// Too few followers respond.
    LostQuorum,
    /// The leader does not respond.
    LeaderSilent,
    /// The connection to the leader ended.
    LeaderGone,
    /// The leader can't be reached.
    LeaderUnreachable,
    /// The leader violated the protocol.
    LeaderViolation,
    /// The leader's epoch is lower than one that was promised to another leader.
    StaleLeader,
    /// The log can't be truncated as the leader asked. Next time, the whole state is requested.
    CannotTruncate,
    /// The counter of the zxid is used up.
    CounterUsedUp,
    /// The leader is not established yet, and must not be established with the help of this server, which has lost
    /// data.
    #[serde(rename = "not-in-office")]
    LeaderNotEstablished,
    /// A reconfiguration changed this server's role or its leader.
    Reconfigured,
    // The digests of event logs hash a variant by its position, so add new variants at the end.
    /// This server's disk has written nothing for `syncLimit`, although transactions wait for it.
    DiskHangs,
    /// The elected server says that it doesn't lead.
    NotLeading,
    /// This server was elected, but the voters follow another leader.
    OtherLeader,
    /// This server [steps aside](crate::zab::Peer::stepped_aside) for a lack of disk or memory.
    NoRoom,
}

/// An event of the protocol at one server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "note", rename_all = "kebab-case")]
pub enum ProtocolEvent {
    /// The server started with what was recovered from its disk.
    Recovered { last: Zxid, snapshot: Zxid, current: Epoch, accepted: Epoch },
    /// The server's disk has lost data.
    #[serde(rename = "doubts")]
    IntegrityLost {
        #[serde(rename = "memory")]
        integrity: DiskIntegrity,
    },
    /// The lost data has been copied from the leader.
    #[serde(rename = "restored")]
    IntegrityRestored { was: DiskIntegrity },
    /// State or phase changed.
    Phase { state: ServerState, phase: PhaseName, epoch: Epoch },
    /// The server started a new election round.
    ElectionStarted { round: i64, vote: Vote },
    /// The server adopted the better `vote` of server `from`. `over` is its vote before, and `by` is what decided.
    VoteAdopted { from: ServerId, vote: Vote, over: Vote, by: VoteCriterion },
    /// The server joined a later round of another server.
    RoundJoined { from: ServerId, round: i64 },
    /// A quorum has the same vote. The server waits briefly for a better one.
    QuorumOfVotes { vote: Vote, voters: Vec<ServerId> },
    /// The election is over for this server. `runner_up` is the best other vote that it has received.
    Elected { leader: ServerId, vote: Vote, voters: Vec<ServerId>, runner_up: Option<(Vote, VoteCriterion)> },
    /// The server joins a leader that is already established.
    JoinsLeader { leader: ServerId, voters: Vec<ServerId> },
    /// The leader chose an epoch, after a quorum had reported the epochs that it accepted.
    EpochProposed { epoch: Epoch, heard: Vec<ServerId> },
    /// A learner promised the leader's epoch.
    EpochAccepted { epoch: Epoch },
    /// A quorum promised the leader's epoch.
    EpochAgreed { epoch: Epoch, by: Vec<ServerId> },
    /// The leader decided how to synchronise a learner. The learner's log ends at `learner_last`. The leader's history
    /// in memory reaches back to `oldest`, and is committed up to `committed`. `sent` is the number of proposals sent.
    SyncPlanned { learner: ServerId, kind: SyncKind, learner_last: Zxid, oldest: Zxid, committed: Zxid, sent: usize },
    /// A learner needs more than the leader has in memory, so it first gets history from the disk.
    SyncsFromDisk { learner: ServerId, kind: SyncKind, learner_last: Zxid, oldest: Zxid },
    /// A learner is being synchronised.
    Syncing { kind: SyncKind, zxid: Zxid },
    /// Uncommitted transactions after `to` were removed from the log.
    Truncated { to: Zxid, dropped: usize },
    /// A quorum has the initial history, so the leader is established.
    Established { epoch: Epoch, by: Vec<ServerId> },
    /// A transaction was proposed.
    Proposed { zxid: Zxid },
    /// A voter acknowledged a transaction. `have` of `need` acknowledgements have arrived.
    Acked { zxid: Zxid, by: ServerId, have: usize, need: usize },
    /// A transaction was committed at this server.
    Committed { zxid: Zxid },
    /// The server gave up its role.
    StoodDown { why: StandDown },
    /// A session was opened.
    SessionOpened { session: SessionId, timeout_ms: i32 },
    /// The leader expired a session.
    SessionExpired { session: SessionId },
    /// A session was closed.
    SessionClosed { session: SessionId },
    /// The leader removes an empty container or an expired TTL node.
    ContainerRemoved { path: String },
    /// A request exceeded the quota on `path`. Reported at most once a minute for each quota.
    QuotaExceeded { path: String, excess: Excess, refused: bool },
    /// After transaction `zxid`, the tree has another digest than the transaction predicts. The server goes on, because
    /// the digest may come from an Apache leader, whose digests can be wrong: see `server/digests.rs`.
    #[serde(rename = "foretold-wrongly")]
    DigestMismatchExplained { zxid: Zxid },
    /// A reconfiguration was proposed. Until it is committed, decisions need a quorum of both configurations.
    #[serde(rename = "members-proposed")]
    ConfigProposed { version: Zxid, voters: Vec<ServerId>, observers: Vec<ServerId> },
    /// A committed configuration is in force.
    #[serde(rename = "members-changed")]
    ConfigActivated { version: Zxid, voters: Vec<ServerId>, observers: Vec<ServerId> },
    /// The leader hands over to the leader that the new configuration names.
    #[serde(rename = "hands-over")]
    LeadershipTransferred { to: ServerId },
    /// Another server reported a newer configuration that can't be a successor of the one known here.
    #[serde(rename = "members-doubted")]
    ConfigRejected { from: ServerId, version: Zxid },
    /// The server changes its vote from `over`, whose candidate has not become the leader, to `vote`, whose candidate a
    /// quorum can elect.
    CandidateGivenUp { over: Vote, vote: Vote },
    /// The server has lost its leader, and lets so many clients wait for the next one.
    ClientsHeld { count: usize },
    /// The server has a leader again, and so many clients go on with their connections.
    ClientsKept { count: usize },
    /// The server has closed the connections of so many clients, because it can't keep them through the election.
    ClientsNotKept { count: usize, why: NotKept },
}

/// Why a server has not kept a client through an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NotKept {
    /// This server had not heard from the leader, or that had lost its quorum. Others may have gone on for a while.
    Silence,
    /// This server has left because of its disk, its memory or a wrong packet.
    OwnFault,
    /// No new leader was found in the time that the client's session timeout allows.
    NoNewLeader,
    /// The old or the new leader takes no claims.
    UnsupportedLeader,
    /// This server has not joined the very next epoch, so it can't tell what became of the client's requests.
    OtherEpoch,
    /// This server got a snapshot, which fires no watches.
    Snapshot,
    /// The session has ended, or has moved to another server.
    SessionGone,
    /// This server leads now, and has `leaderServes=no`.
    LeaderDoesNotServe,
}

impl NotKept {
    /// All reasons.
    pub const ALL: [NotKept; 8] = [
        NotKept::Silence,
        NotKept::OwnFault,
        NotKept::NoNewLeader,
        NotKept::UnsupportedLeader,
        NotKept::OtherEpoch,
        NotKept::Snapshot,
        NotKept::SessionGone,
        NotKept::LeaderDoesNotServe,
    ];

    /// A stable name, for metrics.
    pub const fn name(self) -> &'static str {
        match self {
            NotKept::Silence => "silence",
            NotKept::OwnFault => "own_fault",
            NotKept::NoNewLeader => "no_new_leader",
            NotKept::UnsupportedLeader => "unsupported_leader",
            NotKept::OtherEpoch => "other_epoch",
            NotKept::Snapshot => "snapshot",
            NotKept::SessionGone => "session_gone",
            NotKept::LeaderDoesNotServe => "leader_does_not_serve",
        }
    }

    /// The reason in words.
    pub const fn text(self) -> &'static str {
        match self {
            NotKept::Silence => "this server had not heard from the leader, or the leader had no quorum",
            NotKept::OwnFault => "this server could not go on in its role",
            NotKept::NoNewLeader => "there was no new leader in time",
            NotKept::UnsupportedLeader => "the leader runs Apache's server, an older Zebu, or has keepClients=false",
            NotKept::OtherEpoch => "this server has not joined the very next epoch",
            NotKept::Snapshot => "this server needed a snapshot, which fires no watches",
            NotKept::SessionGone => "the session has ended or moved to another server",
            NotKept::LeaderDoesNotServe => "this server leads now, and has leaderServes=no",
        }
    }
}

impl fmt::Display for ProtocolEvent {
    /// One line in English, for logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ProtocolEvent::Recovered { last, snapshot, current, accepted } => write!(
                f,
                "recovered: log ends at {last}, applied up to {snapshot}, current epoch {current}, accepted epoch \
                 {accepted}"
            ),
            ProtocolEvent::Phase { state, phase, epoch } => {
                write!(f, "{} in phase {}, epoch {epoch}", lower(state), lower(phase))
            }
            ProtocolEvent::ElectionStarted { round, vote } => {
                write!(f, "election round {round} started, voting for {}", show(vote))
            }
            ProtocolEvent::VoteAdopted { from, vote, over, by } => {
                write!(f, "adopted the vote of server {from} for {} over {}: {}", show(vote), show(over), by.text())
            }
            ProtocolEvent::RoundJoined { from, round } => write!(f, "joined election round {round} of server {from}"),
            ProtocolEvent::QuorumOfVotes { vote, voters } => {
                write!(f, "{} agree on {}, waiting briefly for a better vote", servers(voters), show(vote))
            }
            ProtocolEvent::Elected { vote, voters, runner_up, .. } => {
                write!(f, "{} elected {}", servers(voters), show(vote))?;
                match runner_up {
                    Some((other, by)) => write!(f, " over {}: {}", show(other), by.text()),
                    None => Ok(()),
                }
            }
            ProtocolEvent::JoinsLeader { leader, voters } => {
                write!(f, "joining server {leader}, which already leads according to {}", servers(voters))
            }
            ProtocolEvent::EpochProposed { epoch, heard } => {
                write!(f, "proposing epoch {epoch}, above all epochs accepted by {}", servers(heard))
            }
            ProtocolEvent::EpochAccepted { epoch } => write!(f, "promised epoch {epoch}"),
            ProtocolEvent::EpochAgreed { epoch, by } => write!(f, "epoch {epoch} agreed on by {}", servers(by)),
            ProtocolEvent::SyncPlanned { learner, kind, learner_last, oldest, committed, sent } => write!(
                f,
                "synchronising server {learner} from {learner_last} to {committed} by {}: {sent} proposals sent, oldest \
                 transaction in memory is {oldest}",
                upper(kind)
            ),
            ProtocolEvent::SyncsFromDisk { learner, kind, learner_last, oldest } => write!(
                f,
                "synchronising server {learner} from {learner_last} by {}, in the background: the oldest transaction \
                 in memory is {oldest}",
                upper(kind)
            ),
            ProtocolEvent::Syncing { kind, zxid } => write!(f, "being synchronised to {zxid} by {}", upper(kind)),
            ProtocolEvent::IntegrityLost { integrity } => write!(f, "{integrity}"),
            ProtocolEvent::IntegrityRestored { .. } => write!(f, "recovery from data loss is complete, voting again"),
            ProtocolEvent::Truncated { to, dropped } => {
                write!(f, "removed {dropped} uncommitted transactions after {to}")
            }
            ProtocolEvent::Established { epoch, by } => {
                let verb = if by.len() == 1 { "has" } else { "have" };
                write!(f, "leading epoch {epoch}: {} {verb} its history", servers(by))
            }
            ProtocolEvent::Proposed { zxid } => write!(f, "proposed {zxid}"),
            ProtocolEvent::Acked { zxid, by, have, need } => {
                write!(f, "{zxid} acknowledged by server {by}: {have} of {need}")
            }
            ProtocolEvent::Committed { zxid } => write!(f, "committed {zxid}"),
            ProtocolEvent::StoodDown { why } => write!(f, "giving up the current role: {}", why.text()),
            ProtocolEvent::SessionOpened { session, timeout_ms } => {
                write!(f, "session {session} opened, timeout {timeout_ms} ms")
            }
            ProtocolEvent::SessionExpired { session } => {
                write!(f, "session {session} expired: its client was silent for too long")
            }
            ProtocolEvent::SessionClosed { session } => write!(f, "session {session} closed"),
            ProtocolEvent::ContainerRemoved { path } => {
                write!(f, "removing {path}: the container is empty or the TTL has passed")
            }
            ProtocolEvent::QuotaExceeded { path, excess, refused } => {
                let what = if *refused { "request rejected" } else { "request allowed, since quotas are not enforced" };
                write!(f, "quota of {path} exceeded: {excess}; {what}")
            }
            ProtocolEvent::DigestMismatchExplained { zxid } => {
                write!(
                    f,
                    "ignored a wrong digest from the leader at {zxid}, since those of Apache ZooKeeper are often wrong. \
                     Under such a leader, this server copies its data once, when the quorum can spare it"
                )
            }
            ProtocolEvent::ConfigProposed { version, voters, observers } => {
                write!(f, "configuration {version} proposed: {}", members(voters, observers))
            }
            ProtocolEvent::ConfigActivated { version, voters, observers } => {
                write!(f, "configuration {version} is in force: {}", members(voters, observers))
            }
            ProtocolEvent::LeadershipTransferred { to } => {
                write!(f, "handing over to server {to}: the new configuration names it as leader")
            }
            ProtocolEvent::ConfigRejected { from, version } => write!(
                f,
                "rejected configuration {version} from server {from}: it is not derived from ours. If another \
                 ensemble uses that address, correct the members in the configuration file"
            ),
            ProtocolEvent::CandidateGivenUp { over, vote } => {
                write!(f, "voting for {} instead of {}, which has not become the leader", show(vote), show(over))
            }
            ProtocolEvent::ClientsHeld { count } => write!(f, "holding {} until there is a leader", clients(*count)),
            ProtocolEvent::ClientsKept { count } => write!(f, "kept {} through the election", clients(*count)),
            ProtocolEvent::ClientsNotKept { count, why } => {
                write!(f, "disconnected {}: {} ({})", clients(*count), why.text(), why.name())
            }
        }
    }
}

impl StandDown {
    /// The reason in words.
    pub const fn text(self) -> &'static str {
        match self {
            StandDown::NoQuorumInTime => "no quorum in time",
            StandDown::LostQuorum => "too few followers respond",
            StandDown::DiskHangs => "the disk hangs",
            StandDown::NoRoom => "there is no room for more data",
            StandDown::LeaderSilent => "the leader does not respond",
            StandDown::LeaderGone => "the leader closed the connection",
            StandDown::LeaderUnreachable => "can't connect to the leader",
            StandDown::LeaderViolation => "the leader violated the protocol",
            StandDown::StaleLeader => "a later epoch was promised to another leader",
            StandDown::CannotTruncate => "the log can't be truncated as the leader asked",
            StandDown::CounterUsedUp => "the zxid counter is used up",
            StandDown::LeaderNotEstablished => {
                "the leader has no quorum yet, and a server that lost data must not help to form one"
            }
            StandDown::Reconfigured => "the configuration has changed",
            StandDown::NotLeading => "the elected server does not lead",
            StandDown::OtherLeader => "the voters follow another leader",
        }
    }
}

impl VoteCriterion {
    /// The criterion in words.
    const fn text(self) -> &'static str {
        match self {
            VoteCriterion::Epoch => "larger epoch",
            VoteCriterion::Zxid => "same epoch, larger zxid",
            VoteCriterion::ServerId => "same epoch, same zxid, larger id",
        }
    }
}

fn show(vote: &Vote) -> String {
    let Vote { leader, zxid, epoch } = vote;
    match *leader {
        ServerId::NONE => "nobody".into(),
        leader => format!("server {leader} (epoch {epoch}, zxid {zxid})"),
    }
}

fn list(ids: &[ServerId]) -> String {
    ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

fn servers(ids: &[ServerId]) -> String {
    let noun = if ids.len() == 1 { "server" } else { "servers" };
    format!("{noun} {}", list(ids))
}

fn clients(count: usize) -> String {
    let noun = if count == 1 { "client" } else { "clients" };
    format!("{count} {noun}")
}

fn members(voters: &[ServerId], observers: &[ServerId]) -> String {
    let voters = format!("voters {}", list(voters));
    if observers.is_empty() { voters } else { format!("{voters}; observers {}", list(observers)) }
}

fn lower(name: &impl fmt::Debug) -> String {
    format!("{name:?}").to_ascii_lowercase()
}

fn upper(name: &impl fmt::Debug) -> String {
    format!("{name:?}").to_ascii_uppercase()
}
