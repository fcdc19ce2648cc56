//! Decides who may run the AdminServer's commands that show or change znodes, or close connections. The rules are those
//! of the client port: its required logins, and the ACLs of the znodes.

use super::login::{Caller, Login};
use super::response::explained_failure;
use crate::audit::AuditResult;
use crate::config_file::{ClientAuth, RestorePolicy};
use crate::context::ServerContext;
use crate::monitoring::introspection::background::ACLS;
use crate::monitoring::introspection::pace::give_way;
use crate::stream::{Guard, OnDenial};
use axum::body::Body;
use axum::http::{Response, StatusCode};
use std::sync::Arc;
use zebu_live::admin_error::{ErrorCause, ErrorResponse};
use zebu_protocol::auth;
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::tree::{AclLists, path};
use zebu_protocol::wire::record::{Acl, perms};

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
        "Not authorized: the ACL of a znode denies this (see admin.checkEveryAcl); use an identity that every ACL \
         permits, or {AS_SUPERUSER}"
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
        explained_failure(command, self.status(), &self.error_response())
    }

    /// Its fields. Those of Apache's refusals are the same as there.
    fn error_response(&self) -> ErrorResponse {
        match self {
            Refusal::Missing(_) | Refusal::NotAuthenticated | Refusal::NotAuthorized => ErrorResponse::new(self, None),
            Refusal::ProtectedZnode => ErrorResponse::new(self, Some(ErrorCause::ProtectedZnode)),
            Refusal::LoginRequired(ways) => ErrorResponse {
                remedy: Some(format!("{ways}, or {AS_SUPERUSER}")),
                ..ErrorResponse::new(self, Some(ErrorCause::LoginRequired))
            },
        }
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

/// The ACLs of the tree at one moment, for a check without its lock.
pub struct TreeAcls {
    pub lists: Arc<AclLists>,
    /// The key of the ACL of `/zookeeper/config`. `None` if another znode has the same ACL.
    of_members: Option<i64>,
}

impl TreeAcls {
    /// Takes the current ACLs, in constant time.
    pub fn of(context: &ServerContext) -> TreeAcls {
        context.tree.read(|state| {
            let acls = state.tree.acls();
            let of_members = state.tree.get(path::CONFIG).map(|node| node.acl_key()).filter(|key| acls.uses(*key) == 1);
            TreeAcls { lists: acls.lists_now(), of_members }
        })
    }
}

impl Attempt {
    /// Checks whether the caller may run the command, by the ACLs of the current tree.
    ///
    /// # Errors
    /// The caller is refused.
    pub async fn check(&self) -> Result<(), Refusal> {
        self.check_root()?;
        self.check_acls(TreeAcls::of(&self.context)).await
    }

    /// Like [`Attempt::check`], for a thread that may take its time.
    pub fn check_blocking(&self) -> Result<(), Refusal> {
        self.check_root()?;
        self.check_every_acl(&TreeAcls::of(&self.context))
    }

    /// The quick part of the check: the login, and the ACL of the root.
    pub fn check_root(&self) -> Result<(), Refusal> {
        let needs_root = self.action != Action::ListPaths;
        if needs_root && self.caller.login == Login::Missing {
            return Err(Refusal::Missing(self.command));
        }
        self.check_required_login()?;
        if needs_root && self.caller.login == Login::Failed {
            return Err(Refusal::NotAuthenticated);
        }

        let root_acl = self.context.tree.read(|state| state.tree.acl_of(state.tree.get(path::ROOT)?).cloned());
        if needs_root && !root_acl.is_some_and(|acl| self.owns(&acl)) {
            return Err(Refusal::NotAuthorized);
        }
        Ok(())
    }

    /// The slow part of the check: the ACLs of all znodes, if `admin.checkEveryAcl` asks for that. Each znode may have
    /// its own ACL, so this runs in the background.
    pub async fn check_acls(&self, acls: TreeAcls) -> Result<(), Refusal> {
        if !self.is_bound_by_every_acl() {
            return Ok(());
        }
        let attempt = self.clone();
        ACLS.run(&self.context, move |_| attempt.check_every_acl(&acls)).await
    }

    /// How an event stream follows the ACLs; `None` if only the root's ACL counts.
    pub fn stream_guard(&self) -> Option<Guard> {
        if self.reads_everything() {
            return None;
        }

        let on_denial = match self.context.cfg.admin.as_ref()?.check_every_acl {
            Some(false) => return None,
            Some(true) => OnDenial::End,
            None => OnDenial::HideZnodes,
        };
        let attempt = self.clone();
        Some(Guard::new(Box::new(move |acl| attempt.may(perms::READ, acl)), on_denial))
    }

    /// Writes the result to the audit log, if the command reads or replaces data.
    pub fn audit(&self, result: AuditResult) {
        let is_audited = matches!(self.action, Action::Events | Action::Snapshot | Action::Restore);
        if is_audited && let Some(log) = &self.context.audit {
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

    /// Whether `admin.checkEveryAcl` applies to this caller.
    pub fn is_bound_by_every_acl(&self) -> bool {
        let by_default = match self.action {
            // These show or replace all or nothing.
            Action::Snapshot | Action::Restore => true,
            Action::ListPaths | Action::Events | Action::Inspect | Action::ShedConnections => false,
        };
        let applies = self.context.cfg.admin.as_ref().is_some_and(|admin| admin.check_every_acl.unwrap_or(by_default));
        applies && !self.reads_everything()
    }

    /// Whether no ACL applies to this caller.
    pub fn reads_everything(&self) -> bool {
        self.context.cfg.access.skip_acl || self.caller.has(auth::SUPER)
    }

    fn check_every_acl(&self, acls: &TreeAcls) -> Result<(), Refusal> {
        if !self.is_bound_by_every_acl() {
            return Ok(());
        }

        let mut all = acls.lists.iter().map(|(_, acl)| acl).inspect(|_| give_way());
        let passes = match self.action {
            Action::ShedConnections => true,
            Action::ListPaths | Action::Events | Action::Inspect => all.all(|acl| self.may(perms::READ, acl)),
            Action::Snapshot => all.all(|acl| self.may(perms::READ, acl) && self.may_see_hashes(acl)),
            Action::Restore => self.may_replace(acls),
        };
        if passes { Ok(()) } else { Err(Refusal::ProtectedZnode) }
    }

    /// Whether the caller may see the password hashes in this ACL. A snapshot contains them, while getACL hides them
    /// from callers without the permission ADMIN.
    fn may_see_hashes(&self, acl: &[Acl]) -> bool {
        acl.iter().all(|entry| entry.id.scheme != "digest") || self.may(perms::ADMIN, acl)
    }

    fn may_replace(&self, acls: &TreeAcls) -> bool {
        let overwrites =
            self.context.cfg.admin.as_ref().is_some_and(|admin| admin.restore == RestorePolicy::MayOverwrite);
        if !overwrites {
            // Only an empty tree is replaced.
            return true;
        }

        // The member list is read-only for everybody, and a restore keeps it.
        acls.lists.iter().all(|(key, acl)| Some(key) == acls.of_members || self.owns(acl))
    }

    /// Whether this ACL gives the caller all five permissions.
    fn owns(&self, acl: &[Acl]) -> bool {
        let needed = [perms::READ, perms::WRITE, perms::CREATE, perms::DELETE, perms::ADMIN];
        needed.into_iter().all(|permission| self.may(permission, acl))
    }

    /// Whether this ACL gives the caller a permission.
    pub fn may(&self, permission: i32, acl: &[Acl]) -> bool {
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
