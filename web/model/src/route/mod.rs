//! Parses the part of the address after `#`, and names what is wrong with it.

pub mod deployments;
pub mod embed;
pub mod handout;

use crate::settings::{OBSERVERS, SERVERS};
use crate::texts::protocols::PROTOCOLS;
use base64ct::{Base64UrlUnpadded, Encoding};
use zebu_core::edition::Edition;
use zebu_core::sim::spec::{ElectionTimeout, Protocol};

/// What to show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    /// A scenario's name; free mode without.
    pub scenario: Option<String>,
    /// Settings, each as given or none.
    pub settings: Settings,
}

/// Settings in an address.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// Voting servers.
    pub servers: Option<u32>,
    /// Observers.
    pub observers: Option<u32>,
    /// The rules and settings of the servers.
    pub edition: Edition,
    /// The seed.
    pub seed: Option<u64>,
    /// Go to this moment and pause.
    pub step: Option<u64>,
    /// Play a scenario to its end at once.
    pub run_to_end: bool,
    /// Begin paused.
    pub paused: bool,
    /// Which protocol the servers run.
    pub protocol: Protocol,
    /// The memory limit, megabytes.
    pub memory: Option<usize>,
}

/// Megabytes that a run may be given in an address: a phone has less than a laptop.
pub const MEMORY: (u32, u32) = (5, 1000);

/// The furthest moment an address may ask for.
pub const FURTHEST: u64 = 200_000;

/// Milliseconds that an election timeout of Raft may have.
pub const TIMEOUT: (u32, u32) = (10, 3000);

/// Parses the part of the address after `#`.
///
/// # Errors
/// The part that can't be understood.
pub fn parse(hash: &str) -> Result<Route, String> {
    let hash = hash.strip_prefix('#').unwrap_or(hash);
    let (path, query) = hash.split_once('?').unwrap_or((hash, ""));
    let scenario = match path.trim_matches('/') {
        "" => None,
        path => match path.strip_prefix("s/") {
            Some(name) if is_name(name) => Some(name.to_string()),
            _ => return Err(shorten(path)),
        },
    };
    let mut settings = Settings::default();
    let (mut timeout, mut edition) = (None, None);
    for pair in query.split('&').filter(|p| !p.is_empty()) {
        let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
        let wrong = || shorten(pair);
        let within =
            |low: u32, high: u32| value.parse().ok().filter(|n| (low..=high).contains(n)).ok_or_else(wrong).map(Some);
        match key {
            "servers" => settings.servers = within(SERVERS.0, SERVERS.1)?,
            "observers" => settings.observers = within(0, OBSERVERS)?,
            "seed" => settings.seed = Some(value.parse().map_err(|_| wrong())?),
            "step" => settings.step = Some(value.parse().ok().filter(|n| *n <= FURTHEST).ok_or_else(wrong)?),
            "run" if value == "end" => settings.run_to_end = true,
            "v" => edition = Some(value.parse().ok().and_then(Edition::numbered).ok_or_else(wrong)?),
            "paused" => settings.paused = true,
            "memory" => settings.memory = within(MEMORY.0, MEMORY.1)?.and_then(|mb| usize::try_from(mb).ok()),
            "protocol" => settings.protocol = PROTOCOLS.iter().find(|(name, _)| *name == value).ok_or_else(wrong)?.1,
            "timeout" => {
                let (min, max) = value.split_once('-').ok_or_else(wrong)?;
                let within =
                    |ms: &str| ms.parse().ok().filter(|ms| (TIMEOUT.0..=TIMEOUT.1).contains(ms)).ok_or_else(wrong);
                timeout = Some((ElectionTimeout { min: within(min)?, max: within(max)? }, pair));
            }
            _ => return Err(wrong()),
        }
    }

    // Only a seed or a step names one particular run, which has to stay as it was released.
    let names_run = settings.seed.is_some() || settings.step.is_some();
    settings.edition = edition.unwrap_or(if names_run { Edition::First } else { Edition::CURRENT });

    match (&mut settings.protocol, timeout) {
        (Protocol::Raft { timeout_ms, .. }, Some((timeout, _))) => *timeout_ms = timeout,
        // Only Raft has one.
        (_, Some((_, pair))) => return Err(shorten(pair)),
        (_, None) => {}
    }
    Ok(Route { scenario, settings })
}

