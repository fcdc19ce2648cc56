//! Position reports.
//!
//! A report only tells its receiver how far the sender has come, and nothing answers it. It has the form of a
//! vote, so as a message it would look like an election. In a world that people watch it therefore takes no time and is
//! no event. In a sweep it is a message like any other, with all that may happen to one.

use crate::sim::servers::ServerDriver;
use zebu_protocol::id::ServerId;
use zebu_protocol::input::Input;
use zebu_protocol::wire::notification::Notification;
use zebu_protocol::zab::is_position_report;

impl ServerDriver<'_> {
    /// Whether `note` is a position report that needs no message.
    pub(super) fn passes_unseen(&self, note: &Notification) -> bool {
        !self.cx.options.is_sweep() && is_position_report(note)
    }

    /// Passes the reports of this step to the receivers that they reach. The others are lost, as any notification may be.
    pub(in crate::sim::servers) fn deliver_position_reports(&mut self) {
        let (from, sender) = (self.id(), self.index);
        for (to, notification) in core::mem::take(&mut self.process_mut().position_reports) {
            let Some(receiver) = self.reached_by_report(to) else { continue };
            self.index = receiver;
            self.drive(Input::Notification { from, notification });
            self.index = sender;
        }
    }

    /// The index of server `to`, if it serves and the election connection to it works.
    fn reached_by_report(&self, to: ServerId) -> Option<usize> {
        let conn = self.process().election_conns.get(&to)?.conn?;
        let index = self.processes.index_of(to)?;
        let works = self.processes.accepts_notification(index, self.id(), conn) && self.net.carries(conn, self.place());
        (works && self.processes[index].serves()).then_some(index)
    }
}
