//! Explains why an AdminServer has denied a backup or a restore.

use crate::client::route::Who;
use zebu_live::admin_error::{ErrorCause, ErrorResponse};

/// The cause and the remedy.
pub fn explain(denial: &ErrorResponse, who: &Who) -> String {
    let (cause, remedy) = match (denial.cause, who, &denial.remedy) {
        (Some(ErrorCause::ProtectedZnode), _, _) => (
            "the ACL of at least one znode keeps this login out (see admin.checkEveryAcl)",
            "a superuser's login (DigestAuthenticationProvider.superDigest)",
        ),
        // The server's advice is about other logins than the operator's.
        (Some(ErrorCause::LoginRequired), Who::NotOperator(_), _) => ("the server requires a login", "such a login"),
        (Some(ErrorCause::LoginRequired), Who::Given, Some(remedy)) => {
            return format!("the server refuses the given login. If its user and password are right, {remedy}");
        }
        _ => explain_as_of_apache(&denial.error),
    };

    match who {
        Who::Operator(file) => format!(
            "the running server doesn't accept the operator's login in {}. It must match \
             DigestAuthenticationProvider.superDigest in zoo.cfg; if you have changed that, restart the server",
            file.display()
        ),
        Who::NotOperator(file) => format!(
            "{cause}. You may not read the operator's login in {}; run this command as root or as the server's user",
            file.display()
        ),
        Who::Anonymous => format!(
            "{cause}. For a server from `zebu init`, give -s its zoo.cfg, as root or as the server's user. Otherwise use \
             --auth-file with {remedy}"
        ),
        Who::Given => format!("{cause}. Use --auth-file with {remedy}"),
    }
}

/// Apache's server has only these texts, and Zebu's has the same for the same cases.
fn explain_as_of_apache(error: &str) -> (&str, &'static str) {
    match error {
        "Not authorized" => ("this login lacks a permission on the znode /", "a login that has all permissions on /"),
        "Not authenticated" => ("the server refuses the login", "the right user and password"),
        other => (other, "such a login"),
    }
}
