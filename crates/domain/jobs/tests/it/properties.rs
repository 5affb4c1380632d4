//! After any sequence of calls, jobs have only made the transitions of the table.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use proptest::prelude::*;
use stanchion_jobs::backend::{
    Claim, Filter, Heartbeat, Holder, LeaseStatus, Quota, Range, Requeue, RescueRules, Scan,
    Verdict,
};
use stanchion_jobs::conformance::Subject;
use stanchion_jobs::states::TRANSITIONS;
use stanchion_jobs::{
    Args, Fence, JobId, JobRow, Kind, LeaseId, NewJob, Outcome, Policy, Priority, QueueName,
    Reason, Settlement, State, Unique, UniqueScope, Worker,
};
use stanchion_kernel::{Clock, Entropy, ManualClock, Timestamp};
use stanchion_store::{Store, StoreConfig};
use stanchion_testkit::{SqliteFile, small_or_large};

const LEASE: Duration = Duration::from_secs(8);
/// Longer than every lease and delay.
const LONG: Duration = Duration::from_hours(1);

/// A call. `fence` is an index into all fences so far.
#[derive(Clone, Debug)]
enum Step {
    Enqueue { args: u8, unique: Option<usize> },
    Claim { jobs: u32, starts: bool },
    ClaimSuspected,
    WithFence { fence: usize, call: FencedCall },
    Wait { seconds: u64 },
    Rescue { limit: u32 },
    Requeue { limit: u32 },
    Unpark,
}

#[derive(Clone, Copy, Debug)]
enum FencedCall {
    Start,
    Settle(usize),
    Renew,
    Cancel,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let unique = proptest::option::weighted(0.3, 0_usize..4);
    let fenced = prop_oneof![
        1 => Just(FencedCall::Start),
        5 => (0_usize..9).prop_map(FencedCall::Settle),
        1 => Just(FencedCall::Renew),
        1 => Just(FencedCall::Cancel),
    ];
    let step = prop_oneof![
        4 => (0_u8..6, unique).prop_map(|(args, unique)| Step::Enqueue { args, unique }),
        4 => (1_u32..4, any::<bool>()).prop_map(|(jobs, starts)| Step::Claim { jobs, starts }),
        2 => Just(Step::ClaimSuspected),
        8 => (0_usize..40, fenced).prop_map(|(fence, call)| Step::WithFence { fence, call }),
        2 => (1_u64..20).prop_map(|seconds| Step::Wait { seconds }),
        2 => (1_u32..4).prop_map(|limit| Step::Rescue { limit }),
        1 => (1_u32..3).prop_map(|limit| Step::Requeue { limit }),
        1 => Just(Step::Unpark),
    ];
    proptest::collection::vec(step, 1..80)
}

fn outcome(number: usize) -> Outcome {
    let after = Duration::from_secs(3);
    let message = String::new();
    let dead = |reason| Outcome::Dead {
        reason,
        message: String::new(),
    };
    match number {
        0 | 1 => Outcome::Completed(None),
        2 => Outcome::Retry {
            after,
            reason: Reason::Error,
            message,
        },
        3 => Outcome::Retry {
            after: Duration::ZERO,
            reason: Reason::Crash,
            message,
        },
        4 => dead(Reason::Permanent),
        5 => dead(Reason::Poison),
        6 => Outcome::Snooze { after },
        7 => Outcome::GiveBack,
        _ => Outcome::Park,
    }
}

/// A queue on SQLite with a manual clock.
struct Queue {
    subject: Subject,
    time: ManualClock,
    /// All fences so far.
    fences: Vec<Fence>,
    /// All jobs after the last step.
    jobs: BTreeMap<JobId, JobRow>,
    _file: SqliteFile,
}

impl Queue {
    async fn new() -> Self {
        let file = SqliteFile::copy_of("jobs", crate::databases::migrate).await;
        let (clock, time) = Clock::manual(Timestamp::from_micros(1_700_000_000_000_000));
        let config = StoreConfig {
            max_connections: 1,
            ..StoreConfig::new(file.url())
        };
        let store = Store::open(config, clock, Entropy::seeded(1))
            .await
            .unwrap();
        store
            .prepare(stanchion_jobs::MIGRATIONS, true)
            .await
            .unwrap();
        let backend = stanchion_jobs::open(&store);
        Self {
            subject: Subject::new(store, Arc::clone(&backend), backend),
            time,
            fences: Vec::new(),
            jobs: BTreeMap::new(),
            _file: file,
        }
    }

    fn holder(&self) -> Holder {
        Holder {
            worker: Worker::new("w").unwrap(),
            lease: LeaseId(self.subject.ids.next()),
            lease_for: LEASE,
        }
    }

    fn job(&self, args: u8, unique: Option<usize>) -> NewJob {
        let kind = Kind::new("k").unwrap();
        let id = JobId(self.subject.ids.next());
        let queue = QueueName::new("q").unwrap();
        let key = Unique::key(&queue, &kind, &[args]);
        NewJob {
            unique: unique.map(|scope| Unique {
                key,
                scope: UniqueScope::ALL[scope],
            }),
            policy: Policy {
                max_lost_leases: 2,
                ..Policy::default()
            },
            ..NewJob::new(id, kind, queue, Args::of(&args).unwrap())
        }
    }

    /// Whether this is the fence of a running job.
    fn holds(&self, fence: Fence) -> bool {
        let job = self.jobs.get(&fence.job);
        job.is_some_and(|job| job.state == State::Running && job.attempt == fence.attempt)
    }

