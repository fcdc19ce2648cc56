//! `srvr`, `stat` and `srst`.

use super::connections;
use super::push::push;
use crate::context::ServerContext;
use crate::monitoring::introspection::statistics::Statistics;
use crate::monitoring::introspection::version::version;
use zebu_protocol::effect::Serving;
use zebu_protocol::id::ClientConnId;

/// The server's statistics.
pub fn srvr(context: &ServerContext, serving: &Serving) -> String {
    // The caller counts, as in Apache's server. Other words don't: a checkup can take seconds, and is no client.
    let statistics = Statistics { connections: context.conns.clients() + 1, ..context.statistics(serving) };
    format!("{}{}{}", head(serving), lines(&statistics), faults(context))
}

/// The server's statistics and the connections.
pub fn stat(context: &ServerContext, serving: &Serving, asking: ClientConnId) -> String {
    let mut out = format!("{}Clients:\n", head(serving));
    for connection in context.connections(Some(asking)) {
        connections::brief(&mut out, &connection);
        out.push('\n');
    }
    out + "\n" + &lines(&context.statistics(serving)) + &faults(context)
}

/// Resets the server's statistics.
pub fn reset(context: &ServerContext) -> String {
    context.metrics.reset();
    "Server stats reset.\n".into()
}

fn head(serving: &Serving) -> String {
    let read_only = "READ-ONLY mode; serving only read-only clients\n";
    format!("Zookeeper version: {}\n{}", version(), if serving.is_read_only() { read_only } else { "" })
}

/// Extra lines that report a hung disk, or a shortage of disk or memory. They are part of `srvr`, because the default
/// whitelist allows `srvr` to health checks. A healthy server has no such lines, so it answers as Apache's does.
fn faults(context: &ServerContext) -> String {
    let disk = if context.disk.hangs() { "Disk: hung\n" } else { "" };
    format!("{disk}{}", context.standing())
}

fn lines(statistics: &Statistics) -> String {
    let mut out = format!(
        "Latency min/avg/max: {}/{}/{}\nReceived: {}\nSent: {}\nConnections: {}\nOutstanding: {}\nZxid: 0x{:x}\n\
         Mode: {}\nNode count: {}\n",
        statistics.latency.min,
        statistics.latency.average,
        statistics.latency.max,
        statistics.received,
        statistics.sent,
        statistics.connections,
        statistics.outstanding,
        statistics.zxid.0,
        statistics.mode,
        statistics.nodes,
    );
    if let Some([last, min, max]) = statistics.proposals {
        push(&mut out, format_args!("Proposal sizes last/min/max: {last}/{min}/{max}\n"));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::Latency;
    use crate::metrics::report::Number;
    use zebu_protocol::id::Zxid;

    #[test]
    fn the_format_is_apaches() {
        let leader = Statistics {
            latency: Latency { min: 0, average: Number::Real(1.0), max: 3 },
            received: 24,
            sent: 29,
            connections: 2,
            outstanding: 0,
            auth_failed: 0,
            zxid: Zxid(0x5_0000_0009),
            mode: "leader",
            nodes: 20,
            proposals: Some([36, 36, 96]),
            responses: [-1; 3],
        };
        let text = "Latency min/avg/max: 0/1.0/3\nReceived: 24\nSent: 29\nConnections: 2\nOutstanding: 0\n\
                    Zxid: 0x500000009\nMode: leader\nNode count: 20\nProposal sizes last/min/max: 36/36/96\n";
        assert_eq!(lines(&leader), text);
        let alone = Statistics { mode: "standalone", proposals: None, ..leader };
        assert!(lines(&alone).ends_with("Mode: standalone\nNode count: 20\n"));
    }
}
