//! Makes the lines of requests about a znode, and chooses who sends them.

use crate::islands;
use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::{ClientView, WorldView};

/// The clients that can send a request about a znode of `server`, the best choice first. The new client `free` is better
/// than one that is busy or behind a wall, whose write would not be seen in that tree.
pub fn senders(view: &WorldView, server: ServerId, free: ClientId) -> Vec<ClientId> {
    let side = islands::of(view).into_iter().find(|island| island.contains(&server)).unwrap_or_default();
    let is_ready = |client: &&ClientView| {
        client.recipe.is_none() && !client.cut && client.server.is_none_or(|own| side.contains(&own))
    };

    let awake = view.clients.iter().filter(|client| !client.ended && !client.paused);
    let ready = awake.clone().filter(is_ready).map(|client| client.id);
    let others = awake.filter(|client| !is_ready(client)).map(|client| client.id);
    ready.chain([free]).chain(others).collect()
}

pub fn child(parent: &str, name: &str) -> Result<String, Key> {
    if name.is_empty() || name.contains('/') {
        return Err(Key::ZnodesProblemName);
    }
    Ok(format!("{}/{name}", parent.trim_end_matches('/')))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::forms::request::word;
    use zebu_core::client::command_line;
    use zebu_core::wire::client::Request::SetData;

    #[test]
    fn a_typed_value_is_sent_unchanged_or_refused() {
        for value in ["", "two words", "-v", "{\"a\":1}", "<b>值</b>", " ; delete /a"] {
            let request = command_line::parse(&format!("set /a {}", word(value).unwrap()));
            assert_eq!(request, Ok(SetData { path: "/a".into(), data: Some(value.into()), version: -1 }));
        }
        assert!(word("x\" -v \"3").is_err() && child("/", "").is_err() && child("/", "a/b").is_err());
    }
}
