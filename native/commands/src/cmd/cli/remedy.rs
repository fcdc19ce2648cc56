//! What a user can do about an error. A server sends only a code, and zkCli's text for it says little more.

use super::failure::Failure;
use crate::client::Options;
use crate::client::route::{self, DEFAULT_DIR, Route, Who};
use zebu_protocol::error::ZkError;

/// Adds the remedy to a failure of a session with these options, if there is one.
pub fn add(failure: Failure, options: &Options, route: &Route) -> Failure {
    let remedy = match failure.error() {
        Some(ZkError::NoAuth) => return failure.with_note(for_missing_permission(options, route)),
        Some(ZkError::SessionClosedRequireAuth) => {
            "the server admits only clients with a certain kind of login: give --sasl-user, --cert or --auth-file"
        }
        Some(ZkError::AuthFailed) if options.sasl.is_some() => {
            "check the credentials, and that the server has a SASL provider and JAAS file"
        }
        Some(ZkError::AuthFailed) => {
            "the server doesn't accept this scheme or this form; the usual login is digest with USER:PASSWORD"
        }
        Some(ZkError::InvalidAcl) => "usual entries are world:anyone:r, ip:10.0.0.0/8:r, and after a login auth::cdrwa",
        Some(ZkError::BadVersion) => "the present version is another one; stat or config shows it",
        Some(ZkError::NewConfigNoQuorum) => "start the new members first; `zebu status` shows which serve",
        Some(ZkError::ReconfigDisabled) => "it needs reconfigEnabled=true on all servers",
        Some(_) | None => return failure,
    };
    failure.with_note(remedy)
}

fn for_missing_permission(options: &Options, route: &Route) -> String {
    let has_password = !options.credentials.is_empty() || options.sasl.is_some();
    match &route.who {
        Who::Operator(file) => format!(
            "the server of this session doesn't know the login in {}; give all servers the same superDigest, \
             and restart them",
            file.display()
        ),
        Who::Anonymous | Who::Given | Who::NotOperator(_) if has_password => {
            "check the password, since a wrong one only gives another identity; getAcl shows who is allowed, \
             for create and delete at the parent"
                .into()
        }
        Who::NotOperator(file) => {
            format!("log in with --auth-file, or run this as a user who may read {}", file.display())
        }
        Who::Anonymous if route.is_default && route::operated_dir().is_some() => {
            format!("log in with --auth-file, or as the operator with -s {DEFAULT_DIR}")
        }
        Who::Anonymous | Who::Given => {
            "log in with --auth-file, or in a shell with addauth digest USER:PASSWORD; getAcl shows who is allowed"
                .into()
        }
    }
}
