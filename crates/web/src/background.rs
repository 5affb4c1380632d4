//! Background tasks that restart when they end or panic.

use std::fmt::Display;
use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use stanchion_kernel::Clock;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::Instrument as _;

/// Delay before the first restart of a task. It doubles with each restart, up to [`MAX_DELAY`].
const FIRST_DELAY: Duration = Duration::from_millis(100);
const MAX_DELAY: Duration = Duration::from_secs(30);
/// Running time of a task after which the delay is reset.
const RESET_AFTER: Duration = Duration::from_secs(60);
/// Number of rows from which a batch of cleanup suggests that more are waiting. A busy shop always
/// has a few new ones, which can wait.
const BACKLOG_ROWS: u64 = 100;
/// Length of the pause after such a batch, in multiples of its duration.
const PAUSE_FACTOR: u32 = 2;

/// The background tasks of a process.
#[derive(Clone, Debug)]
pub struct Background {
    clock: Clock,
    stop: CancellationToken,
    tasks: TaskTracker,
}

impl Background {
    /// Creates an empty set of tasks, which `stop` cancels.
    pub fn new(clock: Clock, stop: CancellationToken) -> Self {
        Self {
            clock,
            stop,
            tasks: TaskTracker::new(),
        }
    }

    /// Starts a task with a copy of `state`. When it ends or panics, it restarts after a delay of
    /// 100 ms, which doubles up to 30 s.
    pub fn run<S, T>(&self, name: &'static str, state: S, task: impl Fn(S) -> T + Send + 'static)
    where
        S: Clone + Send + 'static,
        T: Future + Send + 'static,
        T::Output: Send,
    {
        // Boxed, so that the supervisor is compiled once instead of for each task.
        self.supervise(
            name,
            Box::new(move || task(state.clone()).map(drop).boxed()),
        );
    }

    /// Starts a task that runs `batch` at once, and then after each `interval`. A batch returns its
    /// number of rows, and its limit must be at least 100.
    ///
    /// One batch in each interval would fall behind a busy shop for good, and batches without a
    /// pause would keep rows locked that checkout needs. So a backlog gets a third of the time.
    pub fn clean_up<S, T, N, E>(
        &self,
        name: &'static str,
        interval: Duration,
        state: S,
        batch: fn(S) -> T,
    ) where
        S: Clone + Send + 'static,
        T: Future<Output = Result<N, E>> + Send + 'static,
        N: TryInto<u64> + 'static,
        E: Display + 'static,
    {
        let state = (self.clock.clone(), state);
        self.run(name, state, move |(clock, state)| async move {
            loop {
                let began = clock.monotonic();
                let rows = match batch(state.clone()).await {
                    Ok(rows) => rows.try_into().unwrap_or(u64::MAX),
                    Err(error) => {
                        tracing::warn!(%error, "the cleanup task {name} failed, and will try again");
                        0
                    }
                };
                let mut pause = interval;
                if rows >= BACKLOG_ROWS {
                    tracing::debug!(rows, "cleaning up a backlog");
                    pause = pause.min(clock.monotonic().saturating_sub(began) * PAUSE_FACTOR);
                }
                tokio::time::sleep(pause).await;
            }
        });
    }

    fn supervise(&self, name: &'static str, task: Box<dyn Fn() -> BoxFuture<'static, ()> + Send>) {
        let clock = self.clock.clone();
        let stop = self.stop.clone();
        let restarts = metrics::counter!("stanchion_task_restarts_total", "task" => name);
        restarts.increment(0);
        let supervise = async move {
            let mut delay = FIRST_DELAY;
            loop {
                let began = clock.monotonic();
                let ended = stop
                    .run_until_cancelled(AssertUnwindSafe(task()).catch_unwind())
                    .await;
                let Some(ended) = ended else { return };
                if clock.monotonic().saturating_sub(began) >= RESET_AFTER {
                    delay = FIRST_DELAY;
                }
                restarts.increment(1);
                let panicked = ended.is_err();
                let delay_ms = u64::try_from(delay.as_millis()).unwrap_or(u64::MAX);
                tracing::error!(
                    panicked,
                    delay_ms,
                    "a background task ended and will restart"
                );
                if stop
                    .run_until_cancelled(tokio::time::sleep(delay))
                    .await
                    .is_none()
                {
                    return;
                }
                delay = (delay * 2).min(MAX_DELAY);
            }
        };
        self.tasks.spawn(
            supervise.instrument(tracing::info_span!(parent: None, "background", task = name)),
        );
    }

    /// Starts a task that watches the token itself, so that it can finish its work after a stop. It
    /// is not restarted.
    pub fn finish(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(task);
    }

    /// Waits until all tasks have ended. Cancel `stop` first.
    pub async fn ended(&self) {
        self.tasks.close();
        self.tasks.wait().await;
    }
}

#[cfg(test)]
mod tests {
    use stanchion_kernel::Timestamp;
    use tokio::sync::{mpsc, oneshot};
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_backlog_gets_a_third_of_the_time_and_anything_else_waits_for_the_interval() {
        let second = Duration::from_secs(1);
        let (clock, hand) = Clock::manual(Timestamp::default());
        let (sender, mut batches) = mpsc::channel(1);
        let background = Background::new(clock, CancellationToken::new());
        background.clean_up("test", 60 * second, sender, |sender| async move {
            let (finish, result) = oneshot::channel::<Result<u64, String>>();
            sender.send(finish).await.unwrap();
            result.await.unwrap()
        });
        let mut batch = batches.recv().await.unwrap();
        let failure = Err("no database".to_owned());
        for (result, took, pause) in [
            (Ok(100), 5, 10),
            (Ok(500), 50, 60),
            (Ok(99), 5, 60),
            (failure, 5, 60),
        ] {
            hand.advance(took * second);
            batch.send(result).unwrap();
            assert!(timeout((pause - 1) * second, batches.recv()).await.is_err());
            batch = timeout(2 * second, batches.recv()).await.unwrap().unwrap();
        }
    }
}
