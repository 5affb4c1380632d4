use std::fmt;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use tokio::sync::{Semaphore, mpsc, oneshot};

/// Time after which the next batch starts although one is running, for example because it waits for
/// the lock of another client.
const SLOW_BATCH_TIMEOUT: Duration = Duration::from_millis(100);
/// Maximum number of running batches.
const MAX_RUNNING: usize = 8;

/// Combines concurrent calls into batches.
///
/// Calls that arrive while a batch runs form the next batch; there is no timer, and a single caller
/// does not wait. A call never joins a batch that has already started.
pub struct Batcher<I, O> {
    max_batch_size: usize,
    run: Run<I, O>,
    calls: OnceLock<mpsc::Sender<Call<I, O>>>,
}

type Run<I, O> = Arc<dyn Fn(Vec<I>) -> BoxFuture<'static, Vec<O>> + Send + Sync>;

struct Call<I, O> {
    items: Vec<I>,
    response: oneshot::Sender<Vec<O>>,
}

impl<I: Send + 'static, O: Send + 'static> Batcher<I, O> {
    /// Creates a batcher. `run` returns one result for each item, in the same order. A batch
    /// accepts no more calls once it has `max_batch_size` items. The items of one call are never
    /// split, so a batch can be larger than that.
    pub fn new<F>(max_batch_size: usize, run: impl Fn(Vec<I>) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Vec<O>> + Send + 'static,
    {
        Self {
            max_batch_size: max_batch_size.max(1),
            run: Arc::new(move |items| run(items).boxed()),
            calls: OnceLock::new(),
        }
    }

    /// Runs items in one batch, with those of other callers. Returns `None` if the batch did not
    /// return a result for each item.
    ///
    /// If the future is dropped, the items may run nevertheless.
    pub async fn call(&self, items: Vec<I>) -> Option<Vec<O>> {
        let count = items.len();
        let (response, answered) = oneshot::channel();
        let calls = self
            .calls
            .get_or_init(|| start(self.max_batch_size, Arc::clone(&self.run)));
        calls.send(Call { items, response }).await.ok()?;
        answered.await.ok().filter(|results| results.len() == count)
    }
}

impl<I, O> fmt::Debug for Batcher<I, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Batcher")
            .field("most", &self.max_batch_size)
            .finish_non_exhaustive()
    }
}

/// Starts the task that runs the batches. It ends with the last sender.
fn start<I: Send + 'static, O: Send + 'static>(
    max_batch_size: usize,
    run: Run<I, O>,
) -> mpsc::Sender<Call<I, O>> {
    let (sender, mut calls) = mpsc::channel::<Call<I, O>>(max_batch_size);
    let running = Arc::new(Semaphore::new(MAX_RUNNING));
    tokio::spawn(async move {
        while let Some(Call {
            mut items,
            response,
        }) = calls.recv().await
        {
            let permit = Arc::clone(&running).acquire_owned().await;
            // Callers that are ready to run can join this batch.
            tokio::task::yield_now().await;
            let mut responses = vec![(items.len(), response)];
            while items.len() < max_batch_size
                && let Ok(call) = calls.try_recv()
            {
                responses.push((call.items.len(), call.response));
                items.extend(call.items);
            }
            let results = run(items);
            let batch = async move {
                let mut results = results.await.into_iter();
                for (count, response) in responses {
                    let _caller_is_gone = response.send(results.by_ref().take(count).collect());
                }
                drop(permit);
            };
            // After a panic, the callers of the batch get no results.
            let mut batch = AssertUnwindSafe(batch).catch_unwind().boxed();
            if tokio::time::timeout(SLOW_BATCH_TIMEOUT, &mut batch)
                .await
                .is_err()
            {
                tokio::spawn(batch);
            }
        }
    });
    sender
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use futures_util::future::join_all;
    use stanchion_testkit::{eventually, hold};
    use tokio::sync::Semaphore;

    use super::*;

    type Sizes = Arc<Mutex<Vec<usize>>>;

    /// Doubles numbers, and records the sizes of the batches. Each batch needs a permit.
    fn doubling(max_batch_size: usize) -> (Batcher<u32, u32>, Arc<Semaphore>, Sizes) {
        let permits = Arc::new(Semaphore::new(0));
        let sizes = Arc::<Mutex<Vec<usize>>>::default();
        let wait = Arc::clone(&permits);
        let record = Arc::clone(&sizes);
        let batcher = Batcher::new(max_batch_size, move |items: Vec<u32>| {
            record.lock().unwrap().push(items.len());
            let wait = Arc::clone(&wait);
            async move {
                wait.acquire().await.unwrap().forget();
                assert!(!items.contains(&0), "an invalid item");
                items.into_iter().map(|item| item * 2).collect()
            }
        });
        (batcher, permits, sizes)
    }

    #[tokio::test]
    async fn calls_during_a_batch_form_the_next_one() {
        let (batcher, permits, sizes) = doubling(10);
        let first = batcher.call(vec![1]);
        let others = async {
            while sizes.lock().unwrap().is_empty() {
                tokio::task::yield_now().await;
            }
            let others = join_all((2..20).map(|item| batcher.call(vec![item, item])));
            let release = async { permits.add_permits(100) };
            tokio::join!(others, release).0
        };
        let (first, others) = tokio::join!(first, others);
        assert_eq!(first, Some(vec![2]));
        for (item, doubled) in (2..20).zip(others) {
            assert_eq!(doubled, Some(vec![item * 2, item * 2]));
        }
        assert_eq!(*sizes.lock().unwrap(), [1, 10, 10, 10, 6]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_batch_does_not_stop_the_next_ones() {
        let (batcher, permits, sizes) = doubling(1);
        let calls = join_all((1..=20).map(|item| batcher.call(vec![item])));
        let release = async {
            let are_running = || async { sizes.lock().unwrap().len() == MAX_RUNNING };
            eventually("the batches run", Duration::from_secs(20), are_running).await;
            hold("the next batch has to wait", 10 * SLOW_BATCH_TIMEOUT).await;
            assert_eq!(sizes.lock().unwrap().len(), MAX_RUNNING);
            permits.add_permits(100);
        };
        let (results, ()) = tokio::join!(calls, release);
        assert!(results.iter().all(Option::is_some));
    }

    #[tokio::test]
    async fn a_panic_ends_only_its_batch() {
        let (batcher, permits, _) = doubling(10);
        permits.add_permits(100);
        assert_eq!(batcher.call(vec![0]).await, None);
        assert_eq!(batcher.call(vec![3]).await, Some(vec![6]));
    }
}
