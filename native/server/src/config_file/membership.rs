//! The members of the ensemble in files. After a reconfiguration, each committed configuration has its own dynamic
//! configuration file, whose name ends in the version. `zoo.cfg` has the name of the current one. A proposed
//! configuration is in another file next to it.

use super::edit::logical_lines;
use super::error::ConfigError;
use super::keys::{Keys, one_host};
use super::members::ServerLine;
use super::{join_file, properties, text};
use crate::support::files::{self, FileError};
use crate::support::user_file::SizeLimit;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use tracing::{info, warn};
use zebu_config_file::dynamic::{self, with_sum};
use zebu_config_file::members::{PREFIXES, lines_of};
use zebu_config_file::text::normalize;
use zebu_protocol::config::{Ensemble, Membership};
use zebu_protocol::id::ServerId;

/// Separates the name of `zoo.cfg` and the version in the name of a dynamic configuration file.
const DYNAMIC: &str = ".dynamic";

/// The members when a server starts.
#[derive(Clone, Debug)]
pub(super) struct InitialMembers {
    /// The addresses of all members.
    pub servers: BTreeMap<ServerId, ServerLine>,
    /// The current configuration.
    pub ensemble: Ensemble,
    /// A newer configuration that was proposed.
    pub proposed: Option<Ensemble>,
}

/// Reads the dynamic configuration file if `zoo.cfg` has the name of one. Members in both files are an error.
pub(super) fn dynamic_file(file: &Path, keys: &mut Keys<'_>) -> Result<Option<InitialMembers>, ConfigError> {
    let Some(entry) = dynamic::entry(keys)? else { return Ok(None) };
    let path = find_dynamic_file(file, &entry.value);
    let text = text::read(&path).map_err(|error| ConfigError::Unreadable { file: path.clone(), error })?;
    let ensemble = dynamic::committed(&path, &text)?.with_version(version_in_name(&path).unwrap_or(0));
    let servers = lines_of(&ensemble);
    Ok(Some(InitialMembers { servers, ensemble, proposed: proposed(file)? }))
}

/// The file that the value of `dynamicConfigFile` means.
fn find_dynamic_file(zoo_cfg: &Path, value: &str) -> PathBuf {
    // A path relative to zoo.cfg is found from every working directory. Apache's server starts at the working directory.
    let from_zoo_cfg = zoo_cfg.parent().unwrap_or(Path::new("")).join(value);
    let from_working_dir = PathBuf::from(value);
    if !from_zoo_cfg.exists() && from_working_dir.exists() { from_working_dir } else { from_zoo_cfg }
}

fn version_in_name(path: &Path) -> Option<i64> {
    let name = path.file_name()?.to_string_lossy();
    let (_, hex) = name.rsplit_once('.')?;
    i64::from_str_radix(hex, 16).ok()
}

/// The proposed configuration, if its file exists.
pub(super) fn proposed(zoo_cfg: &Path) -> Result<Option<Ensemble>, ConfigError> {
    let path = proposed_file(zoo_cfg);
    match text::read(&path) {
        Ok(text) => dynamic::proposed(&path, &text).map(Some),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(ConfigError::Unreadable { file: path, error }),
    }
}

fn proposed_file(zoo_cfg: &Path) -> PathBuf {
    beside(zoo_cfg, &format!("{DYNAMIC}.next"))
}

/// The path of `zoo.cfg` with `suffix` appended to its name.
fn beside(zoo_cfg: &Path, suffix: &str) -> PathBuf {
    let mut name = OsString::from(zoo_cfg.file_name().unwrap_or_default());
    name.push(suffix);
    zoo_cfg.with_file_name(name)
}

/// Writes the configuration files of a server with reconfiguration.
#[derive(Clone, Debug)]
pub struct MembershipFiles {
    zoo_cfg: PathBuf,
    id: ServerId,
}

impl MembershipFiles {
    /// For server `id` with this `zoo.cfg`.
    pub fn new(zoo_cfg: &Path, id: ServerId) -> MembershipFiles {
        MembershipFiles { zoo_cfg: zoo_cfg.into(), id }
    }

