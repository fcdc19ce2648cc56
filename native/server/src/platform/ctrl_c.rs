//! Tells Ctrl-C from a SIGINT that another process has sent.
//!
//! A terminal sends its signal to all processes in the foreground. So the children of this process have got it too, and
//! so has the shell of a script that waits for it.

#[cfg(unix)]
use signal_hook::{consts::SIGINT, iterator::SignalsInfo, iterator::exfiltrator::WithOrigin, low_level};
use std::io;

/// Remembers whether the user has pressed Ctrl-C.
#[cfg(unix)]
#[derive(Debug)]
pub struct CtrlC {
    signals: SignalsInfo<WithOrigin>,
    was_pressed: bool,
}

#[cfg(unix)]
impl CtrlC {
    /// Call it before other handlers are installed, so that it knows of a signal before they do.
    pub fn watch() -> io::Result<CtrlC> {
        Ok(CtrlC { signals: SignalsInfo::new([SIGINT])?, was_pressed: false })
    }

    /// Whether that has happened so far.
    pub fn was_pressed(&mut self) -> bool {
        self.was_pressed |= self.signals.pending().any(|origin| origin.process.is_none());
        self.was_pressed
    }

    /// If it was pressed, ends this process by that signal. After an exit code, a shell would go on with its script.
    pub fn pass_on(&mut self) -> io::Result<()> {
        // Linux keeps signals without a handler away from process 1.
        if self.was_pressed() && std::process::id() != 1 {
            low_level::emulate_default_handler(SIGINT)?;
        }
        Ok(())
    }
}

/// On Windows, only the console interrupts a process, and it tells the shell by itself.
#[cfg(windows)]
#[derive(Debug)]
pub struct CtrlC;

#[cfg(windows)]
impl CtrlC {
    /// Needs no handler.
    pub fn watch() -> io::Result<CtrlC> {
        Ok(CtrlC)
    }

    /// Whether an interruption came from the keyboard.
    pub fn was_pressed(&mut self) -> bool {
        true
    }

    /// Does nothing.
    pub fn pass_on(&mut self) -> io::Result<()> {
        Ok(())
    }
}
