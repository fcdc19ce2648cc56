//! What a user can do about an error. A server sends only a code, and zkCli's text for it says little more.

use super::failure::Failure;
use crate::client::ClientOptions;
use crate::client::remedy::for_access;
use crate::client::route::Route;
use zebu_client::client::RequestError;
use zebu_protocol::error::ZkError;

/// Adds the remedy to a failure of a session with these options, if there is one.
pub fn add(failure: Failure, options: &ClientOptions, route: &Route) -> Failure {
    if let Some(remedy) = failure.error().and_then(|error| for_access(error, options, route)) {
        return failure.with_note(remedy);
    }

    if matches!(failure, Failure::NoAnswer(RequestError::NotServed, _))
        && options.to == route.servers
        && let Some(advice) = route.advice()
    {
        return failure.with_note(advice);
    }

    let remedy = match failure.error() {
        Some(ZkError::InvalidAcl) => "usual entries are world:anyone:r, ip:10.0.0.0/8:r, and after a login auth::cdrwa",
        Some(ZkError::BadVersion) => "the present version is another one; stat or config shows it",
        Some(ZkError::NewConfigNoQuorum) => "start the new members first; `zebu status` shows which serve",
        Some(ZkError::ReconfigDisabled) => "it needs reconfigEnabled=true on all servers",
        Some(_) | None => return failure,
    };
    failure.with_note(remedy)
}
