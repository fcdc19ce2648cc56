//! Decides whether a server may start from its disk, and whether it may vote.
//!
//! A start has three steps. The driver's *survey* only reads, and gives [`Findings`]. [`judge`] turns them into a
//! [`Verdict`]. The driver then carries that out. `zebu data verify` and the simulator take the same first two steps.

mod epochs;
mod records;
#[cfg(test)]
mod tests;
mod unused;

use super::manifest::FilesState;
use crate::disk::survey::Survey;
use crate::disk_integrity::DiskIntegrity;
use crate::id::{Epoch, ServerId, Zxid};
use crate::lineage::Lineage;
use alloc::boxed::Box;
use alloc::string::String;
pub use epochs::{EpochFault, EpochFile, Epochs, StoredEpochs};
pub use records::{Folder, Mismatch, Misplaced, Records, newest};
use unused::Takeover;

/// All that a survey finds on a disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Findings {
    /// What the small files and the names show.
    pub records: Records,
    /// What the snapshots and logs contain.
    pub history: ReadHistory,
}

/// The result of reading the newest valid snapshot and the log after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadHistory {
    /// Everything could be read, and has no gap. The end may still be missing.
    Readable(Readable),
    /// A part can't be read, is missing, or contradicts its digest.
    Unreadable(Survey),
}

/// A history without visible damage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Readable {
    /// The last transaction.
    pub last: Zxid,
    /// Whether it begins with a snapshot. Otherwise it is empty.
    pub has_snapshot: bool,
    /// Whether a znode may ever have been written.
    pub has_znodes: bool,
    /// A log file ends with an incomplete record, and the next one begins a new epoch. Apache's server leaves that after
    /// a crash. But a file that has lost its last records looks the same.
    pub is_doubtful: bool,
}

/// The server that is to start, as its configuration describes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Starter {
    /// Its id. `None` if that is unknown, and any owner of the directories will do.
    pub id: Option<ServerId>,
    /// Whether it has other servers.
    pub company: Company,
    /// What empty directories mean.
    pub empty_start: EmptyStart,
    /// Whether its members come from a reconfiguration, which a quorum has agreed to.
    pub has_agreed_members: bool,
}

/// Whether a server has other servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Company {
    /// It is standalone, so nobody can give it lost data.
    Standalone,
    /// It is the only voter of an ensemble.
    OnlyVoter,
    /// There are other voters.
    OtherVoters,
}

/// What empty directories mean.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EmptyStart {
    /// A first start, unless other servers show a history. This is the default.
    Possible,
    /// A first start: the operator has created the file `initialize`.
    Intended,
    /// A loss: `db.autocreate` is false.
    Forbidden,
    /// A loss: the server has noted beside its files that it has had znodes. So its disk is there, and the files won't
    /// come back with it.
    AfterZnodes,
}

impl EmptyStart {
    /// Whether a server with empty directories may not begin a new tree.
    pub fn is_loss(self) -> bool {
        match self {
            EmptyStart::Possible | EmptyStart::Intended => false,
            EmptyStart::Forbidden | EmptyStart::AfterZnodes => true,
        }
    }
}

/// What a server does with its disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It loads its data.
    Load(Load),
    /// It is a member that has lost data. It uses none of it, and copies a leader's.
    Repair(Repair),
    /// It has never stored a znode, and its history would keep it out of an ensemble. It begins as a new server.
    Clear,
    /// It doesn't start.
    Refuse(Refusal),
}

/// How a server starts with its data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Load {
    /// Its epochs. The driver writes a file again if it has another one.
    pub epochs: Epochs,
    /// Whether it may vote.
    pub integrity: DiskIntegrity,
    /// Set if a member has run alone without a transaction. It goes back to its earlier epochs, and has this lineage.
    pub after_time_alone: Option<Box<Lineage>>,
    /// Whether an open repair ends here, because no other server has ever had this data.
    pub ends_repair: bool,
}

/// How a member starts without its data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repair {
    /// What is wrong.
    pub fault: Fault,
    /// Its epochs, if it still knows them.
    pub epochs: Option<Epochs>,
    /// Whether it may vote for others.
    pub integrity: DiskIntegrity,
}

