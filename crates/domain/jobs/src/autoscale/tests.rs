use proptest::prelude::*;

use super::*;

const RULES: Rules = Rules {
    min: 1,
    max: 20,
    slots: 2,
    drain: Duration::from_secs(60),
    smoothing: Duration::from_secs(10),
    scale_down_after: Duration::from_secs(30),
    headroom: 0.1,
    assumed_service: Duration::from_secs(1),
};

/// Load of one second in which all arrivals completed. Each job took half a second.
fn served(arrived: u64, backlog: u64) -> Load {
    Load {
        arrived,
        served: arrived,
        service: Duration::from_millis(500) * u32::try_from(arrived).unwrap(),
        backlog,
        ..Load::default()
    }
}

/// Load without arrivals and completions.
fn unchanged(backlog: u64, in_flight: u64) -> Load {
    Load {
        backlog,
        in_flight,
        ..Load::default()
    }
}

fn observe(scaler: &mut Autoscaler, at_s: u64, load: Load) -> u32 {
    scaler.observe(Duration::from_secs(at_s), &load)
}

/// Number of workers in each second of steady arrivals.
fn steady(scaler: &mut Autoscaler, seconds: std::ops::Range<u64>, arrived: u64) -> Vec<u32> {
    let workers = seconds.map(|at| observe(scaler, at, served(arrived, 0)));
    workers.collect()
}

#[test]
fn the_need_is_the_arrival_rate_and_a_part_of_the_backlog() {
    let drain = Duration::from_secs(60);
    assert!((need(10.0, 0.5, 0, drain) - 5.0).abs() < 1e-9);
    assert!((need(10.0, 0.5, 240, drain) - 7.0).abs() < 1e-9);
}

#[test]
fn steady_arrivals_get_the_workers_that_they_need() {
    let mut scaler = Autoscaler::new(RULES);
    let workers = steady(&mut scaler, 0..120, 30);
    // 30 jobs per second × 0.5 s = 15 concurrent jobs. Each worker runs two of them.
    assert_eq!(workers.last(), Some(&8));
    assert!(workers.is_sorted());
}

#[test]
fn workers_start_at_once_for_a_backlog_and_stop_after_a_delay() {
    let mut scaler = Autoscaler::new(RULES);
    let _learnt = steady(&mut scaler, 0..60, 3);
    assert_eq!(scaler.workers(), 1);
    assert_eq!(observe(&mut scaler, 60, served(3, 960)), 5);
    let held = steady(&mut scaler, 61..90, 3);
    assert!(held.iter().all(|workers| *workers == 5), "{held:?}");
    let after = steady(&mut scaler, 90..100, 3);
    assert_eq!(after.last(), Some(&1));
}

#[test]
fn a_need_around_an_integer_starts_and_stops_no_worker() {
    let mut scaler = Autoscaler::new(RULES);
    let _learnt = steady(&mut scaler, 0..200, 16);
    let before = scaler.workers();
    let wavering: Vec<_> = (200..2000)
        .map(|at| observe(&mut scaler, at, served(15 + at % 3, 0)))
        .collect();
    let changes = wavering.windows(2).filter(|pair| pair[0] != pair[1]);
    let changes = changes.count();
    assert!(changes <= 1, "{before} {changes}");
}

#[test]
fn a_burst_counts_as_backlog_and_not_as_a_rate() {
    let mut scaler = Autoscaler::new(RULES);
    let _learnt = steady(&mut scaler, 0..60, 3);
    let burst = Load {
        arrived: 963,
        ..served(3, 960)
    };
    // If the burst counted as an arrival rate of 96 jobs per second, the maximum number of workers
    // would be needed.
    let workers = [
        observe(&mut scaler, 60, burst),
        *steady(&mut scaler, 61..70, 3).last().unwrap(),
    ];
    assert!(
        workers.iter().all(|workers| (5..=6).contains(workers)),
        "{workers:?}"
    );
}

