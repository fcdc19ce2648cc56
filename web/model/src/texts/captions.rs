//! Captions: what happened and why, in the reader's language.

use crate::texts::invariants;
use crate::texts::next_event::place;
use crate::texts::{Caption, Key, Lang, Texts, capital, faults, members, paths, protocols, recipes, responses};
use zebu_core::error::ZkError;
use zebu_core::id::{ServerId, SessionId};
use zebu_core::protocol_event::{NotKept, PhaseName, ProtocolEvent, StandDown, SyncKind, VoteCriterion};
use zebu_core::sim::command::{self, ClientId, Command, DiskDamage};
use zebu_core::sim::trace::StreamNotice;
use zebu_core::sim::trace::{SessionChange, TraceEvent};
use zebu_core::stream::message::{ClientRequest, ClientResponse, Operation};
use zebu_core::wire::client::{EventKind, Request, Response};
use zebu_core::wire::notification::{ServerState, Vote};
use zebu_core::zab::disk_integrity::DiskIntegrity;

/// The server that the caption of `event` is about, if there is one.
pub fn subject(event: &TraceEvent) -> Option<ServerId> {
    match event {
        TraceEvent::Note { what: ProtocolEvent::Acked { by, .. }, .. } => Some(*by),
        TraceEvent::Note { server, .. }
        | TraceEvent::Started { server }
        | TraceEvent::Stopped { server, .. }
        | TraceEvent::Halted { server, .. }
        | TraceEvent::Paused { server }
        | TraceEvent::Resumed { server }
        | TraceEvent::Synced { server, .. }
        | TraceEvent::Serving { server, .. }
        | TraceEvent::ProtocolStep { server, .. } => Some(*server),
        _ => None,
    }
}

/// The caption before anything has happened.
pub fn before_all(t: &Texts) -> Caption {
    Caption { text: t.t(Key::CaptionStart), why: t.t(Key::CaptionStartWhy) }
}

