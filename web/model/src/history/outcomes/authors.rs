//! Finds the client that waits for a write. Messages alone don't tell: a server holds a request back while an earlier
//! one of the same client waits, and a client may leave while its request is on its way.

use zebu_core::client::command_line;
use zebu_core::id::ServerId;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::{ClientView, WorldView};
use zebu_core::stream::message::Transaction;
use zebu_core::wire::client::Request;

/// The client that has sent this server a request that `fits`, and has no answer yet.
pub(super) fn at_server(view: &WorldView, server: ServerId, fits: impl Fn(&Request) -> bool) -> Option<ClientId> {
    // A client that has just been stopped has no server, but its request may still be there.
    let near = view.clients.iter().filter(|client| client.server.is_none_or(|own| own == server));
    let candidates = near.filter(|client| pending(client).any(&fits));
    candidates.max_by_key(|client| client.server.is_some()).map(|client| client.id)
}

/// Whether a client still waits for the answer to a transaction.
pub(super) fn awaits(view: &WorldView, client: ClientId, transaction: &Transaction) -> bool {
    let Some(client) = view.clients.iter().find(|known| known.id == client) else { return false };
    !client.ended && pending(client).any(|request| leads_to(request, transaction))
}

fn pending(client: &ClientView) -> impl Iterator<Item = &Request> {
    let entries = client.transcript.iter().filter(|entry| entry.is_pending());
    entries.filter_map(|entry| entry.request()?.parsed.as_deref())
}

/// Whether a leader can make this transaction of the request.
pub(super) fn leads_to(request: &Request, transaction: &Transaction) -> bool {
    match (request, transaction) {
        // The leader appends a number to the name of a sequential znode.
        (
            Request::Create { path, data, .. } | Request::CreateTtl { path, data, .. },
            Transaction::Write { path: created, value },
        ) => created.starts_with(path) && is_shown_as(data.as_deref(), value.as_deref()),
        (Request::SetData { path, data, .. }, Transaction::Write { path: changed, value }) => {
            path == changed && is_shown_as(data.as_deref(), value.as_deref())
        }
        (Request::Delete { path, .. }, Transaction::Delete(changed))
        | (Request::SetAcl { path, .. }, Transaction::SetAcl(changed)) => path == changed,
        (Request::Multi { .. }, Transaction::Multi(_)) => true,
        (Request::Reconfig { .. }, Transaction::Write { path, .. }) => path == "/zookeeper/config",
        _ => false,
    }
}

/// A transaction keeps only the start of long data.
fn is_shown_as(data: Option<&[u8]>, value: Option<&str>) -> bool {
    let value = value.unwrap_or_default();
    let length = value.strip_suffix('…').unwrap_or(value).chars().count();
    command_line::text(data.unwrap_or_default(), length) == value
}
