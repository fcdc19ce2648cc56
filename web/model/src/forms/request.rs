//! Makes the lines of requests from what was typed into a form.

use crate::history::preparation::PRICE;
use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_core::sim::view::{DisplayState, TranscriptEntry, WorldView, ZnodeView};
use zebu_core::wire::client::Request;

/// The values that are offered, in turn.
pub const VALUES: [&str; 4] = ["apple", "pear", "plum", "fig"];

/// What is added to a price.
const PRICE_STEP: u32 = 10;

pub fn is_running(view: &WorldView, id: ServerId) -> bool {
    view.servers.iter().any(|server| server.id == id && server.state != DisplayState::Down)
}

/// A znode on the running server that has committed most.
pub fn newest<'a>(view: &'a WorldView, path: &str) -> Option<&'a ZnodeView> {
    let server = view.servers.iter().filter(|server| !server.tree.is_empty()).max_by_key(|server| server.committed)?;
    server.tree.iter().find(|znode| znode.path == path)
}

/// It differs from the last one in any log and from those without an answer, so that two writes don't look alike.
pub fn next_value(view: &WorldView, path: &str) -> String {
    let logged = view
        .servers
        .iter()
        .flat_map(|server| &server.log)
        .filter_map(|cell| Some((cell.zxid, cell.transaction.value_of(path)?)));
    let applied = newest(view, path).map(|znode| (znode.mzxid, znode.data.as_str()));
    let values = logged.chain(applied);

    let entries = view.clients.iter().flat_map(|client| &client.transcript);
    let unconfirmed: Vec<&str> = entries.filter_map(|entry| unconfirmed_value(entry, path)).collect();

    let known = values.clone().map(|(_, value)| value).chain(unconfirmed.iter().copied());
    let highest = known.filter_map(|value| value.parse::<u32>().ok()).max();
    if let Some(price) = highest.filter(|_| path == PRICE) {
        return price.saturating_add(PRICE_STEP).to_string();
    }

    let last = values.max_by_key(|(zxid, _)| *zxid);
    let current = last.and_then(|(_, last)| VALUES.iter().position(|value| *value == last));
    let next = current.map_or(0, |index| (index + 1) % VALUES.len());
    let mut in_turn = VALUES.iter().cycle().skip(next).take(VALUES.len() - 1);
    (*in_turn.find(|value| !unconfirmed.contains(value)).unwrap_or(&VALUES[next])).into()
}

/// What a client has asked to write to a znode, unless it knows that this has succeeded.
fn unconfirmed_value<'a>(entry: &'a TranscriptEntry, znode: &str) -> Option<&'a str> {
    let request = entry.request().filter(|_| entry.confirmed().is_none())?.parsed.as_deref()?;
    let (Request::Create { path, data, .. } | Request::SetData { path, data, .. }) = request else { return None };
    str::from_utf8(data.as_ref().filter(|_| path == znode)?).ok()
}

pub fn write(view: &WorldView, path: &str, value: &str) -> Result<String, Key> {
    let path = absolute(path);
    let operation = if newest(view, &path).is_some() { "set" } else { "create" };
    Ok(format!("{operation} {} {}", word(&path)?, word(value)?))
}

pub fn read(path: &str) -> Result<String, Key> {
    Ok(format!("get {}", word(&absolute(path))?))
}

pub(super) fn absolute(path: &str) -> String {
    format!("/{}", path.trim().trim_start_matches('/'))
}

/// A text as one word of a request. Requests have no way to escape a quotation mark inside quotation marks.
pub fn word(text: &str) -> Result<String, Key> {
    let needs_quotes = text.is_empty() || text.contains(char::is_whitespace) || text.starts_with(['-', ';', '"']);
    match (needs_quotes, text.contains('"')) {
        (false, _) => Ok(text.into()),
        (true, false) => Ok(format!("\"{text}\"")),
        (true, true) => Err(Key::ZnodesProblemQuotes),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pictures::sample::five;

    #[test]
    fn a_value_that_only_a_minority_has_is_not_offered_again() {
        let mut view = five();
        view.servers[2].log[2].transaction = crate::pictures::sample::write("/x", "apple").into();
        assert_eq!(next_value(&view, "/x"), "pear");
    }

    #[test]
    fn a_write_creates_a_missing_znode_and_keeps_the_value_whole() {
        assert_eq!(write(&five(), " /x ", "two words").unwrap(), "set /x \"two words\"");
        assert_eq!(write(&five(), "new", "-1").unwrap(), "create /new \"-1\"");
        assert_eq!(write(&five(), "/x", "x\" -v \"3"), Err(Key::ZnodesProblemQuotes));
    }
}
