//! Gives each text both languages.

use serde_json::{Value, json};

const IN_FILE: [&str; 4] = ["/title", "/about", "/challenge/goal", "/challenge/proof"];
const IN_STEP: [&str; 5] = ["/note", "/predict/question", "/predict/because", "/textbook/says", "/textbook/does"];

/// A plain string, or a text in one language, stands for both languages.
pub(crate) fn complete(file: &mut Value) {
    complete_at(file, &IN_FILE);
    for step in items(file, "/steps") {
        complete_at(step, &IN_STEP);
        items(step, "/predict/choices").for_each(complete_text);
    }
}

fn items<'a>(parent: &'a mut Value, path: &str) -> impl Iterator<Item = &'a mut Value> {
    parent.pointer_mut(path).and_then(Value::as_array_mut).into_iter().flatten()
}

fn complete_at(parent: &mut Value, paths: &[&str]) {
    for path in paths {
        if let Some(text) = parent.pointer_mut(path) {
            complete_text(text);
        }
    }
}

fn complete_text(text: &mut Value) {
    match text {
        Value::String(words) => *text = json!({ "en": words, "zh": words }),
        Value::Number(number) => *text = json!({ "en": number.to_string(), "zh": number.to_string() }),
        Value::Object(languages) => {
            for (language, other) in [("en", "zh"), ("zh", "en")] {
                if languages.get(language).is_none_or(|words| words == "")
                    && let Some(words) = languages.get(other).filter(|words| words.is_string()).cloned()
                {
                    languages.insert(language.into(), words);
                }
            }
        }
        _ => {}
    }
}
