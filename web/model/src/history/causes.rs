//! Why each message was sent, so that a write or a vote can be followed through its consequences. It is read from the
//! order of the events, which real servers report too.

use zebu_core::id::Zxid;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::Place;
use zebu_core::stream::message::{Message, MessageKind};

/// How many arrivals back the message is looked for that a sync was made for.
const LOOK_BACK: usize = 400;

/// What has made a server or a client send a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trigger {
    /// The client makes a request.
    Request,
    /// The message with this id has arrived.
    Message(u64),
    /// The disk has finished a sync, for which the reaction to this message has waited.
    Sync(Option<u64>),
    /// A timer, a start, a command or a change of a connection.
    Other,
}

/// A message that has arrived.
#[derive(Clone, Copy)]
pub(super) struct Arrival<'a> {
    pub id: u64,
    pub from: Place,
    pub to: Place,
    pub message: &'a Message,
}

/// What is being reacted to, and where.
#[derive(Clone, Debug, Default)]
pub(super) struct Causes {
    moment: u64,
    current: Option<(Place, Trigger)>,
}

impl Trigger {
    /// The message before this one in the chain of causes.
    pub fn message(self) -> Option<u64> {
        match self {
            Trigger::Message(id) => Some(id),
            Trigger::Sync(id) => id,
            Trigger::Request | Trigger::Other => None,
        }
    }
}

impl Causes {
    pub fn observe(&mut self, event: &TraceEvent, moment: u64) {
        self.current = match event {
            TraceEvent::Delivered { id, to, .. } => Some((*to, Trigger::Message(*id))),
            TraceEvent::Synced { server, .. } => Some((Place::Server(*server), Trigger::Sync(None))),
            TraceEvent::Asked { client, .. } => Some((Place::Client(*client), Trigger::Request)),
            TraceEvent::Command { .. } => None,
            _ if moment == self.moment => self.current,
            _ => None,
        };
        self.moment = moment;
    }

    /// The cause of a message that is sent now. `arrivals` are newest first.
    pub fn of<'a>(
        &self,
        from: Place,
        to: Place,
        message: &Message,
        arrivals: impl Iterator<Item = Arrival<'a>> + Clone,
    ) -> Trigger {
        match self.current.filter(|(place, _)| *place == from) {
            Some((_, Trigger::Sync(_))) => {
                // One sync serves many writes, so the zxid decides. Without one, this answers the receiver's last message.
                let mut here = arrivals.take(LOOK_BACK).filter(|arrival| arrival.to == from);
                let same_write = |zxid| here.clone().find(|arrival| arrival.message.subject.zxid() == Some(zxid));
                let waited =
                    written_zxid(message).and_then(same_write).or_else(|| here.find(|arrival| arrival.from == to));
                Trigger::Sync(waited.map(|arrival| arrival.id))
            }
            Some((_, trigger)) => trigger,
            None => Trigger::Other,
        }
    }
}

/// The write that a message is a step of. Other messages only name the end of a history or the start of an epoch.
fn written_zxid(message: &Message) -> Option<Zxid> {
    use MessageKind::{Ack, Commit, CommitAndActivate, Inform, InformAndActivate, Operation};

    match message.kind {
        Ack | Commit | CommitAndActivate | Inform | InformAndActivate | Operation(_) => {
            message.subject.zxid().filter(|zxid| zxid.counter() > 0)
        }
        _ => None,
    }
}
