//! The identities of simulated clients.

/// The address of all simulated clients.
pub(crate) const ADDRESS: &str = "10.0.1.1";

/// Users with their passwords, each with the identity that belongs to it (user, colon, Base64 of the SHA-1 hash).
pub(crate) const USERS: &[(&str, &str)] =
    &[("user1:12345", "user1:+owfoSBn/am19roBPzR1/MfCblE="), ("bob:secret", "bob:fyVmFCwVbTJYrznoSu1koqYEYF0=")];