/// The caption of `event`; `None` if it has none.
pub fn caption(t: &Texts, event: &TraceEvent, need: usize) -> Option<Caption> {
    if t.is_about_seat {
        return super::seat::caption(t, event);
    }

    let brief = |request| responses::short_request(t, request);
    let (text, why) = match event {
        TraceEvent::Sent { .. }
        | TraceEvent::Delivered { .. }
        | TraceEvent::Lost { .. }
        | TraceEvent::Expected { .. } => return None,
        TraceEvent::Command { command } => return command_caption(t, command, need),
        TraceEvent::Note { server, what } => return Some(note_caption(t, *server, what)),
        TraceEvent::Started { server: s } => (t.fill(Key::EventStarted, &[("s", s)]), String::new()),
        TraceEvent::Stopped { server: s, unsynced: 0, .. } => {
            (t.fill(Key::EventStopped, &[("s", s)]), t.t(Key::EventStoppedAll))
        }
        TraceEvent::Stopped { server: s, unsynced, kept } => (
            t.fill(Key::EventStopped, &[("s", s)]),
            t.fill(Key::EventStoppedLost, &[("unsynced", unsynced), ("kept", kept)]),
        ),
        TraceEvent::SnapshotRefused { server: s, refused, used, .. } => (
            t.fill(Key::EventSnapshotRefused, &[("s", s), ("refused", refused), ("used", used)]),
            t.t(Key::EventSnapshotRefusedWhy),
        ),
        TraceEvent::Halted { server: s, why } => (t.fill(Key::EventHalted, &[("s", s)]), diagnosis(t, why)),
        TraceEvent::Paused { server: s } => (t.fill(Key::EventPaused, &[("s", s)]), t.t(Key::EventPausedWhy)),
        TraceEvent::Resumed { server: s } => (t.fill(Key::EventResumed, &[("s", s)]), t.t(Key::EventResumedWhy)),
        TraceEvent::Synced { server: s, upto, .. } => {
            (t.fill(Key::EventSynced, &[("s", s), ("zxid", upto)]), t.t(Key::EventSyncedWhy))
        }
        TraceEvent::Compacted { server: s, upto } => {
            (t.fill(Key::EventCompacted, &[("s", s), ("zxid", upto)]), String::new())
        }
        TraceEvent::Asked { client: c, server: Some(s), request } => {
            (t.fill(Key::EventAsked, &[("c", c), ("s", s), ("line", &brief(request))]), String::new())
        }
        TraceEvent::Asked { client: c, server: None, request } => {
            (t.fill(Key::EventAskedNowhere, &[("c", c), ("line", &brief(request))]), String::new())
        }
        // Unlike a read of the data, this request leaves its watch.
        TraceEvent::Answered { client: c, request, error: Some(ZkError::NoNode), .. }
            if request.is(Operation::Stat) && sets_watch(request) =>
        {
            let path = request.path().unwrap_or_default();
            (t.fill(Key::EventWatchesCreation, &[("c", c), ("path", &path)]), brief(request))
        }
        TraceEvent::Answered { client: c, request, response, error, .. } if error.or(response.rollback()).is_some() => {
            let answer =
                error.map_or_else(|| responses::response(t, response), |code| responses::refusal(t, request, code));
            (t.fill(Key::EventRefused, &[("c", c), ("line", &brief(request)), ("answer", &answer)]), String::new())
        }
        TraceEvent::Answered { client, request, response, .. } => success(t, *client, request, response),
        TraceEvent::WatchFired { client: c, kind, path } => {
            let what = t.t(match kind {
                EventKind::Created => Key::EventWatchCreated,
                EventKind::Deleted => Key::EventWatchDeleted,
                EventKind::DataChanged => Key::EventWatchDataChanged,
                EventKind::ChildrenChanged => Key::EventWatchChildrenChanged,
            });
            (
                t.fill(Key::EventWatch, &[("c", c), ("path", &paths::short_path(path)), ("what", &what)]),
                t.t(Key::EventWatchWhy),
            )
        }
        TraceEvent::Session { client: c, what, .. } => match what {
            SessionChange::Opened => (t.fill(Key::EventClientOpened, &[("c", c)]), t.t(Key::EventClientOpenedWhy)),
            SessionChange::Resumed { server } => {
                (t.fill(Key::EventClientResumed, &[("c", c), ("s", server)]), t.t(Key::EventClientResumedWhy))
            }
            SessionChange::Disconnected => {
                (t.fill(Key::EventClientDisconnected, &[("c", c)]), t.t(Key::EventClientDisconnectedWhy))
            }
            SessionChange::Expired => (t.fill(Key::EventClientExpired, &[("c", c)]), t.t(Key::EventSessionExpiredWhy)),
            SessionChange::Closed => (t.fill(Key::EventClientClosed, &[("c", c)]), t.t(Key::EventSessionClosedWhy)),
        },
        TraceEvent::Serving { server: s, epoch: Some(epoch) } => {
            (t.fill(Key::EventServing, &[("s", s), ("epoch", epoch)]), String::new())
        }
        TraceEvent::Serving { server: s, epoch: None } => {
            (t.fill(Key::EventServingNo, &[("s", s)]), t.t(Key::EventServingNoWhy))
        }
        TraceEvent::Recipe { client, recipe, what, .. } => recipes::told(t, *client, *recipe, what),
        TraceEvent::Caught { from, to, kind, act, .. } => (
            t.fill(Key::FaultEventCaught, &[("kind", kind), ("from", &place(t, *from)), ("to", &place(t, *to))]),
            faults::act_why(t, *act),
        ),
        TraceEvent::ProtocolStep { server, what } => return Some(protocols::caption(t, *server, what)),
        TraceEvent::ProtocolViolation { rule, detail } => violation(t, rule, detail),
        TraceEvent::Failure { what } => (what.clone(), String::new()),
        TraceEvent::Space { server, what } => faults::space_caption(t, *server, *what),
        TraceEvent::Stream { server, what } => {
            let (text, why) = match what {
                StreamNotice::Silent => (Key::LiveEvSilent, Key::LiveEvSilentWhy),
                StreamNotice::Summarising => (Key::LiveEvFlow, Key::LiveEvFlowWhy),
                StreamNotice::Complete => (Key::LiveEvCalm, Key::LiveEvCalmWhy),
                StreamNotice::Gap => (Key::LiveEvGap, Key::LiveEvGapWhy),
            };
            (t.fill(text, &[("s", server)]), t.t(why))
        }
        TraceEvent::Violation { rule, detail } => violation(t, rule.name(), detail),
    };
    Some(Caption { text, why })
}

