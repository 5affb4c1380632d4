//! Number of jobs that fit beside the running ones. Pure.

use super::WorkerConfig;
use crate::work::Weight;

/// Resources of a worker and their use.
#[derive(Clone, Copy, Debug)]
pub(super) struct Capacity {
    total: Weight,
    concurrency: usize,
    running: usize,
    /// Number of the running jobs that have lent their weight to others.
    weightless: usize,
    used: Weight,
    /// Largest weight of a kind in each resource.
    largest: Weight,
    /// Average weight of the last jobs.
    typical: Weight,
}

/// Free slots of a worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FreeSlots {
    /// Number of jobs to claim.
    pub(super) jobs: u32,
    /// Whether jobs of every kind will fit.
    pub(super) fits_all: bool,
}

impl Capacity {
    pub(super) fn new(config: &WorkerConfig, weights: impl Iterator<Item = Weight>) -> Self {
        let largest = weights.fold(NOTHING, |one, other| {
            combine(one, other, u32::max, u64::max)
        });
        Self {
            total: config.capacity,
            concurrency: config.concurrency.max(1),
            running: 0,
            weightless: 0,
            used: NOTHING,
            largest,
            typical: largest,
        }
    }

    /// Reserves the resources for a job and returns whether it fits. A job that needs more than all
    /// resources fits if no other job uses any.
    pub(super) fn take(&mut self, weight: Weight) -> bool {
        let used = combine(self.used, weight, u32::saturating_add, u64::saturating_add);
        let is_within = used.cpu_millis <= self.total.cpu_millis
            && used.memory_bytes <= self.total.memory_bytes;
        let fits = self.running < self.concurrency && (is_within || self.is_idle());
        if fits {
            self.running += 1;
            self.used = used;
            self.typical = combine(
                self.typical,
                weight,
                |old, new| (old / 8 * 7).saturating_add(new / 8),
                |old, new| (old / 8 * 7).saturating_add(new / 8),
            );
        }
        fits
    }

    pub(super) fn release(&mut self, weight: Weight) {
        self.running = self.running.saturating_sub(1);
        self.used = combine(self.used, weight, u32::saturating_sub, u64::saturating_sub);
    }

    /// Frees the resources of a job that keeps running.
    pub(super) fn lend(&mut self, weight: Weight) {
        self.weightless += 1;
        self.used = combine(self.used, weight, u32::saturating_sub, u64::saturating_sub);
    }

    /// Undoes [`Capacity::lend`], even if the weight no longer fits. No further job starts until
    /// the excess is gone.
    pub(super) fn reclaim(&mut self, weight: Weight) {
        self.weightless = self.weightless.saturating_sub(1);
        self.used = combine(self.used, weight, u32::saturating_add, u64::saturating_add);
    }

    fn is_idle(&self) -> bool {
        self.running == self.weightless
    }

    pub(super) fn free_slots(&self) -> FreeSlots {
        let slots = self.concurrency.saturating_sub(self.running);
        let max_jobs = slots.min(self.fitting(self.typical));
        // An idle worker takes at least one job, even if the job needs more than the capacity.
        let jobs = if self.is_idle() && slots > 0 {
            max_jobs.max(1)
        } else {
            max_jobs
        };
        FreeSlots {
            jobs: u32::try_from(jobs).unwrap_or(u32::MAX),
            fits_all: jobs <= self.fitting(self.largest) || (self.is_idle() && jobs == 1),
        }
    }

    /// Returns how many jobs of this weight fit.
    fn fitting(&self, weight: Weight) -> usize {
        let free = combine(
            self.total,
            self.used,
            u32::saturating_sub,
            u64::saturating_sub,
        );
        let by_cpu = free.cpu_millis.checked_div(weight.cpu_millis);
        let by_memory = free.memory_bytes.checked_div(weight.memory_bytes);
        let by_memory = by_memory.map_or(usize::MAX, |n| usize::try_from(n).unwrap_or(usize::MAX));
        by_cpu.map_or(usize::MAX, |n| n as usize).min(by_memory)
    }
}

