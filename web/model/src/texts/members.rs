//! Texts of reconfigurations.

use crate::texts::{Key, Texts};
use zebu_core::config::MemberKind;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::command::Command;
use zebu_core::stream::message::{ClientRequest, ClientResponse};
use zebu_core::wire::client::Request;

fn list(servers: &[ServerId]) -> String {
    servers.iter().map(ServerId::to_string).collect::<Vec<_>>().join(", ")
}

fn with_roles(t: &Texts, servers: &[(ServerId, MemberKind)]) -> String {
    let one = |(server, kind): &(ServerId, MemberKind)| match kind {
        MemberKind::Participant => server.to_string(),
        MemberKind::Observer => t.fill(Key::MembersEventObserver, &[("s", server)]),
    };
    servers.iter().map(one).collect::<Vec<_>>().join(", ")
}

/// The ids in lines of a configuration.
fn ids_in(lines: &str) -> Vec<ServerId> {
    let members = lines.split("server.").skip(1);
    members.filter_map(|member| Some(ServerId(member.split_once('=')?.0.parse().ok()?))).collect()
}

/// A request for a change of members, without addresses. `None` for other requests.
pub fn brief_request(t: &Texts, request: &ClientRequest) -> Option<String> {
    let Request::Reconfig { joining, leaving, members, .. } = request.parsed.as_deref()? else { return None };
    let joining = ids_in(joining.as_deref().or(members.as_deref()).unwrap_or_default());
    let leaving = leaving.as_deref().unwrap_or_default().split(',');
    let leaving = leaving.filter_map(|id| id.parse().ok().map(ServerId)).collect();

    let mut parts = Vec::new();
    for (key, servers) in [(Key::MembersEventAskJoin, joining), (Key::MembersEventAskLeave, leaving)] {
        if !servers.is_empty() {
            parts.push(t.fill(key, &[("servers", &list(&servers))]));
        }
    }
    (!parts.is_empty()).then(|| format!("reconfig {}", parts.join(" ").trim_end_matches(['.', '。'])))
}

/// A configuration in a response, without addresses. `None` for other responses.
pub fn brief_response(t: &Texts, response: &ClientResponse) -> Option<String> {
    let lines = str::from_utf8(response.data()?).ok().filter(|data| data.starts_with("server."))?;
    Some(t.fill(Key::MembersNow, &[("servers", &list(&ids_in(lines)))]))
}

/// The caption of a reconfiguration command; `None` for other commands.
pub fn command(t: &Texts, command: &Command) -> Option<(String, String)> {
    Some(match command {
        Command::NewServer => (t.t(Key::MembersEventNew), t.t(Key::MembersEventNewWhy)),
        Command::Reconfig { client: c, join, leave } => {
            let join =
                (!join.is_empty()).then(|| t.fill(Key::MembersEventAskJoin, &[("servers", &with_roles(t, join))]));
            let leave = (!leave.is_empty()).then(|| t.fill(Key::MembersEventAskLeave, &[("servers", &list(leave))]));
            let what = join.into_iter().chain(leave).collect::<Vec<_>>().join(" ");
            (t.fill(Key::MembersEventAsk, &[("c", c), ("what", &what)]), t.t(Key::MembersEventAskWhy))
        }
        Command::ReplaceMembers { client: c, members } => (
            t.fill(Key::MembersEventAskAll, &[("c", c), ("servers", &with_roles(t, members))]),
            t.t(Key::MembersEventAskWhy),
        ),
        _ => return None,
    })
}

/// The caption of a note of this kind; nothing for other notes.
pub fn note(t: &Texts, s: ServerId, note: &ProtocolEvent) -> Option<(String, String)> {
    let of = |key: Key, voters: &[ServerId], observers: &[ServerId]| {
        let text = t.fill(key, &[("s", &s), ("voters", &list(voters))]);
        if observers.is_empty() {
            text
        } else {
            format!("{text} {}", t.fill(Key::MembersEventObserve, &[("servers", &list(observers))]))
        }
    };
    Some(match note {
        ProtocolEvent::ConfigProposed { voters, observers, .. } => {
            (of(Key::MembersEventProposed, voters, observers), t.t(Key::MembersEventProposedWhy))
        }
        ProtocolEvent::ConfigActivated { voters, observers, .. } => {
            (of(Key::MembersEventChanged, voters, observers), t.t(Key::MembersEventChangedWhy))
        }
        ProtocolEvent::LeadershipTransferred { to } => {
            (t.fill(Key::MembersEventHandsOver, &[("s", &s), ("to", to)]), t.t(Key::MembersEventHandsOverWhy))
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Lang;

    #[test]
    fn reconfigurations_are_shown_without_addresses() {
        let (en, zh) = (Texts::load(Lang::En), Texts::load(Lang::Zh));
        let lines = "server.4=10.0.0.4:2888:3888:participant;10.0.0.4:2181,server.5=10.0.0.5:2888:3888:observer";
        for (texts, joining, leaving, told) in [
            (&en, Some(lines), None, Some("reconfig Joining: 4, 5")),
            (&zh, Some(lines), None, Some("reconfig 加入：4, 5")),
            (&en, None, Some("3"), Some("reconfig Leaving: 3")),
            (&en, Some(lines), Some("1,2"), Some("reconfig Joining: 4, 5. Leaving: 1, 2")),
            (&en, None, None, None),
        ] {
            let (joining, leaving) = (joining.map(String::from), leaving.map(String::from));
            let request = ClientRequest::new("", Request::Reconfig { joining, leaving, members: None, config: -1 });
            assert_eq!(brief_request(texts, &request).as_deref(), told);
        }
        assert_eq!(brief_request(&en, &ClientRequest::reported("create /x server.1=a")), None);

        let read = zebu_core::wire::client::Response::Data(Some(lines.into()), Default::default());
        assert_eq!(brief_response(&en, &ClientResponse::Success(read)).as_deref(), Some("members: 4, 5"));
    }
}
