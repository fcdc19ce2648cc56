//! `zebu data move-log`: moves the log of a stopped server to another disk, or back to the snapshots.

use super::steps::{Steps, read_config};
use crate::cmd::disk::{CheckStatus, Failed};
use indicatif::HumanBytes;
use serde_json::json;
use std::io::Write;
use std::path::{Path, PathBuf};
use zebu_server::config_file::JavaArgs;
use zebu_server::store::operator::move_log::LogMove;

#[derive(Debug, clap::Args)]
pub struct DataMoveLogArgs {
    /// The zoo.cfg of the stopped server, or its directory. Its dataLogDir is set to DIR.
    #[arg(value_name = "ZOO_CFG")]
    config: PathBuf,
    /// The new dataLogDir. Give the dataDir to move the log back to the snapshots.
    #[arg(value_name = "DIR")]
    dir: PathBuf,
    /// The directory that has the log now, if you have changed dataLogDir already.
    #[arg(long, value_name = "OLD_DIR")]
    from: Option<PathBuf>,
    /// Only check, and print what would be done.
    #[arg(long)]
    dry_run: bool,
    /// Print the result as a JSON object.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    java: JavaArgs,
}

pub(super) fn run(out: &mut dyn Write, args: &DataMoveLogArgs) -> Result<CheckStatus, Failed> {
    let cfg = read_config(&args.config, &args.java)?;
    let plan = LogMove::plan(&cfg, &args.dir, args.from.as_deref()).map_err(|e| e.to_string())?;
    let mut steps = Steps::new(out, args.json);
    let facts = json!({
        "moved": !plan.is_done() && !args.dry_run,
        "from": plan.from().display().to_string(),
        "to": plan.to().display().to_string(),
        "files": plan.files.len(),
        "bytes": plan.bytes,
    });
    if plan.is_done() {
        return steps.end(&format!("nothing to move: the log is in {}", plan.to().display()), facts);
    }

    describe(&plan, &cfg.file).into_iter().try_for_each(|text| steps.say(text))?;
    if args.dry_run {
        return steps.end("nothing was changed; leave out --dry-run to do this", facts);
    }
    plan.carry_out().map_err(|e| e.to_string())?;
    steps.end("the log is moved; start the server", facts)
}

fn describe(plan: &LogMove, config: &Path) -> Vec<String> {
    let mut lines = Vec::new();
    if !plan.files.is_empty() {
        lines.push(format!(
            "the log will be copied from {} to {} (files: {}, {}). The originals will be removed once the copies are verified",
            plan.from().display(),
            plan.to().display(),
            plan.files.len(),
            HumanBytes(plan.bytes)
        ));
    }

    let config = config.display();
    match plan.log_dir() {
        _ if !plan.edits_config => {}
        Some(dir) => lines.push(format!("{config} will get dataLogDir={}", dir.display())),
        None => lines.push(format!("dataLogDir will be removed from {config}")),
    }
    lines
}
