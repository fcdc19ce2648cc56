//! The picture of a figure. All figures have the same one: clients and servers, and beside or below them what each
//! server has. So the seat of the first figures stands where the log of the later ones does.

mod clients;
mod holdings;
mod messages;
mod places;
mod servers;
mod znodes;

pub(super) use messages::is_shown;

use super::facts::FigureFacts;
use super::figure::Figure;
use super::moves::{Handle, Move};
use crate::drawing::{Drawing, Group};
use crate::geometry::Point;
use crate::pictures::stage::traffic::Traffic;
use crate::texts::Texts;
use places::Places;
use std::rc::Rc;
use zebu_core::sim::view::Flight;

/// What a picture is made from.
#[derive(Clone, Copy)]
pub(super) struct PictureSubject<'a> {
    pub figure: &'a Figure,
    pub facts: &'a FigureFacts,
    pub flights: &'a [Flight],
    pub buttons: &'a [Button],
    pub texts: &'a Texts,
}

#[derive(Clone, Copy)]
pub(super) struct Button {
    pub step: Move,
    pub is_enabled: bool,
    /// "Show me" is about to press it.
    pub is_next: bool,
}

#[derive(Clone, PartialEq)]
pub struct FigurePicture {
    pub drawing: Drawing,
    /// The messages that move over it.
    pub traffic: Rc<Traffic>,
    /// The page lays them over it, always in the same order.
    pub controls: Vec<Control>,
    pub type_size: f64,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Control {
    pub step: Move,
    pub label: String,
    /// Its middle.
    pub at: Point,
    /// The size of what it covers, if the drawing shows it. Otherwise it shows its label.
    pub diameter: Option<f64>,
    pub is_enabled: bool,
    pub is_next: bool,
}

/// What all parts are drawn from.
struct FigureCanvas<'a> {
    subject: PictureSubject<'a>,
    places: Places,
    /// The type size, by which everything is measured.
    size: f64,
}

pub(super) fn draw(subject: &PictureSubject<'_>, size: (f64, f64)) -> FigurePicture {
    let places = Places::new(subject.figure, size);
    let canvas = FigureCanvas { subject: *subject, size: places.size, places };

    let mut root = Group::new("figure", "");
    let holdings = if subject.figure.topic.is_about_znodes() { canvas.znodes() } else { canvas.holdings() };
    for layer in [canvas.cables(), canvas.connections(), canvas.servers(), canvas.clients(), holdings] {
        root.add(layer);
    }

    FigurePicture {
        drawing: Drawing { size, root: Rc::new(root) },
        traffic: Rc::new(canvas.traffic()),
        controls: subject.buttons.iter().map(|button| canvas.control(*button)).collect(),
        type_size: canvas.size,
    }
}

impl FigureCanvas<'_> {
    fn control(&self, Button { step, is_enabled, is_next }: Button) -> Control {
        let (places, facts) = (&self.places, self.subject.facts);
        let (at, diameter) = match step.handle() {
            Handle::Request(client) => (places.below_client(client, places::BUTTON), None),
            Handle::Client(client) => (places.client(client).moved(self.size * 0.7, 0.0), Some(self.size * 3.8)),
            Handle::Server(server) => (places.server(server, facts), Some(places.radius * 2.0 + self.size * 1.8)),
            Handle::Cable(a, b) => (self.middle_of_cable(a, b), Some(self.size * 3.0)),
            Handle::Power => (places.power_button(), None),
            Handle::Time => (places.wait_button(), None),
        };
        Control { step, label: step.label().text(self.subject.texts), at, diameter, is_enabled, is_next }
    }

    /// Whether the reader can press this part of the picture.
    fn is_offered(&self, handle: Handle) -> bool {
        self.subject.buttons.iter().any(|button| button.step.handle() == handle && button.is_enabled)
    }
}
