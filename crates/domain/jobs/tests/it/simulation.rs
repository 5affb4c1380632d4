//! Random calls on a queue with concurrency keys and a rate. After each call, the jobs are compared
//! with a model that keeps the rules in a few lines. Time passes in steps of an hour.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use stanchion_jobs::backend::{Claim, Filter, Holder, Quota, Requeue, RescueRules};
use stanchion_jobs::{
    Args, Claimed, Concurrency, JobId, JobRow, JobStore, Kind, LeaseId, NewJob, Outcome, Priority,
    QueueName, Rate, Reason, RunAt, Settlement, State, Worker,
};
use stanchion_kernel::{Clock, Entropy, Ids, ManualClock, Timestamp};
use stanchion_store::postgres::script;
use stanchion_store::{Backend, Store, StoreConfig};
use stanchion_testkit::{SqliteFile, small_or_large};

use crate::databases;

const STEPS: usize = 150;
const HOUR: Duration = Duration::from_hours(1);
const LEASE: Duration = Duration::from_mins(90);
const TOKENS_PER_HOUR: u32 = 4;
const BURST: u32 = 3;

/// PostgreSQL's clock cannot be advanced, so everything that it has stored becomes an hour older
/// instead.
const AN_HOUR_OLDER: &str = "
    UPDATE stanchion_jobs.jobs
    SET run_at = run_at - interval '1 hour',
        created_at = created_at - interval '1 hour', concurrency_since = concurrency_since - interval '1 hour',
        leased_until = leased_until - interval '1 hour', reserved_until = reserved_until - interval '1 hour';
    UPDATE stanchion_jobs.admission_requests SET due_at = due_at - interval '1 hour' WHERE due_at > 'epoch';
    UPDATE stanchion_jobs.rates SET full_at_us = full_at_us - 3600000000";

/// An unfinished job in the model. The number of its key is also the key's limit.
#[derive(Clone, Copy, Debug)]
struct Waiter {
    key: u16,
    due_at: Timestamp,
    has_slot: bool,
}

struct Simulation {
    store: Store,
    job_store: Arc<dyn JobStore>,
    /// The clock of SQLite.
    hand: Option<ManualClock>,
    /// Time by which PostgreSQL's rows were made older.
    skipped: Duration,
    queue: QueueName,
    random: Entropy,
    ids: Ids,
    unfinished: BTreeMap<JobId, Waiter>,
    held: Vec<Claimed>,
    /// For each claimed job, the times before and after its claim.
    claims: Vec<(Timestamp, Timestamp)>,
    blocked_seen: usize,
}

impl Simulation {
    async fn run(store: &Store, hand: Option<ManualClock>, seed: u64) {
        let mut simulation = Self {
            store: store.clone(),
            job_store: stanchion_jobs::open(store),
            hand,
            skipped: Duration::ZERO,
            queue: QueueName::new(&format!("seed-{seed}")).unwrap(),
            random: Entropy::seeded(seed),
            ids: Ids::new(Clock::system(), Entropy::system()),
            unfinished: BTreeMap::new(),
            held: Vec::new(),
            claims: Vec::new(),
            blocked_seen: 0,
        };
        let rate = Rate::new(TOKENS_PER_HOUR, HOUR, BURST).unwrap();
        let put = simulation
            .job_store
            .put_rate(simulation.queue.clone(), rate);
        assert!(put.await.unwrap());
        for _ in 0..STEPS {
            simulation.step().await;
            simulation.check().await;
        }
        simulation.finish().await;
        simulation.check_rate();
        assert!(simulation.blocked_seen > 0, "seed {seed} proves nothing");
    }

    fn below(&self, bound: usize) -> usize {
        usize::try_from(self.random.below(bound.max(1) as u64)).unwrap()
    }

    async fn now(&self) -> Timestamp {
        if let Some(hand) = &self.hand {
            hand.advance(Duration::from_micros(1));
        }
        self.job_store
            .now()
            .await
            .unwrap()
            .saturating_add(self.skipped)
    }

