//! Compares the lists of members of two servers. An ensemble has no name, so only they show whether it is the same one.

use crate::client::identity;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;

/// What the list of a server that was found says about its ensemble.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kinship {
    /// It has another member with the same id and address as a known list.
    Shared,
    /// It has no such member, and gives an id to another address.
    Contrary,
    /// It has no other member that can be compared, as when the hosts are hidden.
    Unclear,
}

impl Kinship {
    /// Compares the list that `server` tells with the known ones.
    pub fn of<'a>(server: ServerId, told: &Ensemble, known: impl Iterator<Item = &'a Ensemble>) -> Kinship {
        let mut kinship = Kinship::Unclear;
        for (id, ours) in known.flat_map(Ensemble::members) {
            let Some(theirs) = told.member(id) else { continue };
            if identity::host(ours).is_none() || identity::host(theirs).is_none() {
                continue;
            }

            if !ours.address.eq_ignore_ascii_case(&theirs.address) {
                kinship = Kinship::Contrary;
            } else if id != server {
                // Its own line proves nothing: a machine may get the same id in its next ensemble.
                return Kinship::Shared;
            }
        }
        kinship
    }
}
