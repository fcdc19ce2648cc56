//! The interactive shell: history, prompt, printing, and the commands that need no server.

use super::complete::Helper;
use super::exec::Output;
use super::failure::Failure;
use super::session::Session;
use super::show;
use super::table::{self, Name, Parsed, UsageError};
use super::words::{self, Word};
use crate::client::{Events, Incoming, Options};
use crate::output::{for_stdout, say_error};
use parking_lot::Mutex;
use rustyline::error::ReadlineError;
use rustyline::history::FileHistory;
use rustyline::{CompletionType, Config, Editor, ExternalPrinter};
use serde_json::{Value, json};
use std::io::Write as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::runtime::Runtime;
use zebu_client::client::ClientEvent;
use zebu_server::platform::user;
use zebu_server::support::task;

/// How many commands the history file keeps.
const MAX_HISTORY: usize = 1000;
/// How many commands `history` shows.
const HISTORY_SHOWN: usize = 11;
/// How deep `redo` may nest.
const REDO_DEPTH: usize = 1;

/// The result of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LineResult {
    /// Nothing was typed.
    Nothing,
    /// The command succeeded.
    Done,
    /// The command failed and its error was printed.
    Failed,
    /// The user wants to leave.
    Quit,
}

/// Prints events above the prompt.
type Printer = Box<dyn FnMut(String) + Send>;

/// The shell: a session, and how its results are printed.
pub struct Shell {
    session: Session,
    /// Events that aren't printed yet. In a terminal, a separate task prints them.
    events: Option<Events>,
    json: bool,
    prints_watches: Arc<AtomicBool>,
    printer: Option<Arc<Mutex<Printer>>>,
    history: Vec<String>,
    /// The user has closed the session.
    closed: bool,
}

impl Shell {
    /// A shell whose client connects at once.
    pub fn new(options: Options, json: bool) -> Shell {
        let (session, events) = Session::start(options);
        Shell {
            session,
            events: Some(events),
            json,
            prints_watches: Arc::new(AtomicBool::new(true)),
            printer: None,
            history: Vec::new(),
            closed: false,
        }
    }

    /// Closes the session before the program ends. Without a connection the session is left to expire, so that nobody has
    /// to wait.
    pub async fn close(&self) {
        if self.session.state().is_served() {
            self.session.close().await;
        }
    }

    /// Waits for a session. Prints the error and returns false if there is none.
    pub async fn wait_for_connection(&self) -> bool {
        self.session.reach_server().await.inspect_err(|failure| self.fail("connect", failure)).is_ok()
    }

    /// Prints an error to standard error.
    pub fn fail(&self, command: &str, failure: &Failure) {
        if self.json {
            say_error!("{}", json!({ "command": command, "error": failure.json() }));
        } else {
            say_error!("{failure}");
        }
    }

    fn print(&self, command: &str, output: Output) {
        let text = if self.json {
            let mut object = json!({ "command": command });
            if let (Value::Object(all), Value::Object(members)) = (&mut object, output.json) {
                all.extend(members);
            }
            object.to_string()
        } else if let Some(text) = output.text {
            text
        } else {
            return;
        };
        say(&text);
    }

    /// Prints the events that have arrived. An event always arrives before the response that shows its cause.
    fn print_events(&mut self) {
        let Some(events) = &mut self.events else { return };
        while let Ok(Incoming::Event(event)) = events.try_recv() {
            // Scripts don't need to know that the session begins and ends.
            if matches!(event, ClientEvent::Watch { .. }) && self.prints_watches.load(Ordering::Relaxed) {
                say(&event_text(&event, self.json).unwrap_or_default());
            }
        }
    }

    /// Runs a line of input.
    pub async fn line(&mut self, line: &str) -> LineResult {
        match words::split(line) {
            Ok(words) if words.is_empty() => LineResult::Nothing,
            Ok(words) => {
                self.history.push(line.trim().into());
                self.words(&words).await
            }
            Err(open) => {
                self.fail("", &Failure::Usage(UsageError::Value(open.to_string())));
                LineResult::Failed
            }
        }
    }

    /// Runs a command and prints its output.
    pub async fn words(&mut self, words: &[Word]) -> LineResult {
        self.nested(words, 0).await
    }

