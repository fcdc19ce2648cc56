//! The lab's glossary: finds terms in a text, so that each can be explained in place.

use crate::texts::Key;
use crate::texts::{Lang, Texts};
use Terminology::{AtomicCommit, Paxos, Raft, Zab};
use zebu_core::sim::spec::Protocol;

/// Whose terms a text uses. The same word means another thing in another protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Terminology {
    /// ZooKeeper and Zab.
    Zab,
    /// Two-phase and three-phase commit.
    AtomicCommit,
    Paxos,
    Raft,
}

impl Terminology {
    pub fn of(protocol: Protocol) -> Terminology {
        match protocol {
            Protocol::ZooKeeper | Protocol::PaperZab => Terminology::Zab,
            Protocol::TwoPhaseCommit | Protocol::ThreePhaseCommit => Terminology::AtomicCommit,
            Protocol::Paxos { .. } => Terminology::Paxos,
            Protocol::Raft { .. } => Terminology::Raft,
        }
    }
}

/// A term: its name, and how it is written in English and in Chinese.
struct Term {
    key: &'static str,
    en: &'static [&'static str],
    zh: &'static [&'static str],
    /// Its explanation in each terminology that has it.
    meanings: &'static [(Terminology, Key)],
}

const fn term(
    key: &'static str,
    en: &'static [&'static str],
    zh: &'static [&'static str],
    meanings: &'static [(Terminology, Key)],
) -> Term {
    Term { key, en, zh, meanings }
}

/// Phrases in which a term has another meaning.
const OTHER_MEANINGS: [&str; 12] = [
    "disk sync",
    "next sync",
    "log source",
    "log collector",
    "logs in",
    "logged in",
    "addauth digest",
    "digest:",
    "日志源",
    "日志收集",
    "大多数",
    "Watch ",
];

