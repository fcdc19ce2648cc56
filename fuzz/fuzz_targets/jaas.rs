//! A JAAS file: its sections, login modules and users.

#![no_main]

use libfuzzer_sys::fuzz_target;
use std::path::Path;
use zebu_server::config_file::{ConfigError, users_in};

fuzz_target!(|text: &str| {
    let lines = text.lines().count() + 1;
    match users_in(Path::new("jaas.conf"), text, "Server") {
        Ok(users) => {
            for (user, password) in users.unwrap_or_default() {
                assert!(
                    user.len() + password.reveal().len() <= text.len() || text.contains('\\') || text.contains("${")
                );
            }
        }
        Err(ConfigError::Syntax { line, .. } | ConfigError::Unsupported { line, .. }) => {
            assert!((1..=lines).contains(&line), "line {line} of {lines}");
        }
        Err(other) => panic!("this error has no line: {other}"),
    }
});
