//! Holds, delays, copies and removes single messages.

use super::{Net, Packet, Payload};
use crate::sim::command::fault::MessageAct;
use crate::sim::queue::Queue;
use crate::sim::view::Place;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::collections::order;
use zebu_protocol::time::Instant;

/// Where a message is. It is valid until the network changes.
#[derive(Clone, Copy)]
pub(crate) struct Position {
    pub conn: u64,
    pub towards: u8,
    pub from: Place,
    pub to: Place,
    /// The number of messages before it.
    pub ahead: usize,
    pub held: bool,
}

impl Net {
    /// Packets that open and close a connection are no messages.
    pub fn find_message(&self, id: u64) -> Option<(Position, &Packet)> {
        self.conns.iter().find_map(|(number, conn)| {
            [0u8, 1].into_iter().find_map(|towards| {
                let mut packets = conn.channels[usize::from(towards)].queue.iter().enumerate();
                let (ahead, packet) = packets.find(|(_, packet)| packet.id == id)?;

                let (from, to) = (conn.ends[usize::from(1 - towards)], conn.ends[usize::from(towards)]);
                let position = Position { conn: *number, towards, from, to, ahead, held: packet.held };
                (!matches!(packet.payload, Payload::Syn | Payload::Fin)).then_some((position, packet))
            })
        })
    }

    /// Returns the message if it was dropped. Its connection must then be reset.
    pub fn act_on_message(&mut self, now: Instant, at: Position, act: MessageAct, queue: &mut Queue) -> Option<Packet> {
        let channel = &mut self.conns.get_mut(&at.conn)?.channels[usize::from(at.towards)];
        let packet = channel.queue.get_mut(at.ahead)?;
        match act {
            MessageAct::Hold => packet.held = true,
            MessageAct::Release => packet.held = false,
            MessageAct::Delay { millis } => packet.due = packet.due.max(now) + Duration::from_millis(millis.into()),
            MessageAct::Now => (packet.due, packet.held) = (now, false),
            MessageAct::Duplicate => self.copy(at.conn, at.towards, at.ahead),
            MessageAct::Drop => return channel.queue.remove(at.ahead),
        }

        self.reschedule(now, at.conn, at.towards, queue);
        None
    }

    /// The messages that are held, and those that wait behind them.
    pub fn held_messages(&self) -> Vec<u64> {
        let channels = self.conns.values().flat_map(|conn| &conn.channels);
        let packets = channels.flat_map(|channel| channel.queue.iter().skip_while(|packet| !packet.held));

        let mut held: Vec<u64> = packets.map(|packet| packet.id).collect();
        order::sort(&mut held);
        held
    }
}
