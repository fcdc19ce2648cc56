//! Changes of the members: by a transaction (`reconfig.rs`), or by restarts with other files (`member_lists.rs`).
//!
//! The paper has one fixed set of servers, in which any two quorums share a server. Quorums of two different sets need
//! not. So while both sets may be in use, a decision needs servers of both.

pub(super) mod future_member;
mod member_lists;
mod outgrown;
mod reconfig;
