//! `zebu scenario`: runs scenarios and checks their expected outcome.

use std::path::Path;
use std::process::ExitCode;
use zebu_scenario_file::saved_run::Script;
use zebu_server::support::user_file::{self, SizeLimit};

use crate::Build;
use crate::lab::link;
use crate::output::{say, say_error};
use zebu_core::scenario::{FailurePoint, Player, Progress};
use zebu_scenario_file::{MAX_SIZE, Mistake, Problem, ScenarioFile};

/// Run or list scenarios.
#[derive(Debug, clap::Args)]
pub struct ScenarioArgs {
    #[command(subcommand)]
    action: ScenarioAction,
}

#[derive(Debug, clap::Subcommand)]
enum ScenarioAction {
    /// Run a scenario and check its expected outcome.
    Run {
        /// A scenario file, the name of a bundled scenario, or - for standard input.
        #[arg(value_name = "FILE|NAME|-")]
        which: String,
        /// Print all events, one per line.
        #[arg(long)]
        trace: bool,
        /// Use this random seed instead of the one in the scenario.
        #[arg(long, value_name = "SEED")]
        seed: Option<u64>,
    },
    /// List the bundled scenarios.
    List,
}

/// Runs the command. The exit code is 1 if a scenario can't be read or has another outcome than expected.
pub fn run(args: ScenarioArgs, build: Build) -> ExitCode {
    let done = match args.action {
        ScenarioAction::Run { which, trace, seed } => run_one(&which, trace, seed, build),
        ScenarioAction::List => list(build),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            say_error!("zebu scenario: {why}");
            ExitCode::FAILURE
        }
    }
}

fn bundled(name: &str, build: Build) -> Option<&'static str> {
    build.scenarios.iter().find(|(other, _)| *other == name).map(|(_, text)| *text)
}

fn read(which: &str, build: Build) -> Result<ScenarioFile, String> {
    let (bundled, path) = (bundled(which, build), Path::new(which));
    let read = if bundled.is_some() { zebu_scenario_file::read_bundled } else { zebu_scenario_file::read };
    let bytes = if let Some(bundled) = bundled {
        bundled.into()
    } else if user_file::is_dash(path) || path.exists() {
        let content = user_file::open(path).and_then(|file| SizeLimit::SCENARIO.read_open(file));
        content.map_err(|e| format!("can't read {which}: {e}"))?
    } else {
        return Err(format!(
            "there is no file and no bundled scenario named {which}; the bundled scenarios are: {}",
            build.scenarios.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ")
        ));
    };

    let text = zebu_scenario_file::decode(&bytes);
    let mut file =
        read(&text).map_err(|problem| format!("{which} is not a scenario. {}", describe(&problem, build)))?;
    if text.len() > MAX_SIZE {
        file.warnings.push(Problem::of_file(Mistake::TooLarge));
    }
    Ok(file)
}

/// A mistake in a file, in English.
pub(super) fn describe(problem: &Problem, build: Build) -> String {
    let messages: serde_json::Value =
        serde_json::from_str(build.scenario_messages).expect("the bundled messages are JSON");
    problem.describe(&|phrase| messages[phrase.key()].as_str().unwrap_or(phrase.key()).to_owned())
}

fn list(build: Build) -> Result<(), String> {
    for (name, _) in build.scenarios {
        say!("{name:34} {}", read(name, build)?.run.title().en);
    }
    Ok(())
}

fn run_one(which: &str, trace: bool, seed: Option<u64>, build: Build) -> Result<(), String> {
    let ScenarioFile { run, warnings, .. } = read(which, build)?;
    for warning in &warnings {
        say_error!("zebu scenario: warning: {which}: {}", describe(warning, build));
    }

    let seed = seed.unwrap_or(run.setup().spec().seed);
    let run = run.with_setup(|setup| setup.with_seed(seed));
    let is_bundled = bundled(which, build).is_some();
    let script = if is_bundled { Script::BuiltIn(which.into()) } else { Script::File(Box::new(run.clone())) };

    let start = Player::of(run);
    let player = play(start.clone(), trace).map_err(|why| match FailurePoint::of_player(&start) {
        Some(failure) => format!("{why}\n{}", link::instructions(&failure, script)),
        None => why,
    })?;

    if warnings.iter().any(|warning| matches!(warning.mistake, Mistake::Uncheckable(_))) {
        return Err(format!("{which} ran to its end, but a condition could not be checked: see the warning above"));
    }
    if warnings.iter().any(|warning| matches!(warning.mistake, Mistake::Impossible(_))) {
        return Err(format!("{which} ran to its end, but without some of its actions: see the warning above"));
    }
    say!(
        "passed: {} events, {:.1} simulated seconds, trace digest {:016x}",
        player.world().events(),
        player.world().now().millis() as f64 / 1000.0,
        player.trace_digest()
    );
    Ok(())
}

fn play(mut player: Player, trace: bool) -> Result<Player, String> {
    loop {
        let step = player.position();
        let progress = player.advance();
        let records = player.trace();
        if trace {
            records.iter().for_each(|record| say!("{record}"));
        }
        match progress.map_err(|e| e.to_string())? {
            Progress::Event(_) => {}
            Progress::StepDone(_) => {
                if let Some(note) = player.run().steps().get(step).and_then(|s| s.note.as_ref()) {
                    say!("{:>9.3} s  {}", player.world().now().millis() as f64 / 1000.0, note.en);
                }
            }
            Progress::Finished => break,
        }
    }
    if let Some((rule, why)) = player.world().violated()
        && !player.run().breaks_a_rule()
    {
        return Err(format!("{rule}: {why}"));
    }
    Ok(player)
}
