//! Starts, watches and stops the servers of the demo as child processes.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;
use zebu_server::platform::process::{self, Signal};
use zebu_server::platform::user::shell_word;

use tokio::io::AsyncWriteExt as _;
use tokio::process::{Child, ChildStdin, Command};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::plan::{DemoPlan, ServerPlan, explain_file};

/// A server that ended while the demo was running.
#[derive(Debug)]
pub struct Ended {
    /// What happened, as a line for the user.
    pub line: String,
    /// Whether it was the last one, and was not killed in the lab, where it can be restarted.
    pub was_last: bool,
}

/// The running servers.
///
/// Each runs in its own process group, so that a Ctrl-C in the terminal reaches only the demo, which then stops them.
#[derive(Debug)]
pub struct Children {
    program: PathBuf,
    log_filter: Option<String>,
    running: Vec<RunningChild>,
    report: mpsc::Sender<(u16, Option<ExitStatus>)>,
    ends: mpsc::Receiver<(u16, Option<ExitStatus>)>,
    waiters: JoinSet<()>,
}

#[derive(Debug)]
struct RunningChild {
    id: u16,
    pid: u32,
    log: PathBuf,
    config: PathBuf,
    input: Option<ChildStdin>,
    is_killed_in_lab: bool,
}

impl Children {
    /// Starts a `zebu serve` process for each server, with its output in the server's own log file.
    ///
    /// # Errors
    /// A message if a log file can't be opened or the program can't be started. Servers that were started are ended.
    pub fn spawn(plan: &DemoPlan, log_filter: Option<String>) -> Result<Self, String> {
        let program =
            std::env::current_exe().map_err(|error| format!("can't find the path of this program: {error}"))?;
        let (report, ends) = mpsc::channel(plan.servers.len());
        let mut children = Self { program, log_filter, running: Vec::new(), report, ends, waiters: JoinSet::new() };
        plan.servers.iter().try_for_each(|server| children.start(server))?;
        Ok(children)
    }

    /// Starts one server.
    ///
    /// # Errors
    /// As [`Children::spawn`].
    pub fn start(&mut self, server: &ServerPlan) -> Result<(), String> {
        let (running, mut child) = spawn_one(&self.program, server, self.log_filter.as_deref())?;
        let (id, report) = (running.id, self.report.clone());
        self.running.push(running);
        self.waiters.spawn(async move {
            let status = child.wait().await.ok();
            // Fails if the demo itself is ending.
            let _ = report.send((id, status)).await;
        });
        Ok(())
    }

    /// Sends a signal to a server for the lab. Fails if the server doesn't run, or the system lacks the signal.
    pub fn signal_one(&mut self, id: u16, signal: Signal) -> io::Result<()> {
        let server = self.running.iter_mut().find(|server| server.id == id).ok_or(io::ErrorKind::NotFound)?;
        server.is_killed_in_lab |= signal == Signal::Kill;
        process::send(server.pid, signal)
    }

    /// Writes a line to a server's standard input, if the server runs.
    pub async fn write_line(&mut self, id: u16, line: String) {
        if let Some(input) =
            self.running.iter_mut().find(|server| server.id == id).and_then(|server| server.input.as_mut())
        {
            // Fails if the server has just ended.
            let _ = input.write_all((line + "\n").as_bytes()).await;
        }
    }

    /// The process of a server, if it still runs.
    pub fn pid(&self, id: u16) -> Option<u32> {
        self.running.iter().find(|server| server.id == id).map(|server| server.pid)
    }

    /// Waits until a server ends by itself.
    pub async fn next_end(&mut self) -> Ended {
        let (id, status) = match self.ends.recv().await {
            Some(end) => end,
            None => std::future::pending().await,
        };
        let ended = self.forget(id);
        let how = match status {
            Some(status) => describe(status),
            None => "has exited".to_owned(),
        };
        let line = match ended {
            Some(server) if server.is_killed_in_lab => {
                return Ended {
                    line: format!("server {id} (pid {}) was killed in the lab", server.pid),
                    was_last: false,
                };
            }
            Some(server) => format!(
                "server {id} (pid {}) {how}{}; restart it in the lab, or run: {} serve {}",
                server.pid,
                last_line(&server.log).map_or_default(|line| format!(" (last line of its log: {line})")),
                program(),
                shell_word(&server.config.display().to_string()),
            ),
            None => format!("server {id} {how}"),
        };
        Ended { line, was_last: self.running.is_empty() }
    }

