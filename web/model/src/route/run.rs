//! The addresses of runs: free mode, lessons, saved runs and experiments.

use super::writer::AddressWriter;
use super::{RouteError, options, wrong};
use crate::course::exercise::{Exercise, ExerciseSubject, ROUNDS};
use crate::settings::{OBSERVERS, SERVERS};
use crate::texts::protocols::{PROTOCOLS, protocol_key};
use std::fmt;
use zebu_core::explore::ExperimentSpec;
use zebu_core::id::ServerId;
use zebu_core::sim::spec::{ElectionTimeout, Protocol};
use zebu_scenario_file::{edition, experiment};

/// The furthest moment that an address may ask for.
pub const FURTHEST: u64 = zebu_core::scenario::LAST_MOMENT;

/// Milliseconds that an election timeout of Raft may have.
pub const TIMEOUT: (u32, u32) = (10, 3000);

/// Megabytes that a run may be given: a phone has less than a laptop.
const MEMORY: (u32, u32) = (5, 1000);

/// A run, and the place in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunAddress {
    pub source: Source,
    /// Go to this moment and pause.
    pub step: Option<u64>,
    pub paused: bool,
    /// The answer at that moment has been read, and the next question is shown.
    pub question: bool,
    /// Messages are followed one by one.
    pub follows: bool,
    /// The server whose place the student takes.
    pub you: Option<ServerId>,
    /// The name of a path through the course.
    pub path: Option<String>,
    /// It was made for the rules of 0.1.0, so its run goes differently today.
    pub has_earlier_rules: bool,
}

/// Where a run comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// `#/?servers=3`, or `#/free?servers=3`
    Free(Settings),
    /// `#/s/leader-crash`
    Lesson(String, Settings),
    /// `#/r/LINK`, with the lesson to show if the link is damaged.
    Saved { link: String, scenario: Option<String> },
    /// `#/run/two-sites?crash=site:A`
    Experiment(ExperimentSpec),
    /// `#/turn/one-write?seed=3&round=2`
    Exercise(Exercise),
}

/// What an address changes about free mode or a lesson.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    pub servers: Option<u32>,
    pub observers: Option<u32>,
    pub protocol: Protocol,
    pub seed: Option<u64>,
    /// Free mode begins with clients and znodes, although the address names a seed or a moment.
    pub is_ready: bool,
    /// Play a lesson to its end at once.
    pub run_to_end: bool,
    /// The memory limit, megabytes.
    pub memory: Option<u32>,
}

impl RunAddress {
    pub fn new(source: Source) -> RunAddress {
        RunAddress {
            source,
            step: None,
            paused: false,
            question: false,
            follows: false,
            you: None,
            path: None,
            has_earlier_rules: false,
        }
    }

    /// Whether it asks for free mode, and names neither a particular run nor a place in one. All other addresses of
    /// free mode count from time 0 of an empty ensemble, unless they have `ready`.
    pub fn is_any_free_run(&self) -> bool {
        let Source::Free(settings) = &self.source else { return false };
        let names_run = settings.seed.is_some();
        let names_place = self.step.is_some() || self.paused || self.follows || self.you.is_some();
        !names_run && !names_place
    }

    pub(super) fn parse(path: &str, query: &str) -> Result<RunAddress, RouteError> {
        let (mut run, mut own) = (RunAddress::new(Source::Free(Settings::default())), Vec::new());
        for option in options(query) {
            match option.split_once('=').unwrap_or((option, "")) {
                ("step", step) => {
                    run.step = Some(step.parse().ok().filter(|step| *step <= FURTHEST).ok_or_else(|| wrong(option))?)
                }
                ("paused", _) => run.paused = true,
                ("question", _) => run.question = true,
                ("follow", _) => run.follows = true,
                ("you", id) => run.you = Some(ServerId(id.parse().map_err(|_| wrong(option))?)),
                ("path", name) => run.path = Some(name.into()),
                ("v", number) => {
                    run.has_earlier_rules = edition::is_earlier_in_address(number).ok_or_else(|| wrong(option))?
                }
                _ => own.push(option),
            }
        }

        run.source = match path.split_once('/').unwrap_or((path, "")) {
            ("", _) | ("free", "") => Source::Free(Settings::parse(&own)?),
            ("s", name) if is_name(name) => Source::Lesson(name.into(), Settings::parse(&own)?),
            ("r", link) => {
                let name = |option: &&str| {
                    let name = option.strip_prefix("scenario=").filter(|name| is_name(name));
                    name.map(String::from).ok_or_else(|| wrong(option))
                };
                Source::Saved { link: link.into(), scenario: own.last().map(name).transpose()? }
            }
            ("turn", lesson) => {
                Source::Exercise(parse_exercise(ExerciseSubject::of_lesson(lesson).ok_or_else(|| wrong(path))?, &own)?)
            }
            ("run", _) => {
                let address = format!("#/{path}?{}", own.join("&"));
                Source::Experiment(experiment::parse(&address).map_err(wrong)?)
            }
            _ => return Err(wrong(path)),
        };
        Ok(run)
    }
}

