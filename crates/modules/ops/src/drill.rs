//! The schedule of a drill. The binary sends the traffic and injects the fault.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use utoipa::ToSchema;

/// Shortest time between a request and its fault. An onset is rounded down, and should still follow
/// the request.
const LEAD: Duration = Duration::from_secs(4);

/// Fault of a drill.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DrillFault {
    /// The statement `product_list`, which lists products, takes 300 ms longer.
    SlowStatement,
    /// A transaction repeatedly locks the stock of popular products.
    LockPileUp,
    /// Hundreds of buyers reserve one SKU.
    HotSku,
    /// A producer enqueues more jobs than the worker finishes.
    QueueBacklog,
    /// One API key sends hundreds of concurrent product lookups.
    GreedyClient,
    /// Only ordinary traffic.
    #[default]
    NoFault,
}

/// State of the drill.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, ToSchema)]
pub struct Drill {
    /// Current or upcoming fault.
    pub fault: DrillFault,
    /// Time of the last request for a fault, or else the start of the traffic; `null` while no
    /// drill runs.
    #[schema(value_type = Option<String>, format = DateTime, required)]
    pub started_at: Option<Timestamp>,
    /// Start of the fault; `null` without a fault.
    #[schema(value_type = Option<String>, format = DateTime, required)]
    pub fault_starts_at: Option<Timestamp>,
    /// Start of the last period of ordinary traffic.
    #[serde(skip)]
    normal_since: Timestamp,
}

impl Drill {
    /// Duration of the ordinary traffic that a fault needs before it.
    pub const BASELINE: Duration = Duration::from_secs(40);
    /// Duration of a fault.
    pub const FAULT: Duration = Duration::from_mins(5);
    /// Duration of the traffic after the last request. It outlasts the fault and a mitigation, so
    /// that the recovery can be verified.
    pub const TRAFFIC: Duration = Duration::from_mins(12);

    /// Returns the state at a time, without a fault that has ended.
    pub(crate) fn at(self, now: Timestamp) -> Self {
        match self
            .fault_starts_at
            .map(|start| start.saturating_add(Self::FAULT))
        {
            Some(end) if end <= now => Self {
                started_at: self.started_at,
                normal_since: end,
                ..Self::default()
            },
            _ => self,
        }
    }

    /// Replaces the fault. The new one starts as soon as it has a baseline.
    pub(crate) fn request(&mut self, fault: DrillFault, now: Timestamp) {
        let old = self.at(now);
        // `hot-sku` also slows its baseline.
        let is_normal = old.started_at.is_some()
            && old.fault_starts_at.is_none_or(|start| now < start)
            && ![old.fault, fault].contains(&DrillFault::HotSku);
        let normal_since = if is_normal { old.normal_since } else { now };
        let start = normal_since
            .saturating_add(Self::BASELINE)
            .max(now.saturating_add(LEAD));
        let has_fault = fault != DrillFault::NoFault;
        *self = Self {
            fault,
            started_at: old.started_at.filter(|_| !has_fault).or(Some(now)),
            fault_starts_at: has_fault.then_some(start),
            normal_since,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::DrillFault::*;
    use super::*;

    #[test]
    fn a_fault_waits_only_for_the_missing_part_of_its_baseline() {
        let at = |seconds: i64| Timestamp::from_micros(seconds * 1_000_000);
        let mut drill = Drill::default();
        for (now, fault, started, starts) in [
            (100, SlowStatement, 100, Some(140)),
            (110, LockPileUp, 110, Some(140)),
            (200, NoFault, 110, None),
            (230, SlowStatement, 230, Some(240)),
            (250, QueueBacklog, 250, Some(290)),
            (700, SlowStatement, 700, Some(704)),
            (701, HotSku, 701, Some(741)),
        ] {
            drill.request(fault, at(now));
            assert_eq!(
                (drill.started_at, drill.fault_starts_at),
                (Some(at(started)), starts.map(at))
            );
        }
        assert_eq!(drill.at(at(1_040)).fault, HotSku);
        assert_eq!(drill.at(at(1_041)).fault, NoFault);
    }
}