    /// Writes the members durably. After a crash, the files have either the old members with the proposal or the new ones.
    /// That takes several syncs, so it calls `on_progress` after each file.
    ///
    /// # Errors
    /// A file can't be written.
    pub fn write(&self, members: &Membership, on_progress: &dyn Fn()) -> Result<(), FileError> {
        let next = proposed_file(&self.zoo_cfg);
        if let Some(proposed) = &members.proposed {
            files::write_whole_like(&next, &self.zoo_cfg, with_sum(&proposed.text()).as_bytes())?;
            on_progress();
        }

        // Version 0 means that the members are those of the static file.
        if members.committed.version() != 0 {
            self.write_committed(&members.committed, on_progress)?;
        }

        if members.proposed.is_none() && next.exists() {
            files::remove(&next)?;
            files::sync_dir(next.parent().unwrap_or(Path::new(".")))?;
        }
        Ok(())
    }

    /// Writes the dynamic file of this configuration, and then its name into `zoo.cfg`.
    fn write_committed(&self, committed: &Ensemble, on_progress: &dyn Fn()) -> Result<(), FileError> {
        let version = committed.version();
        let dynamic = beside(&self.zoo_cfg, &format!("{DYNAMIC}.{version:x}"));

        // An existing file of this version is compared, not trusted: it may have 0.0.0.0 for a host whose name is known
        // by now.
        let content = with_sum(&committed.lines());
        let is_stored = SizeLimit::SETTINGS.read(&dynamic).is_ok_and(|stored| stored == content.as_bytes());
        if !is_stored {
            files::write_whole_like(&dynamic, &self.zoo_cfg, content.as_bytes())?;
            on_progress();
        }

        // Even if the file was there: a crash may have happened between writing the two files.
        let has_changed = self.update_zoo_cfg(&dynamic, committed, on_progress)?;
        if has_changed {
            info!("wrote the server list (configuration version {version:x}) to {}", dynamic.display());
        }
        Ok(())
    }

    /// Whether `zoo.cfg` can be replaced. To find out, this really replaces the file, with the same content.
    pub(crate) fn are_writable(&self) -> bool {
        SizeLimit::SETTINGS.read(&self.zoo_cfg).is_ok_and(|content| files::write_whole(&self.zoo_cfg, &content).is_ok())
    }

    /// Puts the name of the dynamic file into `zoo.cfg` and removes what is now in that file. Keeps everything else. Returns
    /// whether `zoo.cfg` has changed.
    fn update_zoo_cfg(&self, dynamic: &Path, members: &Ensemble, on_progress: &dyn Fn()) -> Result<bool, FileError> {
        // Bytes, so that comments in a legacy encoding stay as they are.
        let original = SizeLimit::SETTINGS.read(&self.zoo_cfg).map_err(FileError::new("can't read", &self.zoo_cfg))?;
        let text = normalize(&original);
        let own = members.member(self.id).and_then(ServerLine::of);

        let mut kept = Vec::new();
        let mut held_members = false;
        for lines in logical_lines(&text) {
            let entry = properties::parse(&self.zoo_cfg, &lines).ok().and_then(|mut entries| entries.pop());
            match entry {
                Some(entry) if is_replaced(&entry.key, own.as_ref()) => {
                    if entry.key.starts_with("server.") {
                        held_members = true;
                    }
                }
                _ => kept.extend(lines),
            }
        }
        if held_members {
            // The members matter more than this file, which the operator may have given to another user.
            if let Err(error) = join_file::end_founding(&self.zoo_cfg) {
                warn!("{error}; delete that file, since servers that are set up from it could found a second ensemble");
            }
            files::write_whole_like(&beside(&self.zoo_cfg, ".bak"), &self.zoo_cfg, &original)?;
            on_progress();
        }

        let dynamic = std::path::absolute(dynamic).map_err(FileError::new("can't find", dynamic))?;
        let path = dynamic.display().to_string().replace('\\', "\\\\");
        kept.extend(format!("dynamicConfigFile={path}\n").bytes());
        let changed = kept != text;
        if changed {
            files::write_whole(&self.zoo_cfg, &kept)?;
            on_progress();
        }
        Ok(changed)
    }
}

/// Whether a key of `zoo.cfg` is replaced by a dynamic file in which this server has the line `own`.
fn is_replaced(key: &str, own: Option<&ServerLine>) -> bool {
    let key = key.rsplit_once("zookeeper.").map_or(key, |(_, bare)| bare);
    if matches!(key, "dynamicConfigFile" | "peerType") || PREFIXES.iter().any(|prefix| key.starts_with(prefix)) {
        return true;
    }

    let Some(own) = own else { return false };
    if key.eq_ignore_ascii_case("clientPort") {
        own.client.is_some()
    } else if key.eq_ignore_ascii_case("secureClientPort") {
        own.secure.is_some()
    } else if key == "clientPortAddress"
        && let Some((Some(host), _)) = &own.client
    {
        // Without a specific host in the dynamic file, the server keeps the one in zoo.cfg.
        one_host(host).is_some()
    } else {
        false
    }
}

