//! The layout of each record. Saved captures depend on it: add new variants with new numbers, and change nothing else.

use crate::annex::{Annex, Observation, Sample, Unread};
use crate::client::{ClientId, ReportedClient, TranscriptLine};
use crate::codec::{Codec, convert, enums, structs};
use crate::origin::{Origin, OriginServer};
use crate::record::{Header, Item, Record, ServerMessage, ServerState, ServerStep, Source, Summary, Traffic};
use crate::settings::{Settings, Timeouts};
use alloc::vec::Vec;
use bytes::Bytes;
use zebu_protocol::config::MemberKind;
use zebu_protocol::disk_integrity::DiskIntegrity;
use zebu_protocol::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_protocol::protocol_event::{NotKept, PhaseName, ProtocolEvent, StandDown, SyncKind, VoteCriterion};
use zebu_protocol::status::{Status, Timer, TimerKind};
use zebu_protocol::time::Instant;
use zebu_protocol::tree::quota::{Counted, Excess};
use zebu_protocol::wire::notification::{ServerState as Role, Vote};

convert! {
    ServerId: i64 = |id| id.0, |n| Some(ServerId(n));
    SessionId: i64 = |id| id.0, |n| Some(SessionId(n));
    ClientId: u32 = |id| id.0, |n| Some(ClientId(n));
    Epoch: i64 = |epoch| epoch.0, |n| Some(Epoch(n));
    Zxid: i64 = |zxid| zxid.0, |n| Some(Zxid(n));
    // The limit keeps sums and differences of times from overflowing.
    Instant: u64 = |at| at.0, |n| (n < 1 << 60).then_some(Instant(n));
}

structs! {
    Header { source, is_continued, next, began_ms, open_at, warnings }
    ServerStep { at, server, items }
    ServerState { members, quorum, tick_ms, init_limit, sync_limit, applied, tree, base, log }
    Summary { status, timers, znodes, tree_digest }
    Status {
        state, phase, epoch, accepted, current, leader, serving, round, vote, ballots, logged, synced, committed,
        outstanding, learners, sessions
    }
    Timer { what, at, whole }
    Vote { epoch, zxid, leader }
    Traffic { sent, commits, commit_us, sync_us }
    ServerMessage { peer, kind, label, epoch, reply, heartbeat }
    Excess { of, would_be, limit, hard }
    ReportedClient { id, server, connected, session, ended, waiting, transcript; paused, cut, recipe }
    TranscriptLine { line, answer, failed, event }
    Origin { servers, tick_ms, init_limit, sync_limit }
    OriginServer { id, kind, accepted, current, snapshot, body, entries, is_down }
    Sample { state, zxid, lag, is_behind, connections, latency_us, znodes, sessions, version }
    Settings { members, timeouts, copied }
    Timeouts {
        tick_ms, init_limit, sync_limit, min_session_ms, max_session_ms, connect_ms, min_notification_ms,
        max_notification_ms, observer_wait_ms
    }
}

