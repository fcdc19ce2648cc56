//! The syntax of `zoo.cfg`, without the meaning of its keys.

#![no_main]

use libfuzzer_sys::fuzz_target;
use std::path::Path;
use zebu_server::config_file::{ConfigError, properties};

fuzz_target!(|data: &[u8]| {
    let lines = data.iter().filter(|byte| matches!(byte, b'\n' | b'\r')).count() + 1;
    match properties::parse(Path::new("zoo.cfg"), data) {
        Ok(entries) => assert!(entries.iter().all(|entry| entry.line <= lines && entry.value.len() <= data.len() * 3)),
        Err(ConfigError::Syntax { file, line, what }) => {
            assert!(file == Path::new("zoo.cfg") && (1..=lines).contains(&line) && !what.is_empty());
        }
        Err(other) => panic!("this is no syntax error: {other}"),
    }
});
