//! Says in an operator's words why a TLS connection was refused.

use jiff::Timestamp;
use std::io;
use tokio_rustls::rustls::pki_types::UnixTime;
use tokio_rustls::rustls::{AlertDescription, CertificateError, Error, InvalidMessage};

const NOTHING_IN_COMMON: &str =
    "both sides need TLS 1.2 or 1.3 and a common cipher suite with AES-GCM or ChaCha20 (CBC is not supported)";

/// Replaces the text of an error from the TLS library. The kind stays, and other errors are not changed.
pub fn explain(error: io::Error) -> io::Error {
    match error.get_ref().and_then(|inner| inner.downcast_ref()).and_then(reason) {
        Some(reason) => io::Error::new(error.kind(), reason),
        None => error,
    }
}

fn reason(error: &Error) -> Option<String> {
    match error {
        Error::InvalidCertificate(error) => refused_here(error),
        Error::AlertReceived(alert) => refused_there(*alert).map(|why| format!("{why} (alert {alert:?})")),
        Error::NoCertificatesPresented => {
            Some("the peer sent no certificate; it needs one from a trusted authority".into())
        }
        Error::InvalidMessage(InvalidMessage::InvalidContentType) => {
            Some("the peer sent plain text instead of TLS".into())
        }
        Error::PeerIncompatible(why) => Some(format!("{NOTHING_IN_COMMON}: {why:?}")),
        _ => None,
    }
}

fn refused_here(error: &CertificateError) -> Option<String> {
    Some(match error {
        CertificateError::ExpiredContext { not_after, .. } => {
            format!("the peer's certificate expired at {}; renew it", time(*not_after)?)
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            format!(
                "the peer's certificate is not valid before {}; check the clocks of both machines",
                time(*not_before)?
            )
        }
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            format!("the peer's certificate is not signed by an authority in the trust store ({error:?})")
        }
        CertificateError::Revoked => "the peer's certificate is revoked".into(),
        CertificateError::UnknownRevocationStatus => {
            "the crl.location file has no revocation list for an authority in the peer's certificate chain; add that \
             authority's list to the file"
                .into()
        }
        CertificateError::ExpiredRevocationListContext { next_update, .. } => {
            format!(
                "the revocation list expired at {}; put a current list in the crl.location file",
                time(*next_update)?
            )
        }
        CertificateError::InvalidPurposeContext { .. } => {
            format!("the peer's {error}; between servers, a certificate needs both serverAuth and clientAuth")
        }
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "the peer's certificate has an unsupported signature algorithm, such as SHA-1, DSA or P-521. Issue it \
             again with SHA-256 or SHA-384, signed by an RSA, P-256 or P-384 key"
                .into()
        }
        CertificateError::Other(why) => why.to_string(),
        _ => return None,
    })
}

fn refused_there(alert: AlertDescription) -> Option<&'static str> {
    Some(match alert {
        AlertDescription::CertificateExpired => "the peer refused our certificate as expired or not yet valid",
        AlertDescription::CertificateRevoked => "the peer refused our certificate as revoked",
        AlertDescription::UnknownCA | AlertDescription::DecryptError => {
            "the peer refused our certificate; check that the peer's trust store has our CA and that the peer's \
             revocation lists are current"
        }
        AlertDescription::BadCertificate
        | AlertDescription::CertificateUnknown
        | AlertDescription::UnsupportedCertificate => {
            "the peer refused our certificate; check that the certificate is valid, names this host and is trusted by \
             the peer"
        }
        AlertDescription::CertificateRequired => "the peer requires a certificate",
        AlertDescription::HandshakeFailure | AlertDescription::ProtocolVersion => NOTHING_IN_COMMON,
        _ => return None,
    })
}

fn time(time: UnixTime) -> Option<Timestamp> {
    Timestamp::from_second(time.as_secs().try_into().ok()?).ok()
}
