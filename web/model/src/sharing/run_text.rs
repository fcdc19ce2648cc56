//! Runs as text, for links and files. Text from outside is limited, checked, and errors name the wrong part.

use crate::action::view_options::{Geometry, Places};
use crate::history::branches::BranchLog;
use crate::history::intervention::Intervention;
use crate::history::run_until::FARTHEST;
use crate::lessons::storyboard::{Lesson, ShowError, Storyboard};
use crate::route::{base64url, from_base64url, shorten};
use crate::settings::setting_out_of_range;
use crate::texts::Key;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use zebu_core::id::ServerId;
use zebu_core::scenario::{Extras, Scenario};
use zebu_core::sim::command::Command;
use zebu_core::sim::{WorldSpec, sweep};
use zebu_scenario_file::extras::{self, OWN_SETTINGS};

/// The format version.
pub const FORMAT: u32 = 1;

/// The longest link that is read, characters after the `#`.
const LONGEST_LINK: usize = 60_000;

/// The most that a run may hold.
const MOST_COMMANDS: usize = 2_000;
const MOST_LINES: usize = 24;
const MOST_BOOKMARKS: usize = 50;
const LONGEST_NAME: usize = 80;
const LONGEST_LINE: usize = 400;

/// A named moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bookmark {
    /// Its name.
    pub name: String,
    /// Its branch: an index in a stored run, a number on the page.
    pub line: u32,
    /// The moment.
    pub moment: u64,
}

/// Everything that determines a run, and the current moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Run {
    /// The scenario; free mode without.
    pub scenario: Option<String>,
    /// The scenario itself, if it came from a file: other people's lab doesn't know it.
    pub file: Option<Lesson>,
    /// The world's settings.
    pub spec: WorldSpec,
    /// Those of free mode. A scenario has its own, except for the edition.
    pub extras: Extras,
    /// All branches.
    pub branches: Vec<BranchLog>,
    /// The current branch.
    pub current: usize,
    /// The moment.
    pub moment: u64,
    /// The digest of what is seen at that moment. Links of earlier versions hold a digest of the complete state instead,
    /// which only the same version could compare.
    pub digest: Option<u64>,
    /// Named moments.
    pub bookmarks: Vec<Bookmark>,
    /// How the servers stand.
    pub places: Places,
}

/// What a run can have too much of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Excess {
    /// Text.
    Characters,
    /// Commands in all branches.
    Commands,
    /// Named moments.
    Bookmarks,
    /// Events.
    Moments,
}

impl Excess {
    /// The key of the message.
    pub fn key(self) -> Key {
        match self {
            Excess::Characters => Key::ShareToomuchCharacters,
            Excess::Commands => Key::ShareToomuchCommands,
            Excess::Bookmarks => Key::ShareToomuchBookmarks,
            Excess::Moments => Key::ShareToomuchMoments,
        }
    }
}

/// Why a link or file can't be opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunError {
    /// Not what it should be; near what.
    Broken(String),
    /// The picture of a passage is wrong.
    Show(ShowError),
    /// Too much of something.
    TooMuch(Excess),
    /// Written by another version; with what can still be used.
    Version {
        /// Which.
        theirs: String,
        /// The scenario it was.
        scenario: Option<String>,
        /// The seed it had.
        seed: Option<u64>,
    },
}

/// The stored form. Its names are short to keep links short.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    v: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    s: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    f: Option<Scenario>,
    #[serde(default, skip_serializing_if = "serde_json::Map::is_empty")]
    w: serde_json::Map<String, serde_json::Value>,
    l: Vec<WrittenLine>,
    #[serde(default)]
    b: usize,
    m: u64,
    d: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    k: Vec<(String, u32, u64)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    g: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    p: Vec<(i64, u64, u64)>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct WrittenLine {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    f: Option<(usize, u64)>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    c: Vec<(u64, Intervention)>,
    e: u64,
}

/// With one digit more than the digest of the complete state that earlier versions wrote: they can still read it.
fn written_digest(digest: Option<u64>) -> String {
    digest.map_or_else(|| format!("{:016x}", 0), |digest| format!("{digest:017x}"))
}

