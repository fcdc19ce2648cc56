//! SASL's mechanism DIGEST-MD5 (RFC 2831) as ZooKeeper uses it: both sides of the exchange,
//! without I/O.
//!
//! ```text
//! client                                     server
//!   (empty) ────────────────────────────────►
//!   ◄──────── realm, nonce, charset, algorithm
//!   username, realm, nonce, cnonce, response ►
//!   ◄──────────────────────────────── rspauth
//! ```
//!
//! Clients log in at servers with it, and servers at each other. Each message is called a *token*. `nonce` and `cnonce`
//! are random texts of the server and the client, and `response` and `rspauth` are the proofs of the client and the
//! server.
//!
//! Each side proves that it knows the password, and only hashes of the password are sent. Later messages on the
//! connection are neither signed nor encrypted: the RFC's "quality of protection" (`qop`) is always `auth`.

mod client;
mod directives;
mod server;

pub use client::Client;
pub use server::{NONCE_SIZE, Reply, ServerExchange};

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Write as _};
use md5::{Digest as _, Md5};

/// The host in `digest-uri` and the realm. All servers use the same.
pub const REALM: &str = "zk-sasl-md5";

/// The service in `digest-uri`.
pub const SERVICE: &str = "zookeeper";

/// What a login is for. A proof for one service is not valid for the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoginService {
    /// A client logs in at a server.
    Clients,
    /// A server logs in at another server.
    Quorum,
}

impl LoginService {
    fn realm(self) -> &'static str {
        match self {
            LoginService::Clients => REALM,
            LoginService::Quorum => "zk-quorum-sasl-md5",
        }
    }

    fn uri(self) -> String {
        let name = match self {
            LoginService::Clients => SERVICE,
            LoginService::Quorum => "zookeeper-quorum",
        };
        format!("{name}/{}", self.realm())
    }
}

/// The longest accepted token (RFC 2831 §2.1.2).
const MAX_TOKEN_BYTES: usize = 4096;

/// The nonce count. Each nonce is used only once.
const NONCE_COUNT: &str = "00000001";

/// Why an exchange failed. The other side doesn't get the reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The token is too long.
    TooLong(usize),
    /// The exchange is over, or this token comes too early.
    OutOfTurn,
    /// The token is not a list of directives.
    Malformed,
    /// A directive is missing.
    Missing(&'static str),
    /// A directive comes twice.
    Repeated(&'static str),
    /// A directive has an invalid value.
    Wrong(&'static str),
    /// The user doesn't exist.
    UnknownUser(String),
    /// The response was not made with the right password.
    WrongPassword(String),
    /// The server did not prove that it knows the password.
    Impostor,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::TooLong(size) => write!(f, "the token has {size} bytes, but the limit is {MAX_TOKEN_BYTES}"),
            Failure::OutOfTurn => f.write_str("unexpected token; only DIGEST-MD5 is supported"),
            Failure::Malformed => f.write_str("the token is not in DIGEST-MD5 format"),
            Failure::Missing(name) => write!(f, "the token has no \"{name}\" field"),
            Failure::Repeated(name) => write!(f, "the token has more than one \"{name}\" field"),
            Failure::Wrong(name) => write!(f, "the token's \"{name}\" field has an invalid value"),
            Failure::UnknownUser(user) => write!(f, "unknown user {user:?}"),
            Failure::WrongPassword(user) => write!(f, "the password of {user:?} is wrong"),
            Failure::Impostor => f.write_str("the server failed to prove that it knows the password"),
        }
    }
}
impl core::error::Error for Failure {}

/// Fails unless the directive `name` has a valid value.
fn require(name: &'static str, is_valid: bool) -> Result<(), Failure> {
    if is_valid { Ok(()) } else { Err(Failure::Wrong(name)) }
}

/// The input for the proofs of both sides.
struct Secrets<'a> {
    user: &'a str,
    realm: &'a str,
    password: &'a str,
    nonce: &'a [u8],
    cnonce: &'a [u8],
    /// The authorization id. Part of the proof if the client sends one.
    authzid: Option<&'a [u8]>,
    uri: &'a [u8],
}

impl Secrets<'_> {
    /// The client's proof.
    fn response(&self) -> String {
        self.proof(b"AUTHENTICATE:")
    }

    /// The server's proof.
    fn rspauth(&self) -> String {
        self.proof(b":")
    }

    /// RFC 2831 §2.1.2.1, with `qop=auth`.
    fn proof(&self, verb: &[u8]) -> String {
        let inner = hash(&[&bytes(self.user), b":", &bytes(self.realm), b":", &bytes(self.password)]);
        let mut a1_parts: Vec<&[u8]> = Vec::from([&inner[..], b":", self.nonce, b":", self.cnonce]);
        if let Some(authzid) = self.authzid {
            a1_parts.extend([&b":"[..], authzid]);
        }
        let a1 = hex(&hash(&a1_parts));
        let a2 = hex(&hash(&[verb, self.uri]));

        let count = NONCE_COUNT.as_bytes();
        let parts: [&[u8]; 11] =
            [a1.as_bytes(), b":", self.nonce, b":", count, b":", self.cnonce, b":", b"auth", b":", a2.as_bytes()];
        hex(&hash(&parts))
    }
}

fn hash(parts: &[&[u8]]) -> [u8; 16] {
    let mut md5 = Md5::new();
    for part in parts {
        md5.update(part);
    }
    md5.finalize().into()
}

fn hex(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len() * 2);
    for byte in bytes {
        // Writing into a String can't fail.
        let _ = write!(text, "{byte:02x}");
    }
    text
}

/// The bytes of a text that are hashed: in ISO 8859-1 if possible, otherwise in UTF-8 (RFC 2831 §2.1.2.1).
fn bytes(text: &str) -> Vec<u8> {
    let latin: Option<Vec<u8>> = text.chars().map(|c| u8::try_from(u32::from(c)).ok()).collect();
    latin.unwrap_or_else(|| text.as_bytes().to_vec())
}

/// Compares two proofs in constant time.
fn same(left: &[u8], right: &[u8]) -> bool {
    left.len() == right.len() && left.iter().zip(right).fold(0, |difference, (a, b)| difference | (a ^ b)) == 0
}

#[cfg(test)]
mod tests;
