//! `zebu data accept`: lets a server start and vote with the data that it has left.

use super::steps::{Steps, read_config};
use crate::cmd::disk::{CheckStatus, Failed, show};
use serde_json::{Value, json};
use std::io::Write;
use std::path::PathBuf;
use zebu_protocol::id::Zxid;
use zebu_protocol::recovery::verdict::Company;
use zebu_server::config_file::JavaArgs;
use zebu_server::store::dir::Folders;
use zebu_server::store::start::StartCfg;
use zebu_server::store::start::accept::Acceptance;
use zebu_server::store::{kept, operator};

#[derive(Debug, clap::Args)]
pub struct DataAcceptArgs {
    /// The zoo.cfg of the stopped server, or its directory.
    #[arg(value_name = "ZOO_CFG")]
    config: PathBuf,
    /// Only print what is missing, and what would be done.
    #[arg(long)]
    dry_run: bool,
    /// Print the result as a JSON object.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    java: JavaArgs,
}

pub(super) fn run(out: &mut dyn Write, args: &DataAcceptArgs) -> Result<CheckStatus, Failed> {
    let cfg = read_config(&args.config, &args.java)?;
    let start = StartCfg::of(&cfg);
    let (mut dirs, _) =
        operator::lock(&cfg, Folders::of(&cfg.data_dir, &cfg.data_log_dir)).map_err(|e| e.to_string())?;
    let plan = Acceptance::plan(&dirs.folders, &start).map_err(|e| e.to_string())?;

    let mut facts = facts(&plan);
    let mut steps = Steps::new(out, args.json);
    describe(&plan, &start).into_iter().try_for_each(|text| steps.say(text))?;

    // The other members may remember a member with more than its own files show.
    let is_needed = !plan.has_no_finding() || start.company == Company::OtherVoters;
    let is_done = is_needed && !args.dry_run;
    let mut kept = None;
    if is_done {
        dirs.create_missing().map_err(|e| e.to_string())?;
        kept = plan.carry_out(&start).map_err(|e| e.to_string())?;
    }

    facts["accepted"] = json!(is_done);
    facts["keptIn"] = json!(kept.as_ref().map(|folder| folder.display().to_string()));
    if let Some(folder) = kept {
        steps.say(kept::describe(&dirs.folders, &folder))?;
    }
    steps.end(conclusion(is_needed, is_done), facts)
}

fn describe(plan: &Acceptance, start: &StartCfg) -> Vec<String> {
    let mut lines = Vec::from_iter(plan.damage.as_ref().map(|damage| format!("found: {damage}")));
    if let Some(owner) = plan.other_owner {
        lines.push(format!("found: the data of server {owner}, which this server takes over with the id {}", start.id));
    }
    if plan.leaves_ensemble {
        let what = "found: the data of a member, which goes on alone. It may lack the last writes of its ensemble, and \
                    the other members must stay stopped";
        lines.push(what.into());
    }
    if plan.keeps_log_after_restore {
        lines.push("found: a log that the restore didn't see, which is applied to the restored data".into());
    }

    lines.push(match plan.last {
        Zxid::ZERO => "left: nothing, so the server starts with an empty tree".into(),
        last => format!("left: the transactions up to {}", show::hex(last)),
    });
    lines.push(format!("missing: {}", missing(plan)));
    if plan.changes_files() {
        lines.push("the present files will be set aside, and then whatever can't be used will be removed".into());
    }
    if start.company == Company::OtherVoters {
        lines
            .push("this member then votes as if it had lost nothing. A write that no voting member has is lost".into());
    }
    lines
}

fn missing(plan: &Acceptance) -> String {
    let after = show::hex(plan.last);
    match plan.missing_upto {
        Some(upto) if upto.epoch() == plan.last.epoch() => format!(
            "the transactions after {after} up to {} (count: {}), and any later ones",
            show::hex(upto),
            upto.counter() - plan.last.counter()
        ),
        Some(upto) => format!("the transactions after {after} up to {}, and any later ones", show::hex(upto)),
        None if plan.is_loss_unknown => "unknown, since these files don't show how far the history went".into(),
        None => "nothing that these files know of".into(),
    }
}

fn conclusion(is_needed: bool, is_done: bool) -> &'static str {
    if is_done {
        "accepted; start the server"
    } else if is_needed {
        "nothing was changed; leave out --dry-run to accept this"
    } else {
        "nothing to accept: the server starts with these files as they are"
    }
}

fn facts(plan: &Acceptance) -> Value {
    json!({
        "damage": plan.damage,
        "otherOwner": plan.other_owner.map(|owner| owner.0),
        "leavesEnsemble": plan.leaves_ensemble,
        "last": show::hex(plan.last),
        "missingUpTo": plan.missing_upto.map(show::hex),
        "lossUnknown": plan.is_loss_unknown,
    })
}
