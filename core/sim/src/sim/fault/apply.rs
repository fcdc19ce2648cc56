//! Carries out a [`Fault`].

use crate::sim::fault::RandomFaults;
use crate::sim::fault::{
    ActiveFaults, Fault, FaultyServer, LONGEST_MS, MOST_RULES, MessageAct, MessageRule, TimerAct, UnsteadyLink,
};
use crate::sim::label::Described;
use crate::sim::net::Payload;
use crate::sim::queue::Due;
use crate::sim::trace::{LossReason, TraceEvent};
use crate::sim::view::Place;
use crate::sim::{CommandError, World};
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::collections::order;
use zebu_protocol::id::ServerId;

/// The position of a message: its connection, its direction, and the number of messages before it.
#[derive(Clone, Copy)]
struct Position {
    conn: u64,
    towards: u8,
    ahead: usize,
    held: bool,
}

impl World {
    /// Carries out a fault that [`World::validate_fault`] has accepted.
    pub(in crate::sim) fn apply_fault(&mut self, fault: &Fault) {
        match fault {
            Fault::Unsteady { from, to, jitter_ms, loss_percent, copy_percent } => {
                let jitter = Duration::from_millis((*jitter_ms).into());
                self.net.unsteady(*from, *to, jitter, *loss_percent, *copy_percent);
            }
            Fault::Message { id, act } => self.apply_message_fault(*id, *act),
            Fault::NextMessage(rule) => self.rules.push(rule.clone()),
            Fault::ForgetRules => self.rules.clear(),
            Fault::Timer { server, act } => self.touch_timer(*server, *act),
            Fault::LoseTail { server } => self.on_process(*server, |p, _| p.disk.lose_tail = true),
            Fault::DiskFull { server, full } => self.on_process(*server, |p, _| p.disk.full = *full),
            Fault::ClockJump { server, millis } => self.on_process(*server, |p, now| {
                p.clock.jump(now, *millis);
                p.set_timer();
            }),
            Fault::ClockRate { server, percent } => self.on_process(*server, |p, now| {
                p.clock.set_rate(now, *percent);
                p.set_timer();
            }),
            Fault::Random { seed } => {
                self.random_faults = Some(Box::new((*seed, RandomFaults::draw_at(*seed, self.now))))
            }
            Fault::StopRandom => {
                self.random_faults = None;
                RandomFaults::mend(self);
            }
        }
    }

    fn on_process(
        &mut self,
        server: ServerId,
        f: impl FnOnce(&mut crate::sim::process::Process, zebu_protocol::time::Instant),
    ) {
        let now = self.now;
        if let Some(process) = self.index(server).and_then(|i| self.processes.get_mut(i)) {
            f(process, now);
        }
    }

