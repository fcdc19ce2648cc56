//! Models a znode as a register with a version: the correct response to each operation, and its effect.

use std::collections::HashMap;
use std::sync::Arc;

use porcupine_rs::Model;
use serde::Deserialize;

/// An operation with its response.
#[derive(Debug, Clone, Copy, Deserialize, PartialEq, Eq)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum Action {
    /// `sync` and a read. Version -1 means that the znode didn't exist.
    Read { version: i32, value: u64 },
    /// A write that requires the version `expect`, or any version if that is -1.
    Set { expect: i32, value: u64, outcome: WriteResult },
}

/// The result of a write.
#[derive(Debug, Clone, Copy, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum WriteResult {
    /// The write was acknowledged with this new version.
    Done(i32),
    /// The znode had another version than the expected one.
    Refused,
    /// There was no response. The write may take effect at any later time, or never.
    Unknown,
}

/// The value of each version, as far as it is known from responses.
pub type ValuesByVersion = Arc<HashMap<i32, u64>>;

/// An operation, together with the known values of the whole history. They make the search faster: it doesn't try an
/// unanswered write for a version that another write is known to have created.
#[derive(Debug, Clone)]
pub struct KnownOperation {
    pub action: Action,
    pub values: ValuesByVersion,
}

/// The state of the znode.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Register {
    version: i32,
    value: u64,
}

impl Model for Register {
    type State = Register;
    type Op = KnownOperation;
    type Metadata = ();

    fn init() -> Register {
        Register { version: 0, value: 0 }
    }

    fn step(state: &Register, step: &KnownOperation) -> (bool, Register) {
        match step.action {
            Action::Read { version, value } => (*state == Register { version, value }, *state),
            Action::Set { expect, value, outcome } => {
                let fits = expect == -1 || expect == state.version;
                let after = if fits { Register { version: state.version + 1, value } } else { *state };
                match outcome {
                    WriteResult::Done(version) => (fits && version == after.version, after),
                    WriteResult::Refused => (!fits, after),
                    WriteResult::Unknown => {
                        let taken = fits && step.values.get(&after.version).is_some_and(|known| *known != value);
                        (!taken, after)
                    }
                }
            }
        }
    }
}
