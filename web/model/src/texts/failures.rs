//! Texts of timed faults.

use crate::texts::{Texts, capital};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::deployment::Location;
use zebu_core::sim::timed_fault::{Failure, FaultCommand, TimedFaultError};

/// A failure as a sentence without a full stop: `Site A is cut off`.
pub fn describe(texts: &Texts, failure: &Failure) -> String {
    let (name, numbers) = failure.name_and_numbers();
    let [one, other] =
        [0, 1].map(|index| failure.locations().get(index).map(|at| location(texts, at)).unwrap_or_default());
    let [first, second] = [0, 1].map(|index| numbers.get(index).copied().unwrap_or(0));
    let [time, second_time] = [first, second].map(|ms| texts.duration(u64::from(ms) * 1000));

    capital(&texts.fill(
        &format!("failure.{name}"),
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
        Location::Server(id) => texts.fill("failure.server", &[("id", id)]),
        Location::Site(name) => texts.fill("failure.site", &[("name", name)]),
    }
}

/// What a command does, as the name of a branch.
pub fn command(texts: &Texts, command: &FaultCommand) -> String {
    match command {
        FaultCommand::Inject(fault) => describe(texts, &fault.what),
        FaultCommand::EndFault(_) => texts.t("timed.ended"),
    }
}

/// Why a fault was refused, and what to do.
pub fn refusal(texts: &Texts, error: &TimedFaultError) -> String {
    match error {
        TimedFaultError::Unknown(unknown) => {
            texts.fill("timed.refused.unknown", &[("what", &location(texts, unknown))])
        }
        TimedFaultError::UnknownClient(client) => texts.fill("timed.refused.client", &[("id", client)]),
        TimedFaultError::NoEffect => texts.t("timed.refused.no-effect"),
        TimedFaultError::OutOfRange { field, allowed } => {
            texts.fill("timed.refused.range", &[("field", field), ("from", allowed.start()), ("to", allowed.end())])
        }
        TimedFaultError::TooMany(count) => texts.fill("timed.refused.too-many", &[("n", count)]),
        TimedFaultError::NotScheduled(_) => texts.t("timed.refused.over"),
        TimedFaultError::NoDeployment | TimedFaultError::OtherProtocol => texts.t("timed.refused.unavailable"),
    }
}
