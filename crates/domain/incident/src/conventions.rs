//! Metrics of other services, by the semantic conventions of OpenTelemetry.

use Quantity::*;

use crate::signals::has_word;

/// Metric with the requests per second from the service of its series to the service in its label.
pub(crate) const SERVICE_GRAPH: &str = "traces_service_graph_request_total";

/// Unit for readers, and the factor that converts a series to it.
pub(crate) type Unit = (&'static str, f64);
pub(crate) const MILLIS: Unit = ("ms", 1e3);
pub(crate) const MEGABYTES: Unit = ("MB", 1e-6);
pub(crate) const PERCENT: Unit = ("%", 100.0);
pub(crate) const PER_SECOND: Unit = ("req/s", 1.0);

/// Meaning and unit of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Quantity {
    /// Used share of the CPU that a process can get.
    CpuShare,
    /// Seconds of CPU time per second.
    CpuCores,
    /// Number of cores that a process can use.
    CpuLimit,
    /// Idle share of each core of the host, in the series with the label `idle`.
    HostCpu,
    /// Share of the time in which an event loop was busy or blocked.
    LoopShare,
    /// Seconds for which an event loop did not run.
    LoopDelay,
    /// Seconds of garbage collection per second.
    Pauses,
    /// Bytes in use.
    Memory,
    /// Largest number of bytes.
    MemoryLimit,
    /// Used share of the memory limit.
    MemoryShare,
    /// Number of requests that wait for a connection.
    PoolWaiters,
    /// Mean wait for a connection in seconds.
    PoolWait,
    /// Duration of requests, in any unit.
    Latency,
    /// Failed or successful requests, in any unit.
    Outcomes,
    /// Number or rate of requests.
    Requests,
}

/// Stable and old names, and those of common Prometheus exporters.
#[rustfmt::skip]
const METRICS: &[(Quantity, &[&str])] = &[
    (CpuShare, &[
        "process.cpu.utilization", "jvm.cpu.recent_utilization", "process.runtime.jvm.cpu.utilization",
        "k8s.pod.cpu_limit_utilization", "k8s.container.cpu_limit_utilization", "k8s.container.cpu.limit_utilization", "cpu.utilization",
    ]),
    (CpuCores, &[
        "process.cpu.time", "process.cpu", "process.runtime.cpython.cpu_time", "jvm.cpu.time", "dotnet.process.cpu.time",
        "container.cpu.time", "container.cpu.usage",
    ]),
    (CpuLimit, &[
        "jvm.cpu.count", "go.processor.limit", "go.sched.gomaxprocs.threads", "dotnet.process.cpu.count", "process.cpu.count",
        "k8s.container.cpu_limit", "k8s.container.cpu.limit",
    ]),
    (HostCpu, &["system.cpu.utilization"]),
    (LoopShare, &["nodejs.eventloop.utilization"]),
    (LoopDelay, &["nodejs.eventloop.delay.p99", "nodejs.eventloop.delay.max", "nodejs.eventloop.lag.p99"]),
    (Pauses, &[
        "jvm.gc.duration", "process.runtime.jvm.gc.duration", "jvm.gc.pause", "jvm.gc.collection", "v8js.gc.duration", "nodejs.gc.duration",
        "go.gc.duration", "process.runtime.go.gc.pause_ns", "process.runtime.go.gc.pause_total_ns", "dotnet.gc.pause.time",
        "process.runtime.dotnet.gc.duration",
    ]),
    (Memory, &[
        "process.memory.usage", "process.resident_memory", "jvm.memory.used_after_last_gc", "v8js.memory.heap.used",
        "process.runtime.jvm.memory.usage_after_last_gc", "nodejs.heap_size_used", "go.memory.used", "process.runtime.go.mem.heap_inuse",
        "dotnet.gc.last_collection.heap.size", "process.runtime.dotnet.gc.heap.size", "container.memory.working_set",
        "container.memory.usage",
    ]),
    (MemoryLimit, &["jvm.memory.limit", "process.runtime.jvm.memory.limit", "go.memory.limit", "k8s.container.memory_limit"]),
    (MemoryShare, &["k8s.pod.memory_limit_utilization", "k8s.container.memory_limit_utilization", "memory.utilization"]),
    (PoolWaiters, &["db.client.connection.pending_requests", "db.client.connections.pending_requests", "hikaricp.connections.pending"]),
    (PoolWait, &["db.client.connection.wait_time", "db.client.connections.wait_time"]),
    (Latency, &["http.server.request.duration", "http.server.duration", "rpc.server.duration", "rpc.server.call.duration"]),
];

