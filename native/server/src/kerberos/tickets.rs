//! Keeps a ticket for each member ready, so that no connection between servers waits for the KDC.
//!
//! One thread does all the talking to the KDC. It replaces a ticket when half of its life is over, and the old one
//! stays in use until that has succeeded. Each ticket has a cache of its own, because the library locks a credential
//! while it waits for the KDC.

use super::gssapi::{Credential, Library, MemoryCache};
use super::initiator::{self, Proof, Service};
use super::key::Key;
use super::outcome::TicketError;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant, SystemTime};
use std::{io, thread};
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::{debug, info, warn};

/// The least time between two requests for the same ticket.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// How long a connection waits for a ticket that is requested for the first time.
const FIRST_TICKET_WAIT: Duration = Duration::from_secs(1);

/// A ticket isn't used this shortly before its end. If it expired during its use, the library would ask the KDC.
const EXPIRY_MARGIN: Duration = Duration::from_secs(2);

/// A ticket for one service.
pub struct Ticket {
    library: &'static Library,
    service: Service,
    credential: Credential,
    _cache: MemoryCache,
    /// By the wall clock, which the library goes by.
    expires: SystemTime,
}

impl Ticket {
    /// Asks the KDC. Also returns the ticket's lifetime.
    fn fetch(key: &Key, principal: &str) -> Result<(Ticket, Duration), TicketError> {
        let library = key.library();
        let service = Service::Principal(principal.into());
        let cache = library.memory_cache();
        let credential = initiator::log_in(key, &cache)?;

        let lifetime = initiator::initiate(library, &credential, &service)?.lifetime;
        let ticket = Ticket { library, service, credential, _cache: cache, expires: SystemTime::now() + lifetime };
        Ok((ticket, lifetime))
    }

    fn is_valid(&self) -> bool {
        SystemTime::now() + EXPIRY_MARGIN < self.expires
    }

    /// Begins a login, and returns its first token. This reads `krb5.conf`, but doesn't ask the KDC.
    pub fn begin(&self) -> Result<(Bytes, Proof), TicketError> {
        Ok(Proof::after(initiator::initiate(self.library, &self.credential, &self.service)?))
    }
}

/// What is known about the ticket for one principal. Both parts are `None` until the KDC has answered.
#[derive(Default)]
struct TicketSlot {
    ticket: Option<Arc<Ticket>>,
    /// Why the last request has failed.
    error: Option<TicketError>,
}

impl TicketSlot {
    fn is_awaited(&self) -> bool {
        self.ticket.is_none() && self.error.is_none()
    }

    fn has_valid_ticket(&self) -> bool {
        self.ticket.as_ref().is_some_and(|ticket| ticket.is_valid())
    }
}

type Slots = BTreeMap<String, TicketSlot>;

/// For how many principals something is wrong with the ticket.
#[derive(Clone, Copy, Debug)]
pub struct TicketProblems {
    /// The last request has failed. An older ticket may still be valid.
    pub failing: usize,
    /// There is no valid ticket.
    pub missing: usize,
}

/// A message to the thread.
enum Order {
    /// The principals in the slots have changed.
    Review,
    /// Replace this ticket early.
    Renew(String),
}

/// A handle to the thread. Dropping it ends the thread.
pub struct Tickets {
    slots: watch::Sender<Slots>,
    orders: mpsc::Sender<Order>,
}

impl Tickets {
    pub fn start(key: Key) -> io::Result<Tickets> {
        let slots = watch::Sender::new(Slots::new());
        let (orders, received) = mpsc::channel();
        let renewer = Renewer { key, slots: slots.clone(), plans: BTreeMap::new() };
        thread::Builder::new().name("zebu-kerberos".into()).spawn(move || renewer.run(&received))?;
        Ok(Tickets { slots, orders })
    }

    /// Keeps tickets for exactly these principals.
    pub fn keep(&self, principals: BTreeSet<String>) {
        self.slots.send_modify(|slots| {
            slots.retain(|principal, _| principals.contains(principal));
            for principal in principals {
                slots.entry(principal).or_default();
            }
        });
        self.order(Order::Review);
    }

    /// Asks for a new ticket, because the present one may be of no use.
    pub fn renew(&self, principal: &str) {
        self.order(Order::Renew(principal.into()));
    }

