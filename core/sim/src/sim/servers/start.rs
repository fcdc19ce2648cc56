//! Starts a server from its disk.

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::net::Net;
use crate::sim::rule::Rule;
use crate::sim::servers::Servers;
use crate::sim::typed::trace::TraceEvent;
use crate::sim::view::{Place, ReadView};
use alloc::format;
use alloc::string::String;
use zebu_protocol::disk_integrity::DiskIntegrity;
use zebu_protocol::server::{Recovered, Server, Unshared};
use zebu_protocol::zab::resume::Resumption;

impl Servers {
    /// Starts a server from its disk.
    pub fn start(&mut self, cx: &mut Context, net: &mut Net, clients: &mut Clients, index: usize) {
        self.start_or_resume(cx, net, clients, index, None);
    }

    /// With a `resumption`, the server continues in the role that a real one had.
    pub fn start_or_resume(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        index: usize,
        resumption: Option<&Resumption>,
    ) {
        let config = self.processes.config_of(&cx.options, index);
        let recovered = match self.read_damaged_disk(cx, index).and_then(|integrity| self.recover(cx, index, integrity))
        {
            Ok(recovered) => recovered,
            Err(why) => {
                let server = self.processes[index].id;
                cx.checks.violate(Rule::CommittedStays, format!("server {server} can't start from its disk: {why}"));
                cx.report_violations();
                return;
            }
        };
        let process = &mut self.processes[index];
        let server = process.id;
        process.run += 1;
        process.halted = false;
        let seed = process.rng.next_u64();
        let now = process.clock.now(cx.now);
        cx.checks.on_start(index, &recovered, &process.disk.media);
        process.read = Some(ReadView {
            snapshot: recovered.snapshot,
            last: recovered.entries.last().map_or(recovered.snapshot, |(zxid, _)| *zxid),
            replayed: recovered.entries.len(),
        });
        if resumption.is_none() {
            cx.record(|| TraceEvent::Started { server });
        }
        net.topology.powered_off.remove(&server);
        net.refuse_old(cx.now, Place::Server(server), &mut cx.queue);
        let mut fx = core::mem::take(&mut self.fx);
        let snapshot = recovered.snapshot;
        let process = &self.processes[index];
        let lineage = cx.options.has_lineages().then(|| process.disk.media.lineage.clone());
        let edition = process.edition.unwrap_or(cx.options.edition);
        let mut started = match resumption {
            Some(from) => Server::resume(config, seed, recovered, from, Unshared::default(), now, &mut fx),
            None => Server::load(config, seed, recovered, Unshared::default(), now, edition)
                .begin(lineage, seed, now, &mut fx),
        };
        if cx.options.spec.history_from_disk {
            started.offer_disk(snapshot);
            started.offer_snapshot_streams();
        }
        self.processes[index].server = Some(started);
        self.processes[index].lineage_due = cx.options.stores_lineage_by_time().then_some(cx.now);
        if edition.records_identity() {
            // The others must not learn the id of a new disk before it is stored.
            self.processes[index].store_changed_lineage(cx.now);
        }
        self.carry_out(cx, net, clients, index, &mut fx);
        self.fx = fx;
        self.kill_if_out_of_memory(cx, net, clients, index);
        self.drive_all(cx, net, clients, index);
        self.plan_measurement(cx, index);
    }

    /// Recovers the state from a server's disk.
    fn recover(&self, cx: &Context, index: usize, damage: Option<DiskIntegrity>) -> Result<Recovered, String> {
        let media = &self.processes[index].disk.media;
        let (accepted, current) = (media.accepted, media.current);
        if let Some(integrity) = damage {
            return Ok(Recovered { accepted, current, integrity, ..Recovered::empty() });
        }
        let tree = cx.options.snapshot_tree(media)?;
        Ok(Recovered {
            accepted,
            current,
            tree,
            snapshot: media.base(),
            replayed: Default::default(),
            entries: media.entries.iter().cloned().collect(),
            integrity: DiskIntegrity::of_disk(current, media.last()),
        })
    }
}
