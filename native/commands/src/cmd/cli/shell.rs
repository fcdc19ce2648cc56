//! The shell: it runs command lines, prints their results, and has the commands that need no server.

use super::data_file::{STANDARD_STREAM, is_standard_input, is_standard_output};
use super::events::{EventPrinter, PrintOrder, Printed};
use super::failure::Failure;
use super::members::read_members_file;
use super::notices::Notices;
use super::output::{Output, Text};
use super::parse::{Parsed, UsageError, parse};
use super::print;
use super::remedy;
use super::session::Session;
use super::table::{self, CommandName};
use super::values::wrong;
use super::words::{self, Word};
use crate::client::ClientOptions;
use crate::client::route::{Route, Target, Who};
use crate::output::say_error;
use serde_json::{Value, json};
use std::io::{self, IsTerminal as _};
use std::time::{Duration, Instant};
use zebu_client::client::{ConnectString, HostPort};
use zebu_protocol::error::ZkError;

/// How often a command that waits for events looks at its session.
const SESSION_CHECK: Duration = Duration::from_millis(200);
/// How many commands `history` shows.
const HISTORY_SHOWN: usize = 11;
/// How deep `redo` may nest.
const REDO_DEPTH: usize = 1;

/// The result of a line.
#[derive(Debug)]
pub enum LineResult {
    /// Nothing was typed.
    Nothing,
    /// The command succeeded.
    Done,
    /// The command failed and its error was printed.
    Failed(Failure),
    /// A warning was printed in the terminal, and nothing was sent. [`Shell::send`] does that, if the user insists.
    Unconfirmed(Parsed),
    /// The user wants to leave.
    Quit,
}

/// How the shell was started.
#[derive(Clone, Copy, Debug)]
pub struct ShellSettings {
    pub json: bool,
    /// Whether `connect` waits for its session.
    pub waits_for_connection: bool,
    pub input: Input,
}

/// Where the commands come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Input {
    /// There is only one command. Standard input and output are then free for its data.
    Arguments,
    Script,
    Terminal,
}

impl ShellSettings {
    fn is_single(self) -> bool {
        self.input == Input::Arguments
    }

    fn notices(self) -> Notices {
        if !self.json {
            Notices::Text
        } else if self.is_single() && !io::stderr().is_terminal() {
            Notices::JsonWithoutWaits
        } else {
            Notices::Json
        }
    }

    /// Prints an error to standard error.
    pub fn fail(self, command: &str, failure: &Failure) {
        if self.json {
            say_error!("{}", json!({ "command": command, "error": failure.json() }));
        } else {
            say_error!("{failure}");
        }
    }
}

/// The kind of watch that a command has set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Watch {
    Once,
    Persistent,
}

/// The shell: a session, and how its results are printed.
pub struct Shell {
    pub session: Session,
    pub events: EventPrinter,
    /// How the shell has started. Its `who` changes if `connect` leaves the operator's login behind.
    route: Route,
    settings: ShellSettings,
    prints_watches: bool,
    last_watch: Option<Watch>,
    history: Vec<String>,
    /// The user has closed the session.
    closed: bool,
}

impl Shell {
    /// A shell whose client connects at once.
    pub fn new(route: Route, options: ClientOptions, settings: ShellSettings) -> io::Result<Shell> {
        let (session, events) = Session::start(options, settings.notices());
        let events = EventPrinter::start(events, settings.json)?;
        Ok(Shell {
            session,
            events,
            route,
            settings,
            prints_watches: true,
            last_watch: None,
            history: Vec::new(),
            closed: false,
        })
    }

    /// Prints the last events and closes the session, before the program ends.
    pub async fn finish(&self) {
        // The deletion of the session's own ephemeral znodes is no news.
        self.events.order(PrintOrder::Enable(false));
        self.events.flush().await;
        self.close().await;
    }

