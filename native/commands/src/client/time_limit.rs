//! How long to wait for a server before it counts as silent.

use std::pin::pin;
use std::time::Duration;
use tokio::time::error::Elapsed;

/// A pause of this process uses up only one of so many parts of a limit.
const PARTS: u32 = 8;

/// Like tokio's `timeout`, but the server isn't blamed for a time in which this process was suspended. After Ctrl-Z and
/// `fg`, all timers expire before the answers that have arrived meanwhile are read.
pub(crate) async fn timeout<F: Future>(limit: Duration, answer: F) -> Result<F::Output, Elapsed> {
    let mut answer = pin!(answer);
    for _ in 1..PARTS {
        if let Ok(answer) = tokio::time::timeout(limit / PARTS, &mut answer).await {
            return Ok(answer);
        }
    }
    tokio::time::timeout(limit / PARTS, answer).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Instant;
    use tokio::sync::oneshot;

    const LIMIT: Duration = Duration::from_millis(200);

    #[tokio::test]
    async fn an_answer_that_is_read_after_a_pause_of_this_process_is_in_time() {
        let (sender, answer) = oneshot::channel();
        let paused = async {
            std::thread::sleep(2 * LIMIT);
            tokio::time::sleep(Duration::from_millis(5)).await;
            sender.send("imok")
        };
        assert_eq!(tokio::join!(timeout(LIMIT, answer), paused).0, Ok(Ok("imok")));
    }

    #[tokio::test]
    async fn a_silent_server_gets_the_whole_limit() {
        let began = Instant::now();
        assert!(timeout(LIMIT, std::future::pending::<()>()).await.is_err());
        assert!(began.elapsed() >= LIMIT);
    }
}
