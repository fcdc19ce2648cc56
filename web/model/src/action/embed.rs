//! Messages from the page around an embedded lab.

use crate::action::Action;
use serde::Deserialize;

#[derive(Deserialize)]
pub struct EmbedRequest {
    zebu: String,
    #[serde(default)]
    to: u64,
}

/// The action that a message of the surrounding page asks for; none if it is not for the lab.
pub fn action(message: &str) -> Option<Action> {
    let asked: EmbedRequest = serde_json::from_str(message).ok()?;
    Some(match asked.zebu.as_str() {
        "play" => Action::Play,
        "pause" => Action::Pause,
        "step" => Action::Step,
        "back" => Action::StepBack,
        "next" => Action::NextScenarioStep,
        "seek" => Action::Seek(asked.to),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_of_the_surrounding_page_become_actions() {
        assert_eq!(action(r#"{"zebu":"play"}"#), Some(Action::Play));
        assert_eq!(action(r#"{"zebu":"seek","to":40}"#), Some(Action::Seek(40)));
        for other in
            [r#"{"zebu":"seek","to":-1}"#, r#"{"zebu":"format-disk"}"#, r#"{"other":1}"#, "[object Object]", ""]
        {
            assert_eq!(action(other), None, "{other}");
        }
    }
}
