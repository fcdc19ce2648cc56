//! The tests that run the program. They are one program, because each program is linked with all crates.

mod apache_marks;
mod bench;
mod common;
mod damage;
mod explore;
mod export;
mod failure_links;
mod processes;
mod replay;
mod simulation;
mod stable_items;
