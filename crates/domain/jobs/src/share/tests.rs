use std::collections::{HashMap, VecDeque};

use proptest::prelude::*;
use stanchion_kernel::Timestamp;
use stanchion_testkit::small_or_large;

use super::*;
use crate::backend::Throttled;
use crate::model::Priority;

const README: &str = include_str!("../../README.md");
const MINUTE: Duration = Duration::from_mins(1);

/// A queue with a priority.
type Source = (QueueName, Priority);

/// Queues that return the requested jobs.
#[derive(Default)]
struct Queues {
    /// Times from which the waiting jobs could be claimed.
    waiting: HashMap<Source, VecDeque<Duration>>,
    /// Tokens of the queues that have a rate.
    tokens: HashMap<QueueName, usize>,
    now: Duration,
}

fn names(queues: usize) -> Vec<QueueName> {
    let names = (0..queues).map(|n| QueueName::new(&format!("q{n}")).unwrap());
    names.collect()
}

fn source(queue: usize, level: u8) -> Source {
    (
        names(queue + 1).remove(queue),
        Priority::new(level).unwrap(),
    )
}

fn sources(queues: usize) -> impl Iterator<Item = Source> {
    let names = names(queues).into_iter();
    names.flat_map(|name| Priority::all().map(move |priority| (name.clone(), priority)))
}

fn share((_, priority): &Source) -> u64 {
    SHARES_PERMILLE[usize::from(priority.level())]
}

fn moment(since_start: Duration) -> Timestamp {
    Timestamp::default().saturating_add(since_start)
}

impl Queues {
    /// Adds jobs to each source.
    fn add(&mut self, to: impl IntoIterator<Item = Source>, jobs: usize, since: Duration) {
        for source in to {
            let waiting = self.waiting.entry(source).or_default();
            waiting.extend(std::iter::repeat_n(since, jobs));
        }
    }

    fn claim(&mut self, request: &Request) -> Batch {
        let mut claimed = Vec::new();
        for quota in &request.quotas {
            let source = (quota.queue.clone(), quota.priority);
            let Some(waiting) = self.waiting.get_mut(&source) else {
                continue;
            };
            let room = (request.max_jobs as usize - claimed.len()).min(quota.jobs as usize);
            let mut count = room.min(waiting.len());
            if let Some(tokens) = self.tokens.get_mut(&quota.queue) {
                count = count.min(*tokens);
                *tokens -= count;
            }
            let jobs = waiting.drain(..count);
            claimed.extend(jobs.map(|since| Claimed {
                queue: quota.queue.clone(),
                priority: quota.priority,
                run_at: moment(since),
                claimed_at: moment(self.now),
                ..Claimed::example()
            }));
        }
        let empty = self.tokens.iter().filter(|(_, tokens)| **tokens == 0);
        let throttled = empty.map(|(queue, _)| Throttled {
            queue: queue.clone(),
            next_token: MINUTE,
        });
        Batch {
            jobs: claimed,
            throttled: throttled.collect(),
            is_worker_full: false,
        }
    }

    /// Claims up to `max_jobs` jobs, with as many requests as the shares ask for. Returns the
    /// sources of the jobs.
    fn fill(&mut self, shares: &mut Shares, max_jobs: u32) -> Vec<Source> {
        let mut all = Vec::new();
        let mut left = max_jobs;
        while left > 0 {
            let request = shares.request(left, self.now);
            let claimed = self.claim(&request);
            left = shares.record(&request, &claimed, self.now);
            all.extend(
                claimed
                    .jobs
                    .into_iter()
                    .map(|job| (job.queue, job.priority)),
            );
        }
        all
    }

    fn is_empty(&self) -> bool {
        self.waiting.values().all(VecDeque::is_empty)
    }
}

#[test]
fn a_queue_with_a_rate_keeps_the_shares_of_its_priorities() {
    let mut queues = Queues::default();
    queues.add([source(0, 0), source(0, 9)], 2000, Duration::ZERO);
    let mut shares = Shares::new(&names(1), Duration::MAX);
    queues.fill(&mut shares, 1);
    let mut claimed = Vec::new();
    for _ in 0..920 {
        queues.tokens.insert(names(1).remove(0), 1);
        claimed.extend(queues.fill(&mut shares, 100));
        assert_eq!(queues.fill(&mut shares, 100), []);
    }
    // The weights are 440 and 20.
    let least_urgent = count(&claimed, &source(0, 9));
    assert!((38..=42).contains(&least_urgent), "{least_urgent}");
}

