//! Chooses the rules for a scenario file that names no edition.
//!
//! Such a file may be new, or may have been written for an earlier release. It runs with the present rules if it can.

use crate::ScenarioFile;
use serde_json::Value;
use zebu_core::edition::Edition;
use zebu_core::scenario::{Player, Progress, Run, RunAction};

/// The most moves of a trial run. The lab waits for it when it opens a file.
const TRIAL_MOVES: u32 = 30_000;

/// Whether the lab has recorded the file. It then counts events, and only fits the rules that it was recorded with.
pub(crate) fn is_recorded(file: &ScenarioFile) -> bool {
    let has_step = |is_meant: fn(&RunAction) -> bool| file.run.steps().iter().any(|step| is_meant(&step.what));

    // Only the lab writes that no rule is broken.
    let is_from_lab = file.json["world"].get("broken").is_some_and(Value::is_null)
        || has_step(|step| matches!(step, RunAction::Give(_)))
        || file.run.name() == "my-run"
        || file.run.name().starts_with("lesson-");
    is_from_lab && has_step(|step| matches!(step, RunAction::Events(1..)))
}

/// The newest earlier rules with which the scenario passes, if it fails with the present ones.
pub(crate) fn earlier_rules(run: &Run) -> Option<Edition> {
    let passes_in = |edition| passes(Player::of(run.clone().with_setup(|setup| setup.in_edition(edition))));
    let fails_now = run.setup().spec().protocol.is_zookeeper() && passes_in(Edition::CURRENT) == Some(false);
    if !fails_now {
        return None;
    }

    Edition::candidates_for_unnamed().find(|edition| passes_in(*edition) == Some(true))
}

/// `None` if the run is too long to tell. A violation that the file doesn't expect must be shown, so it is `None` too.
fn passes(mut player: Player) -> Option<bool> {
    for _ in 0..TRIAL_MOVES {
        match player.advance() {
            Ok(Progress::Event(_) | Progress::StepDone(_)) => drop(player.trace()),
            Ok(Progress::Finished) => return Some(true),
            Err(_) => {
                return (player.world().violated().is_none() || player.run().breaks_a_rule()).then_some(false);
            }
        }
    }
    None
}
