//! The workers, the outage and the poison job, in small steps of time.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use stanchion_jobs::autoscale::{Autoscaler, Rules};
use stanchion_jobs::load::Load;
use stanchion_jobs::rescue::{LostLease, after_lost_lease};
use stanchion_jobs::{Event, Jitter, Policy, Priority};

use super::queue::{Job, Queue};
use super::worker::{Attempt, SLOTS, Worker};
use crate::random::Random;

/// Step of the simulation. It is also the duration of an attempt during the outage.
const TICK: Duration = Duration::from_millis(20);
/// Time in which every attempt fails, and counts as an ordinary failure. The import arrives at its
/// start.
pub(super) const OUTAGE: Range<Duration> = Duration::from_secs(10)..Duration::from_secs(50);
/// Time in which uploads arrive. The simulation goes on until all jobs have ended.
const UPLOADS: Range<Duration> = Duration::from_secs(5)..Duration::from_mins(4);
/// Mean time between two uploads of each priority.
const UPLOAD_GAPS: [(Priority, Duration); 2] = [
    (Priority::MOST_URGENT, Duration::from_secs(1)),
    (Priority::NORMAL, Duration::from_millis(250)),
];
/// Priority of the import.
pub(super) const BULK: Priority = Priority::LEAST_URGENT;

#[derive(Clone, Copy, Debug)]
pub(super) struct Simulation {
    pub(super) seed: u64,
    pub(super) imported_jobs: u32,
    pub(super) jitter: Jitter,
    pub(super) min_workers: u32,
    pub(super) max_workers: u32,
}

#[derive(Debug, Default)]
pub(super) struct Outcome {
    pub(super) failed_attempts: u64,
    /// Largest number of retries that became due within one second after the outage.
    pub(super) peak_retries: u64,
    /// Largest number of due jobs after the outage.
    pub(super) peak_backlog: u64,
    /// For each priority, the times for which due jobs waited for a worker after the outage.
    pub(super) waits: BTreeMap<Priority, Vec<Duration>>,
    pub(super) dead_letters: u64,
    pub(super) peak_workers: u64,
}

struct Run {
    random: Random,
    policy: Policy,
    queue: Queue,
    workers: Vec<Worker>,
    /// Load since the autoscaler's last measurement.
    load: Load,
    /// Retries that became due since that measurement.
    retries: u64,
    unfinished_jobs: usize,
    outcome: Outcome,
}

impl Simulation {
    pub(super) fn run(self) -> Outcome {
        let random = Random::new(self.seed);
        let mut arrivals = self.arrivals(&random).into_iter().peekable();
        let mut run = Run::new(random, self.jitter, arrivals.len());
        let mut autoscaler = Autoscaler::new(Rules {
            min: self.min_workers,
            max: self.max_workers,
            slots: SLOTS as u32,
            ..Rules::default()
        });
        let mut now = Duration::ZERO;
        while run.unfinished_jobs > 0 {
            while let Some(job) = arrivals.next_if(|job| job.run_at <= now) {
                run.load.arrived += 1;
                run.queue.add(job);
            }
            run.end_attempts(now);
            run.retries += run.queue.advance(now);
            run.start_attempts(now);
            if now.subsec_nanos() == 0 {
                let wanted = autoscaler.observe(now, &run.measure(now));
                run.scale(wanted as usize, now);
            }
            now += TICK;
        }
        run.outcome
    }

    /// Returns all jobs in the order of their arrival. The poison job arrives when the outage ends.
    fn arrivals(self, random: &Random) -> Vec<Job> {
        let job = |priority, run_at| Job {
            priority,
            run_time: random.millis(250, 750),
            is_poison: false,
            run_at,
            failures: 0,
            lone_losses: 0,
            group_limit: None,
        };
        let mut jobs = vec![Job {
            is_poison: true,
            ..job(Priority::NORMAL, OUTAGE.end)
        }];
        for (priority, mean_gap) in UPLOAD_GAPS {
            let mut next = UPLOADS.start + random.gap(mean_gap);
            while next < UPLOADS.end {
                jobs.push(job(priority, next));
                next += random.gap(mean_gap);
            }
        }
        jobs.extend((0..self.imported_jobs).map(|_| job(BULK, OUTAGE.start)));
        jobs.sort_by_key(|job| job.run_at);
        jobs
    }
}