enums! {
    Record { 0 Header(header), 1 Step(step), 2 Origin(origin) }
    Annex { 0 Observation(observation), 1 AllEphemerals, 2 Incidents(json) }
    Observation { 0 Sample(sample), 1 NoQuorum, 2 Down, 3 Unread(why) }
    Unread { 0 NotReached, 1 NoAnswer, 2 Disabled, 3 NotRecorded }
    Source { 0 Demo, 1 Servers, 2 Files }
    Item {
        0 State(state),
        1 Summary(summary),
        2 Started,
        3 Stopped,
        4 Halted(why),
        5 Paused(is_paused),
        6 Silent(is_silent),
        7 Event(event),
        8 Serving(epoch),
        9 Sent(message),
        10 Received(message),
        11 Logged { zxid, txn },
        12 Truncated(to),
        13 Synced { upto, records },
        14 Summarising(is_on),
        15 Gap,
        16 Traffic(traffic),
        17 Links { cut, command },
        18 Client(client),
        19 Asked { client, server, line },
        20 Answered { client, line, answer, error, zxid },
    }
    ProtocolEvent {
        0 Recovered { last, snapshot, current, accepted },
        1 IntegrityLost { integrity },
        2 IntegrityRestored { was },
        3 Phase { state, phase, epoch },
        4 ElectionStarted { round, vote },
        5 VoteAdopted { from, vote, over, by },
        6 RoundJoined { from, round },
        7 QuorumOfVotes { vote, voters },
        8 Elected { leader, vote, voters, runner_up },
        9 JoinsLeader { leader, voters },
        10 EpochProposed { epoch, heard },
        11 EpochAccepted { epoch },
        12 EpochAgreed { epoch, by },
        13 SyncPlanned { learner, kind, learner_last, oldest, committed, sent },
        14 SyncsFromDisk { learner, kind, learner_last, oldest },
        15 Syncing { kind, zxid },
        16 Truncated { to, dropped },
        17 Established { epoch, by },
        18 Proposed { zxid },
        19 Acked { zxid, by, have, need },
        20 Committed { zxid },
        21 StoodDown { why },
        22 SessionOpened { session, timeout_ms },
        23 SessionExpired { session },
        24 SessionClosed { session },
        25 ContainerRemoved { path },
        26 QuotaExceeded { path, excess, refused },
        27 DigestMismatchExplained { zxid },
        28 ConfigProposed { version, voters, observers },
        29 ConfigActivated { version, voters, observers },
        30 LeadershipTransferred { to },
        31 ConfigRejected { from, version },
        32 CandidateGivenUp { over, vote },
        33 ClientsHeld { count },
        34 ClientsKept { count },
        35 ClientsNotKept { count, why },
    }
    StandDown {
        0 NoQuorumInTime, 1 LostQuorum, 2 LeaderSilent, 3 LeaderGone, 4 LeaderUnreachable, 5 LeaderViolation,
        6 StaleLeader, 7 CannotTruncate, 8 CounterUsedUp, 9 LeaderNotEstablished, 10 Reconfigured, 11 DiskHangs,
        12 NotLeading, 13 OtherLeader, 14 NoRoom,
    }
    NotKept {
        0 Silence, 1 OwnFault, 2 NoNewLeader, 3 UnsupportedLeader, 4 OtherEpoch, 5 Snapshot, 6 SessionGone,
        7 LeaderDoesNotServe,
    }
    Role { 0 Looking, 1 Following, 2 Leading, 3 Observing }
    PhaseName { 0 Election, 1 Discovery, 2 Synchronization, 3 Broadcast }
    VoteCriterion { 0 Epoch, 1 Zxid, 2 ServerId }
    SyncKind { 0 Diff, 1 Trunc, 2 Snap }
    TimerKind { 0 Votes, 1 Finalize, 2 Join, 3 Tick, 4 LeaderSilent, 5 QuorumSilent, 6 Redial }
    MemberKind { 0 Participant, 1 Observer }
    Counted { 0 Znodes, 1 Bytes }
}

impl Codec for DiskIntegrity {
    #[warn(clippy::wildcard_enum_match_arm)]
    fn put(&self, out: &mut Vec<u8>) {
        let (tag, zxid) = match self {
            DiskIntegrity::Intact => (0, None),
            DiskIntegrity::Empty => (1, None),
            DiskIntegrity::Damaged { last } => (2, Some(last)),
            DiskIntegrity::Lost { known } => (3, Some(known)),
            _ => unreachable!("clippy refuses a variant without an arm"),
        };
        out.push(tag);
        if let Some(zxid) = zxid {
            zxid.put(out);
        }
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        match u64::take(from)? {
            0 => Some(DiskIntegrity::Intact),
            1 => Some(DiskIntegrity::Empty),
            2 => Some(DiskIntegrity::Damaged { last: Codec::take(from)? }),
            3 => Some(DiskIntegrity::Lost { known: Codec::take(from)? }),
            _ => None,
        }
    }
}
