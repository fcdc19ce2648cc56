//! The command that a recipe runs as a child process.

use std::io::ErrorKind;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;
use zebu_server::platform::process::{self, Signal};
use zebu_server::support::task;

/// A running command.
pub struct Child {
    name: String,
    process: tokio::process::Child,
}

fn code(status: ExitStatus) -> u8 {
    // As in a shell: 128 plus the number of the signal.
    let code = status.code().unwrap_or_else(|| 128 + process::fatal_signal(status).map_or(0, |(number, _)| number));
    u8::try_from(code).unwrap_or(u8::MAX)
}

impl Child {
    /// Starts the command with `input` on its standard input. Without input, it inherits ours.
    pub fn start(command: &[String], environment: &[(&str, String)], input: &[u8]) -> Result<Child, String> {
        let [name, arguments @ ..] = command else { return Err("no command given".into()) };
        let mut process = Command::new(name)
            .args(arguments)
            .envs(environment.iter().map(|(key, value)| (key, value)))
            .stdin(if input.is_empty() { Stdio::inherit() } else { Stdio::piped() })
            .kill_on_drop(true)
            .spawn()
            .map_err(|error| format!("can't start {name}: {error}"))?;
        if let Some(mut pipe) = process.stdin.take() {
            let input = input.to_vec();
            // Fails if the command doesn't read all of its input.
            task::spawn(async move { pipe.write_all(&input).await });
        }
        Ok(Child { name: name.clone(), process })
    }

    /// Sends SIGTERM, and kills the command if it hasn't ended after `grace`. Windows kills it at once.
    pub async fn stop(mut self, grace: Duration) -> Result<(), String> {
        let Some(pid) = self.process.id() else { return Ok(()) };
        let is_asked =
            !process::send(pid, Signal::Terminate).is_err_and(|error| error.kind() == ErrorKind::Unsupported);
        if !is_asked || tokio::time::timeout(grace, self.process.wait()).await.is_err() {
            self.process.kill().await.map_err(|error| format!("can't kill {}: {error}", self.name))?;
        }
        Ok(())
    }
}

/// Waits until the command ends, or forever if there is none, and returns its exit code. Can be cancelled at any time.
pub async fn ended(child: &mut Option<Child>) -> Result<u8, String> {
    match child {
        Some(running) => {
            let status = running.process.wait().await;
            let status = status.map_err(|error| format!("can't wait for {} to exit: {error}", running.name))?;
            *child = None;
            Ok(code(status))
        }
        None => std::future::pending().await,
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    fn sh(script: &str) -> Child {
        let command = ["sh", "-c", script].map(String::from);
        Child::start(&command, &[("ZEBU_TOKEN", "7".into())], b"in").unwrap()
    }

    #[tokio::test]
    async fn a_command_gets_environment_and_input_and_returns_its_exit_code() {
        for (script, wanted) in
            [("exit 0", 0), ("exit 3", 3), ("exit $ZEBU_TOKEN", 7), ("kill -9 $$", 137), ("test \"$(cat)\" = in", 0)]
        {
            assert_eq!(ended(&mut Some(sh(script))).await, Ok(wanted), "{script}");
        }
        assert!(Child::start(&["/no/such/command".into()], &[], b"").is_err());
    }

    #[tokio::test]
    async fn a_command_that_ignores_sigterm_is_killed() {
        let long = Duration::from_secs(60);
        sh("trap 'exit 0' TERM; while :; do sleep 0.05; done").stop(long).await.unwrap();
        sh("trap '' TERM; while :; do sleep 0.05; done").stop(Duration::from_millis(200)).await.unwrap();
    }
}
