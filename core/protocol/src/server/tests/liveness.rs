//! Tests of session expiry. A session must not expire before its client was silent for the whole timeout, even if a
//! server is paused. If its client is gone, it must expire within a limit. Ticks take 2 s, sessions time out after 6 s,
//! and a silent server is dropped after 10 s.

use super::*;
use crate::config::LocalSessions;

const SECOND: Duration = Duration::from_secs(1);

/// Clients that are heard from once a second, as reported by their servers' drivers.
type Heard = Vec<(i64, SessionId)>;

impl Net {
    fn run_hearing(&mut self, seconds: u32, heard: &Heard) {
        for _ in 0..seconds {
            for (at, session) in heard {
                self.queue.push_back((ServerId(*at), Input::Touched { sessions: vec![*session] }));
            }
            self.run(SECOND);
        }
    }

    /// The sessions that were ended by a leader or by their own server.
    fn ended(&self, leader: i64, heard: &Heard) -> Vec<i64> {
        let has = |at: i64, session| {
            self.server(leader).store().0.tree.sessions().contains_key(&session)
                || self.server(at).service().local_sessions().knows(session)
        };
        heard.iter().filter(|(at, session)| !has(*at, *session)).map(|(at, _)| *at).collect()
    }

    /// Delivers everything that a server has missed, in the worst order: first the time, then messages of other
    /// servers, then its clients.
    fn wake(&mut self, id: i64) {
        let id = ServerId(id);
        let (clients, others): (Vec<_>, Vec<_>) =
            self.held.remove(&id).unwrap().into_iter().partition(|input| matches!(input, Input::Touched { .. }));
        let inputs = [Input::Tick].into_iter().chain(others).chain(clients);
        self.queue.extend(inputs.map(|input| (id, input)));
        self.drain();
    }
}

fn three_and_an_observer(local: LocalSessions) -> (Net, Heard) {
    let mut net = Net::with(3, 1, ServiceRules { local_sessions: local, ..ServiceRules::default() });
    net.run(Duration::from_secs(3));
    assert_eq!(net.leader(), 3);
    let heard = (1..=4).map(|at| (at, net.connect(at, 1, None).session)).collect();
    net.run_hearing(10, &heard);
    assert_eq!(net.ended(3, &heard), [0; 0], "without trouble");
    (net, heard)
}

#[test]
fn sessions_survive_a_paused_server() {
    for local in [LocalSessions::Off, LocalSessions::On] {
        for still in [3, 1, 4] {
            for seconds in [1, 2, 3, 5, 7, 9] {
                let (mut net, heard) = three_and_an_observer(local);
                net.hold(still);
                net.run_hearing(seconds, &heard);
                net.wake(still);
                net.run_hearing(10, &heard);
                assert_eq!(net.ended(3, &heard), [0; 0], "{still} stood still for {seconds} s, {local:?}");
                assert_eq!(net.leader(), 3);
            }
        }
    }
}

#[test]
fn clock_jumps_expire_no_session() {
    for local in [LocalSessions::Off, LocalSessions::On] {
        for jumps in [3, 1, 4] {
            let (mut net, heard) = three_and_an_observer(local);
            net.ahead.insert(ServerId(jumps), Duration::from_secs(7));
            net.run_hearing(10, &heard);
            assert_eq!(net.ended(3, &heard), [0; 0], "the clock of {jumps}, {local:?}");
        }
    }
}

/// A client is gone, alone or together with its server, and another server may be paused for a while.
#[test]
fn silent_sessions_expire_within_a_limit() {
    for (dies, still, limit) in [
        (None, None, 8),
        (Some(1), None, 9),
        (Some(4), None, 9),
        // Its death is not reported. It is just silent.
        (None, Some(1), 10 + 1 + 8),
        (None, Some(3), 9 + 8),
    ] {
        let (mut net, mut heard) = three_and_an_observer(LocalSessions::Off);
        let at = dies.unwrap_or(1);
        let (_, gone) = heard.remove(usize::try_from(at - 1).unwrap());
        if let Some(id) = dies {
            net.kill(id);
        }
        if let Some(id) = still {
            net.hold(id);
        }
        let mut took = 0;
        while net.server(2).store().0.tree.sessions().contains_key(&gone) {
            assert!(took < limit, "{dies:?} died, {still:?} stood still: {took} s");
            net.run_hearing(1, &heard);
            took += 1;
            if took == 9 && still == Some(3) {
                net.wake(3);
            }
        }
        assert!(took >= 6, "{took}");
        let others: Heard = heard.into_iter().filter(|(at, _)| Some(*at) != still && Some(*at) != dies).collect();
        assert_eq!(net.ended(2, &others), [0; 0]);
    }
}

/// A learner with a slow connection still sends messages, but doesn't answer pings. It must not keep dead clients of
/// other servers alive.
#[test]
fn a_slow_learner_keeps_no_dead_client_alive() {
    let (mut net, mut heard) = three_and_an_observer(LocalSessions::Off);
    let (_, gone) = heard.remove(0);
    net.late.insert(ServerId(4));
    let mut took = 0;
    while net.server(2).store().0.tree.sessions().contains_key(&gone) {
        assert!(took < 6 + 10 + 2, "{took} s");
        // The leader gets reports about each of these.
        let (_, session) = heard[2];
        net.submit(4, 1, Submission::Sync { session, xid: 100 + took, path: "/".into() });
        net.run_hearing(1, &heard);
        took += 1;
    }
}

/// While the leader is paused, a client moves to another server, which asks the leader about the session.
#[test]
fn a_moving_client_keeps_its_session() {
    for (from, to) in [(1, 2), (1, 4), (4, 1), (3, 1)] {
        let (mut net, mut heard) = three_and_an_observer(LocalSessions::Off);
        let (_, session) = heard.remove(usize::try_from(from - 1).unwrap());
        net.hold(3);
        net.run_hearing(5, &heard);
        let passwd = Bytes::copy_from_slice(&crate::processor::password(session));
        let (protocol, last_zxid_seen, read_only) = (0, Zxid::ZERO, Some(false));
        let request = ConnectRequest { protocol, last_zxid_seen, timeout_ms: 6000, session, passwd, read_only };
        net.submit(to, 9, Submission::Connect(request));
        net.run_hearing(3, &heard);
        net.said.clear();
        net.wake(3);
        let resumed = net.said.iter().any(|(_, conn, msg)| {
            *conn == ClientConnId(9) && matches!(msg, ToClient::Connected(response) if response.session == session)
        });
        assert!(resumed, "from {from} to {to}: {:?}", net.said);
    }
}
