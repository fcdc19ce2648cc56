//! Captions: what happened and why, in the reader's language.

use crate::texts::faults;
use crate::texts::next_event::place;
use crate::texts::protocols;
use crate::texts::{Caption, Lang, Texts, capital};
use crate::texts::{members, recipes, responses};
use zebu_core::id::ServerId;
use zebu_core::protocol_event::{PhaseName, ProtocolEvent, StandDown, SyncKind, VoteCriterion};
use zebu_core::sim::command::{Command, DiskDamage};
use zebu_core::sim::trace::{SessionChange, TraceEvent};
use zebu_core::wire::client::EventKind;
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
    Caption { text: t.t("cap.start"), why: t.t("cap.start.why") }
}

/// The caption of `event`; `None` if it has none.
pub fn caption(t: &Texts, event: &TraceEvent, need: usize) -> Option<Caption> {
    if t.is_about_seat {
        return super::seat::caption(t, event);
    }

    let brief = |text: &String| members::brief(t, text).unwrap_or_else(|| text.clone());
    let (text, why) = match event {
        TraceEvent::Sent { .. }
        | TraceEvent::Delivered { .. }
        | TraceEvent::Lost { .. }
        | TraceEvent::Expected { .. } => return None,
        TraceEvent::Command { command } => return command_caption(t, command, need),
        TraceEvent::Note { server, what } => return Some(note_caption(t, *server, what)),
        TraceEvent::Started { server: s } => (t.fill("ev.started", &[("s", s)]), String::new()),
        TraceEvent::Stopped { server: s, unsynced: 0, .. } => {
            (t.fill("ev.stopped", &[("s", s)]), t.t("ev.stopped.all"))
        }
        TraceEvent::Stopped { server: s, unsynced, kept } => {
            (t.fill("ev.stopped", &[("s", s)]), t.fill("ev.stopped.lost", &[("unsynced", unsynced), ("kept", kept)]))
        }
        TraceEvent::SnapshotRefused { server: s, refused, used, .. } => (
            t.fill("ev.snapshot-refused", &[("s", s), ("refused", refused), ("used", used)]),
            t.t("ev.snapshot-refused.why"),
        ),
        TraceEvent::Halted { server: s, why } => (t.fill("ev.halted", &[("s", s)]), diagnosis(t, why)),
        TraceEvent::Paused { server: s } => (t.fill("ev.paused", &[("s", s)]), t.t("ev.paused.why")),
        TraceEvent::Resumed { server: s } => (t.fill("ev.resumed", &[("s", s)]), t.t("ev.resumed.why")),
        TraceEvent::Synced { server: s, upto, .. } => {
            (t.fill("ev.synced", &[("s", s), ("zxid", upto)]), t.t("ev.synced.why"))
        }
        TraceEvent::Compacted { server: s, upto } => {
            (t.fill("ev.compacted", &[("s", s), ("zxid", upto)]), String::new())
        }
        TraceEvent::Asked { client: c, server: Some(s), line } => {
            (t.fill("ev.asked", &[("c", c), ("s", s), ("line", &brief(line))]), String::new())
        }
        TraceEvent::Asked { client: c, server: None, line } => {
            (t.fill("ev.asked.nowhere", &[("c", c), ("line", &brief(line))]), String::new())
        }
        TraceEvent::Answered { client: c, line, error: Some(e), .. } => (
            t.fill("ev.refused", &[("c", c), ("answer", &responses::error(t, *e))]),
            t.fill("ev.refused.why", &[("line", &brief(line))]),
        ),
        TraceEvent::Answered { client: c, line, answer, zxid, .. } => (
            t.fill("ev.answered", &[("c", c), ("answer", &responses::response(t, answer))]),
            match zxid {
                Some(z) => t.fill("ev.answered.why", &[("line", &brief(line)), ("zxid", z)]),
                None => brief(line),
            },
        ),
        TraceEvent::WatchFired { client: c, kind, path } => {
            let what = t.t(match kind {
                EventKind::Created => "ev.watch.Created",
                EventKind::Deleted => "ev.watch.Deleted",
                EventKind::DataChanged => "ev.watch.DataChanged",
                EventKind::ChildrenChanged => "ev.watch.ChildrenChanged",
            });
            (t.fill("ev.watch", &[("c", c), ("path", path), ("what", &what)]), t.t("ev.watch.why"))
        }
        TraceEvent::Session { client: c, session, what } => match what {
            SessionChange::Opened => {
                (t.fill("ev.client.opened", &[("c", c)]), t.fill("client.session", &[("id", session)]))
            }
            SessionChange::Resumed { server } => {
                (t.fill("ev.client.resumed", &[("c", c), ("s", server)]), t.t("ev.client.resumed.why"))
            }
            SessionChange::Disconnected => {
                (t.fill("ev.client.disconnected", &[("c", c)]), t.t("ev.client.disconnected.why"))
            }
            SessionChange::Expired => (t.fill("ev.client.expired", &[("c", c)]), t.t("ev.session.expired.why")),
            SessionChange::Closed => (t.fill("ev.client.closed", &[("c", c)]), t.t("ev.session.closed.why")),
        },
        TraceEvent::Serving { server: s, epoch: Some(epoch) } => {
            (t.fill("ev.serving", &[("s", s), ("epoch", epoch)]), String::new())
        }
        TraceEvent::Serving { server: s, epoch: None } => {
            (t.fill("ev.serving.no", &[("s", s)]), t.t("ev.serving.no.why"))
        }
        TraceEvent::Recipe { client, recipe, what, .. } => recipes::told(t, *client, *recipe, what),
        TraceEvent::Caught { from, to, kind, act, .. } => (
            t.fill("tr.caught", &[("kind", kind), ("from", &place(t, *from)), ("to", &place(t, *to))]),
            faults::act_why(t, *act),
        ),
        TraceEvent::ProtocolStep { server, what } => return Some(protocols::caption(t, *server, what)),
        TraceEvent::ProtocolViolation { rule, detail } => violation(t, rule, detail),
        // About the stream of a real server, `what` is the key of a text and the server's id.
        TraceEvent::Failure { what } => match what.split_once(' ').filter(|_| t.is_real) {
            Some((key, s)) => (t.fill(key, &[("s", &s)]), t.t(&format!("{key}.why"))),
            None => (what.clone(), String::new()),
        },
        TraceEvent::Violation { rule, detail } => violation(t, rule.name(), detail),
    };
    Some(Caption { text, why })
}