/// The fields of a znode say nothing that a headline needs.
fn success(t: &Texts, client: ClientId, request: &ClientRequest, response: &ClientResponse) -> (String, String) {
    let line = responses::short_request(t, request);
    let answer = responses::response(t, response);
    let (key, why) = match response {
        ClientResponse::Success(_) if request.is(Operation::Create) => (Key::EventCreated, line.clone()),
        ClientResponse::Success(Response::Stat(_)) if request.is(Operation::Stat) => (Key::EventExists, answer),
        ClientResponse::Success(Response::Stat(stat)) => {
            (Key::EventWritten, t.fill(Key::EventWrittenWhy, &[("n", &stat.version)]))
        }
        ClientResponse::Success(Response::Empty | Response::Path(_)) => (Key::EventWritten, String::new()),
        ClientResponse::Success(Response::Multi(_)) => (Key::EventWritten, answer),
        ClientResponse::Success(Response::Data(_, stat)) if request.is(Operation::Get) => {
            let key = if stat.data_length == 0 { Key::EventExists } else { Key::EventRead };
            (key, t.fill(Key::EventReadWhy, &[("n", &stat.version)]))
        }
        ClientResponse::Success(Response::Children(names) | Response::Children2(names, _)) => {
            (if names.is_empty() { Key::EventNoChildren } else { Key::EventChildren }, line.clone())
        }
        ClientResponse::Committed(_) => (Key::EventWritten, String::new()),
        ClientResponse::Aborted(_) => (Key::EventAborted, String::new()),
        ClientResponse::Chosen(value) => return (t.fill(Key::EventChosen, &[("c", &client), ("value", value)]), line),
        _ => (Key::EventAnswered, line.clone()),
    };

    let key = match key {
        Key::EventRead if sets_watch(request) => Key::EventReadWatch,
        Key::EventExists if sets_watch(request) => Key::EventWatches,
        other => other,
    };

    let path = paths::short_path(response.path().or(request.path()).unwrap_or_default());
    let answer = match response {
        ClientResponse::Success(Response::Children(names) | Response::Children2(names, _)) => {
            names.iter().map(|name| paths::short(name)).collect::<Vec<_>>().join(&t.t(Key::ListComma))
        }
        _ => members::brief_response(t, response).unwrap_or_else(|| responses::value(t, response)),
    };
    (t.fill(key, &[("c", &client), ("line", &line), ("path", &path), ("answer", &answer)]), why)
}

fn sets_watch(request: &ClientRequest) -> bool {
    matches!(
        request.parsed.as_deref(),
        Some(Request::GetData { watch: true, .. } | Request::Exists { watch: true, .. })
    )
}

fn violation(t: &Texts, rule: &str, detail: &str) -> (String, String) {
    let why = invariants::violation_key(rule).map_or_else(|| diagnosis(t, detail), |key| t.t(key));
    (t.fill(Key::EventViolation, &[("rule", &invariants::title(t, rule))]), why)
}

/// The core's own words, which are English. Operators of real servers need them in any language.
fn diagnosis(t: &Texts, detail: &str) -> String {
    if t.lang == Lang::En || t.is_real { detail.into() } else { String::new() }
}

