//! Runs the tests of the Java, C and Rust clients over TLS. The scripts are in `native/compat/tls/`.

use std::ffi::OsString;
use std::process::Command;

use anyhow::Result;

use super::{clients, counted_script, zebu};
use crate::progress::ProgressLine;
use crate::setup;
use crate::task::Outcome;
use crate::workspace::root;

/// Runs the sessions of both shells and the script of the Rust client, with Apache ZooKeeper and Zebu.
///
/// # Errors
/// A tool can't be installed or started.
pub fn clients(progress: &ProgressLine) -> Result<Outcome> {
    let (python, variables) = (setup::python(progress)?, variables(progress)?);
    let rust = clients::rust_client(&["--features", "secure"], progress)?.display().to_string();
    let scripts: [&[&str]; 4] = [
        &["tls/shell.py", "zkcli"],
        &["tls/shell.py", "cli_mt"],
        &["clients/run.py", "apache", &rust],
        &["clients/run.py", "zebu", &rust],
    ];

    let mut all = Outcome::default();
    for script in scripts {
        progress.show(&script[..2].join(" "));
        let mut command = Command::new(&python);
        command.current_dir(root().join("native/compat")).arg("-B").args(script);
        command.envs(variables.clone()).env("COMPAT_SECURE", "1");
        all.add(counted_script(command, "clients-tls", progress)?);
    }
    Ok(all)
}

/// Runs the C client's own tests with Zebu.
///
/// # Errors
/// A tool can't be installed or started, or there is no permission for a network namespace.
pub fn c_tests(progress: &ProgressLine) -> Result<Outcome> {
    setup::isolated_hosts(progress)?;
    let mut command = Command::new("unshare");
    command.current_dir(root().join("native/compat/tls")).envs(variables(progress)?);
    command.arg("--net").arg(setup::python(progress)?).args(["-B", "c_tests.py"]);
    counted_script(command, "c-tls", progress)
}

/// The environment variables that name the programs.
fn variables(progress: &ProgressLine) -> Result<[(&'static str, OsString); 5]> {
    let (apache, c_client) = (setup::apache(progress)?, setup::c_client_with_tls(progress)?);
    Ok([
        ("ZEBU", zebu(progress)?.into()),
        ("APACHE_CLASS_PATH", apache.class_path.into()),
        ("ZKCLI", apache.zk_cli.into()),
        ("CLI_MT", c_client.join("cli_mt").into()),
        ("ZKTEST", c_client.join("zktest").into()),
    ])
}
