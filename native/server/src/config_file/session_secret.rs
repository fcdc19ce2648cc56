//! The file of `sessionSecretFile`, and the session passwords that follow from it.

use super::error::ConfigError;
use super::keys::Keys;
use crate::support::entropy;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::{fmt, iter};
use subtle::ConstantTimeEq as _;
use zebu_config_file::text;
use zebu_protocol::id::SessionId;
use zebu_protocol::processor;

/// A secret must be long: every client knows its own session's password, and can test guesses of the secret against it.
const MIN_SECRET_CHARS: usize = 32;

/// The C client needs exactly this length.
const PASSWORD_BYTES: usize = 16;

/// A short public name for a secret.
pub(crate) type Fingerprint = [u8; 4];

/// How the comment begins with which a secret may be given up. The entry point of the image writes it too.
const DEFAULT_MARK: &str = "# Made by default.";

/// A limit, so that a wrong path such as `/dev/urandom` is not read forever.
const MAX_FILE_BYTES: usize = 16 << 10;

/// Why a file of secrets can't be used. No message quotes the file.
#[derive(Debug, thiserror::Error)]
pub enum SecretFileError {
    /// The file can't be read.
    #[error("it can't be read: {0}")]
    Unreadable(#[from] io::Error),
    /// It is too large to be the right file.
    #[error("it has more than {MAX_FILE_BYTES} bytes; check the path")]
    TooLarge,
    /// It has only blank lines and comments.
    #[error("it contains no secret; `openssl rand -hex 32` makes one")]
    Empty,
    /// The line with this number is not a secret.
    #[error(
        "its line {0} is neither `none` nor {MIN_SECRET_CHARS} or more ASCII characters without spaces and quotes; \
         `openssl rand -hex 32` makes a secret"
    )]
    Line(usize),
}

/// A server's session secrets. Without a secret, it makes the same passwords as Apache's server.
#[derive(Clone, Debug, Default)]
pub struct SessionSecrets {
    current: Secret,
    /// The further secrets of the file. Passwords made with them are accepted too, so that the operator can change the
    /// secret on one server at a time.
    others: Vec<Secret>,
    /// Whether a file has been read.
    is_from_file: bool,
    /// Whether nobody has asked for the secret, so that the other members may lack it.
    is_default: bool,
    /// Set when a member lacks such a secret. Clients then get Apache's passwords, so that they can move to that member.
    is_given_up: Arc<AtomicBool>,
}

impl SessionSecrets {
    /// The text of a file with one new secret.
    ///
    /// # Errors
    /// The system has no random numbers.
    pub fn generate() -> Result<String, getrandom::Error> {
        Ok(hex::encode(entropy::secret::<32>()?) + "\n")
    }

    /// Like [`SessionSecrets::generate`], for a secret that nobody has asked for. The server may get members without it.
    ///
    /// # Errors
    /// The system has no random numbers.
    pub fn generate_default() -> Result<String, getrandom::Error> {
        let comment = "It is not used while a member lacks it. Delete this line to use it anyway.";
        Ok(format!("{DEFAULT_MARK} {comment}\n{}", SessionSecrets::generate()?))
    }

    /// Reads a file with one secret in each line.
    ///
    /// # Errors
    /// The file can't be read, or has other content.
    pub fn load(file: &Path) -> Result<SessionSecrets, SecretFileError> {
        let mut bytes = Vec::new();
        File::open(file)?.take(MAX_FILE_BYTES as u64 + 1).read_to_end(&mut bytes)?;
        if bytes.len() > MAX_FILE_BYTES {
            return Err(SecretFileError::TooLarge);
        }

        let text = text::decode(&bytes);
        let mut secrets = (1..)
            .zip(text.lines().map(str::trim))
            .filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
            .map(|(number, line)| Secret::parse(line).ok_or(SecretFileError::Line(number)));
        let current = secrets.next().ok_or(SecretFileError::Empty)??;
        let others = secrets.collect::<Result<_, _>>()?;
        let is_default = text.lines().any(|line| line.starts_with(DEFAULT_MARK));
        Ok(SessionSecrets { current, others, is_from_file: true, is_default, is_given_up: Arc::default() })
    }

    /// The password that the client of `session` gets.
    pub(crate) fn password(&self, session: SessionId) -> Vec<u8> {
        if self.is_given_up() { Secret(None).password(session) } else { self.current.password(session) }
    }

