//! Translates keys into actions. Keys typed in a field belong to the field.

use crate::action::view_options::ViewAction;
use crate::action::{Action, Dialog, TimeAction, View};
use crate::history::run_until::Goal;
use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;

/// What has the focus when a key is pressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyboardFocus {
    /// Nothing in particular.
    Page,
    /// A button or the like: Space and Enter are its own.
    Button,
    /// A slider: the plain arrows are its own.
    Slider,
    /// A field or a list: all keys are its own.
    Field,
}

/// The action of `key`; `None` if the page leaves it alone.
pub fn action(key: &str, shift: bool, focus: KeyboardFocus, dialog: Option<Dialog>) -> Option<Action> {
    if key == "Escape" {
        return Some(match (dialog, focus) {
            (Some(_), _) => Action::Open(None),
            // Whoever gives up typing wants to stay in the view.
            (None, KeyboardFocus::Field) => Action::Menu(None),
            (None, KeyboardFocus::Page | KeyboardFocus::Button | KeyboardFocus::Slider) => Action::Escape,
        });
    }
    if focus == KeyboardFocus::Field || dialog.is_some() && !matches!(key, "?") {
        return None;
    }
    if focus == KeyboardFocus::Slider && key.starts_with("Arrow") && !shift {
        return None;
    }
    if focus == KeyboardFocus::Button && matches!(key, " " | "Enter") {
        return None;
    }
    Some(match key {
        " " => Action::Toggle,
        "ArrowRight" if shift => Action::NextWave,
        "ArrowRight" => Action::Step,
        "ArrowLeft" if shift => Action::PreviousWave,
        "ArrowLeft" => Action::StepBack,
        "[" => Action::Faster(-1),
        "]" => Action::Faster(1),
        "PageDown" => Action::Forward,
        "." | "n" | "Enter" | "ArrowDown" => Action::NextScenarioStep,
        "PageUp" => Action::Backward,
        "ArrowUp" => Action::PreviousScenarioStep,
        "l" => Action::View(ViewAction::Legend),
        "b" => Action::Black,
        "x" => Action::View(ViewAction::Laser),
        "t" => Action::View(ViewAction::Show(View::SpaceTime)),
        "r" => Action::View(ViewAction::Show(View::Stage)),
        "m" => Action::NextMessage,
        "k" => Action::KillSelected,
        "f" => Action::FreezeSelected,
        "h" => Action::Command(Command::HealAll),
        "s" | "p" => Action::Classroom,
        "u" => Action::Time(TimeAction::Undo),
        "g" => Action::Lasso,
        "?" if dialog == Some(Dialog::Help) => Action::Open(None),
        "?" => Action::Open(Some(Dialog::Help)),
        digit => match digit.parse() {
            Ok(n @ 1..=9) => Action::Select(ServerId(n)),
            _ => return None,
        },
    })
}

/// The action of `key` while Alt is held.
pub fn alt_action(key: &str, focus: KeyboardFocus, dialog: Option<Dialog>) -> Option<Action> {
    let ours = key == "ArrowRight" && focus != KeyboardFocus::Field && dialog.is_none();
    ours.then_some(Action::Time(TimeAction::Until(Goal::Reply)))
}

pub const KEYS: [(&str, Key); 24] = [
    ("␣", Key::HelpSpace),
    ("→", Key::HelpRight),
    ("←", Key::HelpLeft),
    ("⇧ →  ⇧ ←", Key::HelpShiftright),
    ("⌥ →", Key::HelpAltright),
    ("m", Key::HelpMessage),
    ("[  ]", Key::HelpSpeed),
    ("u", Key::HelpUndo),
    ("b", Key::HelpMark),
    ("g", Key::HelpLasso),
    ("1 … 9", Key::HelpDigits),
    ("k", Key::HelpKill),
    ("f", Key::HelpFreeze),
    ("h", Key::HelpHeal),
    ("PgDn . ↵ ↓", Key::HelpNext),
    ("PgUp ↑", Key::HelpBack),
    ("l", Key::HelpLegend),
    ("t", Key::HelpSpacetime),
    ("r", Key::HelpRing),
    ("s p", Key::HelpStage),
    ("b", Key::HelpBlack),
    ("x", Key::HelpLaser),
    ("?", Key::HelpThis),
    ("Esc", Key::HelpEscape),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_depend_on_the_focus() {
        use KeyboardFocus::{Button, Field, Page, Slider};
        for (key, shift, focus, expected) in [
            (" ", false, Page, Some(Action::Toggle)),
            (" ", false, Button, None),
            (" ", false, Field, None),
            ("ArrowRight", false, Button, Some(Action::Step)),
            ("ArrowRight", true, Page, Some(Action::NextWave)),
            ("ArrowRight", false, Field, None),
            ("ArrowLeft", false, Page, Some(Action::StepBack)),
            ("3", false, Page, Some(Action::Select(ServerId(3)))),
            ("0", false, Page, None),
            ("3", false, Field, None),
            ("y", false, Page, None),
            ("Enter", false, Page, Some(Action::NextScenarioStep)),
            ("Enter", false, Button, None),
            ("PageDown", false, Button, Some(Action::Forward)),
            (".", false, Page, Some(Action::NextScenarioStep)),
            ("ArrowDown", false, Page, Some(Action::NextScenarioStep)),
            ("ArrowUp", false, Page, Some(Action::PreviousScenarioStep)),
            ("PageUp", false, Page, Some(Action::Backward)),
            ("l", false, Page, Some(Action::View(ViewAction::Legend))),
            ("b", false, Page, Some(Action::Black)),
            ("?", true, Page, Some(Action::Open(Some(Dialog::Help)))),
            ("Escape", false, Field, Some(Action::Menu(None))),
            ("Escape", false, Slider, Some(Action::Escape)),
            ("ArrowLeft", false, Slider, None),
            ("ArrowLeft", true, Slider, Some(Action::PreviousWave)),
            ("PageDown", false, Slider, Some(Action::Forward)),
            ("u", false, Page, Some(Action::Time(TimeAction::Undo))),
        ] {
            assert_eq!(action(key, shift, focus, None), expected, "{key:?} {focus:?}");
        }
        assert_eq!(action(" ", false, Page, Some(Dialog::Setup)), None);
        let reply = Action::Time(TimeAction::Until(Goal::Reply));
        assert_eq!(alt_action("ArrowRight", Button, None), Some(reply));
        assert_eq!(alt_action("ArrowLeft", Page, None), None, "the browser's own");
        assert_eq!(alt_action("ArrowRight", Field, None), None);
        assert_eq!(action("Escape", false, Page, Some(Dialog::Setup)), Some(Action::Open(None)));
        assert_eq!(action("?", false, Page, Some(Dialog::Help)), Some(Action::Open(None)));
    }
}
