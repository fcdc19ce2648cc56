//! Decides which messages are tokens, and which waves have a label.

use super::relevance::Relevance;
use super::{Token, Traffic, Way, signs};
use crate::drawing::glide::eased;
use crate::drawing::{overlap, text};
use crate::follow::Presentation;
use crate::follow::message::Meaning;
use crate::follow::wording::Wording;
use crate::pictures::colours::{candidate_class, epoch_class};
use crate::pictures::stage::StageCanvas;
use crate::texts::{Key, messages};
use std::rc::Rc;
use zebu_core::collections::BTreeSet;
use zebu_core::collections::order;
use zebu_core::id::Zxid;
use zebu_core::sim::view::{Flight, Place};
use zebu_core::stream::message::{Message, MessageKind, Subject};
use zebu_core::tree::path;

const MAX_TOKENS: usize = 20;
const MAX_LABELS: usize = 3;
/// In type sizes.
const LONGEST_LABEL: f64 = 13.0;
const LONGEST_WRITE: f64 = 4.5;
/// Shares of the way while a message is followed: where the others wait, and where it ends.
const WAITING: f64 = 0.12;
const ARRIVED: f64 = 0.8;

impl StageCanvas<'_> {
    pub(in crate::pictures::stage) fn traffic(&self) -> Traffic {
        let mut traffic = Traffic {
            taken: self.taken.clone(),
            type_size: if self.scene.options.follows { self.size } else { self.side_type().min(self.size) },
            shortest_sync: self.scene.world.spec().disk_sync.min_us as f64,
            ..Traffic::default()
        };
        let followed = self.followed_flight();
        if let Some((flight, share)) = &followed
            && let Some(way) = self.way(flight)
        {
            traffic.tokens.push(self.token(flight, Way { held: Some(*share), ..way }, traffic.type_size));
        }

        let others = self
            .scene
            .view
            .flights
            .iter()
            .filter(|flight| followed.as_ref().is_none_or(|(own, _)| own.id != flight.id));
        let (prominent, receded) = self.by_relevance(others.collect());
        traffic.dots = receded.into_iter().filter_map(|flight| self.way(flight)).collect();

        for flight in prominent {
            let Some(way) = self.way(flight) else { continue };
            let mut token = self.token(flight, way, traffic.type_size);
            if let Some((own, _)) = &followed {
                token.class.push_str(" is-receded");
                // It would stand on the followed one.
                if [(own.from, own.to), (own.to, own.from)].contains(&(flight.from, flight.to)) {
                    token.way.held = Some(if own.from == flight.from { 0.0 } else { 0.7 });
                }
            }
            traffic.tokens.push(token);
        }

        traffic.fan_out();
        limit_labels(&mut traffic.tokens);
        traffic
    }

    /// The messages that become tokens, the most important first, and the others.
    fn by_relevance<'f>(&self, mut flights: Vec<&'f Flight>) -> (Vec<&'f Flight>, Vec<&'f Flight>) {
        order::sort_by_key(&mut flights, |flight| (flight.due, flight.id));
        let relevance = Relevance::new(self.scene.view);
        let mut links = BTreeSet::new();

        // A link has room for one token in each direction.
        let (mut prominent, receded): (Vec<_>, Vec<_>) = flights.into_iter().partition(|flight| {
            let matters = relevance.matters(flight) || self.marks.lit_messages.contains_key(&flight.id);
            let is_event = flight.message.kind == MessageKind::WatchEvent;
            matters && links.len() < MAX_TOKENS && links.insert((flight.from, flight.to, is_event))
        });

        // The label stays with the token that arrives last, and among votes with the best. A watch always gets one.
        order::sort_by_key(&mut prominent, |flight| {
            let vote = if let Subject::Vote { candidate, zxid } = flight.message.subject {
                Some((zxid, candidate))
            } else {
                None
            };
            let is_event = flight.message.kind == MessageKind::WatchEvent;
            (flight.lost, std::cmp::Reverse((is_event, vote, flight.due)))
        });
        (prominent, receded)
    }

    /// The followed message and its share of the way. It stays in the picture while its effect is explained.
    fn followed_flight(&self) -> Option<(Flight, f64)> {
        let (followed, progress) = self.scene.focus.shown?;
        let sent = followed.reaction.message()?;
        let share = match progress {
            Presentation::Travelling(share) => WAITING + (ARRIVED - WAITING) * eased(share),
            Presentation::Asking | Presentation::Done => ARRIVED,
        };

        let now = self.scene.view.at;
        Some((Flight::new(sent.id, sent.from, sent.to, sent.message.clone(), now..now), share))
    }

    fn way(&self, flight: &Flight) -> Option<Way> {
        let mut way = Way::new(self.layout, flight)?;
        if self.scene.options.follows {
            way.held = Some(WAITING);
        }

        // A request waits beside a paused server, where it covers neither the crown nor the words.
        if let (Place::Client(_), Place::Server(id)) = (flight.from, flight.to)
            && self.scene.view.servers.iter().any(|server| server.id == id && server.paused)
            && let Some(disc) = self.layout.server(id)
        {
            let side = (way.from.x - disc.middle().x).signum();
            way.to = disc.middle().moved(side * (disc.width() / 2.0 + self.size * 1.6), 0.0);
        }

        // The event of a watch leaves from its znode, or from the parent of one that is gone.
        if let Subject::WatchEvent(event) = &flight.message.subject
            && let Some(znode) = path::with_ancestors(&event.path).find_map(|path| self.znode_places.get(path))
        {
            way.from = *znode;
        }
        Some(way)
    }

    fn token(&self, flight: &Flight, way: Way, size: f64) -> Token {
        let message = &flight.message;
        let mut write = self.carried_write(flight);
        let mut words = self.label(message, write.is_some());

        // A long write would cover a short link. Its box has only the value then, or nothing, and the label names it.
        let room =
            (way.from.distance(way.to) * way.barrier.unwrap_or(1.0) * 0.6).clamp(size * 2.6, size * LONGEST_WRITE);
        if let Some(content) = write.as_mut().filter(|content| text::width(content, size) > room) {
            if !self.scene.options.details {
                words = format!("{words} {content}");
            }
            // A digit could be taken for a server.
            let value = content.split_once('=').map_or("", |(_, value)| value);
            *content = if value.len() > 1 && text::width(value, size) <= room { value.into() } else { String::new() };
        }

        let words = text::fit(words.trim(), size, size * LONGEST_LABEL);

        // An event that leaves its znode passes the other parts, where no label has room. So it carries its words.
        let carries_words = message.kind == MessageKind::WatchEvent && !self.layout.area.holds(way.from);
        let (sign, width) =
            if carries_words { signs::pill(&words, size, false) } else { self.sign(message, write.as_deref(), size) };
        let sign = sign.class_if(carries_words, overlap::ON_TOP);
        let colour = self.colour(flight);
        let lit = self.marks.lit_messages.get(&flight.id).map_or("", |side| side.class());

        let wave = format!("{}-{}", message.kind, message.is_reply);
        Token {
            id: flight.id,
            sender: flight.from,
            way: way.beside_ends(width, size),
            class: format!("{colour} {lit}"),
            sign: Rc::new(sign),
            width,
            label: (!carries_words).then_some((wave, words)),
        }
    }

    /// That of its candidate or its entry, or else of its sender's epoch. Clients know no epochs.
    fn colour(&self, flight: &Flight) -> &'static str {
        let sender = self.scene.view.servers.iter().find(|server| Place::Server(server.id) == flight.from);
        let epoch = match (Meaning::of(&flight.message), flight.to) {
            (Meaning::Vote(candidate), _) => return candidate_class(candidate),
            (Meaning::Request, _) | (_, Place::Client(_)) => None,
            (meaning, Place::Server(_)) => meaning.zxid().map(Zxid::epoch).or(sender.map(|sender| sender.epoch)),
        };
        epoch.filter(|epoch| epoch.0 > 0).map_or("in-ink", epoch_class)
    }

    /// What the sign doesn't say already.
    fn label(&self, message: &Message, has_write: bool) -> String {
        let texts = self.scene.texts;
        if self.scene.options.details {
            return messages::message(texts, message);
        }

        if let Subject::WatchEvent(event) = &message.subject {
            return messages::brief_watch_event(texts, event);
        }

        match Meaning::of(message) {
            Meaning::Write | Meaning::Request if has_write => texts.t(Key::StageWaveWrite),
            Meaning::Ack(_) => texts.t(Key::StageWaveAck),
            _ if self.epoch_word().is_none() => Wording { texts, view: self.scene.view }.label(message),
            Meaning::Proposal(_) => texts.t(Key::StageWaveProposal),
            Meaning::Commit(_) if has_write => texts.t(Key::StageWaveCommit),

            _ => Wording { texts, view: self.scene.view }.label(message),
        }
    }
}

fn limit_labels(tokens: &mut [Token]) {
    let mut waves = BTreeSet::new();
    for token in tokens {
        let Some((wave, _)) = &token.label else { continue };
        if waves.len() < MAX_LABELS {
            waves.insert(wave.clone());
        } else if !waves.contains(wave) {
            token.label = None;
        }
    }
}
