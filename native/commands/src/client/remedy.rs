//! What a user can do if a server refuses a login or a permission. The server sends only a code.

use super::login::SaslLogin;
use super::route::{self, DEFAULT_DIR, Route, Who};
use super::status::ClientOptions;
use zebu_protocol::error::ZkError;

/// The remedy for an error of a session with these options. `None` if the error is not about access.
pub fn for_access(error: ZkError, options: &ClientOptions, route: &Route) -> Option<String> {
    let remedy = match error {
        ZkError::NoAuth => return Some(for_missing_permission(options, route)),
        ZkError::SessionClosedRequireAuth => {
            "the server admits only clients with a certain kind of login: give --sasl-user, --kerberos, --cert or --auth-file"
        }
        ZkError::AuthFailed if options.sasl.is_some() => {
            "check the credentials, and that the server has a SASL provider and JAAS file"
        }
        ZkError::AuthFailed => {
            "the server doesn't accept this scheme or this form; the usual login is digest with USER:PASSWORD"
        }
        _ => return None,
    };
    Some(remedy.into())
}

fn for_missing_permission(options: &ClientOptions, route: &Route) -> String {
    let has_password = !options.credentials.is_empty() || matches!(options.sasl, Some(SaslLogin::Password(_)));
    let has_ticket = matches!(options.sasl, Some(SaslLogin::Kerberos(_)));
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
        Who::Anonymous | Who::Given | Who::NotOperator(_) if has_ticket => {
            "whoami shows the name that your Kerberos principal has here, and getAcl who is allowed".into()
        }
        Who::NotOperator(file) => {
            format!("log in with --auth-file, or run this as a user who may read {}", file.display())
        }
        Who::Anonymous if route.is_default && route::operated_dir().is_some() => {
            format!("log in with --auth-file, or as the operator with -s {DEFAULT_DIR}")
        }
        Who::Given => "whoami shows the name in your certificate, and getAcl who is allowed".into(),
        Who::Anonymous => {
            "log in with --auth-file or --kerberos, or in a shell with addauth digest USER:PASSWORD; getAcl shows who \
             is allowed"
                .into()
        }
    }
}
