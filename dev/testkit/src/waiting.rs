use std::time::Duration;

use stanchion_kernel::Clock;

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
/// If the deadline has passed. The message contains the name.
pub async fn eventually<F, Fut>(name: &str, deadline: Duration, mut condition: F)
where
    F: FnMut() -> Fut,
    Fut: Future<Output = bool>,
{
    let clock = Clock::system();
    let start = clock.monotonic();
    let mut pause = Duration::from_millis(1);
    loop {
        if condition().await {
            return;
        }
        let waited = clock.monotonic().saturating_sub(start);
        assert!(waited < deadline, "timeout after {waited:?}: {name}");
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(Duration::from_millis(20));
    }
}
