//! A protection is off only if the configuration clearly says so.
//!
//! Apache's server reads `yes` or an empty value as `false`, and ignores keys that it doesn't know. It then runs without
//! a protection that the operator has probably asked for. Zebu refuses such a line.

use super::apache_keys::{is_off, meaning_of_other_words};
use super::error::ConfigError;
use super::keys::{Keys, OFF_WORDS, ON_WORDS, is_one_of};

/// The switches that Apache's server takes any word for, each with the value that protects. For the other switches of
/// that kind, a misunderstood word leaves the safer side.
pub const SWITCHES: [(&str, bool); 19] = [
    ("admin.enableServer", false),
    ("admin.forceHttps", true),
    ("admin.needClientAuth", true),
    ("audit.enable", true),
    ("client.certReload", true),
    ("digest.enabled", true),
    ("enforce.auth.enabled", true),
    ("enforceQuota", true),
    ("fips-mode", true),
    ("sessionRequireClientSASLAuth", true),
    ("ssl.clientHostnameVerification", true),
    ("ssl.crl", true),
    ("ssl.hostnameVerification", true),
    ("ssl.ocsp", true),
    ("ssl.quorum.clientHostnameVerification", true),
    ("ssl.quorum.crl", true),
    ("ssl.quorum.hostnameVerification", true),
    ("ssl.quorum.ocsp", true),
    ("sslQuorumReloadCertFiles", true),
];

/// The switches that close a way in if they are false.
const CLOSING: [&str; 4] =
    ["DigestAuthenticationProvider.enabled", "admin.enableServer", "admin.restore.enabled", "admin.snapshot.enabled"];

/// The words in the keys of TLS, logins and ACLs.
const WORDS: &str = "acl acls auth authentication authorization cert certificate certs cipher ciphers ciphersuites crl \
    https jaas kerberos keystore keytab krb5 login ocsp password sasl secret secure security ssl super superuser tls \
    truststore x509";

/// Refuses a doubtful value that would leave a protection off.
pub fn check_switches(keys: &mut Keys<'_>) -> Result<(), ConfigError> {
    for (key, protects) in SWITCHES {
        let Some(entry) = keys.find_even_if_empty(key) else { continue };
        let is_other_word = !entry.value.is_empty()
            && !is_one_of(entry, if protects { &OFF_WORDS } else { &ON_WORDS })
            && !is_one_of(entry, &["true", "false"])
            && meaning_of_other_words(key).is_some();
        // An empty admin.enableServer is the default, and not a wish to close the port.
        let is_empty = entry.value.is_empty() && protects;

        if is_other_word || is_empty {
            let value = if is_empty { "an empty value" } else { &entry.value };
            let allowed = format_args!(
                "false or true. Apache ZooKeeper takes {value} for {off}, and runs without this protection; write \
                 {key}={off} to keep that, or {key}={protects} to get it",
                off = !protects
            );
            return Err(keys.wrong(entry, allowed));
        }
    }
    check_kafka_key(keys)
}

/// Many guides for Kafka have this line. Its reader expects that clients must log in, but no server knows it.
fn check_kafka_key(keys: &mut Keys<'_>) -> Result<(), ConfigError> {
    let Some(entry) = keys.find("requireClientAuthScheme") else { return Ok(()) };
    if keys.find("sessionRequireClientSASLAuth").or(keys.find("enforce.auth.enabled")).is_some() {
        keys.note(entry, "this key exists in neither Zebu nor Apache ZooKeeper, so it has no effect; remove it");
        return Ok(());
    }

    let allowed = "removed, or come with sessionRequireClientSASLAuth. Apache ZooKeeper doesn't know this key, and lets \
                   clients in without a login; write sessionRequireClientSASLAuth=false to keep that, or \
                   sessionRequireClientSASLAuth=true to require one";
    Err(keys.wrong(entry, allowed))
}

/// Whether a line without an effect asks for a protection. `meant` is the known key that its own resembles.
pub fn is_asked_for(key: &str, meant: Option<&str>, value: &str) -> bool {
    if is_off(value) {
        return !value.is_empty() && meant.is_some_and(|meant| CLOSING.contains(&meant));
    }
    is_concerned(key) || meant.is_some_and(is_concerned)
}

/// Whether a key is about TLS, logins or ACLs, judging by its words.
fn is_concerned(key: &str) -> bool {
    // Other text is a comment in the syntax of another format, such as `// TLS`.
    key.starts_with(|c: char| c.is_ascii_alphabetic())
        && words(key).iter().any(|word| WORDS.split_whitespace().any(|known| known == word))
}