#[test]
fn a_queue_without_tokens_takes_no_turns_from_others_and_saves_none_up() {
    let mut queues = Queues::default();
    queues.add(
        [source(0, 4), source(1, 4), source(2, 4)],
        2000,
        Duration::ZERO,
    );
    let mut shares = Shares::new(&names(3), Duration::MAX);
    queues.fill(&mut shares, 30);
    queues.tokens.insert(source(0, 4).0, 0);
    let mut claimed = Vec::new();
    for _ in 0..100 {
        // The second queue has a rate too, but a token for each claim.
        queues.tokens.insert(source(1, 4).0, 1);
        claimed.extend(queues.fill(&mut shares, 1));
    }
    for queue in [1, 2] {
        let jobs = count(&claimed, &source(queue, 4));
        assert!((45..=55).contains(&jobs), "{queue}: {jobs}");
    }
    queues.tokens.clear();
    queues.fill(&mut shares, 3);
    let claimed = queues.fill(&mut shares, 30);
    assert!(count(&claimed, &source(0, 4)) <= 11, "{claimed:?}");
}

fn count(claimed: &[Source], source: &Source) -> u64 {
    claimed.iter().filter(|one| *one == source).count() as u64
}

/// Creates shares after some claims, in which some priorities were empty and others had more than
/// their share.
fn used(queues: usize, past: &[(u8, u8, u16)], aging: Duration) -> (Shares, Duration) {
    let mut shares = Shares::new(&names(queues), aging);
    let mut world = Queues::default();
    for (queue, level, jobs) in past {
        let source = source(usize::from(*queue) % queues, level % 10);
        world.add([source], usize::from(*jobs), world.now);
        world.fill(&mut shares, u32::from(*jobs / 2 + 1));
        world.now += Duration::from_secs(u64::from(*jobs));
    }
    (shares, world.now)
}

fn lead(shares: &Shares, (name, priority): &Source) -> u64 {
    let mut queues = shares.queues.iter();
    queues
        .find(|queue| queue.name == *name)
        .unwrap()
        .lead(*priority)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(small_or_large(12, 48)))]
    #[test]
    fn every_priority_gets_its_share_over_a_long_run_from_any_start(
        queues in 1..3_usize,
        past in proptest::collection::vec((0..3_u8, 0..10_u8, 0..300_u16), 0..12),
        batches in proptest::collection::vec(1..60_u32, 8),
        waited_s in proptest::collection::vec(0..1200_u64, 10),
    ) {
        let (mut shares, now) = used(queues, &past, MINUTE);
        let mut world = Queues { now, ..Queues::default() };
        world.now += Duration::from_hours(1);
        let leads: HashMap<_, _> = sources(queues).map(|one| (one.clone(), lead(&shares, &one))).collect();
        // A priority can have had all jobs of one claim, but not more.
        let largest = past.iter().map(|(.., jobs)| u64::from(jobs / 2 + 1)).max().unwrap_or(0);
        prop_assert!(leads.values().all(|lead| *lead <= 2 * largest + 2), "{:?}", leads);
        for (source, waited) in sources(queues).zip(waited_s.iter().cycle()) {
            let since = world.now - Duration::from_secs(*waited);
            world.add([source], 6000, since);
        }
        let mut claimed = Vec::new();
        for max_jobs in batches.iter().cycle() {
            let got = world.fill(&mut shares, *max_jobs);
            prop_assert_eq!(got.len(), *max_jobs as usize);
            claimed.extend(got);
            world.now += Duration::from_secs(1);
            if claimed.len() > 8000 {
                break;
            }
        }
        let of_queue = claimed.len() as u64 / queues as u64;
        for source in sources(queues) {
            // The tolerance covers one turn of each priority and the last claim.
            let got = count(&claimed, &source) + leads[&source];
            let least = of_queue * share(&source) / 1000;
            prop_assert!(got + 30 >= least, "{:?}: {} of {}", source, got, of_queue);
        }
    }

    #[test]
    fn a_claim_is_filled_while_jobs_wait(
        steps in proptest::collection::vec((0..2_u8, 0..10_u8, 0..40_usize, 1..30_u32), 1..60),
    ) {
        let mut shares = Shares::new(&names(2), MINUTE);
        let mut world = Queues::default();
        for (queue, level, jobs, max_jobs) in steps {
            world.add([source(queue.into(), level)], jobs, world.now);
            let got = world.fill(&mut shares, max_jobs);
            prop_assert!(got.len() <= max_jobs as usize);
            // Jobs of a priority that counted as empty may be found by the next claim only.
            let more = world.fill(&mut shares, max_jobs);
            prop_assert!(!more.is_empty() || world.is_empty());
        }
    }
}

