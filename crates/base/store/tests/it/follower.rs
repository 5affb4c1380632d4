use std::time::Duration;

use stanchion_store::feed::{Consumer, Follower, NotCaughtUp, Page, Start, Tail};
use stanchion_store::{Store, StoreError};
use stanchion_testkit::{on_both_databases, within};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;

use crate::databases::Subject;
use crate::feed::{change, commit};

const DEADLINE: Duration = Duration::from_secs(60);
const DEFAULT_PAUSE: Duration = Duration::from_millis(100);

on_both_databases! {
    a_read_of_several_pages_is_dated_by_its_start
    a_failed_page_is_applied_again_and_fails_the_waiting_caller
    a_caller_outlasts_a_fatal_error
    frequent_commits_cause_at_most_ten_reads_a_second
    an_eager_follower_reads_more_often
    the_pause_is_no_longer_than_the_poll_interval
}

/// A page as the consumer got it. The consumer waits for `result`.
struct Applied {
    keys: Vec<String>,
    fresh_as_of: Option<Duration>,
    result: oneshot::Sender<Result<(), StoreError>>,
}

/// A consumer that leaves each decision to the test.
struct Scripted(mpsc::UnboundedSender<Applied>);

impl Consumer for Scripted {
    type Error = StoreError;

    async fn apply(&mut self, page: &Page) -> Result<(), StoreError> {
        let (result, decided) = oneshot::channel();
        let keys = page.entries.iter().map(|entry| entry.change.key.clone());
        let _test_has_ended = self.0.send(Applied {
            keys: keys.collect(),
            fresh_as_of: page.fresh_as_of,
            result,
        });
        decided.await.unwrap_or_else(|_| Err(fatal()))
    }

    fn is_fatal(&self, error: &StoreError) -> bool {
        !error.is_transient()
    }
}

fn fatal() -> StoreError {
    StoreError::Corrupt("the index".to_owned())
}

struct Following {
    pages: mpsc::UnboundedReceiver<Applied>,
    task: JoinHandle<StoreError>,
}

impl Following {
    fn start(follower: &Follower, tail: Tail) -> Self {
        let follower = follower.clone();
        let (sender, pages) = mpsc::unbounded_channel();
        let task = tokio::spawn(async move { follower.follow(tail, &mut Scripted(sender)).await });
        Self { pages, task }
    }

    async fn next(&mut self) -> Applied {
        within("a page", DEADLINE, self.pages.recv()).await.unwrap()
    }

    /// Commits a change during the next read, and returns the start of that read.
    async fn commit_during_read(&mut self, store: &Store) -> Duration {
        let page = self.next().await;
        commit(store, vec![change("a", 1)]).await;
        page.result.send(Ok(())).unwrap();
        page.fresh_as_of.unwrap()
    }
}

/// Calls `catch_up` now, and returns the future of its result.
fn waiting(follower: &Follower) -> impl Future<Output = Result<(), NotCaughtUp>> + Unpin {
    let mut call = Box::pin(follower.catch_up(DEADLINE));
    assert!(is_pending(&mut call));
    call
}

fn is_pending(call: &mut (impl Future + Unpin)) -> bool {
    futures_util::FutureExt::now_or_never(call).is_none()
}

async fn a_read_of_several_pages_is_dated_by_its_start(Subject { store, .. }: Subject) {
    let tail = store.tail("test", Start::Now).await.unwrap().page(2);
    commit(&store, ["a", "b", "c"].map(|key| change(key, 1)).into()).await;
    let follower = Follower::default();
    let mut following = Following::start(&follower, tail);
    let first = following.next().await;
    assert_eq!((first.keys.len(), first.fresh_as_of), (2, None));
    let between_the_pages = store.clock().monotonic();
    let mut late_caller = waiting(&follower);
    first.result.send(Ok(())).unwrap();
    let last = following.next().await;
    assert_eq!(last.keys, ["c"]);
    assert!(last.fresh_as_of.unwrap() < between_the_pages);
    last.result.send(Ok(())).unwrap();

    let next_read = following.next().await;
    assert!(is_pending(&mut late_caller));
    next_read.result.send(Ok(())).unwrap();
    assert_eq!(late_caller.await, Ok(()));
}

async fn a_failed_page_is_applied_again_and_fails_the_waiting_caller(
    Subject { store, .. }: Subject,
) {
    let tail = store.tail("test", Start::Now).await.unwrap();
    commit(&store, vec![change("a", 1)]).await;
    let follower = Follower::default();
    let caller = waiting(&follower);
    let mut following = Following::start(&follower, tail);
    let busy = StoreError::Busy("a lock");
    following.next().await.result.send(Err(busy)).unwrap();
    assert_eq!(caller.await, Err(NotCaughtUp::Failed));

    // The repeated page is older than this caller, who therefore waits for the next read.
    let repeated = following.next().await;
    assert_eq!(repeated.keys, ["a"]);
    commit(&store, vec![change("b", 1)]).await;
    let mut caller = waiting(&follower);
    repeated.result.send(Ok(())).unwrap();
    let next_read = following.next().await;
    assert_eq!(next_read.keys, ["b"]);
    assert!(is_pending(&mut caller));
    next_read.result.send(Ok(())).unwrap();
    assert_eq!(caller.await, Ok(()));
}

async fn a_caller_outlasts_a_fatal_error(Subject { store, .. }: Subject) {
    let follower = Follower::with_interval(DEADLINE);
    let tail = async || store.tail("test", Start::Now).await.unwrap();
    let mut caller = waiting(&follower);
    let mut following = Following::start(&follower, tail().await);
    following.next().await.result.send(Err(fatal())).unwrap();
    let error = following.task.await.unwrap();
    assert!(matches!(error, StoreError::Corrupt(_)), "{error}");
    assert!(is_pending(&mut caller));
    let mut restarted = Following::start(&follower, tail().await);
    restarted.next().await.result.send(Ok(())).unwrap();
    assert_eq!(caller.await, Ok(()));
}

async fn frequent_commits_cause_at_most_ten_reads_a_second(Subject { store, .. }: Subject) {
    let tail = store.tail("test", Start::Now).await.unwrap();
    let mut following = Following::start(&Follower::default(), tail);
    let mut previous = following.commit_during_read(&store).await;
    for _ in 0..3 {
        let started = following.commit_during_read(&store).await;
        let interval = started.saturating_sub(previous);
        assert!(interval >= DEFAULT_PAUSE, "{interval:?}");
        previous = started;
    }
}

async fn an_eager_follower_reads_more_often(Subject { store, .. }: Subject) {
    wait_for_a_short_pause(&Follower::eager(), &store).await;
}

async fn the_pause_is_no_longer_than_the_poll_interval(Subject { guard, .. }: Subject) {
    let store = guard
        .open_with(|config| config.feed_poll = Duration::from_millis(10))
        .await;
    wait_for_a_short_pause(&Follower::default(), &store).await;
}

/// Commits until the follower pauses for less than the default. A busy machine can prolong any
/// single pause.
async fn wait_for_a_short_pause(follower: &Follower, store: &Store) {
    let tail = store.tail("test", Start::Now).await.unwrap();
    let mut following = Following::start(follower, tail);
    let commit_until_short = async {
        let mut page = following.next().await;
        loop {
            commit(store, vec![change("a", 1)]).await;
            let applied_at = store.clock().monotonic();
            page.result.send(Ok(())).unwrap();
            page = following.next().await;
            if page.fresh_as_of.unwrap() < applied_at + DEFAULT_PAUSE {
                break;
            }
        }
    };
    within("a short pause", DEADLINE, commit_until_short).await;
}
