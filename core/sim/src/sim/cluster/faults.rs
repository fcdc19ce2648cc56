//! Checks and carries out a [`Fault`].

use crate::sim::CommandError;
use crate::sim::cluster::{Cluster, FollowUp};
use crate::sim::command::fault::MAX_LOSS_PERCENT;
use crate::sim::fault::{Fault, MAX_DURATION_MS, MessageAct, TimerAct};
use crate::sim::net::Position;
use crate::sim::typed::trace::LossReason;
use crate::sim::view::Place;
use core::time::Duration;
use zebu_protocol::id::ServerId;

/// The slowest and the fastest rate of a clock.
const MIN_CLOCK_PERCENT: u32 = 10;
const MAX_CLOCK_PERCENT: u32 = 1000;

impl Cluster {
    /// Carries out a fault that [`Cluster::validate_fault`] has accepted.
    pub(super) fn apply_fault(&mut self, fault: &Fault) -> Option<FollowUp> {
        let now = self.cx.now;
        match fault {
            Fault::Unsteady { from, to, jitter_ms, loss_percent, copy_percent } => {
                let jitter = Duration::from_millis((*jitter_ms).into());
                self.net.unsteady(*from, *to, jitter, *loss_percent, *copy_percent);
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
        let known = |server| self.servers.processes.known(server);
        let at_most = |n: u32, most: u32| if n <= most { Ok(()) } else { Err(CommandError::TooMuch { most }) };
        let timed = |server: ServerId| {
            let process = &self.servers.processes[known(server)?];
            match process.timer() {
                _ if !process.is_running() => Err(CommandError::Down(server)),
                _ if process.paused => Err(CommandError::Paused(server)),
                None => Err(CommandError::NoTimer(server)),
                Some(_) => Ok(()),
            }
        };
        match fault {
            Fault::Unsteady { from, to, jitter_ms, loss_percent, copy_percent } => {
                known(*from)?;
                known(*to)?;
                if from == to {
                    return Err(CommandError::LinkToItself(*from));
                }
                at_most(*jitter_ms, MAX_DURATION_MS)?;
                at_most(*loss_percent, MAX_LOSS_PERCENT)?;
                at_most(*copy_percent, 100)
            }
            Fault::Message { id, act } => {
                let (position, _) = self.net.find_message(*id).ok_or(CommandError::NoSuchMessage(*id))?;
                match act {
                    MessageAct::Release if !position.held => Err(CommandError::NotHeld(*id)),
                    MessageAct::Hold if position.held => Err(CommandError::HeldAlready(*id)),
                    MessageAct::Delay { millis } => at_most(*millis, MAX_DURATION_MS),
                    MessageAct::Now => self.can_come_now(*id, position),
                    _ => Ok(()),
                }
            }
            Fault::NextMessage(rule) => {
                self.net.check_room_for_rule()?;
                for place in [rule.from, rule.to].into_iter().flatten() {
                    if let Place::Server(server) = place {
                        known(server)?;
                    }
                }
                match rule.act {
                    MessageAct::Delay { millis } => at_most(millis, MAX_DURATION_MS),
                    MessageAct::Drop | MessageAct::Duplicate | MessageAct::Hold => Ok(()),
                    MessageAct::Release | MessageAct::Now => Err(CommandError::NoRule(rule.act)),
                }
            }
            Fault::Timer { server, act } => {
                timed(*server)?;
                match act {
                    TimerAct::Fire => Ok(()),
                    TimerAct::Stretch { millis } => at_most(*millis, MAX_DURATION_MS),
                    TimerAct::Align { with } => timed(*with),
                }
            }
            Fault::LoseTail { server } | Fault::DiskFull { server, .. } => known(*server).map(|_| ()),
            Fault::ClockJump { server, millis } => {
                known(*server)?;
                at_most(millis.unsigned_abs(), MAX_DURATION_MS)
            }
            Fault::ClockRate { server, percent } => {
                known(*server)?;
                if *percent < MIN_CLOCK_PERCENT {
                    return Err(CommandError::TooLittle { least: MIN_CLOCK_PERCENT });
                }
                at_most(*percent, MAX_CLOCK_PERCENT)
            }
            Fault::ForgetRules | Fault::Random { .. } | Fault::StopRandom => Ok(()),
        }
    }

    /// Checks whether a message can arrive now. The order within a connection is never changed.
    fn can_come_now(&self, id: u64, Position { from, to, ahead, .. }: Position) -> Result<(), CommandError> {
        match to {
            _ if self.net.is_cut(from, to) => Err(CommandError::LinkCut(id)),
            Place::Server(server) if self.is_paused(to) => Err(CommandError::Paused(server)),
            _ if ahead > 0 => Err(CommandError::NotFirst { ahead }),
            _ => Ok(()),
        }
    }

    fn apply_message_fault(&mut self, id: u64, act: MessageAct) {
        let Some((position, _)) = self.net.find_message(id) else { return };
        if let Some(dropped) = self.net.act_on_message(self.cx.now, position, act, &mut self.cx.queue) {
            // TCP would repeat it until it closes the connection, and that is what both ends see.
            self.net.record_loss(&mut self.cx, &dropped, position.from, position.to, LossReason::Dropped);
            self.reset(position.conn);
        }
    }

    /// Breaks a connection on which a rule has dropped a message.
    pub(super) fn on_break(&mut self, conn: u64, message: u64) -> Option<(Place, bool)> {
        let (position, _) = self.net.find_message(message).filter(|(position, _)| position.conn == conn)?;
        self.apply_message_fault(message, MessageAct::Drop);
        Some((position.to, false))
    }
}
