//! The part of `zebu sim` that searches for a lost write, and reports the reduced run.

use crate::lab::link;
use crate::output::{say, say_error};
use indicatif::ProgressBar;
use serde_json::Value;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use zebu_core::scenario::Run;
use zebu_core::shrink::{HarmfulRun, Search};
use zebu_scenario_file::saved_run::{SavedRun, Script};
use zebu_server::support::files::FileError;

/// Runs a search and prints its result. Returns whether it has found a failure.
pub fn report(start: impl FnOnce() -> Search, file: Option<&Path>) -> bool {
    let Ok(search) = catch_unwind(AssertUnwindSafe(|| finish(start()))) else {
        say!("no reduced run: a run of the search panicked");
        return true;
    };
    let Some(finding) = search.best() else {
        say!("no reduced run: no client lost a write in {} runs", search.tried());
        return false;
    };

    print_run(finding, search.tried());
    if let Err(error) = share(&finding.run(), "the reduced run", file) {
        say_error!("error: {error}");
    }
    true
}

fn finish(mut search: Search) -> Search {
    let spinner = ProgressBar::new_spinner();
    while search.advance() {
        spinner.set_message(format!("searching for a lost write: {} runs", search.tried()));
    }
    spinner.finish_and_clear();
    search
}

fn print_run(finding: &HarmfulRun, tried: u32) {
    let servers = finding.run().setup().spec().servers;
    let faults = finding.faults();
    let removed = finding.removed_faults();

    say!("reduced run (servers: {servers}, faults: {faults}, faults removed: {removed}, runs tried: {tried}):");
    for (at_ms, command) in finding.commands() {
        say!("  {:7.3} s  {command}", f64::from(*at_ms) / 1000.0);
    }

    match finding.harm() {
        Some(harm) => say!("a write is lost: {}", harm.text().en),
        None => say!("it violates the same invariant; the search found no lost write"),
    }
}

/// Prints a link to a scenario and saves it. `what` is its name in the output.
pub fn share(run: &Run, what: &str, file: Option<&Path>) -> Result<(), FileError> {
    say!("to view {what}, start `zebu lab` and open:\n  {}", link_to(run.clone()));

    let text = file_text(zebu_scenario_file::write(run));
    let path = match file {
        Some(path) => {
            std::fs::write(path, text).map_err(FileError::new("can't write", path))?;
            path.to_owned()
        }
        None => link::save("scenario", &text)?,
    };
    say!("to repeat it, open its scenario file in the lab, or run:\n  zebu scenario run {}", path.display());
    Ok(())
}

/// One line for each field and each step.
fn file_text(json: Value) -> String {
    let fields = json.as_object().into_iter().flatten().filter(|(key, _)| *key != "steps");
    let fields: Vec<_> = fields.map(|(key, value)| format!("  \"{key}\": {value},\n")).collect();
    let steps: Vec<_> = json["steps"].as_array().into_iter().flatten().map(|step| format!("    {step}")).collect();
    format!("{{\n{}  \"steps\": [\n{}\n  ]\n}}\n", fields.concat(), steps.join(",\n"))
}

/// To keep the link short, the whole run is one passage with the last note.
fn link_to(mut run: Run) -> String {
    let last_note = run.steps_mut().iter_mut().fold(None, |last, step| step.note.take().or(last));
    if let Some(first) = run.steps_mut().first_mut() {
        first.note = last_note;
    }

    let digest = run.setup().world().view().digest();
    link::to(&SavedRun::new(run.setup().clone(), Script::File(Box::new(run)), 0, Some(digest)))
}
