//! A ZooKeeper server as a deterministic state machine: inputs in, effects out.
//!
//! This crate has no I/O, clock, threads or randomness of its own, and is `no_std`. A *driver* supplies them. The
//! program `zebu` is one driver, and the simulator is another. This page explains how to write your own.
//!
//! | Crate | Modules | Content |
//! |---|---|---|
//! | `zebu-protocol` | [`server`], [`zab`], [`tree`], [`wire`], [`disk`] and others | The server and its formats |
//! | `zebu-client` | [`client`], [`recipe`] | A client, with locks, queues and other recipes |
//! | `zebu-sim` | [`sim`], [`scenario`], [`compare`], [`stream`] | The simulator and the teaching models |
//!
//! `zebu-core` re-exports all three. If you only need a running server for your tests, use `zebu-server`.
//!
//! # The loop
//!
//! A driver starts a [`Server`](server::Server), and then repeats three steps:
//!
//! 1. Carry out the [`Effect`](effect::Effect)s of the last step, in order.
//! 2. Wait until something happens, or until [`next_deadline`](server::Server::next_deadline).
//! 3. Report it as an [`Input`](input::Input) to [`step`](server::Server::step), with the current time.
//!
//! This driver runs an ensemble of one server until it leads. Its disk is a list.
//!
//! ```
//! use zebu_core::config::{Config, Ensemble};
//! use zebu_core::effect::{Effect, Effects, Record};
//! use zebu_core::id::{Epoch, ServerId};
//! use zebu_core::input::Input;
//! use zebu_core::server::{Recovered, Server, Unshared};
//! use zebu_core::time::{Instant, Now};
//!
//! let config = Config::new(ServerId(1), Ensemble::parse("server.1=localhost:2888:3888")?);
//! let mut now = Now { mono: Instant::ZERO, wall_ms: 0 };
//! let mut effects = Effects::new();
//! let seed = 7;
//! let mut server = Server::start(config, seed, Recovered::empty(), Unshared::default(), now, &mut effects);
//!
//! let mut disk = Vec::new();
//! while !server.status().serving {
//!     let mut written = None;
//!     for effect in effects.drain() {
//!         match effect {
//!             Effect::Store { lsn, record } => {
//!                 disk.push(record);
//!                 written = Some(lsn);
//!             }
//!             Effect::Report(event) => println!("{event}"),
//!             other => panic!("a server without peers and clients asked for {other:?}"),
//!         }
//!     }
//!
//!     let input = if let Some(upto) = written {
//!         // A real driver syncs its files here.
//!         Input::Synced { upto }
//!     } else {
//!         // A real driver sleeps here.
//!         now.mono = server.next_deadline().expect("a running server has a timer").0;
//!         Input::Tick
//!     };
//!     server.step(now, input, &mut effects);
//! }
//!
//! assert_eq!(disk, [Record::AcceptedEpoch(Epoch(1)), Record::CurrentEpoch(Epoch(1))]);
//! # Ok::<(), zebu_core::config::TextError>(())
//! ```
//!
//! The example `three_servers` adds a network and a client.
//!
//! # Effects and their answers
//!
//! No effect has to wait until an earlier one is complete. The answers are inputs of later steps.
//!
//! | Effect | What the driver does | Answer |
//! |---|---|---|
//! | `Store` | Writes a record | `Synced` or `StorageFailed` |
//! | `Compact` | Writes a snapshot in the background | `Compacted` |
//! | `Notify` | Sends a vote to an election port | `Refused`, if the host refuses the connection |
//! | `Dial` | Connects to a quorum port | `Connected` or `DialFailed` |
//! | `Send` | Sends a packet | |
//! | `SendHistory` | Sends old transactions from disk | `HistorySent` or `HistoryFailed` |
//! | `Drop` | Sends what is queued, and closes the connection | |
//! | `ToClient` | Passes a message to a client connection | |
//! | `Serving` | Admits clients (`Some`), or closes their connections (`None`) | |
//! | `Report` | Logs the event, or ignores it | |
//! | `Halt` | Stops the server | |
//!
//! `SendHistory` only occurs if you call [`offer_disk`](server::Server::offer_disk).
//!
//! # Storage
//!
//! Each `Store` has a [`Record`](effect::Record) and a number, its [`Lsn`](id::Lsn). The numbers begin at 1 after each
//! start. A driver that breaks one of these rules can lose committed writes:
//!
//! * **Keep the order**, also across files. After a crash, no record may be on the disk without all those before it.
//!   So sync the log before you write an epoch file.
//! * **Report `Synced { upto }` only when all records up to there survive a power cut.** One sync may cover many
//!   records. Report records that need no sync too, since the server may wait for them.
//! * **Never repeat a failed write or sync.** The system may have discarded the data. Report `StorageFailed`.
//!
//! Keep calling `step` while the disk works. The server itself holds back each message that depends on a record.
//! [`disk`] has ZooKeeper's file formats, but you may use your own.
//!
//! # Timers
//!
//! Each step can change the next deadline, so ask again before you wait. Report `Tick` when it has passed, even if
//! other inputs are waiting. Additional ticks are harmless. Report every other input exactly once.
//!
//! [`Now`](time::Now) has two clocks. `mono` is for deadlines and must never go back. `wall_ms` is for znodes' times.
//!
//! # Recovery
//!
//! After a restart, pass what is on the disk as [`Recovered`](server::Recovered): both epochs, the tree from the newest
//! valid snapshot, and the transactions after it. Sync the log first, since the server takes all of it as durable.
//!
//! Tell the truth about damage, with [`DiskIntegrity`](disk_integrity::DiskIntegrity). A server that has lost an
//! acknowledged transaction must not vote as if that had never existed. Keep a mark of the loss on the disk until the
//! server stores `Record::DiskIntact`. An interrupted write that was never reported as synced is no loss.
//!
//! ```
//! # use zebu_core::config::{Config, Ensemble};
//! # use zebu_core::effect::Effects;
//! # use zebu_core::id::{Epoch, ServerId, Zxid};
//! # use zebu_core::server::{Recovered, Server, Unshared};
//! # use zebu_core::time::{Instant, Now};
//! use zebu_core::disk_integrity::DiskIntegrity;
//!
//! # let ensemble = Ensemble::parse("server.1=a:2888:3888\nserver.2=b:2888:3888\nserver.3=c:2888:3888")?;
//! # let now = Now { mono: Instant::ZERO, wall_ms: 0 };
//! let first_vote = |integrity| {
//!     let config = Config::new(ServerId(1), ensemble.clone());
//!     let recovered = Recovered { accepted: Epoch(3), current: Epoch(3), integrity, ..Recovered::empty() };
//!     Server::start(config, 7, recovered, Unshared::default(), now, &mut Effects::new()).status().vote
//! };
//!
//! assert_eq!(first_vote(DiskIntegrity::Intact).leader, ServerId(1));
//! assert_eq!(first_vote(DiskIntegrity::lost(Zxid::ZERO)).leader, ServerId::NONE);
//! # Ok::<(), zebu_core::config::TextError>(())
//! ```
//!
//! With reconfiguration, the last `Record::Membership` gives the members in the [`Config`](config::Config). With
//! [`start_with_lineage`](server::Server::start_with_lineage), the server also recognises other ensembles' data and
//! restores. It then takes members that differ from those in its data for an operator's, so the record must be stored.
//!
//! # Connections between servers
//!
//! **Election connections** belong to the driver, which opens them as needed. A [notification](wire::notification) may
//! be lost, and a newer one replaces one that is still waiting. Report `ElectionConnected` before anything that
//! arrives on a new connection. A server that has lost data needs this to recognise old votes.
//!
//! **Quorum connections** carry [packets](wire::peer) between a leader and a learner. Give each one a new
//! [`ConnId`](id::ConnId). Report `Accepted` or `Connected`, then each `Packet` in order, then `Closed`. If you can't
//! deliver a packet, close the connection. Don't reconnect: the server decides that. During a long transfer, report
//! `Progress` about once a second.
//!
//! # Clients
//!
//! Keep a [`ClientConn`](client_conn::ClientConn) for each socket. It decodes requests, authenticates the client, and
//! keeps responses in order. Pass it the client's [frames](wire::frame::split_frame) and the server's `ToClient`
//! messages, and carry out its [effects](client_conn::ClientConnEffect).
//!
//! * **Handshakes, writes and syncs** go to the server, as `Input::Submit`.
//! * **Reads** are [answered](processor::ReadState::answer) from the [store](server::Server::store_mut), without a
//!   step. Deliver all waiting watch events first: a client must not see new data before the event for it. To read on
//!   other threads, implement [`ReadStore`](server::ReadStore).
//! * **Sessions** expire unless you report those that were heard from, with `Touched`, at least every half tick.
//! * **A closed socket** is reported as `Submission::Gone`. Its session continues.
//!
//! # What a driver may rely on
//!
//! * The same start and the same inputs at the same times give the same effects, on every platform. So a list of
//!   inputs replays a run. With the feature `checkpoint`, serde can also save a whole server.
//! * A write is only confirmed after a quorum has reported it as synced.
//! * Delays, lost connections and crashes can stop progress, but don't undo a committed write.
//! * After `Halt`, a server takes no further part in the protocol.
//!
//! # What is stable
//!
//! The items that this page names keep compiling, unless the changelog has an upgrade step. Their enums may get new
//! variants, so a `match` needs a wildcard arm. All other items can change in any release.
#![no_std]

#[doc(inline)]
pub use zebu_client::{client, recipe};
#[doc(inline)]
pub use zebu_protocol::{
    auth, client_conn, config, disk, disk_integrity, effect, error, id, input, lineage, processor, protocol_event,
    server, space, status, time, tree, wire, zab,
};
#[doc(hidden)]
pub use zebu_protocol::{collections, rng, state_hash};
#[cfg(feature = "checkpoint")]
#[doc(inline)]
pub use zebu_sim::exhaustive;
#[doc(inline)]
pub use zebu_sim::{compare, explore, scenario, shrink, sim, stream};
