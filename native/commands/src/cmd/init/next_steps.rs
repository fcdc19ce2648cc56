//! Tells the operator what to do after `zebu init`.

use super::own_member::OwnMember;
use super::place::{Before, Place};
use super::plan::InitPlan;
use crate::client::route::DEFAULT_DIR;
use crate::setup::names;
use std::path::Path;
use zebu_protocol::config::MemberKind;
use zebu_server::platform::user::shell_word;

/// The only directory for data in which the package's service may write.
const PACKAGE_DATA_DIR: &str = "/var/lib/zebu";

pub fn lines(plan: &InitPlan, place: &Place) -> Vec<String> {
    let mut lines = remarks(plan, place);
    let config = word(&place.dir.join(names::CONFIG));
    let is_package = place.dir == Path::new(DEFAULT_DIR) && Path::new(PACKAGE_DATA_DIR).exists();
    let server = if is_package { String::new() } else { format!(" -s {config}") };

    if let Some(own) = &plan.own
        && plan.setup.files.contains_key(names::JOIN_FILE)
    {
        lines.extend(for_the_others(own, plan, place));
    }
    if is_package {
        for dir in [&place.data_dir].into_iter().chain(&place.log_dir).filter(|dir| !dir.starts_with(PACKAGE_DATA_DIR))
        {
            lines.push(format!("Run `systemctl edit zebu`, and add [Service] and ReadWritePaths={}", dir.display()));
        }
        lines.push("Start the server:  systemctl enable --now zebu".into());
    } else {
        lines.push(format!("Start the server:  zebu serve {config}"));
    }
    lines.push(format!("Check the status:  zebu status{server} --wait"));

    if let Some(own) = &plan.own
        && !plan.is_founder()
        && own.line.kind == MemberKind::Observer
    {
        lines.push(format!("Give it a vote:    zebu member promote {}{server}", own.id));
    }
    if plan.setup.files.contains_key(names::AUTHORITY_KEY) && plan.is_founder() {
        lines.push(format!("Admit a client:    zebu cert issue NAME{server}"));
    }
    lines
}

fn remarks(plan: &InitPlan, place: &Place) -> Vec<String> {
    let mut lines = Vec::new();
    for key in ["clientPort", "secureClientPort"] {
        lines.extend(plan.setup.settings.get(key).map(|port| format!("Clients connect to port {port}.")));
    }
    if place.has_data {
        lines.push(format!("The server keeps the data in {}.", place.data_dir.display()));
    }
    if !plan.is_founder() && plan.setup.id.is_none() {
        lines.push(
            "The ensemble has had a leader, so this server copies the data from it. The settings are those of its first \
             day; `zebu member add` writes a join file with the present ones."
                .into(),
        );
    }
    if plan.is_founder() && !plan.setup.has_tls() {
        let secret =
            if plan.setup.settings.get("sessionSecretFile").is_none() { " It has no session secret." } else { "" };
        lines.push(format!("This server has no encryption, and admits clients without a login; see --secure.{secret}"));
    }

    let voters = plan.own.as_ref().map_or(1, OwnMember::voters);
    if plan.is_founder() && voters.is_multiple_of(2) {
        lines.push(format!(
            "An ensemble of {voters} voters tolerates only as many failures as an ensemble of {}. Use an odd number of \
             voters.",
            voters.saturating_sub(1)
        ));
    }
    lines
}

fn for_the_others(own: &OwnMember, plan: &InitPlan, place: &Place) -> Vec<String> {
    let file = place.dir.join(names::JOIN_FILE);
    let needs_certificate = plan.setup.has_tls() && !plan.setup.files.contains_key(names::AUTHORITY_KEY);
    let certificate = if needs_certificate { " --cert FILE --key FILE" } else { "" };

    let mut lines =
        vec![format!("Copy {} to the other servers. It has the ensemble's secrets. Then run:", file.display())];
    // The others may have joined with the old file, whose secrets no longer count.
    let replace = if place.before == Before::Unwanted { " --replace" } else { "" };
    for (id, line) in &own.others {
        let command = if line.host == own.line.host {
            format!("zebu init DIR --join {} --id {id} --client-port PORT --admin-port PORT", word(&file))
        } else {
            format!("zebu init {} --join {} --id {id}", word(&place.dir), names::JOIN_FILE)
        };
        lines.push(format!("  on {}:  {command}{certificate}{replace}", line.host));
    }
    lines
}

fn word(path: &Path) -> String {
    shell_word(&path.display().to_string())
}
