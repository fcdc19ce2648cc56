//! Printing. `println!` and `eprintln!` panic if nobody reads them any more, as after `| head`. Here the work goes on.

/// Prints a line on standard output.
#[macro_export]
macro_rules! say {
    ($($text:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stdout(), $($text)*);
    }};
}
pub use say;

/// Prints a line on standard error.
#[macro_export]
macro_rules! say_error {
    ($($text:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stderr(), $($text)*);
    }};
}
pub use say_error;

/// Prints text on standard error, without a new line.
macro_rules! write_error {
    ($($text:tt)*) => {{
        use std::io::Write as _;
        let _ = write!(std::io::stderr(), $($text)*);
    }};
}
pub(crate) use write_error;