    fn claim(&self, jobs: u32, starts: bool) -> Claim {
        let quota = Quota {
            queue: QueueName::new("q").unwrap(),
            priority: Priority::NORMAL,
            jobs,
        };
        Claim {
            holder: self.holder(),
            quotas: vec![quota],
            max_jobs: jobs,
            starts,
        }
    }

    /// Makes a call, and checks its result and its effect on all jobs.
    async fn step(&mut self, step: Step) {
        self.call(step.clone()).await;
        self.check(&step).await;
    }

    async fn call(&mut self, step: Step) {
        let backend = Arc::clone(&self.subject.backend);
        let find = |index: usize| self.fences.get(index % self.fences.len().max(1)).copied();
        match step {
            Step::Enqueue { args, unique } => {
                let job = self.job(args, unique);
                backend.enqueue(vec![job]).await.unwrap();
            }
            Step::Claim { jobs, starts } => {
                let claimed = backend.claim(self.claim(jobs, starts)).await.unwrap();
                assert!(claimed.len() <= jobs as usize);
                self.fences.extend(claimed.iter().map(|one| one.fence));
            }
            Step::ClaimSuspected => {
                let queues = vec![QueueName::new("q").unwrap()];
                let claimed = backend
                    .claim_suspected(queues, self.holder())
                    .await
                    .unwrap();
                self.fences.extend(claimed.map(|one| one.fence));
            }
            Step::Wait { seconds } => self.time.advance(Duration::from_secs(seconds)),
            Step::Rescue { limit } => {
                let rescued = backend.rescue(RescueRules::default(), limit).await.unwrap();
                assert!(rescued.len() <= limit as usize);
            }
            Step::Requeue { limit } => {
                let range = Range::After(None, limit);
                let dead = backend.summaries(Scan { dead: true, range }).await.unwrap();
                let requeue = Requeue {
                    ids: dead.iter().map(|job| job.id).collect(),
                    edit: None,
                    dry_run: false,
                };
                backend.requeue(requeue).await.unwrap();
            }
            Step::Unpark => {
                let queue = QueueName::new("q").unwrap();
                let kind = Kind::new("k").unwrap();
                backend.unpark(vec![queue], vec![kind], 5).await.unwrap();
            }
            Step::WithFence { fence, call } => {
                if let Some(fence) = find(fence) {
                    self.call_with_fence(call, fence).await;
                }
            }
        }
    }

    async fn call_with_fence(&self, call: FencedCall, fence: Fence) {
        let backend = &self.subject.backend;
        match call {
            FencedCall::Start => {
                let verdicts = backend.start(vec![fence]).await.unwrap();
                assert_eq!(verdicts == [Verdict::Held], self.holds(fence));
            }
            FencedCall::Settle(number) => {
                let outcome = outcome(number);
                let verdicts = backend.settle(vec![Settlement { fence, outcome }]).await;
                assert_eq!(verdicts.unwrap() == [Verdict::Held], self.holds(fence));
            }
            FencedCall::Renew => {
                let heartbeat = Heartbeat {
                    fence,
                    progress: None,
                };
                let statuses = backend.renew(vec![heartbeat], LEASE).await.unwrap();
                assert_eq!(statuses != [LeaseStatus::Lost], self.holds(fence));
            }
            FencedCall::Cancel => _ = backend.cancel(fence.job).await.unwrap(),
        }
    }

    /// Compares the jobs with those before the step.
    async fn check(&mut self, step: &Step) {
        let page = self.subject.backend.jobs(Filter::default(), None, 1_000);
        let jobs = page.await.unwrap().jobs;
        let now: BTreeMap<JobId, JobRow> = jobs.into_iter().map(|job| (job.id, job)).collect();
        for (id, before) in &self.jobs {
            let after = now.get(id).unwrap_or_else(|| panic!("{step:?} lost {id}"));
            let moved =
                |(from, _, to): &(State, _, State)| (*from, *to) == (before.state, after.state);
            let is_allowed = before.state == after.state || TRANSITIONS.iter().any(moved);
            assert!(is_allowed, "{step:?}: {before:?} became {after:?}");
            let began = before.state != State::Running && after.state == State::Running;
            assert_eq!(after.attempt, before.attempt + u32::from(began), "{step:?}");
            if before.state.is_final() && after.state.is_final() {
                assert_eq!(before, after, "{step:?} changed a job that had ended");
            }
            let is_tolerated = after.lost_leases <= u32::from(after.policy.max_lost_leases);
            assert!(!is_tolerated || after.reason != Some(Reason::LostLease));
        }
        self.jobs = now;
    }

    /// Works until all jobs have ended.
    async fn finish(&mut self) {
        for _ in 0..500 {
            self.time.advance(LONG);
            self.step(Step::Rescue { limit: 100 }).await;
            self.step(Step::Unpark).await;
            let jobs = 9;
            let starts = true;
            self.step(Step::Claim { jobs, starts }).await;
            self.step(Step::ClaimSuspected).await;
            let running: Vec<usize> = (0..self.fences.len())
                .filter(|fence| self.holds(self.fences[*fence]))
                .collect();
            let have_ended = self.jobs.values().all(|job| job.state.is_final());
            if running.is_empty() && have_ended {
                return;
            }
            for fence in running {
                let call = FencedCall::Settle(0);
                self.step(Step::WithFence { fence, call }).await;
            }
        }
        panic!("some jobs do not end: {:?}", self.jobs);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: small_or_large(16, 48), max_shrink_iters: 200, ..ProptestConfig::default() })]

    #[test]
    fn jobs_make_only_the_transitions_of_the_table_and_all_end(steps in steps()) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let mut queue = Queue::new().await;
            for step in steps {
                queue.step(step).await;
            }
            queue.finish().await;
        });
    }
}
