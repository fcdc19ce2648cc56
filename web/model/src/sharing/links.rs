//! Addresses for other people: the shortest one of a run, and the lines that embed the lab in a page.

use crate::action::view_options::Places;
use crate::lessons::scenarios;
use crate::route::FURTHEST;
use crate::settings::{OBSERVERS, SERVERS, free_world, lesson_world};
use crate::sharing::experiment;
use crate::sharing::run_text::Run;
use crate::texts::protocols::PROTOCOLS;
use zebu_core::edition::Edition;
use zebu_core::scenario::Extras;
use zebu_core::sim::WorldSpec;

/// The text after `#` that leads to the same moment as the run's link, if nobody has changed the run: it is short enough
/// to be typed, and for a QR code. `None` if only the link holds the run.
pub fn short(run: &Run) -> Option<String> {
    let [branch] = run.branches.as_slice() else { return None };
    let plain = branch.from.is_none() && run.bookmarks.is_empty() && run.file.is_none();
    if !plain || run.places != Places::default() {
        return None;
    }

    if let Some(experiment) = experiment::of_run(run, &branch.commands) {
        let link = experiment::link_in(&experiment, run.extras.edition);
        return Some(if (1..=FURTHEST).contains(&run.moment) { format!("{link}&step={}", run.moment) } else { link });
    }
    let edition = run.extras.edition;
    if !branch.commands.is_empty() || run.extras != Extras::default().in_edition(edition) || run.moment > FURTHEST {
        return None;
    }

    // The first two editions differ only in their settings.
    in_edition(run, edition).or_else(|| in_edition(run, Edition::First).filter(|_| edition == Edition::Second))
}

/// The short address, if the run has the settings of this edition.
fn in_edition(run: &Run, edition: Edition) -> Option<String> {
    let spec = &run.spec;
    let mut settings = Vec::new();
    let (path, usual) = match &run.scenario {
        Some(name) => (format!("s/{name}"), lesson_world(edition, &scenarios::lesson_in(name, edition)?.scenario)),
        None => {
            let usual = free_world(edition, spec.protocol);
            let known = (SERVERS.0..=SERVERS.1).contains(&spec.servers) && spec.observers <= OBSERVERS;
            let (protocol, _) = PROTOCOLS.iter().find(|(_, protocol)| known && *protocol == spec.protocol)?;
            settings.push(format!("servers={}", spec.servers));
            if spec.observers > 0 {
                settings.push(format!("observers={}", spec.observers));
            }
            if !spec.protocol.is_zookeeper() {
                settings.push(format!("protocol={protocol}"));
            }
            (String::new(), WorldSpec { servers: spec.servers, observers: spec.observers, ..usual })
        }
    };
    if *spec != (WorldSpec { seed: spec.seed, trace: spec.trace, ..usual.clone() }) {
        return None;
    }

    let names_seed = spec.seed != usual.seed;
    if names_seed {
        settings.push(format!("seed={}", spec.seed));
    }
    // Without a step, the address could begin a new run.
    if run.moment > 0 || edition == Edition::First {
        settings.push(format!("step={}", run.moment));
    }
    let is_implied = edition == Edition::First || (edition == Edition::CURRENT && !names_seed && run.moment == 0);
    if spec.protocol.is_zookeeper() && !is_implied {
        settings.push(format!("v={}", edition.number()));
    }

    let question_mark = if settings.is_empty() { "" } else { "?" };
    Some(format!("#/{path}{question_mark}{}", settings.join("&")))
}

/// The line that shows the lab inside another page. `hash` is what it opens; if that is a saved run that can't be opened,
/// it shows the scenario.
pub fn embedded(page: &str, lang: &str, scenario: Option<&str>, hash: &str) -> String {
    let scenario = scenario.map(|name| format!("&scenario={name}")).unwrap_or_default();
    // Names and links have no characters that would end the attribute; in an address they are encoded.
    let page = page.replace('"', "%22");
    format!(
        "<iframe src=\"{page}?embed=1&lang={lang}{scenario}{hash}\" width=\"960\" height=\"600\" title=\"Zebu\"></iframe>"
    )
}

