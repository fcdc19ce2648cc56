//! Requests to an AdminServer.

use super::Stream;
use axum::body::{Body, Bytes, HttpBody as _};
use axum::http::{Request, Response};
use hyper_util::rt::TokioIo;
use std::future::poll_fn;
use std::pin::Pin;

/// Sends one request on a new connection, and waits for the head of the response.
pub async fn send(stream: impl Stream + 'static, request: Request<Body>) -> Result<Response<Body>, axum::Error> {
    let handshake = hyper::client::conn::http1::handshake(TokioIo::new(stream));
    let (mut sender, connection) = handshake.await.map_err(axum::Error::new)?;

    // The response reports the errors of the connection.
    tokio::spawn(connection);
    Ok(sender.send_request(request).await.map_err(axum::Error::new)?.map(Body::new))
}

/// The next bytes of a body, or `None` at its end. Nothing is lost if the future is dropped.
pub async fn next_bytes(body: &mut Body) -> Result<Option<Bytes>, axum::Error> {
    let frame = poll_fn(|cx| Pin::new(&mut *body).poll_frame(cx)).await.transpose()?;
    // Only trailers have no data, and they come last.
    Ok(frame.and_then(|frame| frame.into_data().ok()))
}
