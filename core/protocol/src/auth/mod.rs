//! Authentication and access control: the identities of a client, and what ACLs permit them.
//!
//! A connection has a list of identities, each written `scheme:id`. For each scheme, a provider defines how a client
//! proves an identity, which ids are valid in an ACL, and which identities such an id matches.

mod acl_cache;
mod charset;
pub mod digest;
mod digest_hash;
pub mod digest_md5;
mod grants;
pub mod ip;
pub mod sasl;
pub mod x509;

pub use acl_cache::AclCache;
pub use charset::Charset;
pub use digest_hash::DigestHash;
pub(crate) use grants::Grants;

use crate::collections::BTreeSet;
use crate::config::AccessRules;
use crate::error::ZkError;
use crate::wire::client::AuthInfo;
use crate::wire::jute::{INT_SIZE, MAX_FIELD};
use crate::wire::record::{Acl, Id};
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

/// The scheme for superusers, who may do everything. It can't be used in an ACL.
pub const SUPER: &str = "super";

/// The most bytes that the identities of a connection may have when encoded. They are sent to the leader with each
/// write, and the size of a request is limited.
pub const MAX_IDS: usize = 64 << 10;

/// With more identities than this, it is faster to build `Grants` from an ACL than to compare each entry with each
/// identity.
const FEW_IDS: usize = 16;

/// The new identities that an auth packet proves. `ids` are those that the connection already has. An empty list means
/// that the packet is accepted but adds none. `None` means that the authentication has failed, so the connection must
/// be closed.
pub fn authenticate(rules: &AccessRules, scheme: &str, packet: Option<&[u8]>, ids: &[Id]) -> Option<Vec<Id>> {
    authenticate_with(rules, None, scheme, packet, ids)
}

/// Like [`authenticate`], but a `hash` replaces the algorithm in [`AccessRules::digest`].
pub fn authenticate_with(
    rules: &AccessRules,
    hash: Option<DigestHash>,
    scheme: &str,
    packet: Option<&[u8]>,
    ids: &[Id],
) -> Option<Vec<Id>> {
    match scheme {
        // The address is known from the connection itself.
        "ip" => Some(Vec::new()),
        "digest" => {
            let algorithm = rules.digest?;
            digest::authenticate(rules, hash.unwrap_or_else(|| algorithm.into()), packet?)
        }
        // The certificate is also known from the connection.
        "x509" if rules.x509 && ids.iter().any(|id| id.scheme == "x509") => Some(Vec::new()),
        _ => None,
    }
}

/// An identity of the scheme `super`.
fn superuser(id: &str) -> Id {
    identity(SUPER, id)
}

fn identity(scheme: &str, id: &str) -> Id {
    Id { scheme: scheme.into(), id: id.into() }
}

/// Whether `list` gives a client with the identities `ids` one of the permissions `perms`. An empty list permits
/// everything. Superusers may always do everything.
pub fn permits(rules: &AccessRules, list: &[Acl], perms: i32, ids: &[Id]) -> bool {
    if ids.len() > FEW_IDS {
        return Grants::new(rules, list, perms).permit(ids);
    }

    rules.skip_acl
        || list.is_empty()
        || list.iter().any(|acl| acl.perms & perms != 0 && id_matches(rules, &acl.id, ids))
        || ids.iter().any(|id| id.scheme == SUPER)
}

/// Whether `wanted`, an id in an ACL, matches a client with the identities `ids`. Without a provider for its scheme, it
/// matches nobody.
fn id_matches(rules: &AccessRules, wanted: &Id, ids: &[Id]) -> bool {
    if wanted.scheme == "world" {
        return wanted.id == "anyone";
    }
    ids.iter().filter(|id| scheme_in_acls(id) == wanted.scheme).any(|Id { id, .. }| match wanted.scheme.as_str() {
        "ip" => ip::matches(&wanted.id, id),
        "digest" => rules.digest.is_some() && *id == wanted.id,
        "x509" => rules.x509 && (*id == wanted.id || rules.x509_super.as_ref() == Some(id)),
        "sasl" => rules.sasl && sasl::matches(rules, &wanted.id, id),
        _ => false,
    })
}

/// The scheme of the ACL entries that this identity can match.
fn scheme_in_acls(id: &Id) -> &str {
    if id.scheme == digest::LOSSY { "digest" } else { &id.scheme }
}

/// Whether `id` is valid in an ACL: its scheme has a provider that accepts it.
fn is_valid(rules: &AccessRules, id: &Id) -> bool {
    match id.scheme.as_str() {
        "world" => id.id == "anyone",
        "ip" => ip::is_valid(&id.id),
        "digest" => rules.digest.is_some() && digest::is_valid(&id.id),
        "x509" => rules.x509 && x509::is_valid(&id.id),
        "sasl" => rules.sasl && sasl::is_valid(&id.id),
        _ => false,
    }
}

