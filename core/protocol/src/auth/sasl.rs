//! The scheme `sasl`: users who have authenticated by SASL.

use super::{identity, superuser};
use crate::config::AccessRules;
use crate::wire::record::Id;
use alloc::vec;
use alloc::vec::Vec;

/// The identities of an authenticated user.
pub fn identities(rules: &AccessRules, user: &str) -> Vec<Id> {
    let mut ids = vec![identity("sasl", user)];
    if rules.sasl_supers.contains(user) {
        ids.push(superuser(""));
    }
    ids
}

/// Whether `id` is valid in an ACL: a Kerberos name `service[/host]@realm`, or a name without a realm.
pub fn is_valid(id: &str) -> bool {
    let Some((name, realm)) = id.split_once('@') else { return true };
    name.split('/').count() <= 2 && !realm.contains(['@', '/'])
}

/// Whether `wanted`, an id in an ACL, matches the user `id`. As in Apache's server, every id matches the user `super`.
pub fn matches(rules: &AccessRules, wanted: &str, id: &str) -> bool {
    id == wanted || id == "super" || rules.any_sasl_user.as_deref() == Some(wanted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acl_ids_are_validated() {
        for (id, valid) in [
            ("bob", true),
            ("", true),
            ("zk/host", true),
            ("a/b/c", true),
            ("zk/host@REALM", true),
            ("bob@REALM", true),
            ("@", true),
            ("a/b/c@REALM", false),
            ("bob@A@B", false),
            ("bob@A/B", false),
        ] {
            assert_eq!(is_valid(id), valid, "{id}");
        }
    }

    #[test]
    fn ids_match_users_and_superusers() {
        let rules = AccessRules {
            any_sasl_user: Some("everybody".into()),
            sasl_supers: ["root".into()].into(),
            ..AccessRules::default()
        };
        for (wanted, id, meant) in [
            ("bob", "bob", true),
            ("bob", "eve", false),
            ("bob", "super", true),
            ("everybody", "eve", true),
            ("super", "eve", false),
        ] {
            assert_eq!(matches(&rules, wanted, id), meant, "{wanted} {id}");
        }
        assert!(!matches(&AccessRules::default(), "everybody", "eve"));
        assert_eq!(identities(&rules, "bob"), [identity("sasl", "bob")]);
        assert_eq!(identities(&rules, "root"), [identity("sasl", "root"), superuser("")]);
    }
}