    async fn jobs(&self) -> Vec<JobRow> {
        let filter = Filter {
            queue: Some(self.queue.clone()),
            ..Filter::default()
        };
        self.job_store.jobs(filter, None, 1000).await.unwrap().jobs
    }

    async fn step(&mut self) {
        let any = self
            .unfinished
            .keys()
            .nth(self.below(self.unfinished.len()))
            .copied();
        match (self.below(16), any) {
            (0..=3, _) | (_, None) => self.enqueue().await,
            (4..=6, _) => self.claim().await,
            (7..=10, _) => self.settle().await,
            (11 | 12, _) => self.wait().await,
            (13, _) => self.requeue().await,
            (14, Some(id)) => _ = self.job_store.cancel(id).await.unwrap(),
            (_, Some(id)) => {
                let now = self.now().await;
                self.job_store.run_now(id).await.unwrap();
                let waiter = self.unfinished.get_mut(&id).unwrap();
                waiter.due_at = waiter.due_at.min(now);
            }
        }
    }

    fn join_wait_list(&mut self, id: JobId, key: u16, due_at: Timestamp) {
        let waiter = Waiter {
            key,
            due_at,
            has_slot: false,
        };
        self.unfinished.insert(id, waiter);
    }

    async fn enqueue(&mut self) {
        let key = [1, 2, 3][self.below(3)];
        let delay = HOUR * [0, 0, 0, 1, 2][self.below(5)];
        let id = JobId(self.ids.next());
        let job = NewJob {
            concurrency: Some(Concurrency::new(key.to_string(), key).unwrap()),
            run_at: RunAt::After(delay),
            ..NewJob::new(
                id,
                Kind::new("k").unwrap(),
                self.queue.clone(),
                Args::of(&1).unwrap(),
            )
        };
        let now = self.now().await;
        self.join_wait_list(id, key, now.saturating_add(delay));
        if self.below(2) == 0 {
            self.job_store.enqueue(vec![job]).await.unwrap();
        } else {
            let mut tx = self.store.begin().await.unwrap();
            self.job_store.enqueue_in(&mut tx, vec![job]).await.unwrap();
            tx.commit().await.unwrap();
        }
    }

    async fn claim(&mut self) {
        let holder = || {
            let lease = LeaseId(self.ids.next());
            let worker = Worker::new(&lease.0.to_string()).unwrap();
            Holder {
                worker,
                lease,
                lease_for: LEASE,
            }
        };
        let before = self.now().await;
        let suspect = self
            .job_store
            .claim_suspected(vec![self.queue.clone()], holder());
        let suspect = suspect.await.unwrap();
        let quota = Quota {
            queue: self.queue.clone(),
            priority: Priority::NORMAL,
            jobs: 9,
        };
        let claim = Claim {
            holder: holder(),
            quotas: vec![quota],
            max_jobs: 9,
            starts: true,
        };
        let claimed = self.job_store.claim(claim).await.unwrap();
        let after = self.now().await;
        for job in claimed.into_iter().chain(suspect) {
            assert!(
                self.unfinished[&job.fence.job].has_slot,
                "{job:?} has no slot"
            );
            self.claims.push((before, after));
            self.held.push(job);
        }
    }

    async fn settle(&mut self) {
        if self.held.is_empty() {
            return;
        }
        let fence = self.held.swap_remove(self.below(self.held.len())).fence;
        let message = String::new();
        let outcome = match self.below(8) {
            0 => Outcome::Retry {
                after: HOUR,
                reason: Reason::Error,
                message,
            },
            1 | 2 => Outcome::Dead {
                reason: Reason::Permanent,
                message,
            },
            3 => Outcome::GiveBack,
            4 => Outcome::Park,
            _ => Outcome::Completed(None),
        };
        self.job_store
            .settle(vec![Settlement { fence, outcome }])
            .await
            .unwrap();
    }

    async fn requeue(&mut self) {
        let jobs = self.jobs().await;
        if let Some(dead) = jobs.iter().find(|job| job.state == State::Dead) {
            let now = self.now().await;
            self.join_wait_list(dead.id, dead.concurrency.as_ref().unwrap().max(), now);
            let requeue = Requeue {
                ids: vec![dead.id],
                edit: None,
                dry_run: false,
            };
            assert_eq!(
                self.job_store.requeue(requeue).await.unwrap().jobs,
                [dead.id]
            );
        }
    }

