use std::collections::BTreeMap;
use std::convert::Infallible;
use std::future::poll_fn;
use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker};
use std::time::Duration;

use stanchion_kernel::{Clock, ManualClock, Timestamp};

use crate::lock;

/// Time that advances to the next timer as soon as all tasks wait. Hours take seconds, and results
/// do not depend on the machine.
///
/// Tokio's paused time rounds each wait up to a millisecond, which is longer than a message takes
/// here.
pub(super) struct VirtualTime {
    clock: Clock,
    control: ManualClock,
    timers: Mutex<Timers>,
}

#[derive(Default)]
struct Timers {
    /// Tasks by the end of their sleep and a number that keeps equal times apart.
    wakers: BTreeMap<(Duration, u64), Waker>,
    count: u64,
}

impl VirtualTime {
    pub(super) fn new() -> Arc<Self> {
        let (clock, control) = Clock::manual(Timestamp::from_micros(0));
        Arc::new(Self {
            clock,
            control,
            timers: Mutex::default(),
        })
    }

    pub(super) fn clock(&self) -> Clock {
        self.clock.clone()
    }

    pub(super) fn now(&self) -> Duration {
        self.clock.monotonic()
    }

    /// Waits for a number of whole microseconds.
    pub(super) async fn sleep(&self, duration: Duration) {
        let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        let end = self.now().saturating_add(Duration::from_micros(micros));
        poll_fn(|context| {
            if self.now() >= end {
                return Poll::Ready(());
            }
            let mut timers = lock(&self.timers);
            timers.count += 1;
            let timer = (end, timers.count);
            timers.wakers.insert(timer, context.waker().clone());
            Poll::Pending
        })
        .await;
    }

    /// Runs a simulation on this thread.
    pub(super) fn run<F>(self: &Arc<Self>, simulation: F) -> F::Output
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .event_interval(u32::MAX)
            .build()
            .expect("a runtime without I/O needs no resources");
        let time = Arc::clone(self);
        runtime.block_on(async {
            tokio::spawn(async move { time.advance().await });
            let result = tokio::spawn(simulation).await;
            result.expect("the simulation does not panic")
        })
    }

    async fn advance(&self) -> Infallible {
        loop {
            // With this event interval, a task that yields continues when all other tasks wait.
            tokio::task::yield_now().await;
            let next = lock(&self.timers).wakers.pop_first();
            if let Some(((end, _), waker)) = next {
                self.control.advance(end.saturating_sub(self.now()));
                waker.wake();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_advances_when_all_tasks_wait() {
        let time = VirtualTime::new();
        let inner = Arc::clone(&time);
        let ends = time.run(async move {
            let sleeps = [3_u64, 1, 2].map(|hours| {
                let time = Arc::clone(&inner);
                tokio::spawn(async move {
                    time.sleep(Duration::from_hours(hours)).await;
                    time.now()
                })
            });
            let mut ends = Vec::new();
            for sleep in sleeps {
                ends.push(sleep.await.unwrap());
            }
            ends
        });
        assert_eq!(ends, [3, 1, 2].map(Duration::from_hours));
    }
}
