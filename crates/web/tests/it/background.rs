use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use stanchion_testkit::{Clock, eventually};
use stanchion_web::Background;
use tokio_util::sync::CancellationToken;

#[tokio::test]
async fn a_task_restarts_after_a_panic_or_its_end() {
    let stop = CancellationToken::new();
    let background = Background::new(Clock::system(), stop.clone());
    let starts = Arc::new(AtomicUsize::new(0));
    background.run("fragile", Arc::clone(&starts), |starts| {
        let start = starts.fetch_add(1, Ordering::SeqCst);
        async move {
            match start {
                0 => panic!("the first start panics"),
                1 => {}
                _ => std::future::pending().await,
            }
        }
    });
    eventually("the third start", Duration::from_secs(20), || async {
        starts.load(Ordering::SeqCst) == 3
    })
    .await;
    stop.cancel();
    background.ended().await;
    assert_eq!(
        starts.load(Ordering::SeqCst),
        3,
        "no task starts after the stop"
    );
}
