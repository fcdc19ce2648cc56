//! The figures, each with the sentences for all that can happen in it.

mod clients;
mod elections;
mod epochs;
mod leaders;
mod seat;
mod writes;

pub(super) use epochs::{remark, woken_leader};

use super::figure::Figure;
use zebu_core::id::ServerId;

const ONE: ServerId = ServerId(1);
const TWO: ServerId = ServerId(2);
const THREE: ServerId = ServerId(3);
const FOUR: ServerId = ServerId(4);
const FIVE: ServerId = ServerId(5);

/// In the order of the article.
pub static FIGURES: [Figure; 13] = [
    seat::ONE_SERVER,
    seat::TWO_COPIES,
    seat::MAJORITY,
    writes::COMMIT,
    writes::DISKS,
    writes::FAILURES,
    elections::ELECTION,
    epochs::EPOCHS,
    writes::PARTITION,
    elections::CATCHING_UP,
    clients::WATCH,
    clients::LOCK,
    clients::FENCING,
];
