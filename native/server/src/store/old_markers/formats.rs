//! The content of each old marker.

use zebu_protocol::config::{Ensemble, Membership};
use zebu_protocol::disk::epoch_file::{ACCEPTED, CURRENT};
use zebu_protocol::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_protocol::recovery::manifest::{Claim, DataSetId, FileIdentity, FilesState, MissedMembers, RecordedEpoch};
use zebu_protocol::recovery::verdict::Epochs;

/// The last line of `zebu.damage`, once the other files are a leader's.
const REPLACED: &str = "The damaged files are set aside, but the copy from the leader is not complete yet.\n";

/// The content of `zebu.logs`.
pub(super) struct LogIndex {
    /// The epochs for which it holds, if the server had both.
    pub epochs: Option<Epochs>,
    /// Transactions that the log must contain.
    pub zxids: Vec<Zxid>,
}

/// `zebu.server`: the id, and a random number on a second line if the server has two folders. It has no checksum.
pub(super) fn claim(bytes: &[u8]) -> Claim {
    let text = String::from_utf8_lossy(bytes);
    let mut lines = text.lines().map(str::trim);
    let owner = lines.next().and_then(|line| line.parse().ok()).map(ServerId);
    let word = lines.next().filter(|word| !word.is_empty());

    let data_set = word.and_then(|word| u64::from_str_radix(word, 16).ok()).map(DataSetId);
    Claim { owner, data_set, is_one_of_two: word.is_some() }
}

/// `zebu.epochs`: for each epoch file, a line with its name, its epoch, its inode and its creation time or 0.
pub(super) fn epochs(text: &str) -> Option<(Option<RecordedEpoch>, Option<RecordedEpoch>)> {
    let mut accepted = None;
    let mut current = None;
    for line in text.lines() {
        let [name, epoch, inode, born] = line.split(' ').collect::<Vec<_>>()[..] else { return None };
        let file = FileIdentity { inode: inode.parse().ok()?, born_ns: born.parse().ok()? };
        let recorded = RecordedEpoch { epoch: Epoch(epoch.parse().ok()?), file: (file.born_ns != 0).then_some(file) };
        match name {
            ACCEPTED => accepted = Some(recorded),
            CURRENT => current = Some(recorded),
            _ => return None,
        }
    }
    Some((accepted, current))
}

/// `zebu.logs`: `epochs ACCEPTED CURRENT` or `epochs none`, and then one hexadecimal zxid on each line.
pub(super) fn log_index(text: &str) -> Option<LogIndex> {
    let mut lines = text.lines();
    let epochs = match lines.next()?.strip_prefix("epochs ")?.split_once(' ') {
        Some((accepted, current)) => {
            Some(Epochs { accepted: Epoch(accepted.parse().ok()?), current: Epoch(current.parse().ok()?) })
        }
        None => None,
    };
    let zxids = lines.map(|hex| i64::from_str_radix(hex, 16).ok().map(Zxid)).collect::<Option<_>>()?;
    Some(LogIndex { epochs, zxids })
}

/// `zebu.damage`: a description of the damage.
pub(super) fn damage(bytes: &[u8]) -> FilesState {
    let text = String::from_utf8_lossy(bytes);
    match text.strip_suffix(REPLACED) {
        Some(fact) => FilesState::Copying(fact.trim().into()),
        None => FilesState::Repairing(text.trim().into()),
    }
}

/// `zebu.members`: the list in the configuration files, the committed members and the proposed ones, with an empty line
/// between them.
pub(super) fn members(text: &str) -> Option<MissedMembers> {
    let mut lists = text.split("\n\n").map(Ensemble::parse);
    let listed = lists.next()?.ok()?;
    let committed = lists.next()?.ok()?;
    let proposed = lists.next().transpose().ok()?;
    Some(MissedMembers { listed, members: Membership { committed, proposed } })
}

/// `zebu.ended`: decimal session ids.
pub(super) fn sessions(text: &str) -> Option<Vec<SessionId>> {
    text.split_whitespace().map(|id| id.parse().ok().map(SessionId)).collect()
}
