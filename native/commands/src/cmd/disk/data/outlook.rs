//! What a start would do with a directory: the start's own survey and verdict, as text and as JSON.

use super::digests::Digests;
use crate::cmd::disk::show;
use serde_json::{Value, json};
use std::path::PathBuf;
use zebu_protocol::disk::txn_log::LogEnd;
use zebu_protocol::disk_integrity::DiskIntegrity;
use zebu_protocol::id::Zxid;
use zebu_protocol::recovery::verdict::{Company, EmptyStart, Epochs, Records, Starter, Verdict, judge};
use zebu_protocol::tree::Tree;
use zebu_server::config_file::RecoveryCfg;
use zebu_server::store::dir::Folders;
use zebu_server::store::start::StartCfg;
use zebu_server::store::start::explain::{ConfigWord, explain_repair};
use zebu_server::store::start::survey::{Data, DiskSurvey};
use zebu_server::support::files::{FileError, ReadAhead};

/// The server that would start.
pub(super) enum Server {
    /// Its configuration is known.
    Configured(StartCfg),
    /// It may be standalone or a member, with any id.
    Unknown(RecoveryCfg),
}

/// How a start would end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Ending {
    /// It has its data, and may vote.
    Serves,
    /// It runs, but needs the data of a leader.
    Waits,
    /// It exits.
    Refuses,
}

/// What a start would do.
pub(super) struct Outlook {
    pub ending: Ending,
    /// How many directories the server has used, if its manifest says so.
    pub directories: Option<u8>,
    /// Why it would not start with its data.
    why: Option<String>,
    /// What it would do that the other facts don't show.
    remark: Option<String>,
    /// Why a member would not use this data, if it is unknown whether the server is one.
    doubt: Option<String>,
    recovery: Option<Recovery>,
}

/// What the snapshot and the log contain.
struct Recovery {
    snapshot: Option<Zxid>,
    replayed: usize,
    last: Zxid,
    epochs: Option<Epochs>,
    znodes: usize,
    sessions: usize,
    tree_digest: i64,
    digests: Digests,
    contents: Contents,
    /// What is wrong, if only `digest.enabled=false` lets the server start.
    ignored_damage: Option<String>,
    /// An incomplete last record.
    torn: Option<(PathBuf, LogEnd)>,
    /// Where transactions may be missing.
    possible_damage: Option<String>,
}

/// What in a tree depends on the charset of Apache's server.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Contents {
    /// Some znode has an ACL of the scheme `digest`.
    pub has_digest_acls: bool,
    pub has_non_ascii_names: bool,
    pub has_containers_or_ttl: bool,
}

impl Contents {
    fn of(tree: &Tree) -> Contents {
        let acls = tree.acls();
        let mut used = acls.iter().filter(|(key, _)| acls.uses(*key) > 0).flat_map(|(_, list)| list);
        Contents {
            has_digest_acls: used.any(|acl| acl.id.scheme == "digest"),
            has_non_ascii_names: tree.sum().depends_on_charset(),
            has_containers_or_ttl: tree.containers_ttl(None).next().is_some(),
        }
    }
}

impl Server {
    fn recovery(&self) -> RecoveryCfg {
        match self {
            Server::Configured(cfg) => cfg.recovery,
            Server::Unknown(recovery) => *recovery,
        }
    }

    fn starter(&self) -> Starter {
        match self {
            Server::Configured(cfg) => cfg.starter(),
            Server::Unknown(_) => Starter {
                id: None,
                company: Company::Standalone,
                empty_start: EmptyStart::Possible,
                has_agreed_members: false,
            },
        }
    }

    fn config_word(&self) -> ConfigWord<'_> {
        match self {
            Server::Configured(cfg) => cfg.config_word(),
            Server::Unknown(_) => ConfigWord(None),
        }
    }
}

