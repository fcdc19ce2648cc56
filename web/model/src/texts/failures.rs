//! Texts of timed faults.

use crate::texts::failure_kinds::KINDS;
use crate::texts::{Key, Texts, capital};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::deployment::Location;
use zebu_core::sim::timed_fault::{FailureSpec, FaultChange, TimedFaultError};

/// A failure as a sentence without a full stop: `Site A is cut off`.
pub fn describe(texts: &Texts, failure: &FailureSpec) -> String {
    with_names(texts, failure, &Vec::from_iter(failure.locations().iter().map(|at| location(texts, at))))
}

/// The same with other names for its locations.
pub fn with_names(texts: &Texts, failure: &FailureSpec, names: &[String]) -> String {
    let (name, numbers) = failure.name_and_numbers();
    let Some(kind) = KINDS.iter().find(|kind| kind.name == name) else { return capital(&failure.to_string()) };

    let [one, other] = [0, 1].map(|index| names.get(index).cloned().unwrap_or_default());
    let [first, second] = [0, 1].map(|index| numbers.get(index).copied().unwrap_or(0));
    let [time, second_time] = [first, second].map(|ms| texts.duration(u64::from(ms) * 1000));

    capital(&texts.fill(
        kind.sentence,
        &[
            ("one", &one),
            ("other", &other),
            ("time", &time),
            ("up", &second_time),
            ("n", &first),
            ("client", &ClientId(first)),
        ],
    ))
}

/// `server 3`, `site A`.
pub fn location(texts: &Texts, location: &Location) -> String {
    match location {
        Location::Server(id) => texts.fill(Key::FailureServer, &[("id", id)]),
        Location::Site(name) => texts.fill(Key::FailureSite, &[("name", name)]),
    }
}

/// What a command does, as the name of a branch.
pub fn command(texts: &Texts, command: &FaultChange) -> String {
    match command {
        FaultChange::Inject(fault) => describe(texts, &fault.what),
        _ => texts.t(Key::TimedEnded),
    }
}

/// Why a fault was refused, and what to do.
pub fn refusal(texts: &Texts, error: &TimedFaultError) -> String {
    match error {
        TimedFaultError::Unknown(unknown) => {
            texts.fill(Key::TimedRefusedUnknown, &[("what", &location(texts, unknown))])
        }
        TimedFaultError::UnknownClient(client) => texts.fill(Key::TimedRefusedClient, &[("id", client)]),
        TimedFaultError::NoEffect => texts.t(Key::TimedRefusedNoEffect),
        TimedFaultError::OutOfRange { field, allowed } => {
            texts.fill(Key::TimedRefusedRange, &[("field", field), ("from", allowed.start()), ("to", allowed.end())])
        }
        TimedFaultError::TooMany(count) => texts.fill(Key::TimedRefusedTooMany, &[("n", count)]),
        TimedFaultError::NotScheduled(_) => texts.t(Key::TimedRefusedOver),
        TimedFaultError::NoDeployment | TimedFaultError::OtherProtocol => texts.t(Key::TimedRefusedUnavailable),
    }
}
