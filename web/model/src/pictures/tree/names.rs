//! Paths, names and values of znodes: their order, their short forms, and the names of their owners.

use crate::drawing::text;
use crate::pictures::Scene;
use crate::texts::{Key, Texts};
use std::cmp::Ordering;
use zebu_core::client::command_line;
use zebu_core::collections::order;
use zebu_core::id::SessionId;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::ZnodeView;
use zebu_core::stream::message::ClientRequest;
use zebu_core::tree::{Node, Tree, path};
pub(super) use zebu_live::znodes::{child, is_within as is_in, sequence};

/// The znodes of users.
pub(in crate::pictures) fn listed(tree: &[ZnodeView]) -> impl Iterator<Item = &ZnodeView> {
    tree.iter().filter(|znode| !is_in(&znode.path, path::ZOOKEEPER))
}

/// The client that has this session, or has just had it.
pub(super) fn client_of(scene: &Scene<'_>, session: SessionId) -> Option<ClientId> {
    let mut clients = scene.view.clients.iter().chain(scene.before.iter().flat_map(|before| &before.clients));
    clients.find(|client| client.session == Some(session)).map(|client| client.id).or(scene.texts.owner(session))
}

/// The last part of a path.
pub(super) fn name(of: &str) -> &str {
    of.rsplit('/').next().filter(|name| !name.is_empty()).unwrap_or(path::ROOT)
}

pub(super) fn parent(of: &str) -> Option<&str> {
    path::with_ancestors(of).nth(1)
}

/// Parents before their children, and sequential siblings by their counters.
pub(super) fn compare(one: &str, other: &str) -> Ordering {
    let rank = |name| (sequence(name), name);
    one.split('/').map(rank).cmp(other.split('/').map(rank))
}

/// The names of a znode's children, in the order of [`compare`].
pub(super) fn children<'a>(tree: &'a Tree, path: &str) -> Vec<&'a str> {
    let Some(node) = tree.get(path) else { return Vec::new() };
    let mut ranked: Vec<_> = node.children().iter().map(|name| (sequence(name), name)).collect();
    if !ranked.is_sorted() {
        order::sort(&mut ranked);
    }
    ranked.into_iter().map(|(_, name)| name).collect()
}

/// A name in `room` type sizes. It keeps its end, where siblings usually differ.
pub(super) fn shortened(name: &str, room: f64) -> String {
    if let Some(number) = sequence(name) {
        let prefix = name.get(..name.len() - 10).and_then(|start| start.split_inclusive('-').next()).unwrap_or("");
        let word = prefix.trim_end_matches('-');
        let forms = [&format!("{prefix}…{number}"), &format!("{word}…{number}"), &format!("…{number}")];
        return text::first_fitting(&forms.map(String::as_str), 1.0, room.max(text::width(forms[2], 1.0)));
    }
    if text::width(name, 1.0) <= room {
        return name.into();
    }

    let end: String = name.chars().skip(name.chars().count().saturating_sub(if room < 6.0 { 2 } else { 4 })).collect();
    text::fit(name, 1.0, room - text::width(&end, 1.0)) + &end
}

/// The first characters of a znode's value, or its size if it isn't text.
pub(super) fn value(texts: &Texts, node: &Node, characters: usize) -> String {
    let data = node.data_slice().unwrap_or_default();
    // A stream marks a value that it has shortened.
    let is_shortened = texts.is_real && data.ends_with("…".as_bytes());
    let length = if is_shortened { None } else { Some(data.len()) };
    start_of_value(texts, data, length, characters)
}

/// The same for a value of which only the start may be known.
pub(super) fn start_of_value(texts: &Texts, data: &[u8], length: Option<usize>, characters: usize) -> String {
    let start = data.get(..=characters * 4).unwrap_or(data);
    let text = command_line::text(start, characters);
    let is_binary = start.contains(&0) || text.contains(char::REPLACEMENT_CHARACTER);
    match length {
        Some(length) if is_binary => texts.fill(Key::ZnodesBinary, &[("n", &length)]),
        None if is_binary => texts.t(Key::ZnodesBinaryLong),
        Some(length) if length > data.len() && !text.ends_with('…') => text + "…",
        Some(_) | None => text,
    }
}

/// The path in a request, if a znode can have it.
pub(super) fn path_in(request: &ClientRequest) -> Option<&str> {
    request.path().filter(|path| path::validate(path).is_ok())
}
