//! DIGEST-MD5, client and server side. Without the password, no input may lead to a successful authentication.

#![no_main]

use libfuzzer_sys::fuzz_target;
use std::collections::BTreeMap;
use zebu_core::auth::digest_md5::{Client, NONCE_SIZE, ServerExchange};
use zebu_core::config::Secret;

fuzz_target!(|data: &[u8]| {
    let users = BTreeMap::from([("bob".to_string(), Secret::new("a password that is not in the corpus"))]);
    let mut server = ServerExchange::new(&[7; NONCE_SIZE]);
    // The input contains two tokens.
    let (first, second) = data.split_at(data.len() / 2);
    for token in [&[], first, second, data] {
        if let Ok(reply) = server.respond(&users, token) {
            assert_eq!(reply.user, None, "somebody got in");
        }
    }
    let mut client = Client::new("bob", Secret::new("secret"), "cnonce");
    for token in [first, second, data] {
        let _ = client.respond(token);
    }
});
