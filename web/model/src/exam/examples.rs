//! One example for each protocol.

use super::form::{Field, Form, paxos};
use zebu_core::id::ServerId;
use zebu_core::sim::spec::Protocol;

/// Figure 7 of "In Search of an Understandable Consensus Algorithm" by Ongaro and Ousterhout. Servers 1 to 6 are (a) to
/// (f), and server 7 is the leader, which has crashed here.
const RAFT: [&[&str]; 7] = [
    &["1 1 1 4 4 5 5 6 6"],
    &["1 1 1 4"],
    &["1 1 1 4 4 5 5 6 6 6 6"],
    &["1 1 1 4 4 5 5 6 6 6 7 7"],
    &["1 1 1 4 4 4 4"],
    &["1 1 1 2 2 2 3 3 3 3 3"],
    &["1 1 1 4 4 5 5 6 6 6"],
];

/// The first leader has kept 1:3 to itself. The second has crashed with 2:2 on a majority, and 2:3 on fewer.
const ZOOKEEPER: [&[&str]; 5] = [&["1:3"], &["1:2 2:3"], &["1:2 2:2"], &["1:2 2:1"], &["1:2 2:3"]];

/// One acceptor has accepted X, and nothing is chosen yet.
const PAXOS: [&[&str]; 5] = [&["5", "A"], &["2", "B"], &["3", "3 X"], &["3"], &[]];

pub(super) fn fill(form: &mut Form) {
    let (protocol, rows, stopped): (_, &[&[&str]], _) = match form.protocol {
        Protocol::Raft { .. } => (form.protocol, &RAFT, Some(7)),
        Protocol::Paxos { .. } => (paxos(2), &PAXOS, None),
        _ => (form.protocol, &ZOOKEEPER, Some(5)),
    };
    (form.protocol, form.servers) = (protocol, rows.len() as u32);
    form.stopped = stopped.map(ServerId).into_iter().collect();

    for (server, row) in form.ids().zip(rows) {
        let keys: Vec<(ServerId, Field)> = form.fields(server).into_iter().map(|field| (server, field)).collect();
        form.typed.extend(keys.into_iter().zip(row.iter().map(|text| (*text).to_owned())));
    }
}