    /// Whether `password` belongs to `session`. The time doesn't show how much of it is right.
    pub(crate) fn accepts(&self, session: SessionId, password: &[u8]) -> bool {
        let apaches = self.is_given_up().then_some(&Secret(None));
        self.all().chain(apaches).any(|secret| secret.password(session).ct_eq(password).into())
    }

    /// Whether `sessionSecretFile` is set.
    pub(crate) fn is_from_file(&self) -> bool {
        self.is_from_file
    }

    /// Hands out Apache's passwords from now on, and still accepts the earlier ones. Returns whether that is a change.
    pub(crate) fn give_up(&self) -> bool {
        !self.is_given_up.swap(true, Relaxed)
    }

    fn is_given_up(&self) -> bool {
        self.is_given_up.load(Relaxed)
    }

    /// Whether this is a default secret, and a member with these secrets would refuse its passwords.
    pub(crate) fn must_yield_to(&self, theirs: &[Fingerprint]) -> bool {
        self.is_default && self.current.fingerprint().is_some_and(|own| !theirs.contains(&own))
    }

    /// What this server tells the others about the secrets that it accepts.
    pub(crate) fn announced(&self) -> Vec<Fingerprint> {
        self.all().filter_map(Secret::fingerprint).collect()
    }

    /// Whether there is at least one real secret.
    pub(crate) fn is_set(&self) -> bool {
        self.all().any(|secret| secret.0.is_some())
    }

    /// Public names of the secrets, with which operators compare servers.
    pub(crate) fn fingerprints(&self) -> String {
        let apaches = self.is_given_up().then_some(&Secret(None));
        apaches.into_iter().chain(self.all()).map(Secret::name).collect::<Vec<_>>().join(",")
    }

    fn all(&self) -> impl Iterator<Item = &Secret> {
        iter::once(&self.current).chain(&self.others)
    }
}

/// Reads the file that `sessionSecretFile` names.
pub(super) fn read(keys: &mut Keys<'_>, remarks: &mut Vec<String>) -> Result<SessionSecrets, ConfigError> {
    let Some(entry) = keys.find("sessionSecretFile") else { return Ok(SessionSecrets::default()) };
    let secrets = SessionSecrets::load(Path::new(&entry.value))
        .map_err(|why| keys.wrong(entry, format_args!("a file with the secret that all servers share, but {why}")))?;

    if secrets.all().any(|secret| secret.0.is_none()) {
        remarks.push(
            "sessionSecretFile has the line `none`, so sessions can still be taken over by their id; finish the steps \
             in docs/security.md"
                .into(),
        );
    }
    Ok(secrets)
}

/// One line of the file, as a key for HMAC. `None` for the line `none`, which stands for the passwords of Apache's
/// server.
#[derive(Clone, Default)]
struct Secret(Option<Hmac<Sha256>>);

impl Secret {
    fn parse(line: &str) -> Option<Secret> {
        if line.eq_ignore_ascii_case("none") {
            return Some(Secret(None));
        }

        // Quotes or a comment in one server's copy would silently make it another secret.
        let is_plain = line.bytes().all(|byte| byte.is_ascii_graphic() && !matches!(byte, b'"' | b'\''));
        if !is_plain || line.len() < MIN_SECRET_CHARS {
            return None;
        }
        Hmac::new_from_slice(line.as_bytes()).ok().map(|key| Secret(Some(key)))
    }

    /// The password of a session. All versions of Zebu must compute the same one, or an upgrade would end sessions.
    fn password(&self, session: SessionId) -> Vec<u8> {
        let signed = self.sign(&session.0.to_be_bytes(), PASSWORD_BYTES);
        signed.unwrap_or_else(|| processor::password(session).to_vec())
    }

    /// The signed text has 11 bytes and a session id has 8, so the fingerprint reveals no part of any session's password.
    fn fingerprint(&self) -> Option<Fingerprint> {
        self.sign(b"fingerprint", size_of::<Fingerprint>())?.try_into().ok()
    }

    fn name(&self) -> String {
        self.fingerprint().map_or_else(|| "none".into(), hex::encode)
    }

    fn sign(&self, message: &[u8], length: usize) -> Option<Vec<u8>> {
        let tag = self.0.clone()?.chain_update(message).finalize().into_bytes();
        Some(tag.into_iter().take(length).collect())
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name())
    }
}
