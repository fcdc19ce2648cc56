//! Aligns the clocks of several recordings.

use std::collections::{BTreeMap, HashMap};
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;
use zebu_stream::{Item, ServerStep};

/// The microseconds to add to each server's clock, so that no message arrives before it was sent.
pub(super) fn offsets(steps: impl Iterator<Item = ServerStep>) -> BTreeMap<ServerId, i64> {
    // If a message occurs several times, its last arrival is still after its first sending.
    let mut times = HashMap::<_, (Option<Instant>, Option<Instant>)>::new();
    for step in steps {
        for item in step.items {
            match item {
                Item::Sent(message) if !message.repeats() && message.epoch.is_some() => {
                    times
                        .entry((step.server, message.peer, message.kind, message.label))
                        .or_default()
                        .0
                        .get_or_insert(step.at);
                }
                Item::Received(message) if !message.repeats() && message.epoch.is_some() => {
                    times.entry((message.peer, step.server, message.kind, message.label)).or_default().1 =
                        Some(step.at);
                }
                _ => {}
            }
        }
    }
    let mut fastest = BTreeMap::new();
    for ((from, to, ..), (sent, received)) in times {
        if let Some((sent, received)) = sent.zip(received) {
            let least = fastest.entry((from, to)).or_insert(i64::MAX);
            *least = (received.0.cast_signed() - sent.0.cast_signed()).min(*least);
        }
    }
    // Each clock is set by a neighbour's, as NTP does it: both directions are taken to be equally fast.
    let mut offsets: BTreeMap<ServerId, i64> = fastest.keys().map(|(from, _)| (*from, 0)).take(1).collect();
    for (from, to) in fastest.keys().flat_map(|(a, b)| [(*a, *b), (*b, *a)]).cycle().take(2 * fastest.len().pow(2)) {
        let Some(known) = offsets.get(&from).copied() else { continue };
        let ahead = match (fastest.get(&(from, to)), fastest.get(&(to, from))) {
            (Some(there), Some(back)) if *there < 0 || *back < 0 => (there - back) / 2,
            (Some(there), None) => *there,
            (None, Some(back)) => -back,
            _ => 0,
        };
        offsets.entry(to).or_insert(known - ahead);
    }
    offsets
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_protocol::id::{Epoch, Zxid};
    use zebu_protocol::wire::peer::PeerMsg;
    use zebu_stream::ServerMessage;

    #[test]
    fn clocks_that_are_minutes_apart_are_aligned_by_their_messages() {
        let clock = |server: i64| [900_000_000, 600_000_000, 1_020_000_000][server as usize - 1];
        let message = |peer| ServerMessage::of_packet(ServerId(peer), &PeerMsg::Ack { zxid: Zxid::new(Epoch(1), 1) });
        let steps = [(3, 1), (1, 3), (3, 2), (2, 3)].into_iter().flat_map(|(from, to)| {
            [(from, 0, Item::Sent(message(to))), (to, 150, Item::Received(message(from)))].map(
                |(server, delay, item)| ServerStep {
                    at: Instant(clock(server) + delay),
                    server: ServerId(server),
                    items: vec![item],
                },
            )
        });
        assert_eq!(offsets(steps).into_values().collect::<Vec<_>>(), [0, 300_000_000, -120_000_000]);
    }
}
