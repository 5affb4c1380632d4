use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::task::JoinHandle;

use super::Audience;
use crate::Postgres;
use crate::postgres::{PgError, query, script};

const NOTIFY: &str = "SELECT pg_notify($1, $2)";
const CHANNEL: &str = "stanchion_feed";
/// Shortest interval between two `NOTIFY` statements. Hints within the process have no delay.
const SEND_PAUSE: Duration = Duration::from_millis(2);
/// Pause before a listener reconnects. Consumers still poll in the meantime.
const RECONNECT_AFTER: Duration = Duration::from_millis(500);
/// Time without notifications after which a listener reconnects, because it cannot detect a dead
/// server.
const SILENCE: Duration = Duration::from_mins(1);

/// The subscribers in this process.
#[derive(Clone, Debug, Default)]
struct Subscribers {
    feed: watch::Sender<u64>,
    workers: Arc<Mutex<Vec<Worker>>>,
}

/// A subscriber to the jobs of some queues.
#[derive(Debug)]
struct Worker {
    queues: BTreeSet<String>,
    hints: watch::Sender<u64>,
}

impl Subscribers {
    fn wake(&self, audience: &Audience) {
        let increment = |count: &mut u64| *count = count.wrapping_add(1);
        if audience.includes_feed() {
            self.feed.send_modify(increment);
        }
        if *audience == Audience::Feed {
            return;
        }
        for worker in lock(&self.workers).iter() {
            if worker.queues.iter().any(|queue| audience.includes(queue)) {
                worker.hints.send_modify(increment);
            }
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The hints that wait for the next `NOTIFY`.
#[derive(Debug, Default)]
struct Pending {
    wanted: Notify,
    audience: Mutex<Option<Audience>>,
}

/// Tells all servers that the feed may have new entries, or that there may be jobs to claim.
///
/// On PostgreSQL, `NOTIFY` is sent after the commit and not in the transaction, because PostgreSQL
/// commits transactions with `NOTIFY` one after another. Hints in quick succession are combined.
#[derive(Clone, Debug)]
pub(crate) struct Hint {
    here: Subscribers,
    notifier: Option<Arc<Notifier>>,
}

#[derive(Debug)]
struct Notifier {
    pending: Arc<Pending>,
    tasks: [JoinHandle<()>; 2],
}

impl Drop for Notifier {
    fn drop(&mut self) {
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

impl Hint {
    /// Creates hints within this process.
    pub(crate) fn local() -> Self {
        Self {
            here: Subscribers::default(),
            notifier: None,
        }
    }

    /// Creates hints within this process and by `NOTIFY`.
    pub(crate) fn postgres(postgres: &Postgres) -> Self {
        let here = Subscribers::default();
        let pending = Arc::new(Pending::default());
        let tasks = [
            tokio::spawn(send(postgres.clone(), Arc::clone(&pending))),
            tokio::spawn(listen(postgres.clone(), here.clone())),
        ];
        Self {
            here,
            notifier: Some(Arc::new(Notifier { pending, tasks })),
        }
    }

    /// Sends a hint.
    pub(crate) fn give(&self, audience: Audience) {
        self.here.wake(&audience);
        if let Some(notifier) = &self.notifier {
            // The audience comes first, so that the sender sees it when it wakes up.
            match &mut *lock(&notifier.pending.audience) {
                Some(pending) => pending.add(audience),
                none => *none = Some(audience),
            }
            notifier.pending.wanted.notify_one();
        }
    }

    pub(crate) fn subscribe(&self) -> watch::Receiver<u64> {
        self.here.feed.subscribe()
    }

    pub(crate) fn subscribe_to_jobs(&self, queues: BTreeSet<String>) -> watch::Receiver<u64> {
        let (hints, receiver) = watch::channel(0);
        let mut workers = lock(&self.here.workers);
        workers.retain(|worker| !worker.hints.is_closed());
        workers.push(Worker { queues, hints });
        receiver
    }
}

/// Receives hints, which are notifications that there may be new changes or jobs. A hint can get
/// lost, so poll as well. It can also be about a topic that you do not follow.
#[derive(Debug)]
pub struct Listener(watch::Receiver<u64>);

impl Listener {
    pub(crate) fn new(hints: watch::Receiver<u64>) -> Self {
        Self(hints)
    }

    /// Waits up to `at_most` for a new hint. Returns whether there was one.
    pub async fn wait(&mut self, at_most: Duration) -> bool {
        let heard = async {
            if self.0.changed().await.is_err() {
                // All senders are dropped. The caller still polls.
                std::future::pending::<()>().await;
            }
        };
        tokio::time::timeout(at_most, heard).await.is_ok()
    }
}

async fn send(postgres: Postgres, pending: Arc<Pending>) {
    loop {
        pending.wanted.notified().await;
        let Some(audience) = lock(&pending.audience).take() else {
            continue;
        };
        let notify = query(NOTIFY)
            .bind(CHANNEL)
            .bind(audience.to_payload())
            .execute(postgres.pool());
        if let Err(error) = postgres.timed("feed_notify", notify).await {
            tracing::debug!(%error, "cannot send a change notification; consumers fall back to polling");
        }
        // Each `NOTIFY` costs a commit. Hints during the pause are combined.
        tokio::time::sleep(SEND_PAUSE).await;
    }
}

async fn listen(postgres: Postgres, here: Subscribers) {
    let mut is_reconnect = false;
    loop {
        match receive(&postgres, &here, is_reconnect).await {
            Ok(true) => {}
            Ok(false) => return,
            Err(error) => {
                tracing::debug!(%error, "cannot receive change notifications; consumers fall back to polling");
            }
        }
        is_reconnect = true;
        tokio::time::sleep(RECONNECT_AFTER).await;
    }
}

/// Receives hints until the connection is silent. Returns `false` if there can be none.
async fn receive(
    postgres: &Postgres,
    here: &Subscribers,
    is_reconnect: bool,
) -> Result<bool, PgError> {
    let Some(mut listener) = postgres.pool().listener().await? else {
        return Ok(false);
    };
    let listen = script(format!("LISTEN {CHANNEL}")).execute(&mut *listener);
    let Ok(listening) = tokio::time::timeout(SILENCE, listen).await else {
        return Ok(true);
    };
    listening?;
    if is_reconnect {
        // Hints for any audience may have been lost.
        here.wake(&Audience::AllQueues);
    }
    while let Ok(payload) = tokio::time::timeout(SILENCE, listener.notification()).await {
        here.wake(&Audience::from_payload(&payload?));
    }
    Ok(true)
}
