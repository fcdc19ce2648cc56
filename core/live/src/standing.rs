//! What a server says about a lack of disk or memory.

use serde::{Deserialize, Serialize};
use std::fmt;
use zebu_protocol::id::ServerId;
use zebu_protocol::space::{Resource, Shortage};

const SHORT: &str = "Short of: ";
const ASIDE: &str = "Stepped aside: ";
const REFUSAL: &str = "Growth refused: ";

/// A server, and what it has too little of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lack {
    pub server: ServerId,
    pub resource: Resource,
}

/// The default is a server with room, in an ensemble that refuses nothing. As text, it is the last lines of `srvr`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Standing {
    /// It has too little of this for more data.
    pub short_of: Option<Resource>,
    /// It has left the service to the others for a lack of this.
    pub aside: Option<Resource>,
    /// Why its ensemble refuses growth.
    pub refusal: Option<Lack>,
}

impl Standing {
    /// Reads the response to `srvr`. Apache's servers and older ones of Zebu have none of these lines.
    pub fn in_srvr(text: &str) -> Standing {
        let field = |name: &str| text.lines().find_map(|line| line.strip_prefix(name));
        Standing {
            short_of: field(SHORT).and_then(resource),
            aside: field(ASIDE).and_then(resource),
            refusal: field(REFUSAL).and_then(lack),
        }
    }
}

fn resource(word: &str) -> Option<Resource> {
    [Resource::Disk, Resource::Memory].into_iter().find(|resource| resource.to_string() == word)
}

fn lack(text: &str) -> Option<Lack> {
    let (id, word) = text.strip_prefix("server ")?.split_once(" is short of ")?;
    Some(Lack { server: ServerId(id.parse().ok()?), resource: resource(word)? })
}

impl From<Shortage> for Lack {
    fn from(shortage: Shortage) -> Lack {
        Lack { server: shortage.server, resource: shortage.resource }
    }
}

impl fmt::Display for Lack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "server {} is short of {}", self.server, self.resource)
    }
}

impl fmt::Display for Standing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(resource) = self.short_of {
            writeln!(f, "{SHORT}{resource}")?;
        }
        if let Some(resource) = self.aside {
            writeln!(f, "{ASIDE}{resource}")?;
        }
        if let Some(lack) = self.refusal {
            writeln!(f, "{REFUSAL}{lack}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lines_of_srvr_are_read_back() {
        let refusal = Some(Lack { server: ServerId(2), resource: Resource::Memory });
        let all = Standing { short_of: Some(Resource::Disk), aside: Some(Resource::Disk), refusal };
        let lines = "Short of: disk\nStepped aside: disk\nGrowth refused: server 2 is short of memory\n";
        assert_eq!((all.to_string().as_str(), Standing::in_srvr(lines)), (lines, all));
    }

    #[test]
    fn a_server_with_room_adds_no_line() {
        assert_eq!(Standing::default().to_string(), "");
        assert_eq!(Standing::in_srvr("Mode: leader\nShort of: \x1b[31m\n"), Standing::default());
    }
}
