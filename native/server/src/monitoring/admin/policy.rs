//! Decides who may reach znodes through the AdminServer, by the client port's required logins and ACLs.

use super::login::{Caller, Login};
use super::response::failure;
use crate::audit::AuditResult;
use crate::config_file::{ClientAuth, RestorePolicy};
use crate::context::ServerContext;
use crate::stream::AclCheck;
use axum::body::Body;
use axum::http::{Response, StatusCode};
use std::sync::Arc;
use zebu_core::auth;
use zebu_core::server::ReadStore as _;
use zebu_core::tree::{Tree, path};
use zebu_core::wire::record::{Acl, perms};

/// The login that works with every configuration, also with Kerberos.
const AS_SUPERUSER: &str = "set DigestAuthenticationProvider.superDigest and log in as that user";

/// What a command does with znodes or clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    ListPaths,
    ShedConnections,
    Events,
    Inspect,
    Snapshot,
    Restore,
}

/// Why a command is refused. The first three texts are those of Apache's server.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Refusal {
    #[error("Auth info is missing for command: {0}")]
    Missing(&'static str),
    #[error("Not authenticated")]
    NotAuthenticated,
    #[error("Not authorized")]
    NotAuthorized,
    #[error("Not authenticated: this server requires a login; {0}, or {AS_SUPERUSER}")]
    LoginRequired(String),
    #[error(
        "Not authorized: admin.checkEveryAcl=true is set, and the ACL of a znode denies this; use an identity that \
         every ACL permits, or {AS_SUPERUSER}"
    )]
    ProtectedZnode,
}

impl Refusal {
    /// The HTTP status of the response.
    pub fn status(&self) -> StatusCode {
        match self {
            Refusal::Missing(_) | Refusal::NotAuthenticated | Refusal::LoginRequired(_) => StatusCode::UNAUTHORIZED,
            Refusal::NotAuthorized | Refusal::ProtectedZnode => StatusCode::FORBIDDEN,
        }
    }

    /// The response.
    pub fn response(&self, command: &str) -> Response<Body> {
        failure(command, self.status(), &self.to_string())
    }
}

/// A caller's attempt to run a command. ACLs change, so a command that takes time checks it again.
#[derive(Clone)]
pub struct Attempt {
    pub context: Arc<ServerContext>,
    pub caller: Caller,
    pub command: &'static str,
    pub action: Action,
}

impl Attempt {
    /// Checks it against the current tree.
    ///
    /// # Errors
    /// The caller is refused.
    pub fn check(&self) -> Result<(), Refusal> {
        let needs_root = self.action != Action::ListPaths;
        if needs_root && self.caller.login == Login::Missing {
            return Err(Refusal::Missing(self.command));
        }
        self.check_required_login()?;
        if needs_root && self.caller.login == Login::Failed {
            return Err(Refusal::NotAuthenticated);
        }

        self.context.tree.read(|state| {
            let tree = &state.tree;
            let root = tree.get(path::ROOT).and_then(|root| tree.acl_of(root));
            if needs_root && !root.is_some_and(|acl| self.owns(acl)) {
                Err(Refusal::NotAuthorized)
            } else if self.is_bound_by_every_acl() && !self.passes_every_acl(tree) {
                Err(Refusal::ProtectedZnode)
            } else {
                Ok(())
            }
        })
    }

    /// The check for ACLs that are not in the tree yet; `None` if only the root's ACL counts.
    pub fn acl_check(&self) -> Option<AclCheck> {
        let attempt = self.is_bound_by_every_acl().then(|| self.clone())?;
        Some(Box::new(move |acl| attempt.may(perms::READ, acl)))
    }

    /// Writes the result to the audit log, if the command reads or replaces data.
    pub fn audit(&self, result: AuditResult) {
        if let (Some(log), Action::Events | Action::Snapshot | Action::Restore) = (&self.context.audit, self.action) {
            log.command(self.command, &self.caller.ids, self.caller.address, result);
        }
    }

    fn check_required_login(&self) -> Result<(), Refusal> {
        let cfg = &self.context.cfg;
        if self.caller.has(auth::SUPER) {
            return Ok(());
        }

        if !auth::may_be_served(&cfg.access, &self.caller.ids) {
            let ways: Vec<_> = cfg.access.enforced.iter().map(|scheme| how_to_log_in(scheme)).collect();
            return Err(Refusal::LoginRequired(ways.join(", or ")));
        }

        let tls_needs_certificate = cfg.secure.as_ref().is_some_and(|port| port.tls.client_auth == ClientAuth::Need);
        if cfg.client_port.is_none() && tls_needs_certificate && !self.caller.has("x509") {
            return Err(Refusal::LoginRequired(how_to_log_in("x509").into()));
        }
        Ok(())
    }

    fn is_bound_by_every_acl(&self) -> bool {
        let cfg = &self.context.cfg;
        let is_set = cfg.admin.as_ref().is_some_and(|admin| admin.check_every_acl == Some(true));
        is_set && !cfg.access.skip_acl && !self.caller.has(auth::SUPER)
    }

    fn passes_every_acl(&self, tree: &Tree) -> bool {
        let mut acls = tree.acls().iter().map(|(_, acl)| acl);
        match self.action {
            Action::ShedConnections => true,
            Action::ListPaths | Action::Events | Action::Inspect => acls.all(|acl| self.may(perms::READ, acl)),
            Action::Snapshot => acls.all(|acl| self.may(perms::READ, acl) && self.may_see_hashes(acl)),
            Action::Restore => self.may_replace(tree),
        }
    }

    /// A snapshot has the password hashes that getACL hides.
    fn may_see_hashes(&self, acl: &[Acl]) -> bool {
        acl.iter().all(|entry| entry.id.scheme != "digest") || self.may(perms::ADMIN, acl)
    }

    fn may_replace(&self, tree: &Tree) -> bool {
        // Otherwise only an empty tree is replaced.
        let overwrites = self.context.cfg.admin.as_ref().is_some_and(|a| a.restore == RestorePolicy::MayOverwrite);
        // The member list is read-only for everybody, and a restore keeps it.
        let members = tree.get(path::CONFIG).map(|node| node.acl_key());
        let is_only_for_members = |key| Some(key) == members && tree.acls().uses(key) == 1;
        !overwrites || tree.acls().iter().all(|(key, acl)| is_only_for_members(key) || self.owns(acl))
    }

    fn owns(&self, acl: &[Acl]) -> bool {
        [perms::READ, perms::WRITE, perms::CREATE, perms::DELETE, perms::ADMIN].into_iter().all(|p| self.may(p, acl))
    }

    fn may(&self, permission: i32, acl: &[Acl]) -> bool {
        auth::permits(&self.context.cfg.access, acl, permission, &self.caller.ids)
    }
}

fn how_to_log_in(scheme: &str) -> &'static str {
    match scheme {
        "sasl" => {
            "use the name and password of a user of the JAAS file, as `sasl:USER:PASSWORD` in --auth-file or as \
             `Authorization: sasl USER:PASSWORD`"
        }
        "x509" => "set admin.forceHttps=true and admin.needClientAuth=true and use a client certificate",
        _ => "send `Authorization: digest USER:PASSWORD`",
    }
}
