use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::RunbookStep;

const UNEXPLAINED: &str =
    "The telemetry shows the place, but does not prove a cause. Start with what differs.";

/// Kind of a finding. Those from `traffic-drop` to `repeated-calls` only say what was observed. The
/// others name a measured cause.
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
    /// Requests spend more time at this place.
    Slowdown,
    /// Calls to the service fail, and it has no spans for them.
    FailedCalls,
    /// A metric or a log line has changed. This locates a service, but names no cause.
    RelatedChange,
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
    /// A Stanchion server's round trips to its database need more time.
    NetworkDelay,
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
                (DatabaseDown, _) => true,
                (_, FailedCalls | ClientErrors) => false,
                // A backlog also causes a CPU load, and most requests create no jobs.
                (_, QueueBacklog) => {
                    matches!(self, PoisonJobs | GarbageCollection | MemoryPressure)
                }
                (ColdCache, _) => true,
                (_, RepeatedCalls) => self >= TrafficSurge,
                (QueueBacklog | PoisonJobs | SlowStatement, _) => false,
                _ => self >= SlowDependency,
            }
    }

    /// Whether this cause makes a process stand still. It then delays the process's own code, and
    /// not only its calls.
    pub(crate) fn is_in_process(self) -> bool {
        use CauseKind::*;
        matches!(
            self,
            CpuLoad | GarbageCollection | MemoryPressure | LogStorm
        )
    }

    /// Whether its evidence is time that was spent waiting. On a busy machine, every wait grows.
    pub(crate) fn rests_on_waits(self) -> bool {
        use CauseKind::*;
        matches!(
            self,
            Queueing
                | SlowDependency
                | PoolExhaustion
                | SlowStatement
                | LockPileUp
                | NetworkDelay
                | CpuLoad
        )
    }

    /// Returns the step of the runbook that checks the metrics of this cause.
    pub(crate) fn step(self) -> RunbookStep {
        use CauseKind::*;
        match self {
            RelatedChange | TrafficSurge | ExpensiveFeature | GreedyClient | HotSku
            | TrafficDrop => RunbookStep::Scope,
            IoSaturation | CpuLoad | GarbageCollection | MemoryPressure => RunbookStep::Saturation,
            PoolExhaustion | SlowStatement | LockPileUp | DatabaseDown => RunbookStep::Database,
            ColdCache => RunbookStep::Cache,
            Queueing | QueueBacklog | PoisonJobs | StalledConsumer => RunbookStep::Queues,
            Slowdown | Errors | SlowDependency | NetworkDelay | RepeatedCalls | FailedCalls
            | ClientErrors => RunbookStep::Dependencies,
            LogStorm => RunbookStep::Logs,
        }
    }

    /// Returns the title and the next step.
    #[rustfmt::skip]
    pub(crate) fn texts(self) -> (&'static str, &'static str) {
        match self {
            Self::RelatedChange => ("Related change", "Only metrics or logs point to this service, and they do not prove a cause. Start with the evidence."),
            Self::TrafficDrop => ("Traffic drop", "Requests no longer arrive or no longer finish. Send one yourself, and check DNS, the certificate, the load balancer and the last release of the clients. If it works, only the spans are missing."),
            Self::StalledConsumer => ("Stalled consumer", "Check that the consumer runs and is connected to its queue, and look at the length of the queue in the broker."),
            Self::ClientErrors => ("Rejected requests", UNEXPLAINED),
            Self::FailedCalls => ("Failed calls", UNEXPLAINED),
            Self::Queueing => ("Queueing", "Find the work that occupies the queue, or add servers."),
            Self::Slowdown => ("Added time", UNEXPLAINED),
            Self::Errors => ("Errors", UNEXPLAINED),
            Self::RepeatedCalls => ("More calls", UNEXPLAINED),
            Self::SlowDependency => ("Slow dependency", "Check the dependency and its timeout."),
            Self::PoolExhaustion => ("Exhausted connection pool", "Find the holders of the connections before you enlarge the pool."),
            Self::SlowStatement => ("Slow statement", "Check whether the statement waits for a lock or for the network, and check its plan with EXPLAIN."),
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
            Self::TrafficSurge => ("Traffic surge", "Find the source of the traffic, and add servers or limit it."),
            Self::ExpensiveFeature => ("Expensive feature", "Reduce the cost of the feature before you enable it again."),
            Self::GreedyClient => ("Greedy client", "Configure a permanent rate limit for each client."),
            Self::DatabaseDown => ("Unreachable database", "Check that the database runs, and the network and the failover in front of it."),
            Self::HotSku => ("Hot SKU", "Use the batched stock strategy, and put a waiting room before the sale."),
        }
    }
}
