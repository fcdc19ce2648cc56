//! What the page asks `zebu lab` besides the steps. A question is repeated only while its answer is on the screen.

use super::branches::Branches;
use serde::de::DeserializeOwned;
use std::rc::Rc;
use zebu_live::applications::Applications;
use zebu_live::health::Health;
use zebu_live::host_table::HostTable;
use zebu_live::incidents::{Chronicle, Kind};
use zebu_live::subtrees::Subtrees;
use zebu_live::unknown::{Known, Unknown};
use zebu_live::znodes::Details;

/// The address that makes one write, and then answers about the health. It needs a POST.
pub const PROBE: &str = "live/probe";

/// After so many milliseconds, for example in a hidden tab, an answer about the health is no longer shown.
const HEALTH_HOLDS_MS: f64 = 5000.0;

/// The same while the next answer is overdue. The search for a silent server takes three seconds, and so may the examination.
const HEALTH_OVERDUE_MS: f64 = 10_000.0;

/// The rows of the table of hosts at first, and by how much each request for more multiplies them.
const FIRST_HOSTS: usize = 8;
const MORE_HOSTS: usize = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LookupTopic {
    Health,
    Tree,
    Znode,
    Applications,
    Hosts,
    /// The hosts that are being refused.
    Refusals,
    Subtrees,
    Incidents,
    /// Another part of a recording.
    Part,
}

impl LookupTopic {
    pub const ALL: [LookupTopic; 9] = [
        LookupTopic::Health,
        LookupTopic::Tree,
        LookupTopic::Znode,
        LookupTopic::Applications,
        LookupTopic::Hosts,
        LookupTopic::Refusals,
        LookupTopic::Subtrees,
        LookupTopic::Incidents,
        LookupTopic::Part,
    ];
}

/// A question that the screen needs.
#[derive(Clone, Debug, PartialEq)]
pub struct Lookup {
    pub address: String,
    /// The milliseconds after an answer until it is asked again.
    pub every_ms: f64,
}

/// `None` until the first answer.
pub type LookupAnswer<T> = Option<Known<Rc<T>>>;

#[derive(Default)]
pub struct Lookups {
    pub health: LookupAnswer<Health>,
    /// The user has asked for a probe, which has no answer yet.
    pub is_probing: bool,
    pub tree: LookupAnswer<Branches>,
    /// With the address of its question.
    pub znode: (String, LookupAnswer<Details>),
    pub applications: LookupAnswer<Applications>,
    pub hosts: LookupAnswer<HostTable>,
    /// The text in the field above that table.
    pub sought_client: String,
    /// How often the user has asked for more of its rows.
    more_hosts: u32,
    pub refusals: LookupAnswer<HostTable>,
    pub subtrees: LookupAnswer<Subtrees>,
    pub incidents: LookupAnswer<Chronicle>,
    requests: [LookupRequest; LookupTopic::ALL.len()],
}

#[derive(Default)]
struct LookupRequest {
    address: String,
    is_under_way: bool,
    /// When it was sent, and when it was last seen under way, by the browser's clock.
    sent_at: f64,
    busy_at: f64,
}

impl Lookups {
    /// Returns the address to ask now, if there is one. An answer that is no longer wanted is dropped, so that it is never
    /// shown later as if it were new.
    pub fn due(&mut self, topic: LookupTopic, wanted: Option<Lookup>, now_ms: f64) -> Option<String> {
        let request = &mut self.requests[topic as usize];
        if request.is_under_way {
            request.busy_at = now_ms;
            if topic == LookupTopic::Health && now_ms - request.sent_at > HEALTH_OVERDUE_MS {
                self.health = None;
            }
            return None;
        }

        let Some(Lookup { address, every_ms }) = wanted else {
            request.address.clear();
            self.forget(topic);
            return None;
        };
        if topic == LookupTopic::Health && now_ms - request.busy_at > HEALTH_HOLDS_MS {
            self.health = None;
        }

        let is_due = address != request.address || now_ms - request.busy_at >= every_ms;
        is_due.then(|| {
            *request = LookupRequest { address: address.clone(), is_under_way: true, sent_at: now_ms, busy_at: now_ms };
            address
        })
    }

    fn forget(&mut self, topic: LookupTopic) {
        match topic {
            LookupTopic::Health => (self.health, self.is_probing) = (None, false),
            LookupTopic::Tree => self.tree = None,
            LookupTopic::Znode => self.znode.1 = None,
            LookupTopic::Applications => self.applications = None,
            LookupTopic::Hosts => (self.hosts, self.sought_client, self.more_hosts) = (None, String::new(), 0),
            LookupTopic::Refusals => self.refusals = None,
            LookupTopic::Subtrees => self.subtrees = None,
            // The past stays true.
            LookupTopic::Incidents | LookupTopic::Part => {}
        }
    }

    /// The question for the rows of the table of hosts that the user wants to see.
    pub fn hosts_address(&self) -> String {
        let rows = FIRST_HOSTS.saturating_mul(MORE_HOSTS.saturating_pow(self.more_hosts));
        format!("live/hosts?rows={rows}&find={}", escaped(&self.sought_client))
    }

    pub fn show_more_hosts(&mut self) {
        self.more_hosts += 1;
    }

