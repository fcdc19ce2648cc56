//! Rules that wait for a message, to drop, delay, copy or hold it.

use crate::sim::CommandError;
use crate::sim::actor::Actors;
use crate::sim::command::fault::{MAX_RULES, MessageAct, MessageRule};
use crate::sim::context::Context;
use crate::sim::net::{Direction, Net};
use crate::sim::queue::Due;
use crate::sim::trace::TraceEvent;
use crate::sim::view::Place;
use zebu_stream::message::Message;

impl Net {
    pub fn check_room_for_rule(&self) -> Result<(), CommandError> {
        if self.rules.len() < MAX_RULES { Ok(()) } else { Err(CommandError::TooManyRules) }
    }

    /// Applies the first rule that matches a new message, and removes the rule.
    pub(super) fn apply_rules(&mut self, cx: &mut Context, actors: &Actors, id: u64) {
        let Some((position, packet)) = self.find_message(id) else { return };
        let Direction { from, to } = position.direction;
        let Message { kind, subject, .. } = packet.describe(actors, to);
        let Some(act) = self.take_rule(from, to, kind.name(), &subject.label()) else { return };

        cx.record(|| TraceEvent::Caught { id, from, to, kind, act });
        if act == MessageAct::Drop {
            // Dropping a message resets its connection, but the sender is in the middle of a step and can't be told
            // now. So the message is only held here. `Due::Break` drops it after the step.
            self.act_on_message(cx.now, position, MessageAct::Hold, &mut cx.queue);
            cx.queue.push(cx.now, Due::Break { conn: position.channel.conn, message: id });
        } else {
            self.act_on_message(cx.now, position, act, &mut cx.queue);
        }
    }

    /// Removes the first rule that matches a message, and returns what it does.
    fn take_rule(&mut self, from: Place, to: Place, kind: &str, label: &str) -> Option<MessageAct> {
        let matches = |rule: &MessageRule| {
            rule.kind.as_ref().is_none_or(|wanted| wanted == kind)
                && rule.from.is_none_or(|wanted| wanted == from)
                && rule.to.is_none_or(|wanted| wanted == to)
                && rule.with.as_ref().is_none_or(|wanted| label.contains(wanted.as_str()))
        };

        let index = self.rules.iter().position(matches)?;
        Some(self.rules.remove(index).act)
    }
}
