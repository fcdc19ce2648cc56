//! `zebu explore`: tries every failure of a deployment in the simulator, and prints the report of the lab.

mod assessment;
mod changes;
mod error;
mod json;
mod requirements;
mod source;
mod text;
mod values;

use crate::Build;
use crate::lab::link::LAB;
use crate::output::{self, say_error};
use assessment::Assessment;
use changes::Changes;
use error::Error;
use indicatif::ProgressBar;
use requirements::Requirements;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use values::Faults;
use zebu_core::explore::{Exploration, ReportOptions};
use zebu_scenario_file::import::{Import, Remark};
use zebu_server::support::printable::printable;

/// The exit code if there is no report. It is also clap's code for wrong options.
const NO_REPORT: u8 = 2;

/// The events between two updates of the progress bar.
const EVENTS_PER_UPDATE: u64 = 50_000;

const AFTER_HELP: &str = "\
A TIME has a unit: 0.5ms, 80ms, 30s.

Exit code: 0 if all requirements are met, 1 if not, 2 if the input is wrong.

Examples:
  zebu explore two-sites tie-breaker
  zebu explore one-site tie-breaker --maintenance
  zebu explore zoo.cfg --site east=1,2 --site west=3,4 --site north=5 \\
      --round-trip 30ms
  zebu explore zoo.cfg --survive server,link --max-outage 20s";

/// Try every failure of a deployment.
#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub struct ExploreArgs {
    /// A zoo.cfg, a deployment or scenario in JSON, or one-site, two-sites, tie-breaker or three-regions.
    #[arg(value_name = "FILE|PRESET")]
    first: PathBuf,
    /// A second deployment to compare with. All options apply to both.
    #[arg(value_name = "SECOND")]
    second: Option<PathBuf>,
    /// Try only this fault, such as '{"crash":{"server":1}}', or a list of faults in one run. Repeat it for more rows.
    #[arg(long = "fault", value_name = "JSON", value_parser = values::faults)]
    #[arg(conflicts_with_all = ["pairs", "maintenance", "slow_disk", "slow_network", "pause", "packet_loss"])]
    faults: Vec<Faults>,
    /// Also try each failure of a server while another one is in maintenance.
    #[arg(long)]
    maintenance: bool,
    /// Also try each pair of failures. This can take minutes.
    #[arg(long)]
    pairs: bool,
    /// The least number of runs of each failure. Each possible leader gets as many as the others.
    #[arg(long, value_name = "N", default_value_t = ReportOptions::default().seeds)]
    seeds: u32,
    /// How much longer a slow disk takes for a sync [default: 1s]
    #[arg(long, value_name = "TIME", value_parser = values::millis)]
    slow_disk: Option<u32>,
    /// How much longer a message takes on a slow link [default: 200ms]
    #[arg(long, value_name = "TIME", value_parser = values::millis)]
    slow_network: Option<u32>,
    /// How long a server pauses [default: 8s]
    #[arg(long, value_name = "TIME", value_parser = values::millis)]
    pause: Option<u32>,
    /// The share of packets that a lossy link loses.
    #[arg(long, value_name = "PERCENT", default_value_t = ReportOptions::default().loss_percent)]
    packet_loss: u32,
    /// Print the report as JSON.
    #[arg(long)]
    json: bool,
    /// Print a link below each row, which opens its worst run in the lab.
    #[arg(long)]
    links: bool,
    /// The address of the lab in links.
    #[arg(long, value_name = "URL", default_value = LAB)]
    lab: String,
    /// Print the deployment as JSON, and try nothing.
    #[arg(long, conflicts_with_all = ["second", "faults", "Requirements"])]
    print_deployment: bool,
    #[command(flatten, next_help_heading = "Changes to the deployment")]
    changes: Changes,
    #[command(flatten, next_help_heading = "Requirements")]
    requirements: Requirements,
}

/// Runs the command.
pub fn run(args: &ExploreArgs, build: Build) -> ExitCode {
    let result = if args.print_deployment { print_deployment(args, build) } else { print_reports(args, build) };
    result.unwrap_or_else(|error| {
        say_error!("zebu explore: {}", printable(&error.to_string()));
        ExitCode::from(NO_REPORT)
    })
}

fn print_deployment(args: &ExploreArgs, build: Build) -> Result<ExitCode, Error> {
    let Import { deployment, remarks } = read(&args.first, args, build).map_err(|error| error.about(&args.first))?;
    for remark in remarks {
        say_error!("zebu explore: {remark}");
    }

    print(&serde_json::to_string_pretty(&deployment)?)?;
    Ok(ExitCode::SUCCESS)
}

fn print_reports(args: &ExploreArgs, build: Build) -> Result<ExitCode, Error> {
    args.requirements.check_are_tried(!args.faults.is_empty())?;

    // A mistake in the second file must not wait for the first report.
    let mut plans = Vec::new();
    for path in std::iter::once(&args.first).chain(&args.second) {
        plans.push(plan(path, args, build).map_err(|error| error.about(path))?);
    }

    let mut assessments = Vec::new();
    for (mut exploration, remarks) in plans {
        advance_with_progress(&mut exploration)?;
        let report = exploration.finish()?;
        assessments.push(Assessment { unmet: args.requirements.unmet(&report), report, remarks });
    }

    if args.json {
        print(&format!("{:#}", json::document(&assessments, &args.lab)))?;
    } else {
        let style = text::Style { lab: &args.lab, links: args.links, has_requirements: args.requirements.exist() };
        print(&text::document(&assessments, &style))?;
    }
    Ok(if assessments.iter().all(Assessment::has_passed) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn read(path: &Path, args: &ExploreArgs, build: Build) -> Result<Import, Error> {
    let mut import = source::read(path, build)?;
    args.changes.apply(&mut import)?;
    import.deployment.validate()?;
    Ok(import)
}

fn plan(path: &Path, args: &ExploreArgs, build: Build) -> Result<(Exploration, Vec<Remark>), Error> {
    let Import { deployment, remarks } = read(path, args, build)?;

    let mut options = ReportOptions::default();
    options.seeds = args.seeds;
    options.pairs = args.pairs || args.requirements.need_pairs();
    options.maintenance = args.maintenance || args.requirements.need_maintenance();
    options.pause_ms = args.pause.unwrap_or(options.pause_ms);
    options.loss_percent = args.packet_loss;
    options.slow_disk_ms = args.slow_disk.unwrap_or(options.slow_disk_ms);
    options.slow_network_ms = args.slow_network.unwrap_or(options.slow_network_ms);

    let exploration = match args.faults.as_slice() {
        [] => Exploration::new(&deployment, options)?,
        rows => Exploration::of_given(&deployment, options, rows.to_vec())?,
    };
    Ok((exploration, remarks))
}

fn advance_with_progress(exploration: &mut Exploration) -> Result<(), Error> {
    let bar = ProgressBar::new(exploration.progress().total as u64);
    while exploration.report().is_none() {
        exploration.advance(EVENTS_PER_UPDATE)?;
        bar.set_position(exploration.progress().done as u64);
    }
    bar.finish_and_clear();
    Ok(())
}

/// A reader that stops early, such as `head`, must not change the exit code.
fn print(text: &str) -> Result<(), Error> {
    output::try_line(format_args!("{}", output::for_stdout(text))).map(drop).map_err(Error::Output)
}
