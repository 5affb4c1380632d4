//! The requests that wait for the jobs of one queue.
//!
//! If each of 150 waiting requests listened and polled by itself, one new job would cost 150
//! claims, and an empty queue 600 in every second. So they form a line, and only the first one
//! listens and polls. When it wakes up, it leaves the line to claim, and the next one takes over.
//! If it finds nothing, it goes to the back. If it gets jobs, there may be more, so it wakes the
//! next one.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_kernel::Clock;
use stanchion_store::Listener;
use tokio::sync::Notify;

/// Line of waiting requests. A request keeps no place in it, so it can leave at any time.
#[derive(Debug)]
pub(super) struct WaitingLine {
    /// Held by the first request; the mutex is fair. A hint that arrives between two holders waits
    /// for the second.
    listener: tokio::sync::Mutex<Listener>,
    /// Monotonic time at which the first request wakes up without a hint.
    due: Mutex<Duration>,
    /// Notified when `due` has changed.
    rescheduled: Notify,
    poll: Duration,
    clock: Clock,
}

impl WaitingLine {
    pub(super) fn new(listener: Listener, poll: Duration, clock: Clock) -> Self {
        Self {
            listener: tokio::sync::Mutex::new(listener),
            due: Mutex::new(clock.monotonic().saturating_add(poll)),
            rescheduled: Notify::new(),
            poll,
            clock,
        }
    }

    /// Waits until the caller should claim for the whole line.
    pub(super) async fn wait(&self) {
        let mut listener = self.listener.lock().await;
        loop {
            let pause = self.due().saturating_sub(self.clock.monotonic());
            if pause.is_zero() {
                break;
            }
            tokio::select! {
                _ = listener.wait(pause) => break,
                () = self.rescheduled.notified() => {}
            }
        }
        *self.due() = self.clock.monotonic().saturating_add(self.poll);
    }

    /// Makes the first request wake up after this pause at the latest.
    pub(super) fn wake_within(&self, pause: Duration) {
        let mut due = self.due();
        *due = (*due).min(self.clock.monotonic().saturating_add(pause));
        self.rescheduled.notify_one();
    }

    fn due(&self) -> MutexGuard<'_, Duration> {
        self.due.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
