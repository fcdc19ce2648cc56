//! Starts a server from its disk.

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::disk::Media;
use crate::sim::net::Net;
use crate::sim::process::apache_election::ApacheElection;
use crate::sim::rule::Rule;
use crate::sim::servers::verdict::Beginning;
use crate::sim::servers::{ServerDriver, Servers};
use crate::sim::trace::TraceEvent;
use crate::sim::view::{Place, ReadView};
use alloc::format;
use alloc::string::String;
use zebu_protocol::config::Config;
use zebu_protocol::effect::Effects;
use zebu_protocol::server::{Recovered, Server, Unshared};
use zebu_protocol::zab::resume::Resumption;

impl Servers {
    /// Starts a server from its disk.
    pub fn start(&mut self, cx: &mut Context, net: &mut Net, clients: &mut Clients, index: usize) {
        self.start_or_resume(cx, net, clients, index, None);
    }

    /// Starts a server. With a `resumption`, it doesn't look for a leader first, but continues in the role that it had
    /// in the real ensemble from which the world starts (see `origin`).
    pub fn start_or_resume(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        index: usize,
        resumption: Option<&Resumption>,
    ) {
        self.driver(cx, net, clients, index).start_or_resume(resumption);
    }
}

impl ServerDriver<'_> {
    /// Starts the server from its disk.
    pub fn start(&mut self) {
        self.start_or_resume(None);
    }

    fn start_or_resume(&mut self, resumption: Option<&Resumption>) {
        let server = self.id();
        let config = self.processes.config_of(&self.cx.options, self.index);
        let recovered = match self.recover(&config) {
            Ok(Some(recovered)) => recovered,
            Ok(None) => {
                self.cx.record(|| TraceEvent::Halted { server, why: "its files lack data".into() });
                self.process_mut().halted = true;
                return;
            }
            Err(why) => {
                self.cx.violate(Rule::CommittedStays, format!("server {server} can't start from its disk: {why}"));
                return;
            }
        };

        self.begin_run(&recovered);
        if resumption.is_none() {
            self.cx.record(|| TraceEvent::Started { server });
        }
        self.net.topology.powered_off.remove(&server);
        self.net.refuse_old(self.cx.now, Place::Server(server), &mut self.cx.queue);

        let mut fx = core::mem::take(self.fx);
        self.create_server(config, recovered, resumption, &mut fx);
        self.carry_out(&mut fx);
        *self.fx = fx;

        self.kill_if_out_of_memory();
        self.drive_all();
        self.processes[self.index].plan_measurement(self.cx);
    }

    fn begin_run(&mut self, recovered: &Recovered) {
        let process = &mut self.processes[self.index];
        process.run += 1;
        process.halted = false;
        process.read = Some(ReadView {
            snapshot: recovered.snapshot,
            last: recovered.entries.last().map_or(recovered.snapshot, |(zxid, _)| *zxid),
            replayed: recovered.entries.len(),
        });
        self.cx.checks.on_start(self.index, recovered, &process.disk.media);
    }

    /// Puts the server into its process, and adds its first effects to `fx`.
    fn create_server(
        &mut self,
        config: Config,
        recovered: Recovered,
        resumption: Option<&Resumption>,
        fx: &mut Effects,
    ) {
        let options = &self.cx.options;
        let process = &mut self.processes[self.index];
        let seed = process.rng.next_u64();
        let now = process.clock.now(self.cx.now);
        let snapshot = recovered.snapshot;
        let lineage = Some(process.disk.media.lineage.clone());

        let mut server = match resumption {
            Some(from) => Server::resume(config, seed, recovered, from, Unshared::default(), now, fx),
            None => Server::start_with_lineage(config, seed, recovered, lineage, Unshared::default(), now, fx),
        };
        if options.spec.history_from_disk {
            server.offer_disk(snapshot);
            server.offer_snapshot_streams();
        }
        if process.runs_apache {
            process.apache_election = Some(ApacheElection::start(&server, now, fx));
        } else {
            server.enable_position_reports();
        }

        process.server = Some(server);
        process.lineage_due = self.cx.now;
        // The others must not learn the id of a new disk before it is stored.
        process.store_changed_lineage(self.cx.now);
    }

    /// Recovers the state from the server's disk. `None` if the server refuses to start.
    fn recover(&mut self, config: &Config) -> Result<Option<Recovered>, String> {
        let beginning = self.judge_disk(config)?;
        let media = &self.process().disk.media;
        let Media { accepted, current, .. } = *media;

        Ok(match beginning {
            Beginning::WithData(integrity) => Some(Recovered {
                accepted,
                current,
                tree: self.cx.options.snapshot_tree(media)?,
                snapshot: media.base(),
                replayed: Default::default(),
                entries: media.entries.iter().cloned().collect(),
                integrity,
            }),
            Beginning::WithoutData(integrity) => Some(Recovered { accepted, current, integrity, ..Recovered::empty() }),
            Beginning::Refused => None,
        })
    }
}
