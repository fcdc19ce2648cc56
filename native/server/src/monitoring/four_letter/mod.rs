//! The four-letter words, in the format of Apache's server. The facts come from [`crate::monitoring::introspection`].

mod configuration;
mod connections;
mod dump;
mod environment;
mod monitor;
mod push;
mod statistics;
mod trace;
mod watches;

use crate::clients::client_conns::Transport;
use crate::config_file::words::WORDS;
use crate::context::ServerContext;
use crate::monitoring::introspection::NOT_SERVING;
use crate::monitoring::introspection::background::{DISK, ListTooLong, QUICK, SLOW};
use std::collections::BTreeSet;
use std::sync::Arc;
use zebu_live::checkup;
use zebu_protocol::effect::Serving;
use zebu_protocol::id::ClientConnId;

/// What telnet sends when it is interrupted.
const TELNET_CLOSE: &[u8; 4] = b"\xff\xf4\xff\xfd";

/// Whether these four bytes are a word. Otherwise they are the length of a frame.
pub fn is_word(bytes: [u8; 4]) -> bool {
    bytes == *TELNET_CLOSE || bytes == checkup::WORD.as_bytes() || WORDS.iter().any(|word| *word.as_bytes() == bytes)
}

/// Whether the caller must read an argument of eight bytes after this word. Only `stmk` has one. If `stmk` is not in
/// the whitelist, the server refuses it without waiting for the argument.
pub fn takes_argument(word: [u8; 4], whitelist: &BTreeSet<&str>) -> bool {
    word == *b"stmk" && whitelist.contains("stmk")
}

/// The response to a word from the connection `asking`. `argument` is what follows `stmk`.
pub async fn answer(
    context: &Arc<ServerContext>,
    word: [u8; 4],
    argument: Option<[u8; 8]>,
    asking: ClientConnId,
) -> String {
    // Only telnet's close is not valid text. It gets no response.
    let Ok(word) = std::str::from_utf8(&word) else { return String::new() };
    // `hlth` is always allowed, like `srvr`: scripts that restart servers need it.
    if word == checkup::WORD {
        return serde_json::to_string(&context.checkup().await).unwrap_or_default() + "\n";
    }
    if !context.cfg.whitelist.contains(word) {
        return format!("{word} is not executed because it is not in the whitelist.\n");
    }

    match (word, context.serving()) {
        ("ruok", _) => "imok".into(),
        ("envi", _) => environment::text(),
        ("gtmk", _) => trace::get(context),
        ("stmk", _) => trace::set(context, argument),
        ("isro", None) => "null".into(),
        ("hash", None) => NOT_SERVING.into(),
        ("srvr" | "stat", None) => format!("{NOT_SERVING}\n{}", context.standing()),
        (_, None) => format!("{NOT_SERVING}\n"),
        (word, Some(serving)) => answer_serving(context, word, serving, asking).await,
    }
}

/// The response to [`zebu_live::view::REQUEST`]. It is always allowed, like `srvr`.
pub async fn view(context: &ServerContext, caller: Transport) -> String {
    serde_json::to_string(&context.view(caller).await).unwrap_or_default() + "\n"
}

/// The response to a word that needs a server which serves clients.
async fn answer_serving(context: &Arc<ServerContext>, word: &str, serving: Serving, asking: ClientConnId) -> String {
    match word {
        "isro" => if serving.is_read_only() { "ro" } else { "rw" }.into(),
        "srvr" => statistics::srvr(context, &serving),
        "stat" => QUICK.run(context, move |context| statistics::stat(context, &serving, asking)).await,
        "srst" => statistics::reset(context),
        "cons" => QUICK.run(context, move |context| connections::cons(context, asking)).await,
        "crst" => QUICK.run(context, connections::reset).await,
        "conf" => DISK.run(context, configuration::conf).await,
        "dirs" => DISK.run(context, configuration::dirs).await,
        "dump" => match context.sessions().await {
            Some(sessions) => list(context, move |context| dump::text(context, &sessions, asking)).await,
            None => format!("{NOT_SERVING}\n"),
        },
        "hash" => monitor::hash(context),
        "mntr" => monitor::mntr(context, &serving).await,
        "wchs" => watches::summary(context.watch_summary()),
        "wchc" => list(context, watches::wchc).await,
        "wchp" => list(context, watches::wchp).await,
        _ => String::new(),
    }
}

/// Makes a list of paths in the background.
async fn list(
    context: &Arc<ServerContext>,
    make: impl FnOnce(&ServerContext) -> Result<String, ListTooLong> + Send + 'static,
) -> String {
    match SLOW.run(context, make).await {
        // A response above the memory limit would make the server close the connection in the middle of the list.
        Ok(text) if text.len() > context.conns.memory().limit() => {
            "The list is longer than clientMemoryLimitInKb allows. Ask the AdminServer, or raise that limit\n".into()
        }
        Ok(text) => text,
        Err(refusal) => format!("{refusal}\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_apaches_words_and_hlth_are_recognised() {
        for word in WORDS {
            let bytes = word.as_bytes().first_chunk::<4>().copied();
            assert!(bytes.is_some_and(is_word), "{word}");
        }
        assert!(WORDS.is_sorted() && is_word(*TELNET_CLOSE) && is_word(*b"hlth"));
        for other in [*b"orst", *b"RUOK", [0, 0, 0, 44], [0; 4]] {
            assert!(!is_word(other), "{other:?}");
        }
        let all = BTreeSet::from(WORDS);
        assert!(takes_argument(*b"stmk", &all) && !takes_argument(*b"gtmk", &all));
        assert!(!takes_argument(*b"stmk", &BTreeSet::from(["srvr"])));
    }
}
