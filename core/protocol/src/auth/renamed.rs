//! Old names, so that programs that use them still compile.

#[deprecated(note = "renamed to `AclCache`")]
pub type Verdicts<'a> = crate::auth::AclCache<'a>;
