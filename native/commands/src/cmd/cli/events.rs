//! Prints watch events when they arrive, whatever the shell does or waits for.

use super::print;
use super::show;
use crate::client::{Events, Incoming};
use crate::output::{for_stdout, say_error};
use std::{io, thread};
use tokio::runtime;
use tokio::sync::{mpsc, oneshot, watch};
use zebu_client::client::{ClientEvent, Ending};

/// Prints text above the prompt.
pub type AbovePrompt = Box<dyn FnMut(String) + Send>;

/// How far the printing has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Printed {
    Nothing,
    /// At least one watch has fired.
    Event,
    /// The reader of standard output has gone.
    ReaderGone,
}

/// A change of what is printed, or where.
pub enum PrintOrder {
    /// Print the events of this session from now on.
    Follow(Events),
    /// `printwatches`.
    Enable(bool),
    /// A watch was set, so it matters when the connection is lost.
    ReportSession,
    /// Print all events in the terminal.
    Use(AbovePrompt),
    /// Reply when the events that have arrived are printed.
    Flush(oneshot::Sender<()>),
}

/// The handle of the printing thread. On a thread of the runtime, a slow reader would stop the pings of the session.
pub struct EventPrinter {
    orders: mpsc::UnboundedSender<PrintOrder>,
    pub printed: watch::Receiver<Printed>,
}

impl EventPrinter {
    pub fn start(events: Events, json: bool) -> io::Result<EventPrinter> {
        let ((orders, queue), (progress, printed)) = (mpsc::unbounded_channel(), watch::channel(Printed::Nothing));
        let printer = Printer {
            events,
            json,
            is_enabled: true,
            reports_session: false,
            above_prompt: None,
            last_of_session: None,
            progress,
        };

        let runtime = runtime::Handle::current();
        thread::Builder::new().name("zebu-events".into()).spawn(move || runtime.block_on(printer.run(queue)))?;
        Ok(EventPrinter { orders, printed })
    }

    /// Takes effect after the events that have arrived.
    pub fn order(&self, order: PrintOrder) {
        // The thread runs as long as this handle exists.
        let _ = self.orders.send(order);
    }

    pub async fn flush(&self) {
        let (reply, done) = oneshot::channel();
        self.order(PrintOrder::Flush(reply));
        let _ = done.await;
    }
}

struct Printer {
    events: Events,
    json: bool,
    is_enabled: bool,
    reports_session: bool,
    above_prompt: Option<AbovePrompt>,
    /// The last event about the session. Each failed attempt to connect repeats it.
    last_of_session: Option<String>,
    progress: watch::Sender<Printed>,
}

impl Printer {
    async fn run(mut self, mut orders: mpsc::UnboundedReceiver<PrintOrder>) {
        loop {
            tokio::select! {
                biased;
                order = orders.recv() => match order {
                    Some(order) => self.obey(order),
                    None => return,
                },
                Some(incoming) = self.events.recv() => self.print(incoming),
            }
        }
    }

    fn obey(&mut self, order: PrintOrder) {
        // Only those that wait now, since a busy znode has new ones all the time.
        for _ in 0..self.events.len() {
            if let Ok(incoming) = self.events.try_recv() {
                self.print(incoming);
            }
        }

        match order {
            PrintOrder::Follow(events) => (self.events, self.reports_session) = (events, false),
            PrintOrder::Enable(on) => self.is_enabled = on,
            PrintOrder::ReportSession => self.reports_session = true,
            PrintOrder::Use(above_prompt) => self.above_prompt = Some(above_prompt),
            PrintOrder::Flush(reply) => drop(reply.send(())),
        }
    }

    fn print(&mut self, incoming: Incoming) {
        let Incoming::Event(event) = incoming else { return };
        let text = if self.json { show::event_json(&event).map(|json| json.to_string()) } else { show::event(&event) };
        let Some(text) = text.filter(|_| self.is_enabled) else { return };
        let is_of_session = !matches!(event, ClientEvent::Watch { .. });
        if is_of_session && self.last_of_session.replace(text.clone()).as_ref() == Some(&text) {
            return;
        }

        match (&mut self.above_prompt, event) {
            (Some(above_prompt), _) => above_prompt(format!("{}\n", for_stdout(&text))),
            (None, ClientEvent::Watch { .. }) => {
                let is_read = print::line(text.as_bytes());
                self.progress.send_replace(if is_read { Printed::Event } else { Printed::ReaderGone });
            }
            // Scripts don't need to know that the session begins and ends.
            (None, ClientEvent::Connected { fresh: true, .. } | ClientEvent::Over(Ending::Closed)) => {}
            (None, _) if self.reports_session => say_error!("{text}"),
            (None, _) => {}
        }
    }
}