    pub fn problems(&self) -> TicketProblems {
        let slots = self.slots.borrow();
        TicketProblems {
            failing: slots.values().filter(|slot| slot.error.is_some()).count(),
            missing: slots.values().filter(|slot| !slot.has_valid_ticket()).count(),
        }
    }

    fn order(&self, order: Order) {
        // The thread only ends early by a panic, which has been logged.
        let _ = self.orders.send(order);
    }

    /// The valid ticket for one of the kept principals.
    pub async fn get(&self, principal: &str) -> Result<Arc<Ticket>, TicketError> {
        let mut changes = self.slots.subscribe();
        let answered = changes.wait_for(|slots| !slots.get(principal).is_some_and(TicketSlot::is_awaited));
        let Ok(Ok(slots)) = timeout(FIRST_TICKET_WAIT, answered).await else { return Err(TicketError::Silent) };
        let slot = slots.get(principal).ok_or_else(|| TicketError::NoMember(principal.into()))?;
        if let Some(ticket) = &slot.ticket
            && ticket.is_valid()
        {
            return Ok(ticket.clone());
        }

        if let Some(error) = &slot.error {
            return Err(error.clone());
        }
        // The thread goes by another clock, and misses an expiry if the wall clock jumps.
        self.renew(principal);
        Err(TicketError::Silent)
    }
}

/// When a ticket is requested next.
struct Plan {
    due: Instant,
    earliest: Instant,
}

/// The state of the thread.
struct Renewer {
    key: Key,
    slots: watch::Sender<Slots>,
    plans: BTreeMap<String, Plan>,
}

impl Renewer {
    fn run(mut self, orders: &mpsc::Receiver<Order>) {
        loop {
            let next = self.plans.iter().map(|(principal, plan)| (plan.due, principal.clone())).min();
            let wait = next.as_ref().map_or(Duration::MAX, |(due, _)| due.saturating_duration_since(Instant::now()));
            match (orders.recv_timeout(wait), next) {
                (Ok(Order::Review), _) => self.review(),
                (Ok(Order::Renew(principal)), _) => self.hasten(&principal),
                (Err(RecvTimeoutError::Timeout), Some((_, principal))) => self.fetch(principal),
                (Err(RecvTimeoutError::Timeout), None) => {}
                (Err(RecvTimeoutError::Disconnected), _) => return,
            }
        }
    }

    fn review(&mut self) {
        let now = Instant::now();
        let slots = self.slots.borrow();
        self.plans.retain(|principal, _| slots.contains_key(principal));
        for (principal, slot) in slots.iter() {
            if slot.is_awaited() {
                self.plans.insert(principal.clone(), Plan { due: now, earliest: now });
            }
        }
    }

    fn hasten(&mut self, principal: &str) {
        if let Some(plan) = self.plans.get_mut(principal) {
            plan.due = plan.earliest;
        }
    }

    fn fetch(&mut self, principal: String) {
        let result = Ticket::fetch(&self.key, &principal);
        let now = Instant::now();
        let earliest = now + RETRY_INTERVAL;
        let last_error = self.slots.borrow().get(&principal).and_then(|slot| slot.error.clone());

        let due = match result {
            Ok((ticket, lifetime)) => {
                match last_error {
                    Some(_) => info!("got a Kerberos ticket for {principal} again"),
                    None => debug!("got a Kerberos ticket for {principal}, valid for {} s", lifetime.as_secs()),
                }
                self.update(&principal, |slot| *slot = TicketSlot { ticket: Some(Arc::new(ticket)), error: None });
                earliest.max(now + lifetime / 2)
            }
            Err(error) => {
                if last_error.as_ref() != Some(&error) {
                    warn!("{error}. Retrying; without a valid ticket, this server can't connect to {principal}");
                }
                self.update(&principal, |slot| slot.error = Some(error));
                earliest
            }
        };
        self.plans.insert(principal, Plan { due, earliest });
    }

    /// The member may have been removed while the KDC was asked.
    fn update(&self, principal: &str, change: impl FnOnce(&mut TicketSlot)) {
        self.slots.send_modify(|slots| {
            if let Some(slot) = slots.get_mut(principal) {
                change(slot);
            }
        });
    }
}
