//! Saturation of CPU, memory and disks, from the files of Linux. A value that the system does not
//! provide stays 0.

use std::fs;
use std::time::Duration;

use metrics::gauge;

/// Gauges, each of which is the increase of a total per second.
const GAUGES: [&str; 5] = [
    "stanchion_cpu_used_ratio",
    "stanchion_cpu_waiting_threads",
    "stanchion_cpu_throttled_ratio",
    "stanchion_memory_stalled_ratio",
    "stanchion_io_stalled_ratio",
];

/// Totals at the last sample.
#[derive(Debug, Default)]
pub(crate) struct Saturation(Option<(Duration, [f64; GAUGES.len()])>);

impl Saturation {
    /// Updates the gauges, and the metrics of the process.
    pub(crate) fn sample(&mut self, now: Duration) {
        metrics_process::Collector::default().collect();
        let totals = totals();
        let (then, before) = self.0.replace((now, totals)).unwrap_or((now, totals));
        let seconds = now.saturating_sub(then).as_secs_f64().max(0.001);
        for ((name, total), before) in GAUGES.into_iter().zip(totals).zip(before) {
            // A total decreases when a thread ends.
            gauge!(name).set((total - before).max(0.0) / seconds);
        }
    }
}

/// Returns the totals in seconds.
fn totals() -> [f64; GAUGES.len()] {
    let mut running = 0.0;
    let mut waiting = 0.0;
    for thread in fs::read_dir("/proc/self/task")
        .into_iter()
        .flatten()
        .flatten()
    {
        let text = fs::read_to_string(thread.path().join("schedstat")).unwrap_or_default();
        let mut nanos = text.split(' ').map(|number| number.parse().unwrap_or(0.0));
        running += nanos.next().unwrap_or(0.0) / 1e9;
        waiting += nanos.next().unwrap_or(0.0) / 1e9;
    }
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let group = groups
        .lines()
        .find_map(|line| line.strip_prefix("0::"))
        .unwrap_or_default();
    let of_group = |file: &str, label| seconds(&format!("/sys/fs/cgroup{group}/{file}"), label);
    let stalled = |resource: &str| {
        of_group(&format!("{resource}.pressure"), "total=")
            .or_else(|| seconds(&format!("/proc/pressure/{resource}"), "total="))
    };
    let [throttled, memory, io] = [
        of_group("cpu.stat", "throttled_usec "),
        stalled("memory"),
        stalled("io"),
    ]
    .map(Option::unwrap_or_default);
    [running / cores as f64, waiting, throttled, memory, io]
}

/// Reads the microseconds after the first occurrence of a label.
fn seconds(path: &str, label: &str) -> Option<f64> {
    let micros: f64 = fs::read_to_string(path)
        .ok()?
        .split_once(label)?
        .1
        .lines()
        .next()?
        .parse()
        .ok()?;
    Some(micros / 1e6)
}
