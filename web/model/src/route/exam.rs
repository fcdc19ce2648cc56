//! The address of an exam's situation: `#/exam/raft?servers=3&log1=1+1+2&stopped=3&answer`. It has the texts as they
//! were typed, so a damaged link opens too, and its mistakes are shown at their fields.

use super::{MAX_QUOTE_LENGTH, options, percent_encoded, readable};
use crate::exam::form::{ExamField, Form, MAX_PROPOSERS, PROTOCOLS, paxos};
use crate::settings::SERVERS;
use crate::texts::protocols::protocol_key;
use zebu_core::id::ServerId;

pub(super) fn read(protocol: &str, query: &str) -> Form {
    let known = PROTOCOLS.into_iter().find(|known| protocol.is_empty() || protocol_key(*known) == protocol);
    let mut form = Form { protocol: known.unwrap_or_default(), ..Form::default() };

    let mut unread: Vec<&str> = known.is_none().then_some(protocol).into_iter().collect();
    unread.extend(options(query).filter(|option| read_option(&mut form, option).is_none()));
    form.unread = unread.first().map(|part| readable(part).chars().take(MAX_QUOTE_LENGTH).collect());

    form.keep_acceptors();
    form
}

fn read_option(form: &mut Form, option: &str) -> Option<()> {
    let (key, value) = option.split_once('=').unwrap_or((option, ""));
    let within = |text: &str, low: u32, high: u32| text.parse().ok().filter(|n| (low..=high).contains(n));
    let server = |text: &str| within(text, 1, SERVERS.1).map(|id: u32| ServerId(id.into()));

    match key {
        "servers" => form.servers = within(value, SERVERS.0, SERVERS.1)?,
        "proposers" if form.proposers().is_some() => form.protocol = paxos(within(value, 1, MAX_PROPOSERS)?),
        "stopped" => _ = form.stopped.insert(server(value)?),
        "answer" => form.is_asked = true,
        _ => {
            let place = |field: ExamField| Some((server(key.strip_prefix(field.name())?)?, field));
            form.typed.insert(ExamField::ALL.into_iter().find_map(place)?, readable(&value.replace('+', " ")));
        }
    }
    Some(())
}

pub(super) fn write(form: &Form) -> String {
    let mut options = vec![format!("servers={}", form.servers)];
    options.extend(form.proposers().map(|count| format!("proposers={count}")));

    let typed = form.typed.iter().filter(|((server, _), _)| (1..=SERVERS.1.into()).contains(&server.0));
    options.extend(typed.map(|((server, field), text)| {
        format!("{}{server}={}", field.name(), percent_encoded(text).replace("%20", "+").replace("%3A", ":"))
    }));
    options.extend(form.stopped.iter().map(|server| format!("stopped={server}")));
    options.extend(form.is_asked.then(|| "answer".into()));

    format!("#/exam/{}?{}", protocol_key(form.protocol), options.join("&"))
}
