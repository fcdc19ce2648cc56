//! `zebu migrate java-home`: makes the folder that stands in for `JAVA_HOME`.

use crate::java::home::{self, JavaHome};
use crate::java::process::ServerProcess;
use crate::java::programs;
use crate::output::{say, say_error};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{self, Path, PathBuf};
use std::process::ExitCode;
use zebu_server::platform::user::shell_word;
use zebu_server::support::files::FileError;

const AFTER_HELP: &str = "\
The folder's bin/java runs Zebu for the command line of Apache's server, and the real Java for any other. The command
prints the variables JAVA_HOME and JAVA. Stop Apache's server, add them to the settings of its launcher, and start it:

  zebu migrate java-home /opt/zebu-java >>/opt/zookeeper/conf/java.env

To go back, stop the server, remove those lines, and start it.";

/// Arguments of `zebu migrate java-home`.
#[derive(clap::Args, Debug)]
#[command(after_help = AFTER_HELP)]
pub struct MigrateJavaHomeArgs {
    /// The folder. It is created, or brought up to date.
    dir: PathBuf,
    /// The real java, or its JAVA_HOME [default: as before, or the one in JAVA_HOME or PATH]
    #[arg(long, value_name = "PATH")]
    java: Option<PathBuf>,
}

#[derive(Debug, thiserror::Error)]
enum JavaHomeError {
    #[error("{} exists, and this command didn't make it; name a new folder, such as /opt/zebu-java", .0.display())]
    Taken(PathBuf),
    #[error("{} is no real Java; give --java the program that runs Apache's server now", .0.display())]
    NoJava(PathBuf),
    #[error("can't find the path of this program or of the folder: {0}")]
    Path(#[from] io::Error),
    #[error(transparent)]
    File(#[from] FileError),
}

/// Runs the command.
pub fn run(args: &MigrateJavaHomeArgs) -> ExitCode {
    match make(args) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            say_error!("zebu: {error}");
            ExitCode::FAILURE
        }
    }
}

fn make(args: &MigrateJavaHomeArgs) -> Result<(), JavaHomeError> {
    let dir: PathBuf = path::absolute(&args.dir)?.components().collect();
    let home = JavaHome::new_or_existing(dir.clone()).ok_or_else(|| JavaHomeError::Taken(dir.clone()))?;
    let real_java = real_java(args, &home)?;
    let zebu = programs::own()?;
    home.write(&zebu, real_java.as_deref())?;

    say_error!("{} runs {} in place of Apache's server.", home.java().display(), zebu.display());
    match real_java {
        Some(java) => say_error!("For anything else it runs {}.", java.display()),
        None => say_error!("warning: no real Java was found, so zkCli.sh and other tools won't work; use --java"),
    }
    warn_if_closed(&zebu)?;
    warn_if_closed(&dir)?;
    warn_of_running_servers();

    // The file to which this is appended may lack the end of its last line.
    say!("\n# {} runs Zebu in place of Apache's server. To go back, remove these lines.", dir.display());
    say!("JAVA_HOME={}", shell_word(&dir.to_string_lossy()));
    say!("JAVA={}", shell_word(&home.java().to_string_lossy()));
    Ok(())
}

fn real_java(args: &MigrateJavaHomeArgs, home: &JavaHome) -> Result<Option<PathBuf>, JavaHomeError> {
    let Some(given) = &args.java else {
        let found = home.real_java().filter(|java| home::is_real(java)).or_else(home::installed_java);
        return Ok(found.map(path::absolute).transpose()?);
    };

    let java = path::absolute(if given.is_dir() { given.join("bin/java") } else { given.clone() })?;
    if !home::is_real(&java) {
        return Err(JavaHomeError::NoJava(java));
    }
    Ok(Some(java))
}

fn warn_if_closed(path: &Path) -> io::Result<()> {
    if let Some(closed) = closed_part(&path.canonicalize()?) {
        let (path, closed) = (path.display(), closed.display());
        say_error!("warning: {closed} is closed to other users; the server's user must be able to reach {path}");
    }
    Ok(())
}

fn warn_of_running_servers() {
    for server in ServerProcess::all().iter().filter(|server| !server.sees_other_files()) {
        let Some(file) = server.command.file() else { continue };
        if server.surroundings().is_ok_and(|found| found.java.is_some()) {
            // A host may have servers that are not being replaced.
            say_error!(
                "warning: Apache's server still runs with {}. If you replace that one, stop it before you change its \
                 JAVA, or else with `kill {}`: Debian's service doesn't recognise it afterwards",
                file.display(),
                server.pid
            );
        }
    }
}

/// The part of a path that other users may not search or execute, such as `/root`.
fn closed_part(path: &Path) -> Option<&Path> {
    path.ancestors().find(|part| part.metadata().is_ok_and(|metadata| metadata.permissions().mode() & 0o001 == 0))
}