impl Outlook {
    pub fn of(folders: &Folders, server: &Server) -> Result<Outlook, FileError> {
        let mut survey = DiskSurvey::of(folders, server.recovery(), ReadAhead::Off)?;
        let verdict = judge(&survey.findings, server.starter());
        let mut outlook = Outlook::of_verdict(&verdict, &survey, server);
        outlook.directories = survey.findings.records.data.claim.map(|claim| if claim.is_one_of_two { 2 } else { 1 });

        if let Server::Unknown(_) = server
            && outlook.ending == Ending::Serves
        {
            outlook.doubt = survey.findings.fault(Company::OtherVoters).map(|fault| survey.describe(&fault));
        }
        if let Some(data) = survey.data.take() {
            outlook.recovery = Some(Recovery::of(data, &survey.findings.records, &verdict, server.recovery()));
        }
        Ok(outlook)
    }

    /// For a server that would end before it has a verdict.
    pub fn refusal(why: String) -> Outlook {
        Outlook { why: Some(why), ..Outlook::plain(Ending::Refuses) }
    }

    fn plain(ending: Ending) -> Outlook {
        Outlook { ending, directories: None, why: None, remark: None, doubt: None, recovery: None }
    }

    fn of_verdict(verdict: &Verdict, survey: &DiskSurvey, server: &Server) -> Outlook {
        let remark = |ending, text: &str| Outlook { remark: Some(text.into()), ..Outlook::plain(ending) };
        let has_other_voters = server.starter().company == Company::OtherVoters;
        match verdict {
            Verdict::Load(load) if load.integrity.is_lost() => {
                remark(Ending::Waits, "it would not vote until it has copied the data from a leader")
            }
            Verdict::Load(load) if load.integrity == DiskIntegrity::Empty && has_other_voters => remark(
                Ending::Waits,
                "it has no data, so it would copy a leader's. If no member has data, they would found an ensemble",
            ),
            Verdict::Load(_) => Outlook::plain(Ending::Serves),
            Verdict::Clear => {
                remark(Ending::Serves, "no znode was ever stored here, so it would drop all this and be a new server")
            }
            Verdict::Repair(repair) => {
                let remedy = explain_repair(has_other_voters, server.config_word());
                let why = format!("{}. If it is started, {remedy}", survey.describe(&repair.fault));
                Outlook { why: Some(why), ..Outlook::plain(Ending::Waits) }
            }
            Verdict::Refuse(refusal) => Outlook::refusal(survey.explain(refusal, server.config_word())),
        }
    }

    /// Whether a server would start with its data, and nothing shows that a part is missing.
    pub fn is_sound(&self) -> bool {
        self.problems().is_empty()
    }

    /// Why it is not sound.
    pub fn problems(&self) -> Vec<String> {
        if let Some(obstacle) = self.obstacle() {
            return vec![obstacle];
        }
        let other_data = self.recovery.as_ref().and_then(|found| found.digests.problem());
        other_data.into_iter().chain(self.doubt_in_words()).collect()
    }

    /// What may be wrong, although it is sound.
    pub fn suspicion(&self) -> Option<String> {
        self.recovery.as_ref()?.digests.suspicion()
    }

    /// The data in one sentence.
    pub fn summary(&self) -> String {
        match &self.recovery {
            Some(Recovery { znodes, last, digests, .. }) => {
                format!("{znodes} znodes up to zxid {}; {}", show::hex(*last), digests.summary())
            }
            None => "no data could be read, so nothing was compared".into(),
        }
    }

    pub fn contents(&self) -> Contents {
        self.recovery.as_ref().map_or_default(|found| found.contents)
    }

    pub fn text(&self) -> String {
        if let Some(obstacle) = self.obstacle() {
            return obstacle;
        }

        let mut lines = self.recovery.as_ref().map_or_default(Recovery::lines);
        lines.extend(self.remark.clone());
        lines.extend(self.doubt_in_words());
        lines.join("\n")
    }

    fn obstacle(&self) -> Option<String> {
        let why = self.why.as_ref()?;
        Some(match self.ending {
            Ending::Refuses => format!("a server would not start: {why}"),
            Ending::Waits | Ending::Serves => format!("this member would not start with its data: {why}"),
        })
    }

