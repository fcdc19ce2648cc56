//! The words for the rules and moves of a puzzle.

use crate::texts::{Key, Lang, Texts};
use zebu_core::scenario::AllowedFault;
use zebu_core::sim::command::Command;

/// The names of these faults, in the reader's language.
pub fn fault_names(t: &Texts, faults: &[AllowedFault]) -> String {
    let key = |fault: &AllowedFault| match fault {
        AllowedFault::Kill => Key::ExerciseFaultKill,
        AllowedFault::Pause => Key::ExerciseFaultPause,
        AllowedFault::Cut => Key::ExerciseFaultCut,
        AllowedFault::Delay => Key::ExerciseFaultDelay,
        AllowedFault::Message => Key::ExerciseFaultMessage,
        AllowedFault::Disk => Key::ExerciseFaultDisk,
        AllowedFault::Clock => Key::ExerciseFaultClock,
        AllowedFault::Client => Key::ExerciseFaultClient,
        AllowedFault::Random => Key::ExerciseFaultRandom,
        AllowedFault::Rule => Key::ExerciseFaultRule,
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
        Command::Kill { server } => t.fill(Key::CommandKill, &[("id", server)]),
        Command::Restart { server } => t.fill(Key::CommandRestart, &[("id", server)]),
        Command::Cut { from, to, both: true } => t.fill(Key::CommandCut, &[("a", from), ("b", to)]),
        Command::Cut { from, to, both: false } => t.fill(Key::CommandCutOne, &[("a", from), ("b", to)]),
        Command::Heal { from, to, both: true } => t.fill(Key::CommandHeal, &[("a", from), ("b", to)]),
        Command::CutClient { client } => t.fill(Key::RecipePanelCut, &[("id", client)]),
        Command::HealClient { client } => t.fill(Key::RecipePanelHeal, &[("id", client)]),
        Command::PauseClient { client } => t.fill(Key::RecipePanelFreeze, &[("id", client)]),
        Command::ResumeClient { client } => t.fill(Key::RecipePanelThaw, &[("id", client)]),
        Command::KillClient { client } => t.fill(Key::ClientKill, &[("id", client)]),
        Command::Ask { line, .. } => t.fill(Key::PuzzleRequest, &[("line", line)]),
        _ => return None,
    })
}
