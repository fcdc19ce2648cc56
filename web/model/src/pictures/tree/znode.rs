//! One znode: all that can be said about it.

use super::activity::{self, ClientActivity};
use super::marks::{self, Mark, Marked};
use super::replicas::{self, Replica};
use super::{TreeFacts, TreeLine, TreeScale, names, recipes};
use crate::pictures::Scene;
use crate::texts::{Key, Texts};
use zebu_core::client::access;
use zebu_core::id::Zxid;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::ZnodeView;
use zebu_core::tree::{Node, NodeKind, Tree};
use zebu_core::wire::client::Request;

/// The characters of a value that a view of the world has, so that old and new values can be compared.
const VALUE: usize = 40;

/// Whether a server has a znode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Presence {
    Present,
    New,
    Deleted,
    /// The leader has it.
    Missing,
    /// A client watches or requests its path.
    Absent,
}

/// A znode as one server has it.
pub(super) struct Znode {
    pub path: String,
    /// Its position in the selection.
    pub parent: Option<usize>,
    pub presence: Presence,
    pub kind: NodeKind,
    pub owner: Option<ClientId>,
    pub children: usize,
    pub value: String,
    /// The transaction that has written its value.
    pub written: Option<Zxid>,
    pub notes: Vec<TreeLine>,
    pub marks: Vec<Mark>,
    pub is_held: bool,
    /// It has just been created, and nothing else in the picture shows that.
    pub is_news: bool,
    pub is_found: bool,
    pub differs: bool,
}

impl Znode {
    pub fn new(facts: &TreeFacts<'_>, replica: &Replica<'_>, path: &str, has_changed: bool) -> Znode {
        let (scene, node) = (&facts.scene, replica.tree.get(path));
        let before = facts.before(replica);
        let old = before.and_then(|before| replicas::listed(&before.tree, path));
        let differs = facts.scale == TreeScale::Enlarged && replica.differs(&facts.newest, path);
        let presence = match node {
            Some(node) if before.is_some_and(|before| node.stat().czxid > before.committed) => Presence::New,
            Some(_) => Presence::Present,
            None if differs => Presence::Missing,
            None if has_changed || old.is_some() => Presence::Deleted,
            None => Presence::Absent,
        };

        let old_kind = old.and_then(|old| old.owner).map_or(NodeKind::Persistent, NodeKind::Ephemeral);
        let read = replica.branches.and_then(|branches| branches.znode(path));
        let kind = read.map_or(node.map_or(old_kind, Node::kind), |read| read.kind());
        let owner = if let NodeKind::Ephemeral(session) = kind { names::client_of(scene, session) } else { None };
        let holder = scene.view.clients.iter().find(|client| Some(client.id) == owner && node.is_some());
        let holds_real_lock = facts.held.iter().any(|held| held == path);
        let is_held = holds_real_lock || holder.and_then(recipes::held).is_some_and(|held| held == path);
        let known_children = node.map_or(0, |node| node.children().len());
        let children = read.map_or(known_children, |read| read.stat.num_children.unsigned_abs() as usize);
        let mut znode = Znode {
            path: path.into(),
            parent: None,
            presence,
            kind,
            owner,
            children,
            value: String::new(),
            written: None,
            notes: Vec::new(),
            marks: Vec::new(),
            is_held,
            is_news: presence == Presence::New && facts.scale == TreeScale::Enlarged,
            is_found: false,
            differs,
        };

        match read {
            Some(read) => znode.add_read_value(scene.texts, read),
            None => znode.add_value(scene.texts, node),
        }
        znode.add_presence(facts);
        znode.notes.extend(holds_real_lock.then(|| TreeLine::new("good-text", scene.texts.t(Key::AppsHolds))));

        let purpose = recipes::purpose(scene, replica.tree, path);
        if facts.scale == TreeScale::Enlarged {
            znode.add_past(scene, old);
            if let Some(node) = node {
                znode.add_change(scene.texts, node, old);
                znode.add_unknown_children(scene.texts, replica, node);
                znode.notes.extend(permissions(scene.texts, replica.tree, node));
                // Each row of a queue or of numbers would repeat the same kind, and a change of holders matters more.
                let has_role = holder.is_some_and(|holder| marks::role(facts, holder, path).is_some());
                let says_enough = has_role && (names::sequence(path).is_some() || !znode.notes.is_empty());
                if !says_enough && !recipes::is_number(scene, path) {
                    znode.add_kind(scene, node, purpose.is_some());
                }
            }
        }
        znode.notes.extend(purpose);
        znode
    }

    pub fn exists(&self) -> bool {
        matches!(self.presence, Presence::Present | Presence::New)
    }

