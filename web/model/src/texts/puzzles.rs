//! The words for the rules and moves of a puzzle.

use crate::texts::{Lang, Texts};
use zebu_core::scenario::AllowedFault;
use zebu_core::sim::command::Command;

/// The names of these faults, in the reader's language.
pub fn fault_names(t: &Texts, faults: &[AllowedFault]) -> String {
    let key = |fault: &AllowedFault| match fault {
        AllowedFault::Kill => "exercise.fault.kill",
        AllowedFault::Pause => "exercise.fault.pause",
        AllowedFault::Cut => "exercise.fault.cut",
        AllowedFault::Delay => "exercise.fault.delay",
        AllowedFault::Message => "exercise.fault.message",
        AllowedFault::Disk => "exercise.fault.disk",
        AllowedFault::Clock => "exercise.fault.clock",
        AllowedFault::Client => "exercise.fault.client",
        AllowedFault::Random => "exercise.fault.random",
        AllowedFault::Rule => "exercise.fault.rule",
    };
    let names: Vec<String> = faults.iter().map(|fault| t.t(key(fault))).collect();
    names.join(match t.lang {
        Lang::En => ", ",
        Lang::Zh => "、",
    })
}

/// The name of a move in menus and lists; `None` for those that only the tools offer.
pub fn move_name(t: &Texts, command: &Command) -> Option<String> {
    Some(match command {
        Command::Kill { server } => t.fill("do.kill", &[("id", server)]),
        Command::Restart { server } => t.fill("do.restart", &[("id", server)]),
        Command::Cut { from, to, both: true } => t.fill("do.cut", &[("a", from), ("b", to)]),
        Command::Cut { from, to, both: false } => t.fill("do.cut.one", &[("a", from), ("b", to)]),
        Command::Heal { from, to, both: true } => t.fill("do.heal", &[("a", from), ("b", to)]),
        Command::CutClient { client } => t.fill("rc.ui.cut", &[("id", client)]),
        Command::HealClient { client } => t.fill("rc.ui.heal", &[("id", client)]),
        Command::PauseClient { client } => t.fill("rc.ui.freeze", &[("id", client)]),
        Command::ResumeClient { client } => t.fill("rc.ui.thaw", &[("id", client)]),
        Command::KillClient { client } => t.fill("client.kill", &[("id", client)]),
        Command::Ask { line, .. } => t.fill("puzzle.request", &[("line", line)]),
        _ => return None,
    })
}
