//! One example for each protocol: the texts of the fields of each server.

/// Figure 7 of "In Search of an Understandable Consensus Algorithm" by Ongaro and Ousterhout. Servers 1 to 6 are (a) to
/// (f), and server 7 is the leader, which has crashed here.
pub(super) const RAFT: [&[&str]; 7] = [
    &["1 1 1 4 4 5 5 6 6"],
    &["1 1 1 4"],
    &["1 1 1 4 4 5 5 6 6 6 6"],
    &["1 1 1 4 4 5 5 6 6 6 7 7"],
    &["1 1 1 4 4 4 4"],
    &["1 1 1 2 2 2 3 3 3 3 3"],
    &["1 1 1 4 4 5 5 6 6 6"],
];

/// The first leader has kept 1:3 to itself. The second has crashed with 2:2 on a majority, and 2:3 on fewer.
pub(super) const ZOOKEEPER: [&[&str]; 5] = [&["1:3"], &["1:2 2:3"], &["1:2 2:2"], &["1:2 2:1"], &["1:2 2:3"]];

/// One acceptor has accepted X, and nothing is chosen yet.
pub(super) const PAXOS: [&[&str]; 5] = [&["5", "A"], &["2", "B"], &["3", "3 X"], &["3"], &[]];
