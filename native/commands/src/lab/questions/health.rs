//! Examines the servers as `zebu status --can-stop` does.

use super::Questions;
use crate::client::ClientOptions;
use crate::client::data_report::{BRIEFLY, DataReport};
use crate::client::examination::Examination;
use crate::client::health;
use crate::client::roster::{Presence, Roster};
use crate::lab::servers::ANSWER_TIMEOUT;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::Instant;
use zebu_live::health::{Concern, Evidence, Health, State};
use zebu_protocol::id::ServerId;

/// An answer is used again for this long, so that several pages cause one examination.
const REUSE: Duration = Duration::from_millis(500);

/// The same for the comparison of the data. Apache's servers log each of its many questions.
const REUSE_DATA: Duration = Duration::from_secs(10);

/// For so long a probe's write counts as recent, so that its result can be read.
const PROBE_COUNTS: Duration = Duration::from_secs(10);

/// The last examination. It is locked during the next one.
#[derive(Default)]
pub(super) struct Examinations(Mutex<Latest>);

#[derive(Default)]
struct Latest {
    health: Option<(Instant, Health)>,
    data: DataReport,
    /// When the data was compared, and which servers were present then.
    compared: Option<(Instant, Vec<ServerId>)>,
    /// When a probe's write has reached the disk of each server.
    probed: BTreeMap<ServerId, Instant>,
}

impl Questions {
    /// With `probes`, it makes one write first.
    pub(super) async fn health(&self, probes: bool) -> Health {
        let asked = Instant::now();
        let mut latest = self.examinations.0.lock().await;
        if let Some((ended, health)) = &latest.health
            && *ended + REUSE > asked
            && !probes
        {
            return health.clone();
        }

        let (mut roster, mut evidence) = self.examine(probes).await;
        // The roster is outdated, and would speak for a server that has just failed.
        if has_lost_server(&roster, &evidence) {
            (roster, evidence) = self.examine(false).await;
        }

        latest.count_probe(&mut evidence, probes);
        latest.compare_data(&roster).await;
        let health = health::of(&roster, &evidence, &latest.data);
        latest.health = Some((Instant::now(), health.clone()));
        health
    }

    async fn examine(&self, probes: bool) -> (Arc<Roster>, Evidence) {
        let roster = self.servers.update_roster().await;
        let probes = if probes { self.places_to_probe() } else { Vec::new() };
        let evidence = Examination { roster: &roster, limit: ANSWER_TIMEOUT, probes }.run().await;
        (roster, evidence)
    }

    fn places_to_probe(&self) -> Vec<ClientOptions> {
        let mut remotes = self.readable(None);
        remotes.sort_by_key(|remote| !remote.leads());
        remotes.iter().filter_map(|remote| remote.session_options()).collect()
    }
}

/// Whether a server of the roster has ceased to serve during the examination.
fn has_lost_server(roster: &Roster, evidence: &Evidence) -> bool {
    let serving = roster.members.iter().filter(|(_, member)| member.presence == Presence::Serves);
    let mut concerns = serving.filter_map(|(id, _)| evidence.servers.get(id)).flat_map(|server| &server.concerns);
    concerns.any(|concern| State::of(concern).is_some())
}

impl Latest {
    async fn compare_data(&mut self, roster: &Roster) {
        let present = Vec::from_iter(roster.present());
        if self.compared.as_ref().is_some_and(|(at, then)| at.elapsed() < REUSE_DATA && *then == present) {
            return;
        }
        self.data = DataReport::gather(roster, BRIEFLY).await;
        self.compared = Some((Instant::now(), present));
    }

    fn count_probe(&mut self, evidence: &mut Evidence, has_probed: bool) {
        for (id, server) in &mut evidence.servers {
            let is_idle = server.concerns == [Concern::NoRecentWrite] && !evidence.has_committed;
            if is_idle && self.probed.get(id).is_some_and(|at| at.elapsed() < PROBE_COUNTS) {
                server.concerns.clear();
            } else if !server.concerns.is_empty() {
                self.probed.remove(id);
            } else if has_probed {
                self.probed.insert(*id, Instant::now());
            }
        }
    }
}
