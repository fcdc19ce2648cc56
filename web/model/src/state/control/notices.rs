//! Shows a notice, and ends it when it stops being true.

use crate::state::State;
use crate::state::live::Live;
use crate::state::notice::{Notice, NoticeFact, NoticeSubject};
use zebu_core::sim::command::Command;

impl State {
    pub(super) fn notify(&mut self, notice: Notice) {
        self.notice = Some(notice);
    }

    /// Ends the notice if its subject has changed.
    pub(super) fn check_notice(&mut self) {
        let Some(notice) = &self.notice else { return };
        let Some(subject) = notice.subject() else { return };

        // Suppose that Step says that nothing new is coming, and then plays the last events. The notice is about the
        // moment at which that ends.
        let is_on_its_way = self.goal().is_some() || self.player().is_stepping();
        if is_on_its_way && !notice.has_fact() && matches!(subject, NoticeSubject::Moment | NoticeSubject::Frontier) {
            return;
        }

        let fact = self.fact(subject);
        if self.notice.as_mut().is_some_and(|notice| !notice.observe(fact)) {
            self.notice = None;
        }
    }

    fn fact(&self, subject: &NoticeSubject) -> NoticeFact {
        let timeline = self.timeline();
        let (branch, frontier) = (timeline.branch(), timeline.frontier());
        match subject {
            NoticeSubject::Moment => {
                NoticeFact::Place { branch, frontier, moment: timeline.moment(), commands: timeline.commands().len() }
            }
            NoticeSubject::Frontier => NoticeFact::Frontier { branch, frontier },
            NoticeSubject::Members => NoticeFact::Members(self.playback.servers(), self.playback.members().cloned()),
            NoticeSubject::Bookmarks => NoticeFact::Bookmarks(self.time.bookmarks.len()),
            NoticeSubject::Form => NoticeFact::HasDialog(self.dialog.is_some()),
            NoticeSubject::RealControls => NoticeFact::RealControls {
                are_offered: self.live().is_some_and(Live::has_controls),
                is_present: self.live().is_some_and(|live| live.follows),
            },
            NoticeSubject::RealEnsemble => NoticeFact::RealEnsemble {
                has_members: self.playback.mirror().is_some_and(|mirror| mirror.ensemble().is_some()),
                has_state: self.playback.mirror().is_some_and(|mirror| mirror.moment().is_ok()),
            },
            NoticeSubject::Command(command) => NoticeFact::Refusal(self.refusal(command).map(|notice| notice.key())),
            NoticeSubject::Fault(change) => {
                NoticeFact::FaultRefusal(timeline.driver().clone().fault_command(change).err())
            }
        }
    }

    /// Tries the command on a copy of the world, since only the simulator knows all reasons to refuse it.
    fn refusal(&self, command: &Command) -> Option<Notice> {
        if let Some(notice) = self.mode.attempt().refusal(command, self.timeline(), &self.texts) {
            return Some(notice);
        }
        self.timeline().driver().clone().command(command).err().map(Notice::from)
    }
}
