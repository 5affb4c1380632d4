//! Memory use of a process and of its database.

use std::cell::Cell;
use std::fs;
use std::time::Duration;

use stanchion_kernel::Clock;
use stanchion_testkit::{Process, eventually};

/// Timeout for the audit of the largest ledger.
const DEADLINE: Duration = Duration::from_mins(60);

/// Measures the memory of processes. The test fails if one exceeds its maximum.
pub(super) struct Meter {
    description: String,
    peak_bytes: u64,
    /// Process id of the postmaster, and maximum private memory of its processes.
    postgres: Option<(u32, u64)>,
}

impl Meter {
    pub(super) fn new(database: &str, movements: u64, peak_bytes: u64) -> Self {
        Self {
            description: format!("{movements} movements on {database}"),
            peak_bytes,
            postgres: None,
        }
    }

    pub(super) fn with_postgres(self, postmaster: u32, peak_bytes: u64) -> Self {
        Self {
            postgres: Some((postmaster, peak_bytes)),
            ..self
        }
    }

    /// Runs a process. Returns whether it succeeded, and its standard output.
    pub(super) async fn run(&self, process: Process) -> (bool, String) {
        let clock = Clock::system();
        let started = clock.monotonic();
        let peak = Cell::new(0);
        let postgres_peak = Cell::new(0);
        // Whether the kernel hands out huge pages depends on the machine and the moment, and
        // changes the peak by about 16 MiB.
        let running = process.env("MIMALLOC_ALLOW_THP", "0").start();
        let pid = running.pid();
        let watched = eventually("the audit ends", DEADLINE, || async {
            if let Some((postmaster, _)) = self.postgres {
                postgres_peak.set(postgres_peak.get().max(private_bytes(postmaster)));
            }
            let now = status_bytes(pid, "VmHWM:");
            peak.set(peak.get().max(now.unwrap_or_default()));
            now.is_none()
        });
        let (status, ()) = tokio::join!(running.wait(DEADLINE), watched);
        let took = clock.monotonic().saturating_sub(started);
        let mib = |bytes: u64| bytes >> 20;
        let peak = peak.get();
        let postgres_peak = postgres_peak.get();
        eprintln!(
            "{}: peak {} MiB, {} MiB in PostgreSQL, {took:.1?}",
            self.description,
            mib(peak),
            mib(postgres_peak)
        );
        assert!(peak < self.peak_bytes, "{peak} bytes");
        if let Some((_, bound)) = self.postgres {
            assert!(postgres_peak < bound, "{postgres_peak} bytes in PostgreSQL");
        }
        (status.success(), running.stdout())
    }
}

/// Current private memory of the largest process of a PostgreSQL server.
fn private_bytes(postmaster: u32) -> u64 {
    let children = fs::read_to_string(format!("/proc/{postmaster}/task/{postmaster}/children"));
    let children = children.unwrap_or_default();
    let children = children.split_whitespace().filter_map(|id| id.parse().ok());
    let private = children.filter_map(|id| status_bytes(id, "RssAnon:"));
    private.max().unwrap_or_default()
}

/// A size in `/proc/PID/status`; `None` if the process has exited.
pub(crate) fn status_bytes(pid: u32, name: &str) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix(name))?;
    let kib: u64 = line.trim().strip_suffix(" kB")?.trim().parse().ok()?;
    Some(kib << 10)
}
