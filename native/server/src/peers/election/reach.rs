//! Logs which servers can't be reached, once for each reason.

use parking_lot::Mutex;
use tracing::{info, warn};
use zebu_protocol::id::ServerId;

/// The last logged state of the connection to a server.
#[derive(Debug)]
pub struct Reach {
    server: ServerId,
    /// Why it can't be reached; `None` if it can, or was never tried.
    trouble: Mutex<Option<String>>,
}

impl Reach {
    /// Nothing is logged yet.
    pub fn new(server: ServerId) -> Reach {
        Reach { server, trouble: Mutex::new(None) }
    }

    /// Records that the server can't be reached. Returns whether that was logged.
    pub fn failed(&self, why: String) -> bool {
        let mut trouble = self.trouble.lock();
        let is_news = trouble.as_ref() != Some(&why);
        if is_news {
            warn!("election port: can't reach server {}, retrying: {why}", self.server);
            *trouble = Some(why);
        }
        is_news
    }

    /// Why the server can't be reached, if that is known.
    pub fn trouble(&self) -> Option<String> {
        self.trouble.lock().clone()
    }

    /// Records that the server can be reached.
    pub fn succeeded(&self) {
        if self.trouble.lock().take().is_some() {
            info!("election port: server {} is now reachable", self.server);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reason_is_logged_once() {
        let reach = Reach::new(ServerId(2));
        reach.succeeded();
        let logged = ["refused", "refused", "no address", "refused"].map(|why| reach.failed(why.into()));
        assert_eq!(logged, [true, false, true, true]);
        reach.succeeded();
        assert!(reach.failed("refused".into()), "it could be reached in between");
    }
}