    fn doubt_in_words(&self) -> Option<String> {
        Some(format!(
            "transactions may be missing: {}. A member of an ensemble would not use this data, and copy all from the \
             leader; a standalone server would start without the missing transactions",
            self.doubt()?
        ))
    }

    fn doubt(&self) -> Option<&String> {
        self.doubt.as_ref().or(self.recovery.as_ref()?.possible_damage.as_ref())
    }

    pub fn json(&self) -> Value {
        let starts = self.why.is_none();
        let Some(found) = &self.recovery else { return json!({ "starts": starts, "why": self.why }) };
        let cut =
            |(path, end): &(PathBuf, LogEnd)| json!({ "file": path.display().to_string(), "end": show::end_json(end) });
        json!({
            "starts": starts,
            "why": self.why,
            "snapshot": found.snapshot.map(show::hex),
            "replayed": found.replayed,
            "last": show::hex(found.last),
            "acceptedEpoch": found.epochs.map(|epochs| epochs.accepted.0),
            "currentEpoch": found.epochs.map(|epochs| epochs.current.0),
            "znodes": found.znodes,
            "sessions": found.sessions,
            "treeDigest": found.tree_digest,
            "digestsCompared": found.digests.compared,
            "digestsThatAgree": found.digests.matches,
            "whyUnconfirmed": found.digests.why_unconfirmed(),
            "diverged": found.digests.diverged.map(show::hex),
            "digestsDifferFrom": found.digests.differs_from.map(show::hex),
            "doubt": self.doubt(),
            "wouldCut": found.torn.as_ref().map(cut),
        })
    }
}

impl Recovery {
    fn of(data: Data, records: &Records, verdict: &Verdict, cfg: RecoveryCfg) -> Recovery {
        let Data { snapshot, replay, reader, .. } = data;
        let replayed = replay.count();
        let (tree, check) = replay.apply_all();
        let last = reader.last();

        let mismatch = check.mismatch().filter(|mismatch| !reader.disproves(mismatch));
        let ignored_damage = if cfg.check_digests { None } else { reader.check_digests(mismatch).err() };
        let epochs = match verdict {
            Verdict::Load(load) => Some(load.epochs),
            Verdict::Repair(_) | Verdict::Clear | Verdict::Refuse(_) => {
                records.epochs().and_then(|stored| stored.or_of_log(last.epoch())).ok()
            }
        };

        Recovery {
            snapshot,
            replayed,
            last,
            epochs,
            znodes: tree.len(),
            sessions: tree.sessions().len(),
            tree_digest: tree.digest(),
            digests: Digests::of(&check, &tree, replayed, mismatch.map(|mismatch| mismatch.zxid)),
            contents: Contents::of(&tree),
            ignored_damage: ignored_damage.map(|damage| damage.to_string()),
            torn: reader.torn().cloned(),
            possible_damage: reader.possible_damage().map(ToString::to_string),
        }
    }

    fn lines(&self) -> Vec<String> {
        let base = self.snapshot.map_or("an empty tree".into(), |zxid| format!("snapshot {}", show::hex(zxid)));
        let mut lines = vec![format!(
            "a server would start with {base} and replay the log (transactions: {}, last zxid: {})",
            self.replayed,
            show::hex(self.last)
        )];
        if let Some(Epochs { accepted, current }) = self.epochs {
            lines.push(format!("recovered epochs: acceptedEpoch {accepted}, currentEpoch {current}"));
        }
        lines.push(format!(
            "znodes: {}, sessions: {}, digests in the log that match the data: {}",
            self.znodes, self.sessions, self.digests.matches
        ));

        if let Some((path, end)) = &self.torn {
            lines.push(format!("the server would remove an incomplete write at the end of {}: {end}", path.display()));
        }
        lines.extend(self.wrong_digests());
        lines
    }

    fn wrong_digests(&self) -> Option<String> {
        if let Some(fact) = &self.ignored_damage {
            return Some(format!("the server only starts because of digest.enabled=false: {fact}"));
        }
        self.digests.remark()
    }
}
