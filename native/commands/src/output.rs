//! Prints lines for people. `println!` and `eprintln!` panic if nobody reads them any more, as after `| head`.

use std::borrow::Cow;
use std::fmt::Arguments;
use std::io::{self, ErrorKind, IsTerminal as _, Write as _};
use tracing_subscriber::field::MakeExt as _;
use tracing_subscriber::fmt::format::{FormatFields, debug_fn};
use zebu_server::support::printable::{printable, printable_lines};

/// Prints a line on standard output, as `println!` does. If nobody reads it, the program continues without it.
macro_rules! say {
    ($($text:tt)*) => { $crate::output::line(format_args!($($text)*)) };
}
pub(crate) use say;

/// Prints a line on standard error, as `eprintln!` does. If nobody reads it, the program continues without it.
macro_rules! say_error {
    ($($text:tt)*) => { $crate::output::error_line(format_args!($($text)*)) };
}
pub(crate) use say_error;

/// Prints a line. Ends the program if a reader would miss it.
pub fn line(text: Arguments<'_>) {
    // A reader that has stopped, such as `head`, must not end the work, nor hide its exit code.
    if let Err(error) = try_line(text) {
        say_error!("zebu: {error}");
        std::process::exit(1);
    }
}

/// Prints a line, for commands that only end with their reader, or have something to finish first.
/// Returns false if the reader has stopped early.
///
/// # Errors
/// The line can't be written for another reason.
pub fn try_line(text: Arguments<'_>) -> Result<bool, String> {
    match writeln!(io::stdout().lock(), "{text}") {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(format!("can't write to standard output: {error}")),
    }
}

/// Data for standard output. A terminal gets no control codes; a pipe or a file gets the data as it is.
pub fn for_stdout(data: &str) -> Cow<'_, str> {
    if io::stdout().is_terminal() { printable_lines(data) } else { data.into() }
}

/// Escapes and limits every message of the log, since any of them may quote a client.
pub fn log_fields() -> impl for<'w> FormatFields<'w> + Send + Sync {
    let fields = debug_fn(|out, field, value| {
        if field.name() != "message" {
            write!(out, "{field}=")?;
        }
        out.write_str(&printable(&format!("{value:?}")))
    });
    fields.delimited(" ")
}

/// Prints a line on standard error.
pub fn error_line(text: Arguments<'_>) {
    // There is nowhere else to report this.
    let _ = writeln!(io::stderr().lock(), "{text}");
}
