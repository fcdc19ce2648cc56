//! Limits the connections of a port without keeping anybody out: on a full port, a new connection replaces an old one.
//!
//! A port has a fixed number of *places*, and each connection holds one. The HTTP ports use this for all connections,
//! and the client port for health checks above its limits.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use tokio::time::timeout;

/// How often a full port checks whether a connection has become old enough to be replaced.
const RETRY_INTERVAL: Duration = Duration::from_millis(10);

/// What a connection does. Earlier variants are replaced first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Activity {
    /// The server waits for the client to send or to read.
    Waiting,
    /// The client waits for the server.
    Answering,
    /// A permitted download, upload or stream. The oldest ones are never replaced, up to half of the places.
    Transfer,
}

/// The age below which a connection is not replaced. Without it, the connections of a burst could end each other.
#[derive(Clone, Copy, Default)]
pub struct Grace {
    pub waiting: Duration,
    pub answering: Duration,
}

/// The places of a port.
pub struct Places {
    most: usize,
    grace: Grace,
    /// The oldest comes first.
    holders: Mutex<Vec<Arc<PlaceHolder>>>,
    freed: Notify,
}

struct PlaceHolder {
    address: IpAddr,
    since: Instant,
    activity: Mutex<Activity>,
    replaced: Notify,
}

impl Places {
    pub fn new(most: usize, grace: Grace) -> Arc<Places> {
        Arc::new(Places { most, grace, holders: Mutex::default(), freed: Notify::new() })
    }

    /// A place for a new connection. If none is free, ends another connection and waits until that is closed.
    pub async fn take(self: &Arc<Self>, address: IpAddr) -> Place {
        loop {
            let freed = self.freed.notified();
            if let Some(place) = self.take_free(address) {
                return place;
            }

            match self.next_to_leave() {
                Some(holder) => {
                    holder.replaced.notify_one();
                    freed.await;
                }
                // Both outcomes are a reason to look again.
                None => _ = timeout(RETRY_INTERVAL, freed).await,
            }
        }
    }

    fn take_free(self: &Arc<Self>, address: IpAddr) -> Option<Place> {
        let mut holders = self.holders.lock();
        if holders.len() >= self.most {
            return None;
        }

        let activity = Mutex::new(Activity::Waiting);
        let holder = Arc::new(PlaceHolder { address, since: Instant::now(), activity, replaced: Notify::new() });
        holders.push(holder.clone());
        Some(Place { places: self.clone(), holder })
    }

    /// The connection to replace. It comes from the address that has the most connections, so that a flood only harms
    /// its own machine. `None` if all connections of that address are still too young.
    fn next_to_leave(&self) -> Option<Arc<PlaceHolder>> {
        let holders = self.holders.lock();
        let mut transfers = 0;
        let mut candidates = Vec::new();
        let mut counts: HashMap<IpAddr, usize> = HashMap::new();
        for holder in holders.iter() {
            let activity = *holder.activity.lock();
            if activity == Activity::Transfer && transfers < self.most / 2 {
                transfers += 1;
            } else {
                *counts.entry(holder.address).or_default() += 1;
                candidates.push((activity, holder));
            }
        }

        let highest = counts.values().max();
        candidates.retain(|(activity, holder)| {
            let grace = if *activity == Activity::Answering { self.grace.answering } else { self.grace.waiting };
            counts.get(&holder.address) == highest && holder.since.elapsed() >= grace
        });
        candidates.into_iter().min_by_key(|(activity, _)| *activity).map(|(_, holder)| holder.clone())
    }
}

/// The place of one connection. Dropping it frees the place.
pub struct Place {
    places: Arc<Places>,
    holder: Arc<PlaceHolder>,
}

impl Place {
    pub fn set(&self, activity: Activity) {
        *self.holder.activity.lock() = activity;
    }

    /// Runs `work`. `None` if a new connection needs the place before it is done.
    pub async fn hold<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            () = self.holder.replaced.notified() => None,
            done = work => Some(done),
        }
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.places.holders.lock().retain(|holder| !Arc::ptr_eq(holder, &self.holder));
        self.places.freed.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use super::Activity::{Answering, Transfer, Waiting};
    use super::*;

    /// Which of these connections is replaced. Each has the last byte of its address.
    fn replaced(grace: Grace, connections: [(u8, Activity); 4]) -> Option<usize> {
        let places = Places::new(connections.len(), grace);
        let held = connections.map(|(host, activity)| {
            let place = places.take_free([127, 0, 0, host].into()).unwrap();
            place.set(activity);
            place
        });
        let leaving = places.next_to_leave()?;
        held.iter().position(|place| Arc::ptr_eq(&place.holder, &leaving))
    }

    #[test]
    fn the_least_useful_connection_is_replaced() {
        for (connections, expected) in [
            ([(1, Waiting); 4], 0),
            ([(1, Transfer), (1, Answering), (1, Waiting), (1, Waiting)], 2),
            ([(1, Waiting), (2, Answering), (2, Answering), (3, Waiting)], 1),
            ([(1, Transfer); 4], 2),
        ] {
            assert_eq!(replaced(Grace::default(), connections), Some(expected), "{connections:?}");
        }
    }

    #[test]
    fn young_connections_are_not_replaced() {
        let grace = Grace { waiting: Duration::ZERO, answering: Duration::MAX };
        assert_eq!(replaced(grace, [(1, Waiting), (2, Answering), (2, Answering), (2, Answering)]), None);
    }
}
