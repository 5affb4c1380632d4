//! The loop of a source: receive, enqueue, acknowledge.

use std::panic::AssertUnwindSafe;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::{FutureExt as _, StreamExt as _, stream};
use metrics::{counter, gauge};
use stanchion_brokers::{BrokerError, Endpoint, Message, Receiver, Settings};
use stanchion_guard::{Name, Switch};
use stanchion_jobs::{Backoff, Enqueued, Jitter, NewJob};
use stanchion_kernel::Timestamp;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::decoder::published_at;
use crate::events::PAUSE_POLL;
use crate::handlers::EVENTS_QUEUE;
use crate::status::clip;
use crate::{ConnectionState, Decoder, LastError, Services, SourceStatus, handlers};

const RECONNECT: Backoff = Backoff {
    base: Duration::from_millis(100),
    cap: Duration::from_secs(5),
    jitter: Jitter::Equal,
};
const RECOMMIT: Backoff = Backoff {
    base: Duration::from_millis(10),
    cap: Duration::from_secs(1),
    jitter: Jitter::Equal,
};
/// Time for which a batch that cannot be committed stays unacknowledged. Then other servers may try
/// it.
const HOLD: Duration = Duration::from_mins(1);
/// Interval at which the messages in the broker are counted.
const BACKLOG_INTERVAL: Duration = Duration::from_secs(2);
/// Interval at which a full job queue is counted again.
const FULL_INTERVAL: Duration = Duration::from_secs(1);
/// Bounds of one transaction, so that it never reaches the statement timeout.
const TRANSACTION_JOBS: usize = 250;
const TRANSACTION_BYTES: usize = 4 << 20;
/// Transactions of one batch that run at the same time, because PostgreSQL gives each of them only
/// one CPU.
const TRANSACTIONS: usize = 4;
const OUTCOMES: [&str; 4] = ["enqueued", "duplicate", "invalid", "ignored"];

pub(crate) struct Source {
    pub(crate) name: Name,
    pub(crate) endpoint: Endpoint,
    pub(crate) settings: Settings,
    pub(crate) decoder: Decoder,
    pub(crate) max_backlog: u32,
    pub(crate) max_delayed: u32,
    pub(crate) state: Mutex<State>,
}

#[derive(Default)]
pub(crate) struct State {
    connection: ConnectionState,
    /// Failed connections since the last one that has worked.
    failures: u32,
    backlog: Option<u64>,
    is_full: bool,
    /// Time since which messages may be waiting; `None` if none are.
    behind_since: Option<Timestamp>,
    last_error: Option<LastError>,
}

impl State {
    /// Records the end of a connection, and returns the number of earlier failures.
    fn disconnect(&mut self) -> u32 {
        self.connection = ConnectionState::Failing;
        self.backlog = None;
        self.failures = self.failures.saturating_add(1);
        self.failures - 1
    }
}

impl Source {
    /// Runs until `stop`, and reconnects after every error.
    pub(crate) async fn run(&self, services: &Services, stop: &CancellationToken) {
        for outcome in OUTCOMES {
            self.count(outcome, 0);
        }
        while !stop.is_cancelled() {
            // Clients parse the bytes of strangers, so a panic must not end the source.
            let ended = AssertUnwindSafe(self.connection(services, stop))
                .catch_unwind()
                .await;
            let panicked = |_| {
                Err(BrokerError::Unavailable(
                    "the client has panicked".to_owned(),
                ))
            };
            let Err(error) = ended.unwrap_or_else(panicked) else {
                continue;
            };
            self.report(&error.to_string());
            let failures = self.state().disconnect();
            stop.run_until_cancelled(sleep(RECONNECT.pause(failures, services.random())))
                .await;
        }
    }