/// The words of a key in lower case: `sessionRequireClientSASLAuth` has five. Neighbours also count as one word, as in
/// `keyStore`.
fn words(key: &str) -> Vec<String> {
    let letters: Vec<char> = key.chars().collect();
    let mut spaced = String::new();
    for (at, letter) in letters.iter().enumerate() {
        let is_after_small = at > 0 && !letters[at - 1].is_ascii_uppercase();
        let is_before_small = letters.get(at + 1).is_some_and(char::is_ascii_lowercase);
        if letter.is_ascii_uppercase() && (is_after_small || is_before_small) {
            spaced.push(' ');
        }
        spaced.push(if letter.is_ascii_alphanumeric() { letter.to_ascii_lowercase() } else { ' ' });
    }

    let single: Vec<&str> = spaced.split_whitespace().collect();
    single.iter().map(ToString::to_string).chain(single.windows(2).map(<[_]>::concat)).collect()
}

#[cfg(test)]
mod tests {
    use super::super::SettingVerdict;
    use super::super::switch_tests::findings_about;

    fn verdicts(key: &str, value: &str) -> Vec<SettingVerdict> {
        let mut verdicts: Vec<_> = findings_about(key, value).iter().map(|finding| finding.verdict).collect();
        verdicts.dedup();
        verdicts
    }

    #[test]
    fn an_unknown_key_of_a_protection_stops_the_start_unless_it_is_off() {
        let keys = "ssl.server.trustStore.location ssl.trustStore.locaton sessionRequireClientSALSAuth requireSASL \
            sessionrequireclientsaslaut enforce.auth.scheme quorum.auth.enableSasll admin.checkEveryACLs \
            kerberos.removeRealm admin.forceHttp truststore.file tlsOnly sessionSecretFlie";
        for key in keys.split_whitespace() {
            assert_eq!(verdicts(key, "true"), [SettingVerdict::Refused], "{key}");
            for off in ["false", ""] {
                assert!(!verdicts(key, off).contains(&SettingVerdict::Refused), "{key}={off}");
            }
        }
    }

    #[test]
    fn so_does_a_misspelt_line_that_would_close_a_way_in_or_open_the_secure_port() {
        for key in super::CLOSING {
            assert_eq!(verdicts(&key[..key.len() - 1], "false"), [SettingVerdict::Refused], "{key}");
        }
        assert_eq!(verdicts("secureClientport", "2281"), [SettingVerdict::Refused]);
    }

    #[test]
    fn any_other_word_is_answered_with_the_line_that_keeps_apaches_behaviour() {
        for (key, word, line) in [("audit.enable", "enabled", "=false"), ("admin.enableServer", "disabled", "=true")] {
            let reason = &findings_about(key, word)[0].reason;
            assert!(reason.contains(&format!("write {key}{line} to keep that")), "{reason}");
        }
    }

    #[test]
    fn other_unknown_keys_and_those_without_an_effect_do_not() {
        let lines = "author=me oracle.home=/x classloader=1 tickTme=5 set.acl=true ssl.client.enable=true \
            ssl.sslProvider=OPENSSL ssl.quorum.sslProvider=JDK sasl.clientconfig=Client jaasLoginRenew=3600000 \
            quorum.auth.learner.loginContext=QuorumLearner quorum.auth.server.loginContext=QuorumServer \
            IPAuthenticationProvider.skipxforwardedfor=true //ssl=on";
        for (key, value) in lines.split_whitespace().filter_map(|line| line.split_once('=')) {
            assert!(!verdicts(key, value).contains(&SettingVerdict::Refused), "{key}");
        }
        assert_eq!(verdicts("quorum.auth.server.loginContext", "Peers"), [SettingVerdict::Refused]);
    }

    #[test]
    fn the_key_from_guides_for_kafka_needs_a_decision() {
        let read = |lines: &str| {
            let text = format!("dataDir=/tmp/zebu-config-test\nclientPort=2181\nrequireClientAuthScheme=sasl\n{lines}");
            super::super::ZooCfg::from_bytes("zoo.cfg".as_ref(), text.as_bytes())
        };
        assert!(read("").unwrap_err().to_string().contains("write sessionRequireClientSASLAuth=false to keep that"));
        read("sessionRequireClientSASLAuth=false").unwrap();
    }
}
