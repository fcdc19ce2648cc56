//! Tests other projects' client libraries for Node and Rust. The scripts are in `native/compat/clients/`.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;

use super::{counted_script, zebu};

use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::{cargo, root, target};
use crate::{run, setup};

/// Runs the scripts against Apache ZooKeeper and Zebu. The run against Apache's server checks the scripts themselves.
///
/// # Errors
/// A tool can't be installed or started.
pub fn both(progress: &ProgressLine) -> Result<Outcome> {
    let apache = setup::apache(progress)?;
    let class_path = ("APACHE_CLASS_PATH".to_owned(), apache.class_path);
    let mut outcome = scripts("apache", class_path, progress)?;
    outcome.add(zebu_only(&zebu(progress)?, progress)?);
    Ok(outcome)
}

fn zebu_only(zebu: &Path, progress: &ProgressLine) -> Result<Outcome> {
    scripts("zebu", ("ZEBU".to_owned(), zebu.display().to_string()), progress)
}

fn scripts(system: &str, (key, value): (String, String), progress: &ProgressLine) -> Result<Outcome> {
    let python = setup::python(progress)?;
    let node = setup::node_with("node-client", "native/compat/clients/node/package.json", progress)?;
    let rust = rust_client(&[], progress)?;
    let commands = [vec!["node".into(), "node/client.mjs".into()], vec![rust.into_os_string()]];
    let mut all = Outcome::default();
    for client in commands {
        progress.show(&format!("{} with {system}", client[0].display()));
        let mut command = Command::new(&python);
        command.current_dir(root().join("native/compat/clients"));
        command.args(["-B", "run.py", system]).args(&client);
        command.env("ZEBU_NODE_TOOLS", &node).env(&key, &value);
        all.add(counted_script(command, "clients", progress)?);
    }
    Ok(all)
}

/// Builds the test program of the Rust client, which isn't part of the workspace.
///
/// # Errors
/// It can't be built.
pub fn rust_client(options: &[&str], progress: &ProgressLine) -> Result<PathBuf> {
    let built = target().join("test-tools/rust-client");
    let mut build = cargo();
    build.current_dir(root().join("native/compat/clients/rust"));
    build.args(["build", "--locked", "--target-dir"]).arg(&built).args(options);
    run::require_success(&mut build, progress, super::COMMAND_TIMEOUT)?;
    Ok(built.join("debug/zebu-compat-client"))
}
