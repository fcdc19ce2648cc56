//! The HTTP port for Prometheus.

use crate::config_file::Prometheus;
use crate::context::ServerContext;
use crate::metrics::prometheus::{CONTENT_TYPE, page};
use crate::net::http;
use crate::net::listen::{ListenError, listen_soon};
use axum::Router;
use axum::http::header;
use axum::routing::get;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;

/// How long a connection may be idle between two requests. Prometheus usually reads once a minute.
const IDLE_TIMEOUT: Duration = Duration::from_secs(300);

/// Opens the port.
///
/// # Errors
/// The port can't be opened. The server does not start then, since missing metrics would only be noticed when needed.
pub async fn listen(cfg: &Prometheus) -> Result<TcpListener, ListenError> {
    let key = "metricsProvider.httpPort or metricsProvider.httpHost";
    listen_soon(cfg.host.as_deref(), cfg.port, None, "metrics port", key).await
}

/// Serves `/metrics` forever.
pub async fn serve(listener: TcpListener, context: Arc<ServerContext>) {
    let metrics = move || {
        let context = context.clone();
        async move { ([(header::CONTENT_TYPE, CONTENT_TYPE)], page(&context.report().await)) }
    };
    http::serve(listener, Router::new().route("/metrics", get(metrics)), IDLE_TIMEOUT, "metrics port").await;
}
