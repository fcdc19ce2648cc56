//! Requests that are surely a mistake, and that their sender can't undo. What every server refuses is not among them.

use base64ct::{Base64, Encoding as _};
use std::fmt;
use zebu_protocol::auth::digest;
use zebu_protocol::config::{Ensemble, Member};
use zebu_protocol::id::ServerId;
use zebu_protocol::tree::path;
use zebu_protocol::wire::record::{Acl, perms};
use zebu_server::support::printable::printable;

/// The bytes of a hash of MD5, SHA-1, SHA-224, SHA-256, SHA-384 and SHA-512. A client can't ask which one a server uses.
const HASH_LENGTHS: [usize; 6] = [16, 20, 28, 32, 48, 64];

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mistake {
    /// The `digest` entry of this user has a password, a part of a hash, or the `x` with which `getAcl` hides a hash.
    NoHash(String),
    /// A new ACL lets nobody change it again.
    NoAdmin,
    /// `deleteall /` below this chroot.
    DeletesChroot(String),
    /// `deleteall` below `/zookeeper`.
    DeletesServersZnodes,
    /// `set /zookeeper/config`.
    OverwritesMembers,
    LosesClientPorts(ServerId),
    LosesTlsPort(ServerId),
    /// A member's host is `0.0.0.0` or `[::]`.
    WildcardHost(ServerId),
}

/// The entries of an ACL that no login can match.
pub fn in_entries(acl: &[Acl]) -> Vec<Mistake> {
    let mut mistakes = Vec::new();
    for entry in acl {
        if lacks_hash(entry) {
            let user = entry.id.id.split(':').next().unwrap_or_default();
            mistakes.push(Mistake::NoHash(user.into()));
        }
    }
    mistakes
}

/// Whether somebody who isn't a superuser could replace this ACL.
pub fn has_admin(acl: &[Acl]) -> bool {
    acl.iter().any(|entry| entry.perms & perms::ADMIN != 0 && !lacks_hash(entry))
}

fn lacks_hash(entry: &Acl) -> bool {
    if &*entry.id.scheme != "digest" || !digest::is_valid(&entry.id.id) {
        return false;
    }
    let (_, hash) = entry.id.id.split_once(':').unwrap_or_default();
    !Base64::decode_vec(hash).is_ok_and(|bytes| HASH_LENGTHS.contains(&bytes.len()))
}

/// What is wrong with `deleteall`. `whole` is `path` with the chroot.
pub fn in_deletion(path: &str, whole: &str) -> Option<Mistake> {
    if path::is_special(whole) {
        // The shell refuses these.
        None
    } else if path::with_ancestors(whole).any(|above| above == path::ZOOKEEPER) {
        Some(Mistake::DeletesServersZnodes)
    } else if path == path::ROOT {
        Some(Mistake::DeletesChroot(whole.into()))
    } else {
        None
    }
}

/// The members of `next` that lose ports which their line in `present` has.
pub fn in_ports(present: &Ensemble, next: &Ensemble) -> Vec<Mistake> {
    let mut mistakes = Vec::new();
    for (id, after) in next.members() {
        let Some(before) = present.member(id) else { continue };
        if before.client.is_some() && after.client.is_none() {
            mistakes.push(Mistake::LosesClientPorts(id));
        } else if has_tls_port(before) && !has_tls_port(after) {
            // Closing only the plain port is an ordinary step, but not the reverse.
            mistakes.push(Mistake::LosesTlsPort(id));
        }
    }
    mistakes
}

fn has_tls_port(member: &Member) -> bool {
    member.client.as_ref().is_some_and(|addresses| addresses.contains(';'))
}

/// Whether the other members could not connect to it.
pub fn has_wildcard_host(member: &Member) -> bool {
    ["0.0.0.0:", "[::]:"].iter().any(|wildcard| member.address.starts_with(wildcard))
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Mistake::NoHash(user) => write!(
                f,
                "no login can match the entry for digest:{}, since it has a password or a part of a hash in place of \
                 the whole hash; log in as that user, and give the ACL auth::cdrwa",
                printable(user)
            ),
            Mistake::NoAdmin => f.write_str(
                "nobody who can log in has the permission a (admin) in this ACL, so only a superuser can change it \
                 again; to keep that right, log in and add the entry auth::a",
            ),
            Mistake::DeletesChroot(chroot) => {
                write!(f, "this deletes {chroot}, which is the root of this session, and everything below it")
            }
            Mistake::DeletesServersZnodes => {
                f.write_str("the znodes below /zookeeper belong to the servers; to remove a quota, use delquota")
            }
            Mistake::OverwritesMembers => f.write_str(
                "this changes no member, but overwrites the list from which clients learn them; use `zebu member`",
            ),
            Mistake::LosesClientPorts(id) => write!(
                f,
                "the new line of server {id} lacks the client ports of its present line, so it may have none after its \
                 next start; keep what follows the \";\" in the output of config, or use `zebu member`"
            ),
            Mistake::LosesTlsPort(id) => write!(
                f,
                "the new line of server {id} lacks the TLS port of its present line, so it may have none after its \
                 next start; keep what follows the \";\" in the output of config, or use `zebu member`"
            ),
            Mistake::WildcardHost(id) => write!(
                f,
                "the line of server {id} has a wildcard address, at which the other members can't reach it; \
                 put in its host name"
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_client::client::access;
    use zebu_protocol::config::DigestAlgorithm::{Md5, Sha1, Sha224, Sha256, Sha384, Sha512};

    fn in_digest_entry(id: &str) -> Vec<Mistake> {
        in_entries(&access::parse(&format!("digest:{id}:cdrwa")).unwrap())
    }

    #[test]
    fn the_hash_of_every_algorithm_is_accepted() {
        for algorithm in [Md5, Sha1, Sha224, Sha256, Sha384, Sha512] {
            assert_eq!(in_digest_entry(&digest::id_of(algorithm, "ann:secret")), [], "{algorithm:?}");
        }
    }

    #[test]
    fn a_hash_that_is_cut_anywhere_is_found() {
        let id = digest::id_of(Sha1, "ann:secret");
        for end in "ann:x".len()..id.len() {
            assert_eq!(in_digest_entry(&id[..end]), [Mistake::NoHash("ann".into())], "{}", &id[..end]);
        }
    }

    #[test]
    fn a_member_may_lose_only_its_plain_port() {
        let member = |ports| Ensemble::parse(&format!("server.1=zk1:2888:3888{ports}")).unwrap();
        for (before, after, expected) in [
            ("", "", None),
            ("", ";2181", None),
            (";2181", ";2182", None),
            (";2181;2281", ";;2281", None),
            (";2181", "", Some(Mistake::LosesClientPorts(ServerId(1)))),
            (";;2281", "", Some(Mistake::LosesClientPorts(ServerId(1)))),
            (";2181;2281", ";2181", Some(Mistake::LosesTlsPort(ServerId(1)))),
        ] {
            assert_eq!(in_ports(&member(before), &member(after)), Vec::from_iter(expected), "{before} to {after}");
        }
    }
}