/// Columns of tables, and results of Prometheus queries. Other names with these words, such as
/// `error_budget`, can mean anything.
#[rustfmt::skip]
const OUTCOMES: &[&str] = &["err", "error", "errors", "error_rate", "error_ratio", "availability", "success", "success_rate", "success_share", "failures_per_second"];

impl Quantity {
    /// Finds a metric by its name in OTLP or in Prometheus, or by its column in a table, such as
    /// `latency_p90`.
    pub(crate) fn of(metric: &str) -> Option<Self> {
        let suffixes = ["_total", "_sum", "_seconds", "_bytes", "_ratio"];
        let name = suffixes.iter().fold(metric, |name, suffix| {
            name.strip_suffix(suffix).unwrap_or(name)
        });
        let plain = |c: u8| if c == b'.' { b'_' } else { c };
        let matches = |known: &&str| {
            known.len() == name.len() && known.bytes().map(plain).eq(name.bytes().map(plain))
        };
        match name.split(['_', '-']).next()? {
            "lat" | "latency" => Some(Latency),
            "requests" => Some(Requests),
            _ if OUTCOMES.contains(&metric) => Some(Outcomes),
            _ => METRICS
                .iter()
                .find(|(_, names)| names.iter().any(matches))
                .map(|(quantity, _)| *quantity),
        }
    }

    /// Returns the name for readers and the unit of a metric; `None` if its unit is unknown, as in
    /// a table.
    pub(crate) fn title(metric: &str) -> Option<(&'static str, Unit)> {
        Some(match Self::of(metric)? {
            LoopShare => ("Event loop utilization", PERCENT),
            CpuShare => ("CPU utilization", PERCENT),
            CpuCores => ("CPU time", ("cores", 1.0)),
            HostCpu => ("CPU utilization of the host", PERCENT),
            LoopDelay => ("Event loop delay", MILLIS),
            Pauses => ("Time in garbage collection", PERCENT),
            Memory if has_word(metric, &["heap", "jvm"]) => ("Heap in use", MEGABYTES),
            Memory => ("Memory in use", MEGABYTES),
            MemoryShare => ("Memory utilization", PERCENT),
            PoolWaiters => ("Wait for a connection", ("requests", 1.0)),
            PoolWait => ("Mean wait for a connection", MILLIS),
            Latency if metric.contains("duration") || metric == "latency_seconds" => {
                ("Mean latency", MILLIS)
            }
            Latency if metric.ends_with("_seconds") => ("Latency", MILLIS),
            Outcomes if metric == "error_ratio" => ("Error ratio", PERCENT),
            Outcomes if metric == "failures_per_second" => ("Failed requests", PER_SECOND),
            Requests if metric == "requests_per_second" => ("Requests", PER_SECOND),
            CpuLimit | MemoryLimit | Latency | Outcomes | Requests => return None,
        })
    }
}

/// Returns the factor that converts a metric of the table to seconds, bytes or a share; 1 for other
/// metrics.
pub(crate) fn scale(metric: &str, unit: &str) -> f64 {
    match unit {
        _ if Quantity::of(metric).is_none() => 1.0,
        _ if metric.ends_with("_ns") => 1e-9,
        "ns" => 1e-9,
        "us" => 1e-6,
        "ms" => 1e-3,
        "%" => 0.01,
        "KiBy" => 1_024.0,
        "MiBy" => 1_048_576.0,
        _ => 1.0,
    }
}

/// Whether an unknown metric seems to describe a resource. Such a change belongs to one service,
/// while most others spread to its callers and callees. This helps to rank services, and never
/// determines the kind of a cause.
pub(crate) fn is_local(metric: &str) -> bool {
    let is_detail = [
        "system", "process", "cpython", "v8js", "nodejs", "jvm", "go", "dotnet",
    ]
    .contains(&metric.split(['.', '_']).next().unwrap_or_default());
    has_word(
        metric,
        &["cpu", "mem", "rss", "heap", "disk", "socket", "backlog"],
    ) && !is_detail
        && !has_word(metric, &["limit", "free", "idle", "avail"])
}