fn violation(t: &Texts, rule: &str, detail: &str) -> (String, String) {
    let meaning = format!("violated.{rule}");
    let why = if t.has(&meaning) { t.t(&meaning) } else { diagnosis(t, detail) };
    (t.fill("ev.violation", &[("rule", &t.t(&format!("check.{rule}")))]), why)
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
        Command::Cut { from: a, to: b, both: true } => (t.fill("ev.cut", &[("a", a), ("b", b)]), String::new()),
        Command::Cut { from: a, to: b, both: false } => (t.fill("ev.cut.one", &[("a", a), ("b", b)]), String::new()),
        Command::Heal { from: a, to: b, both: true } => (t.fill("ev.heal", &[("a", a), ("b", b)]), String::new()),
        Command::Heal { from: a, to: b, both: false } => (t.fill("ev.heal.one", &[("a", a), ("b", b)]), String::new()),
        Command::Partition { groups } => {
            let groups: Vec<String> =
                groups.iter().map(|g| g.iter().map(ServerId::to_string).collect::<Vec<_>>().join(", ")).collect();
            (t.fill("ev.partition", &[("groups", &groups.join(" | "))]), t.fill("ev.partition.why", &[("need", &need)]))
        }
        Command::HealAll => (t.t("ev.healall"), String::new()),
        Command::Delay { from: a, to: b, millis: 0 } => {
            (t.fill("timed.normal-link", &[("a", a), ("b", b)]), String::new())
        }
        Command::Delay { from: a, to: b, millis } => {
            (t.fill("ev.delay", &[("a", a), ("b", b), ("ms", millis)]), String::new())
        }
        Command::Reset { a, b } => (t.fill("ev.reset", &[("a", a), ("b", b)]), String::new()),
        Command::DiskDelay { server, millis: 0 } => (t.fill("timed.normal-disk", &[("id", server)]), String::new()),
        Command::DiskDelay { server, millis } => {
            (t.fill("ev.diskdelay", &[("s", server), ("ms", millis)]), String::new())
        }
        Command::DiskFail { server } => (t.fill("ev.diskfail", &[("s", server)]), String::new()),
        Command::Damage { server, what: DiskDamage::NewestSnapshot } => {
            (t.fill("ev.damage.snapshot", &[("s", server)]), String::new())
        }
        Command::Damage { server, what: DiskDamage::MiddleOfLog } => {
            (t.fill("ev.damage.log", &[("s", server)]), String::new())
        }
        Command::Damage { server, what: DiskDamage::Everything } => {
            (t.fill("ev.damage.all", &[("s", server)]), String::new())
        }
        Command::Connect { client, server } => (t.fill("ev.connect", &[("c", client), ("s", server)]), String::new()),
        Command::KillClient { client } => (t.fill("ev.killclient", &[("c", client)]), t.t("ev.killclient.why")),
        Command::Break { rule: Some(rule) } => (t.fill("ev.break", &[("rule", &t.t(rule_key(*rule)))]), String::new()),
        Command::Break { rule: None } => (t.t("ev.mend"), String::new()),
        Command::RunRecipe { .. }
        | Command::ControlRecipe { .. }
        | Command::CutClient { .. }
        | Command::HealClient { .. }
        | Command::PauseClient { .. }
        | Command::ResumeClient { .. } => recipes::command(t, command)?,
        Command::NewServer | Command::Reconfig { .. } | Command::ReplaceMembers { .. } => members::command(t, command)?,
        Command::Operate { server, what } => (t.fill("ev.operate", &[("s", server)]), diagnosis(t, &what.to_string())),
        Command::Fault(fault) => faults::words(t, fault),
    };
    Some(Caption { text, why })
}

