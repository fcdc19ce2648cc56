//! Checks and carries out a [`Fault`].

use crate::sim::CommandError;
use crate::sim::cluster::{Cluster, FollowUp};
use crate::sim::command::fault::{MAX_LOSS_PERCENT, MessageRule};
use crate::sim::context::Handled;
use crate::sim::fault::{Fault, MAX_DURATION_MS, MessageAct, TimerAct};
use crate::sim::net::{Direction, Position, Unsteadiness};
use crate::sim::trace::LossReason;
use crate::sim::view::Place;
use core::time::Duration;
use zebu_protocol::id::ServerId;

/// The slowest and the fastest rate of a clock.
const MIN_CLOCK_PERCENT: u32 = 10;
const MAX_CLOCK_PERCENT: u32 = 1000;

const MAX_COPY_PERCENT: u32 = 100;

impl Cluster {
    /// Carries out a fault that [`Cluster::validate_fault`] has accepted.
    pub(super) fn apply_fault(&mut self, fault: &Fault) -> Option<FollowUp> {
        let now = self.cx.now;
        match fault {
            Fault::Unsteady { from, to, jitter_ms, loss_percent, copy_percent } => {
                let jitter = Duration::from_millis((*jitter_ms).into());
                let faults = Unsteadiness { jitter, loss_percent: *loss_percent, copy_percent: *copy_percent };
                self.net.unsteady(*from, *to, faults);
            }
            Fault::Message { id, act } => self.apply_message_fault(*id, *act),
            Fault::NextMessage(rule) => self.net.rules.push(rule.clone()),
            Fault::ForgetRules => self.net.rules.clear(),
            Fault::Timer { server, act } => self.servers.touch_timer(&self.cx, *server, *act),
            Fault::LoseTail { server } => self.servers.on_process(*server, |process| process.disk.lose_tail = true),
            Fault::DiskFull { server, full } => {
                self.servers.on_process(*server, |process| process.disk.full = *full);
                if !full {
                    self.servers.free_disk(*server);
                }
            }
            Fault::ClockJump { server, millis } => self.servers.on_process(*server, |process| {
                process.clock.jump(now, *millis);
                process.set_timer();
            }),
            Fault::ClockRate { server, percent } => self.servers.on_process(*server, |process| {
                process.clock.set_rate(now, *percent);
                process.set_timer();
            }),
            Fault::Random { seed } => return Some(FollowUp::BeginRandomFaults { seed: *seed }),
            Fault::StopRandom => return Some(FollowUp::StopRandomFaults),
        }

        None
    }

    pub(super) fn validate_fault(&self, fault: &Fault) -> Result<(), CommandError> {
        let processes = &self.servers.processes;
        match fault {
            Fault::Unsteady { from, to, jitter_ms, loss_percent, copy_percent } => {
                self.check_link(*from, *to)?;
                at_most(*jitter_ms, MAX_DURATION_MS)?;
                at_most(*loss_percent, MAX_LOSS_PERCENT)?;
                at_most(*copy_percent, MAX_COPY_PERCENT)
            }
            Fault::Message { id, act } => self.check_message_act(*id, *act),
            Fault::NextMessage(rule) => self.check_rule(rule),
            Fault::Timer { server, act } => {
                self.check_timer(*server)?;
                match act {
                    TimerAct::Fire => Ok(()),
                    TimerAct::Stretch { millis } => at_most(*millis, MAX_DURATION_MS),
                    TimerAct::Align { with } => self.check_timer(*with),
                }
            }
            Fault::LoseTail { server } | Fault::DiskFull { server, .. } => processes.known(*server).map(|_| ()),
            Fault::ClockJump { server, millis } => {
                processes.known(*server)?;
                at_most(millis.unsigned_abs(), MAX_DURATION_MS)
            }
            Fault::ClockRate { server, percent } => {
                processes.known(*server)?;
                if *percent < MIN_CLOCK_PERCENT {
                    return Err(CommandError::TooLittle { least: MIN_CLOCK_PERCENT });
                }
                at_most(*percent, MAX_CLOCK_PERCENT)
            }
            Fault::ForgetRules | Fault::Random { .. } | Fault::StopRandom => Ok(()),
        }
    }

    /// Checks that a server has a timer that runs.
    fn check_timer(&self, server: ServerId) -> Result<(), CommandError> {
        let process = self.servers.processes.running(server)?;
        if process.paused {
            return Err(CommandError::Paused(server));
        }
        if process.timer().is_none() {
            return Err(CommandError::NoTimer(server));
        }
        Ok(())
    }

    fn check_rule(&self, rule: &MessageRule) -> Result<(), CommandError> {
        self.net.check_room_for_rule()?;
        for place in [rule.from, rule.to] {
            if let Some(Place::Server(server)) = place {
                self.servers.processes.known(server)?;
            }
        }
        match rule.act {
            MessageAct::Delay { millis } => at_most(millis, MAX_DURATION_MS),
            MessageAct::Drop | MessageAct::Duplicate | MessageAct::Hold => Ok(()),
            MessageAct::Release | MessageAct::Now => Err(CommandError::NoRule(rule.act)),
        }
    }

    fn check_message_act(&self, id: u64, act: MessageAct) -> Result<(), CommandError> {
        let (position, _) = self.net.find_message(id).ok_or(CommandError::NoSuchMessage(id))?;
        match act {
            MessageAct::Release if !position.held => Err(CommandError::NotHeld(id)),
            MessageAct::Hold if position.held => Err(CommandError::HeldAlready(id)),
            MessageAct::Delay { millis } => at_most(millis, MAX_DURATION_MS),
            MessageAct::Now => self.can_come_now(id, position),
            _ => Ok(()),
        }
    }

    /// Checks whether a message can arrive now. The order within a connection is never changed.
    fn can_come_now(&self, id: u64, position: Position) -> Result<(), CommandError> {
        let Direction { from, to } = position.direction;
        if self.net.is_cut(from, to) {
            return Err(CommandError::LinkCut(id));
        }
        if let Place::Server(server) = to
            && self.is_paused(to)
        {
            return Err(CommandError::Paused(server));
        }
        if position.ahead > 0 {
            return Err(CommandError::NotFirst { ahead: position.ahead });
        }
        Ok(())
    }

    fn apply_message_fault(&mut self, id: u64, act: MessageAct) {
        let Some((position, _)) = self.net.find_message(id) else { return };
        if let Some(dropped) = self.net.act_on_message(self.cx.now, position, act, &mut self.cx.queue) {
            // TCP never loses a single message. It would repeat the message until it closes the connection. So both
            // ends see a reset.
            dropped.record_loss(&mut self.cx, position.direction, LossReason::Dropped);
            self.reset(position.channel.conn);
        }
    }

    /// Breaks a connection on which a rule has dropped a message.
    pub(super) fn on_break(&mut self, conn: u64, message: u64) -> Option<Handled> {
        let (position, _) = self.net.find_message(message).filter(|(position, _)| position.channel.conn == conn)?;
        self.apply_message_fault(message, MessageAct::Drop);
        Some(Handled::notable(position.direction.to))
    }
}

fn at_most(value: u32, most: u32) -> Result<(), CommandError> {
    if value <= most { Ok(()) } else { Err(CommandError::TooMuch { most }) }
}