/// `None` for what is no digest; `Some(None)` for one that can't be compared.
fn read_digest(text: &str) -> Option<Option<u64>> {
    let digest = u64::from_str_radix(text, 16).ok()?;
    Some(Some(digest).filter(|_| text.len() > 16))
}

/// By way of text: the lab then has one reader and one writer of JSON for each type, not two, which is a tenth of what
/// a browser loads.
fn to_value(value: &impl Serialize) -> serde_json::Result<serde_json::Value> {
    serde_json::from_str(&serde_json::to_string(value)?)
}

/// As [`to_value`].
fn from_value<T: DeserializeOwned>(value: serde_json::Value) -> serde_json::Result<T> {
    serde_json::from_str(&value.to_string())
}

/// What of a spec is not as usual.
fn unusual(spec: &WorldSpec) -> serde_json::Map<String, serde_json::Value> {
    let object = |spec: &WorldSpec| match to_value(spec) {
        Ok(serde_json::Value::Object(map)) => map,
        _ => serde_json::Map::new(),
    };
    let usual = object(&WorldSpec::default());
    object(spec).into_iter().filter(|(key, value)| usual.get(key) != Some(value)).collect()
}

impl Run {
    /// As JSON.
    pub fn to_json(&self) -> serde_json::Value {
        let line = |l: &BranchLog| WrittenLine { f: l.from, c: l.commands.clone(), e: l.end };
        let mut settings = unusual(&self.spec);
        if self.extras.deployment().is_some() {
            settings.retain(|name, _| OWN_SETTINGS.contains(&name.as_str()));
        }
        let written = Written {
            v: FORMAT,
            s: self.scenario.clone(),
            f: self.file.as_ref().map(|file| file.scenario.clone()),
            w: settings,
            l: self.branches.iter().map(line).collect(),
            b: self.current,
            m: self.moment,
            d: written_digest(self.digest),
            k: self.bookmarks.iter().map(|b| (b.name.clone(), b.line, b.moment)).collect(),
            g: Some(self.places.geometry).filter(|g| *g != Geometry::default()).map(|g| g.name().to_string()),
            p: self.places.moved.iter().map(|(id, x, y)| (id.0, u64::from(*x), u64::from(*y))).collect(),
        };

        let mut json = to_value(&written).unwrap_or_default();
        if let Some((file, scenario)) = self.file.as_ref().zip(json.get_mut("f")) {
            file.storyboard.write(scenario);
            extras::write(&file.extras, scenario);
        }
        extras::write(&self.extras, &mut json);
        json
    }