/// The addresses of all members.
pub fn lines(members: &Membership) -> BTreeMap<ServerId, ServerLine> {
    // Later entries replace earlier ones, so the newest address of each member wins.
    members.in_force().flat_map(lines_of).collect()
}

/// Like [`lines`], but with hosts to which this server can connect. A server may list itself as `0.0.0.0`. When it
/// leads, the other servers adopt its list, with that address. Such a host is replaced by the one in `own`, the list
/// from this server's own configuration.
pub fn reachable_lines(members: &Membership, own: &BTreeMap<ServerId, ServerLine>) -> BTreeMap<ServerId, ServerLine> {
    replace_wildcards(lines(members), own)
}

/// Replaces `0.0.0.0` as [`reachable_lines`] does, before a configuration is written to the files. At its next start,
/// the server knows the hosts only from those files.
pub(crate) fn with_known_hosts(ensemble: &Ensemble, own: &Ensemble) -> Ensemble {
    let lines = replace_wildcards(lines_of(ensemble), &lines_of(own));
    ensemble.clone().with_addresses(lines.into_iter().map(|(id, line)| (id, line.to_string())))
}

fn replace_wildcards(
    mut lines: BTreeMap<ServerId, ServerLine>,
    own: &BTreeMap<ServerId, ServerLine>,
) -> BTreeMap<ServerId, ServerLine> {
    for (id, line) in &mut lines {
        if line.host.parse::<std::net::IpAddr>().is_ok_and(|address| address.is_unspecified())
            && let Some(known) = own.get(id)
        {
            line.host.clone_from(&known.host);
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn a_leader_that_lists_itself_as_a_wildcard_keeps_its_host() {
        let lines_of = |e: Ensemble| e.members().map(|(id, m)| (id, ServerLine::of(m).unwrap())).collect();
        let leaders = Ensemble::parse("server.1=0.0.0.0:1:2:participant\nserver.2=new:1:2:participant\n").unwrap();
        let lines = replace_wildcards(lines_of(leaders), &lines_of(ensemble(0)));
        assert_eq!(lines.values().map(|line| line.host.as_str()).collect::<Vec<_>>(), ["h1", "new"]);
    }

    fn ensemble(version: i64) -> Ensemble {
        let text = "server.1=h1:1:2:participant;0.0.0.0:2181\nserver.2=h2:1:2:participant;0.0.0.0:2181\n";
        Ensemble::parse(text).expect("valid").with_version(version)
    }

    #[test]
    fn members_are_written_in_apaches_format() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("zoo.cfg");
        let before = "# mine\ntickTime=2000\nserver.1=h1:1:2\nserver.2=h2:\\\n  1:2\nclientPort=2181\npeerType=observer\ndataDir=/d\n";
        fs::write(&path, before).expect("written");
        let files = MembershipFiles::new(&path, ServerId(1));
        let first = ensemble(0x1_0000_0000);
        files.write(&Membership { committed: ensemble(0), proposed: Some(first.clone()) }, &|| {}).expect("written");
        let read = |name: &str| fs::read_to_string(dir.path().join(name));
        assert_eq!(read("zoo.cfg.dynamic.next").expect("there"), with_sum(&first.text()));
        assert_eq!(read("zoo.cfg").expect("there"), before, "nothing is committed yet");
        files.write(&Membership { committed: first.clone(), proposed: None }, &|| {}).expect("written");
        assert_eq!(read("zoo.cfg.dynamic.100000000").expect("there"), with_sum(&first.lines()));
        let named = format!("dynamicConfigFile={}\n", dir.path().join("zoo.cfg.dynamic.100000000").display());
        assert_eq!(read("zoo.cfg").expect("there"), format!("# mine\ntickTime=2000\ndataDir=/d\n{named}"));
        assert_eq!(read("zoo.cfg.bak").expect("there"), before);
        assert!(read("zoo.cfg.dynamic.next").is_err());
        // Again, after a crash between the two files: zoo.cfg doesn't have the new file's name yet.
        fs::write(&path, before).expect("written");
        files.write(&Membership { committed: first.clone(), proposed: None }, &|| {}).expect("written");
        assert_eq!(read("zoo.cfg").expect("there"), format!("# mine\ntickTime=2000\ndataDir=/d\n{named}"));
        // The next one: only the line changes, the copy stays.
        files.write(&Membership { committed: ensemble(0x1_0000_0007), proposed: None }, &|| {}).expect("written");
        let text = read("zoo.cfg").expect("there");
        assert!(
            text.ends_with("zoo.cfg.dynamic.100000007\n") && text.matches("dynamicConfigFile").count() == 1,
            "{text}"
        );
        assert_eq!(read("zoo.cfg.bak").expect("there"), before);
    }

    /// Otherwise a client port that was open on one address would be open on all of them after the next start.
    #[test]
    fn client_port_address_stays_unless_the_new_line_has_a_host() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("zoo.cfg");
        for (client, stays) in [("0.0.0.0:2181", true), ("10.0.0.1:2181", false)] {
            fs::write(&path, "clientPort=2181\nclientPortAddress=127.0.0.1\n").expect("written");
            let text = format!("server.1=h1:1:2:participant;{client}\n");
            let committed = Ensemble::parse(&text).expect("valid").with_version(0x1_0000_0000);
            MembershipFiles::new(&path, ServerId(1))
                .write(&Membership { committed, proposed: None }, &|| {})
                .expect("written");
            let text = fs::read_to_string(&path).expect("there");
            assert_eq!(text.contains("clientPortAddress=127.0.0.1"), stays, "{client}: {text}");
            assert!(!text.contains("clientPort="), "{text}");
        }
    }

    #[test]
    fn a_file_from_windows_is_rewritten_with_its_comments() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("zoo.cfg");
        fs::write(&path, b"\xef\xbb\xbfserver.1=h1:1:2\r\n# Gr\xf6\xdfe\r\n").expect("written");
        let members = Membership { committed: ensemble(1), proposed: None };
        MembershipFiles::new(&path, ServerId(1)).write(&members, &|| {}).expect("written");
        assert!(fs::read(&path).expect("there").starts_with(b"# Gr\xf6\xdfe\ndynamicConfigFile="));
    }

    /// Truncated or changed files are refused, unless they still have the same content.
    #[test]
    fn a_damaged_file_never_changes_the_members() {
        let dir = tempfile::tempdir().expect("a folder");
        let zoo_cfg = dir.path().join("zoo.cfg");
        let text = "group.1=1\ngroup.2=2\nweight.1=1\nweight.2=1\n";
        let text = format!("{}{text}", ensemble(0).lines());
        let right = Ensemble::parse(&text).expect("valid").with_version(0x1_0000_0007);
        let next = right.clone().with_version(0x1_0000_0009);
        fs::write(&zoo_cfg, "tickTime=2000\n").expect("written");
        let files = MembershipFiles::new(&zoo_cfg, ServerId(1));
        files.write(&Membership { committed: right.clone(), proposed: Some(next.clone()) }, &|| {}).expect("written");
        let entries = properties::parse(&zoo_cfg, &fs::read(&zoo_cfg).expect("read")).expect("valid");
        let read = || dynamic_file(&zoo_cfg, &mut Keys::new(&zoo_cfg, &entries));
        let mut refused = 0;
        for name in ["zoo.cfg.dynamic.100000007", "zoo.cfg.dynamic.next"] {
            let path = dir.path().join(name);
            let good = fs::read(&path).expect("read");
            let cuts = (0..good.len()).map(|length| good[..length].to_vec());
            let flips = (0..8 * good.len()).map(|bit| {
                let mut bad = good.clone();
                bad[bit / 8] ^= 1 << (bit % 8);
                bad
            });
            for bad in cuts.chain(flips) {
                fs::write(&path, &bad).expect("written");
                match read() {
                    Ok(Some(read)) => assert_eq!((read.ensemble, read.proposed), (right.clone(), Some(next.clone()))),
                    Ok(None) => panic!("zoo.cfg has its name"),
                    Err(error) => {
                        refused += 1;
                        assert!(error.to_string().contains(name), "{error}");
                    }
                }
            }
            fs::write(&path, &good).expect("written");
        }
        assert!(refused > 1000, "only {refused}");
        // Without the line, as Apache's server writes it, and changed by hand.
        fs::write(dir.path().join("zoo.cfg.dynamic.100000007"), right.lines()).expect("written");
        assert_eq!(read().expect("valid").expect("named").ensemble, right);
    }
}
