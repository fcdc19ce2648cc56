//! `zebu member promote`: makes observers voters.

use super::changer::Changer;
use super::error::MemberError;
use super::name::MemberName;
use super::report::{MemberReport, titled};
use zebu_live::members::Change;

#[derive(Debug, clap::Args)]
#[group(skip)]
pub struct MemberPromoteArgs {
    /// The id or the host of each member.
    #[arg(value_name = "MEMBER", required = true, value_delimiter = ',')]
    members: Vec<MemberName>,
    /// The group of the new voters, if the ensemble has several.
    #[arg(long, value_name = "N")]
    group: Option<i64>,
}

pub async fn run(args: &MemberPromoteArgs, mut changer: Changer<'_>) -> Result<MemberReport, MemberError> {
    let look = changer.look().await?;
    let before = look.situation.members.clone();
    let mut ids = Vec::new();
    for name in &args.members {
        let id = name.identify(&before).await?.ok_or_else(|| MemberError::NoMember(name.to_string()))?;
        if !ids.contains(&id) {
            ids.push(id);
        }
    }

    let after = changer.make(&Change::Promote { ids: ids.clone(), group: args.group }, look).await?;

    let mut report = MemberReport::of_change(&before, &after, changer.flags.dry_run);
    for id in ids {
        let server = titled(&after, id);
        if before.may_lead(id) {
            report.say(format!("{server} is already a voter"));
        } else if changer.flags.dry_run {
            report.say(format!("would promote {server}"));
        } else {
            report.say(format!("promoted {server}"));
        }
    }
    report.count_voters(&after);
    Ok(report)
}
