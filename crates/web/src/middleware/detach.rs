//! Work that continues after its client has disconnected.

use std::time::Duration;

use futures_util::future::{BoxFuture, poll_fn};
use stanchion_kernel::Clock;
use tracing::Instrument as _;

/// Runs `work`, and moves it to a task of its own if the caller is dropped before `deadline`.
///
/// Dropping a handler does not stop its query. The handler therefore continues, and keeps its slot
/// until the database is done.
pub(super) async fn run_to_end<T: Send + 'static>(
    work: BoxFuture<'static, T>,
    clock: &Clock,
    deadline: Duration,
) -> T {
    let mut unfinished = Unfinished {
        work: Some(work),
        clock,
        deadline,
    };
    poll_fn(|context| {
        // Taken, so that work which has ended or panicked is not continued.
        let mut work = unfinished.work.take().expect("not polled after its end");
        let polled = work.as_mut().poll(context);
        if polled.is_pending() {
            unfinished.work = Some(work);
        }
        polled
    })
    .await
}

struct Unfinished<'a, T: Send + 'static> {
    work: Option<BoxFuture<'static, T>>,
    clock: &'a Clock,
    deadline: Duration,
}

impl<T: Send + 'static> Drop for Unfinished<'_, T> {
    fn drop(&mut self) {
        if let Some(work) = self.work.take()
            && let Some(left) = self.deadline.checked_sub(self.clock.monotonic())
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            runtime.spawn(async move { tokio::time::timeout(left, work).await }.in_current_span());
        }
    }
}