/// Why a server doesn't start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// This command was interrupted.
    Unfinished(String),
    /// Files are in the wrong directory.
    Misplaced(Misplaced),
    /// The directories belong to this other server.
    OtherOwner(ServerId),
    /// A standalone server has lost data.
    Damaged(Fault),
    /// A standalone server has no data, and may not take this for a first start.
    Empty,
    /// It was one of several voters, and would now take writes that the others never get.
    FormerMember,
}

/// Why the files may lack something that the server has promised or acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// These are not the server's directories.
    Mismatch(Mismatch),
    /// See [`ReadHistory::Unreadable`].
    Unreadable,
    /// The history ends before the manifest's floor.
    Behind {
        /// The last transaction in the files.
        last: Zxid,
        /// The last one that is known to have been there.
        floor: Zxid,
    },
    /// See [`Readable::is_doubtful`].
    Doubtful,
    /// There is neither a snapshot nor a log, although the server has had a history of this epoch.
    NoData(Epoch),
    /// The epoch files are invalid.
    Epochs(EpochFault),
    /// The log has a transaction of an epoch that the server has never promised.
    EpochBehindLog {
        /// The last transaction.
        last: Zxid,
        /// The accepted epoch.
        accepted: Epoch,
    },
    /// The files look complete, but the repair of this damage is open.
    RepairOpen(String),
}

/// Decides what a server does with its disk.
pub fn judge(findings: &Findings, starter: Starter) -> Verdict {
    let records = &findings.records;
    if let FilesState::Unfinished(command) = &records.manifest.state {
        return Verdict::Refuse(Refusal::Unfinished(command.clone()));
    }
    if let Some(misplaced) = records.misplaced() {
        return Verdict::Refuse(Refusal::Misplaced(misplaced));
    }

    if starter.is_alone_by_mistake(&records.manifest.lineage) {
        return Verdict::Refuse(Refusal::FormerMember);
    }

    match unused::takeover(findings, starter) {
        Takeover::Clear if starter.refuses_empty_start() => return Verdict::Refuse(Refusal::Empty),
        Takeover::Clear => return Verdict::Clear,
        Takeover::Forbidden(owner) => return Verdict::Refuse(Refusal::OtherOwner(owner)),
        Takeover::KeepData => {}
    }

    match findings.check(starter.company) {
        Ok((history, epochs)) => load(records, history, epochs, starter),
        Err(fault) if starter.company == Company::Standalone => match records.log_before_restore() {
            // To accept these files would not lose transactions, but bring back those that the restore has dropped.
            Some(first) => Verdict::Refuse(Refusal::Misplaced(Misplaced::LogBeforeRestore(first))),
            None => Verdict::Refuse(Refusal::Damaged(fault)),
        },
        Err(fault) => Verdict::Repair(repair(findings, fault)),
    }
}

impl Starter {
    /// An empty member can wait for the data of the others, but a standalone server can't.
    fn refuses_empty_start(self) -> bool {
        self.company == Company::Standalone && self.empty_start.is_loss()
    }

    /// Whether a member of an ensemble is started without the others, and nothing shows that this is meant.
    pub fn is_alone_by_mistake(self, lineage: &Lineage) -> bool {
        // Without a configuration, the members are unknown.
        let is_known = self.id.is_some();
        is_known
            && lineage.is_of_member()
            && match self.company {
                Company::Standalone => true,
                // One of two may go on alone, since the other is no quorum without it.
                Company::OnlyVoter => !self.has_agreed_members && !lineage.was_one_of_two(),
                Company::OtherVoters => false,
            }
    }
}

impl Findings {
    /// Why the files may lack something, whoever owns them.
    pub fn fault(&self, company: Company) -> Option<Fault> {
        self.check(company).err()
    }