    /// Asks all servers to stop, and kills those that haven't ended in time. Returns the ids of the killed ones.
    pub async fn stop(&mut self, grace: Duration) -> Vec<u16> {
        // A server stops at the end of its input, and so also if the demo is killed.
        self.running.iter_mut().for_each(|server| server.input = None);
        // A paused server would not notice it.
        self.signal(Signal::Resume);

        let all_ended = async {
            while !self.running.is_empty() {
                let Some((id, _)) = self.ends.recv().await else { return };
                self.running.retain(|server| server.id != id);
            }
        };
        if tokio::time::timeout(grace, all_ended).await.is_ok() {
            return Vec::new();
        }
        let late = self.running.iter().map(|server| server.id).collect();
        self.kill().await;
        late
    }

    /// Kills all servers that still run and waits for their end.
    pub async fn kill(&mut self) {
        self.signal(Signal::Kill);
        self.ends.close();
        while self.waiters.join_next().await.is_some() {}
        self.running.clear();
    }

    fn signal(&self, signal: Signal) {
        for server in &self.running {
            // Fails if the server has just ended.
            let _ = process::send(server.pid, signal);
        }
    }

    fn forget(&mut self, id: u16) -> Option<RunningChild> {
        let index = self.running.iter().position(|server| server.id == id)?;
        Some(self.running.remove(index))
    }
}

/// This program as a command for a shell, as the user has started it.
pub fn program() -> String {
    shell_word(&std::env::args_os().next().unwrap_or_else(|| "zebu".into()).to_string_lossy())
}

fn spawn_one(program: &Path, server: &ServerPlan, log_filter: Option<&str>) -> Result<(RunningChild, Child), String> {
    let path = server.log_file();
    let log = File::options().create(true).append(true).open(&path).map_err(|error| explain_file(&path, &error))?;
    let errors = log.try_clone().map_err(|error| explain_file(&path, &error))?;

    let mut command = Command::new(program);
    process::use_own_group(command.as_std_mut());
    let mut child = command
        .arg("serve")
        .arg(server.config_file())
        .args(["--in-demo", "--ignore-java-env"])
        .args(log_filter.map(|filter| format!("--log={filter}")))
        .stdin(Stdio::piped())
        .stdout(log)
        .stderr(errors)
        .kill_on_drop(true)
        .spawn()
        .map_err(|error| format!("can't start server {}: {error}", server.id))?;
    let pid = child.id().ok_or_else(|| format!("server {} exited immediately; see {}", server.id, path.display()))?;
    Ok((
        RunningChild {
            id: server.id,
            pid,
            log: path,
            config: server.config_file(),
            input: child.stdin.take(),
            is_killed_in_lab: false,
        },
        child,
    ))
}

fn describe(status: ExitStatus) -> String {
    match (status.code(), process::fatal_signal(status)) {
        (Some(0), _) => "has exited".to_owned(),
        (Some(code), _) => format!("exited with code {code}"),
        (None, Some((_, name))) => format!("was killed by {name}"),
        (None, None) => "has exited".to_owned(),
    }
}

/// The last non-empty line in the last few kilobytes of a log file.
fn last_line(path: &Path) -> Option<String> {
    const TAIL: u64 = 4096;
    let mut file = File::open(path).ok()?;
    let length = file.metadata().ok()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(TAIL))).ok()?;
    let mut bytes = Vec::new();
    file.take(TAIL).read_to_end(&mut bytes).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    text.lines().rev().map(str::trim).find(|line| !line.is_empty()).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(unix)]
    fn exit_statuses_are_described() {
        use std::os::unix::process::ExitStatusExt as _;

        // Wait statuses as the system gives them: the exit code in the second byte, a signal in the first.
        let cases = [
            (0, "has exited"),
            (1 << 8, "exited with code 1"),
            (9, "was killed by SIGKILL"),
            (127 << 8, "exited with code 127"),
        ];
        for (raw, words) in cases {
            assert_eq!(describe(ExitStatus::from_raw(raw)), words);
        }
    }

    #[test]
    fn the_last_line_skips_empty_ones_and_long_beginnings() {
        let path = std::env::temp_dir().join(format!("zebu-last-line-{}.tmp", std::process::id()));
        let text = format!("{}\nthe reason\n\n", "x".repeat(10_000));
        std::fs::write(&path, text).unwrap();
        let line = last_line(&path);
        std::fs::remove_file(&path).unwrap();
        assert_eq!(line.as_deref(), Some("the reason"));
        assert_eq!(last_line(&path), None);
    }
}
