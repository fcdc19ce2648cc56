//! What the clients have to do with one znode. Each mark is a sign, the letters of its clients, and a few words.

use super::activity::{ClientActivity, Tie};
use super::{TreeFacts, TreeLine, TreeScale, names, recipes, sessions};
use crate::texts::Key;
use std::cmp::Reverse;
use zebu_core::collections::order;
use zebu_core::recipe::{Kind, State};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::ClientView;
use zebu_core::tree::NodeKind;
use zebu_core::wire::client::{EventKind, WatchType};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Sign {
    /// A ring around the owner. `left` is the share of the session's time, once that runs out.
    Session {
        left: Option<f64>,
        holds: bool,
    },
    /// The owner of a znode that has ended with its session.
    Ended,
    Watch(WatchType),
    Fired,
    Request,
    Refused,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Mark {
    pub sign: Sign,
    /// Clients with the same sign and words share a mark. There is at least one.
    pub clients: Vec<Letter>,
    /// Where room is short, only the last ones are written.
    pub words: Vec<TreeLine>,
}

/// A client in a mark.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Letter {
    pub id: ClientId,
    pub is_away: bool,
    pub has_ended: bool,
}

impl Mark {
    fn new(sign: Sign, client: &ClientView, words: Vec<TreeLine>) -> Mark {
        let letter = Letter { id: client.id, is_away: client.cut || !client.connected, has_ended: client.ended };
        Mark { sign, clients: vec![letter], words }
    }

    /// For screen readers.
    pub fn label(&self) -> String {
        let letters = self.clients.iter().map(|letter| letter.id.to_string());
        letters.chain(self.words.iter().map(|line| line.text.clone())).collect::<Vec<_>>().join(" ")
    }
}

/// What its marks need to know of a znode.
pub(super) struct Marked<'a> {
    pub path: &'a str,
    pub kind: NodeKind,
    pub owner: Option<ClientId>,
    pub exists: bool,
    pub is_held: bool,
}

/// The marks of a znode: its owner, and then the watches and requests of `activities`.
pub(super) fn of(facts: &TreeFacts<'_>, activities: &[&ClientActivity<'_>], znode: &Marked<'_>) -> Vec<Mark> {
    let mut ties = Vec::new();
    for activity in activities {
        let own = activity.ties.iter().filter(|(path, _)| *path == znode.path).map(|(_, tie)| *tie);
        ties.extend(own.filter(|tie| !is_implied(activity, znode, *tie)).map(|tie| (*activity, tie)));
    }
    order::sort_by_key(&mut ties, |(activity, tie)| (rank(*tie), activity.client.id));
    let has_counts = ties.iter().any(|(_, tie)| matches!(tie, Tie::Notified(_, 2..)));

    let mut marks = Vec::from_iter(owner(facts, znode));
    for (activity, tie) in ties {
        let mark = of_tie(facts, activity, znode, tie, has_counts);
        match marks.iter_mut().find(|other| other.sign == mark.sign && other.words == mark.words) {
            Some(other) => other.clients.extend(mark.clients),
            None => marks.push(mark),
        }
    }
    marks
}

/// Whether another mark of this client, or its caption, says enough.
fn is_implied(activity: &ClientActivity<'_>, znode: &Marked<'_>, tie: Tie) -> bool {
    let is_owner = znode.owner == Some(activity.client.id);
    match tie {
        // The znode with its number is gone.
        Tie::Requests if !znode.exists && activity.request.is_none() => true,
        Tie::Requests => {
            is_owner || activity.ties.iter().any(|(path, other)| path == znode.path && matches!(other, Tie::Watches(_)))
        }
        // The holder of a lock watches its own znode only to notice a deletion.
        Tie::Watches(WatchType::Data) => is_owner && znode.is_held,
        Tie::Notified(..) => activity.waits_again(),
        Tie::Watches(_) | Tie::Fires | Tie::Refused => false,
    }
}

/// An arrow has to reach its znode. Then comes what has just happened.
fn rank(tie: Tie) -> (u8, Reverse<usize>) {
    match tie {
        Tie::Notified(_, count) => (1, Reverse(count)),
        Tie::Fires => (1, Reverse(0)),
        Tie::Watches(_) => (2, Reverse(0)),
        Tie::Requests | Tie::Refused => (0, Reverse(0)),
    }
}

fn owner(facts: &TreeFacts<'_>, znode: &Marked<'_>) -> Option<Mark> {
    let NodeKind::Ephemeral(session) = znode.kind else { return None };
    let texts = facts.scene.texts;
    let client = facts.scene.view.clients.iter().find(|client| Some(client.id) == znode.owner)?;
    if !znode.exists {
        let ending = texts.t(sessions::ending(facts, session)?);
        return Some(Mark::new(Sign::Ended, client, vec![TreeLine::new("alarm-text", ending)]));
    }

    let countdown = sessions::countdown(&facts.scene, &facts.newest, client, session);
    let mut words = Vec::from_iter(role(facts, client, znode.path));
    if let Some(countdown) = countdown {
        let seconds = format!("{:.1}", countdown.seconds);
        // A bare time beside the holder of a lock would seem to be that of the lock.
        let long = texts.fill(Key::ZnodesSessionLeft, &[("n", &seconds)]);
        words.push(TreeLine::new("alarm-text", long).or(texts.fill(Key::ZnodesTimeLeft, &[("seconds", &seconds)])));
    } else if words.is_empty() && facts.scale == TreeScale::Part && !facts.scene.is_asking {
        // The stage doesn't name the kinds of znodes.
        words.push(TreeLine::new("soft-text", texts.fill(Key::ZnodesEndsWith, &[("id", &client.id)])).minor());
    }

    let holds = znode.is_held && client.recipe.as_ref().is_some_and(|recipe| recipe.token.is_some());
    Some(Mark::new(Sign::Session { left: countdown.map(|countdown| countdown.share), holds }, client, words))
}

