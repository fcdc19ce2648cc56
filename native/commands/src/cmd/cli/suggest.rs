//! Guesses what a user meant by an unknown command.

use super::table::{COMMANDS, Flag};

/// Commands of other shells, with ours.
const ELSEWHERE: [(&str, &str); 10] = [
    ("cat", "get"),
    ("del", "delete"),
    ("dir", "ls"),
    ("du", "largest"),
    ("list", "ls"),
    ("mkdir", "create"),
    ("put", "set"),
    ("rm", "delete"),
    ("tree", "ls -R"),
    ("watch", "addWatch"),
];

/// The command that is most like this word, if one is similar.
pub fn command(word: &str) -> Option<&'static str> {
    let known = ELSEWHERE.iter().find(|(name, _)| name.eq_ignore_ascii_case(word));
    known.map(|(_, ours)| *ours).or_else(|| nearest(word, COMMANDS.iter().flat_map(|command| command.texts).copied()))
}

/// The flag that is most like this word: one of a command's own, or an option of `zebu cli`.
pub fn flag(word: &str, own: &[Flag]) -> Option<String> {
    let cli = <super::CliArgs as clap::Args>::augment_args(clap::Command::new("cli"));
    let options: Vec<String> = cli.get_arguments().filter_map(|one| Some(format!("--{}", one.get_long()?))).collect();

    let names = own.iter().map(|flag| flag.text).chain(options.iter().map(String::as_str));
    nearest(word, names).filter(|name| *name != word).map(String::from)
}

/// The name that differs from `word` only in case, or by about one mistake in four letters.
pub fn nearest<'a>(word: &str, names: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let word = word.to_lowercase();
    let most = (word.trim_start_matches('-').len() + 2) / 4;

    // The check of the length keeps a huge word cheap.
    let names = names.filter(|name| name.len().abs_diff(word.len()) <= most && word.len() <= 2 * name.len());
    let distances = names.map(|name| (strsim::osa_distance(&word, &name.to_lowercase()), name));
    distances.filter(|(distance, _)| *distance <= most).min_by_key(|(distance, _)| *distance).map(|(_, name)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelt_option_is_found_after_the_command_too() {
        assert_eq!(flag("--jsno", &[]).as_deref(), Some("--json"));
    }

    #[test]
    fn every_command_is_found_in_another_case_and_with_two_letters_swapped() {
        for name in COMMANDS.iter().map(|command| command.text()) {
            assert_eq!(command(&name.to_uppercase()), Some(name));
            let mut swapped = name.as_bytes().to_vec();
            swapped.swap(name.len() - 2, name.len() - 1);
            assert_eq!(command(str::from_utf8(&swapped).unwrap()), Some(name));
        }
        assert_eq!([command("rm"), command("frobnicate"), command("")], [Some("delete"), None, None]);
    }
}
