//! A client's chroot: the client sees one subtree as if it were the whole tree. The servers don't know about it. The
//! client adds the prefix to the paths that it sends, and removes it from those that it receives.

use alloc::string::String;
use serde::Serialize;
use zebu_protocol::error::ZkError;
use zebu_protocol::tree::path;
use zebu_protocol::wire::client::{OpResult, Request, Response, WatcherEvent};
use zebu_protocol::wire::op::CreateMode;

/// The znode that a client uses as its root. The default is the root itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(transparent)]
pub struct Chroot(String);

impl Chroot {
    /// The chroot at `path`. Both `/` and an empty string mean the whole tree.
    ///
    /// # Errors
    /// [`ZkError::BadArguments`] if the path is invalid.
    pub fn new(path: &str) -> Result<Chroot, ZkError> {
        if matches!(path, "" | path::ROOT) {
            return Ok(Chroot::default());
        }
        path::validate(path)?;
        Ok(Chroot(path.into()))
    }

    /// Whether the client sees the whole tree.
    pub fn is_root(&self) -> bool {
        self.0.is_empty()
    }

    /// The prefix; empty for the whole tree.
    pub fn prefix(&self) -> &str {
        &self.0
    }

    /// Converts a path of the client into the server's. A path without a leading `/` stays as it is, so that the server
    /// refuses it: with the prefix it could name a neighbour of the chroot.
    pub fn to_server(&self, path: &mut String) {
        if self.is_root() {
            return;
        }
        if matches!(path.as_str(), "" | path::ROOT) {
            path.clone_from(&self.0);
        } else if path.starts_with('/') {
            path.insert_str(0, &self.0);
        }
    }

    /// Converts a path of the server into the client's. Paths outside the chroot, such as the configuration, stay as
    /// they are.
    pub fn to_client<'a>(&self, path: &'a str) -> &'a str {
        match path.strip_prefix(&self.0) {
            Some("") if !self.is_root() => path::ROOT,
            Some(rest) if rest.starts_with('/') => rest,
            _ => path,
        }
    }

    fn cut(&self, path: &mut String) {
        if !self.is_root() {
            *path = self.to_client(path).into();
        }
    }

    /// Converts a request for the server.
    pub fn request(&self, mut request: Request) -> Request {
        if self.is_root() {
            return request;
        }
        match &mut request {
            // The name consists only of the counter, so the znode belongs below the chroot, not next to it.
            Request::Create { path, flags, .. } | Request::CreateTtl { path, flags, .. }
                if path == path::ROOT && CreateMode::from_flags(*flags).is_some_and(CreateMode::is_sequential) =>
            {
                path.insert_str(0, &self.0);
            }
            Request::GetEphemerals { prefix } => {
                let all = prefix.as_deref().is_none_or(|p| p.trim().is_empty());
                let prefix = prefix.get_or_insert_default();
                if all {
                    prefix.clear();
                }
                self.to_server(prefix);
            }
            _ => each_path(&mut request, &mut |path| self.to_server(path)),
        }
        request
    }

    /// Converts a request back to what the client has sent.
    pub fn asked(&self, mut request: Request) -> Request {
        if !self.is_root() {
            each_path(&mut request, &mut |path| self.cut(path));
        }
        request
    }

    /// Converts the response to `request` (in either form) for the client.
    pub fn response(&self, request: &Request, mut response: Response) -> Response {
        if self.is_root() {
            return response;
        }
        match &mut response {
            Response::Path(path) | Response::PathStat(path, _) => self.cut(path),
            Response::Multi(results) => {
                for result in results {
                    if let OpResult::Create(path) | OpResult::Create2(path, _) = result {
                        self.cut(path);
                    }
                }
            }
            // The prefix isn't a path: /app also finds znodes below /apple.
            Response::Children(paths) if matches!(request, Request::GetEphemerals { .. }) => {
                paths.retain(|path| self.holds(path));
                paths.iter_mut().for_each(|path| self.cut(path));
            }
            _ => {}
        }
        response
    }

    /// Converts a watch event for the client.
    pub fn event(&self, mut event: WatcherEvent) -> WatcherEvent {
        if !self.is_root() {
            event.path = self.to_client(&event.path).into();
        }
        event
    }

    fn holds(&self, path: &str) -> bool {
        path.strip_prefix(&self.0).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }
}