fn command_caption(t: &Texts, command: &Command, need: usize) -> Option<Caption> {
    let (text, why) = match command {
        Command::Kill { .. }
        | Command::Restart { .. }
        | Command::Pause { .. }
        | Command::Resume { .. }
        | Command::Ask { .. }
        | Command::CloseSession { .. } => return None,
        Command::Cut { from: a, to: b, both: true } => (t.fill(Key::EventCut, &[("a", a), ("b", b)]), String::new()),
        Command::Cut { from: a, to: b, both: false } => {
            (t.fill(Key::EventCutOne, &[("a", a), ("b", b)]), String::new())
        }
        Command::Heal { from: a, to: b, both: true } => (t.fill(Key::EventHeal, &[("a", a), ("b", b)]), String::new()),
        Command::Heal { from: a, to: b, both: false } => {
            (t.fill(Key::EventHealOne, &[("a", a), ("b", b)]), String::new())
        }
        Command::Partition { groups } => {
            let groups: Vec<String> =
                groups.iter().map(|g| g.iter().map(ServerId::to_string).collect::<Vec<_>>().join(", ")).collect();
            (
                t.fill(Key::EventPartition, &[("groups", &groups.join(" | "))]),
                t.fill(Key::EventPartitionWhy, &[("need", &need)]),
            )
        }
        Command::HealAll => (t.t(Key::EventHealall), String::new()),
        Command::Delay { from: a, to: b, millis: 0 } => {
            (t.fill(Key::TimedNormalLink, &[("a", a), ("b", b)]), String::new())
        }
        Command::Delay { from: a, to: b, millis } => {
            (t.fill(Key::EventDelay, &[("a", a), ("b", b), ("ms", millis)]), String::new())
        }
        Command::Reset { a, b } => (t.fill(Key::EventReset, &[("a", a), ("b", b)]), String::new()),
        Command::DiskDelay { server, millis: 0 } => (t.fill(Key::TimedNormalDisk, &[("id", server)]), String::new()),
        Command::DiskDelay { server, millis } => {
            (t.fill(Key::EventDiskdelay, &[("s", server), ("ms", millis)]), String::new())
        }
        Command::DiskFail { server } => (t.fill(Key::EventDiskfail, &[("s", server)]), String::new()),
        Command::Damage { server, what: DiskDamage::NewestSnapshot } => {
            (t.fill(Key::EventDamageSnapshot, &[("s", server)]), String::new())
        }
        Command::Damage { server, what: DiskDamage::MiddleOfLog } => {
            (t.fill(Key::EventDamageLog, &[("s", server)]), String::new())
        }
        Command::Damage { server, what: DiskDamage::Everything } => {
            (t.fill(Key::EventDamageAll, &[("s", server)]), String::new())
        }
        Command::Connect { client, server }
        | Command::Operate { server, what: command::Operation::TakeClient(client) } => {
            (t.fill(Key::EventConnect, &[("c", client), ("s", server)]), String::new())
        }
        Command::KillClient { client } => {
            (t.fill(Key::EventKillclient, &[("c", client)]), t.t(Key::EventKillclientWhy))
        }
        Command::Break { rule: Some(rule) } => {
            (t.fill(Key::EventBreak, &[("rule", &t.t(rule_key(*rule)))]), String::new())
        }
        Command::Break { rule: None } => (t.t(Key::EventMend), String::new()),
        Command::RunRecipe { .. }
        | Command::ControlRecipe { .. }
        | Command::CutClient { .. }
        | Command::HealClient { .. }
        | Command::PauseClient { .. }
        | Command::ResumeClient { .. } => recipes::command(t, command)?,
        Command::NewServer | Command::Reconfig { .. } | Command::ReplaceMembers { .. } => members::command(t, command)?,
        Command::Operate { server, what } => {
            (t.fill(Key::EventOperate, &[("s", server)]), diagnosis(t, &what.to_string()))
        }
        Command::Fault(fault) => faults::caption(t, fault),
    };
    Some(Caption { text, why })
}

/// Why a server has not kept a client through an election.
pub fn not_kept_key(why: NotKept) -> Key {
    match why {
        NotKept::Silence => Key::NotKeptSilence,
        NotKept::OwnFault => Key::NotKeptOwnFault,
        NotKept::NoNewLeader => Key::NotKeptNoNewLeader,
        NotKept::UnsupportedLeader => Key::NotKeptUnsupportedLeader,
        NotKept::OtherEpoch => Key::NotKeptOtherEpoch,
        NotKept::Snapshot => Key::NotKeptSnapshot,
        NotKept::SessionGone => Key::NotKeptSessionGone,
        NotKept::LeaderDoesNotServe => Key::NotKeptLeaderDoesNotServe,
    }
}

/// The key of a broken rule's name.
pub fn rule_key(rule: zebu_core::config::BrokenRule) -> Key {
    use zebu_core::config::BrokenRule;
    match rule {
        BrokenRule::CommitWithoutQuorum => Key::SetupRuleCommitWithoutQuorum,
        BrokenRule::AckBeforeSync => Key::SetupRuleAckBeforeSync,
        BrokenRule::IgnoreEpoch => Key::SetupRuleIgnoreEpoch,
        BrokenRule::OldQuorumOnly => Key::SetupRuleOldQuorumOnly,
        BrokenRule::RepeatWrites => Key::SetupRuleRepeatWrites,
        BrokenRule::EndlessHold => Key::SetupRuleEndlessHold,
    }
}

