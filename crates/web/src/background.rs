//! Background tasks that restart when they end or panic.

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

    /// Starts a task with a copy of `state`. When it ends or panics, it restarts after a delay of 100 ms, which doubles up
    /// to 30 s.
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
        self.tasks
            .spawn(supervise.instrument(tracing::info_span!("background", task = name)));
    }

    /// Starts a task that watches the token itself, so that it can finish its work after a stop. It is not restarted.
    pub fn finish(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(task);
    }

    /// Waits until all tasks have ended. Cancel `stop` first.
    pub async fn ended(&self) {
        self.tasks.close();
        self.tasks.wait().await;
    }
}
