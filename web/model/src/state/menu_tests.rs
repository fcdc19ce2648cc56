//! The menus of the stage.

use crate::action::{Action, Target};
use crate::state::State;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::fault::{Fault, MessageAct};

#[test]
fn a_followed_message_can_be_dropped_on_its_way_and_after_its_arrival() {
    for has_arrived in [false, true] {
        let mut state = State::at("#/?step=300");
        state.act(Action::Ask { client: ClientId(0), via: Some(ServerId(1)), line: "create /x 1".into() });
        state.act(Action::NextMessage);
        if has_arrived {
            state.skip_travel();
        }

        let (followed, _) = state.scene().focus.shown.unwrap();
        let id = followed.reaction.message().unwrap().id;
        state.act(Action::Menu(Some(Target::Message(id))));
        for _ in 0..50 {
            state.reduce(Action::Frame(0.1, 60));
        }
        state.skip_travel();

        state.act(Action::Command(Command::Fault(Fault::Message { id, act: MessageAct::Drop })));
        assert_eq!(state.notice_text(), "", "arrived: {has_arrived}");
    }
}
