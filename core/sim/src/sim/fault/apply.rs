//! Carries out a [`Fault`].

use crate::sim::fault::{ActiveFaults, Fault, MAX_DURATION_MS, MessageAct, RandomFaults, TimerAct};
use crate::sim::net::Position;
use crate::sim::process::Process;
use crate::sim::queue::Due;
use crate::sim::typed::trace::{LossReason, TraceEvent};
use crate::sim::view::Place;
use crate::sim::{CommandError, World};
use alloc::boxed::Box;
use core::time::Duration;
use zebu_protocol::id::ServerId;
use zebu_stream::message::Message;

impl World {
    /// Carries out a fault that [`World::validate_fault`] has accepted.
    pub(in crate::sim) fn apply_fault(&mut self, fault: &Fault) {
        let now = self.now;
        match fault {
            Fault::Unsteady { from, to, jitter_ms, loss_percent, copy_percent } => {
                let jitter = Duration::from_millis((*jitter_ms).into());
                self.net.unsteady(*from, *to, jitter, *loss_percent, *copy_percent);
            }
            Fault::Message { id, act } => self.apply_message_fault(*id, *act),
            Fault::NextMessage(rule) => self.faults.add_rule(rule.clone()),
            Fault::ForgetRules => self.faults.forget_rules(),
            Fault::Timer { server, act } => self.touch_timer(*server, *act),
            Fault::LoseTail { server } => self.on_process(*server, |process| process.disk.lose_tail = true),
            Fault::DiskFull { server, full } => self.on_process(*server, |process| process.disk.full = *full),
            Fault::ClockJump { server, millis } => self.on_process(*server, |process| {
                process.clock.jump(now, *millis);
                process.set_timer();
            }),
            Fault::ClockRate { server, percent } => self.on_process(*server, |process| {
                process.clock.set_rate(now, *percent);
                process.set_timer();
            }),
            Fault::Random { seed } => self.faults.random = Some(Box::new((*seed, RandomFaults::draw_at(*seed, now)))),
            Fault::StopRandom => {
                self.faults.random = None;
                RandomFaults::mend(self);
            }
        }
    }

    fn on_process(&mut self, server: ServerId, change: impl FnOnce(&mut Process)) {
        if let Some(process) = self.processes.of_mut(server) {
            change(process);
        }
    }

    pub(in crate::sim) fn validate_fault(&self, fault: &Fault) -> Result<(), CommandError> {
        let servers = self.processes.len();
        let known =
            |server: ServerId| self.processes.index_of(server).ok_or(CommandError::NoSuchServer { server, servers });
        let at_most = |n: u32, most: u32| if n <= most { Ok(()) } else { Err(CommandError::TooMuch { most }) };
        let timed = |server: ServerId| {
            let process = &self.processes[known(server)?];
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
                at_most(*loss_percent, 90)?;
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
                self.faults.check_room_for_rule()?;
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
                if *percent >= 10 { at_most(*percent, 1000) } else { Err(CommandError::TooLittle { least: 10 }) }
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
        if let Some(dropped) = self.net.act_on_message(self.now, position, act, &mut self.queue) {
            // TCP would repeat it until it closes the connection, and that is what both ends see.
            self.record_loss(&dropped, position.from, position.to, LossReason::Dropped);
            self.reset(position.conn);
        }
    }

    /// Breaks a connection on which a rule has dropped a message.
    pub(in crate::sim) fn on_break(&mut self, conn: u64, message: u64) -> Option<(Place, bool)> {
        let (position, _) = self.net.find_message(message).filter(|(position, _)| position.conn == conn)?;
        self.apply_message_fault(message, MessageAct::Drop);
        Some((position.to, false))
    }

    /// Applies the first rule that matches a new message, and removes the rule.
    pub(in crate::sim) fn apply_rules(&mut self, id: u64) {
        let Some((Position { conn, towards, from, to, .. }, packet)) = self.net.find_message(id) else { return };
        let Message { kind, subject, .. } = self.describe(conn, towards, packet);
        let Some(act) = self.faults.take_rule(from, to, kind.name(), &subject.label()) else { return };

        self.record(|| TraceEvent::Caught { id, from, to, kind, act });
        if act == MessageAct::Drop {
            // The sender is in the middle of a step. The connection breaks after it.
            self.apply_message_fault(id, MessageAct::Hold);
            self.queue.push(self.now, Due::Break { conn, message: id });
        } else {
            self.apply_message_fault(id, act);
        }
    }

    fn touch_timer(&mut self, server: ServerId, act: TimerAct) {
        let now = self.now;
        let other = match act {
            TimerAct::Align { with } => self.processes.index_of(with).and_then(|i| self.processes[i].timer()),
            _ => None,
        };
        let Some(index) = self.processes.index_of(server) else { return };
        let process = &mut self.processes[index];
        let Some(own) = process.timer() else { return };
        match (act, other) {
            (TimerAct::Fire, _) => process.bring_forward(now, now),
            (TimerAct::Stretch { millis }, _) => process.stretch(Duration::from_millis(millis.into())),
            (TimerAct::Align { .. }, Some(other)) if other > own => process.stretch(other.since(own)),
            (TimerAct::Align { .. }, Some(other)) => process.bring_forward(now, other.max(now)),
            (TimerAct::Align { .. }, None) => {}
        }
    }

    /// Begins and ends the random faults that are due.
    pub(in crate::sim) fn on_random_fault(&mut self) {
        let Some(mut faults) = self.faults.random.take() else { return };
        faults.1.act(self);
        self.faults.random = Some(faults);
    }

    /// All faults that are in effect.
    pub fn active_faults(&self) -> ActiveFaults {
        ActiveFaults {
            links: self.net.unsteady_links(),
            servers: self.processes.iter().filter_map(|process| process.faults(self.now)).collect(),
            held: self.net.held_messages(),
            rules: self.faults.rules().to_vec(),
            random_seed: self.faults.random.as_ref().map(|faults| faults.0),
        }
    }

    #[deprecated(note = "renamed to `active_faults`")]
    pub fn troubles(&self) -> ActiveFaults {
        self.active_faults()
    }
}
