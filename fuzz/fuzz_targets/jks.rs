//! A JKS store. The target adds the signature and the checksum, so that changed entries reach the parser.

#![no_main]

use libfuzzer_sys::fuzz_target;
use sha1::{Digest as _, Sha1};
use zebu_core::config::Secret;
use zebu_server::config_file::Store;
use zebu_server::tls::store::{certificates, key_entry};

/// The password of the key in the seeds.
const PASSWORD: &str = "pässword";

fuzz_target!(|entries: &[u8]| {
    let mut bytes = [&[0xfe, 0xed, 0xfe, 0xed], entries].concat();
    let password: Vec<u8> = PASSWORD.encode_utf16().flat_map(u16::to_be_bytes).collect();
    bytes.extend(Sha1::digest([&password[..], b"Mighty Aphrodite", &bytes].concat()));
    let mut file = tempfile::NamedTempFile::new().expect("a file");
    std::io::Write::write_all(&mut file, &bytes).expect("written");

    let open = Store { file: file.path().into(), password: None, password_file: None };
    let locked = Store { password: Some(Secret::new(PASSWORD)), ..open.clone() };
    assert_eq!(certificates(&open).ok(), certificates(&locked).ok());
    if let Ok(entry) = key_entry(&locked) {
        assert!(entry.key.secret_der().len() < bytes.len());
        assert!(key_entry(&open).is_err(), "a key needs its password");
    }
});