fn note_caption(t: &Texts, s: ServerId, note: &ProtocolEvent) -> Caption {
    let (text, why) = match note {
        ProtocolEvent::Recovered { last, snapshot, current, accepted } => (
            t.fill(Key::EventRecovered, &[("s", &s), ("last", last), ("current", current)]),
            t.fill(Key::EventRecoveredWhy, &[("accepted", accepted), ("snapshot", snapshot)]),
        ),
        ProtocolEvent::IntegrityLost { integrity: DiskIntegrity::Damaged { last } } => {
            (t.fill(Key::EventMemDamaged, &[("s", &s), ("last", last)]), t.t(Key::EventMemDamagedWhy))
        }
        ProtocolEvent::IntegrityLost { .. } => (t.fill(Key::EventMemLost, &[("s", &s)]), t.t(Key::EventMemLostWhy)),
        ProtocolEvent::IntegrityRestored { .. } => {
            (t.fill(Key::EventMemRestored, &[("s", &s)]), t.t(Key::EventMemRestoredWhy))
        }
        ProtocolEvent::Phase { state, phase, epoch } => {
            let phase = t.t(phase_key(*phase));
            let key = match state {
                ServerState::Leading => Key::EventPhaseLeading,
                ServerState::Following => Key::EventPhaseFollowing,
                ServerState::Observing => Key::EventPhaseObserving,
                ServerState::Looking => Key::EventPhaseLooking,
            };
            (t.fill(key, &[("s", &s), ("phase", &phase)]), t.fill(Key::EventPhaseWhy, &[("epoch", epoch)]))
        }
        ProtocolEvent::ElectionStarted { round, vote } if vote.leader == ServerId::NONE => {
            (t.fill(Key::EventElectionObserver, &[("s", &s), ("round", round)]), t.t(Key::EventElectionObserverWhy))
        }
        ProtocolEvent::ElectionStarted { round, vote } => (
            t.fill(Key::EventElection, &[("s", &s), ("round", round)]),
            t.fill(Key::EventElectionWhy, &[("epoch", &vote.epoch), ("zxid", &vote.zxid), ("leader", &vote.leader)]),
        ),
        ProtocolEvent::VoteAdopted { from, vote, over, by } => (
            t.fill(Key::EventAdopted, &[("s", &s), ("leader", &vote.leader)]),
            t.fill(Key::EventAdoptedWhy, &[("from", from), ("why", &decided(t, *by, vote, over))]),
        ),
        ProtocolEvent::CandidateGivenUp { over, vote } => {
            let values: [(&str, &dyn std::fmt::Display); 3] =
                [("s", &s), ("over", &over.leader), ("leader", &vote.leader)];
            (t.fill(Key::EventGivenup, &values), t.fill(Key::EventGivenupWhy, &values))
        }
        ProtocolEvent::RoundJoined { from, round } => {
            (t.fill(Key::EventRound, &[("s", &s), ("from", from), ("round", round)]), t.t(Key::EventRoundWhy))
        }
        ProtocolEvent::QuorumOfVotes { vote, voters } => (
            capital(&t.fill(Key::EventQuorum, &[("voters", &t.servers(voters)), ("leader", &vote.leader)])),
            t.fill(Key::EventQuorumWhy, &[("s", &s)]),
        ),
        ProtocolEvent::Elected { leader, vote, voters, runner_up } => {
            let text = if *leader == s {
                t.fill(Key::EventElected, &[("leader", leader)])
            } else {
                t.fill(Key::EventElectedOther, &[("s", &s), ("leader", leader)])
            };
            let voters = t.servers(voters);
            let why = match runner_up {
                // Each server counts for itself, so the winner may have counted others.
                _ if *leader != s => t.fill(Key::EventElectedOtherWhy, &[("s", &s), ("voters", &voters.trim())]),
                Some((other, by)) => t.fill(
                    Key::EventElectedWhy,
                    &[("leader", leader), ("why", &decided(t, *by, vote, other)), ("voters", &voters.trim())],
                ),
                None => t.fill(Key::EventElectedAlone, &[("voters", &voters.trim())]),
            };
            (text, capital(&why))
        }
        ProtocolEvent::JoinsLeader { leader, voters } => (
            t.fill(Key::EventJoins, &[("s", &s), ("leader", leader)]),
            capital(&t.fill(Key::EventJoinsWhy, &[("voters", &t.servers(voters))])),
        ),
        ProtocolEvent::EpochProposed { epoch, heard } => (
            t.fill(Key::EventEpochProposed, &[("s", &s), ("epoch", epoch)]),
            t.fill(Key::EventEpochProposedWhy, &[("heard", &t.servers(heard))]),
        ),
        ProtocolEvent::EpochAccepted { epoch } => {
            (t.fill(Key::EventEpochAccepted, &[("s", &s), ("epoch", epoch)]), t.t(Key::EventEpochAcceptedWhy))
        }
        ProtocolEvent::EpochAgreed { epoch, by } => (
            t.fill(Key::EventEpochAgreed, &[("epoch", epoch)]),
            capital(&t.fill(Key::EventEpochAgreedWhy, &[("by", &t.servers(by))])),
        ),
        ProtocolEvent::SyncPlanned { learner, kind, learner_last, oldest, committed, sent } => {
            let key = match kind {
                SyncKind::Diff if *sent == 0 => Key::EventSyncSame,
                SyncKind::Diff => Key::EventSyncDiff,
                SyncKind::Trunc => Key::EventSyncTrunc,
                SyncKind::Snap => Key::EventSyncSnap,
            };
            (
                t.fill(Key::EventSync, &[("s", &s), ("learner", learner), ("kind", &sync_name(*kind))]),
                t.fill(
                    key,
                    &[
                        ("learner", learner),
                        ("last", learner_last),
                        ("oldest", oldest),
                        ("committed", committed),
                        ("sent", sent),
                    ],
                ),
            )
        }
        ProtocolEvent::SyncsFromDisk { learner, kind, learner_last, oldest } => (
            t.fill(Key::EventSync, &[("s", &s), ("learner", learner), ("kind", &sync_name(*kind))]),
            t.fill(Key::EventSyncDisk, &[("last", learner_last), ("oldest", oldest)]),
        ),
        ProtocolEvent::Syncing { kind, zxid } => (
            t.fill(Key::EventSyncing, &[("s", &s), ("kind", &sync_name(*kind)), ("zxid", zxid)]),
            t.t(Key::EventSyncingWhy),
        ),
        ProtocolEvent::Truncated { to, dropped } => {
            (t.fill(Key::EventTruncated, &[("s", &s), ("n", dropped)]), t.fill(Key::EventTruncatedWhy, &[("to", to)]))
        }
        ProtocolEvent::Established { epoch, by } => (
            t.fill(Key::EventEstablished, &[("s", &s), ("epoch", epoch)]),
            capital(&t.fill(Key::EventEstablishedWhy, &[("by", &t.servers(by))])),
        ),
        ProtocolEvent::Proposed { zxid } => {
            (t.fill(Key::EventProposed, &[("s", &s), ("zxid", zxid)]), t.t(Key::EventProposedWhy))
        }
        ProtocolEvent::Acked { zxid, by, have, need } => (
            t.fill(Key::EventAcked, &[("zxid", zxid), ("have", have), ("need", need)]),
            t.fill(Key::EventAckedWhy, &[("by", by)]),
        ),
        ProtocolEvent::Committed { zxid } => {
            (t.fill(Key::EventCommitted, &[("s", &s), ("zxid", zxid)]), t.t(Key::EventCommittedWhy))
        }
        ProtocolEvent::StoodDown { why } => {
            (t.fill(Key::EventDown, &[("s", &s), ("why", &t.t(stand_down_key(*why)))]), t.t(Key::EventDownWhy))
        }
        ProtocolEvent::SessionOpened { session, timeout_ms } => {
            // The client learns of its session only later, and until then the session has no name.
            let has_name = t.is_real || t.owner(*session).is_some();
            let key = if has_name { Key::EventSessionOpened } else { Key::EventSessionNew };
            (about_session(t, key, *session), t.fill(Key::EventSessionOpenedWhy, &[("ms", timeout_ms)]))
        }
        ProtocolEvent::SessionExpired { session } => {
            (about_session(t, Key::EventSessionExpired, *session), t.t(Key::EventSessionExpiredWhy))
        }
        ProtocolEvent::SessionClosed { session } => {
            (about_session(t, Key::EventSessionClosed, *session), t.t(Key::EventSessionClosedWhy))
        }
        ProtocolEvent::ContainerRemoved { path } => {
            (t.fill(Key::EventContainerRemoved, &[("path", path)]), t.t(Key::EventContainerRemovedWhy))
        }
        ProtocolEvent::QuotaExceeded { path, refused, .. } => {
            let key = if *refused { Key::EventQuotaRefusedWhy } else { Key::EventQuotaAllowedWhy };
            (t.fill(Key::EventQuota, &[("path", path)]), t.t(key))
        }
        ProtocolEvent::DigestMismatchExplained { zxid } => {
            (t.fill(Key::EventWrongDigest, &[("zxid", zxid)]), t.t(Key::EventWrongDigestWhy))
        }
        ProtocolEvent::ClientsHeld { count } => {
            (t.fill(Key::EventClientsHeld, &[("s", &s), ("n", count)]), t.t(Key::EventClientsHeldWhy))
        }
        ProtocolEvent::ClientsKept { count } => {
            (t.fill(Key::EventClientsKept, &[("s", &s), ("n", count)]), t.t(Key::EventClientsKeptWhy))
        }
        ProtocolEvent::ClientsNotKept { count, why } => {
            (t.fill(Key::EventClientsNotKept, &[("s", &s), ("n", count)]), t.t(not_kept_key(*why)))
        }
        ProtocolEvent::ConfigRejected { from, version } => (
            t.fill(Key::EventConfigRejected, &[("from", from), ("version", version)]),
            t.t(Key::EventConfigRejectedWhy),
        ),
        ProtocolEvent::ConfigProposed { .. }
        | ProtocolEvent::ConfigActivated { .. }
        | ProtocolEvent::LeadershipTransferred { .. } => members::note(t, s, note).unwrap_or_default(),
    };
    Caption { text, why }
}

