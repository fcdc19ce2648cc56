//! `zebu data reset`: sets the data of a stopped member aside, so that it copies the leader's. With `--new`, the
//! server starts over.

use super::steps::{Steps, read_config, read_folders};
use crate::cmd::disk::location::{require_access, require_data_dir};
use crate::cmd::disk::{CheckStatus, Failed};
use crate::output::say_error;
use serde_json::json;
use std::io::Write;
use std::path::{Path, PathBuf};
use zebu_protocol::id::ServerId;
use zebu_protocol::recovery::verdict::Company;
use zebu_server::config_file::{Endpoints, JavaArgs, ZooCfg};
use zebu_server::run::reset::find_source;
use zebu_server::store::dir::Folders;
use zebu_server::store::kept;
use zebu_server::store::operator::replace::{Purpose, Replacement};
use zebu_server::store::start::StartCfg;
use zebu_server::store::start::explain::{ConfigWord, ways_to_get_data};
use zebu_server::support::files;

const COMMAND: &str = "zebu data reset";

#[derive(Debug, clap::Args)]
pub struct DataResetArgs {
    /// The zoo.cfg of the stopped server, or its directory.
    #[arg(value_name = "ZOO_CFG")]
    config: PathBuf,
    /// Don't ask the other members. For data that is not wanted any more, such as that of another ensemble or of a
    /// standalone server. It is still set aside.
    #[arg(long)]
    discard: bool,
    /// Start over with an empty tree: like --discard, and mark the directory as new, also if it is empty or missing. In
    /// an ensemble, stop all members and run this on each.
    #[arg(long)]
    new: bool,
    /// Only check, and print what would be done.
    #[arg(long)]
    dry_run: bool,
    /// Print the result as a JSON object.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    java: JavaArgs,
}

impl DataResetArgs {
    fn discards(&self) -> bool {
        self.discard || self.new
    }
}

pub(super) fn run(out: &mut dyn Write, args: &DataResetArgs) -> Result<CheckStatus, Failed> {
    require_access(&args.config).map_err(|e| e.to_string())?;
    let cfg = ZooCfg::review(&args.config, &args.java).and_then(|review| review.result).map_err(|e| e.to_string());
    let plan = plan(args, &cfg)?;
    let mut steps = Steps::new(out, args.json);
    if plan.is_blank() && !args.new {
        let facts = json!({ "reset": false, "leader": null, "keptIn": null });
        return steps.end("nothing to reset: the server has no data", facts);
    }

    // An interrupted reset has passed the check, and can't go back.
    let is_checked = args.discards() || plan.continues(COMMAND);
    let leader = if is_checked { None } else { Some(check(cfg.as_ref()?, &plan)?) };
    if let Some(leader) = leader {
        steps
            .say(format!("server {leader} leads a quorum of the others, and has all that this server has committed"))?;
    }
    for dir in plan.folders_with_data() {
        steps.say(format!("the snapshots and logs in {} will be set aside there", dir.display()))?;
    }
    if args.new {
        steps.say(format!("{} will be marked as new", files::folder_of(&plan.folders().snapshots).display()))?;
    }
    if let Some(warning) = plan.warning() {
        say_error!("zebu data: warning: {warning}");
    }
    let mut facts = json!({ "reset": !args.dry_run, "leader": leader.map(|leader| leader.0), "keptIn": null });
    if args.dry_run {
        return steps.end("nothing was changed; leave out --dry-run to do this", facts);
    }

    let folders = plan.folders().clone();
    let config = ConfigWord(Some(&args.config));
    let (option, purpose) = if args.new { ("--new", Purpose::NewTree) } else { ("--discard", Purpose::OtherData) };
    let kept = plan.empty(&format!("{COMMAND} {option} {config}"), purpose).map_err(|e| e.to_string())?;
    if let Some(folder) = kept {
        facts["keptIn"] = json!(folder.display().to_string());
        steps.say(kept::describe(&folders, &folder))?;
    }
    steps.end(&next_step(args), facts)
}

fn plan(args: &DataResetArgs, cfg: &Result<ZooCfg, Failed>) -> Result<Replacement, Failed> {
    let folders = match cfg {
        Ok(cfg) => Folders::of(&cfg.data_dir, &cfg.data_log_dir),
        // A former member is no longer in its own list.
        Err(_) if args.discards() => read_folders(&args.config)?,
        Err(why) => return Err(why.clone()),
    };

    // A relative directory that is missing is more likely somewhere else.
    let data_dir = files::folder_of(&folders.snapshots);
    if !args.new || data_dir.is_relative() {
        require_data_dir(&args.config, data_dir).map_err(|e| e.to_string())?;
    }

    let plan = match cfg {
        Ok(cfg) => Replacement::plan(cfg),
        Err(_) => Replacement::plan_without_config(&folders),
    };
    plan.map_err(|e| e.to_string())
}

/// What to do with the empty server. The configuration is read again, since its directory may only exist now.
fn next_step(args: &DataResetArgs) -> String {
    let cfg = match read_config(&args.config, &args.java) {
        Ok(cfg) => StartCfg::of(&cfg),
        Err(_) if is_removed(&args.config) => {
            return "the server is empty, and not a member. To add it, run `zebu member add HOST` on the host of a member, \
                    and here `zebu init DIR --join FILE --replace`"
                .into();
        }
        Err(why) => return format!("the server is empty. Before you start it, correct this: {why}"),
    };

    let starter = cfg.starter();
    if starter.empty_start.is_loss() && starter.company != Company::OtherVoters {
        return format!(
            "the server is empty, and has nobody to copy data from. {}",
            ways_to_get_data(cfg.config_word())
        );
    }
    if args.new && starter.company == Company::OtherVoters {
        return "the server is empty. Do the same on all other members, and then start them".into();
    }
    "the server is empty; start it".into()
}

/// Whether the server's own list of members lacks it.
fn is_removed(config: &Path) -> bool {
    Endpoints::read(config).is_ok_and(|server| server.id.is_some() && server.own_line().is_none())
}

/// Returns the leader that can give everything back.
fn check(cfg: &ZooCfg, plan: &Replacement) -> Result<ServerId, Failed> {
    find_source(cfg, &plan.manifest().lineage)
        .map_err(|why| format!("{why}. Nothing was changed. If you don't want this data any more, add --discard"))
}
