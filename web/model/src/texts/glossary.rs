//! The lab's glossary: finds terms in a text, so that each can be explained in place.

use crate::texts::{Lang, Texts};
use zebu_core::sim::spec::Protocol;

/// Whose terms a text uses. The same word means another thing in another protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Field {
    /// ZooKeeper and Zab.
    Zab,
    /// Two-phase and three-phase commit.
    AtomicCommit,
    Paxos,
    Raft,
}

impl Field {
    pub fn of(protocol: Protocol) -> Field {
        match protocol {
            Protocol::ZooKeeper | Protocol::PaperZab => Field::Zab,
            Protocol::TwoPhaseCommit | Protocol::ThreePhaseCommit => Field::AtomicCommit,
            Protocol::Paxos { .. } => Field::Paxos,
            Protocol::Raft { .. } => Field::Raft,
        }
    }

    /// Its name in the keys of its own texts. Those of Zab have none.
    pub(super) fn name(self) -> Option<&'static str> {
        match self {
            Field::Zab => None,
            Field::AtomicCommit => Some("atomic-commit"),
            Field::Paxos => Some("paxos"),
            Field::Raft => Some("raft"),
        }
    }
}

/// A term: its key, and how it is written in English and in Chinese.
struct Term {
    key: &'static str,
    en: &'static [&'static str],
    zh: &'static [&'static str],
}

const fn term(key: &'static str, en: &'static [&'static str], zh: &'static [&'static str]) -> Term {
    Term { key, en, zh }
}

/// The terms that mean the same in all protocols.
const COMMON: [&str; 2] = ["partition", "invariant"];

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

/// All terms. The explanation is `glossary.<key>` in Zab, and `glossary.<field>.<key>` elsewhere.
const TERMS: &[Term] = &[
    term("ensemble", &["ensemble"], &["集群"]),
    term("leader", &["leader", "leads", "leading"], &["领导者", "领导"]),
    term("follower", &["follower", "followers", "follows"], &["跟随者", "跟随"]),
    term("observer", &["observer", "observers"], &["观察者"]),
    term("looking", &["looking", "looks for a leader"], &["寻找领导者"]),
    term("election", &["election", "elects", "elect", "elected"], &["选举", "当选"]),
    term("vote", &["vote", "votes", "voting"], &["选票", "投票"]),
    term("round", &["election round", "one round"], &["轮次", "轮选举"]),
    term("epoch", &["epoch", "epochs"], &["纪元"]),
    term("zxid", &["zxid", "zxids"], &["zxid", "事务编号"]),
    term("znode", &["znode", "znodes"], &["znode", "节点"]),
    term("ephemeral", &["ephemeral", "ephemerals"], &["临时节点", "临时顺序节点"]),
    term("sequential", &["sequential"], &["顺序节点"]),
    term("partition", &["partition"], &["网络分区", "分区"]),
    term("heartbeat", &["heartbeat", "heartbeats", "ping", "pings"], &["心跳"]),
    term("quorum", &["quorum", "majority", "more than half"], &["多数派", "过半数", "过半", "多数"]),
    term("minority", &["minority"], &["少数派"]),
    term("proposal", &["proposal", "proposals"], &["提案"]),
    term(
        "ack",
        &["acknowledgement", "acknowledgements", "ACK", "ACKs", "acknowledge", "acknowledges"],
        &["确认", "ACK"],
    ),
    term("commit", &["commit", "commits", "committed"], &["提交"]),
    term("broadcast", &["broadcast"], &["广播"]),
    term("discovery", &["discovery"], &["发现阶段"]),
    term("synchronisation", &["synchronisation"], &["同步阶段"]),
    term("log", &["log", "logs", "logged"], &["事务日志", "日志"]),
    term("snapshot", &["snapshot", "snapshots"], &["快照"]),
    term("session", &["session", "sessions"], &["会话"]),
    term("expiry", &["expired", "expires", "expiry"], &["过期"]),
    term("watch", &["watch", "watches", "watching"], &["监听"]),
    term("split-brain", &["split brain"], &["脑裂"]),
    term("invariant", &["invariant", "invariants"], &["不变量"]),
    term("transaction", &["transaction", "transactions"], &["事务"]),
    term("diff", &["DIFF"], &["DIFF"]),
    term("trunc", &["TRUNC"], &["TRUNC"]),
    term("snap", &["SNAP"], &["SNAP"]),
    term("newleader", &["NEWLEADER"], &["NEWLEADER"]),
    term("sync", &["sync"], &["sync"]),
    term("inform", &["INFORM"], &["INFORM"]),
    term("established", &["established"], &["已确立", "尚未确立"]),
    term("learner", &["learner", "learners"], &["学习者"]),
    term("container", &["container", "containers"], &["容器节点"]),
    term("ttl", &["TTL"], &["TTL"]),
    term("token", &["fencing token"], &["防护令牌"]),
    term("digest", &["digest"], &["摘要"]),
    term("term", &["term", "terms"], &["任期"]),
    term("candidate", &["candidate", "candidates"], &["候选者"]),
    term("entry", &["entry", "entries"], &["条目"]),
    term("election-timeout", &["election timeout", "election timeouts"], &["选举超时"]),
    term("coordinator", &["coordinator", "coordinates"], &["协调者"]),
    term("participant", &["participant", "participants"], &["参与者"]),
    term("abort", &["abort", "aborts", "aborted"], &["中止", "ABORT"]),
    term("blocked", &["blocked"], &["阻塞"]),
    term("pre-commit", &["pre-commit", "pre-committed"], &["预提交", "PRE-COMMIT"]),
    term("protocol-name", &["two-phase commit", "three-phase commit"], &["两阶段提交", "三阶段提交"]),
    term("proposer", &["proposer", "proposers"], &["提议者"]),
    term("acceptor", &["acceptor", "acceptors"], &["接受者"]),
    term("promise", &["promise", "promises", "promised"], &["承诺"]),
    term("chosen", &["chosen"], &["选定"]),
];

/// A piece of a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Part {
    pub text: String,
    /// The term it is, as the last part of its key.
    pub term: Option<&'static str>,
}

/// A text in pieces: each term stands alone at its first occurrence.
pub fn parts(lang: Lang, text: &str) -> Vec<Part> {
    let mut parts: Vec<Part> = Vec::new();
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
                    parts.push(Part { text: std::mem::take(&mut plain), term: None });
                }
                let (word, after) = rest.split_at(len);
                parts.push(Part { text: word.to_string(), term: Some(key) });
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
        parts.push(Part { text: plain, term: None });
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
    let key = match t.field.name() {
        Some(field) if !COMMON.contains(&term) => format!("glossary.{field}.{term}"),
        Some(_) | None => format!("glossary.{term}"),
    };
    t.has(&key).then(|| t.named(&key))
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
