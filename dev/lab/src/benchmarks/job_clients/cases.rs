//! What the benchmark measures, and its targets.

use std::time::Duration;

use crate::summary::{Summary, median};

/// The script that takes the measurements in one language.
pub(super) struct Script {
    pub interpreter: &'static str,
    pub file: &'static str,
    pub source: &'static str,
    /// The language's usual job queue on Redis.
    pub peer: &'static str,
    /// The script's name for that peer.
    pub peer_system: &'static str,
}

pub(super) const NODE: Script = Script {
    interpreter: "node",
    file: "jobs.cjs",
    source: include_str!("jobs.cjs"),
    peer: "BullMQ",
    peer_system: "bullmq",
};
pub(super) const PYTHON: Script = Script {
    interpreter: "venv/bin/python",
    file: "jobs.py",
    source: include_str!("jobs.py"),
    peer: "Dramatiq",
    peer_system: "dramatiq",
};

/// What a script measures.
#[derive(Clone, Copy)]
pub(super) enum Action {
    /// Enqueued jobs per second.
    Enqueue,
    /// Completed jobs per second.
    Work,
    /// Milliseconds from an enqueue to the job's start.
    Latency,
}

impl Action {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Enqueue => "enqueue",
            Self::Work => "work",
            Self::Latency => "latency",
        }
    }

    /// Formats the results of all rounds.
    pub(super) fn format(self, results: &[f64]) -> String {
        match (self, results) {
            (Self::Latency, _) => format!("{:.2} ms", median(results)),
            (_, [rate]) => format!("{rate:.0}/s"),
            _ => Summary::of(results).rate(),
        }
    }
}

/// A measurement. Its targets are our rate as a multiple of the peer's.
pub(super) struct Case {
    pub title: &'static str,
    pub script: &'static Script,
    pub action: Action,
    /// Number of callers, or of jobs that the worker runs at once.
    pub concurrency: u32,
    pub sqlite_target: Option<f64>,
    pub postgresql_target: Option<f64>,
    /// Whether the target on PostgreSQL refers to graphile-worker instead of the peer on Redis.
    pub has_graphile_worker: bool,
}

const ONE_AFTER_ANOTHER: Case = Case {
    title: "Node.js, enqueues one after another",
    script: &NODE,
    action: Action::Enqueue,
    concurrency: 1,
    sqlite_target: Some(0.7),
    postgresql_target: Some(1.0),
    has_graphile_worker: true,
};
const BUSY_WORKER: Case = Case {
    title: "Node.js, a worker with a concurrency of 100",
    script: &NODE,
    action: Action::Work,
    concurrency: 100,
    sqlite_target: Some(1.5),
    postgresql_target: Some(1.5),
    has_graphile_worker: false,
};
pub(super) const CASES: [Case; 7] = [
    ONE_AFTER_ANOTHER,
    Case {
        title: "Node.js, 32 callers enqueue at once",
        concurrency: 32,
        sqlite_target: Some(1.1),
        postgresql_target: Some(1.1),
        has_graphile_worker: false,
        ..ONE_AFTER_ANOTHER
    },
    Case {
        title: "Node.js, a worker with a concurrency of 4",
        concurrency: 4,
        sqlite_target: Some(1.0),
        postgresql_target: Some(0.8),
        ..BUSY_WORKER
    },
    BUSY_WORKER,
    Case {
        title: "Python, enqueues one after another",
        script: &PYTHON,
        ..ONE_AFTER_ANOTHER
    },
    Case {
        title: "Python, a worker with 8 threads",
        script: &PYTHON,
        concurrency: 8,
        ..BUSY_WORKER
    },
    Case {
        title: "Node.js, from an enqueue to its start on an idle worker",
        script: &NODE,
        action: Action::Latency,
        concurrency: 4,
        sqlite_target: None,
        postgresql_target: None,
        has_graphile_worker: false,
    },
];

/// The conditions under which all cases run.
pub(super) struct Variation {
    /// End of the title of each row.
    pub suffix: &'static str,
    pub argument_bytes: u32,
    /// Added round trip between a script and its server.
    pub round_trip: Option<Duration>,
    pub rounds: usize,
    pub has_targets: bool,
}

const PLAIN: Variation = Variation {
    suffix: "",
    argument_bytes: 16,
    round_trip: None,
    rounds: 3,
    has_targets: true,
};
pub(super) const VARIATIONS: [Variation; 3] = [
    PLAIN,
    Variation {
        suffix: ", arguments of 10 KB",
        argument_bytes: 10_000,
        rounds: 1,
        has_targets: false,
        ..PLAIN
    },
    Variation {
        suffix: ", 2 ms away",
        round_trip: Some(Duration::from_millis(2)),
        rounds: 1,
        has_targets: false,
        ..PLAIN
    },
];