/// The key of a broken rule's name.
pub fn rule_key(rule: zebu_core::config::BrokenRule) -> &'static str {
    use zebu_core::config::BrokenRule;
    match rule {
        BrokenRule::CommitWithoutQuorum => "setup.rule.commit-without-quorum",
        BrokenRule::AckBeforeSync => "setup.rule.ack-before-sync",
        BrokenRule::IgnoreEpoch => "setup.rule.ignore-epoch",
        BrokenRule::OldQuorumOnly => "setup.rule.old-quorum-only",
    }
}

fn note_caption(t: &Texts, s: ServerId, note: &ProtocolEvent) -> Caption {
    let (text, why) = match note {
        ProtocolEvent::Recovered { last, snapshot, current, accepted } => (
            t.fill("ev.recovered", &[("s", &s), ("last", last), ("current", current)]),
            t.fill("ev.recovered.why", &[("accepted", accepted), ("snapshot", snapshot)]),
        ),
        ProtocolEvent::IntegrityLost { integrity: DiskIntegrity::Damaged { last } } => {
            (t.fill("ev.mem.damaged", &[("s", &s), ("last", last)]), t.t("ev.mem.damaged.why"))
        }
        ProtocolEvent::IntegrityLost { .. } => (t.fill("ev.mem.lost", &[("s", &s)]), t.t("ev.mem.lost.why")),
        ProtocolEvent::IntegrityRestored { .. } => {
            (t.fill("ev.mem.restored", &[("s", &s)]), t.t("ev.mem.restored.why"))
        }
        ProtocolEvent::Phase { state, phase, epoch } => {
            let phase = t.t(phase_key(*phase));
            let key = match state {
                ServerState::Leading => "ev.phase.leading",
                ServerState::Following => "ev.phase.following",
                ServerState::Observing => "ev.phase.observing",
                ServerState::Looking => "ev.phase.looking",
            };
            (t.fill(key, &[("s", &s), ("phase", &phase)]), t.fill("ev.phase.why", &[("epoch", epoch)]))
        }
        ProtocolEvent::ElectionStarted { round, vote } if vote.leader == ServerId::NONE => {
            (t.fill("ev.election.observer", &[("s", &s), ("round", round)]), t.t("ev.election.observer.why"))
        }
        ProtocolEvent::ElectionStarted { round, vote } => (
            t.fill("ev.election", &[("s", &s), ("round", round)]),
            t.fill("ev.election.why", &[("epoch", &vote.epoch), ("zxid", &vote.zxid), ("leader", &vote.leader)]),
        ),
        ProtocolEvent::VoteAdopted { from, vote, over, by } => (
            t.fill("ev.adopted", &[("s", &s), ("leader", &vote.leader)]),
            t.fill("ev.adopted.why", &[("from", from), ("why", &decided(t, *by, vote, over))]),
        ),
        ProtocolEvent::CandidateGivenUp { over, vote } => {
            let values: [(&str, &dyn std::fmt::Display); 3] =
                [("s", &s), ("over", &over.leader), ("leader", &vote.leader)];
            (t.fill("ev.givenup", &values), t.fill("ev.givenup.why", &values))
        }
        ProtocolEvent::RoundJoined { from, round } => {
            (t.fill("ev.round", &[("s", &s), ("from", from), ("round", round)]), t.t("ev.round.why"))
        }
        ProtocolEvent::QuorumOfVotes { vote, voters } => (
            capital(&t.fill("ev.quorum", &[("voters", &t.servers(voters)), ("leader", &vote.leader)])),
            t.fill("ev.quorum.why", &[("s", &s)]),
        ),
        ProtocolEvent::Elected { leader, vote, voters, runner_up } => {
            let text = if *leader == s {
                t.fill("ev.elected", &[("leader", leader)])
            } else {
                t.fill("ev.elected.other", &[("s", &s), ("leader", leader)])
            };
            let voters = t.servers(voters);
            let why = match runner_up {
                Some((other, by)) => t.fill(
                    "ev.elected.why",
                    &[("leader", leader), ("why", &decided(t, *by, vote, other)), ("voters", &voters.trim())],
                ),
                None => t.fill("ev.elected.alone", &[("voters", &voters.trim())]),
            };
            (text, capital(&why))
        }
        ProtocolEvent::JoinsLeader { leader, voters } => (
            t.fill("ev.joins", &[("s", &s), ("leader", leader)]),
            capital(&t.fill("ev.joins.why", &[("voters", &t.servers(voters))])),
        ),
        ProtocolEvent::EpochProposed { epoch, heard } => (
            t.fill("ev.epoch.proposed", &[("s", &s), ("epoch", epoch)]),
            t.fill("ev.epoch.proposed.why", &[("heard", &t.servers(heard))]),
        ),
        ProtocolEvent::EpochAccepted { epoch } => {
            (t.fill("ev.epoch.accepted", &[("s", &s), ("epoch", epoch)]), t.t("ev.epoch.accepted.why"))
        }
        ProtocolEvent::EpochAgreed { epoch, by } => (
            t.fill("ev.epoch.agreed", &[("epoch", epoch)]),
            capital(&t.fill("ev.epoch.agreed.why", &[("by", &t.servers(by))])),
        ),
        ProtocolEvent::SyncPlanned { learner, kind, learner_last, oldest, committed, sent } => {
            let key = match kind {
                SyncKind::Diff if *sent == 0 => "ev.sync.same",
                SyncKind::Diff => "ev.sync.diff",
                SyncKind::Trunc => "ev.sync.trunc",
                SyncKind::Snap => "ev.sync.snap",
            };
            (
                t.fill("ev.sync", &[("s", &s), ("learner", learner), ("kind", &sync_name(*kind))]),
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
            t.fill("ev.sync", &[("s", &s), ("learner", learner), ("kind", &sync_name(*kind))]),
            t.fill("ev.sync.disk", &[("last", learner_last), ("oldest", oldest)]),
        ),
        ProtocolEvent::Syncing { kind, zxid } => {
            (t.fill("ev.syncing", &[("s", &s), ("kind", &sync_name(*kind)), ("zxid", zxid)]), t.t("ev.syncing.why"))
        }
        ProtocolEvent::Truncated { to, dropped } => {
            (t.fill("ev.truncated", &[("s", &s), ("n", dropped), ("to", to)]), t.t("ev.truncated.why"))
        }
        ProtocolEvent::Established { epoch, by } => (
            t.fill("ev.established", &[("s", &s), ("epoch", epoch)]),
            capital(&t.fill("ev.established.why", &[("by", &t.servers(by))])),
        ),
        ProtocolEvent::Proposed { zxid } => {
            (t.fill("ev.proposed", &[("s", &s), ("zxid", zxid)]), t.t("ev.proposed.why"))
        }
        ProtocolEvent::Acked { zxid, by, have, need } => (
            t.fill("ev.acked", &[("zxid", zxid), ("have", have), ("need", need)]),
            t.fill("ev.acked.why", &[("by", by)]),
        ),
        ProtocolEvent::Committed { zxid } => {
            (t.fill("ev.committed", &[("s", &s), ("zxid", zxid)]), t.t("ev.committed.why"))
        }
        ProtocolEvent::StoodDown { why } => {
            (t.fill("ev.down", &[("s", &s), ("why", &t.t(stand_down_key(*why)))]), t.t("ev.down.why"))
        }
        ProtocolEvent::SessionOpened { session, timeout_ms } => {
            (t.fill("ev.session.opened", &[("id", session)]), t.fill("ev.session.opened.why", &[("ms", timeout_ms)]))
        }
        ProtocolEvent::SessionExpired { session } => {
            (t.fill("ev.session.expired", &[("id", session)]), t.t("ev.session.expired.why"))
        }
        ProtocolEvent::SessionClosed { session } => {
            (t.fill("ev.session.closed", &[("id", session)]), t.t("ev.session.closed.why"))
        }
        ProtocolEvent::ContainerRemoved { path } => {
            (t.fill("ev.container.removed", &[("path", path)]), t.t("ev.container.removed.why"))
        }
        ProtocolEvent::QuotaExceeded { path, refused, .. } => {
            let key = if *refused { "ev.quota.refused.why" } else { "ev.quota.allowed.why" };
            (t.fill("ev.quota", &[("path", path)]), t.t(key))
        }
        ProtocolEvent::DigestMismatchExplained { zxid } => {
            (t.fill("ev.wrong-digest", &[("zxid", zxid)]), t.t("ev.wrong-digest.why"))
        }
        ProtocolEvent::ConfigRejected { from, version } => {
            (t.fill("ev.config-rejected", &[("from", from), ("version", version)]), t.t("ev.config-rejected.why"))
        }
        ProtocolEvent::ConfigProposed { .. }
        | ProtocolEvent::ConfigActivated { .. }
        | ProtocolEvent::LeadershipTransferred { .. } => members::note(t, s, note).unwrap_or_default(),
    };
    Caption { text, why }
}

/// What decided between two votes, with the two values that were compared.
pub fn decided(t: &Texts, by: VoteCriterion, winner: &Vote, other: &Vote) -> String {
    match by {
        // The fields of a vote for nobody are only placeholders.
        _ if other.leader == ServerId::NONE => t.t("why.only-candidate"),
        VoteCriterion::Epoch => t.fill("why.epoch", &[("x", &winner.epoch), ("y", &other.epoch)]),
        VoteCriterion::Zxid => t.fill("why.zxid", &[("x", &winner.zxid), ("y", &other.zxid)]),
        VoteCriterion::ServerId => t.fill("why.server-id", &[("x", &winner.leader), ("y", &other.leader)]),
    }
}

/// The key of a phase's name.
pub fn phase_key(phase: PhaseName) -> &'static str {
    match phase {
        PhaseName::Election => "phase.election",
        PhaseName::Discovery => "phase.discovery",
        PhaseName::Synchronization => "phase.synchronization",
        PhaseName::Broadcast => "phase.broadcast",
    }
}

