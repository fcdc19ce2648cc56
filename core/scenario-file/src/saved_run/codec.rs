//! Saved runs as text. What comes from outside is limited and checked, and errors name the wrong part.

use super::{Bookmark, BranchLog, Excess, Geometry, Places, RunError, SavedRun, Script};
use crate::json::to_json;
use crate::problem::Problem;
use crate::{base64url, edition, from_base64url, run, setup};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use zebu_core::id::ServerId;
use zebu_core::scenario::{Anchor, LAST_MOMENT, RunAction, Setup};
use zebu_core::sim::command::Command;
use zebu_core::sim::{WorldSpec, sweep};

const VERSION: u64 = 1;

/// The name of the format in files.
const FORMAT: &str = "zebu-run";

const MAX_LINK_BYTES: usize = 60_000;
const MAX_FILE_BYTES: usize = 20_000_000;
const MAX_COMMANDS: usize = 2_000;
const MAX_BRANCHES: usize = 24;
const MAX_BOOKMARKS: usize = 50;
const MAX_NAME_CHARS: usize = 80;
/// The lab's fields take 400 characters of up to three bytes, and a form puts a path before them.
const MAX_REQUEST_BYTES: usize = 4_000;

/// The stored form. Its names are short to keep links short.
#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    #[serde(rename = "v")]
    version: u64,
    #[serde(rename = "s", skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    #[serde(rename = "f", skip_serializing_if = "Option::is_none")]
    file: Option<Value>,
    #[serde(rename = "w", skip_serializing_if = "Option::is_none")]
    world: Option<Value>,
    #[serde(rename = "l")]
    branches: Vec<WrittenBranch>,
    #[serde(rename = "b", default)]
    current: usize,
    #[serde(rename = "m")]
    moment: u64,
    #[serde(rename = "d")]
    digest: String,
    #[serde(rename = "k", default, skip_serializing_if = "Vec::is_empty")]
    bookmarks: Vec<(String, u32, u64)>,
    #[serde(rename = "g", skip_serializing_if = "Option::is_none")]
    geometry: Option<String>,
    #[serde(rename = "p", default, skip_serializing_if = "Vec::is_empty")]
    moved: Vec<(i64, u64, u64)>,
    // `setup` reads the rest.
    #[serde(skip_serializing, rename = "clients_stay")]
    _clients_stay: Option<IgnoredAny>,
    #[serde(skip_serializing, rename = "curator")]
    _curator: Option<IgnoredAny>,
    #[serde(skip_serializing, rename = "initial_state")]
    _initial_state: Option<IgnoredAny>,
    #[serde(skip_serializing, rename = "deployment")]
    _deployment: Option<IgnoredAny>,
    #[serde(skip_serializing, rename = "bug")]
    _bug: Option<IgnoredAny>,
    #[serde(skip_serializing, rename = "edition")]
    _edition: Option<IgnoredAny>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct WrittenBranch {
    #[serde(rename = "f", skip_serializing_if = "Option::is_none")]
    from: Option<(usize, u64)>,
    #[serde(rename = "c", default, skip_serializing_if = "Vec::is_empty")]
    commands: Vec<(u64, Value)>,
    #[serde(rename = "a", default, skip_serializing_if = "Vec::is_empty")]
    anchors: Vec<(u64, Value)>,
    #[serde(rename = "e")]
    end: u64,
}

impl SavedRun {
    /// As a part of an address. It does without most anchors if they would make it too long.
    pub fn to_link(&self) -> String {
        let link = base64url(self.to_json().to_string().as_bytes());
        if link.len() <= MAX_LINK_BYTES {
            return link;
        }

        let mut plain = self.clone();
        for branch in &mut plain.branches {
            // Commands without any anchor would pass for those of 0.1.0.
            branch.anchors =
                branch.anchors.first_key_value().map(|(at, anchor)| (*at, anchor.clone())).into_iter().collect();
        }
        if let Script::File(run) = &mut plain.script {
            for step in run.steps_mut() {
                step.anchor = None;
            }
        }
        base64url(plain.to_json().to_string().as_bytes())
    }

    /// The reverse of [`SavedRun::to_link`].
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn from_link(link: &str) -> Result<SavedRun, RunError> {
        limit(link.len() <= MAX_LINK_BYTES, Excess::Characters)?;
        let bytes = from_base64url(link).ok_or_else(|| broken("base64"))?;
        let text = String::from_utf8(bytes).map_err(|_| broken("UTF-8"))?;
        SavedRun::from_json(&serde_json::from_str(&text).map_err(|_| broken("JSON"))?)
    }

