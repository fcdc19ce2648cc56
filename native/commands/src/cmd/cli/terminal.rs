//! The shell in a terminal: prompt, line editing and the history file.

use super::complete::Helper;
use super::events::PrintOrder;
use super::failure::Failure;
use super::shell::{LineResult, Shell};
use super::words;
use rustyline::error::ReadlineError;
use rustyline::history::FileHistory;
use rustyline::{Behavior, CompletionType, Config, Editor, ExternalPrinter as _};
use std::io::{self, IsTerminal as _};
use std::path::PathBuf;
use std::time::Duration;
use tokio::runtime::Runtime;
use zebu_server::platform::user;

/// How many commands the history file keeps.
const MAX_HISTORY: usize = 1000;

/// How long a prompt waits for a session, since it can't change once it is shown.
const PROMPT_WAIT: Duration = Duration::from_secs(1);

type LineEditor = Editor<Helper, FileHistory>;

/// Reads commands from the terminal until the user leaves. Returns whether the last one succeeded.
pub fn run(shell: &mut Shell, runtime: &Runtime) -> Result<bool, Failure> {
    let mut editor = new_editor(shell)?;
    shell.greet();
    let file = history_file();
    if let Some(file) = &file {
        // There is no file on the first run.
        let _ = editor.load_history(file);
    }
    if let Err(failure) = runtime.block_on(shell.session.try_server()) {
        shell.fail("connect", &failure);
    }

    let good = read_commands(&mut editor, shell, runtime);
    if let Some(file) = &file
        && let Err(error) = editor.save_history(file)
    {
        shell.fail("", &Failure::Rule(format!("can't write the history file {}: {error}", file.display())));
    }
    good
}

fn new_editor(shell: &Shell) -> Result<LineEditor, Failure> {
    // With `zebu cli | tee log`, the prompt stays in the terminal.
    let config = Config::builder().behavior(Behavior::PreferTerm);
    let config = config.completion_type(CompletionType::List).auto_add_history(false);
    let config = config.max_history_size(MAX_HISTORY).map_or_default(|config| config.build());
    let mut editor =
        LineEditor::with_config(config).map_err(|error| Failure::Rule(format!("can't use the terminal: {error}")))?;

    // If standard output is no terminal, events go there as in a script.
    if io::stdout().is_terminal()
        && let Ok(mut printer) = editor.create_external_printer()
    {
        // Nobody sees the events if the terminal is closed.
        shell.events.order(PrintOrder::Use(Box::new(move |text| drop(printer.print(text)))));
    }
    Ok(editor)
}

fn read_commands(editor: &mut LineEditor, shell: &mut Shell, runtime: &Runtime) -> Result<bool, Failure> {
    let mut good = true;
    loop {
        runtime.block_on(shell.session.await_opening(PROMPT_WAIT));
        editor.set_helper(Some(Helper::new(shell.session.client.clone(), runtime.handle().clone())));
        let text = match editor.readline(&shell.prompt()) {
            Ok(text) => text,
            // Ctrl-C discards the line.
            Err(ReadlineError::Interrupted) => continue,
            Err(ReadlineError::Eof) => return Ok(good),
            Err(error) => return Err(unreadable(&error)),
        };

        // Pasted text arrives in one piece.
        for line in text.lines() {
            if !is_secret(line) {
                // Only fails for histories that are written to a file at once.
                let _ = editor.add_history_entry(line);
            }
            match run_line(editor, shell, runtime, line)? {
                Some(LineResult::Done) => good = true,
                Some(LineResult::Failed(_)) => good = false,
                Some(LineResult::Nothing) => {}
                Some(LineResult::Quit) => return Ok(good),
                // The lines that wait may rely on this one.
                Some(LineResult::Unconfirmed(_)) | None => {
                    good = false;
                    discard_waiting_lines(editor, shell)?;
                    break;
                }
            }
        }
    }
}

/// Runs a line, and asks the user after a warning. `None` after Ctrl-C.
fn run_line(
    editor: &mut LineEditor,
    shell: &mut Shell,
    runtime: &Runtime,
    line: &str,
) -> Result<Option<LineResult>, Failure> {
    let mut result = runtime.block_on(until_interrupted(shell.line(line)));
    if let Some(LineResult::Unconfirmed(command)) = &result
        && is_confirmed(editor)?
    {
        result = runtime.block_on(until_interrupted(shell.send(command)));
    }

    let reason = match &result {
        None => "interrupted; requests that were sent may still be executed",
        Some(LineResult::Unconfirmed(_)) => "nothing was sent, and any lines that were pasted after it are dropped",
        Some(LineResult::Done | LineResult::Failed(_) | LineResult::Nothing | LineResult::Quit) => return Ok(result),
    };
    shell.fail("", &Failure::Rule(reason.into()));
    Ok(result)
}

fn is_confirmed(editor: &mut LineEditor) -> Result<bool, Failure> {
    match editor.readline("Send it anyway? [y/N] ") {
        Ok(answer) => Ok(matches!(answer.trim().to_ascii_lowercase().as_str(), "y" | "yes")),
        Err(ReadlineError::Interrupted | ReadlineError::Eof) => Ok(false),
        Err(error) => Err(unreadable(&error)),
    }
}

fn unreadable(error: &ReadlineError) -> Failure {
    Failure::Rule(format!("can't read from the terminal: {error}"))
}

/// Ctrl-C ends a long command, and keeps the session. The result is `None` then.
async fn until_interrupted(command: impl Future<Output = LineResult>) -> Option<LineResult> {
    tokio::select! {
        result = command => Some(result),
        Ok(()) = tokio::signal::ctrl_c() => None,
    }
}

/// An editor has no way to forget what it has read ahead, so a new one takes over its history.
fn discard_waiting_lines(editor: &mut LineEditor, shell: &Shell) -> Result<(), Failure> {
    let mut fresh = new_editor(shell)?;
    std::mem::swap(fresh.history_mut(), editor.history_mut());
    *editor = fresh;
    Ok(())
}

/// Whether a line may contain a password. Such lines are not kept in the history.
fn is_secret(line: &str) -> bool {
    match words::split(line) {
        Ok(words) => words.iter().any(|word| word.text.eq_ignore_ascii_case("addauth")),
        Err(_) => line.to_ascii_lowercase().contains("addauth"),
    }
}

/// The history file: `ZEBU_CLI_HISTORY`, or a file in the home directory. `None` without either.
fn history_file() -> Option<PathBuf> {
    if let Some(file) = std::env::var_os("ZEBU_CLI_HISTORY") {
        return (!file.is_empty()).then(|| file.into());
    }
    std::env::var_os(user::HOME_VARIABLE).map(|home| PathBuf::from(home).join(".zebu_cli_history"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_stay_out_of_the_history() {
        for (line, secret) in [
            ("addauth digest bob:pw", true),
            ("  \"addauth\" digest bob:pw", true),
            ("addauth digest \"bob:pw", true),
            ("get /addauths", false),
            ("create /a \"b c\"", false),
        ] {
            assert_eq!(is_secret(line), secret, "{line}");
        }
    }
}
