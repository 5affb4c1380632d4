use stanchion_kernel::{Clock, Entropy, Ids};

use super::*;
use crate::backend::plans;
use crate::backend::sqlite::SqliteLedger;
use crate::command::Action;

/// An engine, its queue, and the directory of the database.
async fn engine() -> (Arc<Engine>, Arc<Queue>, tempfile::TempDir) {
    let (store, sqlite, directory) = plans::sqlite().await;
    let clock = Clock::system();
    let entropy = Entropy::system();
    let ids = Ids::new(clock.clone(), entropy.clone());
    let config = StockConfig::default();
    let backend = Arc::new(SqliteLedger::new(store, sqlite, &config));
    let queue = Arc::new(Queue::new(&config));
    let engine = Engine::new(backend, ids, clock, entropy, config);
    (Arc::new(engine), queue, directory)
}

fn offer(queue: &Queue) -> (Offer<Pending>, oneshot::Receiver<Response>) {
    let (response, answered) = oneshot::channel();
    let command = Command::new(Action::Adjust(crate::Adjust::new("A", 1)), None);
    let pending = Pending { command, response };
    let offer = queue.lock().offer(pending, 1, Duration::MAX);
    (offer, answered)
}

#[tokio::test]
async fn a_finished_worker_leaves_the_commands_of_the_next_worker_alone() {
    let (engine, queue, _directory) = engine().await;
    let (first, _answered) = offer(&queue);
    assert!(matches!(first, Offer::Start));
    let mut worker = Worker::new(&engine, &queue);
    assert_eq!(worker.next().unwrap().len(), 1);
    assert!(worker.next().is_none());
    let (second, mut answered) = offer(&queue);
    assert!(matches!(second, Offer::Start));
    drop(worker);
    assert_eq!(queue.lock().depth(), 1);
    let nothing = answered.try_recv();
    assert!(matches!(nothing, Err(oneshot::error::TryRecvError::Empty)));
}

#[tokio::test]
async fn waiting_callers_get_an_error_if_the_worker_ends_early() {
    let (engine, queue, _directory) = engine().await;
    let (first, _answered) = offer(&queue);
    assert!(matches!(first, Offer::Start));
    let mut worker = Worker::new(&engine, &queue);
    let batch = worker.next();
    let (second, answered) = offer(&queue);
    assert!(matches!(second, Offer::Wait));
    drop((worker, batch));
    assert!(answered.await.is_err());
    assert!(matches!(offer(&queue).0, Offer::Start));
}

#[test]
fn a_pause_follows_the_wait_for_locks_within_its_bounds() {
    let ms = Duration::from_millis;
    for (last_pause, lock_wait, deadline, expected) in [
        (0, Some(3), 2_000, 0),
        (0, Some(15), 2_000, 11),
        (11, Some(4), 2_000, 11),
        (11, Some(0), 2_000, 7),
        (11, None, 2_000, 0),
        (11, Some(90), 2_000, 20),
        (11, Some(90), 10, 1),
    ] {
        let pause = next_pause(ms(last_pause), lock_wait.map(ms), true, ms(deadline));
        assert_eq!(pause, ms(expected), "after {last_pause} and {lock_wait:?}");
    }
}

#[test]
fn an_empty_queue_pauses_only_after_a_large_batch() {
    let ms = Duration::from_millis;
    for (callers, waiting, expected) in [(1, 0, 0), (BUSY - 1, 0, 0), (BUSY, 0, 11), (1, 1, 11)] {
        let expects_carts = expects_carts(callers, waiting);
        let pause = next_pause(ms(0), Some(ms(15)), expects_carts, ms(2_000));
        assert_eq!(pause, ms(expected), "{callers} callers, {waiting} waiting");
    }
}