const NOTHING: Weight = Weight {
    cpu_millis: 0,
    memory_bytes: 0,
};

fn combine(
    one: Weight,
    other: Weight,
    cpu: fn(u32, u32) -> u32,
    memory: fn(u64, u64) -> u64,
) -> Weight {
    Weight {
        cpu_millis: cpu(one.cpu_millis, other.cpu_millis),
        memory_bytes: memory(one.memory_bytes, other.memory_bytes),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::model::Worker;

    fn cpu(cpu_millis: u32) -> Weight {
        Weight {
            cpu_millis,
            memory_bytes: 1,
        }
    }

    /// A capacity of one core and 1000 bytes, for jobs of this weight.
    fn capacity(concurrency: usize, weight: Weight) -> Capacity {
        let config = WorkerConfig {
            concurrency,
            capacity: Weight {
                cpu_millis: 1000,
                memory_bytes: 1000,
            },
            ..WorkerConfig::new(Worker::new("worker").unwrap(), Vec::new())
        };
        Capacity::new(&config, [weight].into_iter())
    }

    fn free(jobs: u32) -> FreeSlots {
        FreeSlots {
            jobs,
            fits_all: true,
        }
    }

    #[test]
    fn free_slots_are_limited_by_number_and_by_weight() {
        let mut by_weight = capacity(8, cpu(250));
        assert_eq!(by_weight.free_slots(), free(4));
        assert!(by_weight.take(cpu(250)));
        assert_eq!(by_weight.free_slots(), free(3));
        assert_eq!(capacity(2, cpu(250)).free_slots(), free(2));
    }

    #[test]
    fn a_job_that_needs_more_than_all_resources_runs_alone() {
        let mut capacity = capacity(8, cpu(5000));
        assert_eq!(capacity.free_slots(), free(1));
        assert!(capacity.take(cpu(5000)));
        assert!(!capacity.take(cpu(1)));
        assert_eq!(capacity.free_slots().jobs, 0);
        capacity.release(cpu(5000));
        assert!(capacity.take(cpu(1)));
    }

    #[test]
    fn a_lent_weight_makes_room_until_it_is_reclaimed() {
        for weight in [cpu(1000), cpu(5000)] {
            let mut capacity = capacity(2, weight);
            assert!(capacity.take(weight));
            capacity.lend(weight);
            assert_eq!(capacity.free_slots(), free(1));
            assert!(capacity.take(weight));
            capacity.lend(weight);
            assert_eq!(capacity.free_slots().jobs, 0, "both still count as jobs");

            capacity.reclaim(weight);
            capacity.reclaim(weight);
            capacity.release(weight);
            assert_eq!(capacity.free_slots().jobs, 0);
            capacity.release(weight);
            assert_eq!(capacity.free_slots(), free(1));
        }
    }

    proptest! {
        #[test]
        fn running_jobs_never_exceed_the_capacity(
            concurrency in 1..10_usize,
            steps in proptest::collection::vec((0..1500_u32, 0..1500_u64, any::<bool>()), 1..100),
        ) {
            let mut capacity = capacity(concurrency, NOTHING);
            let mut running: Vec<Weight> = Vec::new();
            for (cpu_millis, memory_bytes, ends) in steps {
                let weight = Weight { cpu_millis, memory_bytes };
                if ends && !running.is_empty() {
                    capacity.release(running.swap_remove(0));
                } else if capacity.take(weight) {
                    running.push(weight);
                }
                let cpu: u32 = running.iter().map(|one| one.cpu_millis).sum();
                let memory: u64 = running.iter().map(|one| one.memory_bytes).sum();
                prop_assert_eq!(capacity.used, Weight { cpu_millis: cpu, memory_bytes: memory });
                prop_assert_eq!(capacity.running, running.len());
                prop_assert!(running.len() <= concurrency);
                prop_assert!((cpu <= 1000 && memory <= 1000) || running.len() == 1);
                prop_assert!(capacity.free_slots().jobs as usize <= concurrency);
            }
        }
    }
}
