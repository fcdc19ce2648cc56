//! `zebu member remove`: takes servers out of the ensemble.

use super::changer::Changer;
use super::error::MemberError;
use super::former::FormerMembers;
use super::name::MemberName;
use super::next_steps::is_in_default_dir;
use super::report::{MemberReport, all_titled, titled};
use crate::client::route::Route;
use zebu_live::members::{Change, Condition};
use zebu_protocol::config::{Ensemble, Reconfig};

#[derive(Debug, clap::Args)]
#[group(skip)]
pub struct MemberRemoveArgs {
    /// The id or the host of each member.
    #[arg(value_name = "MEMBER", required = true, value_delimiter = ',')]
    members: Vec<MemberName>,
}

pub async fn run(args: &MemberRemoveArgs, mut changer: Changer<'_>) -> Result<MemberReport, MemberError> {
    let look = changer.look().await?;
    let before = look.situation.clone();
    let former = FormerMembers::read(changer.route, &before.members);
    let mut ids = Vec::new();
    let mut absent = Vec::new();
    for name in &args.members {
        match name.identify(&before.members).await? {
            Some(id) if ids.contains(&id) => {}
            Some(id) => ids.push(id),
            // The command may be a repetition.
            None if former.may_include(name).await => absent.push(name),
            None => {
                return Err(MemberError::NeverMember { name: name.to_string(), members: all_titled(&before.members) });
            }
        }
    }

    let change = Change::Remove { ids: ids.clone() };
    if !ids.is_empty() {
        check_settings(changer.route, &look.result_of(&change)?)?;
    }
    let after = changer.make(&change, look).await?;

    let mut report = MemberReport::of_change(&before.members, &after, changer.flags.dry_run);
    for name in absent {
        report.say(format!(
            "{name} is not a member, so there is nothing to remove; the members are {}",
            all_titled(&after)
        ));
    }
    // The other servers are probably installed like this one.
    let is_packaged = changer.route.endpoints.as_ref().is_some_and(|endpoints| is_in_default_dir(&endpoints.file));
    for id in ids {
        let server = titled(&before.members, id);
        if changer.flags.dry_run {
            report.say(format!("would remove {server}"));
        } else {
            report.say(format!("removed {server}"));
            report.note(advice(&server, before.condition(id), is_packaged));
        }
    }
    if !after.is_like(&before.members) {
        for (id, _) in after.members().filter(|(id, _)| before.condition(*id) == Condition::Down) {
            report.note(format!(
                "Only a server that it knows can tell {} of this change, since it is down. If it knows none of those \
                 that stay, start it before you stop the removed ones.",
                titled(&after, id)
            ));
        }
    }
    report.count_voters(&after);
    Ok(report)
}

/// Refuses a result that the settings of the route's server rule out. The leader would notice too late, or not at all.
fn check_settings(route: &Route, result: &Ensemble) -> Result<(), MemberError> {
    // A member's files may be closed to this user, and those of a removed server are not valid any more.
    let Ok(Some(cfg)) = route.config() else { return Ok(()) };

    if matches!(cfg.reconfig, Reconfig::Enabled { least } if result.voters().count() < least) {
        return Err(MemberError::StandaloneEnabled);
    }
    if !cfg.leader_serves && result.members().count() == 1 {
        return Err(MemberError::LeaderServesNobody);
    }
    Ok(())
}

fn advice(server: &str, condition: Condition, is_packaged: bool) -> String {
    let state = match condition {
        Condition::InSync | Condition::Behind => "still runs, and serves its clients until you stop it",
        Condition::Down | Condition::Unknown => "may serve clients when it runs",
    };
    let stop = if is_packaged { "run there:  systemctl disable --now zebu" } else { "stop it for good." };
    format!("The removed {server} {state}. Take it out of their addresses, and {stop}")
}
