//! Asks what `zebu clients` asks: who the clients are, and where the tree is large.

use super::Questions;
use crate::client::census::{self, CensusQuestion, Informant};
use crate::client::contact::Contact;
use crate::client::login::Authorization;
use crate::lab::servers::Remote;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use zebu_live::host_table::{HostTable, Trouble, session_ids};
use zebu_live::subtrees::Subtrees;
use zebu_live::unknown::{Known, Unknown};

/// The default of `zebu clients --timeout`.
const LIMIT: Duration = Duration::from_secs(3);

impl Questions {
    /// The first `rows` of the hosts that `find` means: a part of an address, or the id of a session.
    pub(super) async fn hosts(&self, find: &str, rows: Option<usize>) -> Known<HostTable> {
        let (informants, ids) = (self.informants(), session_ids(find));
        if informants.is_empty() {
            return Err(Unknown::NotServing);
        }

        let (mut testimonies, about_session) = tokio::join!(
            census::testimonies(&informants, CensusQuestion::Hosts),
            census::find_session(&informants, &ids)
        );
        testimonies.leave_out(&self.servers.own_sessions());

        let mut table = HostTable { session: about_session.session(), ..testimonies.table() };
        match &mut table.session {
            Some(session) => {
                session.ephemeral_paths.retain(|path| self.shows(path));
                table.rows.retain(|row| Some(row.address.as_str()) == session.host());
            }
            None => match find.parse::<SocketAddr>() {
                // Logs name a client with its port.
                Ok(client) => table.rows.retain(|row| row.address == client.ip().to_string()),
                Err(_) => table.rows.retain(|row| row.address.contains(find)),
            },
        }
        table.shorten(rows.unwrap_or(usize::MAX));
        Ok(table)
    }

    /// The first host that is being refused, and the number of the others. It costs Apache's servers only `srvr`.
    pub(super) async fn refusals(&self) -> HostTable {
        let mut table = census::testimonies(&self.informants(), CensusQuestion::Refusals).await.table();
        table.rows.retain(|row| row.trouble == Some(Trouble::Refused));
        table.shorten(1);
        table
    }

    pub(super) async fn subtrees(&self) -> Known<Subtrees> {
        self.check_znodes()?;
        let open = || {
            let readable = self.readable(None);
            let why = if readable.is_empty() { Unknown::NotServing } else { Unknown::NoAddress };
            readable.iter().find_map(|remote| remote.session().ok()).ok_or(why)
        };

        // A silent server would make each search seem slow, and its result would be kept for too long.
        let informants: Vec<Informant> = self.readable(None).iter().map(|remote| self.informant(remote)).collect();
        let search = census::subtrees(&informants, &self.servers.access.filter.path, open);
        self.subtrees.get(search).await.map(Arc::unwrap_or_clone)
    }

    pub(super) fn informant(&self, remote: &Remote) -> Informant {
        let login = Authorization::Fixed(self.servers.access.authorization.clone());
        self.census.informant(remote.id, self.contact_of(remote), login, LIMIT)
    }

    /// The lab has no port of a server that was down from the start. The roster knows where it should be.
    fn contact_of(&self, remote: &Remote) -> Contact {
        let mut contact = remote.contact();
        if contact.client.is_none()
            && contact.admin.is_none()
            && let Some(member) = self.servers.roster().members.get(&remote.id)
            && member.is_down()
        {
            let sought_at = member.sought_at.as_ref().map(|(address, _)| address);
            contact.client = member.address.as_ref().or(sought_at).cloned();
        }
        contact
    }

    /// A Zebu server also tells about its clients while it has no quorum.
    fn informants(&self) -> Vec<Informant> {
        self.servers.remotes().iter().map(|remote| self.informant(remote)).collect()
    }
}