/// From where the address of a page can be opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// It is a file.
    File,
    /// Only from the same computer.
    ThisComputer,
    /// Also from others.
    Network,
}

/// From where `page` can be opened.
pub fn reach(page: &str) -> Reach {
    let Some((scheme, rest)) = page.split_once("://") else { return Reach::Network };
    if scheme == "file" {
        return Reach::File;
    }
    let host = rest.split('/').next().unwrap_or_default();
    if host.starts_with("127.") || host.starts_with("[::1]") || host.split(':').next() == Some("localhost") {
        Reach::ThisComputer
    } else {
        Reach::Network
    }
}

/// The name of a file in an address, as people write it: without `%20` and the like, if that gives a text.
pub fn readable(name: &str) -> String {
    let mut bytes = Vec::with_capacity(name.len());
    let mut rest = name.as_bytes();
    while let Some((first, after)) = rest.split_first() {
        let code = after.get(..2).filter(|_| *first == b'%').and_then(|digits| std::str::from_utf8(digits).ok());
        match code.and_then(|digits| u8::from_str_radix(digits, 16).ok()) {
            Some(byte) => {
                bytes.push(byte);
                rest = after.get(2..).unwrap_or_default();
            }
            None => {
                bytes.push(*first);
                rest = after;
            }
        }
    }
    String::from_utf8(bytes).unwrap_or_else(|_| name.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::Action;
    use crate::state::State;
    use crate::texts::Lang;
    use zebu_core::id::ServerId;
    use zebu_core::sim::command::Command;

    fn open(hash: &str) -> State {
        let mut state = State::new(Lang::En);
        state.reduce(Action::Route(hash.to_string()));
        for _ in 0..10_000 {
            if state.goal().is_none() {
                state.reduce(Action::Pause);
                return state;
            }
            state.reduce(Action::Frame(0.016, 60));
        }
        panic!("{hash} does not arrive");
    }

    #[test]
    fn the_short_address_leads_to_the_same_moment_as_the_link() {
        for hash in [
            "#/s/leader-crash?step=300",
            "#/s/leader-crash?seed=9&step=120",
            "#/s/lock-queue?step=120&v=2",
            "#/?step=120&v=2",
            "#/?step=0",
            "#/?servers=3&observers=1&seed=7&step=200",
            "#/?servers=5&protocol=paxos&step=50",
        ] {
            let state = open(hash);
            let run = state.run();
            let short = short(&run).unwrap();
            let again = open(&short);
            assert_eq!((again.digest, again.timeline().moment()), (state.digest, run.moment), "{hash} and {short}");
            assert_eq!(again.timeline().driver().current_step(), state.timeline().driver().current_step());
            assert!(short.len() < 60, "{short}");
        }
    }

    #[test]
    fn addresses_that_other_computers_can_not_open_are_known() {
        for (page, expected) in [
            ("file:///home/me/zebu-lab.html", Reach::File),
            ("http://127.0.0.1:8080/", Reach::ThisComputer),
            ("http://localhost/lab/", Reach::ThisComputer),
            ("http://[::1]:8080/", Reach::ThisComputer),
            ("http://192.168.1.20:8080/", Reach::Network),
            ("https://localhost.example.org/", Reach::Network),
        ] {
            assert_eq!(reach(page), expected, "{page}");
        }
        assert_eq!(readable("Zebu%20lab%20%E5%AE%9E.html"), "Zebu lab 实.html");
        assert_eq!(readable("100%.html%"), "100%.html%");
        assert_eq!(readable("%ff%e5"), "%ff%e5");
    }

    #[test]
    fn a_run_that_somebody_changed_has_only_its_link() {
        let mut state = open("#/s/leader-crash?step=300");
        assert!(short(&state.run()).is_some());
        state.reduce(Action::Command(Command::Kill { server: ServerId(1) }));
        assert_eq!(short(&state.run()), None);
        let mut state = open("#/?paused");
        state.reduce(Action::Time(crate::action::TimeAction::Mark));
        assert_eq!(short(&state.run()), None);
    }
}