    /// From JSON.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn from_json(mut value: serde_json::Value) -> Result<Run, RunError> {
        let version = value.get("v").and_then(serde_json::Value::as_u64);
        if version.is_some_and(|v| v != u64::from(FORMAT)) {
            let seed = value.get("w").and_then(|w| w.get("seed")).and_then(serde_json::Value::as_u64);
            let scenario = value.get("s").and_then(|s| s.as_str()).map(|s| s.chars().take(LONGEST_NAME).collect());
            return Err(RunError::Version { theirs: version.unwrap_or(0).to_string(), scenario, seed });
        }
        let broken = |e: serde_json::Error| RunError::Broken(e.to_string().chars().take(120).collect());
        let extras = take_extras(&mut value)?;
        let file_extras = value.get_mut("f").map(take_extras).transpose()?.unwrap_or_default();
        let in_effect = if value.get("f").is_some() && value["s"].is_string() { &file_extras } else { &extras };
        let file_json = value.get("f").cloned().unwrap_or_default();
        let written: Written = from_value(value).map_err(broken)?;
        let mut spec = in_effect.spec(sweep::draw(from_value(written.w.into()).map_err(broken)?));
        spec.trace = true;
        if in_effect.deployment().is_none() {
            check_spec(&spec)?;
        }
        if written.f.as_ref().is_some_and(|file| check_spec(&file.world).is_err()) {
            return Err(RunError::Broken("f".into()));
        }
        let digest = read_digest(&written.d).ok_or_else(|| RunError::Broken("d".into()))?;
        let count = written.l.len();
        if count == 0 || written.b >= count {
            return Err(RunError::Broken("b".into()));
        }
        if count > MOST_LINES || written.l.iter().map(|l| l.c.len()).sum::<usize>() > MOST_COMMANDS {
            return Err(RunError::TooMuch(Excess::Commands));
        }
        if written.k.len() > MOST_BOOKMARKS || written.k.iter().any(|(name, ..)| name.chars().count() > LONGEST_NAME) {
            return Err(RunError::TooMuch(Excess::Bookmarks));
        }
        for line in &written.l {
            let ordered = line.c.windows(2).all(|w| w[0].0 <= w[1].0) && line.c.iter().all(|(at, _)| *at <= line.e);
            if !ordered || line.f.is_some_and(|(parent, at)| parent >= count || at > line.e) {
                return Err(RunError::Broken("l".into()));
            }
            if line.e > FARTHEST {
                return Err(RunError::TooMuch(Excess::Moments));
            }
            let long = |c: &Intervention| {
                let Intervention::Plain(
                    Command::Ask { line, .. } | Command::RunRecipe { line, .. } | Command::ControlRecipe { line, .. },
                ) = c
                else {
                    return false;
                };
                line.len() > LONGEST_LINE
            };
            if line.c.iter().any(|(_, command)| long(command)) {
                return Err(RunError::TooMuch(Excess::Characters));
            }
        }
        if written.m > written.l.get(written.b).map_or(0, |l| l.e) {
            return Err(RunError::Broken("m".into()));
        }
        if written.k.iter().any(|(_, line, _)| *line as usize >= count) {
            return Err(RunError::Broken("k".into()));
        }
        let places = places(written.g.as_deref(), &written.p, &spec, in_effect)?;
        let line = |l: WrittenLine| BranchLog { from: l.f, commands: l.c, end: l.e };
        let lesson = |mut scenario: Scenario| {
            scenario.world = file_extras.spec(scenario.world);
            let storyboard = Storyboard::read(&scenario, &file_extras, &file_json)?;
            Ok(Lesson { scenario, extras: file_extras, storyboard })
        };
        Ok(Run {
            scenario: written.s,
            file: written.f.map(lesson).transpose().map_err(RunError::Show)?,
            spec,
            extras,
            branches: written.l.into_iter().map(line).collect(),
            current: written.b,
            moment: written.m,
            digest,
            bookmarks: written.k.into_iter().map(|(name, line, moment)| Bookmark { name, line, moment }).collect(),
            places,
        })
    }

    /// As a part of an address.
    pub fn to_link(&self) -> String {
        base64url(self.to_json().to_string().as_bytes())
    }

    /// From a part of an address.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn from_link(text: &str) -> Result<Run, RunError> {
        if text.len() > LONGEST_LINK {
            return Err(RunError::TooMuch(Excess::Characters));
        }
        let bytes = from_base64url(text).ok_or_else(|| RunError::Broken("base64".into()))?;
        let text = String::from_utf8(bytes).map_err(|_| RunError::Broken("UTF-8".into()))?;
        let value = serde_json::from_str(&text).map_err(|_| RunError::Broken("JSON".into()))?;
        Run::from_json(value)
    }
}

fn take_extras(json: &mut serde_json::Value) -> Result<Extras, RunError> {
    extras::take(json, "").map_err(|problem| RunError::Broken(shorten(problem.path())))
}

/// Where the servers of a link stand: a geometry that there is, and each dragged server once, on the stage.
fn places(
    geometry: Option<&str>,
    moved: &[(i64, u64, u64)],
    spec: &WorldSpec,
    extras: &Extras,
) -> Result<Places, RunError> {
    let geometry = geometry.map_or(Some(Geometry::default()), Geometry::named);
    let share = |n: u64| u16::try_from(n).ok().filter(|n| *n <= 1000);
    let place = |(id, x, y): &(i64, u64, u64)| {
        let known = match extras.deployment() {
            Some(deployment) => deployment.server(ServerId(*id)).is_some(),
            None => (1..=i64::from(spec.servers) + i64::from(spec.observers)).contains(id),
        };
        Some((ServerId(*id), share(*x)?, share(*y)?)).filter(|_| known)
    };
    let places: Option<Vec<_>> = moved.iter().map(place).collect();
    let once = moved.windows(2).all(|w| w[0].0 < w[1].0);
    match (geometry, places) {
        (Some(geometry), Some(moved)) if once => Ok(Places { geometry, moved }),
        (None, _) => Err(RunError::Broken("g".into())),
        _ => Err(RunError::Broken("p".into())),
    }
}