    async fn nested(&mut self, words: &[Word], depth: usize) -> LineResult {
        let name = words.first().map(|word| word.text.clone()).unwrap_or_default();
        let parsed = match table::parse(words) {
            Ok(None) => return LineResult::Nothing,
            Ok(Some(parsed)) => parsed,
            Err(error) => {
                self.fail(&name, &error.into());
                return LineResult::Failed;
            }
        };
        let name = parsed.command.text();
        let result = match parsed.command.name {
            Name::Quit => return LineResult::Quit,
            Name::Redo => match self.to_redo(&parsed, depth) {
                Ok(line) => {
                    if let Some(last) = self.history.last_mut() {
                        last.clone_from(&line);
                    }
                    let words = words::split(&line).unwrap_or_default();
                    return Box::pin(self.nested(&words, depth + 1)).await;
                }
                Err(failure) => Err(failure),
            },
            Name::Close => self.run_close().await,
            Name::Connect => self.connect(&parsed).await,
            Name::Help => help(&parsed),
            Name::History => Ok(self.show_history()),
            Name::PrintWatches => self.print_watches(&parsed),
            Name::Version => {
                let version = env!("CARGO_PKG_VERSION");
                Ok(Output::new(format!("zebu CLI version: {version}"), json!({ "version": version })))
            }
            _ if self.closed || !self.session.state().is_alive() => {
                Err(Failure::Rule("Not connected: the session has ended. Use \"connect\" to open a new one.".into()))
            }
            _ => self.session.run(&parsed).await,
        };
        self.print_events();
        match result {
            Ok(output) => {
                self.print(name, output);
                LineResult::Done
            }
            Err(failure) => {
                self.fail(name, &failure);
                LineResult::Failed
            }
        }
    }

    fn to_redo(&self, parsed: &Parsed, depth: usize) -> Result<String, Failure> {
        let wrong = |text: &str| Failure::Usage(UsageError::Value(text.into()));
        let number: usize =
            parsed.first().parse().map_err(|_| wrong("redo: expected a command number, as listed by \"history\""))?;
        // The last entry is this redo itself.
        let past = self.history.len().saturating_sub(1);
        let line =
            self.history.get(number).filter(|_| number < past).ok_or_else(|| wrong("Command index out of range"))?;
        if depth >= REDO_DEPTH || line.trim_start().starts_with("redo") {
            return Err(wrong("No redoing redos"));
        }
        Ok(line.clone())
    }

    fn show_history(&self) -> Output {
        let from = self.history.len().saturating_sub(HISTORY_SHOWN);
        let lines = self.history.iter().enumerate().skip(from);
        let text = lines.clone().map(|(number, line)| format!("{number} - {line}")).collect::<Vec<_>>().join("\n");
        let list = lines.map(|(number, line)| json!({ "number": number, "line": line })).collect::<Value>();
        Output::new(text, json!({ "history": list }))
    }

    fn print_watches(&self, parsed: &Parsed) -> Result<Output, Failure> {
        let word = |on: bool| if on { "on" } else { "off" };
        match parsed.arg(0) {
            None => {
                let on = self.prints_watches.load(Ordering::Relaxed);
                Ok(Output::new(format!("printwatches is {}", word(on)), json!({ "printwatches": on })))
            }
            Some(text @ ("on" | "off")) => {
                self.prints_watches.store(text == "on", Ordering::Relaxed);
                Ok(Output::quiet(json!({ "printwatches": text == "on" })))
            }
            Some(other) => {
                Err(Failure::Usage(UsageError::Value(format!("printwatches: expected on or off, not \"{other}\""))))
            }
        }
    }

    async fn run_close(&mut self) -> Result<Output, Failure> {
        self.session.close().await;
        self.closed = true;
        Ok(Output::quiet(json!({ "ok": true })))
    }

    async fn connect(&mut self, parsed: &Parsed) -> Result<Output, Failure> {
        let mut options = self.session.options.clone();
        if let Some(text) = parsed.arg(0) {
            options.to =
                text.parse().map_err(|error: zebu_client::client::HostError| Failure::Rule(error.to_string()))?;
        }
        self.close().await;
        self.print_events();
        self.closed = false;
        let to = options.to.to_string();
        let (session, events) = Session::start(options);
        self.session = session;
        match &self.printer {
            Some(printer) => self.follow(events, Arc::clone(printer)),
            None => self.events = Some(events),
        }
        Ok(Output::quiet(json!({ "server": to })))
    }

