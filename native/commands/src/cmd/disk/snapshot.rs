//! `zebu snapshot dump`, `verify` and `diff`.

use super::{CheckStatus, Failed, Part, end, files_among, line, location, progress, show, was_purged};
use crate::cmd::cli::show::{acl_json, data_json};
use serde_json::{Value, json};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use zebu_protocol::tree::{Node, Tree};
use zebu_server::store::inspect::SnapshotFacts;
use zebu_server::support::printable::printable;

/// Print, check or compare snapshots of Zebu or Apache ZooKeeper, compressed or not.
#[derive(Debug, clap::Args)]
pub struct SnapshotArgs {
    #[command(subcommand)]
    action: SnapshotAction,
}

#[derive(Debug, clap::Subcommand)]
enum SnapshotAction {
    /// Print the sessions and znodes of a snapshot.
    Dump {
        /// A snapshot file, or - for standard input.
        #[arg(value_name = "FILE|-")]
        path: PathBuf,
        /// Print one JSON object per session or znode, without shortening znode data.
        #[arg(long)]
        json: bool,
    },
    /// Verify the checksums of snapshots by reading each file to its end. The exit code is 1 if a snapshot is unusable.
    Verify {
        /// Snapshot files, directories with snapshots, or a server's zoo.cfg. - is standard input.
        #[arg(required = true, value_name = "FILE|DIR|ZOO_CFG|-")]
        paths: Vec<PathBuf>,
        /// Print one JSON object per file.
        #[arg(long)]
        json: bool,
    },
    /// Print the sessions and znodes that differ between two snapshots. The exit code is 1 if the snapshots differ.
    Diff {
        /// The first snapshot, or - for standard input.
        #[arg(value_name = "FILE|-")]
        one: PathBuf,
        /// The second snapshot, or - for standard input.
        #[arg(value_name = "OTHER|-")]
        other: PathBuf,
        /// Print one JSON object per difference.
        #[arg(long)]
        json: bool,
    },
}

/// Runs it.
pub fn run(args: SnapshotArgs) -> ExitCode {
    end("snapshot", |out| execute(out, args))
}

pub(super) fn execute(out: &mut dyn Write, args: SnapshotArgs) -> Result<CheckStatus, Failed> {
    match args.action {
        SnapshotAction::Dump { path, json } => dump(out, &path, json),
        SnapshotAction::Verify { paths, json } => verify(out, &paths, json),
        SnapshotAction::Diff { one, other, json } => diff(out, &one, &other, json),
    }
}

fn read(path: &Path) -> Result<SnapshotFacts, Failed> {
    if location::is_location(path) {
        let path = path.display();
        return Err(format!("{path} is not a snapshot file; `zebu backup FILE --from {path}` makes one from its data"));
    }
    location::require_readable(path).map_err(|e| e.to_string())?;
    SnapshotFacts::gather(path).map_err(|why| format!("{}: {why}", path.display()))
}

fn dump(out: &mut dyn Write, path: &Path, json: bool) -> Result<CheckStatus, Failed> {
    let facts = read(path)?;
    let tree = &facts.tree;
    for (session, timeout_ms) in tree.sessions() {
        let text = if json {
            json!({ "session": session.to_string(), "timeout": timeout_ms }).to_string()
        } else {
            format!("session {session} timeout {timeout_ms} ms")
        };
        if !line(out, text)? {
            return Ok(CheckStatus::Ok);
        }
    }
    for (path, node) in tree.walk() {
        let list = tree.acl_of(node).map_or_default(|list| &list[..]);
        let text = if json {
            let (data, stat) = (data_json(node.data_slice()), show::persisted_json(&node.stored_stat()));
            json!({ "path": path, "data": data, "acl": acl_json(list), "stat": stat }).to_string()
        } else {
            let stat: Vec<_> =
                show::persisted(&node.stored_stat()).into_iter().map(|(k, v)| format!("{k} {v}")).collect();
            let data = show::data(node.data_slice());
            format!("{} {data} acl {}  {}", show::quoted(path), printable(&show::acl(list)), stat.join(" "))
        };
        if !line(out, text)? {
            return Ok(CheckStatus::Ok);
        }
    }
    Ok(CheckStatus::Ok)
}

fn verify(out: &mut dyn Write, paths: &[PathBuf], json: bool) -> Result<CheckStatus, Failed> {
    let all = files_among(paths, Part::Snapshots)?;
    let bar = progress(all.len());
    let mut status = CheckStatus::Ok;
    for path in all.into_iter().filter(|file| !was_purged(file, paths)) {
        bar.set_message(path.display().to_string());
        let facts = SnapshotFacts::gather(&path);
        if facts.is_err() {
            status = CheckStatus::Problem;
        }
        let text = if json { facts_json(&path, &facts).to_string() } else { text(&path, &facts) };
        // The exit code is about all files, also if nobody reads the rest.
        bar.suspend(|| line(out, text))?;
        bar.inc(1);
    }
    bar.finish_and_clear();
    Ok(status)
}

