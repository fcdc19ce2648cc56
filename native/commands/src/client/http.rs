//! Requests to an AdminServer.

use super::Stream;
use axum::body::{Body, Bytes, HttpBody as _, to_bytes};
use axum::http::{Request, Response};
use hyper_util::rt::TokioIo;
use std::future::poll_fn;
use std::pin::Pin;
use zebu_live::admin_error::ErrorResponse;
use zebu_server::support::task;

/// The longest error message, bytes.
const MAX_ERROR: usize = 8192;

/// Sends one request on a new connection, and waits for the head of the response.
pub async fn send(stream: impl Stream + 'static, request: Request<Body>) -> Result<Response<Body>, axum::Error> {
    let handshake = hyper::client::conn::http1::handshake(TokioIo::new(stream));
    let (mut sender, connection) = handshake.await.map_err(axum::Error::new)?;

    // The response reports the errors of the connection.
    task::spawn(connection);
    Ok(sender.send_request(request).await.map_err(axum::Error::new)?.map(Body::new))
}

/// The fields of an error response. If it has none, the error is its status.
pub async fn error_of(response: Response<Body>) -> ErrorResponse {
    let status = response.status().as_u16();
    let body = to_bytes(response.into_body(), MAX_ERROR).await.unwrap_or_default();
    serde_json::from_slice(&body).unwrap_or_else(|_| ErrorResponse::new(format!("HTTP status {status}"), None))
}

/// The next bytes of a body, or `None` at its end. Nothing is lost if the future is dropped.
pub async fn next_bytes(body: &mut Body) -> Result<Option<Bytes>, axum::Error> {
    let frame = poll_fn(|cx| Pin::new(&mut *body).poll_frame(cx)).await.transpose()?;
    // Only trailers have no data, and they come last.
    Ok(frame.and_then(|frame| frame.into_data().ok()))
}
