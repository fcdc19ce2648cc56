//! The legend: it explains exactly the signs that are in the picture now.

use crate::drawing::{Drawing, Group};
use zebu_core::collections::order;
use zebu_core::typed::message::MessageKind;
use zebu_core::typed::view::Flight;

/// The name of each sign, and the style classes of a group that shows it. Its text is `legend.NAME`.
const SIGNS: [(&str, &[&str]); 22] = [
    ("island", &["partition"]),
    ("epoch", &["epoch-name"]),
    ("leader", &["crown"]),
    ("hollow-crown", &["crown", "is-hollow"]),
    ("follower", &["server", "following"]),
    ("looking", &["server", "looking"]),
    ("observer", &["server", "observer"]),
    ("down", &["server", "down"]),
    ("follows", &["link", "follows"]),
    ("cut", &["link", "cut"]),
    ("one-way", &["link", "one-way"]),
    ("slow", &["link", "slow"]),
    ("client", &["client-disc"]),
    ("proposed", &["entry", "is-proposed"]),
    ("committed", &["entry", "is-committed"]),
    ("discarded", &["entry", "is-discarded"]),
    ("meter", &["quorum-meter"]),
    ("znode", &["tree-znode"]),
    ("tie-owns", &["tie-owns"]),
    ("tie-watch", &["tie-watch"]),
    ("tie-notified", &["tie-notified"]),
    ("lit", &["server", "lit"]),
];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Legend {
    pub signs: Vec<&'static str>,
    /// The types of the messages between servers.
    pub kinds: Vec<MessageKind>,
}

impl Legend {
    pub fn new(drawing: &Drawing, flights: &[Flight]) -> Legend {
        let drawn = SIGNS.iter().filter(|(_, classes)| shows(&drawing.root, classes));
        let mut signs: Vec<_> = drawn.map(|(name, _)| *name).collect();

        let without_heartbeats = || flights.iter().filter(|flight| !flight.message.is_heartbeat);
        signs.extend(without_heartbeats().any(|flight| !flight.message.is_reply).then_some("request"));
        signs.extend(without_heartbeats().any(|flight| flight.message.is_reply).then_some("reply"));
        signs.extend(flights.iter().any(|flight| flight.message.is_heartbeat).then_some("heartbeat"));
        signs.extend(flights.iter().any(|flight| flight.lost).then_some("lost"));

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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pictures::sample::five;
    use crate::pictures::servers::tests::stage_of;
    use crate::texts::{Lang, Texts};
    use zebu_core::typed::view::DisplayState;

    #[test]
    fn the_legend_lists_exactly_what_is_in_the_picture() {
        let mut view = five();
        let signs = Legend::new(&stage_of(&view).drawing, &[]).signs;
        assert_eq!(signs.join(" "), "epoch leader follower follows one-way slow client proposed committed meter");

        view.servers[4].state = DisplayState::Down;
        view.links.clear();
        let signs = Legend::new(&stage_of(&view).drawing, &[]).signs;
        assert!(signs.contains(&"down") && !signs.contains(&"slow") && !signs.contains(&"one-way"));
    }

    #[test]
    fn each_sign_has_a_text() {
        let texts = Texts::load(Lang::En);
        assert!(SIGNS.iter().all(|(name, _)| texts.has(&format!("legend.{name}"))));
    }
}