/// Calls `change` for every path of a request of the application. The session makes setWatches itself, with paths of
/// the server.
fn each_path(request: &mut Request, change: &mut impl FnMut(&mut String)) {
    match request {
        Request::Create { path, .. }
        | Request::CreateTtl { path, .. }
        | Request::Delete { path, .. }
        | Request::Exists { path, .. }
        | Request::GetData { path, .. }
        | Request::SetData { path, .. }
        | Request::GetAcl { path }
        | Request::SetAcl { path, .. }
        | Request::GetChildren { path, .. }
        | Request::GetChildren2 { path, .. }
        | Request::Sync { path }
        | Request::Check { path, .. }
        | Request::CheckWatches { path, .. }
        | Request::RemoveWatches { path, .. }
        | Request::GetAllChildrenNumber { path }
        | Request::AddWatch { path, .. } => change(path),
        Request::GetEphemerals { prefix } => {
            if let Some(prefix) = prefix {
                change(prefix);
            }
        }
        Request::Multi { ops } | Request::MultiRead { ops } => ops.iter_mut().for_each(|op| each_path(op, change)),
        Request::Ping
        | Request::Auth { .. }
        | Request::Sasl { .. }
        | Request::SetWatches { .. }
        | Request::SetWatches2(_)
        | Request::Reconfig { .. }
        | Request::WhoAmI
        | Request::CloseSession => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec;
    use alloc::vec::Vec;
    use zebu_protocol::wire::client::{AddWatchMode, EventKind, WatchType};
    use zebu_protocol::wire::op::OpCode;
    use zebu_protocol::wire::record::{Acl, Stat};

    fn chroot() -> Chroot {
        Chroot::new("/app").unwrap()
    }

    #[test]
    fn what_may_be_a_chroot() {
        for (path, want) in [
            ("", Ok("")),
            ("/", Ok("")),
            ("/app", Ok("/app")),
            ("/a/b", Ok("/a/b")),
            ("app", Err(ZkError::BadArguments)),
            ("/app/", Err(ZkError::BadArguments)),
            ("/a//b", Err(ZkError::BadArguments)),
            ("/a/../b", Err(ZkError::BadArguments)),
        ] {
            assert_eq!(Chroot::new(path).as_ref().map(Chroot::prefix).map_err(|e| *e), want, "{path:?}");
        }
    }

    #[test]
    fn the_chroot_is_added_to_paths_and_removed_again() {
        for (client, server, back) in [
            ("/", "/app", "/"),
            ("", "/app", "/"),
            ("/a", "/app/a", "/a"),
            ("/app", "/app/app", "/app"),
            ("/a/", "/app/a/", "/a/"),
            ("relative", "relative", "relative"),
        ] {
            let mut path = String::from(client);
            chroot().to_server(&mut path);
            assert_eq!(path, server, "{client:?}");
            assert_eq!(chroot().to_client(&path), back, "{client:?}");
        }
        for outside in ["/apple", "/zookeeper/config", "/"] {
            assert_eq!(chroot().to_client(outside), outside);
        }
    }

    #[test]
    fn without_a_chroot_nothing_changes() {
        let none = Chroot::default();
        for text in ["", "/", "/a", "x"] {
            let mut path = String::from(text);
            none.to_server(&mut path);
            assert_eq!((path.as_str(), none.to_client(text)), (text, text));
        }
        let request = Request::GetEphemerals { prefix: None };
        assert_eq!(none.request(request.clone()), request);
    }

    /// Every kind of request with a path.
    fn requests(path: &str) -> Vec<Request> {
        let path = String::from(path);
        let (data, acl) = (None, Acl::open());
        let delete = Request::Delete { path: path.clone(), version: 1 };
        let read = Request::GetData { path: path.clone(), watch: false };
        vec![
            Request::Create { op: OpCode::Create2, path: path.clone(), data: data.clone(), acl: acl.clone(), flags: 0 },
            Request::CreateTtl { path: path.clone(), data: data.clone(), acl: acl.clone(), flags: 5, ttl_ms: 9 },
            Request::Exists { path: path.clone(), watch: true },
            Request::SetData { path: path.clone(), data, version: 1 },
            Request::GetAcl { path: path.clone() },
            Request::SetAcl { path: path.clone(), acl, version: 1 },
            Request::GetChildren { path: path.clone(), watch: false },
            Request::GetChildren2 { path: path.clone(), watch: false },
            Request::Sync { path: path.clone() },
            Request::Check { path: path.clone(), version: 1 },
            Request::CheckWatches { path: path.clone(), kind: WatchType::Any },
            Request::RemoveWatches { path: path.clone(), kind: WatchType::Any },
            Request::GetAllChildrenNumber { path: path.clone() },
            Request::AddWatch { path: path.clone(), mode: AddWatchMode::Persistent },
            Request::GetEphemerals { prefix: Some(path) },
            Request::Multi { ops: vec![delete.clone(), delete.clone()] },
            Request::MultiRead { ops: vec![read.clone()] },
            delete,
            read,
        ]
    }

    #[test]
    fn every_request_is_mapped_and_mapped_back() {
        for (client, server) in requests("/a").into_iter().zip(requests("/app/a")) {
            let sent = chroot().request(client.clone());
            assert_eq!(sent, server);
            assert_eq!(chroot().asked(sent), client);
        }
        for request in [Request::WhoAmI, Request::Ping, Request::CloseSession] {
            assert_eq!(chroot().request(request.clone()), request);
        }
    }

    #[test]
    fn a_sequence_at_the_root_stays_inside() {
        let create = |path: &str, flags| Request::Create {
            op: OpCode::Create,
            path: path.into(),
            data: None,
            acl: Acl::open(),
            flags,
        };
        for (mode, want) in [
            (CreateMode::Persistent, "/app"),
            (CreateMode::PersistentSequential, "/app/"),
            (CreateMode::EphemeralSequential, "/app/"),
        ] {
            assert_eq!(chroot().request(create("/", mode.flags())), create(want, mode.flags()), "{mode:?}");
        }
    }

    #[test]
    fn ephemerals_of_the_chroot_only() {
        for (prefix, want) in [(None, "/app"), (Some(""), "/app"), (Some("/"), "/app"), (Some("/a"), "/app/a")] {
            let asked = chroot().request(Request::GetEphemerals { prefix: prefix.map(String::from) });
            assert_eq!(asked, Request::GetEphemerals { prefix: Some(want.into()) }, "{prefix:?}");
            let paths = |list: &[&str]| Response::Children(list.iter().copied().map(String::from).collect());
            let seen = chroot().response(&asked, paths(&["/app", "/app/a", "/apple", "/app/b/c"]));
            assert_eq!(seen, paths(&["/", "/a", "/b/c"]));
        }
    }

    #[test]
    fn responses_and_events_omit_the_chroot() {
        let stat = Stat::default();
        let read = Request::GetChildren { path: "/app".into(), watch: false };
        for (server, client) in [
            (Response::Path("/app/a".into()), Response::Path("/a".into())),
            (Response::Path("/app".into()), Response::Path("/".into())),
            (Response::PathStat("/app/a".into(), stat), Response::PathStat("/a".into(), stat)),
            (Response::Children(vec!["app".into()]), Response::Children(vec!["app".into()])),
            (
                Response::Multi(vec![OpResult::Create("/app/a".into()), OpResult::Create2("/app/b".into(), stat)]),
                Response::Multi(vec![OpResult::Create("/a".into()), OpResult::Create2("/b".into(), stat)]),
            ),
        ] {
            assert_eq!(chroot().response(&read, server), client);
        }
        for (server, client) in [("/app/a", "/a"), ("/app", "/"), ("/zookeeper/config", "/zookeeper/config")] {
            let event = |path: &str| WatcherEvent { kind: EventKind::DataChanged, path: path.into() };
            assert_eq!(chroot().event(event(server)), event(client));
        }
    }
}