/// All terms.
const TERMS: &[Term] = &[
    term("ensemble", &["ensemble"], &["集群"], &[(Zab, Key::GlossaryEnsemble)]),
    term(
        "leader",
        &["leader", "leads", "leading"],
        &["领导者", "领导"],
        &[(Zab, Key::GlossaryLeader), (Paxos, Key::GlossaryPaxosLeader), (Raft, Key::GlossaryRaftLeader)],
    ),
    term(
        "follower",
        &["follower", "followers", "follows"],
        &["跟随者", "跟随"],
        &[(Zab, Key::GlossaryFollower), (Raft, Key::GlossaryRaftFollower)],
    ),
    term("observer", &["observer", "observers"], &["观察者"], &[(Zab, Key::GlossaryObserver)]),
    term("looking", &["looking", "looks for a leader"], &["寻找领导者"], &[(Zab, Key::GlossaryLooking)]),
    term(
        "election",
        &["election", "elects", "elect", "elected"],
        &["选举", "当选"],
        &[(Zab, Key::GlossaryElection), (Raft, Key::GlossaryRaftElection)],
    ),
    term(
        "vote",
        &["vote", "votes", "voting"],
        &["选票", "投票"],
        &[(Zab, Key::GlossaryVote), (AtomicCommit, Key::GlossaryAtomicCommitVote), (Raft, Key::GlossaryRaftVote)],
    ),
    term("round", &["election round", "one round"], &["轮次", "轮选举"], &[(Zab, Key::GlossaryRound)]),
    term("epoch", &["epoch", "epochs"], &["纪元"], &[(Zab, Key::GlossaryEpoch)]),
    term("zxid", &["zxid", "zxids"], &["zxid", "事务编号"], &[(Zab, Key::GlossaryZxid)]),
    term("znode", &["znode", "znodes"], &["znode", "节点"], &[(Zab, Key::GlossaryZnode)]),
    term("ephemeral", &["ephemeral", "ephemerals"], &["临时节点", "临时顺序节点"], &[(Zab, Key::GlossaryEphemeral)]),
    term("sequential", &["sequential"], &["顺序节点"], &[(Zab, Key::GlossarySequential)]),
    term(
        "partition",
        &["partition"],
        &["网络分区", "分区"],
        &[
            (Zab, Key::GlossaryPartition),
            (AtomicCommit, Key::GlossaryPartition),
            (Paxos, Key::GlossaryPartition),
            (Raft, Key::GlossaryPartition),
        ],
    ),
    term(
        "heartbeat",
        &["heartbeat", "heartbeats", "ping", "pings"],
        &["心跳"],
        &[(Zab, Key::GlossaryHeartbeat), (Raft, Key::GlossaryRaftHeartbeat)],
    ),
    term(
        "quorum",
        &["quorum", "majority", "more than half"],
        &["多数派", "过半数", "过半", "多数"],
        &[(Zab, Key::GlossaryQuorum), (Paxos, Key::GlossaryPaxosQuorum), (Raft, Key::GlossaryRaftQuorum)],
    ),
    term("minority", &["minority"], &["少数派"], &[(Zab, Key::GlossaryMinority)]),
    term(
        "proposal",
        &["proposal", "proposals"],
        &["提案"],
        &[(Zab, Key::GlossaryProposal), (Paxos, Key::GlossaryPaxosProposal)],
    ),
    term(
        "ack",
        &["acknowledgement", "acknowledgements", "ACK", "ACKs", "acknowledge", "acknowledges"],
        &["确认", "ACK"],
        &[(Zab, Key::GlossaryAck)],
    ),
    term(
        "commit",
        &["commit", "commits", "committed"],
        &["提交"],
        &[(Zab, Key::GlossaryCommit), (AtomicCommit, Key::GlossaryAtomicCommitCommit), (Raft, Key::GlossaryRaftCommit)],
    ),
    term("broadcast", &["broadcast"], &["广播"], &[(Zab, Key::GlossaryBroadcast)]),
    term("discovery", &["discovery"], &["发现阶段"], &[(Zab, Key::GlossaryDiscovery)]),
    term("synchronisation", &["synchronisation"], &["同步阶段"], &[(Zab, Key::GlossarySynchronisation)]),
    term(
        "log",
        &["log", "logs", "logged"],
        &["事务日志", "日志"],
        &[
            (Zab, Key::GlossaryLog),
            (AtomicCommit, Key::GlossaryAtomicCommitLog),
            (Paxos, Key::GlossaryPaxosLog),
            (Raft, Key::GlossaryRaftLog),
        ],
    ),
    term("snapshot", &["snapshot", "snapshots"], &["快照"], &[(Zab, Key::GlossarySnapshot)]),
    term("session", &["session", "sessions"], &["会话"], &[(Zab, Key::GlossarySession)]),
    term("expiry", &["expired", "expires", "expiry"], &["过期"], &[(Zab, Key::GlossaryExpiry)]),
    term("watch", &["watch", "watches", "watching"], &["监听"], &[(Zab, Key::GlossaryWatch)]),
    term("split-brain", &["split brain"], &["脑裂"], &[(Zab, Key::GlossarySplitBrain)]),
    term(
        "invariant",
        &["invariant", "invariants"],
        &["不变量"],
        &[
            (Zab, Key::GlossaryInvariant),
            (AtomicCommit, Key::GlossaryInvariant),
            (Paxos, Key::GlossaryInvariant),
            (Raft, Key::GlossaryInvariant),
        ],
    ),
    term(
        "transaction",
        &["transaction", "transactions"],
        &["事务"],
        &[(Zab, Key::GlossaryTransaction), (AtomicCommit, Key::GlossaryAtomicCommitTransaction)],
    ),
    term("diff", &["DIFF"], &["DIFF"], &[(Zab, Key::GlossaryDiff)]),
    term("trunc", &["TRUNC"], &["TRUNC"], &[(Zab, Key::GlossaryTrunc)]),
    term("snap", &["SNAP"], &["SNAP"], &[(Zab, Key::GlossarySnap)]),
    term("newleader", &["NEWLEADER"], &["NEWLEADER"], &[(Zab, Key::GlossaryNewleader)]),
    term("sync", &["sync"], &["sync"], &[(Zab, Key::GlossarySync)]),
    term("inform", &["INFORM"], &["INFORM"], &[(Zab, Key::GlossaryInform)]),
    term("established", &["established"], &["已确立", "尚未确立"], &[(Zab, Key::GlossaryEstablished)]),
    term(
        "learner",
        &["learner", "learners"],
        &["学习者"],
        &[(Zab, Key::GlossaryLearner), (Paxos, Key::GlossaryPaxosLearner)],
    ),
    term("container", &["container", "containers"], &["容器节点"], &[(Zab, Key::GlossaryContainer)]),
    term("ttl", &["TTL"], &["TTL"], &[(Zab, Key::GlossaryTtl)]),
    term("token", &["fencing token"], &["防护令牌"], &[(Zab, Key::GlossaryToken)]),
    term("digest", &["digest"], &["摘要"], &[(Zab, Key::GlossaryDigest)]),
    term("term", &["term", "terms"], &["任期"], &[(Raft, Key::GlossaryRaftTerm)]),
    term("candidate", &["candidate", "candidates"], &["候选者"], &[(Raft, Key::GlossaryRaftCandidate)]),
    term("entry", &["entry", "entries"], &["条目"], &[(Raft, Key::GlossaryRaftEntry)]),
    term(
        "election-timeout",
        &["election timeout", "election timeouts"],
        &["选举超时"],
        &[(Raft, Key::GlossaryRaftElectionTimeout)],
    ),
    term(
        "coordinator",
        &["coordinator", "coordinates"],
        &["协调者"],
        &[(AtomicCommit, Key::GlossaryAtomicCommitCoordinator)],
    ),
    term(
        "participant",
        &["participant", "participants"],
        &["参与者"],
        &[(AtomicCommit, Key::GlossaryAtomicCommitParticipant)],
    ),
    term(
        "abort",
        &["abort", "aborts", "aborted"],
        &["中止", "ABORT"],
        &[(AtomicCommit, Key::GlossaryAtomicCommitAbort)],
    ),
    term("blocked", &["blocked"], &["阻塞"], &[(AtomicCommit, Key::GlossaryAtomicCommitBlocked)]),
    term(
        "pre-commit",
        &["pre-commit", "pre-committed"],
        &["预提交", "PRE-COMMIT"],
        &[(AtomicCommit, Key::GlossaryAtomicCommitPreCommit)],
    ),
    term(
        "protocol-name",
        &["two-phase commit", "three-phase commit"],
        &["两阶段提交", "三阶段提交"],
        &[(AtomicCommit, Key::GlossaryAtomicCommitProtocolName)],
    ),
    term("proposer", &["proposer", "proposers"], &["提议者"], &[(Paxos, Key::GlossaryPaxosProposer)]),
    term("acceptor", &["acceptor", "acceptors"], &["接受者"], &[(Paxos, Key::GlossaryPaxosAcceptor)]),
    term("promise", &["promise", "promises", "promised"], &["承诺"], &[(Paxos, Key::GlossaryPaxosPromise)]),
    term("chosen", &["chosen"], &["选定"], &[(Paxos, Key::GlossaryPaxosChosen)]),
];

