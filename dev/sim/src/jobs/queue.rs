//! A queue in memory, from which the real [`Shares`] choose the priorities.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use stanchion_jobs::backend::Batch;
use stanchion_jobs::share::Shares;
use stanchion_jobs::{
    Args, Claimed, Fence, InputHash, JobId, Kind, LeaseId, Policy, Priority, QueueName, Timestamp,
    Uuid, Worker, WorkerConfig,
};

const NAME: &str = "images";

#[derive(Clone, Debug)]
pub(super) struct Job {
    pub(super) priority: Priority,
    pub(super) run_time: Duration,
    pub(super) is_poison: bool,
    /// Time from which it can be claimed.
    pub(super) run_at: Duration,
    pub(super) failures: u32,
    /// Number of leases that it lost while it ran alone.
    pub(super) lone_losses: u32,
    /// For a job that is suspected of a crash, the largest number of jobs that its next worker may
    /// hold.
    pub(super) group_limit: Option<usize>,
}

pub(super) struct Queue {
    /// Jobs that are not due yet, by their time.
    scheduled: BTreeMap<Duration, Vec<Job>>,
    due: BTreeMap<Priority, VecDeque<Job>>,
    pub(super) suspects: VecDeque<Job>,
    /// The defaults of a real worker, for its lease and its aging of priorities.
    pub(super) worker_config: WorkerConfig,
    /// The fields of a claimed job that do not matter to the shares.
    template: Claimed,
}

impl Queue {
    pub(super) fn new() -> Self {
        let template = template();
        let worker = Worker::new(NAME).expect("a valid name");
        Self {
            scheduled: BTreeMap::new(),
            due: BTreeMap::new(),
            suspects: VecDeque::new(),
            worker_config: WorkerConfig::new(worker, vec![template.queue.clone()]),
            template,
        }
    }

    /// Creates the shares of a new worker.
    pub(super) fn shares(&self) -> Shares {
        Shares::new(&self.worker_config.queues, self.worker_config.aging)
    }

    pub(super) fn add(&mut self, job: Job) {
        self.scheduled.entry(job.run_at).or_default().push(job);
    }

    /// Lets workers claim the jobs whose time has come. Returns how many of them are retries after
    /// a failure.
    pub(super) fn advance(&mut self, now: Duration) -> u64 {
        let mut retries = 0;
        while let Some(next) = self.scheduled.first_entry()
            && *next.key() <= now
        {
            for job in next.remove() {
                if job.group_limit.is_some() {
                    self.suspects.push_back(job);
                } else {
                    retries += u64::from(job.failures > 0);
                    self.due.entry(job.priority).or_default().push_back(job);
                }
            }
        }
        retries
    }

    /// Returns the number of jobs that wait for a worker.
    pub(super) fn backlog(&self) -> usize {
        self.due.values().map(VecDeque::len).sum::<usize>() + self.suspects.len()
    }

    /// Claims up to `max_jobs` jobs that are not suspects.
    pub(super) fn claim(
        &mut self,
        shares: &mut Shares,
        max_jobs: usize,
        now: Duration,
    ) -> Vec<Job> {
        let mut jobs = Vec::new();
        if max_jobs == 0 || self.due.values().all(VecDeque::is_empty) {
            return jobs;
        }
        let request = shares.request(max_jobs as u32, now);
        for quota in &request.quotas {
            if let Some(due) = self.due.get_mut(&quota.priority) {
                let wanted = (quota.jobs as usize).min(max_jobs - jobs.len());
                jobs.extend(due.drain(..wanted.min(due.len())));
            }
        }
        let claimed = |job: &Job| Claimed {
            priority: job.priority,
            run_at: Timestamp::default().saturating_add(job.run_at),
            claimed_at: Timestamp::default().saturating_add(now),
            ..self.template.clone()
        };
        let batch = Batch {
            jobs: jobs.iter().map(claimed).collect(),
            ..Batch::default()
        };
        shares.record(&request, &batch, now);
        jobs
    }
}

fn template() -> Claimed {
    let job = JobId(Uuid::nil());
    Claimed {
        fence: Fence {
            job,
            attempt: 1,
            lease: LeaseId(Uuid::nil()),
        },
        kind: Kind::new(NAME).expect("a valid name"),
        queue: QueueName::new(NAME).expect("a valid name"),
        priority: Priority::NORMAL,
        args: Args::parse("{}").expect("valid JSON"),
        input: InputHash::of_job(job),
        policy: Policy::default(),
        failures: 0,
        lost_leases: 0,
        crashes: 0,
        traceparent: None,
        published_at: None,
        created_at: Timestamp::default(),
        run_at: Timestamp::default(),
        waiting_since: Timestamp::default(),
        claimed_at: Timestamp::default(),
        has_concurrency_key: false,
    }
}
