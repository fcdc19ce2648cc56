//! Accepts the options of `zkCli.sh`, whose long names have one dash. clap would read `-server` as `-s erver`.

use std::ffi::OsString;

/// The long options of `zkCli.sh`.
const ONE_DASH: [&str; 4] = ["-server", "-timeout", "-waitforconnection", "-client-configuration"];

/// Gives these options a second dash if the program's arguments are those of `zebu cli`. The shell's command and its
/// arguments stay as they are.
pub fn translate(arguments: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let mut arguments: Vec<_> = arguments.into_iter().collect();
    let mut rest = arguments.iter_mut().skip(1);
    let mut is_cli = false;
    while let Some(argument) = rest.next() {
        match argument.to_str() {
            Some("--log") => drop(rest.next()),
            Some("cli") => is_cli = true,
            Some(option) if is_cli && ONE_DASH.contains(&option) => *argument = format!("-{option}").into(),
            Some(word) if !is_cli && !word.starts_with('-') => break,
            Some(word) if word == "--" || super::table::find(word).is_some() => break,
            Some(_) | None => {}
        }
    }
    arguments
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_options_of_the_shell_get_a_second_dash() {
        for (given, expected) in [
            ("zebu cli -server h:1 -r -timeout 5 ls /", "zebu cli --server h:1 -r --timeout 5 ls /"),
            ("zebu --log debug cli -waitforconnection", "zebu --log debug cli --waitforconnection"),
            ("zebu cli -s h:1 set /a -- -server", "zebu cli -s h:1 set /a -- -server"),
            ("zebu recipe lock /a cli -server", "zebu recipe lock /a cli -server"),
        ] {
            assert_eq!(translate(given.split(' ').map(OsString::from)), expected.split(' ').collect::<Vec<_>>());
        }
    }
}
