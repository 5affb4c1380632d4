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
    /// Far fewer requests arrive than usual.
    TrafficDrop,
    /// Messages are published, but no longer processed.
    StalledConsumer,
    /// Many more requests get a 4xx status.
    ClientErrors,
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
    /// Jobs or messages arrive faster than their consumer finishes them.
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
    /// All services are slower by a similar factor. The service of such a cause is only the one with the most added time.
    SharedSlowdown,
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
    /// Whether this cause can produce what the traces show at a place in the same service.
    pub(crate) fn explains(self, place: Self) -> bool {
        use CauseKind::*;
        place < self
            && match (self, place) {
                (Deployment | DatabaseDown, _) => true,
                (_, ServiceDown | ClientErrors) => false,
                // A backlog also causes a CPU load, and most requests create no jobs.
                (_, QueueBacklog) => matches!(
                    self,
                    PoisonJobs | SlowInstance | GarbageCollection | MemoryPressure
                ),
                (RetryStorm, _) => place == Errors,
                (ColdCache, _) => true,
                (_, RepeatedCalls) => self > Deployment,
                (QueueBacklog | PoisonJobs | SlowStatement | SkippedCode | ServiceDown, _) => false,
                _ => self >= SlowDependency,
            }
    }

    /// Whether this cause makes a process stand still. It then delays the process's own code, and not only its calls.
    pub(crate) fn is_in_process(self) -> bool {
        use CauseKind::*;
        matches!(
            self,
            CpuLoad | GarbageCollection | MemoryPressure | LogStorm
        )
    }

    /// Returns the step of the runbook that checks the metrics of this cause.
    pub(crate) fn step(self) -> RunbookStep {
        use CauseKind::*;
        match self {
            MetricShift | SlowInstance | Deployment | TrafficSurge | ExpensiveFeature
            | GreedyClient | HotSku | TrafficDrop | SharedSlowdown => RunbookStep::Scope,
            IoSaturation | CpuLoad | GarbageCollection | MemoryPressure => RunbookStep::Saturation,
            PoolExhaustion | SlowStatement | LockPileUp | DatabaseDown => RunbookStep::Database,
            ColdCache => RunbookStep::Cache,
            Queueing | QueueBacklog | PoisonJobs | StalledConsumer => RunbookStep::Queues,
            SlowCode | Errors | SlowDependency | NetworkDelay | RepeatedCalls | RetryStorm
            | ServiceDown | ClientErrors => RunbookStep::Dependencies,
            SkippedCode | LogStorm => RunbookStep::Logs,
        }
    }

    pub(crate) fn title(self) -> &'static str {
        self.texts().0
    }

    /// Returns the next step. It names a resource only if the evidence for this kind is a change of that resource.
    pub(crate) fn advice(self) -> &'static str {
        self.texts().1
    }

    #[rustfmt::skip]
    pub(crate) fn texts(self) -> (&'static str, &'static str) {
        match self {
            Self::MetricShift => ("Related change", "The cause is unknown. Check the meaning of the metric with the owner of the service."),
            Self::TrafficDrop => ("Traffic drop", "Requests no longer arrive or no longer finish. Send one yourself, and check DNS, the certificate, the load balancer and the last release of the clients. If it works, only the spans are missing."),
            Self::StalledConsumer => ("Stalled consumer", "Check that the consumer runs and is connected to its queue, and look at the length of the queue in the broker."),
            Self::ClientErrors => ("Rejected requests", "Look at the status. An expired credential causes 401 or 403, a changed route or format 400 or 404, and a limit 429."),
            Self::SharedSlowdown => ("Everything is slower", "No single service is at fault. Look at what they share, such as a host, a cluster or a network."),
            Self::RetryStorm => ("Retry storm", "Fix the failing service, and give its callers a retry budget."),
            Self::ServiceDown => ("Service down", "Check the exit status and the last log lines of the service, and restart it."),
            Self::SlowInstance => ("Slow instance", "Remove the instance from the load balancer, and compare its host with the others."),
            Self::Queueing => ("Queueing", "Find the work that occupies the queue, or add servers."),
            Self::SlowCode => ("Slow code", "The time is in code without spans. Profile the service, and add spans around its calls."),
            Self::Errors => ("Errors", "Start with the error message and the failed request in this report."),
            Self::SkippedCode => ("Exception or early return", "Review the code between the two log lines."),
            Self::RepeatedCalls => ("Repeated calls", "Limit the retries, or combine the calls in a batch."),
            Self::SlowDependency => ("Slow dependency", "Check the dependency and its timeout."),
            Self::PoolExhaustion => ("Exhausted connection pool", "Find the holders of the connections before you enlarge the pool."),
            Self::SlowStatement => ("Slow statement", "Check the plan of the statement with EXPLAIN, and the statistics of its tables."),
            Self::QueueBacklog => ("Queue backlog", "Add consumers, speed up their work, or slow down the producer."),
            Self::LockPileUp => ("Lock pile-up", "End the blocking transaction. On PostgreSQL, pg_blocking_pids() finds it."),
            Self::ColdCache => ("Cold cache", "Check the size of the cache, and look for bulk writes."),
            Self::NetworkDelay => ("Network delay", "Measure the round trip between the hosts, and check proxies on the path."),
            Self::IoSaturation => ("Saturated disk or file descriptors", "Find what has used up the resource that the evidence names."),
            Self::CpuLoad => ("CPU load", "Find the busy process, and check the CPU limit of the container."),
            Self::GarbageCollection => ("Garbage collection", "Check the allocation rate and the log of the collector."),
            Self::MemoryPressure => ("Memory pressure", "Take a heap profile to find what the memory holds, and restart the process before it runs out."),
            Self::LogStorm => ("Log storm", "Raise the log level, or limit the rate of the line."),
            Self::PoisonJobs => ("Poison jobs", "Read the failure reasons, and cancel the jobs or correct their input."),
            Self::Deployment => ("Deployment", "Compare the versions, and roll back if only the new one is affected."),
            Self::TrafficSurge => ("Traffic surge", "Find the source of the traffic, and add servers or limit it."),
            Self::ExpensiveFeature => ("Expensive feature", "Reduce the cost of the feature before you enable it again."),
            Self::GreedyClient => ("Greedy client", "Configure a permanent rate limit for each client."),
            Self::DatabaseDown => ("Unreachable database", "Check that the database runs, and the network and the failover in front of it."),
            Self::HotSku => ("Hot SKU", "Use the batched stock strategy, and put a waiting room before the sale."),
        }
    }
}