/// Checks that a world from outside is not too large for the page.
///
/// # Errors
/// It is not.
pub fn check_spec(spec: &WorldSpec) -> Result<(), RunError> {
    if setting_out_of_range(spec).is_none() { Ok(()) } else { Err(RunError::Broken("w".into())) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::sim::fault::Fault;

    fn run() -> Run {
        Run {
            scenario: None,
            file: None,
            extras: Extras::default(),
            spec: WorldSpec { seed: 77, servers: 3, ..WorldSpec::default() },
            branches: vec![
                BranchLog { from: None, commands: vec![(5, Command::Kill { server: ServerId(1) }.into())], end: 90 },
                BranchLog {
                    from: Some((0, 40)),
                    commands: vec![
                        (5, Command::Kill { server: ServerId(1) }.into()),
                        (40, Command::Fault(Fault::StopRandom).into()),
                    ],
                    end: 60,
                },
            ],
            current: 1,
            moment: 50,
            digest: Some(0xfeed_0123_4567_89ab),
            bookmarks: vec![Bookmark { name: "数据 here".into(), line: 1, moment: 44 }],
            places: Places { geometry: Geometry::Row, moved: vec![(ServerId(2), 0, 1000), (ServerId(3), 125, 480)] },
        }
    }

    #[test]
    fn a_run_survives_its_link_and_its_file() {
        let link = run().to_link();
        assert!(link.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_'), "{link}");
        assert!(link.len() < 500, "{} characters", link.len());
        assert_eq!(Run::from_link(&link), Ok(run()));
        assert_eq!(Run::from_json(run().to_json()), Ok(run()));
    }

    #[test]
    fn errors_in_a_link_name_the_wrong_part() {
        let changed = |key: &str, value: serde_json::Value| {
            let mut json = run().to_json();
            json[key] = value;
            Run::from_json(json)
        };
        let json = |text: &str| serde_json::from_str::<serde_json::Value>(text).unwrap();
        let version = RunError::Version { theirs: "7".into(), scenario: None, seed: Some(77) };
        assert_eq!(changed("v", 7.into()), Err(version));
        for (key, value) in [
            ("b", json("2")),
            ("m", json("61")),
            ("d", json("\"xyz\"")),
            ("l", json("[]")),
            ("l", json(r#"[{"e":9,"c":[[10,"heal-all"]]}]"#)),
            ("l", json(r#"[{"e":9,"c":[[1,"explode"]]}]"#)),
            ("l", json(r#"[{"e":99999999}]"#)),
            ("l", json(r#"[{"e":9,"f":[5,1]}]"#)),
            ("w", json(r#"{"servers":1000000}"#)),
            ("w", json(r#"{"servers":0}"#)),
            ("w", json(r#"{"tick_ms":0}"#)),
            ("w", json(r#"{"latency":{"min_us":5,"max_us":4}}"#)),
            ("k", json(r#"[["x",9,1]]"#)),
            ("g", json(r#""spiral""#)),
            ("p", json("[[2,1001,5]]")),
            ("p", json("[[2,-70000,5]]")),
            ("p", json("[[2,1e300,5]]")),
            ("p", json("[[9,1,1]]")),
            ("p", json("[[2,1,1],[2,5,5]]")),
            ("z", json("1")),
        ] {
            assert!(changed(key, value.clone()).is_err(), "{key} {value}");
        }
        for text in ["", "!", "A", "AAAA", "e30", &"A".repeat(100_000), &run().to_link()[..40]] {
            assert!(Run::from_link(text).is_err(), "{}", text.chars().take(20).collect::<String>());
        }
        // Every single character of a link can be damaged without harm.
        let link = run().to_link();
        for at in 0..link.len() {
            let mut bytes = link.clone().into_bytes();
            bytes[at] = if bytes[at] == b'A' { b'B' } else { b'A' };
            let _ = Run::from_link(&String::from_utf8(bytes).unwrap());
        }
    }
}
