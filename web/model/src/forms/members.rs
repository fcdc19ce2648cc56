//! The members in words, and the change that a form asks for.

use crate::texts::{Key, Texts};
use zebu_core::config::MemberKind;
use zebu_core::id::ServerId;
use zebu_core::sim::view::ConfigView;

/// A configuration in words.
pub fn config(t: &Texts, c: &ConfigView) -> String {
    let list = |ids: &[ServerId]| ids.iter().map(ServerId::to_string).collect::<Vec<_>>().join(", ");
    let votes = t.fill(Key::MembersVotes, &[("voters", &list(&c.voters)), ("q", &c.quorum), ("n", &c.voters.len())]);
    if c.observers.is_empty() {
        votes
    } else {
        format!("{votes} {}", t.fill(Key::MembersEventObserve, &[("servers", &list(&c.observers))]))
    }
}

/// What a server is in a configuration: a voter, an observer, or nothing.
pub fn kind(c: &ConfigView, id: ServerId) -> Option<MemberKind> {
    if c.voters.contains(&id) {
        Some(MemberKind::Participant)
    } else {
        c.observers.contains(&id).then_some(MemberKind::Observer)
    }
}

/// The servers that join and leave with these choices.
pub fn change(
    now: &ConfigView,
    chosen: &[(ServerId, Option<MemberKind>)],
) -> (Vec<(ServerId, MemberKind)>, Vec<ServerId>) {
    let others = chosen.iter().filter(|(id, wish)| kind(now, *id) != *wish);
    let join = others.clone().filter_map(|(id, wish)| Some((*id, (*wish)?))).collect();
    (join, others.filter(|(_, wish)| wish.is_none()).map(|(id, _)| *id).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::id::Zxid;

    #[test]
    fn only_what_is_chosen_otherwise_changes() {
        let now = ConfigView {
            version: Zxid(0),
            voters: vec![ServerId(1), ServerId(2)],
            observers: vec![ServerId(3)],
            quorum: 2,
        };
        let (votes, observes) = (Some(MemberKind::Participant), Some(MemberKind::Observer));
        let chosen = [(1, votes), (2, None), (3, votes), (4, observes), (5, None)];
        let chosen: Vec<_> = chosen.iter().map(|(id, wish)| (ServerId(*id), *wish)).collect();
        let (join, leave) = change(&now, &chosen);
        assert_eq!(join, [(ServerId(3), MemberKind::Participant), (ServerId(4), MemberKind::Observer)]);
        assert_eq!(leave, [ServerId(2)]);
    }
}