/// A piece of a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TextPart {
    pub text: String,
    /// The term it is.
    pub term: Option<&'static str>,
}

/// A text in pieces: each term stands alone at its first occurrence.
pub fn parts(lang: Lang, text: &str) -> Vec<TextPart> {
    let mut parts: Vec<TextPart> = Vec::new();
    let mut plain = String::new();
    let mut seen: Vec<&str> = Vec::new();
    let mut rest = text;
    let mut before = ' ';
    while let Some(first) = rest.chars().next() {
        let found = if lang == Lang::En && before.is_ascii_alphanumeric() { None } else { longest(lang, rest) };
        let other = OTHER_MEANINGS.iter().find(|phrase| rest.starts_with(**phrase)).map(|phrase| phrase.len());
        match found.filter(|(key, _)| other.is_none() && !seen.contains(key)) {
            Some((key, len)) => {
                if !plain.is_empty() {
                    parts.push(TextPart { text: std::mem::take(&mut plain), term: None });
                }
                let (word, after) = rest.split_at(len);
                parts.push(TextPart { text: word.to_string(), term: Some(key) });
                seen.push(key);
                before = word.chars().next_back().unwrap_or(' ');
                rest = after;
            }
            None => {
                // A repeated term is skipped as a whole: there is no "commit" in "pre-commit".
                let (skipped, after) = rest.split_at(other.or(found.map(|(_, len)| len)).unwrap_or(first.len_utf8()));
                plain.push_str(skipped);
                before = skipped.chars().next_back().unwrap_or(' ');
                rest = after;
            }
        }
    }
    if !plain.is_empty() {
        parts.push(TextPart { text: plain, term: None });
    }
    parts
}

