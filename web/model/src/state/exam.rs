//! Begins free mode with an exam's situation.

use super::State;
use crate::action::View;
use crate::action::view_options::ViewAction;
use crate::texts::{Key, Texts};
use zebu_core::id::ServerId;
use zebu_core::scenario::RunAction;
use zebu_core::sim::command::Command;

impl State {
    /// The servers have started, and nothing has happened yet. So links can be cut before the first message.
    pub(super) fn begin_exam(&mut self) {
        let Ok(situation) = self.navigation.exam.read() else { return };
        self.dialog = None;
        self.begin(situation.setup(None), None);
        self.start_with_disks(&situation.running);
        self.choose_view(ViewAction::Show(if situation.is_paxos() { View::Servers } else { View::Logs }));

        if let Some(warning) = situation.warning(&Texts::about(self.texts.lang, self.spec().protocol)) {
            self.notify(Key::ExamWarning, vec![("warning", warning)]);
        }
    }

    pub(super) fn start_with_disks(&mut self, servers: &[ServerId]) {
        self.pause();
        for server in servers {
            self.command(Command::Restart { server: *server });
        }
    }

    /// The servers that were started before the first event.
    pub(super) fn started_at_first(&self) -> Vec<ServerId> {
        let starts = self.timeline.commands().iter().map_while(|command| match command {
            (0, RunAction::Give(Command::Restart { server })) => Some(*server),
            _ => None,
        });
        starts.collect()
    }
}
