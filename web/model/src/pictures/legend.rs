//! The legend: it explains exactly the signs that are in the picture now.

use crate::drawing::{Drawing, Group};
use crate::texts::Key;
use zebu_core::collections::order;
use zebu_core::sim::view::Flight;
use zebu_core::stream::message::MessageKind;

/// The name of each sign, its text, and the style classes of a group that shows it.
const SIGNS: [(&str, Key, &[&str]); 27] = [
    ("island", Key::LegendIsland, &["partition"]),
    ("epoch", Key::LegendEpoch, &["epoch-name"]),
    ("leader", Key::LegendLeader, &["crown"]),
    ("hollow-crown", Key::LegendHollowCrown, &["crown", "is-hollow"]),
    ("follower", Key::LegendFollower, &["server", "following"]),
    ("looking", Key::LegendLooking, &["server", "looking"]),
    ("observer", Key::LegendObserver, &["server", "observer"]),
    ("down", Key::LegendDown, &["server", "down"]),
    ("follows", Key::LegendFollows, &["link", "follows"]),
    ("cut", Key::LegendCut, &["link", "cut"]),
    ("one-way", Key::LegendOneWay, &["link", "one-way"]),
    ("slow", Key::LegendSlow, &["link", "slow"]),
    ("client", Key::LegendClient, &["client-disc"]),
    ("proposed", Key::LegendProposed, &["entry", "is-proposed"]),
    ("committed", Key::LegendCommitted, &["entry", "is-committed"]),
    ("discarded", Key::LegendDiscarded, &["entry", "is-discarded"]),
    ("unapplied", Key::LogsUnapplied, &["entry-tick"]),
    ("unwritten", Key::LegendUnwritten, &["entry", "is-waiting"]),
    ("snapshot", Key::LegendSnapshot, &["entry", "is-in-snapshot"]),
    ("faded", Key::LegendFaded, &["is-faded"]),
    ("attention", Key::LegendAttention, &["attention"]),
    ("meter", Key::LegendMeter, &["quorum-meter"]),
    ("znode", Key::LegendZnode, &["tree-znode"]),
    ("owner", Key::LegendOwner, &["mark-session"]),
    ("watch", Key::LegendWatch, &["mark-watch"]),
    ("fired", Key::LegendFired, &["mark-watch-fired"]),
    ("lit", Key::LegendLit, &["server", "lit"]),
];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Legend {
    pub signs: Vec<(&'static str, Key)>,
    /// The types of the messages between servers.
    pub kinds: Vec<MessageKind>,
}

impl Legend {
    pub fn new(drawing: &Drawing, flights: &[Flight]) -> Legend {
        let drawn = SIGNS.iter().filter(|(.., classes)| shows(&drawing.root, classes));
        let mut signs: Vec<_> = drawn.map(|(name, key, _)| (*name, *key)).collect();

        let without_heartbeats = || flights.iter().filter(|flight| !flight.message.is_heartbeat);
        signs.extend(
            without_heartbeats().any(|flight| !flight.message.is_reply).then_some(("request", Key::LegendRequest)),
        );
        signs.extend(without_heartbeats().any(|flight| flight.message.is_reply).then_some(("reply", Key::LegendReply)));
        signs.extend(
            flights.iter().any(|flight| flight.message.is_heartbeat).then_some(("heartbeat", Key::LegendHeartbeat)),
        );
        signs.extend(flights.iter().any(|flight| flight.lost).then_some(("lost", Key::LegendLost)));

        let mut kinds: Vec<_> = without_heartbeats().map(|flight| flight.message.kind).collect();
        kinds.retain(|kind| kind.name().chars().all(|letter| letter.is_ascii_uppercase()));
        order::sort_by_key(&mut kinds, |kind| kind.name());
        kinds.dedup();
        Legend { signs, kinds }
    }
}

fn shows(group: &Group, classes: &[&str]) -> bool {
    let has = |wanted: &&str| group.class.split(' ').any(|class| class == *wanted);
    // The name of an epoch only borrows the box of a log entry.
    let is_this = classes.iter().all(has) && has(&"epoch-name") == classes.contains(&"epoch-name");
    is_this || group.groups.iter().any(|inner| shows(inner, classes))
}

/// The text that explains a kind of message.
pub fn explanation(kind: MessageKind) -> Key {
    match kind {
        MessageKind::Vote => Key::LegendMessageVOTE,
        MessageKind::Proposal => Key::LegendMessagePROPOSAL,
        MessageKind::Ack => Key::LegendMessageACK,
        MessageKind::Commit => Key::LegendMessageCOMMIT,
        MessageKind::Inform => Key::LegendMessageINFORM,
        MessageKind::NewLeader => Key::LegendMessageNEWLEADER,
        MessageKind::UpToDate => Key::LegendMessageUPTODATE,
        MessageKind::FollowerInfo => Key::LegendMessageFOLLOWERINFO,
        MessageKind::ObserverInfo => Key::LegendMessageOBSERVERINFO,
        MessageKind::LeaderInfo => Key::LegendMessageLEADERINFO,
        MessageKind::AckEpoch => Key::LegendMessageACKEPOCH,
        MessageKind::Diff => Key::LegendMessageDIFF,
        MessageKind::Snap => Key::LegendMessageSNAP,
        MessageKind::Trunc => Key::LegendMessageTRUNC,
        MessageKind::Request => Key::LegendMessageREQUEST,
        MessageKind::Sync => Key::LegendMessageSYNC,
        MessageKind::Revalidate => Key::LegendMessageREVALIDATE,
        MessageKind::Shortage => Key::LegendMessageSHORTAGE,
        MessageKind::Claim => Key::LegendMessageCLAIM,
        MessageKind::QuorumLost => Key::LegendMessageQUORUMLOST,
        MessageKind::Connect => Key::LegendMessageCONNECT,
        MessageKind::WatchEvent => Key::LegendMessageEVENT,
        _ => Key::LegendMessageOther,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pictures::sample::five;
    use crate::pictures::stage::tests::stage_of;

    use zebu_core::sim::view::DisplayState;

    #[test]
    fn the_legend_lists_exactly_what_is_in_the_picture() {
        let mut view = five();
        let signs = Vec::from_iter(Legend::new(&stage_of(&view).drawing, &[]).signs.iter().map(|(name, _)| *name));
        assert_eq!(
            signs.join(" "),
            "epoch leader follower follows one-way slow client proposed committed attention meter"
        );

        view.servers[4].state = DisplayState::Down;
        view.links.clear();
        let signs = Vec::from_iter(Legend::new(&stage_of(&view).drawing, &[]).signs.iter().map(|(name, _)| *name));
        assert!(signs.contains(&"down") && !signs.contains(&"slow") && !signs.contains(&"one-way"));
    }
}
