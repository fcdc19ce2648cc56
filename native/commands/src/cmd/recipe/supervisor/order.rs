//! What `zebu recipe` tells the supervisor of its job, one line each.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

const WIND_UP: &str = "wind-up";

/// Times are those of [`shared_time`](zebu_server::platform::process::shared_time), so a late order grants no more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// The job may run for so long.
    Lease(Deadlines),
    /// The job has got Ctrl-C. End it if it doesn't end by itself.
    WindUp,
    /// End the job.
    Stop,
}

/// When a job gets SIGTERM, and when SIGKILL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deadlines {
    pub stop: Duration,
    pub kill: Duration,
}

impl Deadlines {
    pub const NEVER: Deadlines = Deadlines { stop: Duration::MAX, kill: Duration::MAX };
}

impl fmt::Display for Order {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Order::Lease(Deadlines { stop, kill }) => write!(f, "{} {}", stop.as_millis(), kill.as_millis()),
            Order::WindUp => f.write_str(WIND_UP),
            Order::Stop => f.write_str("stop"),
        }
    }
}

impl FromStr for Order {
    type Err = std::num::ParseIntError;

    fn from_str(line: &str) -> Result<Order, Self::Err> {
        let time = |text: &str| text.parse().map(Duration::from_millis);
        Ok(match line.split_once(' ') {
            Some((stop, kill)) => Order::Lease(Deadlines { stop: time(stop)?, kill: time(kill)? }),
            None if line == WIND_UP => Order::WindUp,
            None => Order::Stop,
        })
    }
}