/// Whether the owner of this znode holds a lock or an office by it, or for whom it waits.
pub(super) fn role(facts: &TreeFacts<'_>, client: &ClientView, path: &str) -> Option<TreeLine> {
    let recipe = client.recipe.as_ref()?;
    let own = match recipe.kind {
        Kind::Lock | Kind::Election => recipe.path.clone(),
        Kind::QueueLock | Kind::ReadLock | Kind::WriteLock => names::child(&recipe.path, recipe.node.as_ref()?),
        _ => return None,
    };
    if own != path {
        return None;
    }

    match recipe.state {
        // The znode says who has the lock, even if its client can't be sure.
        State::Holding | State::Unsure => {
            let key = if recipe.kind == Kind::Election { Key::ZnodesDoesMaster } else { Key::ZnodesDoesHolds };
            Some(TreeLine::new("good-text", facts.scene.texts.t(key)))
        }
        State::Waiting => Some(recipes::waiting(&facts.scene, facts.newest.tree, recipe)),
        _ => None,
    }
}

/// With `has_counts`, even a single notification has its number, so that the numbers add up.
fn of_tie(
    facts: &TreeFacts<'_>,
    activity: &ClientActivity<'_>,
    znode: &Marked<'_>,
    tie: Tie,
    has_counts: bool,
) -> Mark {
    let texts = facts.scene.texts;
    let (sign, words) = match tie {
        Tie::Watches(kind) => (Sign::Watch(kind), Some(watch_words(facts, activity.client, znode, kind))),
        Tie::Fires => (Sign::Fired, Some(TreeLine::new("bold-text", texts.t(Key::ZnodesWatchFires)))),
        Tie::Notified(_, count) if has_counts => {
            let words = TreeLine::new("", texts.fill(Key::ZnodesNotifiedTimes, &[("n", &count)]));
            (Sign::Fired, Some(words.or(format!("{count}×"))))
        }
        Tie::Notified(kind, _) => (Sign::Fired, Some(notified_words(facts, znode, kind))),
        Tie::Refused => (Sign::Refused, Some(TreeLine::new("alarm-text", texts.t(Key::ZnodesRefused)))),
        Tie::Requests => {
            let operation = activity.request.as_ref().and_then(|request| request.asked.operation());
            let asked = operation.map(|operation| TreeLine::new("soft-text", operation.name().into()));
            let number = activity.client.recipe.as_ref().and_then(|recipe| recipes::number(&facts.scene, recipe));
            (Sign::Request, asked.or(number.map(TreeLine::minor)))
        }
    };
    Mark::new(sign, activity.client, Vec::from_iter(words))
}

fn watch_words(facts: &TreeFacts<'_>, client: &ClientView, znode: &Marked<'_>, kind: WatchType) -> TreeLine {
    // Without a queue, a client that waits has no znode of its own which could say so.
    if let Some(recipe) = &client.recipe
        && matches!((recipe.kind, recipe.state), (Kind::Lock | Kind::Election, State::Waiting))
        && recipe.path == znode.path
        && let Some(holder) = znode.owner
    {
        let [long, short] =
            [Key::ZnodesWatchingFor, Key::ZnodesWaitingFor].map(|key| facts.scene.texts.fill(key, &[("id", &holder)]));
        return TreeLine::new("", long).or(short);
    }
    TreeLine::new("soft-text", facts.scene.texts.t(watch_text(kind))).minor()
}

fn notified_words(facts: &TreeFacts<'_>, znode: &Marked<'_>, kind: EventKind) -> TreeLine {
    let texts = facts.scene.texts;
    let key = match kind {
        EventKind::Created => Key::ZnodesNotifiedCreated,
        // It has been created again, so "deleted" would contradict the picture.
        EventKind::Deleted if znode.exists => Key::ZnodesNotified,
        EventKind::Deleted => Key::ZnodesNotifiedDeleted,
        EventKind::DataChanged => Key::ZnodesNotifiedChanged,
        EventKind::ChildrenChanged => Key::ZnodesNotifiedChildren,
    };
    TreeLine::new("", texts.t(key)).or(texts.t(Key::ZnodesNotified))
}

/// The key of the name of a kind of watch.
pub(super) fn watch_text(kind: WatchType) -> Key {
    match kind {
        WatchType::Data | WatchType::Any => Key::ZnodesWatchData,
        WatchType::Children => Key::ZnodesWatchChildren,
        WatchType::Persistent => Key::ZnodesWatchPersistent,
        WatchType::PersistentRecursive => Key::ZnodesWatchRecursive,
    }
}
