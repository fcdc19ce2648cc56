//! The captions of a run without a script. The run doesn't wait for them: when one has been read, the most important
//! event since then gets the next.

use crate::history::importance::Importance;
use crate::history::playback::pace::reading_of_event;
use crate::history::playback::player::Told;
use crate::history::timeline::Timeline;
use crate::texts::{Texts, seat};

/// The caption that is being read.
#[derive(Clone, Copy)]
pub struct Commentary {
    pub told: Told,
    moment: u64,
    seconds_left: f64,
}

impl Commentary {
    /// About the last event up to `moment`. Only a highlight gets its reason.
    pub fn at(moment: u64, timeline: &Timeline, texts: &Texts) -> Commentary {
        let entry = timeline.history().caption_at(moment);
        let with_reason = entry.is_some_and(|entry| entry.importance == Importance::Highlight);
        Commentary {
            told: if with_reason { Told::Explained(moment) } else { Told::Event(moment) },
            moment,
            seconds_left: entry.map_or(0.0, |entry| reading_of_event(texts, &entry.what, with_reason)),
        }
    }

    /// The caption so many seconds later.
    pub fn after(mut self, seconds: f64, timeline: &Timeline, texts: &Texts) -> Commentary {
        self.seconds_left -= seconds;
        if self.seconds_left > 0.0 {
            return self;
        }

        let entries = timeline.history().entries();
        let up_to = |moment: u64| entries.partition_point(|entry| entry.event <= moment);
        let news = entries.get(up_to(self.moment)..up_to(timeline.moment())).unwrap_or_default();
        match news.iter().filter(|entry| seat::is_told(texts, &entry.what)).max_by_key(|entry| entry.importance) {
            Some(entry) if entry.importance >= Importance::Step => Commentary::at(entry.event, timeline, texts),
            Some(_) | None => Commentary { moment: timeline.moment(), ..self },
        }
    }
}
