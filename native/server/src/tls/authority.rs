//! A certificate authority for the servers and clients of one ensemble.

use super::certificate::Certificate;
use super::error::TlsError;
use super::issued::{CertifiedKey, Holder};
use super::store;
use crate::config_file::Store;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
};
use std::path::Path;

/// Changing the authority takes steps on every client, so it should outlast the ensemble.
const AUTHORITY_DAYS: u16 = 30 * 365;

/// Signs certificates.
#[derive(Debug)]
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// Makes a new authority. Returns it with its own certificate and key.
    ///
    /// # Errors
    /// The system has no random numbers.
    pub fn create() -> Result<(Authority, CertifiedKey), TlsError> {
        // Trust stores with several authorities are searched by name.
        let mut params =
            params(&format!("Zebu authority {:016x}", crate::support::entropy::seed()), &[], AUTHORITY_DAYS)?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];

        let key = KeyPair::generate()?;
        let own = CertifiedKey { certificate: params.self_signed(&key)?.pem(), key: key.serialize_pem() };
        Ok((Authority { issuer: Issuer::new(params, key) }, own))
    }

    /// Reads an authority. The file with its certificate may have those of others too.
    ///
    /// # Errors
    /// A file can't be read, or no certificate belongs to the key.
    pub fn load(certificates: &Path, key_file: &Path) -> Result<Authority, TlsError> {
        let key = store::key_entry(&Store::without_password(key_file))?.key;
        let key = KeyPair::try_from(&key).map_err(|error| TlsError::in_file(key_file, error))?;

        for der in store::certificates(&Store::without_password(certificates))? {
            if Certificate::parse(&der).is_ok_and(|parsed| parsed.public_key == key.public_key_raw()) {
                return Ok(Authority { issuer: Issuer::from_ca_cert_der(&der, key)? });
            }
        }
        let why = format!("this key belongs to no certificate in {}", certificates.display());
        Err(TlsError::in_file(key_file, why))
    }

    /// Makes a new key, with a certificate for so many days. Its subject is `CN=name`.
    ///
    /// # Errors
    /// A host name is not ASCII, or the system has no random numbers.
    pub fn issue(&self, name: &str, holder: Holder<'_>, days: u16) -> Result<CertifiedKey, TlsError> {
        let (hosts, usages) = match holder {
            // A server also connects to the other servers.
            Holder::Server(hosts) => {
                (hosts, vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth])
            }
            Holder::Client => (&[][..], vec![ExtendedKeyUsagePurpose::ClientAuth]),
        };
        let mut params = params(name, hosts, days)?;
        params.extended_key_usages = usages;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.is_ca = IsCa::ExplicitNoCa;
        // Python's strict checks need it.
        params.use_authority_key_identifier_extension = true;

        let key = KeyPair::generate()?;
        Ok(CertifiedKey { certificate: params.signed_by(&key, &self.issuer)?.pem(), key: key.serialize_pem() })
    }
}

fn params(name: &str, hosts: &[String], days: u16) -> Result<CertificateParams, TlsError> {
    let mut params = CertificateParams::new(hosts)?;
    params.distinguished_name.push(DnType::CommonName, name);

    let midnight = |days_from_today: i32| -> Result<_, TlsError> {
        let time = Timestamp::now().checked_add(SignedDuration::from_hours(24) * days_from_today);
        let date = time.map_err(|error| TlsError::Issue(error.to_string()))?.to_zoned_datetime(TimeZone::UTC).date();
        Ok(rcgen::date_time_ymd(date.year().into(), date.month().unsigned_abs(), date.day().unsigned_abs()))
    };
    // The clocks of other machines may be behind.
    params.not_before = midnight(-1)?;
    params.not_after = midnight(i32::from(days) + 1)?;
    Ok(params)
}

impl From<rcgen::Error> for TlsError {
    fn from(error: rcgen::Error) -> TlsError {
        TlsError::Issue(error.to_string())
    }
}
