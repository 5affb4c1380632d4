use std::time::Duration;

use stanchion_jobs::load::Load;

use crate::random::Random;

/// Lease of the jobs: those of a dead worker wait again after it.
const LEASE: Duration = Duration::from_secs(10);
/// Time that a stopping worker has to finish its jobs before it returns them to the queue.
const GRACE: Duration = Duration::from_secs(20);

/// Workers and their queue.
#[derive(Debug)]
pub(super) struct Workers {
    random: Random,
    slots: usize,
    run_time: RunTime,
    workers: Vec<Worker>,
    /// Number of waiting jobs.
    pub(super) waiting: u64,
    /// Number of jobs that dead workers held, with the time at which their leases expire.
    held: Vec<(Duration, u64)>,
}

/// Distribution of the run time of jobs.
#[derive(Clone, Copy, Debug)]
pub(super) struct RunTime {
    pub(super) mean: Duration,
    /// Exponential distribution; otherwise uniform within half of the mean.
    pub(super) varies: bool,
}

#[derive(Debug)]
struct Worker {
    ready_at: Duration,
    /// Latest end of a worker that was told to stop.
    ends_at: Option<Duration>,
    /// Start and end of the running jobs.
    jobs: Vec<(Duration, Duration)>,
}

impl RunTime {
    fn draw(self, random: &Random) -> Duration {
        let chance = random.between(1, 1_000_000) as f64 / 1e6;
        let times = if self.varies {
            -chance.ln()
        } else {
            0.5 + chance
        };
        self.mean.mul_f64(times)
    }
}

impl Workers {
    pub(super) fn new(random: Random, slots: u32, run_time: RunTime) -> Self {
        Self {
            random,
            slots: slots as usize,
            run_time,
            workers: Vec::new(),
            waiting: 0,
            held: Vec::new(),
        }
    }

    /// Returns the number of jobs that workers hold, including dead workers whose leases have not
    /// expired.
    pub(super) fn in_flight(&self) -> u64 {
        let running = self.workers.iter().map(|worker| worker.jobs.len() as u64);
        running.sum::<u64>() + self.held.iter().map(|(_, jobs)| jobs).sum::<u64>()
    }

    /// Returns the number of workers that were not told to stop, including those that are still
    /// starting.
    pub(super) fn wanted(&self) -> usize {
        let wanted = self
            .workers
            .iter()
            .filter(|worker| worker.ends_at.is_none());
        wanted.count()
    }

    /// Starts or stops workers, those with the fewest jobs first. Returns how many of the stopped
    /// workers had jobs.
    pub(super) fn scale(&mut self, to: u32, now: Duration) -> u64 {
        let to = to as usize;
        while self.wanted() < to {
            let delay = self.random.millis(1000, 6000);
            self.workers.push(Worker {
                ready_at: now + delay,
                ends_at: None,
                jobs: Vec::new(),
            });
        }
        let mut interrupted = 0;
        while self.wanted() > to {
            let workers = self.workers.iter_mut();
            let running = workers.filter(|worker| worker.ends_at.is_none());
            if let Some(idlest) = running.min_by_key(|worker| worker.jobs.len()) {
                idlest.ends_at = Some(now + GRACE);
                interrupted += u64::from(!idlest.jobs.is_empty());
            }
        }
        interrupted
    }

    /// Kills half of the workers.
    pub(super) fn kill_half(&mut self, now: Duration) {
        let dead = self.workers.len() / 2;
        let held = self.workers.drain(..dead);
        let held = held.map(|worker| worker.jobs.len() as u64).sum();
        self.held.push((now + LEASE, held));
    }

    /// Ends and starts the jobs that are due; adds the ended ones to `load`.
    pub(super) fn work(&mut self, now: Duration, load: &mut Load) {
        let back = self.held.extract_if(.., |(at, _)| *at <= now);
        self.waiting += back.map(|(_, jobs)| jobs).sum::<u64>();
        for worker in &mut self.workers {
            for (began, ended) in worker.jobs.extract_if(.., |(_, ends)| *ends <= now) {
                load.served += 1;
                load.service += ended - began;
            }
        }
        let gone = self.workers.extract_if(.., |worker| {
            let ends = |at: Duration| at <= now || worker.jobs.is_empty();
            worker.ends_at.is_some_and(ends)
        });
        self.waiting += gone.map(|worker| worker.jobs.len() as u64).sum::<u64>();
        for worker in &mut self.workers {
            let up = worker.ready_at <= now && worker.ends_at.is_none();
            while up && self.waiting > 0 && worker.jobs.len() < self.slots {
                self.waiting -= 1;
                let takes = self.run_time.draw(&self.random);
                worker.jobs.push((now, now + takes));
            }
        }
    }
}