    /// Lets an hour pass, in which leases expire, parked jobs return, and the server restarts.
    async fn wait(&mut self) {
        if let Backend::Postgres(postgres) = self.store.backend() {
            let connection = postgres.acquire_for_writes().await.unwrap();
            script(AN_HOUR_OLDER).execute(connection).await.unwrap();
            self.skipped += HOUR;
        } else if let Some(hand) = &self.hand {
            hand.advance(HOUR);
        }
        self.job_store = stanchion_jobs::open(&self.store);
        // The jobs that are due now get their slots before others end.
        self.check().await;
        self.job_store
            .rescue(RescueRules::default(), 100)
            .await
            .unwrap();
        let unpark =
            self.job_store
                .unpark(vec![self.queue.clone()], vec![Kind::new("k").unwrap()], 100);
        unpark.await.unwrap();
    }

    /// After a sweep, exactly those jobs are blocked that the model has no slot for.
    async fn check(&mut self) {
        let now = self.now().await;
        self.job_store.sweep(100).await.unwrap();
        let (ended, unfinished): (Vec<_>, Vec<_>) = self
            .jobs()
            .await
            .into_iter()
            .partition(|job| job.state.is_final());
        for job in ended {
            self.unfinished.remove(&job.id);
        }
        for key in 1..=3 {
            let mut wait_list: Vec<_> = self
                .unfinished
                .values_mut()
                .filter(|job| job.key == key && job.due_at <= now)
                .collect();
            wait_list.sort_by_key(|job| (!job.has_slot, job.due_at));
            for job in wait_list.into_iter().take(key.into()) {
                job.has_slot = true;
            }
        }
        for job in unfinished {
            let expected = self.unfinished[&job.id];
            assert_eq!(
                job.blocked,
                expected.due_at <= now && !expected.has_slot,
                "{}: {job:?}",
                self.queue
            );
            assert_eq!(
                job.blocked,
                job.blocked_by
                    .is_some_and(|id| self.unfinished[&id].has_slot)
            );
            self.blocked_seen += usize::from(job.blocked);
        }
    }

    async fn finish(&mut self) {
        for _ in 0..STEPS {
            if self.unfinished.is_empty() {
                return;
            }
            self.wait().await;
            self.check().await;
            self.claim().await;
            let done = self.held.drain(..).map(|job| Settlement {
                fence: job.fence,
                outcome: Outcome::Completed(None),
            });
            self.job_store.settle(done.collect()).await.unwrap();
            self.check().await;
        }
        panic!("{}: some jobs never end: {:?}", self.queue, self.unfinished);
    }

    fn check_rate(&self) {
        for (first, (began, _)) in self.claims.iter().enumerate() {
            for (jobs, (_, ended)) in (1..).zip(&self.claims[first..]) {
                let earned =
                    ended.since(*began).div_duration_f64(HOUR) * f64::from(TOKENS_PER_HOUR);
                assert!(
                    f64::from(jobs) <= f64::from(BURST) + earned,
                    "{}: {jobs} jobs from {began} to {ended}",
                    self.queue
                );
            }
        }
    }
}

fn seeds() -> Range<u64> {
    small_or_large(0..1, 0..3)
}

#[tokio::test]
async fn keys_and_rates_follow_the_model_on_sqlite() {
    let file = SqliteFile::temporary();
    let (clock, hand) = Clock::manual(Timestamp::from_micros(1_700_000_000_000_000));
    let store = Store::open(StoreConfig::new(file.url()), clock, Entropy::system());
    let store = store.await.unwrap();
    store
        .prepare(stanchion_jobs::MIGRATIONS, true)
        .await
        .unwrap();
    for seed in seeds() {
        Simulation::run(&store, Some(hand.clone()), seed).await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn keys_and_rates_follow_the_model_on_postgres() {
    let (subject, _database) = databases::postgres().await;
    for seed in seeds() {
        Simulation::run(&subject.store, None, seed).await;
    }
}
