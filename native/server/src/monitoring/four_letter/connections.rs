//! `cons` and `crst`.

use super::push::push;
use crate::context::ServerContext;
use crate::monitoring::introspection::connections::ConnectionDetails;
use zebu_protocol::id::ClientConnId;

/// All connections with full details.
pub fn cons(context: &ServerContext, asking: ClientConnId) -> String {
    let mut out = String::new();
    for connection in context.connections(Some(asking)) {
        full(&mut out, &connection);
    }
    out + "\n"
}

/// Resets the statistics of all connections.
pub fn reset(context: &ServerContext) -> String {
    context.reset_connections();
    "Connection stats reset.\n".into()
}

/// ` /ip:port[ops](queued=n,recved=n,sent=n)`
pub fn brief(out: &mut String, conn: &ConnectionDetails) {
    push(
        out,
        format_args!(
            " /{}[{:x}](queued={},recved={},sent={})",
            conn.remote, conn.interest, conn.queued, conn.stats.received, conn.stats.sent
        ),
    );
}

/// The brief form, followed by the session's details if there is a session.
fn full(out: &mut String, conn: &ConnectionDetails) {
    brief(out, conn);
    if let Some(session) = conn.session {
        // Removes the closing parenthesis of the brief form.
        out.pop();
        push(
            out,
            format_args!(
                ",sid={session},lop={},est={},to={},",
                conn.stats.last_op, conn.established, conn.stats.timeout
            ),
        );
        if conn.stats.last_cxid >= 0 {
            push(out, format_args!("lcxid=0x{:x},", conn.stats.last_cxid));
        }
        push(
            out,
            format_args!(
                "lzxid=0x{:x},lresp={},llat={},minlat={},avglat={},maxlat={})",
                conn.stats.last_zxid,
                conn.stats.last_response,
                conn.stats.last_latency,
                conn.stats.min_latency,
                conn.stats.avg_latency,
                conn.stats.max_latency,
            ),
        );
    }
    out.push('\n');
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::conn_stats::ConnStatsSnapshot;
    use std::net::SocketAddr;
    use zebu_protocol::id::SessionId;

    #[test]
    fn the_format_is_apaches() {
        let stats = ConnStatsSnapshot {
            received: 6,
            sent: 6,
            timeout: 20000,
            last_op: "ADDW",
            last_cxid: 5,
            last_zxid: 0x4f4,
            last_response: 5_354_858,
            last_latency: 0,
            min_latency: 0,
            avg_latency: 0,
            max_latency: 1,
        };
        let connection = ConnectionDetails {
            secure: false,
            remote: SocketAddr::from(([127, 0, 0, 1], 50684)),
            interest: 1,
            queued: 0,
            session: Some(SessionId(0x0100_003c_c7b3_00c0)),
            established: 1_795_416_297_680,
            stats,
            expires: 0,
        };
        let text = |connection: ConnectionDetails| {
            let mut out = String::new();
            full(&mut out, &connection);
            out
        };
        assert_eq!(
            text(connection),
            " /127.0.0.1:50684[1](queued=0,recved=6,sent=6,sid=0x100003cc7b300c0,lop=ADDW,est=1795416297680,to=20000,\
             lcxid=0x5,lzxid=0x4f4,lresp=5354858,llat=0,minlat=0,avglat=0,maxlat=1)\n"
        );
        let reset = ConnStatsSnapshot { received: 0, sent: 0, last_op: "NA", last_cxid: -1, last_zxid: -1, ..stats };
        let reset = ConnStatsSnapshot { last_response: 0, max_latency: 0, ..reset };
        assert_eq!(
            text(ConnectionDetails { stats: reset, ..connection }),
            " /127.0.0.1:50684[1](queued=0,recved=0,sent=0,sid=0x100003cc7b300c0,lop=NA,est=1795416297680,to=20000,\
             lzxid=0xffffffffffffffff,lresp=0,llat=0,minlat=0,avglat=0,maxlat=0)\n"
        );
        let asking = ConnectionDetails {
            interest: 0,
            session: None,
            stats: ConnStatsSnapshot { received: 1, ..reset },
            ..connection
        };
        assert_eq!(text(asking), " /127.0.0.1:50684[0](queued=0,recved=1,sent=0)\n");
    }
}