impl Run {
    fn new(random: Random, jitter: Jitter, jobs: usize) -> Self {
        let mut policy = Policy::default();
        policy.backoff.jitter = jitter;
        Self {
            random,
            policy,
            queue: Queue::new(),
            workers: Vec::new(),
            load: Load::default(),
            retries: 0,
            unfinished_jobs: jobs,
            outcome: Outcome::default(),
        }
    }

    fn end_attempts(&mut self, now: Duration) {
        let mut ended = Vec::new();
        let mut crashed = Vec::new();
        for worker in &mut self.workers {
            let is_over = |attempt: &Attempt| attempt.ends_at <= now;
            let kills = |attempt: &Attempt| attempt.job.is_poison && is_over(attempt);
            if worker.running.iter().any(kills) {
                crashed.push(std::mem::replace(worker, Worker::start(&self.queue, now)));
            }
            ended.extend(worker.running.extract_if(.., |attempt| is_over(attempt)));
        }
        for attempt in ended {
            if attempt.fails {
                self.retry(attempt.job, now);
            } else {
                self.finish(&attempt.job);
            }
        }
        for worker in crashed {
            let leases = worker.running.len() as u32;
            for attempt in worker.running {
                self.rescue(attempt.job, leases, now + self.queue.worker_config.lease);
            }
        }
    }

    fn finish(&mut self, job: &Job) {
        self.unfinished_jobs -= 1;
        self.load.served += 1;
        self.load.service += job.run_time;
    }

    fn give_up(&mut self, job: &Job) {
        self.outcome.dead_letters += 1;
        self.finish(job);
    }

    fn retry(&mut self, mut job: Job, now: Duration) {
        self.outcome.failed_attempts += 1;
        let random = self.random.between(0, u64::MAX);
        job.run_at = now + self.policy.backoff.pause(job.failures, random);
        job.failures += 1;
        if job.failures < self.policy.max_attempts.into() {
            self.queue.add(job);
        } else {
            self.give_up(&job);
        }
    }

    /// Decides on a job whose worker has died with this number of leases.
    fn rescue(&mut self, mut job: Job, leases: u32, expires_at: Duration) {
        let lost = LostLease {
            policy: &self.policy,
            lone_losses: job.lone_losses,
            had_started: true,
            leases,
            cancel_requested: false,
        };
        let rescue = after_lost_lease(&lost, self.queue.worker_config.rules);
        if rescue.event == Event::GiveUp {
            self.give_up(&job);
            return;
        }
        job.lone_losses += u32::from(rescue.is_lone_loss);
        job.group_limit = Some(rescue.group_limit as usize);
        job.run_at = expires_at;
        self.queue.add(job);
    }

    fn start_attempts(&mut self, now: Duration) {
        let is_outage = OUTAGE.contains(&now);
        let ready = self.workers.iter_mut().filter(|one| one.is_ready(now));
        for (index, worker) in ready.enumerate() {
            // One worker stops taking other jobs, or it would never have room for a suspect that
            // must run alone.
            let jobs = if index == 0 && !self.queue.suspects.is_empty() {
                worker.claim_suspect(&mut self.queue).into_iter().collect()
            } else {
                worker.claim(&mut self.queue, now)
            };
            for job in jobs {
                if now >= OUTAGE.end {
                    let waits = self.outcome.waits.entry(job.priority).or_default();
                    waits.push(now - job.run_at);
                }
                worker.running.push(Attempt {
                    ends_at: now + if is_outage { TICK } else { job.run_time },
                    fails: is_outage,
                    job,
                });
            }
        }
    }

    /// Returns the load of the last second, and notes its peaks.
    fn measure(&mut self, now: Duration) -> Load {
        let backlog = self.queue.backlog() as u64;
        let retries = std::mem::take(&mut self.retries);
        let outcome = &mut self.outcome;
        if now > OUTAGE.end {
            outcome.peak_retries = outcome.peak_retries.max(retries);
            outcome.peak_backlog = outcome.peak_backlog.max(backlog);
        }
        outcome.peak_workers = outcome.peak_workers.max(self.workers.len() as u64);
        let in_flight: usize = self.workers.iter().map(|one| one.running.len()).sum();
        Load {
            backlog,
            in_flight: in_flight as u64,
            ..std::mem::take(&mut self.load)
        }
    }

    /// Starts workers, or stops idle ones.
    fn scale(&mut self, wanted: usize, now: Duration) {
        while self.workers.len() < wanted {
            self.workers.push(Worker::start(&self.queue, now));
        }
        while self.workers.len() > wanted
            && let Some(idle) = self.workers.iter().rposition(|one| one.running.is_empty())
        {
            self.workers.remove(idle);
        }
    }
}