    pub(in crate::sim) fn validate_fault(&self, fault: &Fault) -> Result<(), CommandError> {
        let servers = self.processes.len();
        let known = |server: ServerId| self.index(server).ok_or(CommandError::NoSuchServer { server, servers });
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
                at_most(*jitter_ms, LONGEST_MS)?;
                at_most(*loss_percent, 90)?;
                at_most(*copy_percent, 100)
            }
            Fault::Message { id, act } => {
                let position = self.find_message(*id).ok_or(CommandError::NoSuchMessage(*id))?;
                match act {
                    MessageAct::Release if !position.held => Err(CommandError::NotHeld(*id)),
                    MessageAct::Hold if position.held => Err(CommandError::HeldAlready(*id)),
                    MessageAct::Delay { millis } => at_most(*millis, LONGEST_MS),
                    MessageAct::Now => self.can_come_now(*id, position),
                    _ => Ok(()),
                }
            }
            Fault::NextMessage(rule) => {
                if self.rules.len() >= MOST_RULES {
                    return Err(CommandError::TooManyRules);
                }
                for place in [rule.from, rule.to].into_iter().flatten() {
                    if let Place::Server(server) = place {
                        known(server)?;
                    }
                }
                match rule.act {
                    MessageAct::Delay { millis } => at_most(millis, LONGEST_MS),
                    MessageAct::Drop | MessageAct::Duplicate | MessageAct::Hold => Ok(()),
                    MessageAct::Release | MessageAct::Now => Err(CommandError::NoRule(rule.act)),
                }
            }
            Fault::Timer { server, act } => {
                timed(*server)?;
                match act {
                    TimerAct::Fire => Ok(()),
                    TimerAct::Stretch { millis } => at_most(*millis, LONGEST_MS),
                    TimerAct::Align { with } => timed(*with),
                }
            }
            Fault::LoseTail { server } | Fault::DiskFull { server, .. } => known(*server).map(|_| ()),
            Fault::ClockJump { server, millis } => {
                known(*server)?;
                at_most(millis.unsigned_abs(), LONGEST_MS)
            }
            Fault::ClockRate { server, percent } => {
                known(*server)?;
                if *percent >= 10 { at_most(*percent, 1000) } else { Err(CommandError::TooLittle { least: 10 }) }
            }
            Fault::ForgetRules | Fault::Random { .. } | Fault::StopRandom => Ok(()),
        }
    }

    /// Checks whether a message can arrive now. The order within a connection is never changed.
    fn can_come_now(&self, id: u64, position: Position) -> Result<(), CommandError> {
        let Some(conn) = self.net.conns.get(&position.conn) else { return Err(CommandError::NoSuchMessage(id)) };
        let (from, to) = (conn.ends[usize::from(1 - position.towards)], conn.ends[usize::from(position.towards)]);
        if self.net.is_cut(from, to) {
            return Err(CommandError::LinkCut(id));
        }
        if let Place::Server(server) = to
            && self.is_paused(to)
        {
            return Err(CommandError::Paused(server));
        }
        if position.ahead > 0 { Err(CommandError::NotFirst { ahead: position.ahead }) } else { Ok(()) }
    }

    fn find_message(&self, id: u64) -> Option<Position> {
        self.net.conns.iter().find_map(|(conn, c)| {
            [0u8, 1].into_iter().find_map(|towards| {
                let queue = &c.channels[usize::from(towards)].queue;
                let ahead = queue.iter().position(|p| p.id == id)?;
                let packet = queue.get(ahead)?;
                if matches!(packet.payload, Payload::Syn | Payload::Fin) {
                    return None;
                }
                Some(Position { conn: *conn, towards, ahead, held: packet.held })
            })
        })
    }

    fn apply_message_fault(&mut self, id: u64, act: MessageAct) {
        let Some(position) = self.find_message(id) else { return };
        if act == MessageAct::Drop {
            self.drop_message(position);
            return;
        }
        let now = self.now;
        let Some(conn) = self.net.conns.get_mut(&position.conn) else { return };
        let channel = &mut conn.channels[usize::from(position.towards)];
        let Some(packet) = channel.queue.get_mut(position.ahead) else { return };
        match act {
            MessageAct::Hold => packet.held = true,
            MessageAct::Release => packet.held = false,
            MessageAct::Delay { millis } => packet.due = packet.due.max(now) + Duration::from_millis(millis.into()),
            MessageAct::Now => {
                packet.due = now;
                packet.held = false;
            }
            MessageAct::Duplicate => self.net.copy(position.conn, position.towards, position.ahead),
            MessageAct::Drop => {}
        }
        self.net.reschedule(now, position.conn, position.towards, &mut self.queue);
    }

    /// Drops a message. TCP would repeat it until it closes the connection, and that is what both ends see.
    fn drop_message(&mut self, position: Position) {
        let Some(conn) = self.net.conns.get_mut(&position.conn) else { return };
        let towards = usize::from(position.towards);
        let (from, to) = (conn.ends[1 - towards], conn.ends[towards]);
        if let Some(packet) = conn.channels[towards].queue.remove(position.ahead) {
            self.record_loss(&packet, from, to, LossReason::Dropped);
        }
        self.reset(position.conn);
    }

    /// Breaks a connection on which a rule has dropped a message.
    pub(in crate::sim) fn on_break(&mut self, conn: u64, message: u64) -> Option<(Place, bool)> {
        let position = self.find_message(message).filter(|position| position.conn == conn)?;
        let place = self.net.conns.get(&conn)?.ends[usize::from(position.towards)];
        self.drop_message(position);
        Some((place, false))
    }

    pub(in crate::sim) fn can_break(&self, conn: u64, message: u64) -> bool {
        self.find_message(message).is_some_and(|position| position.conn == conn)
    }

    /// Applies the first rule that matches a new message, and removes the rule.
    pub(in crate::sim) fn apply_rules(&mut self, conn: u64, towards: u8, id: u64) {
        let Some(c) = self.net.conns.get(&conn) else { return };
        let (from, to) = (c.ends[usize::from(1 - towards)], c.ends[usize::from(towards)]);
        let Some(packet) = c.channels[usize::from(towards)].queue.iter().rfind(|p| p.id == id) else { return };
        if matches!(packet.payload, Payload::Syn | Payload::Fin) {
            return;
        }
        let Described { kind, label, .. } = self.describe(conn, towards, packet);
        let fits = |rule: &MessageRule| {
            rule.kind.as_ref().is_none_or(|k| *k == kind)
                && rule.from.is_none_or(|f| f == from)
                && rule.to.is_none_or(|t| t == to)
                && rule.with.as_ref().is_none_or(|w| label.contains(w.as_str()))
        };
        let Some(index) = self.rules.iter().position(fits) else { return };
        let act = self.rules.remove(index).act;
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
            TimerAct::Align { with } => self.index(with).and_then(|i| self.processes[i].timer()),
            _ => None,
        };
        let Some(index) = self.index(server) else { return };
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
        let Some(mut faults) = self.random_faults.take() else { return };
        faults.1.act(self);
        self.random_faults = Some(faults);
    }

    /// All faults that are in effect.
    pub fn active_faults(&self) -> ActiveFaults {
        let links =
            self.net.links.iter().filter(|(_, path)| path.is_unsteady()).map(|((from, to), path)| UnsteadyLink {
                from: *from,
                to: *to,
                jitter_ms: u32::try_from(path.jitter.as_millis()).unwrap_or(u32::MAX),
                loss_percent: path.loss,
                copy_percent: path.copies,
                resent: path.resent,
                copies: path.copied,
            });
        let quiet = |p: &FaultyServer| {
            p.disk_ms == 0
                && !(p.full || p.fails || p.loses_tail)
                && p.ahead_us.abs() < 1000
                && p.clock_percent == 100
                && p.stretched_ms == 0
        };
        let servers = self.processes.iter().map(|p| FaultyServer {
            server: p.id,
            disk_ms: u32::try_from(p.disk.extra.as_millis()).unwrap_or(u32::MAX),
            full: p.disk.full,
            fails: p.disk.fail_next,
            loses_tail: p.disk.lose_tail,
            ahead_us: p.clock.ahead_us(self.now),
            clock_percent: p.clock.percent(),
            stretched_ms: u32::try_from(p.stretched().as_millis()).unwrap_or(u32::MAX),
        });
        let mut held = Vec::new();
        for channel in self.net.conns.values().flat_map(|c| &c.channels) {
            held.extend(channel.queue.iter().skip_while(|p| !p.held).map(|p| p.id));
        }
        order::sort(&mut held);
        ActiveFaults {
            links: links.collect(),
            servers: servers.filter(|s| !quiet(s)).collect(),
            held,
            rules: self.rules.clone(),
            random_seed: self.random_faults.as_ref().map(|c| c.0),
        }
    }

    #[deprecated(note = "renamed to `active_faults`")]
    pub fn troubles(&self) -> ActiveFaults {
        self.active_faults()
    }
}