    /// Whether the last answer about incidents says that there is no leader. An election may outdate that at any moment.
    pub fn has_no_leader(&self) -> bool {
        let Some(Ok(chronicle)) = &self.incidents else { return false };
        chronicle.incidents.iter().any(|incident| incident.kind == Kind::NoLeader)
    }

    /// Stops waiting for the responses that are under way.
    pub fn abandon(&mut self) {
        self.requests = Default::default();
    }

    /// Takes a response. Returns false if nobody has asked for it.
    pub fn take(&mut self, topic: LookupTopic, response: &Result<Vec<u8>, String>) -> bool {
        let request = &mut self.requests[topic as usize];
        if !std::mem::take(&mut request.is_under_way) {
            return false;
        }

        match topic {
            LookupTopic::Health => {
                self.is_probing &= request.address != PROBE;
                self.health = Some(parse(response).map(Rc::new));
            }
            LookupTopic::Tree => self.tree = Some(parse(response).and_then(Branches::new).map(Rc::new)),
            LookupTopic::Znode => self.znode = (request.address.clone(), Some(parse(response).map(Rc::new))),
            LookupTopic::Applications => self.applications = Some(parse(response).map(Rc::new)),
            LookupTopic::Hosts => self.hosts = Some(parse(response).map(Rc::new)),
            LookupTopic::Refusals => self.refusals = Some(parse(response).map(Rc::new)),
            LookupTopic::Subtrees => self.subtrees = Some(parse(response).map(Rc::new)),
            LookupTopic::Incidents => {
                let earlier = self.incidents.take().filter(Result::is_ok);
                self.incidents = Some(parse(response).map(Rc::new).or_else(|why| earlier.unwrap_or(Err(why))));
            }
            LookupTopic::Part => {}
        }
        true
    }
}

fn parse<T: DeserializeOwned>(response: &Result<Vec<u8>, String>) -> Known<T> {
    let bytes = response.as_ref().map_err(|why| Unknown::Failed(why.clone()))?;
    from_json::<Known<T>>(bytes)?
}

/// Reads an answer, or the incidents of a file.
///
/// # Errors
/// It is damaged.
pub fn from_json<T: DeserializeOwned>(bytes: &[u8]) -> Known<T> {
    serde_json::from_str(&String::from_utf8_lossy(bytes)).map_err(|error| Unknown::Failed(error.to_string()))
}

/// A value as part of an address.
pub fn escaped(text: &str) -> String {
    let escape = |byte: u8| match byte {
        b'/' | b'-' | b'_' | b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z' => char::from(byte).to_string(),
        _ => format!("%{byte:02x}"),
    };
    text.bytes().map(escape).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::id::{Epoch, ServerId};
    use zebu_live::incidents::{Entry, Event, Incident, Writes};

    #[test]
    fn one_question_is_under_way_at_a_time_and_an_unwanted_answer_is_dropped() {
        let (mut lookups, topic) = (Lookups::default(), LookupTopic::Applications);
        let wanted = |address: &str| Some(Lookup { address: address.into(), every_ms: 1000.0 });
        assert_eq!(lookups.due(topic, wanted("a"), 0.0).as_deref(), Some("a"));
        assert_eq!(lookups.due(topic, wanted("b"), 5000.0), None);

        assert!(lookups.take(topic, &Ok(br#"{"Err":"denied"}"#.into())) && !lookups.take(topic, &Ok(Vec::new())));
        assert_eq!(lookups.applications, Some(Err(Unknown::Denied)));
        assert_eq!(lookups.due(topic, wanted("a"), 5999.0), None);

        assert_eq!((lookups.due(topic, None, 7000.0), &lookups.applications), (None, &None));
        assert_eq!(escaped("/a b&锁"), "/a%20b%26%e9%94%81");
    }

    #[test]
    fn the_last_health_is_dropped_while_the_next_is_overdue() {
        let mut lookups = Lookups { health: Some(Err(Unknown::Denied)), ..Lookups::default() };
        let is_shown = [0.0, 4000.0, 11_000.0].map(|now_ms| {
            lookups.due(LookupTopic::Health, Some(Lookup { address: "a".into(), every_ms: 1000.0 }), now_ms);
            lookups.health.is_some()
        });
        assert_eq!(is_shown, [true, true, false]);
    }

    #[test]
    fn a_missing_leader_is_known_only_until_the_answer_about_the_election() {
        let server = ServerId(1);
        let with = |kind| {
            let first = Entry { at_ms: 0, since_ms: None, server, is_sampled: false, event: Event::Started };
            let incident = Incident {
                kind,
                from_ms: 0,
                to_ms: None,
                first,
                parts: Vec::new(),
                writes: Writes::Unknown,
                least_ms: None,
                sessions: Vec::new(),
                expired: 0,
                first_expiry_ms: None,
                cause: None,
                stopped: Vec::new(),
            };
            let chronicle = Chronicle { incidents: vec![incident], ..Chronicle::default() };
            Lookups { incidents: Some(Ok(Rc::new(chronicle))), ..Lookups::default() }
        };

        assert!(!Lookups::default().has_no_leader());
        assert!(with(Kind::NoLeader).has_no_leader());
        assert!(!with(Kind::Election { leader: server, epoch: Epoch(2) }).has_no_leader());
    }
}
