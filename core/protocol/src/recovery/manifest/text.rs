//! A manifest as text: lines with a key, a space and a value. The driver adds a checksum.

use super::{DataSetId, FileIdentity, FilesState, Manifest, MissedMembers, RecordedEpoch, Required};
use crate::config::{Ensemble, Membership};
use crate::id::{Epoch, ServerId, SessionId, Zxid};
use alloc::string::String;
use core::fmt;
use core::str::FromStr;

/// The version of Zebu's stored formats that has introduced the manifest.
const FORMAT: u32 = 4;

/// A text that is not a manifest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvalidManifest;

impl fmt::Display for InvalidManifest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("expected the lines of a manifest")
    }
}

impl core::error::Error for InvalidManifest {}

impl fmt::Display for Manifest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "format {FORMAT}\nsequence {}", self.sequence)?;
        if let Some(owner) = self.claim.owner {
            write!(f, "\nserver {owner}")?;
        }
        if let Some(DataSetId(id)) = self.claim.data_set {
            write!(f, "\ndata-set {id:016x}")?;
        }
        write!(f, "\ndirectories {}", if self.claim.is_one_of_two { 2 } else { 1 })?;

        write_state(f, &self.state)?;
        write_epoch(f, "accepted-epoch", self.accepted)?;
        write_epoch(f, "current-epoch", self.current)?;
        if let Some(required) = &self.required {
            write_required(f, required)?;
        }
        write!(f, "\nlineage {}", self.lineage)?;

        if let Some(missed) = &self.members {
            write_members(f, missed)?;
        }
        self.ended_sessions.iter().try_for_each(|session| write!(f, "\nended-session {:x}", session.0))
    }
}

fn write_state(f: &mut fmt::Formatter<'_>, state: &FilesState) -> fmt::Result {
    let (word, detail) = match state {
        FilesState::Normal => return f.write_str("\nstate normal"),
        FilesState::Clearing => return f.write_str("\nstate clearing"),
        FilesState::Repairing(damage) => ("repairing", damage),
        FilesState::Copying(damage) => ("copying", damage),
        FilesState::Unfinished(command) => ("unfinished", command),
    };
    // The detail may have a path, and a path may have any character.
    write!(f, "\nstate {word} {}", detail.replace(['\r', '\n'], " "))
}

fn write_epoch(f: &mut fmt::Formatter<'_>, key: &str, recorded: Option<RecordedEpoch>) -> fmt::Result {
    let Some(RecordedEpoch { epoch, file }) = recorded else { return Ok(()) };
    write!(f, "\n{key} {}", epoch.0)?;
    match file {
        Some(FileIdentity { inode, born_ns }) => write!(f, " {inode} {born_ns}"),
        None => Ok(()),
    }
}

fn write_required(f: &mut fmt::Formatter<'_>, required: &Required) -> fmt::Result {
    write!(f, "\nfloor {:x}\nrequired", required.floor().0)?;
    required.listed().iter().try_for_each(|zxid| write!(f, " {:x}", zxid.0))
}

fn write_members(f: &mut fmt::Formatter<'_>, missed: &MissedMembers) -> fmt::Result {
    let lists = [
        ("listed", Some(&missed.listed)),
        ("committed", Some(&missed.members.committed)),
        ("proposed", missed.members.proposed.as_ref()),
    ];
    for (key, list) in lists {
        let text = list.map_or_default(Ensemble::text);
        text.lines().try_for_each(|line| write!(f, "\n{key} {line}"))?;
    }
    Ok(())
}

impl FromStr for Manifest {
    type Err = InvalidManifest;

    fn from_str(text: &str) -> Result<Manifest, InvalidManifest> {
        if !text.starts_with("format ") {
            return Err(InvalidManifest);
        }

        let mut manifest = Manifest { members: parse_members(text)?, ..Manifest::default() };
        for line in text.lines() {
            let (key, value) = first_word(line);
            manifest.read_line(key, value)?;
        }
        Ok(manifest)
    }
}

impl Manifest {
    fn read_line(&mut self, key: &str, value: &str) -> Result<(), InvalidManifest> {
        match key {
            "sequence" => self.sequence = decimal(value)?,
            "server" => self.claim.owner = Some(ServerId(decimal(value)?)),
            "data-set" => self.claim.data_set = Some(DataSetId(hexadecimal(value)?.cast_unsigned())),
            "directories" => self.claim.is_one_of_two = decimal::<u8>(value)? == 2,
            "state" => self.state = parse_state(value)?,
            "accepted-epoch" => self.accepted = Some(parse_epoch(value)?),
            "current-epoch" => self.current = Some(parse_epoch(value)?),
            "floor" => self.required.get_or_insert_default().raise_floor(Zxid(hexadecimal(value)?)),
            "required" => {
                for word in value.split_ascii_whitespace() {
                    self.required.get_or_insert_default().list(Zxid(hexadecimal(word)?));
                }
            }
            "lineage" => self.lineage = value.parse().map_err(|_| InvalidManifest)?,
            "ended-session" => _ = self.ended_sessions.insert(SessionId(hexadecimal(value)?)),
            // The members are read as a whole, and later versions may know more facts.
            _ => {}
        }
        Ok(())
    }
}

