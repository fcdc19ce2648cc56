//! Notices when nobody needs the servers any more.

use std::io::{self, BufRead as _};
use std::sync::mpsc::Sender;
use std::thread;
use zebu_server::platform::process::{self, Parent, has_null_input};

/// The process with which the servers end. The input alone doesn't show that, since other children of that process may have
/// inherited the pipe.
pub enum User {
    Parent(Parent),
    Named(u32),
}

impl User {
    pub fn find(named: Option<u32>) -> io::Result<User> {
        named.map_or_else(|| Parent::find().map(User::Parent), |pid| Ok(User::Named(pid)))
    }

    pub fn is_running(&self) -> bool {
        match self {
            User::Parent(parent) => parent.is_running(),
            User::Named(pid) => process::is_running(*pid),
        }
    }
}

/// Sends the lines of standard input, and `None` at its end.
pub fn forward_input(sender: Sender<Option<String>>) -> io::Result<()> {
    // A script's `zebu ensemble &` reads from the null device, which would end it at once.
    if has_null_input() {
        return Ok(());
    }

    let forward = move || {
        let lines = io::stdin().lock().split(b'\n').map_while(Result::ok);
        let lines =
            lines.map(|line| String::from_utf8_lossy(&line).into_owned()).filter(|line| !line.trim().is_empty());
        // Without a receiver, the program is ending anyway.
        lines.map(Some).chain([None]).for_each(|input| drop(sender.send(input)));
    };
    thread::Builder::new().name("zebu-input".into()).spawn(forward).map(drop)
}
