//! Reads items in one thread while another thread uses them. Reading and decoding a log takes almost as long as applying it.

use std::io;
use std::sync::mpsc::sync_channel;
use std::thread;
use tracing::warn;

/// A batch is handed over when it reaches this size in bytes. At most three batches exist at a time.
const BATCH_BYTES: usize = 256 << 10;

/// Calls `next` in a new thread until it returns `None` or an error, and passes the items to `consume` in order. The last
/// items before an error may be dropped. `size` is the size of an item in bytes.
///
/// # Errors
/// The error of `next`.
pub fn run<T: Send, E: Send>(
    next: impl FnMut() -> Result<Option<T>, E> + Send,
    size: fn(&T) -> usize,
    consume: impl FnMut(T),
) -> Result<(), E> {
    run_with(thread::Builder::new().name("zebu-recovery".into()), next, size, consume)
}

fn run_with<T: Send, E: Send>(
    reader: thread::Builder,
    mut next: impl FnMut() -> Result<Option<T>, E> + Send,
    size: fn(&T) -> usize,
    mut consume: impl FnMut(T),
) -> Result<(), E> {
    // A lack of threads must not look like a fault of the disk.
    try_run(reader, &mut next, size, &mut consume).unwrap_or_else(|error| {
        warn!("can't start a thread to read the data: {error}; reading will take longer");
        std::iter::from_fn(|| next().transpose()).try_for_each(|item| item.map(&mut consume))
    })
}

/// The outer error means that the thread can't be started. Nothing has been read then.
fn try_run<T: Send, E: Send>(
    reader: thread::Builder,
    mut next: impl FnMut() -> Result<Option<T>, E> + Send,
    size: fn(&T) -> usize,
    consume: impl FnMut(T),
) -> io::Result<Result<(), E>> {
    thread::scope(|scope| {
        let (sender, batches) = sync_channel(1);
        let reader = reader.spawn_scoped(scope, move || {
            loop {
                let (mut batch, mut bytes) = (Vec::new(), 0);
                while bytes < BATCH_BYTES
                    && let Some(item) = next()?
                {
                    bytes += size_of::<T>() + size(&item);
                    batch.push(item);
                }
                // Sending only fails if `consume` has panicked.
                if sender.send(batch).is_err() || bytes < BATCH_BYTES {
                    return Ok(());
                }
            }
        })?;
        batches.into_iter().flatten().for_each(consume);
        Ok(reader.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

    /// A size of which four items fill a batch.
    fn quarter(_: &usize) -> usize {
        BATCH_BYTES / 4
    }

    #[test]
    fn all_items_arrive_in_order_and_few_are_read_ahead() {
        for count in [0, 1, 4, 5, 1000] {
            let (read, mut seen) = (AtomicUsize::new(0), Vec::new());
            let next = || Ok::<_, ()>(Some(read.fetch_add(1, SeqCst)).filter(|n| *n < count));
            let result = run(next, quarter, |n| {
                assert!(read.load(SeqCst) <= n + 3 * 4);
                seen.push(n);
            });
            assert_eq!((result, seen), (Ok(()), (0..count).collect()));
            assert_eq!(read.into_inner(), count + 1, "nothing is read after the end");
        }
    }

    #[test]
    fn an_error_ends_the_reading() {
        let (mut items, mut seen) = ((0..20).map(|n| if n == 9 { Err("damaged") } else { Ok(n) }), Vec::new());
        let result = run(|| items.next().transpose(), quarter, |n| seen.push(n));
        assert_eq!((result, seen, items.next()), (Err("damaged"), (0..8).collect(), Some(Ok(10))));
    }

    #[test]
    fn without_a_second_thread_the_caller_reads() {
        let (impossible, caller) = (thread::Builder::new().stack_size(usize::MAX / 4), thread::current().id());
        let (mut items, mut seen) = ([Ok(1), Ok(2), Err("damaged"), Ok(3)].into_iter(), Vec::new());
        let next = || {
            assert_eq!(thread::current().id(), caller);
            items.next().transpose()
        };
        assert_eq!(run_with(impossible, next, quarter, |n| seen.push(n)), Err("damaged"));
        assert_eq!(seen, [1, 2]);
    }
}