/// The report for a snapshot as a line of text.
pub fn text(path: &Path, facts: &Result<SnapshotFacts, String>) -> String {
    let path = path.display();
    match facts {
        Err(why) => format!("{path}: can't be used: {why}"),
        Ok(facts) => {
            let (znodes, sessions) = (facts.tree.len(), facts.tree.sessions().len());
            let digest = match facts.digest_agrees() {
                Some(true) => "digest matches",
                Some(false) => "stored digest differs from the data (normal if the snapshot was taken during writes)",
                None => "no digest to compare",
            };
            format!("{path}: complete, znodes: {znodes}, sessions: {sessions}, {digest}")
        }
    }
}

/// The report for a snapshot as JSON.
pub fn facts_json(path: &Path, facts: &Result<SnapshotFacts, String>) -> Value {
    let file = path.display().to_string();
    match facts {
        Err(why) => json!({ "file": file, "usable": false, "why": why }),
        Ok(facts) => json!({
            "file": file,
            "usable": true,
            "znodes": facts.tree.len(),
            "sessions": facts.tree.sessions().len(),
            "ephemerals": facts.tree.ephemerals().values().map(|paths| paths.len()).sum::<usize>(),
            "treeDigest": facts.tree.digest(),
            "fileDigest": facts.digest.map(|(zxid, sum)| json!({ "zxid": show::hex(zxid), "sum": sum })),
            "digestAgrees": facts.digest_agrees(),
        }),
    }
}

/// A difference between two snapshots, with the value in each of them. `None` if it is missing there.
#[derive(Debug, PartialEq, Eq)]
struct Difference {
    what: String,
    field: &'static str,
    one: Option<String>,
    other: Option<String>,
}

fn diff(out: &mut dyn Write, one: &Path, other: &Path, json: bool) -> Result<CheckStatus, Failed> {
    let found = differences(&read(one)?.tree, &read(other)?.tree);
    for difference in &found {
        let Difference { what, field, one, other } = difference;
        let text = if json {
            json!({ "what": what, "field": field, "one": one, "other": other }).to_string()
        } else {
            let what = printable(what);
            match (one.as_deref().map(printable), other.as_deref().map(printable)) {
                (Some(one), None) => format!("- {what} {one}"),
                (None, Some(other)) => format!("+ {what} {other}"),
                (one, other) => {
                    format!("~ {what} {field}: {} -> {}", one.unwrap_or_default(), other.unwrap_or_default())
                }
            }
        };
        if !line(out, text)? {
            break;
        }
    }
    Ok(if found.is_empty() { CheckStatus::Ok } else { CheckStatus::Problem })
}

fn differences(one: &Tree, other: &Tree) -> Vec<Difference> {
    let mut found = Vec::new();
    let sessions = one.sessions().keys().chain(other.sessions().keys().filter(|id| !one.sessions().contains_key(*id)));
    for id in sessions {
        let timeout = |tree: &Tree| tree.sessions().get(id).map(|ms| format!("timeout {ms} ms"));
        let (here, there) = (timeout(one), timeout(other));
        if here != there {
            found.push(Difference { what: format!("session {id}"), field: "timeout", one: here, other: there });
        }
    }
    for (path, node) in one.walk() {
        match other.get(path) {
            None => {
                let one = Some(fields(one, node).map(|(name, value)| format!("{name} {value}")).join(" "));
                found.push(Difference { what: path.to_string(), field: "znode", one, other: None });
            }
            Some(counterpart) => {
                let pairs = fields(one, node).into_iter().zip(fields(other, counterpart));
                for ((field, one), (_, other)) in pairs.filter(|((_, one), (_, other))| one != other) {
                    let what = path.to_string();
                    found.push(Difference { what, field, one: Some(one), other: Some(other) });
                }
            }
        }
    }
    for (path, node) in other.walk().filter(|(path, _)| !one.exists(path)) {
        let other = Some(fields(other, node).map(|(name, value)| format!("{name} {value}")).join(" "));
        found.push(Difference { what: path.to_string(), field: "znode", one: None, other });
    }
    found
}

/// The names and values of everything that a znode consists of.
fn fields(tree: &Tree, node: &Node) -> [(&'static str, String); 11] {
    let [czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion, owner] = show::persisted(&node.stored_stat());
    // Not shortened, since two long values may differ only at their ends.
    let data = match node.data_slice() {
        None => "null".into(),
        Some(data) => std::str::from_utf8(data)
            .map_or_else(|_| format!("base64 {}", crate::cmd::cli::show::base64(data)), |text| format!("{text:?}")),
    };
    let acl = ("acl", tree.acl_of(node).map_or_default(|list| show::acl(list)));
    [("data", data), acl, czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion, owner]
}