fn parse_state(value: &str) -> Result<FilesState, InvalidManifest> {
    match first_word(value) {
        ("normal", _) => Ok(FilesState::Normal),
        ("clearing", _) => Ok(FilesState::Clearing),
        ("repairing", damage) => Ok(FilesState::Repairing(damage.into())),
        ("copying", damage) => Ok(FilesState::Copying(damage.into())),
        ("unfinished", command) => Ok(FilesState::Unfinished(command.into())),
        _ => Err(InvalidManifest),
    }
}

fn parse_epoch(value: &str) -> Result<RecordedEpoch, InvalidManifest> {
    let (number, rest) = first_word(value);
    let epoch = Epoch(decimal(number)?);
    if !(Epoch(0)..=Epoch::LAST).contains(&epoch) {
        return Err(InvalidManifest);
    }
    if rest.is_empty() {
        return Ok(RecordedEpoch { epoch, file: None });
    }

    let (inode, born) = first_word(rest);
    Ok(RecordedEpoch { epoch, file: Some(FileIdentity { inode: decimal(inode)?, born_ns: decimal(born)? }) })
}

fn parse_members(text: &str) -> Result<Option<MissedMembers>, InvalidManifest> {
    let Some(listed) = parse_list(text, "listed")? else { return Ok(None) };
    let committed = parse_list(text, "committed")?.ok_or(InvalidManifest)?;
    let proposed = parse_list(text, "proposed")?;
    Ok(Some(MissedMembers { listed, members: Membership { committed, proposed } }))
}

/// The members in all lines with this key.
fn parse_list(text: &str, wanted: &str) -> Result<Option<Ensemble>, InvalidManifest> {
    let mut lines = String::new();
    for (_, line) in text.lines().map(first_word).filter(|(key, _)| *key == wanted) {
        lines.push_str(line);
        lines.push('\n');
    }

    if lines.is_empty() {
        return Ok(None);
    }
    Ensemble::parse(&lines).map(Some).map_err(|_| InvalidManifest)
}

/// The first word, and the rest.
fn first_word(text: &str) -> (&str, &str) {
    text.split_once(' ').unwrap_or((text, ""))
}

fn decimal<T: FromStr>(word: &str) -> Result<T, InvalidManifest> {
    word.parse().map_err(|_| InvalidManifest)
}

fn hexadecimal(word: &str) -> Result<i64, InvalidManifest> {
    u64::from_str_radix(word, 16).map(u64::cast_signed).map_err(|_| InvalidManifest)
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString;

    /// Format 4, with every kind of line. Directories of a release have such lines, so they must keep their meaning.
    const FULL: &str = "format 4
sequence 17
server 2
data-set 00000000000000ab
directories 2
state repairing a log is damaged
accepted-epoch 3 12 1700000000000000000
current-epoch 2
floor 200000009
required 100000001 200000001
lineage log=200000009,200000009 current=2 tree=0
listed server.1=a:1:2:participant
listed version=0
committed server.1=b:1:2:participant
committed version=100000005
proposed server.1=c:1:2:participant
proposed version=100000009
ended-session ff00000000000001";

    #[test]
    fn a_manifest_is_written_as_it_was_read() {
        let manifest: Manifest = FULL.parse().unwrap();
        assert_eq!(manifest.to_string(), FULL);
        assert_eq!(manifest.claim.owner, Some(ServerId(2)));
        assert_eq!(manifest.required.unwrap().floor(), Zxid(0x2_0000_0009));
        assert_eq!(manifest.members.unwrap().members.committed.version(), 0x1_0000_0005);
    }

    #[test]
    fn every_state_and_an_empty_list_are_read_back() {
        let detail = || String::from("zebu data reset");
        let states = [
            FilesState::Normal,
            FilesState::Clearing,
            FilesState::Repairing(detail()),
            FilesState::Copying(detail()),
            FilesState::Unfinished(detail()),
        ];
        for state in states {
            for required in [None, Some(Required::default())] {
                let manifest = Manifest { state: state.clone(), required, ..Manifest::default() };
                assert_eq!(manifest.to_string().parse(), Ok(manifest));
            }
        }
    }

    #[test]
    fn a_path_with_a_line_break_adds_no_line() {
        let manifest = Manifest { state: FilesState::Repairing("/a\nserver 7".into()), ..Manifest::default() };
        assert_eq!(manifest.to_string().parse::<Manifest>().unwrap().claim.owner, None);
    }

    #[test]
    fn lines_of_later_versions_are_skipped_and_wrong_values_refused() {
        assert_eq!("format 5\nnews 1 2".parse(), Ok(Manifest::default()));
        for wrong in ["", "server 1", "format 4\nfloor x", "format 4\ncurrent-epoch -1", "format 4\nlisted x"] {
            assert_eq!(wrong.parse::<Manifest>(), Err(InvalidManifest), "{wrong}");
        }
    }
}