    pub fn add_marks(&mut self, facts: &TreeFacts<'_>, activities: &[&ClientActivity<'_>]) {
        let Znode { kind, owner, is_held, .. } = *self;
        let marked = Marked { path: &self.path, kind, owner, exists: self.exists(), is_held };
        self.marks = marks::of(facts, activities, &marked);
    }

    fn add_read_value(&mut self, texts: &Texts, read: &zebu_live::znodes::Znode) {
        let Some(data) = &read.data else {
            return self.notes.push(TreeLine::new("alarm-text", texts.t(Key::ZnodesDenied)));
        };
        let length = read.stat.data_length.unsigned_abs() as usize;
        self.value = names::start_of_value(texts, &data.0, Some(length), VALUE);
        self.written = Some(read.stat.mzxid);
    }

    fn add_value(&mut self, texts: &Texts, node: Option<&Node>) {
        // A deleted znode may have changed since it was last seen, so it shows no value.
        let Some(node) = node else { return };
        let value = names::value(texts, node, VALUE);
        self.written = Some(node.stat().mzxid);

        // Recipes write their client's name, which the mark of the owner already says.
        if self.owner.is_none_or(|owner| owner.to_string() != value) {
            self.value = value;
        }
    }

    /// The value that it had before the recent events.
    fn add_change(&mut self, texts: &Texts, node: &Node, old: Option<&ZnodeView>) {
        let Some(old) = old.filter(|_| self.presence == Presence::Present) else { return };
        if old.data.is_empty() || old.data.contains([char::REPLACEMENT_CHARACTER, '·']) {
            return;
        }

        let changes = node.stat().version.wrapping_sub(old.version);
        if old.data != names::value(texts, node, VALUE) {
            let keys = [if changes > 1 { Key::ZnodesWasChanges } else { Key::ZnodesWas }, Key::ZnodesWas];
            let [long, short] = keys.map(|key| texts.fill(key, &[("n", &changes), ("value", &old.data)]));
            self.notes.push(TreeLine::new("bold-text", long).or(short));
        } else if changes > 0 {
            self.notes.push(TreeLine::new("bold-text", texts.fill(Key::ZnodesRewritten, &[("n", &changes)])).minor());
        }
    }

    fn add_unknown_children(&mut self, texts: &Texts, replica: &Replica<'_>, node: &Node) {
        let was_read = replica.branches.is_some_and(|branches| branches.znode(&self.path).is_some());
        // The Stat counts the children that were ever created.
        let had_more = node.stored_stat().cversion.unsigned_abs() as usize > node.children().len();
        if had_more && !replica.is_whole && !was_read {
            self.notes.push(TreeLine::new("soft-text", texts.t(Key::ZnodesChildrenUnknown)));
        }
    }

    /// Whose znode it replaces, or why it was deleted.
    fn add_past(&mut self, scene: &Scene<'_>, old: Option<&ZnodeView>) {
        let line = match (self.presence, self.kind) {
            (Presence::New, _) => {
                let former = old
                    .and_then(|old| names::client_of(scene, old.owner?))
                    .filter(|former| Some(*former) != self.owner);
                former
                    .map(|former| TreeLine::new("bold-text", scene.texts.fill(Key::ZnodesWasOwner, &[("id", &former)])))
            }
            (Presence::Deleted, NodeKind::Ephemeral(_)) => None,
            (Presence::Deleted, _) => {
                removal(scene, &self.path).map(|key| TreeLine::new("alarm-text", scene.texts.t(key)))
            }
            (Presence::Present | Presence::Missing | Presence::Absent, _) => None,
        };
        self.notes.extend(line.map(TreeLine::minor));
    }

    fn add_presence(&mut self, facts: &TreeFacts<'_>) {
        let (class, key) = match self.presence {
            Presence::Deleted => ("alarm-text", Key::ZnodesDeleted),
            Presence::Missing => ("bold-text", Key::ZnodesMissing),
            Presence::Absent => ("soft-text", Key::ZnodesAbsent),
            Presence::Present | Presence::New if !self.differs => return,
            Presence::Present | Presence::New if facts.newest.tree.exists(&self.path) => {
                ("bold-text", Key::ZnodesOutdated)
            }
            Presence::Present | Presence::New => ("bold-text", Key::ZnodesExtra),
        };
        self.notes.push(TreeLine::new(class, facts.scene.texts.t(key)));
    }

    fn add_kind(&mut self, scene: &Scene<'_>, node: &Node, has_purpose: bool) {
        // The usual kind is named only at the ends of branches.
        if self.kind == NodeKind::Persistent && (self.children > 0 || node.stat().cversion > 0 || has_purpose) {
            return;
        }
        let is_sequential = names::sequence(&self.path).is_some() && !recipes::is_claim(scene, &self.path);
        let sequential = is_sequential.then(|| scene.texts.t(Key::ZnodesKindSequential));
        let words = [kind_name(scene.texts, self.kind)].into_iter().chain(sequential).chain(time_left(scene, node));
        self.notes.extend(words.map(|words| TreeLine::new("soft-text", words).minor()));
    }

    /// All that is written in and beside it, for screen readers.
    pub fn label(&self, texts: &Texts) -> String {
        let mut parts = vec![self.path.clone()];
        if !self.value.is_empty() {
            parts[0] = format!("{} = {}", self.path, self.value);
        }
        if self.is_news {
            parts.push(texts.t(Key::ZnodesNew));
        }
        parts.extend(self.notes.iter().map(|note| note.text.clone()));
        parts.extend(self.marks.iter().map(Mark::label));
        parts.join(&texts.t(Key::ListComma))
    }
}

