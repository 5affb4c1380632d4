use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use stanchion_kernel::Clock;
use tokio::sync::oneshot;

/// Time that the last check of [`eventually`] may take beyond the deadline.
const LAST_CHECK: Duration = Duration::from_secs(60);

/// Waits for a future that would never end if the code under test were wrong, such as the next
/// connection of a listener.
///
/// The deadline is real time, also with tokio's paused clock, where `tokio::time::timeout` would
/// expire as soon as the test waits for I/O.
///
/// # Panics
/// If the deadline has passed. The message contains the name.
pub async fn within<T>(name: &str, deadline: Duration, future: impl Future<Output = T>) -> T {
    let (expire, expired) = oneshot::channel();
    let (_waiting, returned) = mpsc::channel::<()>();
    std::thread::spawn(move || {
        if returned.recv_timeout(deadline) == Err(RecvTimeoutError::Timeout) {
            let _returned_meanwhile = expire.send(());
        }
    });
    tokio::select! {
        biased;
        output = future => output,
        _ = expired => panic!("timeout after {deadline:?}: {name}"),
    }
}

/// Keeps a fault going for a fixed time. Tests wait for a condition everywhere else.
///
/// The name and the duration are printed, so that the output explains a slow test run.
pub async fn hold(name: &str, how_long: Duration) {
    eprintln!("hold: {name}, {how_long:?}");
    tokio::time::sleep(how_long).await;
}

/// Checks `condition` every few milliseconds until it is true.
///
/// The deadline is real time, also with tokio's paused clock.
///
/// # Panics
/// If the deadline has passed, also if a check hangs. The message contains the name.
pub async fn eventually<F, Fut>(name: &str, deadline: Duration, mut condition: F)
where
    F: FnMut() -> Fut,
    Fut: Future<Output = bool>,
{
    let clock = Clock::system();
    let start = clock.monotonic();
    let mut pause = Duration::from_millis(1);
    let checks = async {
        while !condition().await {
            let waited = clock.monotonic().saturating_sub(start);
            assert!(waited < deadline, "timeout after {waited:?}: {name}");
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(Duration::from_millis(20));
        }
    };
    within(name, deadline + LAST_CHECK, checks).await;
}

/// Like [`eventually`], for a check that costs a lot of CPU time, such as a request to a server.
///
/// The pauses grow with the time waited, up to a quarter of a second. So the condition must stay
/// true once it is.
///
/// # Panics
/// Like [`eventually`].
pub async fn patiently<F, Fut>(name: &str, deadline: Duration, mut condition: F)
where
    F: FnMut() -> Fut,
    Fut: Future<Output = bool>,
{
    let clock = Clock::system();
    let start = clock.monotonic();
    let checks = async {
        while !condition().await {
            let waited = clock.monotonic().saturating_sub(start);
            assert!(waited < deadline, "timeout after {waited:?}: {name}");
            let pause = (waited / 4).clamp(Duration::from_millis(10), Duration::from_millis(250));
            tokio::time::sleep(pause).await;
        }
    };
    within(name, deadline + LAST_CHECK, checks).await;
}
