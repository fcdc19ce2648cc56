//! `zebu clients --json`. A figure that is unknown is `null`, and `lowerBounds` names those that may be too low.

use super::servers::EnsembleServers;
use super::wording;
use serde_json::{Value, json};
use zebu_live::host_table::{Count, FoundSession, HostRow, HostTable};
use zebu_live::subtrees::{Size, Subtrees};
use zebu_live::unknown::Known;

/// One object for the hosts and the tree.
pub fn hosts(table: &HostTable, subtrees: &Known<Subtrees>, servers: &EnsembleServers) -> String {
    let hosts: Vec<Value> = table.rows.iter().map(|row| host(row, servers)).collect();
    let mut unknown = gaps(table, servers);
    if let Err(why) = subtrees {
        unknown.push(json!({ "serverId": null, "part": "tree", "why": wording::unknown(why) }));
    }
    json!({ "hosts": hosts, "tree": subtrees.as_ref().ok().map(tree), "unknown": unknown }).to_string()
}

/// One object for the sought session.
pub fn session(table: &HostTable, servers: &EnsembleServers) -> String {
    let session = table.session.as_ref().map(|session| found(session, servers));
    json!({ "session": session, "unknown": gaps(table, servers) }).to_string()
}

fn host(row: &HostRow, servers: &EnsembleServers) -> Value {
    let fullest = row.fullest.map(|fullest| {
        json!({ "serverId": servers.real_id(fullest.server), "connections": fullest.connections, "limit": fullest.limit })
    });
    let refusal = row.refusal.as_ref().map(|refusal| {
        json!({
            "serverId": servers.real_id(refusal.server),
            "reason": refusal.reason,
            "routine": refusal.is_routine,
            "count": refusal.count,
            "ageMs": refusal.age_ms,
            "remedy": refusal.remedy,
        })
    });

    let object = json!({
        "host": if row.address.is_empty() { None } else { Some(&row.address) },
        "trouble": row.trouble,
        "fullest": fullest,
        "largestSessions": row.largest_sessions.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "timeoutMs": row.timeouts_ms.map(|(min, max)| json!({ "min": min, "max": max })),
        "lastRefusal": refusal,
    });
    let counts = [
        ("connections", row.connections),
        ("sessions", row.sessions),
        ("watches", row.watches),
        ("ephemerals", row.ephemerals),
        ("requestsPerSecond", row.requests),
        ("opened", row.opened),
        ("expired", row.expired),
    ];
    with_counts(object, &counts)
}

/// The id is a text, since many readers of JSON would round the number.
fn found(session: &FoundSession, servers: &EnsembleServers) -> Value {
    let object = json!({
        "id": session.id.to_string(),
        "state": session.state,
        "connected": session.is_connected,
        "address": session.connection.as_ref().map(|(address, _)| address),
        "serverId": session.connection.as_ref().and_then(|(_, server)| servers.real_id(*server)),
        "timeoutMs": session.timeout_ms,
        "ageMs": session.age_ms,
        "endedAgoMs": session.ended_ms,
        "ephemeralPaths": session.ephemeral_paths,
    });
    with_counts(object, &[("watches", session.watches), ("ephemerals", session.ephemerals)])
}

fn with_counts(mut object: Value, counts: &[(&str, Count)]) -> Value {
    let mut lower_bounds = Vec::new();
    for (name, count) in counts {
        let is_unknown = count.is_partial && count.known == 0;
        object[name] = if is_unknown { Value::Null } else { count.known.into() };
        if count.is_partial && !is_unknown {
            lower_bounds.push(*name);
        }
    }
    object["lowerBounds"] = lower_bounds.into();
    object
}

fn tree(subtrees: &Subtrees) -> Value {
    let sized = |size: Size| json!({ "znodes": size.znodes, "newZnodes": size.new_znodes, "bytes": size.bytes });
    let mut named = Vec::new();
    for subtree in subtrees.named() {
        let mut object = sized(subtree.size);
        object["path"] = subtree.path.as_str().into();
        named.push(object);
    }

    let mut tree = sized(subtrees.total);
    tree["complete"] = subtrees.is_complete.into();
    tree["protectedZnodes"] = subtrees.protected_znodes.into();
    tree["subtrees"] = named.into();
    tree
}

fn gaps(table: &HostTable, servers: &EnsembleServers) -> Vec<Value> {
    let gaps = table.gaps.iter();
    gaps.map(|gap| json!({ "serverId": servers.real_id(gap.server), "part": gap.part, "why": wording::gap(gap) }))
        .collect()
}
