//! Mistakes that don't keep a file from running. Released versions accept most of them, so they can't be errors.

use crate::problem::{Mistake, Name, Problem};
use crate::setup::OWN_SETTINGS;
use crate::{names, outline};
use serde_json::Value;
use zebu_core::collections::BTreeSet;
use zebu_core::scenario::{Action, Condition, FaultAction, Run, RunAction, RunStep};
use zebu_core::sim::WorldSpec;
use zebu_core::sim::command::Command;
use zebu_core::sim::fault::Fault;
use zebu_core::sim::spec::Protocol;

/// The most warnings about one file. Each takes a pass over its text.
const MAX_COUNT: usize = 8;

/// The first mistakes in `text`, from which `json` and `run` were read.
pub(crate) fn find(text: &str, json: &Value, run: &Run) -> Vec<Problem> {
    let mut check = Check { text, json, protocol: run.setup().spec().protocol, found: Vec::new() };
    let steps = || run.steps().iter().enumerate().map(|(index, step)| (format!("/steps/{index}"), step));

    // Conditions come first: they decide whether the file passes, so the limit must not hide them.
    for (path, step) in steps() {
        match &step.what {
            RunAction::Expect(condition) => check.condition(&format!("{path}/do/expect"), condition),
            RunAction::Until { condition, .. } => check.condition(&format!("{path}/do/until/condition"), condition),
            _ => {}
        }
    }
    if let Some(challenge) = run.challenge() {
        check.condition("/challenge/reached", &challenge.reached);
    }

    check.characters_and_repeats();
    if run.setup().deployment().is_some() {
        check.overridden_settings();
    } else {
        check.ignored_fields("/world", |text| serde_json::to_string(&serde_json::from_str::<WorldSpec>(text)?));
    }
    for (path, step) in steps() {
        check.question(&path, step);
        check.picture(&format!("{path}/show"));
        check.message_kind(&format!("{path}/do"), &step.what);
        check.ignored_fields(&format!("{path}/do/give"), |text| {
            serde_json::to_string(&serde_json::from_str::<Command>(text)?)
        });
    }
    check.found
}

struct Check<'a> {
    text: &'a str,
    json: &'a Value,
    protocol: Protocol,
    found: Vec<Problem>,
}

impl Check<'_> {
    fn warn(&mut self, path: &str, mistake: Mistake) {
        if self.found.len() < MAX_COUNT {
            self.found.push(Problem::at(self.text, path, mistake));
        }
    }

    fn name(&mut self, path: &str, found: &str, known: &[&str], mistake: fn(Name) -> Mistake) {
        if !known.contains(&found) {
            self.warn(path, mistake(Name::new(found, known)));
        }
    }

    fn condition(&mut self, path: &str, condition: &Condition) {
        match condition {
            Condition::All(all) => {
                for (index, inner) in all.iter().enumerate() {
                    self.condition(&format!("{path}/all/{index}"), inner);
                }
            }
            Condition::Not(inner) => self.condition(&format!("{path}/not"), inner),
            Condition::Handled { kind, .. } => {
                let known = names::message_kinds(self.protocol);
                self.name(&format!("{path}/handled/kind"), kind, &known, Mistake::Uncheckable);
            }
            Condition::Broken(rule) => {
                let known = names::invariants(self.protocol);
                let known: Vec<&str> = known.iter().map(String::as_str).collect();
                self.name(&format!("{path}/broken"), rule, &known, Mistake::Uncheckable);
            }
            _ => {}
        }
    }

    fn characters_and_repeats(&mut self) {
        if let Some(index) = self.text.lines().position(|line| line.contains(char::REPLACEMENT_CHARACTER)) {
            self.found.push(Problem::in_line(index + 1, Mistake::Encoding));
        }

        let (mut seen, mut repeated) = (BTreeSet::new(), None);
        outline::walk(self.text.as_bytes(), &mut |part| {
            if repeated.is_none() && !seen.insert(part.path.to_owned()) {
                repeated = Some(part.path.to_owned());
            }
        });
        if let Some(path) = repeated {
            self.warn(&path, Mistake::Repeated);
        }
    }

    fn overridden_settings(&mut self) {
        let Some(world) = self.json["world"].as_object() else { return };
        for field in world.keys().filter(|field| !OWN_SETTINGS.contains(&field.as_str())) {
            self.warn(&format!("/world/{field}"), Mistake::Overridden);
        }
    }

    fn question(&mut self, path: &str, step: &RunStep) {
        let Some(question) = &step.predict else { return };
        if question.right_choice().is_none() {
            self.warn(&format!("{path}/predict/answer"), Mistake::Answer(question.choices.len()));
        }
        if step.note.is_none() {
            self.warn(&format!("{path}/predict"), Mistake::NoPassage);
        }
    }

    fn picture(&mut self, path: &str) {
        let Some(show) = self.json.pointer(path).and_then(Value::as_object) else { return };
        for field in show.keys() {
            self.name(path, field, &["view", "parts", "highlight"], Mistake::Unknown);
        }
        if let Some(view) = show.get("view").and_then(Value::as_str) {
            self.name(&format!("{path}/view"), view, &names::VIEWS, Mistake::Unknown);
        }
    }

    fn message_kind(&mut self, path: &str, action: &RunAction) {
        let kind = match action {
            RunAction::Press(Action::Fault(
                FaultAction::Message { which, .. } | FaultAction::NextMessage { which, .. },
            )) => &which.kind,
            RunAction::Give(Command::Fault(Fault::NextMessage(rule))) => &rule.kind,
            _ => return,
        };
        if let Some(kind) = kind {
            self.name(path, kind, &names::message_kinds(self.protocol), Mistake::NeverMatches);
        }
    }

    /// Finds the fields below `root` that its type skips. `rewrite` reads that type and writes it again.
    fn ignored_fields(&mut self, root: &str, rewrite: fn(&str) -> serde_json::Result<String>) {
        let Some(written) = self.json.pointer(root) else { return };
        let text = written.to_string();
        let Ok(kept) = rewrite(&text).and_then(|kept| serde_json::from_str::<Value>(&kept)) else { return };

        outline::walk(text.as_bytes(), &mut |part| {
            let Some((parent, field)) = part.path.rsplit_once('/') else { return };
            let Some(siblings) = kept.pointer(parent).and_then(Value::as_object) else { return };
            if siblings.contains_key(field) || self.found.len() >= MAX_COUNT {
                return;
            }

            // A default may not be written either. But no real field takes a fraction.
            let mut probe = written.clone();
            if let Some(value) = probe.pointer_mut(part.path) {
                *value = Value::from(0.5);
            }
            if rewrite(&probe.to_string()).is_ok() {
                let mut known: Vec<&str> = siblings.keys().map(String::as_str).collect();
                known.extend(
                    names::RARE_SETTINGS.iter().filter(|name| parent.is_empty() && !siblings.contains_key(**name)),
                );
                self.warn(&format!("{root}{}", part.path), Mistake::Ignored(Name::new(field, &known)));
            }
        });
    }
}
