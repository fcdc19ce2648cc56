//! Starts tasks without generating much code.
//!
//! For each type of future, tokio's schedulers are compiled again. Boxed futures have one type, and cost one allocation.

use std::pin::Pin;
use tokio::task::JoinHandle;

/// The same as `tokio::spawn`.
pub fn spawn<T: Send + 'static>(future: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    tokio::spawn(boxed(future))
}

/// A future for the `spawn` of a runtime or a `JoinSet`.
pub fn boxed<T>(future: impl Future<Output = T> + Send + 'static) -> Pin<Box<dyn Future<Output = T> + Send>> {
    Box::pin(future)
}