fn parse_exercise(subject: ExerciseSubject, options: &[&str]) -> Result<Exercise, RouteError> {
    let mut exercise = Exercise::first(subject);
    for option in options {
        let understood = match option.split_once('=') {
            Some(("seed", seed)) => seed.parse().ok().map(|seed| exercise.seed = seed),
            Some(("round", round)) => {
                round.parse().ok().filter(|n| (1..=ROUNDS).contains(n)).map(|n: usize| exercise.round = n - 1)
            }
            _ => None,
        };
        understood.ok_or_else(|| wrong(option))?;
    }
    Ok(exercise)
}

impl Settings {
    fn parse(options: &[&str]) -> Result<Settings, RouteError> {
        let (mut settings, mut timeout) = (Settings::default(), None);
        for option in options {
            let (key, value) = option.split_once('=').unwrap_or((option, ""));
            let within = |text: &str, (low, high)| text.parse().ok().filter(|n: &u32| (low..=high).contains(n));
            let understood = match key {
                "servers" => within(value, SERVERS).map(|n| settings.servers = Some(n)),
                "observers" => within(value, (0, OBSERVERS)).map(|n| settings.observers = Some(n)),
                "memory" => within(value, MEMORY).map(|mb| settings.memory = Some(mb)),
                "seed" => value.parse().ok().map(|seed| settings.seed = Some(seed)),
                "ready" => value.is_empty().then(|| settings.is_ready = true),
                "run" => (value == "end").then(|| settings.run_to_end = true),
                "protocol" => {
                    PROTOCOLS.iter().find(|(name, _)| *name == value).map(|(_, found)| settings.protocol = *found)
                }
                "timeout" => value
                    .split_once('-')
                    .and_then(|(min, max)| within(min, TIMEOUT).zip(within(max, TIMEOUT)))
                    .filter(|(min, max)| min <= max)
                    .map(|(min, max)| timeout = Some((ElectionTimeout { min, max }, option))),
                _ => None,
            };
            understood.ok_or_else(|| wrong(option))?;
        }

        match (&mut settings.protocol, timeout) {
            (Protocol::Raft { timeout_ms, .. }, Some((timeout, _))) => *timeout_ms = timeout,
            (_, Some((_, option))) => return Err(wrong(option)),
            (_, None) => {}
        }
        Ok(settings)
    }

    fn write(&self, mut address: AddressWriter, step: Option<u64>) -> AddressWriter {
        address.value("servers", self.servers);
        address.value("observers", self.observers);

        if !self.protocol.is_zookeeper() {
            address.option(&format!("protocol={}", protocol_key(self.protocol)));
        }
        if let Protocol::Raft { timeout_ms, .. } = self.protocol
            && timeout_ms != ElectionTimeout::default()
        {
            address.option(&format!("timeout={}-{}", timeout_ms.min, timeout_ms.max));
        }

        address.value("seed", self.seed);
        address.value("step", step);

        address.flag("ready", self.is_ready);
        address.flag("run=end", self.run_to_end);
        address.value("memory", self.memory);
        address
    }
}

impl Source {
    fn write(&self, step: Option<u64>) -> AddressWriter {
        let mut address = match self {
            // Their step stands between their settings.
            Source::Free(settings) => return settings.write(AddressWriter::free(), step),
            Source::Lesson(name, settings) => return settings.write(AddressWriter::lesson(name), step),

            Source::Saved { link, scenario } => {
                let mut address = AddressWriter::saved(link);
                address.value("scenario", scenario.as_ref());
                address
            }
            Source::Experiment(run) => AddressWriter::after(experiment::link(run)),
            Source::Exercise(Exercise { subject, seed, round }) => {
                let mut address = AddressWriter::exercise(subject.lesson(), *seed);
                address.value("round", (*round > 0).then_some(round + 1));
                address
            }
        };

        address.value("step", step);
        address
    }
}

impl fmt::Display for RunAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut address = self.source.write(self.step);
        address.flag("paused", self.paused);
        address.flag("question", self.question);
        address.flag("follow", self.follows);
        address.value("you", self.you);
        address.value("path", self.path.as_ref());

        f.write_str(&address.finish())
    }
}

fn is_name(name: &str) -> bool {
    !name.is_empty() && name.len() <= 80 && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_')
}
