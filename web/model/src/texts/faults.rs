//! Texts of faults.

use crate::texts::next_event::place;
use crate::texts::{Key, Texts};
use zebu_core::id::ServerId;
use zebu_core::sim::fault::{Fault, MessageAct, MessageRule, TimerAct};
use zebu_core::sim::trace::SpaceNotice;

/// The caption of a fault, and what it means.
pub fn caption(t: &Texts, fault: &Fault) -> (String, String) {
    match fault {
        Fault::Unsteady { from, to, jitter_ms, loss_percent, copy_percent } => (
            t.fill(
                Key::FaultEventUnsteady,
                &[("a", from), ("b", to), ("jitter", jitter_ms), ("loss", loss_percent), ("copies", copy_percent)],
            ),
            t.t(Key::FaultEventUnsteadyWhy),
        ),
        Fault::Message { act, .. } => {
            (t.fill(Key::FaultEventMessage, &[("act", &self::act(t, *act))]), act_why(t, *act))
        }
        Fault::NextMessage(rule) => (self::rule(t, rule), t.t(Key::FaultEventRuleWhy)),
        Fault::ForgetRules => (t.t(Key::FaultEventForget), String::new()),
        Fault::Timer { server, act: TimerAct::Fire } => {
            (t.fill(Key::FaultEventTimerFire, &[("s", server)]), t.t(Key::FaultEventTimerFireWhy))
        }
        Fault::Timer { server, act: TimerAct::Stretch { millis } } => {
            (t.fill(Key::FaultEventTimerStretch, &[("s", server), ("ms", millis)]), t.t(Key::FaultEventTimerStretchWhy))
        }
        Fault::Timer { server, act: TimerAct::Align { with } } => {
            (t.fill(Key::FaultEventTimerAlign, &[("s", server), ("other", with)]), String::new())
        }
        Fault::LoseTail { server } => (t.fill(Key::FaultEventTail, &[("s", server)]), t.t(Key::FaultEventTailWhy)),
        Fault::DiskFull { server, full: true } => {
            (t.fill(Key::FaultEventFull, &[("s", server)]), t.t(Key::FaultEventFullWhy))
        }
        Fault::DiskFull { server, full: false } => (t.fill(Key::FaultEventRoom, &[("s", server)]), String::new()),
        Fault::ClockJump { server, millis } if *millis >= 0 => {
            (t.fill(Key::FaultEventClockAhead, &[("s", server), ("ms", millis)]), t.t(Key::FaultEventClockWhy))
        }
        Fault::ClockJump { server, millis } => (
            t.fill(Key::FaultEventClockBack, &[("s", server), ("ms", &millis.unsigned_abs())]),
            t.t(Key::FaultEventClockBackWhy),
        ),
        Fault::ClockRate { server, percent } => {
            (t.fill(Key::FaultEventClockRate, &[("s", server), ("n", percent)]), t.t(Key::FaultEventClockWhy))
        }
        Fault::Random { seed } => (t.fill(Key::FaultEventChaos, &[("seed", seed)]), t.t(Key::FaultEventChaosWhy)),
        Fault::StopRandom => (t.t(Key::FaultEventCalm), String::new()),
    }
}

/// What is done to a message, as a button says it.
pub fn act(t: &Texts, act: MessageAct) -> String {
    match act {
        MessageAct::Drop => t.t(Key::FaultEventActDrop),
        MessageAct::Duplicate => t.t(Key::FaultEventActDuplicate),
        MessageAct::Hold => t.t(Key::FaultEventActHold),
        MessageAct::Release => t.t(Key::FaultEventActRelease),
        MessageAct::Delay { millis } => t.fill(Key::FaultEventActDelay, &[("ms", &millis)]),
        MessageAct::Now => t.t(Key::FaultEventActNow),
    }
}

/// What that means on a connection.
pub fn act_why(t: &Texts, act: MessageAct) -> String {
    t.t(match act {
        MessageAct::Drop => Key::FaultEventActDropWhy,
        MessageAct::Duplicate => Key::FaultEventActDuplicateWhy,
        MessageAct::Hold | MessageAct::Delay { .. } => Key::FaultEventActHoldWhy,
        MessageAct::Release | MessageAct::Now => Key::FaultEventActReleaseWhy,
    })
}

/// A rule for the next message.
pub fn rule(t: &Texts, rule: &MessageRule) -> String {
    let kind = rule.kind.clone().unwrap_or_else(|| t.t(Key::FaultEventAny));
    let what = match &rule.with {
        Some(with) => format!("{kind} {with}"),
        None => kind,
    };
    let end = |end| match end {
        Some(end) => place(t, end),
        None => t.t(Key::FaultEventAnybody),
    };
    t.fill(
        Key::FaultEventRule,
        &[("act", &act(t, rule.act)), ("what", &what), ("from", &end(rule.from)), ("to", &end(rule.to))],
    )
}

/// What has happened to the room on a machine, and what follows from it.
pub fn space_caption(t: &Texts, server: ServerId, notice: SpaceNotice) -> (String, String) {
    let about = |key| t.fill(key, &[("s", &server)]);
    match notice {
        SpaceNotice::DiskFilled { left: 0 } => (about(Key::FaultEventFull), t.t(Key::FaultEventFilledWhy)),
        SpaceNotice::DiskFilled { .. } => (about(Key::FaultEventNearlyFull), t.t(Key::FaultEventFilledWhy)),
        SpaceNotice::DiskFreed => (about(Key::FaultEventRoom), String::new()),
        SpaceNotice::OutOfMemory => (about(Key::FaultEventNoMemory), t.t(Key::FaultEventNoMemoryWhy)),
    }
}
