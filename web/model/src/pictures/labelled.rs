//! A message in transit with the words and the colour in which it is drawn.

use crate::pictures::colours::{candidate_class, epoch_class};
use crate::texts::{Texts, messages};
use zebu_core::typed::message::Subject;
use zebu_core::typed::view::Flight;

const NO_COLOUR: &str = "e0";

#[derive(Clone, Debug)]
pub struct Labelled {
    pub flight: Flight,
    /// `None` if it is drawn as small as a heartbeat.
    pub name: Option<String>,
    pub subject: String,
    pub colour: &'static str,
}

impl Labelled {
    /// With the terms of the protocol.
    pub fn all(texts: &Texts, flights: &[Flight], with_zxids: bool) -> Vec<Labelled> {
        flights.iter().map(|flight| Labelled::new(texts, flight, with_zxids)).collect()
    }

    pub(super) fn new(texts: &Texts, flight: &Flight, with_zxids: bool) -> Labelled {
        let message = &flight.message;
        let colour = match message.subject {
            Subject::Vote { candidate, .. } => candidate_class(candidate),
            _ => message.epoch.map_or(NO_COLOUR, epoch_class),
        };
        if message.is_heartbeat {
            return Labelled { colour, ..Labelled::plain(flight, None) };
        }

        let subject = messages::brief_subject(texts, &message.subject, with_zxids);
        Labelled { flight: flight.clone(), name: Some(message.kind.to_string()), subject, colour }
    }

    /// With nothing but a name.
    pub(super) fn plain(flight: &Flight, name: Option<String>) -> Labelled {
        Labelled { flight: flight.clone(), name, subject: String::new(), colour: NO_COLOUR }
    }
}