/// The name of a kind of znode.
pub fn kind_name(texts: &Texts, kind: NodeKind) -> String {
    match kind {
        NodeKind::Persistent => texts.t(Key::ZnodesKindPersistent),
        NodeKind::Ephemeral(_) => texts.t(Key::ZnodesKindEphemeral),
        NodeKind::Container => texts.t(Key::ZnodesKindContainer),
        NodeKind::Ttl(millis) => {
            texts.fill(Key::ZnodesKindTtl, &[("time", &texts.duration(millis.unsigned_abs().saturating_mul(1000)))])
        }
    }
}

/// The text for why the leader has just deleted a znode. Only the request that created it still shows its kind.
fn removal(scene: &Scene<'_>, of: &str) -> Option<Key> {
    scene.recent.iter().find(|entry| match &*entry.what {
        TraceEvent::Note { what: ProtocolEvent::ContainerRemoved { path }, .. } => path == of,
        _ => false,
    })?;

    let reason = activity::past(scene).find_map(|entry| match &*entry.what {
        TraceEvent::Answered { request, response, .. } if response.path() == Some(of) => {
            match request.parsed.as_deref() {
                Some(Request::CreateTtl { .. }) => Some(Key::ZnodesRemovedTtl),
                Some(Request::Create { .. }) => Some(Key::ZnodesRemovedContainer),
                _ => None,
            }
        }
        _ => None,
    });
    Some(reason.unwrap_or(Key::ZnodesRemoved))
}

/// What is left of a time to live, which counts from the last change.
fn time_left(scene: &Scene<'_>, node: &Node) -> Option<String> {
    let (NodeKind::Ttl(millis), true) = (node.kind(), node.children().is_empty()) else { return None };
    let changed = node.stat().mzxid;
    let proposal = activity::past(scene).find(|entry| match &*entry.what {
        TraceEvent::Note { what: ProtocolEvent::Proposed { zxid, .. }, .. } => *zxid == changed,
        _ => false,
    })?;

    let left = millis.unsigned_abs().saturating_mul(1000).saturating_sub(scene.view.at.0.saturating_sub(proposal.at.0));
    Some(scene.texts.fill(Key::ZnodesTimeLeft, &[("seconds", &format!("{:.1}", left as f64 / 1e6))]))
}

/// The entries of a znode's ACL as `scheme:id:permissions`. `None` if anyone may do anything.
pub(super) fn restricted_acl(tree: &Tree, node: &Node) -> Option<Vec<String>> {
    let entries: Vec<String> = tree.acl_of(node)?.iter().map(access::text).collect();
    (entries != ["world:anyone:cdrwa"]).then_some(entries)
}

/// The start of an ACL in words.
fn permissions(texts: &Texts, tree: &Tree, node: &Node) -> Vec<TreeLine> {
    let entries = restricted_acl(tree, node).unwrap_or_default();
    let in_words = |entry: &String| {
        let (identity, letters) = entry.rsplit_once(':')?;
        let who = match identity.split_once(':')? {
            ("world", _) => texts.t(Key::ZnodesAclAnyone),
            ("digest", user) => user.split(':').next()?.into(),
            (_, id) => id.into(),
        };
        let key = match letters {
            "cdrwa" if entries.len() == 1 => Key::ZnodesAclOnly,
            "cdrwa" => Key::ZnodesAclAll,
            "r" => Key::ZnodesAclRead,
            _ => Key::ZnodesAclSome,
        };
        Some(texts.fill(key, &[("letters", &letters), ("who", &who)]))
    };

    if entries.len() > 2 {
        return vec![TreeLine::new("", texts.fill(Key::ZnodesAclMany, &[("n", &entries.len())])).minor()];
    }
    entries.iter().filter_map(in_words).map(|words| TreeLine::new("", words).minor()).collect()
}
