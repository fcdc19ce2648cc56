//! Runs the command of a recipe, and answers for all processes that it starts. Together they are the *job*.
//!
//! On Unix, the supervisor is a process of its own between `zebu recipe` and the command. It keeps the deadlines of the
//! lease, and ends the job when its pipe of orders closes. So the job also ends if `zebu recipe` is killed or paused.
//! On Windows, it is a thread.

mod command;
pub mod order;
#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

pub use command::{JobCommand, Leftovers};
#[cfg(unix)]
pub use unix::{is_called, run, supervise};
#[cfg(windows)]
pub use windows::supervise;

use crate::output::say_error;
use order::{Deadlines, Order};
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read};
use std::process::Child;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;
use zebu_client::recipe::lease::MAX_GRACE;
use zebu_server::platform::process::{self, Descendant, Descendants, Signal, shared_time};
use zebu_server::support::printable::printable;

/// How often the processes are listed if the system doesn't report their end.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// How often SIGKILL is repeated, since a process may have started another one meanwhile.
const KILL_INTERVAL: Duration = Duration::from_millis(20);

/// After this time, the user is told which process keeps a job from ending.
const NOTICE_DELAY: Duration = Duration::from_secs(1);

/// How a job has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobEnd {
    /// By itself, with this exit code of the command.
    Exited(u8),
    /// By an order, or because its lease has run out.
    Stopped,
}

enum Event {
    Order(Order),
    /// With its exit code.
    CommandEnded(u8),
    NoChildLeft,
}

/// A job while it runs.
struct Supervisor {
    events: Receiver<Event>,
    /// Keeps `events` open, so that waiting for it always takes its time.
    _sender: Sender<Event>,
    descendants: Descendants,
    deadlines: Deadlines,
    /// When the job is ended although its lease lasts.
    stop_at: Duration,
    exit_code: Option<u8>,
    has_children: bool,
}

impl Supervisor {
    /// Begins to watch a command that was just started. `report_ends` runs on a thread of its own.
    fn new(
        command: Child,
        descendants: Descendants,
        orders: impl Read + Send + 'static,
        report_ends: fn(Child, &Sender<Event>),
    ) -> io::Result<Supervisor> {
        let (sender, events) = mpsc::channel();
        let (for_orders, for_ends) = (sender.clone(), sender.clone());
        thread::Builder::new().spawn(move || read_orders(orders, &for_orders))?;
        thread::Builder::new().spawn(move || report_ends(command, &for_ends))?;
        Ok(Supervisor {
            events,
            _sender: sender,
            descendants,
            deadlines: Deadlines::NEVER,
            stop_at: Duration::MAX,
            exit_code: None,
            has_children: true,
        })
    }

    /// Returns when no process of the job is left, other than those that it may leave.
    fn run(mut self, leftovers: Leftovers) -> io::Result<JobEnd> {
        let mut notice_at = None;
        loop {
            let (now, has_ended) = (shared_time()?, self.has_ended()?);
            let stop_at = self.stop_at.min(self.deadlines.stop);
            match self.exit_code {
                Some(code) if has_ended => return Ok(JobEnd::Exited(code)),
                Some(0) if leftovers == Leftovers::Leave => return Ok(JobEnd::Exited(0)),
                Some(code @ 1..) if now >= stop_at => return self.stop().map(|()| JobEnd::Exited(code)),
                _ if now >= stop_at => return self.stop().map(|()| JobEnd::Stopped),
                Some(code) if now >= *notice_at.get_or_insert(now + NOTICE_DELAY) => {
                    self.tell_of_leftovers(match code {
                        0 => "the command has ended, but its job goes on with",
                        _ => "the command has failed, so the rest of its job is about to be ended, such as",
                    })?;
                    notice_at = Some(Duration::MAX);
                }
                Some(_) | None => {}
            }
            self.wait(stop_at.min(notice_at.unwrap_or(Duration::MAX)))?;
        }
    }

    /// Gives the job time to end by itself. It may be cleaning up, or writing the last lines of its log.
    fn wind_up(&mut self) -> io::Result<()> {
        self.stop_at = self.stop_at.min(shared_time()? + MAX_GRACE);
        Ok(())
    }

    /// Asks all processes to end, kills those that don't, and waits until they are gone.
    fn stop(&mut self) -> io::Result<()> {
        let grace_end = shared_time()? + MAX_GRACE;
        let is_asked = self.signal_all(Signal::Terminate)?;
        // A process that is paused acts on the signal only when it continues.
        self.signal_all(Signal::Resume)?;
        while is_asked && !self.has_ended()? && shared_time()? < grace_end.min(self.deadlines.kill) {
            self.wait(grace_end.min(self.deadlines.kill))?;
        }

        let mut notice_at = Some(shared_time()? + NOTICE_DELAY);
        while !self.has_ended()? {
            self.signal_all(Signal::Kill)?;
            let now = shared_time()?;
            if notice_at.take_if(|at| now >= *at).is_some() {
                self.tell_of_leftovers("the job can't be ended; it goes on with")?;
            }
            self.wait(now + if notice_at.is_some() { KILL_INTERVAL } else { POLL_INTERVAL })?;
        }
        Ok(())
    }

    /// Returns false if the system has no such signal.
    fn signal_all(&mut self, signal: Signal) -> io::Result<bool> {
        if self.has_ended()? {
            return Ok(true);
        }
        // A process may have ended meanwhile, or belong to another user. It is waited for in any case.
        let sent = self.descendants.running()?.into_iter().map(|process| process::send(process.pid, signal));
        Ok(sent.filter(|sent| sent.as_ref().is_err_and(|error| error.kind() == ErrorKind::Unsupported)).count() == 0)
    }

    fn has_ended(&mut self) -> io::Result<bool> {
        Ok(!self.has_children && (Descendants::ARE_ADOPTED || self.descendants.running()?.is_empty()))
    }

    fn tell_of_leftovers(&mut self, what: &str) -> io::Result<()> {
        if let Some(Descendant { pid, name, .. }) = self.descendants.running()?.first() {
            let notice = format!("{what} {} (pid {pid})", printable(name));
            // A full pipe must not delay the deadlines.
            thread::Builder::new().spawn(move || say_error!("{notice}"))?;
        }
        Ok(())
    }

    /// Takes the next event, if it comes before this time.
    fn wait(&mut self, until: Duration) -> io::Result<()> {
        let mut patience = until.saturating_sub(shared_time()?);
        if !Descendants::ARE_ADOPTED {
            // A process is only known later if it was seen while its parent ran.
            self.descendants.running()?;
            patience = patience.min(POLL_INTERVAL);
        }

        let Ok(event) = self.events.recv_timeout(patience) else { return Ok(()) };
        match event {
            Event::Order(Order::Lease(deadlines)) => self.deadlines = deadlines,
            Event::Order(Order::WindUp) => self.wind_up()?,
            Event::Order(Order::Stop) => self.stop_at = Duration::ZERO,
            Event::CommandEnded(code) => {
                self.exit_code = Some(code);
                if code != 0 {
                    self.wind_up()?;
                }
            }
            Event::NoChildLeft => self.has_children = false,
        }
        Ok(())
    }
}

/// The pipe closes if `zebu recipe` ends in any way. Nobody holds the lock for the job then.
fn read_orders(pipe: impl Read, events: &Sender<Event>) {
    let orders = BufReader::new(pipe).lines().map_while(|line| line.ok()?.parse().ok());
    for order in orders.chain([Order::Stop]) {
        if events.send(Event::Order(order)).is_err() {
            return;
        }
    }
}