/// One queue with a thousand jobs of each priority.
fn full() -> (Shares, Queues) {
    let mut world = Queues::default();
    world.add(sources(1), 1000, Duration::ZERO);
    (Shares::new(&names(1), MINUTE), world)
}

#[test]
fn an_unused_share_goes_to_the_others_at_once() {
    let (mut shares, mut world) = full();
    for _ in 0..10 {
        assert_eq!(world.fill(&mut shares, 100).len(), 100);
    }
    for level in 0..9 {
        world.waiting.remove(&source(0, level));
    }
    let claimed = world.fill(&mut shares, 100);
    assert_eq!(count(&claimed, &source(0, 9)), 100, "in the same claim");
}

#[test]
fn a_worker_that_claims_single_jobs_keeps_the_shares() {
    let (mut shares, mut world) = full();
    let claimed: Vec<_> = (0..2000).flat_map(|_| world.fill(&mut shares, 1)).collect();
    for source in sources(1) {
        assert!(
            count(&claimed, &source) + 2 >= 2 * share(&source),
            "{source:?}"
        );
    }
}

#[test]
fn a_job_of_an_idle_priority_is_next() {
    let mut shares = Shares::new(&names(1), MINUTE);
    let mut world = Queues::default();
    world.add([source(0, 4)], 10_000, Duration::ZERO);
    for _ in 0..20 {
        world.fill(&mut shares, 8);
    }
    world.add([source(0, 9)], 1, Duration::ZERO);
    assert_eq!(world.fill(&mut shares, 1), [source(0, 9)]);
}

/// Number of jobs in a thousand from the least urgent priority, if only its jobs have waited for an
/// hour.
fn aged_jobs(aging: Duration) -> u64 {
    let mut shares = Shares::new(&names(1), aging);
    let mut world = Queues {
        now: Duration::from_hours(1),
        ..Queues::default()
    };
    world.add([source(0, 9)], 2000, Duration::ZERO);
    world.add(sources(1).take(9), 2000, world.now);
    let claimed: Vec<_> = (0..100).flat_map(|_| world.fill(&mut shares, 10)).collect();
    assert!(count(&claimed, &source(0, 0)) + 10 >= SHARES_PERMILLE[0]);
    count(&claimed, &source(0, 9))
}

#[test]
fn old_jobs_come_sooner_unless_aging_is_disabled() {
    let aged = SHARES_PERMILLE[9] + FREE_PERMILLE;
    assert!(aged_jobs(MINUTE) + 10 >= aged);
    assert!(aged_jobs(Duration::MAX) <= SHARES_PERMILLE[9] + 10);
}

#[test]
fn the_shares_add_up_to_the_whole() {
    assert_eq!(SHARES_PERMILLE.iter().sum::<u64>() + FREE_PERMILLE, 1000);
}

#[test]
fn the_table_in_the_readme_has_the_shares() {
    let row = README.lines().find(|line| line.starts_with("| share |"));
    let cells = row.unwrap().split('|').skip(2);
    let shown: Vec<u64> = cells
        .filter_map(|cell| cell.trim().strip_suffix(" %")?.parse().ok())
        .map(|percent: u64| percent * 10)
        .collect();
    let shares = SHARES_PERMILLE.iter().chain([&FREE_PERMILLE]);
    assert!(shown.iter().eq(shares), "{shown:?}");
}