fn about_session(t: &Texts, key: Key, session: SessionId) -> String {
    capital(&t.fill(key, &[("session", &t.session(session))]))
}

/// What decided between two votes, with the two values that were compared.
pub fn decided(t: &Texts, by: VoteCriterion, winner: &Vote, other: &Vote) -> String {
    match by {
        // The fields of a vote for nobody are only placeholders.
        _ if other.leader == ServerId::NONE => t.t(Key::CaptionWhyOnlyCandidate),
        VoteCriterion::Epoch => t.fill(Key::CaptionWhyEpoch, &[("x", &winner.epoch), ("y", &other.epoch)]),
        VoteCriterion::Zxid => t.fill(Key::CaptionWhyZxid, &[("x", &winner.zxid), ("y", &other.zxid)]),
        VoteCriterion::ServerId => t.fill(Key::CaptionWhyServerId, &[("x", &winner.leader), ("y", &other.leader)]),
    }
}

pub fn phase_key(phase: PhaseName) -> Key {
    match phase {
        PhaseName::Election => Key::PhaseElection,
        PhaseName::Discovery => Key::PhaseDiscovery,
        PhaseName::Synchronization => Key::PhaseSynchronization,
        PhaseName::Broadcast => Key::PhaseBroadcast,
    }
}

fn sync_name(kind: SyncKind) -> &'static str {
    match kind {
        SyncKind::Diff => "DIFF",
        SyncKind::Trunc => "TRUNC",
        SyncKind::Snap => "SNAP",
    }
}

pub fn stand_down_key(why: StandDown) -> Key {
    match why {
        StandDown::NoQuorumInTime => Key::EventDownNoQuorumInTime,
        StandDown::LostQuorum => Key::EventDownLostQuorum,
        StandDown::DiskHangs => Key::EventDownDiskHangs,
        StandDown::NoRoom => Key::EventDownNoRoom,
        StandDown::LeaderSilent => Key::EventDownLeaderSilent,
        StandDown::LeaderGone => Key::EventDownLeaderGone,
        StandDown::LeaderUnreachable => Key::EventDownLeaderUnreachable,
        StandDown::LeaderViolation => Key::EventDownLeaderViolation,
        StandDown::StaleLeader => Key::EventDownStaleLeader,
        StandDown::CannotTruncate => Key::EventDownCannotTruncate,
        StandDown::CounterUsedUp => Key::EventDownCounterUsedUp,
        StandDown::LeaderNotEstablished => Key::EventDownNotInOffice,
        StandDown::Reconfigured => Key::EventDownReconfigured,
        StandDown::NotLeading => Key::EventDownNotLeading,
        StandDown::OtherLeader => Key::EventDownOtherLeader,
    }
}
