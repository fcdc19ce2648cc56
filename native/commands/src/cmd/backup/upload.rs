//! `zebu restore --running`: sends a backup to the leader, which restores it on all servers.

use super::denial;
use super::download::{AdminClient, DownloadError};
use crate::client::admin::AdminError;
use crate::client::admin_route::AdminRoute;
use crate::client::http::error_of;
use crate::client::server_status::{Role, StatusError};
use axum::body::{Body, Bytes};
use axum::http::{Method, StatusCode, header};
use futures_core::Stream;
use serde::Deserialize;
use std::fs::File;
use std::io::{self, Read as _};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::sync::{Notify, mpsc};
use tokio::time::timeout;
use zebu_live::admin_error::{ErrorCause, ErrorResponse};
use zebu_server::store::snapshots::SnapshotFile;
use zebu_server::support::files::FileError;
use zebu_server::support::task;

/// How long a server may take to tell its role.
const QUESTION_TIMEOUT: Duration = Duration::from_secs(10);

/// How long the backup is held back if a proxy doesn't pass on the server's consent.
const CONSENT_TIMEOUT: Duration = Duration::from_secs(5);

const PIECE_BYTES: usize = 64 << 10;

/// Why a running ensemble was not restored.
#[derive(Debug, thiserror::Error)]
pub enum UploadError {
    #[error(transparent)]
    Connection(#[from] DownloadError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error("{0}")]
    Status(StatusError),
    #[error("it doesn't tell its leader: {0}")]
    UnknownLeader(AdminError),
    #[error("this server has no leader; try again when `zebu status` shows one, or stop all servers and restore them")]
    NoLeader,
    #[error(
        "this is not the leader; run this command on the host of server {leader_id} ({leader_ip}), for that server's \
         zoo.cfg"
    )]
    NotLeader { leader_id: i64, leader_ip: String },
    #[error("this is Apache's server, which would replace only its own data; stop all servers and restore them")]
    Apache,
    #[error("access denied: {0}")]
    Denied(String),
    #[error(
        "the ensemble has znodes that a restore would delete. To replace them, add --replace; the leader also needs \
         admin.restore.enabled=true in its zoo.cfg"
    )]
    NotEmpty,
    #[error(
        "the ensemble has znodes, and this server may not replace them. Set admin.restore.enabled=true in each zoo.cfg \
         and restart the servers in turn, or stop all servers and restore them without --running"
    )]
    MayNotReplace,
    #[error("the server refuses: {0}")]
    Refused(String),
    #[error("{0}. The restore may have succeeded all the same; look at the server's log and at the data")]
    Unconfirmed(String),
}

/// Fails unless the server is a Zebu server that leads or is standalone.
pub async fn require_leader(route: &AdminRoute) -> Result<(), UploadError> {
    #[derive(Deserialize)]
    struct Leader {
        leader_id: i64,
        leader_ip: String,
    }

    if !(AdminClient { route, patience: QUESTION_TIMEOUT }).has_leader().await? {
        return Err(UploadError::NoLeader);
    }
    let status = route.admin.status(QUESTION_TIMEOUT).await.map_err(UploadError::Status)?;
    if !status.is_zebu() {
        return Err(UploadError::Apache);
    }

    match status.role {
        Role::Leader | Role::Standalone => Ok(()),
        Role::ReadOnly => Err(UploadError::NoLeader),
        Role::Follower | Role::Observer => {
            let answer = route.admin.ask("leader", QUESTION_TIMEOUT).await;
            let Leader { leader_id, leader_ip } = answer.map_err(UploadError::UnknownLeader)?;
            Err(UploadError::NotLeader { leader_id, leader_ip })
        }
    }
}

/// Fails if the server would refuse any backup from this login now.
pub async fn check(route: &AdminRoute, replace: bool) -> Result<(), UploadError> {
    let client = AdminClient { route, patience: QUESTION_TIMEOUT };
    let mut request = client.request(&format!("restore?overwrite={replace}&dryRun=true"), Body::empty()).await?;
    *request.method_mut() = Method::POST;

    let response = client.send(request).await?;
    let status = response.status();
    // An older server knows no dry run. It has passed the same checks if it only finds fault with the empty backup.
    if status.is_success() || status == StatusCode::BAD_REQUEST {
        return Ok(());
    }
    Err(refusal(status, error_of(response).await, route, replace))
}

/// Sends the backup, and waits until the ensemble serves it.
pub async fn send(route: &AdminRoute, backup: SnapshotFile, replace: bool) -> Result<(), UploadError> {
    let file = backup.into_file()?;
    let consent = Arc::new(Notify::new());
    // The server limits its own wait for the ensemble.
    let client = AdminClient { route, patience: Duration::MAX };
    let mut request = client.request(&format!("restore?overwrite={replace}"), body(file, consent.clone())).await?;
    *request.method_mut() = Method::POST;

    // A server that refuses closes the connection. If the backup were on its way then, the reason could get lost.
    request.headers_mut().insert(header::EXPECT, header::HeaderValue::from_static("100-continue"));
    hyper::ext::on_informational(&mut request, move |_| consent.notify_one());

    let response = match client.send(request).await {
        Ok(response) if response.status().is_success() => return Ok(()),
        Ok(response) => response,
        Err(DownloadError::Http(error)) => return Err(UploadError::Unconfirmed(format!("no response ({error})"))),
        Err(error) => return Err(error.into()),
    };
    let status = response.status();
    Err(refusal(status, error_of(response).await, route, replace))
}

fn refusal(status: StatusCode, failure: ErrorResponse, route: &AdminRoute, replace: bool) -> UploadError {
    if matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) {
        return UploadError::Denied(denial::explain(&failure, &route.who));
    }

    match failure.cause {
        Some(ErrorCause::NotEmpty) if replace => UploadError::MayNotReplace,
        Some(ErrorCause::NotEmpty) => UploadError::NotEmpty,
        Some(ErrorCause::Unconfirmed) => UploadError::Unconfirmed("the server could not confirm the restore".into()),
        _ => UploadError::Refused(failure.error),
    }
}

/// The content of `file`, once the server has given its `consent`.
fn body(mut file: File, consent: Arc<Notify>) -> Body {
    let (pieces, queue) = mpsc::channel(1);
    task::spawn(async move {
        // The backup is sent in either case.
        let _ = timeout(CONSENT_TIMEOUT, consent.notified()).await;
        while let Some(piece) = next_piece(&mut file).transpose() {
            if pieces.send(piece).await.is_err() {
                // The request has ended, and reports why.
                return;
            }
        }
    });
    Body::from_stream(Pieces(queue))
}

fn next_piece(file: &mut File) -> io::Result<Option<Bytes>> {
    let mut piece = vec![0; PIECE_BYTES];
    let count = file.read(&mut piece)?;
    piece.truncate(count);
    Ok(if count == 0 { None } else { Some(piece.into()) })
}

struct Pieces(mpsc::Receiver<io::Result<Bytes>>);

impl Stream for Pieces {
    type Item = io::Result<Bytes>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.0.poll_recv(context)
    }
}
