//! Runs the command of a recipe under a supervisor, and renews its lease meanwhile.

use super::heartbeat::Heartbeat;
use super::supervisor::order::{Deadlines, Order};
use super::supervisor::{self, JobCommand, JobEnd};
use std::io::{self, Write as _};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::{JoinHandle, spawn_blocking};
use zebu_server::platform::process::shared_time;
use zebu_server::support::task;

/// Why a job is over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobOutcome {
    /// It has ended by itself, with this exit code.
    Exited(u8),
    /// It was ended on request, or because its supervisor was killed.
    Stopped,
    /// It was ended because its lease has run out.
    Unconfirmed,
    /// It was ended because the znode of its lock is gone.
    ZnodeDeleted,
}

/// A job that runs, or waits for its first lease.
pub struct Job {
    stop: UnboundedSender<Order>,
    task: JoinHandle<io::Result<JobOutcome>>,
}

impl Job {
    /// With a `heartbeat`, the job runs only while that confirms its lock.
    pub fn start(command: JobCommand, heartbeat: Option<Heartbeat>) -> Job {
        let (stop, stops) = unbounded_channel();
        Job { task: task::spawn(run(command, heartbeat, stops)), stop }
    }

    /// Ends all its processes with [`Order::Stop`] or [`Order::WindUp`], and waits for that.
    pub async fn stop(self, order: Order) -> Result<(), String> {
        // This fails if the job has ended already.
        let _ = self.stop.send(order);
        ended(&mut Some(self)).await.map(drop)
    }
}

/// Waits until all processes of the job have ended, or for ever if there is none. Can be cancelled at any time.
pub async fn ended(job: &mut Option<Job>) -> Result<JobOutcome, String> {
    let Some(running) = job else { return std::future::pending().await };
    let outcome = (&mut running.task).await;
    *job = None;
    outcome.map_err(io::Error::other).flatten().map_err(|error| format!("can't run the command: {error}"))
}

async fn run(
    command: JobCommand,
    mut heartbeat: Option<Heartbeat>,
    mut stops: UnboundedReceiver<Order>,
) -> io::Result<JobOutcome> {
    let (for_supervisor, mut orders) = io::pipe()?;
    let mut deadlines = Deadlines::NEVER;
    if let Some(heartbeat) = &mut heartbeat {
        let first = tokio::select! {
            Some(_) = stops.recv() => return Ok(JobOutcome::Stopped),
            first = heartbeat.renewal() => first?,
        };
        let Some(first) = first else { return Ok(JobOutcome::ZnodeDeleted) };
        deadlines = first;
        send(&mut orders, Order::Lease(deadlines));
    }

    let mut supervised = spawn_blocking(move || supervisor::supervise(command, for_supervisor));
    let mut loss = None;
    loop {
        // Renewals go on after an order to stop, so that the job gets all of its time to end.
        let event = tokio::select! {
            end = &mut supervised => JobEvent::Ended(end??),
            Some(order) = stops.recv() => JobEvent::Stop(order),
            Some(renewal) = async { Some(heartbeat.as_mut()?.renewal().await) } => JobEvent::Renewal(renewal?),
        };
        if shared_time()? >= deadlines.stop {
            loss.get_or_insert(JobOutcome::Unconfirmed);
        }

        match event {
            JobEvent::Ended(JobEnd::Exited(code)) => return Ok(JobOutcome::Exited(code)),
            JobEvent::Ended(JobEnd::Stopped) => return Ok(loss.unwrap_or(JobOutcome::Stopped)),
            JobEvent::Stop(order) => send(&mut orders, order),
            JobEvent::Renewal(Some(renewed)) => {
                deadlines = renewed;
                send(&mut orders, Order::Lease(deadlines));
            }
            JobEvent::Renewal(None) => {
                loss.get_or_insert(JobOutcome::ZnodeDeleted);
                send(&mut orders, Order::Stop);
            }
        }
    }
}

enum JobEvent {
    Ended(JobEnd),
    Stop(Order),
    Renewal(Option<Deadlines>),
}

fn send(orders: &mut io::PipeWriter, order: Order) {
    // This fails if the supervisor has ended, which is reported next.
    let _ = orders.write_all(format!("{order}\n").as_bytes());
}