#[test]
fn a_run_time_is_assumed_until_a_job_has_ended() {
    let mut scaler = Autoscaler::new(RULES);
    // 600 jobs × 1 s (the assumed run time) / 60 s = 10 concurrent jobs.
    assert_eq!(observe(&mut scaler, 1, unchanged(600, 0)), 5);
}

#[test]
fn workers_are_kept_while_their_jobs_run() {
    let mut scaler = Autoscaler::new(Rules {
        assumed_service: RULES.drain,
        ..RULES
    });
    // 16 jobs × 60 s / 60 s = 16 concurrent jobs.
    assert_eq!(observe(&mut scaler, 0, unchanged(16, 0)), 8);
    let mut after = |at_s, in_flight| observe(&mut scaler, at_s, unchanged(0, in_flight));
    let held: Vec<u32> = (1..600).map(|at_s| after(at_s, 16)).collect();
    assert!(held.iter().all(|workers| *workers == 8), "{held:?}");
    let falling = [(600, 15), (601, 5), (602, 7), (603, 1), (604, 0)];
    let falling = falling.map(|(at_s, in_flight)| after(at_s, in_flight));
    assert_eq!(falling, [8, 3, 3, 1, 1]);
}

#[test]
fn running_jobs_start_no_worker() {
    let mut scaler = Autoscaler::new(RULES);
    let workers: Vec<u32> = (0..60)
        .map(|at_s| observe(&mut scaler, at_s, unchanged(0, 40)))
        .collect();
    assert!(workers.iter().all(|workers| *workers == 1), "{workers:?}");
}

#[test]
fn parked_jobs_need_one_worker() {
    let mut scaler = Autoscaler::new(Rules { min: 0, ..RULES });
    let mut load = Load::default();
    assert_eq!(observe(&mut scaler, 0, load), 0);
    load.parked = 500;
    assert_eq!(observe(&mut scaler, 1, load), 1);
}

#[test]
fn a_flood_of_blocked_jobs_needs_no_more_than_their_slots() {
    let mut scaler = Autoscaler::new(Rules {
        assumed_service: Duration::from_millis(500),
        ..RULES
    });
    let flood = Load {
        blocked: 100_000,
        contended_slots: 8,
        in_flight: 8,
        ..served(16, 0)
    };
    for at_s in 0..120 {
        assert_eq!(observe(&mut scaler, at_s, flood), 4);
    }
}

#[test]
fn a_long_wait_list_adds_only_its_slots_to_the_demand_of_other_jobs() {
    let mut scaler = Autoscaler::new(RULES);
    let load = Load {
        blocked: 100_000,
        contended_slots: 2,
        ..unchanged(600, 0)
    };
    observe(&mut scaler, 0, load);
    assert!((scaler.demand() - 12.0).abs() < 1e-9, "{scaler:?}");
}

proptest! {
    #[test]
    fn the_number_stays_within_its_bounds_for_any_load(
        min in 0..5_u32, max in 0..50_u32, slots in 0..4_u32,
        loads in proptest::collection::vec(
            (0..100_u64, any::<u64>(), any::<u64>(), any::<u64>(), any::<u64>(), any::<u64>()), 1..50,
        ),
    ) {
        let mut scaler = Autoscaler::new(Rules { min, max, slots, drain: Duration::ZERO, smoothing: Duration::ZERO, ..RULES });
        for (at_s, arrived, served, service_us, backlog, in_flight) in loads {
            let service = Duration::from_micros(service_us);
            let workers = observe(&mut scaler, at_s, Load { arrived, served, service, backlog, blocked: backlog, contended_slots: in_flight, in_flight, parked: backlog });
            prop_assert!(workers >= min && workers <= max.max(min).max(1));
            prop_assert_eq!(workers, scaler.workers());
            prop_assert!(scaler.lower_bounds.len() <= 2 + max as usize);
        }
    }
}
