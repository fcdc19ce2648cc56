//! The first bytes of a connection, which may be a four-letter word instead of a frame.

use super::Connection;
use super::stream::ClientStream;
use crate::clients::refusal_log::Reason;
use crate::monitoring::four_letter;
use bytes::Bytes;
use tracing::debug;
use zebu_live::{hosts, view};

/// What a connection begins with.
pub(super) enum Opening {
    /// A four-letter word that can be answered.
    Word { word: [u8; 4], argument: Option<[u8; 8]> },
    /// The request for the server's view of its ensemble.
    View,
    /// The word before an HTTP request for a command.
    Command,
    /// A word whose argument has not arrived yet.
    WordWithoutArgument,
    /// TLS on a port without it.
    Tls,
    /// Anything else, or too few bytes to tell.
    Other,
}

impl Connection {
    /// Looks at the first bytes, and logs them if they are a mistake.
    pub(super) fn inspect_opening(&mut self) -> Opening {
        let Some((&word, rest)) = self.incoming.bytes.split_first_chunk::<4>() else { return Opening::Other };
        if crate::tls::is_record(&word) {
            self.log_refusal(Reason::UnexpectedTls, "the client uses TLS, but this port does not");
            return Opening::Tls;
        }

        if self.incoming.bytes.starts_with(view::REQUEST.as_bytes()) {
            return Opening::View;
        }
        if word == hosts::WORD.as_bytes() {
            return Opening::Command;
        }
        if four_letter::is_word(word) {
            let argument = rest.first_chunk::<8>().copied();
            if argument.is_none() && four_letter::takes_argument(word, &self.context.cfg.whitelist) {
                return Opening::WordWithoutArgument;
            }
            return Opening::Word { word, argument };
        }

        self.is_new = false;
        // Four printable characters are an unknown word. As the length of a frame they would mean over 500 MB.
        if word.iter().all(|byte| matches!(byte, b' '..=b'~')) {
            let text = word.escape_ascii();
            self.refuse(Reason::InvalidRequest, format_args!("it sent the unknown word \"{text}\""));
        }
        Opening::Other
    }

    /// Ends a connection that began with [`Opening::Command`]. Returns what has arrived of the request.
    pub fn into_command(self) -> Vec<u8> {
        self.incoming.bytes.strip_prefix(hosts::WORD.as_bytes()).unwrap_or_default().to_vec()
    }

    /// Answers a four-letter word and closes the connection.
    pub(super) async fn answer_word(
        &mut self,
        stream: &mut impl ClientStream,
        word: [u8; 4],
        argument: Option<[u8; 8]>,
    ) {
        self.count_request(&word);
        let answer = four_letter::answer(&self.context, word, argument, self.id()).await;
        self.send_last(stream, answer).await;
    }

    /// Sends the server's view and closes the connection.
    pub(super) async fn answer_view(&mut self, stream: &mut impl ClientStream) {
        self.count_request(view::REQUEST.as_bytes());
        let answer = four_letter::view(&self.context, self.handle.transport).await;
        self.send_last(stream, answer).await;
    }

    fn count_request(&self, request: &[u8]) {
        self.context.conns.count_word(&self.handle);
        self.context.metrics.clients.with(|group| {
            group.packets_received += 1;
            group.bytes_received_count += request.len() as u64;
        });
    }

    async fn send_last(&mut self, stream: &mut impl ClientStream, answer: String) {
        self.out = Bytes::from(answer).into();
        match self.write(stream).await {
            Ok(_) => self.finish(stream).await,
            Err(e) => debug!("client {}: {e}", self.handle.remote),
        }
    }
}
