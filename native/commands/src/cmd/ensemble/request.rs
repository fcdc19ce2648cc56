//! The lines that `zebu ensemble` reads.

use std::str::FromStr;

/// What a test asks for. Ids begin at 1.
#[derive(Debug, PartialEq, Eq)]
pub enum Request {
    Stop(usize),
    Restart(usize),
    Status,
}

/// Why a request was not carried out.
#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    #[error("unknown request {0:?}; send `stop ID`, `restart ID` or `status`, where ID is a number")]
    Unknown(String),
    #[error("{}", super::explain(.0))]
    Ensemble(#[from] zebu_server::Error),
}

impl FromStr for Request {
    type Err = RequestError;

    fn from_str(line: &str) -> Result<Request, RequestError> {
        // .NET begins its output with a byte order mark.
        let line = line.trim_start_matches('\u{feff}').trim();
        let unknown = || RequestError::Unknown(line.into());

        match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["stop", id] => id.parse().map(Request::Stop).map_err(|_| unknown()),
            ["restart", id] => id.parse().map(Request::Restart).map_err(|_| unknown()),
            ["status"] => Ok(Request::Status),
            _ => Err(unknown()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_read_as_windows_writes_it() {
        assert_eq!("\u{feff}stop  2\r".parse::<Request>().unwrap(), Request::Stop(2));
        for wrong in ["stop", "stop two", "restart 1 2", "kill 1"] {
            assert!(wrong.parse::<Request>().unwrap_err().to_string().contains(wrong));
        }
    }
}
