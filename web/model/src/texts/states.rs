//! The names of a server's states.

use crate::texts::Key;
use zebu_core::sim::view::DisplayState;

/// A state's name in style classes and data attributes.
pub fn state_word(state: DisplayState) -> &'static str {
    match state {
        DisplayState::Looking => "looking",
        DisplayState::Following => "following",
        DisplayState::Leading => "leading",
        DisplayState::Observing => "observing",
        DisplayState::Down => "down",
    }
}

pub fn state_key(state: DisplayState) -> Key {
    match state {
        DisplayState::Looking => Key::StateLooking,
        DisplayState::Following => Key::StateFollowing,
        DisplayState::Leading => Key::StateLeading,
        DisplayState::Observing => Key::StateObserving,
        DisplayState::Down => Key::StateDown,
    }
}
