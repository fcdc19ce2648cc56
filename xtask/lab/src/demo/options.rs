//! Looks at the options for `zebu demo` before it is built, so that a typing error doesn't show only minutes later.

use std::net::SocketAddr;

use anyhow::{Context, Result, ensure};

/// Each takes a value, which `zebu demo` checks.
const OPTIONS: [&str; 7] =
    ["--data", "--http", "--client-ports", "--quorum-port", "--election-port", "--admin-port", "--log"];

const DEFAULT_ADDRESS: &str = "127.0.0.1:8080";

/// The address on which the demo serves the lab.
///
/// # Errors
/// An option is unknown or has no value, or `--http` has no address.
pub fn lab_address(options: &[String]) -> Result<SocketAddr> {
    let mut address = DEFAULT_ADDRESS;
    let mut words = options.iter().map(String::as_str);
    while let Some(word) = words.next() {
        let (name, value) = match word.split_once('=') {
            Some((name, value)) => (name, Some(value)),
            None => (word, words.next()),
        };
        ensure!(OPTIONS.contains(&name), "the demo has no option {name}; choose from {}", OPTIONS.join(", "));

        let value = value.with_context(|| format!("the option {name} needs a value"))?;
        if name == "--http" {
            address = value;
        }
    }

    let parsed = address.parse().ok();
    parsed.with_context(|| format!("--http {address}: expected an IP address and a port, such as {DEFAULT_ADDRESS}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(line: &str) -> String {
        let options: Vec<_> = line.split_whitespace().map(str::to_owned).collect();
        lab_address(&options).map_or_else(|error| error.to_string(), |address| address.to_string())
    }

    #[test]
    fn the_address_is_found_in_both_spellings() {
        assert_eq!(read(""), DEFAULT_ADDRESS);
        assert_eq!(read("--data a=b --http 0.0.0.0:80"), "0.0.0.0:80");
        assert_eq!(read("--http=[::1]:9000 --admin-port=9001"), "[::1]:9000");
    }

    #[test]
    fn a_mistake_is_named() {
        assert!(read("--port 80").contains("no option --port"));
        assert!(read("--data").contains("--data needs a value"));
        assert!(read("--http 8000").starts_with("--http 8000: expected"));
    }
}
