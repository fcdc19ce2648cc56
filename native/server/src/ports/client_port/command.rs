//! A connection that asks the client port for a command of the AdminServer: a word, and then one HTTP request.

use crate::context::ServerContext;
use crate::monitoring::admin;
use crate::net::http::{self, ClientSubject, HttpStream};
use crate::net::places::Place;
use std::io::{self, Cursor};
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::io::{AsyncReadExt as _, join, split};

/// A connection that has sent [`zebu_live::hosts::WORD`].
pub(super) struct CommandCall {
    pub stream: Box<dyn HttpStream>,
    pub subject: ClientSubject,
    /// What has been read after the word.
    pub start: Vec<u8>,
}

impl CommandCall {
    pub(super) async fn answer(
        self,
        context: &Arc<ServerContext>,
        remote: SocketAddr,
        place: Arc<Place>,
    ) -> io::Result<()> {
        let (rest, output) = split(self.stream);
        let stream = Box::new(join(Cursor::new(self.start).chain(rest), output));
        let caller = http::Accepted { stream, subject: self.subject, remote, place };
        caller.serve_one(admin::client_port::router(context.clone())).await
    }
}
