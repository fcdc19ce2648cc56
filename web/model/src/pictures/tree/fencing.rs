//! While two clients believe that they hold one lock: what a database would do with their fencing tokens. No database
//! is simulated, so the picture says "would".

use super::activity::ClientActivity;
use super::clients::List;
use super::{TreeFacts, recipes};
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::geometry::Area;
use crate::texts::{Key, Texts};
use zebu_core::id::Zxid;
use zebu_core::recipe::Kind;
use zebu_core::sim::command::ClientId;

/// In type sizes: the length of an arrow, and the height of a row and of the whole.
const ARROW: f64 = 1.3;
const ROW: f64 = 1.4;
pub(super) const HEIGHT: f64 = ARROW + 2.0 * ROW + 0.6;

/// A holder that has lost its lock without knowing it, and its successor, with the newer token.
pub(super) struct Rivals {
    old: ClientId,
    new: ClientId,
    token: Zxid,
}

impl Rivals {
    pub fn among(facts: &TreeFacts<'_>, activities: &[&ClientActivity<'_>]) -> Option<Rivals> {
        let holders = activities.iter().filter_map(|ClientActivity { client, .. }| {
            let recipe = client.recipe.as_ref().filter(|_| !client.ended)?;
            let writes = matches!(recipe.kind, Kind::Lock | Kind::QueueLock | Kind::WriteLock | Kind::Election);
            Some((*client, &recipe.path, recipe.token.filter(|_| writes)?))
        });

        let (old, lock, old_token) =
            holders.clone().find(|(client, ..)| recipes::is_mistaken(&facts.scene, facts.newest.tree, client))?;
        let (new, _, new_token) = holders.filter(|(_, path, _)| *path == lock).max_by_key(|(.., token)| *token)?;
        (new_token > old_token).then_some(Rivals { old: old.id, new: new.id, token: new_token })
    }

    pub fn includes(&self, client: ClientId) -> bool {
        client == self.old || client == self.new
    }

    /// The database below the row of `clients`, with an arrow for the write of each rival.
    pub fn draw(&self, texts: &Texts, clients: &List<'_>) -> Group {
        let (size, row) = (clients.size, clients.area);
        let frame = Area::new(row.left, row.bottom + ARROW * size, row.width(), (HEIGHT - ARROW - 0.1) * size);
        let y = |row: f64| frame.top + (0.25 + (row + 0.5) * ROW) * size;

        let mut database = Group::new("database", "");
        database.rect("plain-box", frame, size * 0.4);
        let [long, short] =
            [Key::ZnodesDatabase, Key::ZnodesDatabaseShort].map(|key| texts.fill(key, &[("zxid", &self.token)]));
        let title = text::first_fitting(&[&long, &short], size, frame.width() - size);
        database.text("bold-text", point(frame.middle().x, y(1.0)), size, Anchor::Middle, &title);

        for (client, class, line, key, sign) in [
            (self.new, "good-text", "good-line", Key::ZnodesDatabaseAccepts, "✓"),
            (self.old, "alarm-text", "alarm-line", Key::ZnodesDatabaseRefuses, "✗"),
        ] {
            let Some(left) = clients.caption_left(client) else { continue };
            let from = point(left + size * 2.5, row.bottom + size * 0.15);
            let tip = point(from.x, frame.top - size * 0.1);
            database.line(line, &[from, tip]);
            parts::arrowhead(&mut database, line, from, tip, size * 0.4);
            database.text(class, point(from.x, y(0.0)), size, Anchor::Middle, &format!("{sign} {}", texts.t(key)));
        }
        database
    }
}