/// A saved run in an address: `#/r/LINK`, optionally with `?scenario=` and `&step=`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedRun<'a> {
    /// The run, as [`Run::to_link`](crate::sharing::run_text::Run::to_link) writes it.
    pub link: &'a str,
    /// The scenario to show if the run can't be opened.
    pub scenario: Option<&'a str>,
    /// Another moment than the saved one.
    pub step: Option<u64>,
}

/// Parses the part of the address after `#`, if it is a saved run.
///
/// # Errors
/// The part that can't be understood.
pub fn saved_run(hash: &str) -> Option<Result<SavedRun<'_>, String>> {
    let rest = hash.strip_prefix("#/r/")?;
    let (link, query) = rest.split_once('?').unwrap_or((rest, ""));
    let mut run = SavedRun { link, scenario: None, step: None };
    for pair in query.split('&').filter(|p| !p.is_empty()) {
        match pair.split_once('=') {
            Some(("scenario", name)) if is_name(name) => run.scenario = Some(name),
            Some(("step", step)) => match step.parse().ok().filter(|n| *n <= FURTHEST) {
                Some(step) => run.step = Some(step),
                None => return Some(Err(shorten(pair))),
            },
            _ => return Some(Err(shorten(pair))),
        }
    }
    Some(Ok(run))
}

/// Adds `key` or `key=value` to an address.
pub fn with_option(hash: &str, option: &str) -> String {
    format!("{hash}{}{option}", if hash.contains('?') { '&' } else { '?' })
}

/// An address without one of its options, and the value of that option.
pub fn take_option<'a>(hash: &'a str, key: &str) -> (String, Option<&'a str>) {
    let Some((path, query)) = hash.split_once('?') else { return (hash.into(), None) };
    let (taken, kept): (Vec<&str>, Vec<&str>) = query.split('&').partition(|pair| pair.split('=').next() == Some(key));

    let value = taken.last().map(|pair| pair.split_once('=').map_or("", |(_, value)| value));
    (format!("{path}?{}", kept.join("&")), value)
}

