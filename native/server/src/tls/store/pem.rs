//! Reads PEM files, also if they were joined without a line break, indented, or saved in another encoding.
//!
//! The reader of the TLS library only finds markers at the start of a line, and skips other blocks silently.

use super::contents::StoreError;
use base64ct::{Base64Unpadded, Encoding as _};
use pkcs8::EncryptedPrivateKeyInfoRef;
use pkcs8::der::Decode as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tracing::warn;

/// The most rounds of PBKDF2 for an encrypted key. They take a few seconds. OpenSSL uses 2,048.
const MAX_ROUNDS: u32 = 10_000_000;

/// The most blocks of 128 bytes that scrypt may go through: 128 MiB. OpenSSL uses 16 MiB.
const MAX_SCRYPT_BLOCKS: u128 = 1 << 20;

const BEGIN: &str = "-----BEGIN";
const DASHES: &str = "-----";

/// Whether a block begins anywhere in the bytes.
pub fn is_pem(bytes: &[u8]) -> bool {
    text(bytes).contains(BEGIN)
}

/// The certificates in their order.
pub fn certificates(bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, StoreError> {
    let mut found = Vec::new();
    let mut skipped = None;
    for block in blocks(&text(bytes))? {
        match block.label {
            "CERTIFICATE" | "X509 CERTIFICATE" => found.push(block.decode()?.into()),
            "TRUSTED CERTIFICATE" => skipped = Some(block.needs("openssl x509")),
            "PKCS7" => skipped = Some(block.needs("openssl pkcs7 -print_certs")),
            _ => {}
        }
    }

    match skipped {
        Some(error) if found.is_empty() => return Err(error),
        Some(error) => warn!("TLS: ignoring a part of a store: {error}"),
        None => {}
    }
    Ok(found)
}

/// The revocation lists in DER format, one after the other.
pub fn revocation_lists(bytes: &[u8]) -> Result<Vec<u8>, StoreError> {
    let mut lists = Vec::new();
    for block in blocks(&text(bytes))?.iter().filter(|block| block.label == "X509 CRL") {
        lists.extend(block.decode()?);
    }
    Ok(lists)
}

/// The first encrypted private key, or else the first plain one.
pub fn key(bytes: &[u8], password: Option<&str>) -> Result<PrivateKeyDer<'static>, StoreError> {
    let text = text(bytes);
    let blocks = blocks(&text)?;
    if let Some(block) = blocks.iter().find(|block| block.label == "ENCRYPTED PRIVATE KEY") {
        return decrypt(&block.decode()?, password.ok_or(StoreError::NoPassword)?);
    }

    for block in blocks {
        if block.body.contains("Proc-Type: 4,ENCRYPTED") {
            return Err(StoreError::OldEncryption);
        }
        match block.label {
            "PRIVATE KEY" => return Ok(PrivateKeyDer::Pkcs8(block.decode()?.into())),
            "RSA PRIVATE KEY" => return Ok(PrivateKeyDer::Pkcs1(block.decode()?.into())),
            "EC PRIVATE KEY" => return Ok(PrivateKeyDer::Sec1(block.decode()?.into())),
            _ => {}
        }
    }
    Err(StoreError::NoKey)
}

fn decrypt(der: &[u8], password: &str) -> Result<PrivateKeyDer<'static>, StoreError> {
    let encrypted = EncryptedPrivateKeyInfoRef::from_der(der).map_err(|_| StoreError::OldEncryption)?;
    let derivation = &encrypted.encryption_algorithm.pbes2().ok_or(StoreError::OldEncryption)?.kdf;
    let has_many_rounds = derivation.pbkdf2().is_some_and(|pbkdf2| pbkdf2.iteration_count > MAX_ROUNDS);
    let blocks = derivation.scrypt().map_or(0, |scrypt| {
        u128::from(scrypt.cost_parameter) * u128::from(scrypt.block_size) * u128::from(scrypt.parallelization)
    });
    if has_many_rounds || blocks > MAX_SCRYPT_BLOCKS {
        return Err(StoreError::CostlyEncryption);
    }

    let key = encrypted.decrypt(password).map_err(|_| StoreError::WrongPassword)?;
    Ok(PrivateKeyDer::Pkcs8(key.as_bytes().to_vec().into()))
}

/// PEM is ASCII. Dropping all other bytes handles byte-order marks and UTF-16, even if only a part of a file has them.
fn text(bytes: &[u8]) -> String {
    let ascii: String = bytes.iter().copied().filter(|byte| (1..0x80).contains(byte)).map(char::from).collect();
    ascii.replace("\r\n", "\n").replace('\r', "\n")
}

struct Block<'a> {
    line: usize,
    label: &'a str,
    body: &'a str,
}

impl Block<'_> {
    fn decode(&self) -> Result<Vec<u8>, StoreError> {
        // Text that was copied from JSON has escaped line breaks.
        let digits: String = self.body.replace("\\n", "").split_whitespace().collect();
        let bytes = Base64Unpadded::decode_vec(digits.trim_end_matches('=')).ok().filter(|bytes| !bytes.is_empty());
        bytes.ok_or(StoreError::DamagedBlock { line: self.line, why: "is empty or not valid Base64" })
    }

    fn needs(&self, command: &'static str) -> StoreError {
        StoreError::UnsupportedBlock { line: self.line, command }
    }
}

fn blocks(mut rest: &str) -> Result<Vec<Block<'_>>, StoreError> {
    let mut blocks = Vec::new();
    let mut line = 1;
    while let Some((before, after)) = rest.split_once(BEGIN) {
        line += before.matches('\n').count();

        // An authority that was commented out must not be trusted.
        let line_start = before.rsplit('\n').next().unwrap_or_default();
        if line_start.trim_start().starts_with(['#', ';', '/']) {
            rest = after.trim_start_matches(|c| c != '\n');
            continue;
        }

        let incomplete = || StoreError::DamagedBlock { line, why: "has no matching END line" };
        let (label, after) = after.split_once(DASHES).ok_or_else(incomplete)?;
        let end = after.split_once(&format!("-----END{label}{DASHES}"));
        let (body, after) = end.filter(|(body, _)| !body.contains(BEGIN)).ok_or_else(incomplete)?;

        blocks.push(Block { line, label: label.trim(), body });
        line += body.matches('\n').count();
        rest = after;
    }
    Ok(blocks)
}