/// The longest term at the beginning of a text, and its length.
fn longest(lang: Lang, text: &str) -> Option<(&'static str, usize)> {
    let fits = |form: &str| {
        let head = text.get(..form.len()).is_some_and(|head| head.eq_ignore_ascii_case(form));
        let after = text.get(form.len()..).and_then(|rest| rest.chars().next());
        head && (lang == Lang::Zh || after.is_none_or(|c| !c.is_ascii_alphanumeric()))
    };
    TERMS
        .iter()
        .flat_map(|t| {
            let forms = if lang == Lang::En { t.en } else { t.zh };
            forms.iter().filter(|form| fits(form)).map(move |form| (t.key, form.len()))
        })
        .max_by_key(|(_, len)| *len)
}

/// A term's explanation; `None` if this protocol has no such term.
pub fn explanation(t: &Texts, term: &str) -> Option<String> {
    let term = TERMS.iter().find(|known| known.key == term)?;
    let (_, key) = term.meanings.iter().find(|(terminology, _)| *terminology == t.terminology)?;
    Some(t.t(*key))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn terms(lang: Lang, text: &str) -> Vec<&'static str> {
        parts(lang, text).into_iter().filter_map(|p| p.term).collect()
    }

    #[test]
    fn terms_are_found_once_as_whole_words_and_nothing_is_lost() {
        let text = "Server 3 leads epoch 1: the leader waits for a quorum. Catalogue, logs.";
        assert_eq!(terms(Lang::En, text), ["leader", "epoch", "quorum", "log"]);
        assert_eq!(parts(Lang::En, text).iter().map(|p| p.text.as_str()).collect::<String>(), text);
        let text = "服务器 3 领导纪元 1，领导者等待过半数确认。";
        assert_eq!(terms(Lang::Zh, text), ["leader", "epoch", "quorum", "ack"]);
        assert_eq!(parts(Lang::Zh, text).iter().map(|p| p.text.as_str()).collect::<String>(), text);
    }

    #[test]
    fn a_word_is_only_explained_by_the_meaning_that_it_has() {
        let raft = Texts::about(Lang::En, Protocol::RAFT);
        assert!(explanation(&raft, "commit").unwrap().contains("own term"));
        assert_eq!(explanation(&raft, "discovery"), None);
        assert_eq!(terms(Lang::En, "A disk sync, PRE-COMMIT and PRE-COMMIT"), ["pre-commit"]);
        assert!(terms(Lang::Zh, "它发现轮到这个日志源了").is_empty());
    }

    #[test]
    fn the_longest_form_wins() {
        assert_eq!(parts(Lang::Zh, "事务日志")[0].text, "事务日志");
        assert_eq!(terms(Lang::En, "a split brain"), ["split-brain"]);
        assert!(terms(Lang::En, "").is_empty());
    }

    #[test]
    fn every_term_resolves_in_both_languages() {
        for lang in [Lang::En, Lang::Zh] {
            let all = crate::texts::protocols::PROTOCOLS.map(|(_, protocol)| Texts::about(lang, protocol));
            for term in TERMS {
                assert!(all.iter().any(|t| explanation(t, term.key).is_some()), "{} has no explanation", term.key);
                assert!(!term.en.is_empty() && !term.zh.is_empty());
            }
        }
    }

    #[test]
    fn a_watch_is_only_explained_where_clients_set_one() {
        use zebu_core::scenario::{Action, Run, RunAction};
        let sets_watches = |scenario: &Run| {
            scenario.steps().iter().any(|step| match &step.what {
                RunAction::Press(Action::Client(_)) => true,
                what => ["-w", "watch"].iter().any(|word| what.to_string().to_lowercase().contains(word)),
            })
        };
        for scenario in crate::lessons::scenarios::all().into_iter().filter(|scenario| !sets_watches(scenario)) {
            let notes = scenario.steps().iter().filter_map(|step| step.note.as_ref());
            let asked = scenario.steps().iter().filter_map(|step| step.predict.as_ref());
            let asked = asked.flat_map(|ask| [&ask.question, &ask.because]);
            for text in notes.chain(asked).chain([scenario.about()]) {
                assert!(!terms(Lang::En, &text.en).contains(&"watch"), "{}: {}", scenario.name(), text.en);
            }
        }
        assert_eq!(terms(Lang::En, "Watch the votes."), ["vote"]);
        assert_eq!(terms(Lang::En, "Client B watches the znode."), ["watch", "znode"]);
    }
}
