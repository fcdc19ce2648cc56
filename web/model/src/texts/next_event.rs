//! The next event in words.

use crate::texts::messages;
use crate::texts::{Key, Lang, Texts};
use zebu_core::sim::view::Upcoming;
use zebu_core::sim::view::{Flight, Place, WorldView};
use zebu_core::status::Deadline;

pub fn place(t: &Texts, place: Place) -> String {
    match place {
        Place::Server(id) => t.fill(Key::PlaceServer, &[("id", &id)]),
        Place::Client(id) => t.fill(Key::PlaceClient, &[("id", &id)]),
    }
}

/// A future event in a few words.
pub fn upcoming(t: &Texts, coming: &Upcoming, flights: &[Flight]) -> String {
    let at = place(t, coming.event.place);
    if let Some(f) = flights.iter().find(|f| Some(f.id) == coming.message) {
        let text = t.fill(
            Key::NextArrives,
            &[("kind", &f.message.kind), ("label", &messages::subject(t, &f.message.subject)), ("place", &at)],
        );
        return text.replace("  ", " ");
    }
    match coming.timer {
        Some(timer) => t.fill(timer_key(timer), &[("place", &at)]),
        None if coming.is_disk_sync => t.fill(Key::NextDisk, &[("place", &at)]),
        None if t.lang == Lang::En => coming.event.what.clone(),
        None => t.fill(Key::NextOther, &[("place", &at)]),
    }
}

fn timer_key(timer: Deadline) -> Key {
    match timer {
        Deadline::Notifications => Key::NextNotifications,
        Deadline::Finalize => Key::NextFinalize,
        Deadline::Join => Key::NextJoin,
        Deadline::Tick => Key::NextTick,
        Deadline::LeaderSilent => Key::NextLeaderSilent,
        Deadline::Redial => Key::NextRedial,
        Deadline::Session => Key::NextSession,
        Deadline::Containers => Key::NextContainers,
        Deadline::QuotaCount => Key::NextQuotaCount,
        Deadline::ReadOnly => Key::NextReadOnly,
        Deadline::Hold => Key::NextHold,
        Deadline::Stop => Key::NextStop,
    }
}

/// The next event; `None` when nothing more is due.
pub fn text(t: &Texts, view: &WorldView) -> Option<String> {
    let Upcoming { event: next, is_disk_sync, .. } = view.next.as_ref()?;
    let at = place(t, next.place);
    if let Some(f) = view.flights.iter().find(|f| f.due == next.at && f.to == next.place && !f.lost) {
        let text = t.fill(
            Key::NextArrives,
            &[("kind", &f.message.kind), ("label", &messages::subject(t, &f.message.subject)), ("place", &at)],
        );
        return Some(text.replace("  ", " "));
    }
    let deadline = match next.place {
        Place::Server(id) => view.servers.iter().find(|s| s.id == id).and_then(|s| s.deadline),
        Place::Client(_) => None,
    };
    let key = match deadline.filter(|(due, _)| due.0.abs_diff(next.at.0) < 1000).map(|(_, what)| what) {
        Some(timer) => timer_key(timer),
        None if t.lang == Lang::En => return Some(next.what.clone()),
        None if *is_disk_sync => Key::NextDisk,
        None => Key::NextOther,
    };
    Some(t.fill(key, &[("place", &at)]))
}

pub fn deadline_key(deadline: Deadline) -> Key {
    match deadline {
        Deadline::Notifications => Key::DeadlineNotifications,
        Deadline::Finalize => Key::DeadlineFinalize,
        Deadline::Join => Key::DeadlineJoin,
        Deadline::Tick => Key::DeadlineTick,
        Deadline::LeaderSilent => Key::DeadlineLeaderSilent,
        Deadline::Redial => Key::DeadlineRedial,
        Deadline::Session => Key::DeadlineSession,
        Deadline::Containers => Key::DeadlineContainers,
        Deadline::QuotaCount => Key::DeadlineQuotaCount,
        Deadline::ReadOnly => Key::DeadlineReadOnly,
        Deadline::Hold => Key::DeadlineHold,
        Deadline::Stop => Key::DeadlineStop,
    }
}