fn sync_name(kind: SyncKind) -> &'static str {
    match kind {
        SyncKind::Diff => "DIFF",
        SyncKind::Trunc => "TRUNC",
        SyncKind::Snap => "SNAP",
    }
}

fn stand_down_key(why: StandDown) -> &'static str {
    match why {
        StandDown::NoQuorumInTime => "ev.down.no-quorum-in-time",
        StandDown::LostQuorum => "ev.down.lost-quorum",
        StandDown::DiskHangs => "ev.down.disk-hangs",
        StandDown::LeaderSilent => "ev.down.leader-silent",
        StandDown::LeaderGone => "ev.down.leader-gone",
        StandDown::LeaderUnreachable => "ev.down.leader-unreachable",
        StandDown::LeaderViolation => "ev.down.leader-violation",
        StandDown::StaleLeader => "ev.down.stale-leader",
        StandDown::CannotTruncate => "ev.down.cannot-truncate",
        StandDown::CounterUsedUp => "ev.down.counter-used-up",
        StandDown::LeaderNotEstablished => "ev.down.not-in-office",
        StandDown::Reconfigured => "ev.down.reconfigured",
        StandDown::NotLeading => "ev.down.not-leading",
        StandDown::OtherLeader => "ev.down.other-leader",
    }
}
