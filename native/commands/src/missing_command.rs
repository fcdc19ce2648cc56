//! Explains that a command of the manual is not part of this build.

use clap::error::{ContextKind, ContextValue, ErrorKind};

/// The commands of the feature `tools`.
const TOOLS: [&str; 7] = ["bench", "completions", "explore", "man", "recipe", "scenario", "sim"];

/// What to do, if `error` is about a command that only a complete build has.
pub fn advice(error: &clap::Error) -> Option<String> {
    let Some(ContextValue::String(name)) = error.get(ContextKind::InvalidSubcommand) else { return None };
    let is_missing = error.kind() == ErrorKind::InvalidSubcommand && TOOLS.contains(&name.as_str());

    is_missing.then(|| {
        format!(
            "this build, like that of the demo, lacks the commands {}; \
             to install all commands, run this in the repository: cargo install --locked --path native",
            TOOLS.join(", ")
        )
    })
}

#[cfg(test)]
mod tests {
    use clap::Command;

    use super::*;

    fn advice_for(name: &str) -> Option<String> {
        let small = Command::new("zebu").subcommand(Command::new("serve"));
        advice(&small.try_get_matches_from(["zebu", name, "--seeds=1"]).unwrap_err())
    }

    #[test]
    fn only_a_missing_tool_gets_the_advice_to_install() {
        for name in TOOLS {
            assert!(advice_for(name).unwrap().contains("cargo install"), "{name}");
        }
        assert_eq!(advice_for("simulate"), None);
        assert_eq!(advice_for("serve"), None);
    }
}