/// Whether the client has proved this identity with a password or a certificate, unlike an `ip` address. An ACL entry
/// of the scheme `auth` stands for all such identities of the client that sets the ACL.
fn is_proved(rules: &AccessRules, id: &Id) -> bool {
    match id.scheme.as_str() {
        "digest" => rules.digest.is_some(),
        "x509" => rules.x509,
        "sasl" => rules.sasl,
        _ => false,
    }
}

/// The ACL in the form in which it is stored: without duplicates, and with `auth` replaced by the client's proved
/// identities.
///
/// # Errors
/// [`ZkError::InvalidAcl`] if the list is empty, has an unknown scheme or an invalid id, or contains `auth` although
/// the client has proved no identity. [`ZkError::BadArguments`] if the result is too large, since each `auth` stands
/// for all proved identities.
pub fn fix_up(rules: &AccessRules, list: Vec<Acl>, ids: &[Id]) -> Result<Vec<Acl>, ZkError> {
    // The usual case needs no copy.
    if let [Acl { id, .. }] = &list[..]
        && id.scheme != "auth"
        && entry_len(id) <= MAX_FIELD
        && is_valid(rules, id)
    {
        return Ok(list);
    }

    let mut fixed = FixedAcl { list: Vec::with_capacity(list.len()), bytes: 0 };
    let mut seen = BTreeSet::new();
    for acl in &list {
        let is_new = seen.insert(acl);
        if !is_new {
            continue;
        }

        if acl.id.scheme == "auth" {
            let mut proved = ids.iter().filter(|id| is_proved(rules, id)).peekable();
            if proved.peek().is_none() {
                return Err(ZkError::InvalidAcl);
            }
            for id in proved {
                fixed.push(acl.perms, id)?;
            }
        } else if is_valid(rules, &acl.id) {
            fixed.push(acl.perms, &acl.id)?;
        } else {
            return Err(ZkError::InvalidAcl);
        }
    }
    if fixed.list.is_empty() { Err(ZkError::InvalidAcl) } else { Ok(fixed.list) }
}

/// The result of [`fix_up`] so far.
struct FixedAcl {
    list: Vec<Acl>,
    /// The encoded size of the entries.
    bytes: usize,
}

impl FixedAcl {
    fn push(&mut self, perms: i32, id: &Id) -> Result<(), ZkError> {
        self.bytes += entry_len(id);
        if self.bytes > MAX_FIELD {
            return Err(ZkError::BadArguments);
        }
        self.list.push(Acl { perms, id: id.clone() });
        Ok(())
    }
}

/// The ACL as getACL returns it to clients that may not change it, without the hashes of `digest` ids.
pub fn masked(list: &[Acl]) -> Vec<Acl> {
    let mut list = list.to_vec();
    for acl in list.iter_mut().filter(|acl| acl.id.scheme == "digest") {
        if let Some(colon) = acl.id.id.find(':') {
            acl.id.id.truncate(colon + 1);
            acl.id.id.push('x');
        }
    }
    list
}

/// The identities as whoAmI returns them: without the hashes of `digest` ids, and without a name for superusers.
pub fn who(ids: &[Id]) -> Vec<AuthInfo> {
    let shown = ids.iter().filter(|id| id.scheme != digest::LOSSY);
    shown.map(|id| AuthInfo { scheme: id.scheme.clone(), user: user_of(id) }).collect()
}

fn user_of(id: &Id) -> String {
    match id.scheme.as_str() {
        "digest" => id.id.split(':').next().unwrap_or_default().into(),
        SUPER => String::new(),
        _ => id.id.clone(),
    }
}

/// The identities of a connection have reached the limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TooMany;

impl fmt::Display for TooMany {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the client's identities exceed {MAX_IDS} bytes")
    }
}

/// Adds identities to those of a connection, each once. Returns whether any were new.
///
/// # Errors
/// [`TooMany`] if they would exceed [`MAX_IDS`] bytes. Those that fit are still added.
pub fn add(ids: &mut Vec<Id>, more: Vec<Id>) -> Result<bool, TooMany> {
    let before = ids.len();
    let mut size: usize = ids.iter().map(encoded_len).sum();
    for id in more {
        if !ids.contains(&id) {
            size += encoded_len(&id);
            if size > MAX_IDS {
                return Err(TooMany);
            }
            ids.push(id);
        }
    }
    Ok(ids.len() > before)
}

/// The encoded size of an identity.
fn encoded_len(id: &Id) -> usize {
    Id::MIN_SIZE + id.scheme.len() + id.id.len()
}

/// The encoded size of an entry of an ACL: its permissions and this identity.
fn entry_len(id: &Id) -> usize {
    INT_SIZE + encoded_len(id)
}

/// Whether a connection with the identities `ids` may be served: it has an identity of a required scheme, or no scheme
/// is required.
pub fn may_be_served(rules: &AccessRules, ids: &[Id]) -> bool {
    rules.enforced.is_empty() || ids.iter().any(|id| rules.enforced.contains(&id.scheme))
}

#[cfg(test)]
mod tests;