    /// Uses one connection until it fails or must be given up.
    async fn connection(
        &self,
        services: &Services,
        stop: &CancellationToken,
    ) -> Result<(), BrokerError> {
        let Some(receiver) = stop
            .run_until_cancelled(self.endpoint.receiver(&self.settings))
            .await
        else {
            return Ok(());
        };
        let mut receiver = receiver?;
        let mut room = 0;
        let mut has_received = false;
        let mut count_at = Duration::ZERO;
        // A paused source returns its prefetched messages, and connects again only to count.
        while !(stop.is_cancelled() || has_received && self.is_paused(services)) {
            if self.settings.clock.monotonic() >= count_at {
                self.count_backlog(&mut *receiver).await?;
                count_at = self.settings.clock.monotonic() + BACKLOG_INTERVAL;
            }
            if self.is_paused(services) {
                sleep(PAUSE_POLL).await;
                continue;
            }
            if room == 0 {
                room = self.room(services, stop).await;
                continue;
            }
            has_received = true;
            let messages = tokio::select! {
                messages = receiver.receive() => messages?,
                () = services.interrupted(stop, || self.is_paused(services)) => break,
            };
            let jobs = self.decode(services, &messages);
            room = room.saturating_sub(jobs.len() as u64);
            let mut commit = std::pin::pin!(self.commit(services, jobs, stop));
            match tokio::time::timeout(HOLD, &mut commit).await {
                Ok(true) if messages.is_empty() => {}
                Ok(true) => receiver.acknowledge().await?,
                Ok(false) => break,
                Err(_) => {
                    // Brokers count deliveries. So the source connects again only when this batch
                    // shows that writes succeed.
                    receiver.close().await;
                    self.state().disconnect();
                    commit.await;
                    return Ok(());
                }
            }
            self.state().failures = 0;
        }
        receiver.close().await;
        Ok(())
    }

    async fn count_backlog(&self, receiver: &mut dyn Receiver) -> Result<(), BrokerError> {
        let backlog = receiver.backlog().await?;
        let mut state = self.state();
        if std::mem::replace(&mut state.connection, ConnectionState::Connected)
            != ConnectionState::Connected
        {
            tracing::info!(source = %self.name, url = %self.endpoint, "a source is connected");
        }
        state.backlog = Some(backlog);
        // A source that waits for room can hold messages that the broker does not count.
        let is_behind = backlog > 0 || state.is_full;
        state.behind_since =
            is_behind.then(|| state.behind_since.unwrap_or(self.settings.clock.now()));
        Ok(())
    }

    /// Returns the number of jobs to take before the queue is counted again. Waits a moment if
    /// there is no room.
    ///
    /// It is at most a tenth of each limit, because the other servers fill the same queue.
    async fn room(&self, services: &Services, stop: &CancellationToken) -> u64 {
        let count_to = self.max_backlog.max(self.max_delayed);
        let room = match services.jobs.job_store().depth(count_to).await {
            Ok(depths) => {
                let mut due = 0;
                let mut delayed = 0;
                for depth in depths {
                    if depth.queue == self.decoder.queue && depth.priority == self.decoder.priority
                    {
                        due += depth.backlog;
                        delayed += depth.scheduled + depth.retrying + depth.parked;
                    } else if depth.queue.as_str() == EVENTS_QUEUE {
                        // Invalid messages wait here until they are dead letters.
                        due += depth.backlog;
                    }
                }
                let room = |max: u32, used| {
                    let max = u64::from(max);
                    max.saturating_sub(used).min(max.div_ceil(10))
                };
                let room = room(self.max_backlog, due).min(room(self.max_delayed, delayed));
                self.state().is_full = room == 0;
                room
            }
            Err(error) => {
                self.report(&format!("cannot count the waiting jobs: {error}"));
                0
            }
        };
        if room == 0 {
            stop.run_until_cancelled(sleep(FULL_INTERVAL)).await;
        }
        room
    }

    /// Returns the jobs of a batch. An invalid message becomes a job too, which ends as a dead
    /// letter.
    fn decode(&self, services: &Services, messages: &[Message]) -> Vec<NewJob> {
        let now = self.settings.clock.now();
        let oldest = messages
            .iter()
            .filter_map(|message| published_at(message, now))
            .min();
        let mut state = self.state();
        state.behind_since =
            (!messages.is_empty()).then(|| oldest.or(state.behind_since).unwrap_or(now));
        drop(state);
        let mut jobs = Vec::with_capacity(messages.len());
        for message in messages {
            match self.decoder.decode(message, &services.host.ids, now) {
                Ok(decoded) if decoded.is_empty() => self.count("ignored", 1),
                Ok(decoded) => jobs.extend(decoded),
                Err(reason) => jobs.push(handlers::dead_letter(self, services, message, reason)),
            }
        }
        jobs
    }