/// Any text as the value of an option.
pub fn percent_encoded(text: &str) -> String {
    let encode = |byte: u8| match byte.is_ascii_alphanumeric() {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    text.bytes().map(encode).collect()
}

pub(crate) fn base64url(bytes: &[u8]) -> String {
    Base64UrlUnpadded::encode_string(bytes)
}

pub(crate) fn from_base64url(text: &str) -> Option<Vec<u8>> {
    Base64UrlUnpadded::decode_vec(text.trim_end_matches('=')).ok()
}

fn is_name(name: &str) -> bool {
    !name.is_empty() && name.len() <= 80 && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_')
}

/// The beginning of a wrong part, for a message.
pub fn shorten(text: &str) -> String {
    match text.char_indices().nth(40) {
        Some((cut, _)) => format!("{}…", &text[..cut]),
        None => text.to_string(),
    }
}

/// The address of the comparison.
pub const COMPARE: &str = "/compare";

pub fn is_comparison(hash: &str) -> bool {
    let path = hash.strip_prefix('#').unwrap_or(hash);
    path.split('?').next().is_some_and(|path| path.trim_end_matches('/') == COMPARE)
}

/// Whether the page can't be shown before all scenarios are loaded. The first visit and free mode can.
pub fn needs_scenarios(hash: &str, query: &str) -> bool {
    let path = hash.trim_start_matches('#').trim_start_matches('/');
    !(path.is_empty() || path.starts_with('?') || hash == crate::live::ADDRESS) || !query.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_and_what_they_mean() {
        let free = Route { scenario: None, settings: Settings::default() };
        for hash in ["", "#", "#/", "/"] {
            assert_eq!(parse(hash), Ok(free.clone()), "{hash}");
        }
        let route = parse("#/s/leader-crash?seed=7&step=412&run=end").unwrap();
        assert_eq!(route.scenario.as_deref(), Some("leader-crash"));
        assert_eq!((route.settings.seed, route.settings.step, route.settings.run_to_end), (Some(7), Some(412), true));
        let route = parse("#/?servers=9&observers=2&paused").unwrap();
        assert_eq!((route.settings.servers, route.settings.observers, route.settings.paused), (Some(9), Some(2), true));
    }

    #[test]
    fn every_protocol_has_an_address() {
        for (name, protocol) in PROTOCOLS {
            assert_eq!(parse(&format!("#/?protocol={name}")).unwrap().settings.protocol, protocol);
        }
    }

    #[test]
    fn a_saved_run_may_name_its_scenario_and_another_moment() {
        let run = |link, scenario, step| Some(Ok(SavedRun { link, scenario, step }));
        assert_eq!(saved_run("#/r/abc-_"), run("abc-_", None, None));
        assert_eq!(saved_run("#/r/abc?scenario=leader-crash&step=40"), run("abc", Some("leader-crash"), Some(40)));
        assert_eq!(saved_run("#/s/leader-crash"), None);
        for (hash, wrong) in [
            ("#/r/a?step=x", "step=x"),
            ("#/r/a?step=99999999", "step=99999999"),
            ("#/r/a?scenario=../x", "scenario=../x"),
            ("#/r/a?what", "what"),
        ] {
            assert_eq!(saved_run(hash), Some(Err(wrong.to_string())), "{hash}");
        }
    }

    #[test]
    fn raft_can_have_other_election_timeouts() {
        let raft = |min, max| Protocol::Raft { timeout_ms: ElectionTimeout { min, max }, broken: None };
        for hash in ["#/?protocol=raft&timeout=20-40", "#/?timeout=20-40&protocol=raft"] {
            assert_eq!(parse(hash).unwrap().settings.protocol, raft(20, 40));
        }
    }

    #[test]
    fn errors_name_the_wrong_part() {
        for (hash, named) in [
            ("#/x/abc", "x/abc"),
            ("#/s/../../etc", "s/../../etc"),
            ("#/s/", "s"),
            ("#/?servers=2", "servers=2"),
            ("#/?servers=10", "servers=10"),
            ("#/?observers=-1", "observers=-1"),
            ("#/?seed=abc", "seed=abc"),
            ("#/?seed=99999999999999999999999", "seed=99999999999999999999999"),
            ("#/?step=99999999", "step=99999999"),
            ("#/?memory=1", "memory=1"),
            ("#/?foo", "foo"),
            ("#/?protocol=chubby", "protocol=chubby"),
            ("#/?protocol=raft&timeout=5-300", "timeout=5-300"),
            ("#/?protocol=raft&timeout=150", "timeout=150"),
            ("#/?timeout=150-300", "timeout=150-300"),
            ("#/s/a?run=middle", "run=middle"),
        ] {
            assert_eq!(parse(hash).unwrap_err(), named, "{hash}");
        }
        assert!(parse(&"é".repeat(5000)).unwrap_err().chars().count() <= 41);
    }

    #[test]
    fn a_first_visit_and_free_mode_need_no_other_scenarios() {
        for hash in ["", "#", "#/", "#/?", "#/?servers=3"] {
            assert!(!needs_scenarios(hash, ""), "{hash}");
        }
        assert!(needs_scenarios("#/s/leader-crash", "") && needs_scenarios("#/compare", ""));
        assert!(needs_scenarios("", "?embed=1&scenario=leader-crash"));
    }

    #[test]
    fn the_comparison_has_an_address_of_its_own() {
        for hash in ["#/compare", "#/compare/", "/compare?x=1"] {
            assert!(is_comparison(hash), "{hash}");
        }
        for hash in ["", "#/", "#/s/compare", "#/compared", "#/?compare"] {
            assert!(!is_comparison(hash), "{hash}");
        }
    }
}
