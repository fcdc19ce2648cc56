//! Prints the events and the result of a replay.

use crate::output::say;
use serde_json::json;
use std::fmt::Debug;
use zebu_protocol::effect::Effect;
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::time::Now;
use zebu_protocol::tree::Tree;
use zebu_server::recording::player::{Event, ReplayReport, ReplayedServer, time};
use zebu_server::support::printable::printable;

/// The most bytes that are shown of an input or an effect.
const LINE_SHOWN: usize = 300;

/// The most bytes that are shown of a znode's data.
const DATA_SHOWN: usize = 64;

/// Prints the protocol's events. With `all`, prints inputs and the other effects too.
pub fn event(number: u64, now: Now, event: &Event<'_>, all: bool) {
    let line = |text: String| say!("{number:>9}  {}  {}", time(now), printable(&text));
    let effect = |effect: &Effect| match effect {
        Effect::Report(event) => line(event.to_string()),
        Effect::Halt(why) => line(format!("the server stops: {why}")),
        other if all => line(format!("-> {}", shortened(other))),
        _ => {}
    };
    match event {
        Event::Begin(_, None) => line("the replay continues from a checkpoint".into()),
        Event::Begin(_, Some(effects)) => {
            line("the server starts".into());
            effects.iter().for_each(effect);
        }
        Event::Stepped(_, effects) => effects.iter().for_each(effect),
        Event::Input(input) if all => line(format!("<- {}", shortened(input))),
        Event::Skipped(input) if all => line(format!("<- (not replayed) {}", shortened(input))),
        Event::Input(_) | Event::Skipped(_) => {}
    }
}

fn shortened(value: &dyn Debug) -> String {
    let mut text = format!("{value:?}");
    if text.len() > LINE_SHOWN {
        text.replace_range(text.floor_char_boundary(LINE_SHOWN).., "…");
    }
    text
}

fn hex(zxid: Zxid) -> String {
    format!("0x{:x}", zxid.0)
}

fn servers(ids: &[ServerId]) -> String {
    if ids.is_empty() { "none".into() } else { ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ") }
}

/// Prints the result and the last state.
pub fn summary(state: &ReplayedServer, report: &ReplayReport) {
    let row = |name: &str, value: String| say!("{name:<15} {value}");
    let zxid = |zxid: Zxid| format!("{} ({zxid})", hex(zxid));
    let (status, tree, now) = (state.server.status(), &state.server.store().0.tree, state.position.now);
    row("Server", state.position.process.server.to_string());
    report.builds.iter().for_each(|build| row("Recorded by", printable(build).into()));
    row("Replayed", format!("{} to {}", time(report.first.unwrap_or(now)), time(now)));
    row("Inputs", report.inputs.to_string());
    row("Process starts", report.starts.to_string());
    let digests = match (report.differs_at, report.digest) {
        (Some(number), _) => format!("DIFFER from the recorded digests, starting after input number {number}"),
        (None, Some(digest)) => {
            format!("match the recorded digests ({} compared, last digest {digest})", report.matched)
        }
        (None, None) => "not compared: this part of the recording has no digest".into(),
    };
    row("Digests", digests);
    say!("");
    let serving = if status.serving { "serving clients" } else { "not serving clients" };
    row("State", format!("{:?}, phase {:?}, {serving}", status.state, status.phase).to_lowercase());
    row("Leader", servers(status.leader.as_slice()));
    row("Epoch", format!("{} (accepted {}, current {})", status.epoch, status.accepted, status.current));
    row("Election round", status.round.to_string());
    for (voter, vote) in &status.ballots {
        let candidate = Some(vote.leader).filter(|id| *id != ServerId::NONE);
        row("Vote", format!("server {voter} for {}", servers(candidate.as_slice())));
    }
    if status.leader == Some(state.position.process.server) {
        row("Learners", servers(&status.learners));
    }
    row("Logged", zxid(status.logged));
    row("On disk", zxid(status.synced));
    row("Committed", zxid(status.committed));
    if let Some((oldest, acks)) = status.outstanding.first() {
        let (count, acks) = (status.outstanding.len(), servers(acks));
        row("Proposals", format!("{count} uncommitted; the oldest is {oldest} (acknowledged by server ids: {acks})"));
    }
    row("Sessions", status.sessions.to_string());
    row("Znodes", format!("{}, tree digest 0x{:x}", tree.len(), tree.digest()));
}

/// Prints the result and the last state as one JSON object.
pub fn json(state: &ReplayedServer, report: &ReplayReport) {
    let (status, tree) = (state.server.status(), &state.server.store().0.tree);
    let json = json!({
        "server": state.position.process.server,
        "from": report.first.map(time),
        "to": time(state.position.now),
        "builds": report.builds,
        "inputs": report.inputs,
        "starts": report.starts,
        "digests_matched": report.matched,
        "digest": report.digest.map(|digest| digest.to_string()),
        "differs_at": report.differs_at,
        "warnings": report.warnings,
        "state": status.state,
        "phase": status.phase,
        "serving": status.serving,
        "leader": status.leader,
        "epoch": status.epoch,
        "logged": hex(status.logged),
        "synced": hex(status.synced),
        "committed": hex(status.committed),
        "sessions": status.sessions,
        "znodes": tree.len(),
        "tree_digest": format!("0x{:x}", tree.digest()),
    });
    say!("{json}");
}

/// Prints all sessions and znodes.
pub fn tree(tree: &Tree) {
    say!("");
    for (session, timeout_ms) in tree.sessions() {
        say!("session {session}  timeout {timeout_ms} ms");
    }
    for (path, node) in tree.walk() {
        let data = match node.data_slice() {
            None => "null".into(),
            Some(data) => {
                let more = if data.len() > DATA_SHOWN { format!("… ({} bytes)", data.len()) } else { String::new() };
                format!("\"{}\"{more}", data[..data.len().min(DATA_SHOWN)].escape_ascii())
            }
        };
        let stat = node.stat();
        let owner = match stat.ephemeral_owner {
            0 => String::new(),
            session => format!("  session 0x{session:x}"),
        };
        say!("{}  {data}  version {}  mzxid {}{owner}", printable(path), stat.version, hex(stat.mzxid));
    }
}
