//! What a start would do with a directory: the start's own survey and verdict, as text and as JSON.

use crate::cmd::disk::show;
use serde_json::{Value, json};
use std::path::PathBuf;
use zebu_protocol::disk::txn_log::LogEnd;
use zebu_protocol::disk_integrity::DiskIntegrity;
use zebu_protocol::id::Zxid;
use zebu_protocol::recovery::verdict::{Company, EmptyStart, Epochs, Records, Starter, Verdict, judge};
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
    /// The number of digests in the log that match the tree.
    digests: u64,
    /// The first transaction with a digest mismatch that counts.
    diverged: Option<Zxid>,
    /// The first of the wrong digests at the end of the log that prove nothing.
    differs_from: Option<Zxid>,
    /// What is wrong, if only `digest.enabled=false` lets the server start.
    ignored_damage: Option<String>,
    /// An incomplete last record.
    torn: Option<(PathBuf, LogEnd)>,
    /// Where transactions may be missing.
    possible_damage: Option<String>,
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
            Server::Unknown(_) => Starter { id: None, company: Company::Standalone, empty_start: EmptyStart::Possible },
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
        let is_doubtful = |found: &Recovery| found.diverged.is_some() || found.possible_damage.is_some();
        self.why.is_none() && self.doubt.is_none() && !self.recovery.as_ref().is_some_and(is_doubtful)
    }

    pub fn text(&self) -> String {
        match (&self.why, self.ending) {
            (Some(why), Ending::Refuses) => return format!("a server would not start: {why}"),
            (Some(why), Ending::Waits | Ending::Serves) => {
                return format!("this member would not start with its data: {why}");
            }
            (None, _) => {}
        }

        let mut lines = self.recovery.as_ref().map(Recovery::lines).unwrap_or_default();
        lines.extend(self.remark.clone());
        if let Some(fact) = self.doubt() {
            lines.push(format!(
                "transactions may be missing: {fact}. A member of an ensemble would not use this data, and copy all from \
                 the leader; a standalone server would start without the missing transactions"
            ));
        }
        lines.join("\n")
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
            "digestsThatAgree": found.digests,
            "diverged": found.diverged.map(show::hex),
            "digestsDifferFrom": found.differs_from.map(show::hex),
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
            digests: check.matches(),
            diverged: mismatch.map(|mismatch| mismatch.zxid),
            differs_from: check.differs_from(),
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
            self.znodes, self.sessions, self.digests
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
        if let Some(zxid) = self.diverged {
            return Some(format!(
                "digest mismatch starting at transaction {}: no file is missing here, so the leader of that epoch had \
                 other data",
                show::hex(zxid)
            ));
        }

        Some(format!(
            "the digests differ from transaction {} on. That is normal if Apache ZooKeeper led then; if Zebu did, see \
             \"Find the server with wrong data\" in docs/troubleshooting.md",
            show::hex(self.differs_from?)
        ))
    }
}
