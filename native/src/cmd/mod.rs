//! The subcommands of `zebu`.

pub mod bench;
pub mod cli;
pub mod demo;
pub mod disk;
pub mod init;
pub mod manual;
pub mod recipe;
pub mod replay;
pub mod scenario;
pub mod serve;
pub mod sim;
pub mod status;
