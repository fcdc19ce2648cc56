//! The syntax of `zoo.cfg`, without the meaning of its keys.

#![no_main]

#[expect(dead_code, reason = "only the parser is used here")]
#[path = "../../native/src/config_file/properties.rs"]
mod properties;
#[expect(dead_code, reason = "what is read here is no file")]
#[path = "../../native/src/config_file/text.rs"]
mod text;

mod error {
    pub use super::ConfigError;
}

/// Replaces the error type of `native`, because only the parser is compiled here.
#[derive(Debug)]
pub enum ConfigError {
    Syntax { file: std::path::PathBuf, line: usize, what: String },
}

use libfuzzer_sys::fuzz_target;
use std::path::Path;

fuzz_target!(|data: &[u8]| {
    let lines = data.iter().filter(|byte| matches!(byte, b'\n' | b'\r')).count() + 1;
    match properties::parse(Path::new("zoo.cfg"), data) {
        Ok(entries) => assert!(entries.iter().all(|entry| entry.line <= lines && entry.value.len() <= data.len() * 3)),
        Err(ConfigError::Syntax { file, line, what }) => {
            assert!(file == Path::new("zoo.cfg") && (1..=lines).contains(&line) && !what.is_empty());
        }
    }
});
