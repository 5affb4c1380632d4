//! Metrics of Stanchion that the runbook checks.

use crate::CauseKind::{self, *};
use crate::conventions::{MEGABYTES, MILLIS, PER_SECOND, PERCENT, Unit};

/// Computation of a series from Prometheus metrics.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Formula {
    Gauge,
    /// Increase per second.
    Rate,
    /// Mean of a histogram.
    Mean,
    /// Share of a counter's increase that matches a selector.
    Share(&'static str),
    /// Quotient with another gauge.
    Per(&'static str),
    /// One minus the quotient with another gauge.
    Rest(&'static str),
}

/// A metric of Stanchion that the runbook checks.
#[derive(Debug)]
pub(crate) struct Signal {
    /// Name of the series in the window.
    pub(crate) name: &'static str,
    /// Name for readers, and its unit.
    pub(crate) title: (&'static str, Unit),
    pub(crate) kind: CauseKind,
    /// Smallest value that can be evidence.
    pub(crate) threshold: f64,
    pub(crate) formula: Formula,
    /// Prometheus metric, optionally with one label selector.
    pub(crate) source: &'static str,
    /// Label that separates the series; may be empty.
    pub(crate) by: &'static str,
}

const fn signal(
    name: &'static str,
    title: (&'static str, Unit),
    kind: CauseKind,
    threshold: f64,
    formula: Formula,
    source: &'static str,
    by: &'static str,
) -> Signal {
    Signal {
        name,
        title,
        kind,
        threshold,
        formula,
        source,
        by,
    }
}

pub(crate) const SWITCH: &str = "switch_enabled";
pub(crate) const STREAMS: &str = "imports_and_exports";
pub(crate) const BACKLOG: &str = "waiting_jobs";
pub(crate) const POOL_WAIT: &str = "pool_wait_seconds";
pub(crate) const WRITE_LOCK_WAIT: &str = "write_lock_wait_seconds";
pub(crate) const MIN_WRITE_LOCK_WAIT: f64 = 0.05;
pub(crate) const LOCK_WAITERS: &str = "lock_waiters";
pub(crate) const CPU: &str = "cpu_used_share";
pub(crate) const CPU_WAIT: &str = "threads_waiting_for_cpu";
pub(crate) const MEMORY: &str = "memory_used_bytes";
pub(crate) const STATEMENTS: &str = "statement_seconds";
pub(crate) const JOB_WAIT: &str = "job_wait_seconds";

#[rustfmt::skip]
pub(crate) const SIGNALS: &[Signal] = &[
    signal(SWITCH, ("State of the switch", ("", 1.0)),
        ExpensiveFeature, 1.0, Formula::Gauge, "stanchion_guard_switch_enabled", "switch"),
    signal(STREAMS, ("Running imports and exports", ("", 1.0)),
        RelatedChange, 1.0, Formula::Gauge, "stanchion_http_streams_in_flight", ""),
    signal(CPU_WAIT, ("Wait for a CPU", ("threads", 1.0)),
        CpuLoad, 0.5, Formula::Gauge, "stanchion_cpu_waiting_threads", ""),
    signal("cpu_throttled_share", ("CPU throttling", PERCENT),
        CpuLoad, 0.25, Formula::Gauge, "stanchion_cpu_throttled_ratio", ""),
    signal(CPU, ("CPU utilization", PERCENT),
        CpuLoad, 0.8, Formula::Gauge, "stanchion_cpu_used_ratio", ""),
    // Without a known limit, no amount is evidence.
    signal(MEMORY, ("Memory in use", MEGABYTES),
        MemoryPressure, f64::INFINITY, Formula::Gauge, "process_resident_memory_bytes", ""),
    signal("memory_stall_share", ("Time stalled on memory", PERCENT),
        MemoryPressure, 0.1, Formula::Gauge, "stanchion_memory_stalled_ratio", ""),
    signal("disk_stall_share", ("Time stalled on the disk", PERCENT),
        IoSaturation, 0.5, Formula::Gauge, "stanchion_io_stalled_ratio", ""),
    signal("open_files_share", ("Used file descriptors", PERCENT),
        IoSaturation, 0.8, Formula::Per("process_max_fds"), "process_open_fds", ""),
    signal("disk_used_share", ("Used disk space", PERCENT),
        IoSaturation, 0.8, Formula::Rest("stanchion_disk_size_bytes"), "stanchion_disk_available_bytes", "directory"),
    signal(STATEMENTS, ("Mean statement duration", MILLIS),
        SlowStatement, 0.02, Formula::Mean, "stanchion_db_statement_seconds", "statement"),
    signal(POOL_WAIT, ("Mean wait for a connection", MILLIS),
        PoolExhaustion, 0.01, Formula::Mean, "stanchion_db_pool_wait_seconds{lane!=\"sqlite-write\"}", "lane"),
    signal(WRITE_LOCK_WAIT, ("Mean wait for the write lock", MILLIS),
        LockPileUp, MIN_WRITE_LOCK_WAIT, Formula::Mean, "stanchion_db_pool_wait_seconds{lane=\"sqlite-write\"}", ""),
    signal("database_unreachable", ("Time without a connection to the database", PERCENT),
        DatabaseDown, 1.0, Formula::Gauge, "stanchion_db_unreachable", ""),
    signal(LOCK_WAITERS, ("Wait for locks", ("transactions", 1.0)),
        LockPileUp, 1.0, Formula::Gauge, "stanchion_db_lock_waiters", ""),
    signal("locked_skus", ("Locked stock", ("SKUs", 1.0)),
        LockPileUp, 1.0, Formula::Gauge, "stanchion_stock_locked_skus", ""),
    signal("cache_miss_share", ("Cache miss ratio", PERCENT),
        ColdCache, 0.1, Formula::Share("outcome=\"miss\""), "stanchion_cache_reads_total", "cache"),
    signal(BACKLOG, ("Backlog", ("jobs", 1.0)),
        QueueBacklog, 20.0, Formula::Gauge, "stanchion_jobs_backlog", "queue"),
    signal("oldest_job_seconds", ("Age of the oldest job", MILLIS),
        QueueBacklog, 5.0, Formula::Gauge, "stanchion_jobs_oldest_age_seconds", "queue"),
    signal(JOB_WAIT, ("Mean wait of a job", MILLIS),
        QueueBacklog, 1.0, Formula::Mean, "stanchion_jobs_wait_seconds", "queue"),
    signal("job_run_seconds", ("Mean running time of a job", MILLIS),
        QueueBacklog, 1.0, Formula::Mean, "stanchion_jobs_run_seconds", "queue"),
    signal("failed_attempts_share", ("Failed attempts of jobs", PERCENT),
        PoisonJobs, 0.2, Formula::Share("failed=\"true\""), "stanchion_jobs_attempts_total", "queue"),
    signal("shed_requests_per_second", ("Shed requests", PER_SECOND),
        Queueing, 1.0, Formula::Rate, "stanchion_guard_rejected_total", "class"),
    signal("database_round_trip_seconds", ("Round trip to the database", MILLIS),
        NetworkDelay, 0.01, Formula::Gauge, "stanchion_db_round_trip_seconds", ""),
    signal("limit_check_seconds", ("Mean duration of a rate limit check", MILLIS),
        SlowDependency, 0.005, Formula::Mean, "stanchion_limiter_check_duration_seconds", ""),
    signal("open_breakers", ("Open circuit breakers", ("", 1.0)),
        SlowDependency, 1.0, Formula::Gauge, "stanchion_breakers{state=\"open\"}", "dependency"),
];

impl Signal {
    pub(crate) fn named(name: &str) -> Option<&'static Self> {
        SIGNALS.iter().find(|signal| signal.name == name)
    }

    /// Splits the source into the metric and its selector.
    pub(crate) fn parts(&self) -> (&'static str, &'static str) {
        self.source
            .trim_end_matches('}')
            .split_once('{')
            .unwrap_or((self.source, ""))
    }

    pub(crate) fn promql(&self) -> String {
        let (metric, _) = self.parts();
        let source = self.source;
        let selector = &self.source[metric.len()..];
        let by = if self.by.is_empty() {
            String::new()
        } else {
            format!(" by ({}) ", self.by)
        };
        let rate = |suffix: &str| format!("sum{by}(rate({metric}{suffix}{selector}[1m]))");
        match self.formula {
            Formula::Gauge if self.by.is_empty() => source.to_owned(),
            Formula::Gauge => format!("sum by (instance, {}) ({source})", self.by),
            Formula::Rate => rate(""),
            Formula::Mean => format!("{} / {}", rate("_sum"), rate("_count")),
            // A counter of failures has no series before the first failure.
            Formula::Share(part) => {
                let part = rate(&format!("{{{part}}}"));
                let whole = rate("");
                format!("({part} or 0 * {whole}) / {whole}")
            }
            Formula::Per(whole) => format!("{source} / {whole}"),
            Formula::Rest(whole) => format!("1 - {source} / {whole}"),
        }
    }
}

/// Whether a word of a metric's name starts with one of the prefixes.
pub(crate) fn has_word(metric: &str, prefixes: &[&str]) -> bool {
    let starts = |word: &str, prefix: &str| {
        word.get(..prefix.len())
            .is_some_and(|start| start.eq_ignore_ascii_case(prefix))
    };
    metric
        .split(|c: char| !c.is_ascii_alphanumeric())
        .any(|word| prefixes.iter().any(|prefix| starts(word, prefix)))
}