    /// The JSON of a file. Readers ignore further fields.
    pub fn to_file(&self) -> Value {
        json!({ "format": FORMAT, "run": self.to_json() })
    }

    /// The reverse of [`SavedRun::to_file`].
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn from_file(text: &str) -> Result<SavedRun, RunError> {
        limit(text.len() <= MAX_FILE_BYTES, Excess::Characters)?;
        let json: Value = serde_json::from_str(text).map_err(broken)?;
        require(json["format"] == FORMAT, "format")?;
        SavedRun::from_json(json.get("run").ok_or_else(|| broken("run"))?)
    }

    /// What links and files contain.
    pub fn to_json(&self) -> Value {
        let mut json = to_json(&Written {
            version: VERSION,
            name: self.script.name().map(String::from),
            file: if let Script::File(file) = &self.script { Some(run::write(file)) } else { None },
            world: Some(setup::own_settings(&self.setup)).filter(|world| *world != json!({})),
            branches: self.branches.iter().map(write_branch).collect(),
            current: self.current,
            moment: self.moment,
            // The 17th digit tells it from the digest of the whole state.
            digest: self.digest.map_or_else(|| format!("{:016x}", 0), |digest| format!("{digest:017x}")),
            bookmarks: self.bookmarks.iter().map(|mark| (mark.name.clone(), mark.line, mark.moment)).collect(),
            geometry: (self.places.geometry != Geometry::default()).then(|| self.places.geometry.name().into()),
            moved: self.places.moved.iter().map(|(id, x, y)| (id.0, u64::from(*x), u64::from(*y))).collect(),
            ..Written::default()
        });

        // A file has its own deployment and bug.
        if !matches!(self.script, Script::File(_)) {
            setup::write(&self.setup, &mut json);
        }
        json
    }

    /// The reverse of [`SavedRun::to_json`].
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn from_json(json: &Value) -> Result<SavedRun, RunError> {
        if let Some(version) = json["v"].as_u64().filter(|version| *version != VERSION) {
            let scenario = json["s"].as_str().map(|name| name.chars().take(MAX_NAME_CHARS).collect());
            return Err(RunError::Version { theirs: version.to_string(), scenario, seed: json["w"]["seed"].as_u64() });
        }
        let written: Written = parse(json)?;
        let (setup, script) = written.setup_and_script(json)?;
        written.check()?;

        let digest = u64::from_str_radix(&written.digest, 16).map_err(|_| broken("d"))?;
        Ok(SavedRun {
            places: written.places(&setup)?,
            has_earlier_rules: setup.spec().protocol.is_zookeeper() && written.has_earlier_rules(json, &script),
            setup,
            script,
            branches: written.branches.into_iter().map(read_branch).collect::<Result<_, _>>()?,
            current: written.current,
            moment: written.moment,
            digest: (written.digest.len() > 16).then_some(digest),
            bookmarks: written
                .bookmarks
                .into_iter()
                .map(|(name, line, moment)| Bookmark { name, line, moment })
                .collect(),
        })
    }
}

impl Written {
    fn setup_and_script(&self, json: &Value) -> Result<(Setup, Script), RunError> {
        let spec = sweep::draw(parse(self.world.as_ref().unwrap_or(&json!({})))?);
        let own = setup::read(WorldSpec { trace: true, ..spec }, json, "").map_err(wrong_part)?;

        let (setup, script) = match (&self.name, &self.file) {
            (None, _) => (own, Script::Free),
            (Some(name), None) => (own, Script::BuiltIn(name.clone())),
            (Some(_), Some(file)) => {
                let file = run::read(file, "").map_err(wrong_part)?;
                require(setup::setting_out_of_range(file.setup()).is_none(), "f")?;
                (file.setup().clone().with_spec(own.spec().clone()), Script::File(Box::new(file)))
            }
        };
        require(setup::setting_out_of_range(&setup).is_none(), "w")?;
        Ok((setup, script))
    }

    fn has_earlier_rules(&self, json: &Value, script: &Script) -> bool {
        if let Some(is_earlier) = edition::is_earlier_in(json) {
            return is_earlier;
        }

        let has_commands = self.branches.iter().any(|branch| !branch.commands.is_empty());
        let has_anchors = self.branches.iter().any(|branch| !branch.anchors.is_empty());
        // A link that no lab has played, such as that of a figure, has neither a digest nor anchors.
        let has_digest = !self.digest.trim_matches('0').is_empty();
        let has_earlier_form = (has_commands && !has_anchors) || self.digest.len() <= 16;
        let has_earlier_file = matches!(script, Script::File(run) if edition::counts_earlier_events(run, &json["f"]));
        (has_digest && has_earlier_form) || has_earlier_file
    }

