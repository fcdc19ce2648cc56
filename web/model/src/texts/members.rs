//! Texts of reconfigurations.

use crate::texts::{Key, Texts};
use zebu_core::config::MemberKind;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::command::Command;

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

/// A request for a change of members, or the configuration that answers it, without addresses; nothing for other texts.
pub fn brief(t: &Texts, text: &str) -> Option<String> {
    let ids = |text: &str| {
        let known = text.split("server.").skip(1);
        known.filter_map(|member| Some(ServerId(member.split_once('=')?.0.parse().ok()?))).collect::<Vec<_>>()
    };
    if let Some(change) = text.strip_prefix("reconfig ") {
        let join = ids(change);
        let leave: Vec<ServerId> = change.split([' ', ',']).filter_map(|id| id.parse().ok().map(ServerId)).collect();
        let part =
            |key: Key, servers: &[ServerId]| (!servers.is_empty()).then(|| t.fill(key, &[("servers", &list(servers))]));
        let parts: Vec<String> =
            part(Key::MembersEventAskJoin, &join).into_iter().chain(part(Key::MembersEventAskLeave, &leave)).collect();
        return (!parts.is_empty()).then(|| format!("reconfig {}", parts.join(" ").trim_end_matches(['.', '。'])));
    }
    let members = ids(text.strip_prefix('"').filter(|text| text.starts_with("server."))?);
    Some(t.fill(Key::MembersNow, &[("servers", &list(&members))]))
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
        let join =
            "reconfig server.4=10.0.0.4:2888:3888:participant;10.0.0.4:2181,server.5=10.0.0.5:2888:3888:observer";
        let answer = "\"server.1=10.0.0.1:2888:3888:participant;10.0.0.1:2181·server.2=10.0.0.2:1:2:observer·version=10\" (version -1)";
        for (text, told) in [
            (join, Some("reconfig Joining: 4, 5")),
            ("reconfig 3", Some("reconfig Leaving: 3")),
            ("reconfig server.4=10.0.0.4:1:2:participant 1,2", Some("reconfig Joining: 4. Leaving: 1, 2")),
            (answer, Some("members: 1, 2")),
            ("create /x server.1=a", None),
            ("reconfig ", None),
            ("version 1, created 1:2", None),
        ] {
            assert_eq!(brief(&en, text).as_deref(), told, "{text}");
        }
        assert_eq!(brief(&zh, join).as_deref(), Some("reconfig 加入：4, 5"));
    }
}
