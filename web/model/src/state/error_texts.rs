//! The texts of refused commands.

use crate::texts::{Key, recipes};

/// The key of the text for an error's stable name.
pub(super) fn text_key(code: &str) -> Key {
    match code {
        "no-such-server" => Key::ErrorNoSuchServer,
        "fixed-members" => Key::ErrorMembersFixed,
        "too-many-servers" => Key::ErrorMembersMany,
        "server-runs" => Key::ErrorServerRuns,
        "server-down" => Key::ErrorServerDown,
        "server-frozen" => Key::ErrorServerFrozen,
        "server-not-frozen" => Key::ErrorServerNotFrozen,
        "link-to-itself" => Key::ErrorLinkToItself,
        "in-two-groups" => Key::ErrorInTwoGroups,
        "no-such-client" => Key::ErrorNoSuchClient,
        "client-ended" => Key::ErrorClientEnded,
        "client-exists" => Key::ErrorClientExists,
        "nothing-to-damage" => Key::ErrorNothingToDamage,
        "no-such-message" => Key::ErrorNoSuchMessage,
        "message-not-held" => Key::ErrorMessageNotHeld,
        "message-held" => Key::ErrorMessageHeld,
        "message-behind-cut" => Key::ErrorMessageBehindCut,
        "message-not-first" => Key::ErrorMessageNotFirst,
        "rule-act" => Key::ErrorRuleAct,
        "rules-too-many" => Key::ErrorRulesTooMany,
        "no-timer" => Key::ErrorNoTimer,
        "too-much" => Key::ErrorTooMuch,
        "too-little" => Key::ErrorTooLittle,
        "not-in-this-protocol" => Key::ErrorNotInThisProtocol,
        "only-writes" => Key::ErrorOnlyWrites,
        "line-empty" => Key::ErrorLineEmpty,
        "line-unknown-operation" => Key::ErrorLineUnknownOperation,
        "line-path-missing" => Key::ErrorLinePathMissing,
        "line-not-a-path" => Key::ErrorLineNotAPath,
        "line-data-missing" => Key::ErrorLineDataMissing,
        "line-unknown-option" => Key::ErrorLineUnknownOption,
        "line-version-missing" => Key::ErrorLineVersionMissing,
        "line-too-much" => Key::ErrorLineTooMuch,
        "line-not-in-multi" => Key::ErrorLineNotInMulti,
        "line-empty-multi" => Key::ErrorLineEmptyMulti,
        "line-life-missing" => Key::ErrorLineLifeMissing,
        "line-no-such-kind" => Key::ErrorLineNoSuchKind,
        "line-scheme-missing" => Key::ErrorLineSchemeMissing,
        "line-list-missing" => Key::ErrorLineListMissing,
        "line-not-a-list" => Key::ErrorLineNotAList,
        "line-open-quote" => Key::ErrorLineOpenQuote,
        code => recipes::error_key(code).unwrap_or(Key::ErrorCommand),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::id::ServerId;
    use zebu_core::sim::CommandError;
    use zebu_core::sim::fault::MessageAct;

    #[test]
    fn every_refusal_of_a_fault_has_a_text_of_its_own() {
        for error in [
            CommandError::NoSuchMessage(1),
            CommandError::NotHeld(1),
            CommandError::HeldAlready(1),
            CommandError::LinkCut(1),
            CommandError::NotFirst { ahead: 2 },
            CommandError::NoRule(MessageAct::Now),
            CommandError::TooManyRules,
            CommandError::NoTimer(ServerId(1)),
            CommandError::TooMuch { most: 1 },
            CommandError::TooLittle { least: 1 },
        ] {
            let key = text_key(error.code());
            assert!(key != Key::ErrorCommand, "{error:?}");
        }
    }
}
