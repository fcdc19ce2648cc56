use super::*;
use crate::hosts::{Host, Hosts, Reason, RefusedConnections, Session, SessionDetails, SessionState};
use crate::unknown::Unknown;
use zebu_protocol::id::{ServerId, SessionId};

const NOW_MS: i64 = 5_000_000;

fn session(id: i64, is_connected: bool) -> Session {
    Session { id: SessionId(id), timeout_ms: 6000, is_connected, watches: 0, ephemerals: 1 }
}

fn host(address: &str, sessions: Vec<Session>) -> Host {
    let connections = sessions.iter().filter(|session| session.is_connected).count() as u64;
    Host { address: address.into(), connections, sessions, ..Host::default() }
}

fn refusal(reason: Reason, age_ms: i64) -> RefusedConnections {
    let is_routine = reason == Reason::NotServing;
    RefusedConnections { reason, is_routine, count: 3, last_ms: NOW_MS - age_ms, remedy: String::new() }
}

fn testimony(hosts: Vec<Host>) -> Testimony {
    let connection_limit = Some(60);
    let hosts = Hosts { now_ms: NOW_MS, is_serving: true, connection_limit, counted_ms: 2000, hosts, session: None };
    Testimony { hosts, lacks: Vec::new() }
}

fn of(all: impl IntoIterator<Item = Testimony>) -> Testimonies {
    Testimonies((1..).map(ServerId).zip(all.into_iter().map(Ok)).collect())
}

fn addresses(table: &HostTable) -> Vec<&str> {
    table.rows.iter().map(|row| row.address.as_str()).collect()
}

#[test]
fn a_session_that_has_moved_counts_once_at_its_new_host() {
    let before = testimony(vec![host("old", vec![session(1, false)])]);
    let after = testimony(vec![host("new", vec![session(1, true)]), host("", vec![session(1, false)])]);

    for order in [[before.clone(), after.clone()], [after, before]] {
        let table = of(order).table();
        assert_eq!(addresses(&table), ["new"]);
        assert_eq!((table.total.sessions, table.total.ephemerals), (Count::exactly(1), Count::exactly(1)));
    }
}

#[test]
fn an_expiry_counts_once_and_ends_the_session_at_a_server_that_is_behind() {
    let informed = testimony(vec![Host { expired: vec![SessionId(1)], ..host("a", Vec::new()) }]);
    let behind = testimony(vec![host("a", vec![session(1, false)])]);
    let total = of([behind, informed.clone(), informed]).table().total;
    assert_eq!((total.sessions, total.expired), (Count::exactly(0), Count::exactly(1)));
}

#[test]
fn the_limit_applies_at_each_server() {
    let with = |connections| testimony(vec![Host { connections, reads: 1, ..host("a", Vec::new()) }]);
    for (counts, expected) in [([40, 47], None), ([1, 48], Some(Trouble::NearLimit)), ([1, 60], Some(Trouble::AtLimit))]
    {
        let row = of(counts.map(with)).table().rows.remove(0);
        assert_eq!((row.trouble, row.connections.known), (expected, counts[0] + counts[1]));
        assert_eq!(row.fullest, Some(Occupancy { server: ServerId(2), connections: counts[1], limit: 60 }));
        assert_eq!(row.requests, Count::exactly(1));
    }
}

#[test]
fn an_election_does_not_hide_a_recent_fault() {
    let (fault, routine) = (Reason::RequestTooLarge, Reason::NotServing);
    for (age_ms, reason, trouble) in
        [(5000, fault, Some(Trouble::Refused)), (90_000, fault, Some(Trouble::WasRefused)), (700_000, routine, None)]
    {
        let refusals = vec![refusal(fault, age_ms), refusal(routine, 1000)];
        let answer = testimony(vec![Host { refusals, ..host("a", Vec::new()) }]);
        let row = of([answer.clone(), answer]).table().rows.remove(0);
        assert_eq!((row.refusal.map(|last| (last.reason, last.count)), row.trouble), (Some((reason, 6)), trouble));
    }
}

#[test]
fn what_a_server_does_not_tell_is_not_zero() {
    let mut apache = testimony(vec![host("both", vec![session(1, true)]), host("apache", vec![session(2, true)])]);
    apache.lacks.push((Part::Watches, Unknown::Disabled("wchc".into())));
    let watching = |id| Session { watches: 7, ..session(id, true) };
    let all = of([apache, testimony(vec![host("both", vec![watching(3)]), host("zebu", vec![watching(4)])])]);

    let table = all.table();
    let mut watches: Vec<String> = table.rows.iter().map(|row| format!("{} {}", row.address, row.watches)).collect();
    watches.sort();
    assert_eq!(watches, ["apache ?", "both 7+", "zebu 7"]);
    assert_eq!(table.gaps.iter().map(|gap| gap.part).collect::<Vec<_>>(), [Part::Watches]);
}