    fn check(&self) -> Result<(), RunError> {
        let count = self.branches.len();
        let current = self.branches.get(self.current).ok_or_else(|| broken("b"))?;
        let commands: usize = self.branches.iter().map(|branch| branch.commands.len()).sum();
        limit(count <= MAX_BRANCHES && commands <= MAX_COMMANDS, Excess::Commands)?;

        let has_short_names = self.bookmarks.iter().all(|(name, ..)| name.chars().count() <= MAX_NAME_CHARS);
        limit(self.bookmarks.len() <= MAX_BOOKMARKS && has_short_names, Excess::Bookmarks)?;
        require(self.bookmarks.iter().all(|(_, line, _)| (*line as usize) < count), "k")?;

        for WrittenBranch { from, commands, anchors, end } in &self.branches {
            let is_in_order = |list: &[(u64, Value)]| list.iter().map(|(at, _)| at).chain([end]).is_sorted();
            let has_parent = from.is_none_or(|(parent, at)| parent < count && at <= *end);
            require(is_in_order(commands) && is_in_order(anchors) && has_parent, "l")?;
            limit(*end <= LAST_MOMENT, Excess::Moments)?;
        }
        require(self.moment <= current.end, "m")
    }

    /// Each dragged server exists, is listed once, and is inside the picture.
    fn places(&self, setup: &Setup) -> Result<Places, RunError> {
        let geometry = self.geometry.as_deref().map_or(Some(Geometry::default()), Geometry::named);
        let exists = |id: i64| match setup.deployment() {
            Some(deployment) => deployment.server(ServerId(id)).is_some(),
            None => (1..=i64::from(setup.spec().servers) + i64::from(setup.spec().observers)).contains(&id),
        };
        let share = |thousandths: u64| u16::try_from(thousandths).ok().filter(|share| *share <= 1000);
        let place = |&(id, x, y): &(i64, u64, u64)| Some((ServerId(id), share(x)?, share(y)?));

        require(self.moved.iter().all(|(id, ..)| exists(*id)), "p")?;
        require(self.moved.is_sorted_by(|one, next| one.0 < next.0), "p")?;
        let moved = self.moved.iter().map(place).collect::<Option<_>>().ok_or_else(|| broken("p"))?;
        Ok(Places { geometry: geometry.ok_or_else(|| broken("g"))?, moved })
    }
}

fn write_branch(branch: &BranchLog) -> WrittenBranch {
    // Links have always had commands without the word `give`.
    let action =
        |action: &RunAction| if let RunAction::Give(command) = action { to_json(command) } else { to_json(action) };
    WrittenBranch {
        from: branch.from,
        commands: branch.commands.iter().map(|(at, what)| (*at, action(what))).collect(),
        anchors: branch.anchors.iter().map(|(at, anchor)| (*at, to_json(&anchor.fields()))).collect(),
        end: branch.end,
    }
}

fn read_branch(WrittenBranch { from, commands, anchors, end }: WrittenBranch) -> Result<BranchLog, RunError> {
    let commands = commands.iter().map(|(at, action)| Ok((*at, read_action(action)?)));
    let anchors = anchors.iter().map(|(at, anchor)| Ok((*at, parse::<Anchor>(anchor)?)));
    Ok(BranchLog {
        from,
        commands: commands.collect::<Result<_, _>>()?,
        anchors: anchors.collect::<Result<_, _>>()?,
        end,
    })
}

fn read_action(json: &Value) -> Result<RunAction, RunError> {
    if json.get("inject").or(json.get("end-fault")).is_some() {
        return parse(json);
    }

    let command = parse(json)?;
    if let Command::Ask { line, .. } | Command::RunRecipe { line, .. } | Command::ControlRecipe { line, .. } = &command
    {
        limit(line.len() <= MAX_REQUEST_BYTES, Excess::Characters)?;
    }
    Ok(RunAction::Give(command))
}

/// By way of text, so that the lab has only one reader for each type. Two would be a tenth of its download.
fn parse<T: DeserializeOwned>(json: &Value) -> Result<T, RunError> {
    serde_json::from_str(&json.to_string()).map_err(broken)
}

fn broken(near: impl ToString) -> RunError {
    RunError::Broken(near.to_string().chars().take(120).collect())
}

fn wrong_part(problem: Problem) -> RunError {
    broken(problem.path())
}

fn require(holds: bool, field: &str) -> Result<(), RunError> {
    if holds { Ok(()) } else { Err(broken(field)) }
}

fn limit(holds: bool, excess: Excess) -> Result<(), RunError> {
    if holds { Ok(()) } else { Err(RunError::TooMuch(excess)) }
}