    /// Without a connection the session is left to expire, so that nobody has to wait.
    async fn close(&self) {
        // A command that needs no server may end while its session is being opened.
        self.session.await_opening(SESSION_CHECK).await;

        if self.session.state().is_served() {
            self.session.close().await;
        }
    }

    /// Prints an error to standard error, with its remedy.
    pub fn fail(&self, command: &str, failure: &Failure) {
        self.settings.fail(command, &remedy::add(failure.clone(), &self.session.options, &self.route));
    }

    fn failed(&self, command: &str, failure: Failure) -> LineResult {
        self.fail(command, &failure);
        LineResult::Failed(failure)
    }

    fn print(&self, command: &str, text: Text, json: Value) {
        if self.settings.json {
            let mut object = json!({ "command": command });
            if let (Value::Object(all), Value::Object(members)) = (&mut object, json) {
                all.extend(members);
            }
            print::line(object.to_string().as_bytes());
            return;
        }

        // A script goes on when its reader has gone, as after `| head`.
        match text {
            Text::Nothing => {}
            // A line break helps only readers of text, and would damage a binary file.
            Text::Lines(data) if self.settings.is_single() && is_binary(&data) => _ = print::exact(&data),
            Text::Lines(text) => _ = print::line(&text),
            Text::Exact(data) => _ = print::exact(&data),
        }
    }

    /// Runs a line of input.
    pub async fn line(&mut self, line: &str) -> LineResult {
        let result = self.split_and_run(line).await;

        // The following commands are meant for another server or chroot.
        let command = line.split_whitespace().next().and_then(table::find);
        if matches!(result, LineResult::Failed(_))
            && command.is_some_and(|command| command.name == CommandName::Connect)
        {
            self.close().await;
            self.closed = true;
        }
        result
    }

    async fn split_and_run(&mut self, line: &str) -> LineResult {
        match words::split(line) {
            Ok(words) if words.is_empty() => LineResult::Nothing,
            Ok(words) => {
                self.history.push(line.trim().into());
                self.nested(&words, 0).await
            }
            Err(open) => self.failed("", Failure::Usage(UsageError::Value(open.to_string()))),
        }
    }

    /// Runs the only command. If it sets a watch, waits for its events. Returns whether the command succeeded.
    pub async fn single(&mut self, words: &[Word]) -> Result<bool, Failure> {
        let result = self.nested(words, 0).await;
        if let Some(watch) = self.last_watch
            && !print::has_failed()
        {
            self.wait_for_events(watch).await?;
            // It has waited for a missing znode, which now exists.
            if words
                .first()
                .and_then(|word| table::find(&word.text))
                .is_some_and(|command| command.name == CommandName::Stat)
            {
                return Ok(true);
            }
        }
        Ok(matches!(result, LineResult::Done | LineResult::Quit))
    }

    async fn wait_for_events(&mut self, watch: Watch) -> Result<(), Failure> {
        let is_over = |printed: &Printed| match printed {
            Printed::Nothing => false,
            Printed::Event => watch == Watch::Once,
            Printed::ReaderGone => true,
        };

        let mut last_served = Instant::now();
        while tokio::time::timeout(SESSION_CHECK, self.events.printed.wait_for(is_over)).await.is_err() {
            let state = self.session.state();
            if state.is_served() {
                last_served = Instant::now();
            } else if !state.is_alive() {
                return Err(Failure::Refused(ZkError::SessionExpired, String::new()).with_note("the watch has ended"));
            } else if last_served.elapsed() > self.session.options.timeout {
                let reasons = self.session.client.status().connect_errors.join("; ");
                return Err(
                    Failure::Rule("no server could be reached, so the watch has ended".into()).with_note(reasons)
                );
            }
        }
        Ok(())
    }

