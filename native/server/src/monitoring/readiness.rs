//! Readiness as an HTTP status, for balancers and Kubernetes. The answer names no host or path, so anybody may ask.

use crate::context::ServerContext;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use std::sync::atomic::Ordering::Relaxed;
use zebu_protocol::space::Resource;

/// The route on the AdminServer and on the metrics port.
pub const PATH: &str = "/ready";

/// Its name among the AdminServer's commands.
pub const COMMAND: &str = "ready";

/// Why a client that connects now would get no session.
#[derive(Clone, Copy, Debug, thiserror::Error)]
enum NotReady {
    #[error("this server is stopping")]
    Stopping,
    #[error("this server has no leader")]
    NoLeader,
    #[error("this server has stepped aside for a lack of {0}")]
    SteppedAside(Resource),
    #[error("this server is read-only, since it has no leader")]
    ReadOnly,
    #[error("this server is the leader, and has leaderServes=no")]
    LeaderDoesNotServe,
    #[error("the disk completes no writes")]
    DiskHangs,
    #[error("the protocol's thread doesn't respond")]
    Busy,
}

/// 200 if the server takes new sessions, otherwise 503 with the reason.
pub async fn respond(context: &ServerContext) -> Response {
    let (status, text) = match check(context).await {
        Ok(()) => (StatusCode::OK, "ready\n".into()),
        Err(why) => (StatusCode::SERVICE_UNAVAILABLE, format!("not ready: {why}\n")),
    };
    (status, [(header::CACHE_CONTROL, "no-store")], text).into_response()
}

async fn check(context: &ServerContext) -> Result<(), NotReady> {
    if context.is_stopping.load(Relaxed) {
        return Err(NotReady::Stopping);
    }
    if let Some(resource) = context.space.standing().aside {
        return Err(NotReady::SteppedAside(resource));
    }
    let serving = context.serving().ok_or(NotReady::NoLeader)?;
    if serving.is_read_only() {
        return Err(NotReady::ReadOnly);
    }
    if context.leads(&serving) && !context.cfg.leader_serves {
        return Err(NotReady::LeaderDoesNotServe);
    }
    if context.disk.hangs() {
        return Err(NotReady::DiskHangs);
    }

    context.inspect(|_| ()).await.ok_or(NotReady::Busy)
}
