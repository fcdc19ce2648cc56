//! Says in the log which servers have another history than this one, and what to do.
//!
//! A server *stays out* if the ensemble has another history than the server itself: it keeps its data and serves no
//! clients. Such a server logs an error, and the servers of the ensemble log a warning about it.

use std::time::Duration;
use tracing::{error, warn};
use zebu_protocol::id::ServerId;
use zebu_protocol::protocol_event::PhaseName;
use zebu_protocol::time::Instant;
use zebu_protocol::zab::{NoLeader, Peer};

/// How long the next election may take before a server says that it stays out.
const ERROR_DELAY: Duration = Duration::from_secs(2);

/// How often a server that stays out repeats its error.
const ERROR_INTERVAL: Duration = Duration::from_secs(60);

/// How an operator makes the data of one server that of the ensemble.
pub const RESTORE_STEPS: &str = "stop all servers and save that data with `zebu backup FILE --from ZOO_CFG`. Then run \
    `zebu restore --replace FILE ZOO_CFG` on each server";

/// What an operator must know before any step that stops a server.
pub const ONLY_COPY: &str = "If files were deleted while a server ran, it may have the only copy in memory: don't stop it, \
    and see \"Removed files\" in docs/troubleshooting.md";

/// What has been logged.
#[derive(Debug, Default)]
pub struct ForeignDataLog {
    /// The servers with foreign data about which a warning was logged.
    reported: Vec<ServerId>,
    /// When the next error is due. `None` unless this server stays out.
    error_at: Option<Instant>,
    /// When the next error about a longer list of members may be logged.
    growth_error_at: Instant,
}

impl ForeignDataLog {
    /// Logs what is new. To be called whenever the server has done something.
    pub fn check(&mut self, peer: &Peer, now: Instant) {
        self.check_growth(peer, now);
        self.reported.retain(|reported| peer.foreign_servers().any(|(server, _)| server == *reported));

        // Suppose that empty servers have elected a leader, and this server has the only copy of the data. They need a
        // moment to give way to this server, so the first error waits.
        let first_error_at = now + peer.state().config.tick + ERROR_DELAY;
        if stays_out(peer, now) {
            self.error_at.get_or_insert(first_error_at);
        } else {
            self.error_at = None;
        }

        for (server, conflict) in peer.foreign_servers() {
            if self.error_at.is_some_and(|at| at <= now) {
                self.error_at = Some(now + ERROR_INTERVAL);
                error!(
                    "this server's data belongs to another ensemble than that of server {server}: {conflict}. This \
                     server keeps its data and serves no clients. {ONLY_COPY}. To join the others, stop this server, run \
                     `zebu data reset --discard ZOO_CFG` and start it. If its data is the right one, {}",
                    way_to_keep_data(peer)
                );
            } else if peer.phase() == PhaseName::Broadcast && !self.reported.contains(&server) {
                self.reported.push(server);
                warn!(
                    "ignoring server {server}, whose data is from another ensemble: {conflict}. Check which data is the \
                     right one. {ONLY_COPY}. If this ensemble's data is right, stop server {server}, run \
                     `zebu data reset --discard ZOO_CFG` there and start it. Otherwise follow the log of server {server}"
                );
            }
        }
    }

    fn check_growth(&mut self, peer: &Peer, now: Instant) {
        if now < self.growth_error_at {
            return;
        }
        let Some(server) = peer.outgrown_by() else { return };
        self.growth_error_at = now + ERROR_INTERVAL;
        error!(
            "this server lists no other voter, but server {server} has known it as one of several. So its files are an \
             old copy, and it serves no clients. To join the others, stop it, give it their server.N lines, run `zebu data \
             reset --discard ZOO_CFG` and start it. To go on alone, stop the others for good, and restart it"
        );
    }
}

/// Whether this server must stay out because the ensemble has a different history. False if no history has a quorum.
pub fn stays_out(peer: &Peer, now: Instant) -> bool {
    peer.has_foreign_data() && !matches!(peer.why_no_leader(now), Some(NoLeader::Histories { .. }))
}

fn way_to_keep_data(peer: &Peer) -> &'static str {
    if peer.can_lead_empty_servers() {
        "stop all other servers instead, run `zebu data reset --discard ZOO_CFG` there and start them"
    } else {
        RESTORE_STEPS
    }
}