    async fn nested(&mut self, words: &[Word], depth: usize) -> LineResult {
        let name = words.first().map_or_default(|word| word.text.clone());
        let parsed = match parse(words) {
            Ok(None) => return LineResult::Nothing,
            Ok(Some(parsed)) => parsed,
            Err(error) => return self.failed(&name, error.into()),
        };
        let name = parsed.command.text();
        self.session.begin_command();
        let result = match parsed.command.name {
            CommandName::Quit => return LineResult::Quit,
            CommandName::Redo => match self.to_redo(&parsed, depth) {
                Ok(line) => {
                    if let Some(last) = self.history.last_mut() {
                        last.clone_from(&line);
                    }
                    let words = words::split(&line).unwrap_or_default();
                    return Box::pin(self.nested(&words, depth + 1)).await;
                }
                Err(failure) => Err(failure),
            },
            CommandName::Close => self.run_close().await,
            CommandName::Connect => self.connect(&parsed).await,
            CommandName::Help => help(&parsed),
            CommandName::History => Ok(self.show_history()),
            CommandName::PrintWatches => self.print_watches(&parsed),
            CommandName::Version => {
                let version = env!("CARGO_PKG_VERSION");
                Ok(Output::new(format!("zebu CLI version: {version}"), json!({ "version": version })))
            }
            _ if self.closed || self.session.is_known_to_be_over() => Err(Failure::NotConnected),
            _ => return self.review_and_send(parsed).await,
        };
        self.conclude(name, result).await
    }

    /// Warns of mistakes. Only a user in a terminal can be asked; elsewhere the command is sent all the same.
    async fn review_and_send(&mut self, mut parsed: Parsed) -> LineResult {
        let name = parsed.command.text();
        if let Err(failure) = read_members_file(&mut parsed) {
            return self.conclude(name, Err(failure)).await;
        }
        let is_superuser = matches!(self.route.who, Who::Operator(_));
        let mistakes = match self.session.review(&parsed, is_superuser).await {
            Ok(mistakes) => mistakes,
            Err(failure) => return self.conclude(name, Err(failure)).await,
        };

        let notices = self.settings.notices();
        if notices == Notices::JsonWithoutWaits {
            // A program may read all of standard error as the error, so a command that fails gets no warning.
            let result = self.send(&parsed).await;
            if matches!(result, LineResult::Done) {
                notices.warn(name, &mistakes);
            }
            return result;
        }

        notices.warn(name, &mistakes);
        if !mistakes.is_empty() && self.settings.input == Input::Terminal {
            return LineResult::Unconfirmed(parsed);
        }
        self.send(&parsed).await
    }

    /// Runs a command that asks a server, without looking for mistakes.
    pub async fn send(&mut self, parsed: &Parsed) -> LineResult {
        let result = self.ask(parsed).await;
        self.conclude(parsed.command.text(), result).await
    }

    /// Prints the result of a command.
    async fn conclude(&self, name: &str, result: Result<Output, Failure>) -> LineResult {
        // An event comes before the result that shows its cause.
        self.events.flush().await;
        let failure = result.map_or_else(Some, |Output { text, json, failure }| {
            self.print(name, text, json);
            failure
        });
        failure.map_or(LineResult::Done, |failure| self.failed(name, failure))
    }

    async fn ask(&mut self, parsed: &Parsed) -> Result<Output, Failure> {
        if parsed.value("-f").is_some_and(is_standard_input) && !self.settings.is_single() {
            return Err(wrong("-f - works only for a single command, since standard input has the commands here"));
        }
        if parsed.value("-f") == Some("/dev/tty") && io::stdin().is_terminal() && !self.settings.is_single() {
            return Err(wrong("-f /dev/tty works only for a single command, since the terminal has the commands here"));
        }
        if parsed.value("-o").is_some_and(is_standard_output) && self.settings.json {
            return Err(wrong("-o - prints only the data, so it can't be combined with --json"));
        }
        if parsed.named("data") == Some(STANDARD_STREAM) && self.settings.is_single() && !self.settings.json {
            say_error!("the data is the text \"-\"; to read it from standard input, use -f -");
        }

        let result = self.session.run(parsed).await;
        self.last_watch = match (parsed.command.name, &result) {
            (CommandName::AddWatch, Ok(_)) => Some(Watch::Persistent),
            // `stat` also watches a znode that doesn't exist yet.
            (_, Ok(_)) | (CommandName::Stat, Err(Failure::Refused(ZkError::NoNode, _))) => {
                parsed.has("-w").then_some(Watch::Once)
            }
            (_, Err(_)) => None,
        };
        if self.last_watch.is_some() {
            self.events.order(PrintOrder::ReportSession);
        }
        result
    }

