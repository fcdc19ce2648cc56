//! A login, in the forms for a session and for an AdminServer.

use super::kerberos::{KerberosFailure, KerberosLogin};
use axum::http::HeaderValue;
use base64ct::{Base64, Encoding as _};
use bytes::Bytes;
use std::path::{Path, PathBuf};
use zebu_client::client::{Credential, SaslUser};
use zebu_protocol::config::Secret;
use zebu_server::config_file::read_text;
use zebu_server::support::files::FileError;

/// Why a file gives no login.
#[derive(Debug, thiserror::Error)]
pub enum AuthFileError {
    #[error(transparent)]
    File(#[from] FileError),
    #[error("{}: expected one line with scheme:auth in UTF-8, for example digest:user:password", .0.display())]
    Content(PathBuf),
    #[error(
        "{}: there is a blank beside the colon between user and password, which would give another identity; remove it, \
         or use --auth if it belongs there",
        .0.display()
    )]
    Blank(PathBuf),
}

/// Why a login can't be sent to an AdminServer.
#[derive(Debug, thiserror::Error)]
pub enum HeaderError {
    #[error(
        "the AdminServer takes only one login; give one of --auth, --auth-file, --jaas, --kerberos and --sasl-user"
    )]
    Several,
    #[error("line breaks and other control characters are not allowed in a login for the AdminServer")]
    ControlCharacter,
    #[error("this command can't log in with Kerberos; use --auth-file or --cert")]
    NeedsPassword,
    #[error(transparent)]
    Kerberos(#[from] KerberosFailure),
}

/// What a client logs in with, besides its address and its certificate.
#[derive(Clone, Debug, Default)]
pub struct Login {
    pub credentials: Vec<Credential>,
    pub sasl: Option<SaslLogin>,
}

/// A login with SASL.
#[derive(Clone, Debug)]
pub enum SaslLogin {
    /// DIGEST-MD5.
    Password(SaslUser),
    Kerberos(KerberosLogin),
}

/// How a command logs in at an AdminServer.
#[derive(Clone, Debug)]
pub enum Authorization {
    /// With the same header in each request.
    Fixed(HeaderValue),
    /// With a new token in each request, for the server on this host.
    Kerberos { login: KerberosLogin, host: String },
}

impl Authorization {
    /// The form of `login` for the server on `host`.
    pub fn of(login: &Login, host: &str) -> Result<Authorization, HeaderError> {
        match &login.sasl {
            Some(SaslLogin::Kerberos(_)) if !login.credentials.is_empty() => Err(HeaderError::Several),
            Some(SaslLogin::Kerberos(login)) => Ok(Authorization::Kerberos { login: login.clone(), host: host.into() }),
            Some(SaslLogin::Password(_)) | None => {
                authorization(&login.credentials, login.sasl.as_ref()).map(Authorization::Fixed)
            }
        }
    }

    /// Whether the header contains the password of a SASL user.
    pub fn has_sasl_password(&self) -> bool {
        match self {
            Authorization::Fixed(header) => header.as_bytes().starts_with(b"sasl "),
            Authorization::Kerberos { .. } => false,
        }
    }

    /// The header for one request.
    pub async fn header(&self) -> Result<HeaderValue, HeaderError> {
        match self {
            Authorization::Fixed(header) => Ok(header.clone()),
            Authorization::Kerberos { login, host } => {
                let ticket = login.clone().begin(host.clone()).await?.ticket;
                secret_header(format!("kerberos {}", Base64::encode_string(&ticket)).as_bytes())
            }
        }
    }
}

impl Login {
    /// Reads a file with one line `scheme:auth`.
    pub fn read(file: &Path) -> Result<Login, AuthFileError> {
        let text = read_text(file).map_err(FileError::new("can't read", file))?;
        let (scheme, auth) = split_scheme(text.trim());
        if matches!(scheme.as_str(), "digest" | "sasl")
            && let Some((user, password)) = auth.and_then(|auth| auth.split_once(':'))
            && (user.ends_with(char::is_whitespace) || password.starts_with(char::is_whitespace))
        {
            return Err(AuthFileError::Blank(file.into()));
        }
        Login::of_line(text.trim()).ok_or_else(|| AuthFileError::Content(file.into()))
    }

    fn of_line(line: &str) -> Option<Login> {
        if line.contains(|c: char| c == char::REPLACEMENT_CHARACTER || (c.is_control() && c != '\t')) {
            return None;
        }

        let (scheme, auth) = split_scheme(line);
        if scheme == "sasl" {
            let (user, password) = auth?.split_once(':')?;
            let sasl = SaslUser { user: user.into(), password: Secret::new(password) };
            return Some(Login { credentials: Vec::new(), sasl: Some(SaslLogin::Password(sasl)) });
        }
        let credential = Credential { scheme, auth: auth.map(|auth| Bytes::copy_from_slice(auth.as_bytes())) };
        (!credential.scheme.is_empty()).then(|| Login { credentials: vec![credential], sasl: None })
    }