    /// Returns the history and the epochs, if the files have everything.
    fn check(&self, company: Company) -> Result<(Readable, Epochs), Fault> {
        let records = &self.records;
        if let Some(mismatch) = records.mismatch() {
            return Err(Fault::Mismatch(mismatch));
        }
        let ReadHistory::Readable(history) = self.history else { return Err(Fault::Unreadable) };
        let last = history.last;
        if let Some(required) = records.required()
            && last < required.floor()
        {
            return Err(Fault::Behind { last, floor: required.floor() });
        }

        let epochs = records.epochs().and_then(|stored| stored.or_of_log(last.epoch())).map_err(Fault::Epochs)?;
        if !history.has_snapshot && epochs.current > Epoch(0) {
            return Err(Fault::NoData(epochs.current));
        }
        if last.epoch() > epochs.accepted {
            return Err(Fault::EpochBehindLog { last, accepted: epochs.accepted });
        }

        // The rest is only a reason to copy the data from a leader. A standalone server has nothing better than its files.
        if company == Company::Standalone {
            return Ok((history, epochs));
        }
        if history.is_doubtful {
            return Err(Fault::Doubtful);
        }
        match records.manifest.state.damage() {
            Some(damage) => Err(Fault::RepairOpen(damage.into())),
            None => Ok((history, epochs)),
        }
    }
}

/// The verdict for files that have everything.
fn load(records: &Records, history: Readable, epochs: Epochs, starter: Starter) -> Verdict {
    let mut integrity = DiskIntegrity::of_disk(epochs.current, history.last);
    if integrity == DiskIntegrity::Empty && starter.refuses_empty_start() {
        return Verdict::Refuse(Refusal::Empty);
    }
    if integrity == DiskIntegrity::Empty && starter.company != Company::Standalone {
        integrity = match starter.empty_start {
            EmptyStart::Possible => DiskIntegrity::Empty,
            EmptyStart::Intended => DiskIntegrity::Intact,
            EmptyStart::Forbidden | EmptyStart::AfterZnodes => DiskIntegrity::Lost { known: Zxid::ZERO },
        };
    }

    // With an open repair, it could not vote after it has grown to an ensemble.
    let lineage = &records.manifest.lineage;
    let ends_repair = records.manifest.state.damage().is_some() && lineage.is_only_copy();
    let mut load = Load { epochs, integrity, after_time_alone: None, ends_repair };

    // With the epochs that it has led alone, a member would seem to have newer data than the others.
    if starter.company == Company::OtherVoters && integrity == DiskIntegrity::Intact {
        let mut lineage = lineage.clone();
        if let Some((accepted, current)) = lineage.undo_time_alone(epochs.accepted, history.last) {
            load.epochs = Epochs { accepted, current };
            load.after_time_alone = Some(Box::new(lineage));
        }
    }
    Verdict::Load(load)
}

/// Finds out how far the damaged data went. Nothing else of it is used.
fn repair(findings: &Findings, fault: Fault) -> Repair {
    let records = &findings.records;
    let Survey { known, end } = match findings.history {
        ReadHistory::Unreadable(survey) => survey,
        ReadHistory::Readable(history) => {
            let known = history.last.max(records.data.newest_snapshot.unwrap_or(Zxid::ZERO));
            Survey { known, end: (known > Zxid::ZERO).then_some(known) }
        }
    };
    let epochs = promises(records, known, &fault);

    // Without its epochs the server doesn't know what it has promised, however far its history went.
    let integrity = match end {
        Some(last) if epochs.is_some() && shows_its_end(records, last, &fault) => DiskIntegrity::Damaged { last },
        Some(_) | None => DiskIntegrity::lost(known),
    };
    Repair { fault, epochs, integrity }
}

/// The epochs of a damaged member, if it can rely on them.
fn promises(records: &Records, known: Zxid, fault: &Fault) -> Option<Epochs> {
    // During a repair, the server may have made a promise and have no current epoch yet.
    if let Fault::RepairOpen(_) = fault {
        return records.epochs().and_then(|stored| stored.or_of_log(known.epoch())).ok();
    }
    records.certain_epochs().filter(|epochs| known.epoch() <= epochs.accepted)
}

/// Whether the history that the server has lost ended at `last`, like its files.
fn shows_its_end(records: &Records, last: Zxid, fault: &Fault) -> bool {
    // Nobody knows what a missing directory contained. And once a repair has changed the files, they don't show the
    // history that was lost.
    let has_other_files = matches!(fault, Fault::Mismatch(_) | Fault::RepairOpen(_))
        || matches!(records.manifest.state, FilesState::Copying(_));
    !has_other_files && records.required().is_none_or(|required| required.floor() <= last)
}