    fn to_redo(&self, parsed: &Parsed, depth: usize) -> Result<String, Failure> {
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

    fn print_watches(&mut self, parsed: &Parsed) -> Result<Output, Failure> {
        let word = |on: bool| if on { "on" } else { "off" };
        match parsed.arg(0) {
            None => {
                let on = self.prints_watches;
                Ok(Output::new(format!("printwatches is {}", word(on)), json!({ "printwatches": on })))
            }
            Some(text @ ("on" | "off")) => {
                self.prints_watches = text == "on";
                self.events.order(PrintOrder::Enable(self.prints_watches));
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
            options.to = addresses(text)?;
            self.route.is_default = false;
        }
        self.keep_operator_at_home(&mut options);
        self.close().await;
        let to = options.to.to_string();
        let (session, events) = Session::start(options, self.settings.notices());
        self.session = session;
        self.closed = false;
        self.events.order(PrintOrder::Follow(events));

        if self.settings.waits_for_connection {
            self.session.await_server().await?;
        } else if self.settings.input != Input::Terminal {
            // Its success may be all that the caller wants to know.
            self.session.reach_server().await?;
        }
        Ok(Output::quiet(json!({ "server": to })))
    }

    /// The user has never typed the operator's password, so it goes only to the servers of its `zoo.cfg`.
    fn keep_operator_at_home(&mut self, options: &mut ClientOptions) {
        let is_member = |host: &HostPort| self.route.servers.hosts.contains(host);
        if !matches!(self.route.who, Who::Operator(_)) || options.to.hosts.iter().all(is_member) {
            return;
        }

        options.credentials.retain(|credential| !self.route.credentials.contains(credential));
        options.sasl = None;
        self.route.who = Who::Anonymous;
        if self.settings.input == Input::Terminal && !self.settings.json {
            say_error!("The operator's login is not used any more, since it is only for {}.", self.route.servers);
        }
    }

    /// Tells the user in a terminal about a login that the command line doesn't show.
    pub fn greet(&self) {
        if let Who::Operator(file) = &self.route.who
            && !self.settings.json
        {
            say_error!("Logged in as the operator, with {}. No ACL holds this session back.", file.display());
        }
    }

    pub fn prompt(&self) -> String {
        let state = self.session.state().name();
        format!("[zk: {}({state}) {}] ", self.session.options.to, self.history.len())
    }
}

/// The argument of `connect`.
fn addresses(text: &str) -> Result<ConnectString, Failure> {
    match text.parse::<Target>() {
        Ok(Target::Addresses(servers)) => Ok(servers),
        Ok(Target::Config(_)) => {
            Err(Failure::Rule(format!("connect takes addresses; for a zoo.cfg, start another shell with -s {text}")))
        }
        Err(error) => Err(Failure::Rule(error.to_string())),
    }
}

fn is_binary(data: &[u8]) -> bool {
    str::from_utf8(data).is_err()
}

fn help(parsed: &Parsed) -> Result<Output, Failure> {
    match parsed.arg(0) {
        None => {
            let names = table::COMMANDS.iter().map(table::ShellCommand::usage).collect::<Vec<_>>();
            Ok(Output::new(table::overview(), json!({ "commands": names })))
        }
        Some(text) => {
            let command = table::find(text).ok_or_else(|| UsageError::Unknown(text.into()))?;
            Ok(Output::new(command.help(), json!({ "usage": command.usage(), "help": command.help })))
        }
    }
}