    /// `user:password`, if this is a login of the scheme `digest`.
    pub fn digest(&self) -> Option<&str> {
        let credential = self.credentials.first().filter(|credential| credential.scheme == "digest")?;
        str::from_utf8(credential.auth.as_ref()?).ok().filter(|auth| auth.contains(':'))
    }

    pub fn is_empty(&self) -> bool {
        self.credentials.is_empty() && self.sasl.is_none()
    }
}

/// The scheme in a file, and what follows it. Between them is a colon, a blank as in the header `Authorization`, or both.
fn split_scheme(line: &str) -> (String, Option<&str>) {
    let (scheme, rest) = line.split_at(line.find(|c: char| c == ':' || c.is_whitespace()).unwrap_or(line.len()));
    let auth = rest.trim_start().strip_prefix(':').unwrap_or(rest).trim_start();

    // A provider of Apache's server may have a scheme with capitals.
    let known = ["digest", "sasl", "x509", "ip"].into_iter().find(|known| known.eq_ignore_ascii_case(scheme));
    (known.unwrap_or(scheme).into(), (!rest.is_empty()).then_some(auth))
}

/// Reads `scheme:auth`.
pub fn credential(text: &str) -> Result<Credential, &'static str> {
    let (scheme, auth) = match text.split_once(':') {
        Some((scheme, auth)) => (scheme, Some(Bytes::copy_from_slice(auth.as_bytes()))),
        None => (text, None),
    };
    if scheme.is_empty() {
        return Err("expected scheme:auth, for example digest:user:password");
    }
    Ok(Credential { scheme: scheme.into(), auth })
}

/// The header `Authorization` for all requests to an AdminServer. Without a login, the client is known by its address.
pub fn authorization(credentials: &[Credential], sasl: Option<&SaslLogin>) -> Result<HeaderValue, HeaderError> {
    let bytes = match (credentials, sasl) {
        ([], None) => b"ip".to_vec(),
        (_, Some(SaslLogin::Kerberos(_))) => return Err(HeaderError::NeedsPassword),
        ([], Some(SaslLogin::Password(SaslUser { user, password }))) => {
            format!("sasl {user}:{}", password.reveal()).into_bytes()
        }
        ([Credential { scheme, auth: None }], None) => scheme.clone().into_bytes(),
        ([Credential { scheme, auth: Some(auth) }], None) => [scheme.as_bytes(), b" ", auth].concat(),
        _ => return Err(HeaderError::Several),
    };
    secret_header(&bytes)
}

fn secret_header(bytes: &[u8]) -> Result<HeaderValue, HeaderError> {
    let mut header = HeaderValue::from_bytes(bytes).map_err(|_| HeaderError::ControlCharacter)?;
    header.set_sensitive(true);
    Ok(header)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_split_at_the_first_colon() {
        for (text, scheme, auth) in
            [("digest:me:secret", "digest", Some(&b"me:secret"[..])), ("ip", "ip", None), ("x:", "x", Some(&b""[..]))]
        {
            let read = credential(text).unwrap();
            assert_eq!((read.scheme.as_str(), read.auth.as_deref()), (scheme, auth), "{text}");
        }
        assert!(credential(":x").is_err() && credential("").is_err());
    }

    #[test]
    fn a_blank_between_user_and_password_is_refused() {
        let file = tempfile::NamedTempFile::new().unwrap();
        for line in ["digest:me: secret", "digest: me :secret", "sasl:me:\tsecret"] {
            std::fs::write(&file, line).unwrap();
            assert!(matches!(Login::read(file.path()), Err(AuthFileError::Blank(_))), "{line}");
        }
    }

    #[test]
    fn the_line_of_a_file_becomes_a_header() {
        for (line, header) in [
            ("digest:me:a b:c", "digest me:a b:c"),
            ("digest me:secret", "digest me:secret"),
            ("digest: me:secret", "digest me:secret"),
            ("Digest :\tme:secret", "digest me:secret"),
            ("sasl:me:secret", "sasl me:secret"),
            ("SASL: me:secret", "sasl me:secret"),
            ("x509", "x509"),
        ] {
            let login = Login::of_line(line).unwrap();
            assert_eq!(authorization(&login.credentials, login.sasl.as_ref()).unwrap(), header);
        }
        assert!(["", "digest:a:b\ndigest:c:d", "sasl:me"].iter().all(|line| Login::of_line(line).is_none()));
    }
}
