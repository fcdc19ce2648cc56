//! Explains why an AdminServer has denied a backup or a restore.

use crate::client::route::Who;

/// The cause and the remedy. `reason` is the server's text.
pub fn explain(reason: &str, who: &Who) -> String {
    let (cause, remedy) = if reason.contains("admin.checkEveryAcl") {
        (
            "the ACL of at least one znode keeps this login out (see admin.checkEveryAcl)",
            "a superuser's login (DigestAuthenticationProvider.superDigest)",
        )
    } else if reason == "Not authorized" {
        ("this login lacks a permission on the znode /", "a login that has all permissions on /")
    } else if reason == "Not authenticated" {
        ("the server refuses the login", "the right user and password")
    } else if reason.contains("requires a login") && matches!(who, Who::NotOperator(_)) {
        // The server's advice is about other logins than the operator's.
        ("the server requires a login", "such a login")
    } else if let Some((_, accepted)) = reason.split_once("requires a login; ")
        && *who == Who::Given
    {
        return format!("the server refuses the given login. If its user and password are right, {accepted}");
    } else {
        (reason, "such a login")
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
