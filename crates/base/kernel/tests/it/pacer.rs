use std::time::Duration;

use stanchion_kernel::{Clock, ManualClock, Pacer, Timestamp};
use tokio::time::Instant;

fn millis(count: u64) -> Duration {
    Duration::from_millis(count)
}

fn on_cores(cores: usize) -> (Pacer, ManualClock) {
    let (clock, hand) = Clock::manual(Timestamp::default());
    (Pacer::for_cores(clock, cores), hand)
}

/// Returns the time for which a further step waits, by Tokio's paused clock.
#[expect(clippy::disallowed_methods, reason = "only this clock is paused")]
async fn wait_ms(pacer: &Pacer) -> u128 {
    let asked_at = Instant::now();
    pacer.turn().await;
    asked_at.elapsed().as_millis()
}

/// Runs a step of 100 ms, and returns the pause after it.
async fn pause_ms(pacer: &Pacer, hand: &ManualClock) -> u128 {
    pacer.step(async { hand.advance(millis(100)) }).await;
    wait_ms(pacer).await
}

#[tokio::test(start_paused = true)]
async fn steps_take_turns_on_half_of_the_cores_only_while_the_shop_sells() {
    let (pacer, hand) = on_cores(4);
    let _before_any_sale = (pacer.turn().await, pacer.turn().await);
    assert_eq!(wait_ms(&pacer).await, 0);

    pacer.record_sale(millis(5));
    let _first = pacer.turn().await;
    assert_eq!(wait_ms(&pacer).await, 0);
    let _second = pacer.turn().await;
    assert_eq!(wait_ms(&pacer).await, 5_000, "no step starves");

    hand.advance(millis(10_000));
    assert_eq!(wait_ms(&pacer).await, 0);
}

#[tokio::test(start_paused = true)]
async fn slow_sales_add_a_bounded_pause_until_they_recover() {
    let (pacer, hand) = on_cores(2);
    pacer.record_sale(millis(5));
    pacer.record_sale(millis(15));
    assert_eq!(pause_ms(&pacer, &hand).await, 0);
    for _ in 0..100 {
        pacer.record_sale(millis(400));
    }
    assert_eq!(pause_ms(&pacer, &hand).await, 50);
    for _ in 0..10 {
        hand.advance(millis(1_000));
        pacer.record_sale(millis(5));
    }
    assert_eq!(pause_ms(&pacer, &hand).await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_distant_database_causes_no_pause() {
    let (pacer, hand) = on_cores(2);
    for latency in [80, 120, 90, 150] {
        pacer.record_sale(millis(latency));
    }
    assert_eq!(pause_ms(&pacer, &hand).await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_request_is_served_while_a_step_computes() {
    let (pacer, _hand) = on_cores(2);
    pacer.record_sale(millis(5));
    let step = tokio::spawn(pacer.turn().await.run(async {
        let (served, response) = std::sync::mpsc::channel();
        tokio::spawn(async move { served.send(()) });
        response.recv_timeout(Duration::from_secs(60))
    }));
    assert_eq!(step.await.expect("no panic"), Ok(()));
}
