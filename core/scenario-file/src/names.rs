//! Names that a scenario holds as plain strings, so that reading it doesn't check them.

use zebu_core::compare::AnyWorld;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::spec::Protocol;

/// The views of the lab.
pub const VIEWS: [&str; 14] = [
    "stage",
    "servers",
    "tree",
    "participants",
    "promises",
    "logs",
    "space-time",
    "one-message",
    "votes",
    "majorities",
    "timers",
    "disk",
    "zxid",
    "seat",
];

/// The fields of `world` that are only written if they aren't the default.
pub(crate) const RARE_SETTINGS: [&str; 5] =
    ["protocol", "reconfig", "settles_early", "first_vote", "history_from_disk"];

const ZOOKEEPER_MESSAGES: &str = "VOTE,FOLLOWERINFO,OBSERVERINFO,LEADERINFO,ACKEPOCH,DIFF,TRUNC,SNAP,NEWLEADER,\
    UPTODATE,PROPOSAL,ACK,COMMIT,INFORM,PING,PONG,REQUEST,REVALIDATE,SYNC,COMMITANDACTIVATE,INFORMANDACTIVATE,\
    CLAIM,QUORUMLOST,CONNECT,CONNECTED,CLOSE,EVENT,create,delete,stat,get,set,getAcl,setAcl,ls,sync,ping,check,\
    multi,addauth,setWatches,sasl,reconfig,checkWatches,removewatches,multiRead,getEphemerals,\
    getAllChildrenNumber,addWatch,whoami,close,reply";

const MODEL_MESSAGES: &str = "PREPARE,YES,NO,COMMIT,ABORT,ACK,DECISION?,UNCERTAIN,PRE-COMMIT,STATE?,\
    PRE-COMMITTED,PROMISE,REFUSED,ACCEPT,ACCEPTED,CHOSEN,HAND OVER,ALIVE,CEPOCH,NEWEPOCH,\
    ACK-E,NEWLEADER,ACK-LD,COMMIT-LD,PROPOSE,REQUEST,VOTE?,GRANTED,DENIED,APPEND,\
    APPENDED,REJECTED,COMMITTED,write,answer";

/// The kinds of messages, as a trace names them.
pub(crate) fn message_kinds(protocol: Protocol) -> Vec<&'static str> {
    if protocol.is_zookeeper() { ZOOKEEPER_MESSAGES } else { MODEL_MESSAGES }.split(',').collect()
}

/// The invariants that are checked for a protocol.
pub(crate) fn invariants(protocol: Protocol) -> Vec<String> {
    let world = AnyWorld::new(WorldSpec { protocol, ..WorldSpec::default() });
    world.view().checks.iter().map(|check| String::from(&*check.name)).collect()
}