    /// Prints events as soon as they arrive, above the prompt.
    fn follow(&self, mut events: Events, printer: Arc<Mutex<Printer>>) {
        let (json, prints) = (self.json, Arc::clone(&self.prints_watches));
        task::spawn(async move {
            while let Some(Incoming::Event(event)) = events.recv().await {
                if let Some(text) = event_text(&event, json).filter(|_| prints.load(Ordering::Relaxed)) {
                    (printer.lock())(format!("{}\n", for_stdout(&text)));
                }
            }
        });
    }

    fn prompt(&self) -> String {
        let state = self.session.state().name();
        format!("[zk: {}({state}) {}] ", self.session.options.to, self.history.len())
    }

    /// Reads commands from the terminal until the user leaves. Returns whether the last one succeeded.
    pub fn interactive(&mut self, runtime: &Runtime) -> bool {
        let config = Config::builder().completion_type(CompletionType::List).auto_add_history(false);
        let config = config.max_history_size(MAX_HISTORY).map(|config| config.build()).unwrap_or_default();
        let mut editor: Editor<Helper, FileHistory> = match Editor::with_config(config) {
            Ok(editor) => editor,
            Err(error) => {
                self.fail("", &Failure::Rule(format!("can't use the terminal: {error}")));
                return false;
            }
        };
        let file = history_file();
        if let Some(file) = &file {
            // There is no file on the first run.
            let _ = editor.load_history(file);
        }
        if let (Ok(mut printer), Some(events)) = (editor.create_external_printer(), self.events.take()) {
            let print: Printer = Box::new(move |text| {
                // Nobody sees the events if the terminal is closed.
                let _ = printer.print(text);
            });
            let printer = Arc::new(Mutex::new(print));
            self.printer = Some(Arc::clone(&printer));
            self.follow(events, printer);
        }
        let mut good = true;
        loop {
            editor.set_helper(Some(Helper::new(self.session.client.clone(), runtime.handle().clone())));
            match editor.readline(&self.prompt()) {
                Ok(line) => {
                    if !is_secret(&line) {
                        // Only fails for histories that are written to a file at once.
                        let _ = editor.add_history_entry(&line);
                    }
                    match runtime.block_on(self.line(&line)) {
                        LineResult::Done => good = true,
                        LineResult::Failed => good = false,
                        LineResult::Nothing => {}
                        LineResult::Quit => break,
                    }
                }
                // Ctrl-C discards the line.
                Err(ReadlineError::Interrupted) => {}
                Err(ReadlineError::Eof) => break,
                Err(error) => {
                    self.fail("", &Failure::Rule(format!("can't read from the terminal: {error}")));
                    return false;
                }
            }
        }
        if let Some(file) = &file
            && let Err(error) = editor.save_history(file)
        {
            self.fail("", &Failure::Rule(format!("can't write the history file {}: {error}", file.display())));
        }
        good
    }
}

/// Whether a line may contain a password. Such lines are not kept in the history.
fn is_secret(line: &str) -> bool {
    match words::split(line) {
        Ok(words) => words.iter().any(|word| word.text.eq_ignore_ascii_case("addauth")),
        Err(_) => line.to_ascii_lowercase().contains("addauth"),
    }
}

fn event_text(event: &ClientEvent, json: bool) -> Option<String> {
    if json { show::event_json(event).map(|value| value.to_string()) } else { show::event(event) }
}

/// Writes a line to standard output. Ignores errors, since the reader may have closed the pipe (`| head`).
fn say(text: &str) {
    let mut out = std::io::stdout().lock();
    let _ = writeln!(out, "{}", for_stdout(text)).and_then(|()| out.flush());
}

fn help(parsed: &Parsed) -> Result<Output, Failure> {
    match parsed.arg(0) {
        None => {
            let names = table::COMMANDS.iter().map(table::Command::usage).collect::<Vec<_>>();
            Ok(Output::new(table::overview(), json!({ "commands": names })))
        }
        Some(text) => {
            let command = table::find(text).ok_or_else(|| UsageError::Unknown(text.into()))?;
            Ok(Output::new(command.help(), json!({ "usage": command.usage(), "help": command.help })))
        }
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
