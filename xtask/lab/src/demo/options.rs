//! Looks at the options for `zebu demo` before it is built, so that a mistake doesn't show only minutes later.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::ops::RangeInclusive;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};

/// The options of `zebu demo`, with their defaults. Each takes a value.
pub const DEFAULTS: [(&str, &str); 7] = [
    ("--data", "demo-data"),
    ("--log", "info"),
    ("--http", "127.0.0.1:8080"),
    ("--client-ports", "2181-2183"),
    ("--quorum-port", "2888"),
    ("--election-port", "3888"),
    ("--admin-port", "8081"),
];

/// How many servers a demo can have.
const SERVERS: RangeInclusive<usize> = 3..=9;

/// What the options say.
pub struct Options {
    /// The address on which the demo serves the lab.
    pub lab_address: SocketAddr,
    /// Whether the user has chosen a directory.
    pub has_data: bool,
    /// The ports, each with the option that sets it.
    ports: BTreeMap<u16, &'static str>,
}

impl Options {
    /// Reads the arguments after `demo`.
    ///
    /// # Errors
    /// An option is unknown or repeated, its value is wrong, or two options lead to the same port.
    pub fn read(words: &[String]) -> Result<Options> {
        let given = values(words)?;
        let has_data = given.contains_key("--data");
        let values: BTreeMap<_, _> = DEFAULTS.into_iter().chain(given).collect();

        if let Some(file) = Path::new(values["--data"]).ancestors().find(|path| has_data && path.is_file()) {
            bail!("--data {}: {} is a file; choose a directory", values["--data"], file.display());
        }

        let lab_address = lab_address(values["--http"])?;
        let clients = client_ports(values["--client-ports"])?;
        let mut ranges = vec![("--client-ports", clients.clone())];
        for option in ["--quorum-port", "--election-port", "--admin-port"] {
            ranges.push((option, ports_from(option, values[option], clients.end() - clients.start())?));
        }

        let mut ports = BTreeMap::from([(lab_address.port(), "--http")]);
        for (option, range) in ranges {
            for port in range {
                if let Some(other) = ports.insert(port, option) {
                    bail!("port {port} is used twice, by {other} and {option}; change one of these options");
                }
            }
        }
        Ok(Options { lab_address, has_data, ports })
    }

    /// Checks the ports that the servers can't do without.
    ///
    /// # Errors
    /// One of them can't be used.
    pub fn check_server_ports(&self) -> Result<()> {
        for (port, option) in self.ports.iter().filter(|(_, option)| !["--http", "--admin-port"].contains(option)) {
            if let Err(error) = TcpListener::bind((Ipv4Addr::LOCALHOST, *port)) {
                bail!(
                    "can't listen on port {port}: {error}; stop the program that has it, or choose another port with {option}"
                );
            }
        }
        Ok(())
    }
}

/// The answer to `--help`, if the arguments ask for it.
pub fn help(words: &[String]) -> Option<String> {
    words.iter().find(|word| *word == "--help" || *word == "-h")?;

    let options = DEFAULTS.map(|(name, default)| format!("  {name} {default}")).join("\n");
    Some(format!(
        "Build the lab and three servers, and run them until Ctrl-C.\n\nOptions, with their defaults:\n{options}\n\n\
         Each client port gets a server. For the other ports, each server takes the next number."
    ))
}

fn values(words: &[String]) -> Result<BTreeMap<&str, &str>> {
    let names = DEFAULTS.map(|(name, _)| name);
    let mut values = BTreeMap::new();
    let mut words = words.iter().map(String::as_str);
    while let Some(word) = words.next() {
        let (name, value) = match word.split_once('=') {
            Some((name, value)) => (name, Some(value)),
            None => (word, words.next().filter(|value| !value.starts_with("--"))),
        };
        ensure!(names.contains(&name), "the demo has no option {name}; choose from {}", names.join(", "));

        let value = value.with_context(|| format!("the option {name} needs a value"))?;
        ensure!(values.insert(name, value).is_none(), "the option {name} is given twice");
    }
    Ok(values)
}

/// With port 0, the address would change when the servers are built.
fn lab_address(text: &str) -> Result<SocketAddr> {
    let address = text.parse::<SocketAddr>().ok().filter(|address| address.port() > 0);
    address.with_context(|| format!("--http {text}: expected an IP address and a port, such as 127.0.0.1:8080"))
}

fn client_ports(text: &str) -> Result<RangeInclusive<u16>> {
    let range = text.split_once('-').and_then(|(first, last)| Some(port(first)?..=port(last)?));
    let range = range.filter(|range| SERVERS.contains(&range.len()));
    range.with_context(|| format!("--client-ports {text}: expected 3 to 9 ports, such as 2181-2183"))
}

fn ports_from(option: &str, text: &str, further: u16) -> Result<RangeInclusive<u16>> {
    let range = port(text).and_then(|first| Some(first..=first.checked_add(further)?));
    range.with_context(|| format!("{option} {text}: expected a port from 1 to {}", u16::MAX - further))
}

fn port(text: &str) -> Option<u16> {
    text.trim().parse().ok().filter(|port| *port > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(line: &str) -> Result<Options> {
        Options::read(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    fn read(line: &str) -> String {
        options(line).map_or_else(|error| error.to_string(), |options| options.lab_address.to_string())
    }

    #[test]
    fn the_address_is_found_in_both_spellings() {
        assert_eq!(read(""), "127.0.0.1:8080");
        assert_eq!(read("--data a=b --http 0.0.0.0:80"), "0.0.0.0:80");
        assert_eq!(read("--http=[::1]:9000 --admin-port=9001"), "[::1]:9000");
    }

    #[test]
    fn help_is_given_only_on_request() {
        assert_eq!(help(&["--data".into(), "help".into()]), None);
        assert!(help(&["--bogus".into(), "-h".into()]).unwrap().contains("--client-ports 2181-2183"));
    }

    #[test]
    fn a_mistake_is_named() {
        for (line, message) in [
            ("--port 80", "no option --port"),
            ("--data", "--data needs a value"),
            ("--data --log", "--data needs a value"),
            ("--data a --data b", "--data is given twice"),
            ("--data Cargo.toml/demo", "Cargo.toml is a file"),
            ("--http 8000", "--http 8000: expected"),
            ("--http 127.0.0.1:0", "--http 127.0.0.1:0: expected"),
            ("--http 127.0.0.1:8081", "port 8081 is used twice, by --http and --admin-port"),
            ("--client-ports 2181", "expected 3 to 9 ports"),
            ("--client-ports 2183-2181", "expected 3 to 9 ports"),
            ("--client-ports 2181-2190", "expected 3 to 9 ports"),
            ("--quorum-port abc", "--quorum-port abc: expected"),
            ("--election-port 65534", "from 1 to 65533"),
        ] {
            assert!(read(line).contains(message), "{line}: {}", read(line));
        }
    }

    #[test]
    fn a_port_in_use_is_named_unless_the_demo_can_do_without_it() {
        let other = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let with =
            |option| Options { ports: [(other.local_addr().unwrap().port(), option)].into(), ..options("").unwrap() };
        assert!(with("--quorum-port").check_server_ports().unwrap_err().to_string().ends_with("--quorum-port"));
        assert!(with("--admin-port").check_server_ports().is_ok());
    }
}