    /// Enqueues the jobs of a batch. Returns `false` if `stop` has ended the attempts.
    async fn commit(
        &self,
        services: &Services,
        jobs: Vec<NewJob>,
        stop: &CancellationToken,
    ) -> bool {
        let mut rest = jobs.as_slice();
        let mut transactions = Vec::new();
        while !rest.is_empty() {
            let mut bytes = 0;
            let fits = |job: &&NewJob| {
                bytes += job.args.as_str().len();
                bytes <= TRANSACTION_BYTES
            };
            let (chunk, later) =
                rest.split_at(rest.iter().take(TRANSACTION_JOBS).take_while(fits).count());
            transactions.push(self.enqueue(services, chunk, stop));
            rest = later;
        }
        let committed = stream::iter(transactions).buffer_unordered(TRANSACTIONS);
        if committed.collect::<Vec<_>>().await.contains(&false) {
            return false;
        }
        let mut state = self.state();
        if state.backlog == Some(0) {
            state.behind_since = None;
        }
        true
    }

    /// Enqueues jobs in one transaction, and repeats it until it succeeds or `stop` ends the
    /// attempts.
    async fn enqueue(
        &self,
        services: &Services,
        jobs: &[NewJob],
        stop: &CancellationToken,
    ) -> bool {
        let mut failures = 0_u32;
        loop {
            match services.jobs.enqueue_all(None, jobs.to_vec()).await {
                Ok(results) => {
                    self.count_results(jobs, &results);
                    return true;
                }
                Err(error) => self.report(&format!("cannot enqueue the jobs: {error}")),
            }
            let pause = sleep(RECOMMIT.pause(failures, services.random()));
            failures = failures.saturating_add(1);
            if stop.run_until_cancelled(pause).await.is_none() {
                return false;
            }
        }
    }

    fn count_results(&self, jobs: &[NewJob], results: &[Enqueued]) {
        let new = jobs
            .iter()
            .zip(results)
            .filter(|(_, result)| matches!(result, Enqueued::New(_)));
        let enqueued = new
            .clone()
            .filter(|(job, _)| job.queue == self.decoder.queue)
            .count();
        let new = new.count();
        self.count("enqueued", enqueued);
        self.count("invalid", new - enqueued);
        self.count("duplicate", jobs.len() - new);
    }

    fn count(&self, outcome: &'static str, messages: usize) {
        counter!("stanchion_source_messages_total", "source" => self.name.to_string(), "outcome" => outcome).increment(messages as u64);
    }

    /// Keeps an error for the status, and logs it.
    fn report(&self, message: &str) {
        let new = LastError {
            time: self.settings.clock.now(),
            message: clip(message),
        };
        let mut state = self.state();
        state.behind_since.get_or_insert(new.time);
        if new.is_news(state.last_error.as_ref()) {
            tracing::warn!(source = %self.name, error = new.message, "a source failed and will retry");
        }
        state.last_error = Some(new);
    }

    fn is_paused(&self, services: &Services) -> bool {
        services.is_disabled(&[Switch::Sources, Switch::Source(self.name.clone())])
    }

    pub(crate) fn status(&self, services: &Services) -> SourceStatus {
        let state = self.state();
        let now = self.settings.clock.now();
        SourceStatus {
            name: self.name.to_string(),
            url: self.endpoint.to_string(),
            format: self.decoder.format,
            queue: self.decoder.queue.to_string(),
            paused: self.is_paused(services),
            queue_full: state.is_full,
            connection: state.connection,
            backlog: state.backlog,
            lag_seconds: state
                .behind_since
                .map_or(0.0, |since| now.since(since).as_secs_f64()),
            last_error: state.last_error.clone(),
        }
    }

    pub(crate) fn observe(&self, services: &Services) {
        let status = self.status(services);
        let labels = [("source", status.name)];
        gauge!("stanchion_source_connected", &labels)
            .set(u8::from(status.connection == ConnectionState::Connected));
        gauge!("stanchion_source_paused", &labels).set(u8::from(status.paused));
        gauge!("stanchion_source_backlog", &labels)
            .set(status.backlog.map_or(f64::NAN, |count| count as f64));
        gauge!("stanchion_source_lag_seconds", &labels).set(status.lag_seconds);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
