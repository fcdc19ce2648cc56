//! The lines that `zebu ensemble` reads.

use std::str::FromStr;

/// What a test asks for. Ids of servers begin at 1.
#[derive(Debug, PartialEq, Eq)]
pub enum Request {
    Stop(usize),
    Kill(usize),
    Restart(usize),
    LoseQuorum,
    RestoreQuorum,
    Expire(i64),
    ExpireAll,
    Status,
    Quit,
}

/// Why a request was not carried out.
#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    #[error(
        "unknown request {0:?}; send `stop ID`, `kill ID`, `restart ID`, `lose-quorum`, `restore-quorum`, \
         `expire SESSION`, `expire all`, `status` or `quit`, where ID and SESSION are numbers"
    )]
    Unknown(String),
    #[error("{}", super::explain(.0))]
    Ensemble(#[from] zebu_server::Error),
}

impl FromStr for Request {
    type Err = RequestError;

    fn from_str(line: &str) -> Result<Request, RequestError> {
        // .NET begins its output with a byte order mark.
        let line = line.trim_start_matches('\u{feff}').trim();

        let request = match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["stop", id] => id.parse().ok().map(Request::Stop),
            ["kill", id] => id.parse().ok().map(Request::Kill),
            ["restart", id] => id.parse().ok().map(Request::Restart),
            ["lose-quorum"] => Some(Request::LoseQuorum),
            ["restore-quorum"] => Some(Request::RestoreQuorum),
            ["expire", "all"] => Some(Request::ExpireAll),
            ["expire", session] => session_id(session).map(Request::Expire),
            ["status"] => Some(Request::Status),
            ["quit"] => Some(Request::Quit),
            _ => None,
        };
        request.ok_or_else(|| RequestError::Unknown(line.into()))
    }
}

/// Clients have the id as a number, and logs show it in hexadecimal.
fn session_id(text: &str) -> Option<i64> {
    match text.strip_prefix("0x") {
        Some(digits) => i64::from_str_radix(digits, 16).ok(),
        None => text.parse().ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_read_as_windows_writes_it() {
        assert_eq!("\u{feff}stop  2\r".parse::<Request>().unwrap(), Request::Stop(2));
        for wrong in ["stop", "stop two", "restart 1 2", "pause 1", "expire", "expire ff"] {
            assert!(wrong.parse::<Request>().unwrap_err().to_string().contains(wrong));
        }
    }

    #[test]
    fn a_session_is_decimal_or_hexadecimal() {
        for line in ["expire 255", "expire 0xff"] {
            assert_eq!(line.parse::<Request>().unwrap(), Request::Expire(255));
        }
    }
}
