use stanchion_kernel::{Clock, Entropy, Ids};

use super::*;
use crate::backend::plans;
use crate::backend::sqlite::SqliteLedger;
use crate::command::Action;

/// An engine, a single queue, and the directory of the database.
async fn engine() -> (Arc<Engine>, Arc<Queues>, tempfile::TempDir) {
    let (store, sqlite, directory) = plans::sqlite().await;
    let (clock, entropy) = (Clock::system(), Entropy::system());
    let ids = Ids::new(clock.clone(), entropy.clone());
    let config = StockConfig {
        batch_queues: 1,
        ..StockConfig::default()
    };
    let backend = Arc::new(SqliteLedger::new(store, sqlite, &config));
    let queues = Arc::new(Queues::new(&config));
    let engine = Engine::new(backend, ids, clock, entropy, config);
    (Arc::new(engine), queues, directory)
}

fn offer(queues: &Queues) -> (Offer<Pending>, oneshot::Receiver<Response>) {
    let (response, answered) = oneshot::channel();
    let action = Action::SetLowStock {
        sku: "A".to_owned(),
        threshold: 1,
        if_version: None,
    };
    let command = Command { action, key: None };
    let pending = Pending { command, response };
    let offer = queues.lock(0).offer(pending, 1, Duration::MAX);
    (offer, answered)
}

#[tokio::test]
async fn a_finished_worker_leaves_the_commands_of_the_next_worker_alone() {
    let (engine, queues, _directory) = engine().await;
    let (first, _answered) = offer(&queues);
    assert!(matches!(first, Offer::Start));
    let mut worker = Worker::new(&engine, &queues, 0);
    assert_eq!(worker.next().unwrap().len(), 1);
    assert!(worker.next().is_none());
    let (second, mut answered) = offer(&queues);
    assert!(matches!(second, Offer::Start));
    drop(worker);
    assert_eq!(queues.lock(0).depth(), 1);
    let nothing = answered.try_recv();
    assert!(matches!(nothing, Err(oneshot::error::TryRecvError::Empty)));
}

#[tokio::test]
async fn waiting_callers_get_an_error_if_the_worker_ends_early() {
    let (engine, queues, _directory) = engine().await;
    let (first, _answered) = offer(&queues);
    assert!(matches!(first, Offer::Start));
    let mut worker = Worker::new(&engine, &queues, 0);
    let batch = worker.next();
    let (second, answered) = offer(&queues);
    assert!(matches!(second, Offer::Wait));
    drop((worker, batch));
    assert!(answered.await.is_err());
    assert!(matches!(offer(&queues).0, Offer::Start));
}
