use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::RunbookStep;

/// Kind of a cause.
// Each kind is declared after all kinds that it can explain.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize, Serialize, ToSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum CauseKind {
    /// Requests wait in a queue of the service.
    Queueing,
    /// More operations fail.
    Errors,
    /// The service fails, and its callers wait between their retries.
    RetryStorm,
    /// The service itself needs more time.
    SlowCode,
    /// Calls fail without reaching the service, or it has stopped sending telemetry.
    ServiceDown,
    /// A metric without a known meaning has changed. This locates a service, but names no cause.
    MetricShift,
    /// Requests skip a part of the code, because of an exception or an early return.
    SkippedCode,
    /// Requests make more calls than before.
    RepeatedCalls,
    /// Another service responds slowly.
    SlowDependency,
    /// Requests wait for a connection.
    PoolExhaustion,
    /// A statement needs more time.
    SlowStatement,
    /// Jobs arrive faster than workers finish them.
    QueueBacklog,
    /// Transactions wait for locks.
    LockPileUp,
    /// More reads miss the cache.
    ColdCache,
    /// Round trips need more time.
    NetworkDelay,
    /// One instance is slower than the others.
    SlowInstance,
    /// Disks or file descriptors are saturated.
    IoSaturation,
    /// The CPU is saturated or throttled.
    CpuLoad,
    /// The runtime spends more time on garbage collection.
    GarbageCollection,
    /// Memory is scarce.
    MemoryPressure,
    /// The service writes many more log lines.
    LogStorm,
    /// Jobs fail repeatedly.
    PoisonJobs,
    /// A new version is running.
    Deployment,
    /// The whole traffic has increased.
    TrafficSurge,
    /// The use of a feature has increased.
    ExpensiveFeature,
    /// One client sends many more requests.
    GreedyClient,
    /// Many requests change the same SKU.
    HotSku,
    /// A Stanchion server cannot connect to its database.
    DatabaseDown,
}

impl CauseKind {
    /// Whether `symptom` can be an effect of this cause within one service.
    pub(crate) fn explains(self, symptom: Self) -> bool {
        use CauseKind::*;
        let is_slowness = matches!(
            symptom,
            Queueing | SlowCode | Errors | RetryStorm | PoolExhaustion
        );
        symptom < self
            && match self {
                Queueing | Errors | QueueBacklog => false,
                SkippedCode | RetryStorm => symptom == Errors,
                ServiceDown => matches!(symptom, Errors | RetryStorm),
                MetricShift => matches!(symptom, Errors | SlowCode),
                SlowCode | RepeatedCalls | SlowDependency | PoolExhaustion | SlowStatement => {
                    is_slowness
                }
                ColdCache => is_slowness || matches!(symptom, SlowStatement | RepeatedCalls),
                LockPileUp | IoSaturation => is_slowness || symptom == SlowStatement,
                NetworkDelay => {
                    is_slowness || matches!(symptom, SlowStatement | SlowDependency | LockPileUp)
                }
                // A backlog also causes a CPU load.
                CpuLoad if symptom == QueueBacklog => false,
                CpuLoad | GarbageCollection | MemoryPressure | LogStorm | PoisonJobs => {
                    !matches!(symptom, SkippedCode | RepeatedCalls | ColdCache)
                }
                SlowInstance | Deployment | TrafficSurge | ExpensiveFeature | GreedyClient
                | HotSku | DatabaseDown => symptom != Deployment,
            }
    }

    /// Returns the step of the runbook that checks the metrics of this cause.
    pub(crate) fn step(self) -> RunbookStep {
        use CauseKind::*;
        match self {
            MetricShift | SlowInstance | Deployment | TrafficSurge | ExpensiveFeature
            | GreedyClient | HotSku => RunbookStep::Scope,
            IoSaturation | CpuLoad | GarbageCollection | MemoryPressure => RunbookStep::Saturation,
            PoolExhaustion | SlowStatement | LockPileUp | DatabaseDown => RunbookStep::Database,
            ColdCache => RunbookStep::Cache,
            Queueing | QueueBacklog | PoisonJobs => RunbookStep::Queues,
            SlowCode | Errors | SlowDependency | NetworkDelay | RepeatedCalls | RetryStorm
            | ServiceDown => RunbookStep::Dependencies,
            SkippedCode | LogStorm => RunbookStep::Logs,
        }
    }

    /// Returns the title and the recommended follow-up.
    #[rustfmt::skip]
    pub(crate) fn texts(self) -> (&'static str, &'static str) {
        match self {
            Self::MetricShift => ("Related change", "The cause is unknown. Check the meaning of the metric with the owner of the service."),
            Self::RetryStorm => ("Retry storm", "Correct the failing service, and give its callers a retry budget."),
            Self::ServiceDown => ("Service down", "Check the exit status and the last log lines of the service, and restart it."),
            Self::SlowInstance => ("Slow instance", "Remove the instance from the load balancer, and compare its host with the others."),
            Self::Queueing => ("Queueing", "Find the work that occupies the queue, or add servers."),
            Self::SlowCode => ("Slow code", "Profile the service, and add spans around its calls."),
            Self::Errors => ("Errors", "Read the log lines of a failed request."),
            Self::SkippedCode => ("Exception or early return", "Review the code between the two log lines."),
            Self::RepeatedCalls => ("Repeated calls", "Limit the retries, or combine the calls in a batch."),
            Self::SlowDependency => ("Slow dependency", "Check the dependency and its timeout."),
            Self::PoolExhaustion => ("Exhausted connection pool", "Find the holders of the connections before you enlarge the pool."),
            Self::SlowStatement => ("Slow statement", "Check the plan of the statement with EXPLAIN, and the statistics of its tables."),
            Self::QueueBacklog => ("Queue backlog", "Add workers, or move the producer to a lower priority."),
            Self::LockPileUp => ("Lock pile-up", "End the blocking transaction. On PostgreSQL, pg_blocking_pids() finds it."),
            Self::ColdCache => ("Cold cache", "Check the size of the cache, and look for bulk writes."),
            Self::NetworkDelay => ("Network delay", "Measure the round trip between the hosts, and check proxies on the path."),
            Self::IoSaturation => ("Saturated disk or file descriptors", "Check the free space, the disk load and the limit of open files."),
            Self::CpuLoad => ("CPU load", "Find the busy process, and check the CPU limit of the container."),
            Self::GarbageCollection => ("Garbage collection", "Check the allocation rate and the log of the collector."),
            Self::MemoryPressure => ("Memory pressure", "Look for a leak, and check the memory limit."),
            Self::LogStorm => ("Log storm", "Raise the log level, or limit the rate of the line."),
            Self::PoisonJobs => ("Poison jobs", "Read the failure reasons, and cancel the jobs or correct their input."),
            Self::Deployment => ("Deployment", "Compare the versions, and roll back if only the new one is slow."),
            Self::TrafficSurge => ("Traffic surge", "Add servers, and check the capacity of the database."),
            Self::ExpensiveFeature => ("Expensive feature", "Reduce the cost of the feature before you enable it again."),
            Self::GreedyClient => ("Greedy client", "Configure a permanent rate limit for each client."),
            Self::DatabaseDown => ("Unreachable database", "Check that the database runs, and the network and the failover in front of it."),
            Self::HotSku => ("Hot SKU", "Use the batched stock strategy, and put a waiting room before the sale."),
        }
    }
}
