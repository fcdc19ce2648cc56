//! The script `java.env`, and the Java properties that it sets.

#![no_main]

use libfuzzer_sys::fuzz_target;
use std::path::Path;
use std::{env, fs};
use zebu_server::config_file::{JavaArgs, JavaSettings};

fuzz_target!(|script: &[u8]| {
    // Without slashes, the script can't include a file outside of its directory.
    let script: Vec<u8> = script.iter().copied().filter(|byte| *byte != b'/').collect();
    let (home, folder) = (env::current_dir().expect("a directory"), tempfile::tempdir().expect("a directory"));
    fs::write(folder.path().join("java.env"), script).expect("written");

    env::set_current_dir(&folder).expect("entered");
    let environment = [("JVMFLAGS".into(), "-Da=b".into())].into();
    let settings = JavaSettings::read(Path::new("zoo.cfg"), &JavaArgs::default(), environment);
    env::set_current_dir(home).expect("left");

    match settings {
        Ok(settings) => assert!(settings.properties.iter().all(|one| !one.value.contains(char::is_whitespace))),
        Err(error) => assert!(error.to_string().contains("--ignore-java-env"), "{error}"),
    }
});