#[test]
fn a_server_that_has_not_answered_may_have_more_of_each_host() {
    for (why, expected) in [(Unknown::Denied, "1+ 1+ ? 1+ ? ? ?"), (Unknown::NotServing, "1 1+ 0 1+ 0 ? ?")] {
        let mut all = of([testimony(vec![host("a", vec![session(1, true)])])]);
        all.0.push((ServerId(2), Err(why)));

        let table = all.table();
        for row in [&table.rows[0], &table.total] {
            assert_eq!(row.figures().map(|figure| figure.to_string()).join(" "), expected);
        }
    }
}

#[test]
fn a_server_without_a_history_may_have_lost_sessions_of_each_host() {
    let mut apache = testimony(Vec::new());
    apache.lacks.push((Part::History, Unknown::NeedsZebu));
    let total = of([apache, testimony(vec![Host { opened: 2, ..host("a", Vec::new()) }])]).table().total;
    assert_eq!([total.opened, total.expired].map(|count| count.to_string()), ["2+", "?"]);
}

#[test]
fn the_largest_sessions_of_a_host_are_named() {
    let mut sessions: Vec<Session> = (1..=9).map(|id| session(id, true)).collect();
    sessions[4].watches = 100;
    sessions[7].ephemerals = 300;
    let row = of([testimony(vec![host("a", sessions)])]).table().rows.remove(0);
    assert_eq!(row.largest_sessions, [8, 5, 1].map(SessionId));
}

#[test]
fn among_a_thousand_hosts_those_that_matter_come_first() {
    let mut hosts: Vec<Host> = (0..1000).map(|id| host(&format!("h{id}"), vec![session(id, true)])).collect();
    hosts[900].sessions[0].watches = 50_000;
    hosts[901].sessions[0].ephemerals = 5000;
    hosts[902].writes = 9000;
    for refused in &mut hosts[500..800] {
        refused.refusals.push(refusal(Reason::TooManyConnections, 1000));
    }

    let mut table = of([testimony(hosts)]).table();
    table.shorten(8);
    assert_eq!(addresses(&table), ["h500", "h501", "h502", "h503", "h900", "h901", "h902", "h504"]);
    assert_eq!((table.more, table.total.connections.known), (992, 1000));
    assert_eq!(table.outstanding(&table.rows[4]), [false, false, true, false, false, false, false]);
}

#[test]
fn the_asker_is_no_client() {
    let mut all = of([testimony(vec![Host { opened: 1, ..host("a", vec![session(1, true)]) }])]);
    all.leave_out(&[SessionId(1)]);
    assert_eq!(all.table().rows, []);
}

#[test]
fn an_id_is_read_in_each_notation() {
    let high = SessionId(0xc800_0000_0000_0001_u64.cast_signed());
    for text in ["0xc800000000000001", "0XC800000000000001", "c800000000000001", " 14411518807585587201\n"] {
        assert_eq!(session_ids(text), [high], "{text}");
    }
    assert_eq!(session_ids(&high.0.to_string()), [high]);
    assert_eq!(session_ids("100000000000001"), [SessionId(100_000_000_000_001), SessionId(0x0100_0000_0000_0001)]);
    for text in ["", "0x", "10.0.0.1", "0x1c800000000000001", "-0x1"] {
        assert_eq!(session_ids(text), [], "{text}");
    }
}

#[test]
fn a_session_has_its_latest_address_and_the_end_that_any_server_knows() {
    let telling = |state, address: Option<&str>, disconnected_ms| {
        let mut testimony = testimony(Vec::new());
        testimony.hosts.session = Some(SessionDetails {
            session: session(1, false),
            state,
            address: address.map(String::from),
            connected_ms: None,
            disconnected_ms,
            opened_ms: None,
            ended_ms: None,
            ephemeral_paths: Vec::new(),
        });
        testimony
    };
    let all = of([
        telling(SessionState::Alive, Some("[::1]:7"), Some(NOW_MS - 10)),
        telling(SessionState::Ended, Some("10.0.0.1:5"), Some(NOW_MS - 500)),
        telling(SessionState::Expired, None, None),
    ]);

    let found = all.session().unwrap();
    assert_eq!((found.state, found.host()), (SessionState::Expired, Some("::1")));
    assert_eq!(of([testimony(Vec::new())]).session(), None);
}
