//! Input and output of a worker process.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use stanchion_limiter::{InvalidLimit, Limit, Rate};

use super::ways::Way;

/// Key of all checks.
pub(super) const KEY: &str = "hot";

/// Task of a worker, which simulates one server with its clients.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Plan {
    pub way: Way,
    pub store: StoreAddress,
    pub protection: Protection,
    /// Time for which buckets stay empty after a promotion that starts an epoch.
    pub quarantine: Duration,
    /// Lifetime of leases.
    pub lease: Duration,
    /// Prefix of the keys.
    pub prefix: String,
    /// Number of servers that share the limit.
    pub servers: u16,
    /// Index of this server.
    pub index: u16,
    /// Addresses at which the servers reach each other.
    pub peers: Vec<SocketAddr>,
    /// Tokens per second.
    pub rate: u64,
    pub burst: u64,
    pub demand: Demand,
    /// Start on the boot clock, which all processes share.
    pub begins: Duration,
    pub lasts: Duration,
    /// File for the admissions.
    pub log: PathBuf,
    /// Whether denials and errors are logged too.
    pub everything: bool,
}

/// Address of the store of the buckets.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum StoreAddress {
    Single(String),
    Sentinel {
        urls: Vec<String>,
        name: String,
    },
    Cluster(Vec<String>),
    /// The servers have the buckets in memory.
    None,
}

/// Protection of the limit during a failover of Redis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Protection {
    /// A promotion starts an epoch, and a primary without replicas stops writing.
    Fenced,
    /// The replicas confirm every debit before the response.
    Acknowledged,
    /// No protection.
    Unfenced,
}

/// Calls of the clients of one worker.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) enum Demand {
    /// Clients that call again as soon as they have the response.
    Flood { clients: usize },
    /// A constant rate of calls.
    Paced { per_second: u64 },
}

/// Counts of a worker.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Counted {
    pub admitted: u64,
    pub denied: u64,
    /// Calls without a decision.
    pub failed: u64,
    /// First error.
    pub error: Option<String>,
    /// Duration in nanoseconds, and number of calls with it.
    pub took: Vec<(u64, u64)>,
}

/// Outcome of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Admitted,
    Denied,
    Failed,
}

/// A logged call with the times before the request and after the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub outcome: Outcome,
    pub sent: Duration,
    pub decided: Duration,
}

impl Plan {
    /// A single server. The other values must still be set.
    pub(super) fn of(way: Way, protection: Protection) -> Self {
        Self {
            way,
            store: StoreAddress::None,
            protection,
            quarantine: Duration::ZERO,
            lease: Duration::from_secs(5),
            prefix: "lab".to_owned(),
            servers: 1,
            index: 0,
            peers: Vec::new(),
            rate: 1,
            burst: 1,
            demand: Demand::Flood { clients: 1 },
            begins: Duration::ZERO,
            lasts: Duration::ZERO,
            log: PathBuf::new(),
            everything: false,
        }
    }

    pub(super) fn limit(&self) -> Result<Limit, InvalidLimit> {
        Limit::new("lab", Rate::per_second(self.rate), self.burst)?.in_parts(self.way.parts())
    }

    pub(super) fn ends(&self) -> Duration {
        self.begins + self.lasts
    }
}

impl Counted {
    /// Adds the numbers of other calls, without their durations.
    pub(super) fn add(&mut self, other: &Self) {
        self.admitted += other.admitted;
        self.denied += other.denied;
        self.failed += other.failed;
        self.error = self.error.take().or_else(|| other.error.clone());
    }
}

impl Protection {
    pub(super) const ALL: [Self; 3] = [Self::Fenced, Self::Acknowledged, Self::Unfenced];

    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Fenced => "fenced",
            Self::Acknowledged => "acknowledged",
            Self::Unfenced => "unfenced",
        }
    }
}

impl Entry {
    /// Formats a line of the log: the outcome and both times in nanoseconds.
    pub(super) fn line(&self) -> String {
        let outcome = match self.outcome {
            Outcome::Admitted => 'a',
            Outcome::Denied => 'd',
            Outcome::Failed => 'f',
        };
        let sent = self.sent.as_nanos();
        let decided = self.decided.as_nanos();
        format!("{outcome} {sent} {decided}\n")
    }

    /// Parses a line. An incomplete line gives `None`.
    pub(super) fn parse(line: &str) -> Option<Self> {
        let mut words = line.strip_suffix('\n')?.split(' ');
        let outcome = match words.next()? {
            "a" => Outcome::Admitted,
            "d" => Outcome::Denied,
            "f" => Outcome::Failed,
            _ => return None,
        };
        let mut moment = || Some(Duration::from_nanos(words.next()?.parse().ok()?));
        Some(Self {
            outcome,
            sent: moment()?,
            decided: moment()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn complete_entries_are_parsed() {
        let entry = Entry {
            outcome: Outcome::Denied,
            sent: Duration::from_nanos(7),
            decided: Duration::from_nanos(1_000_000_009),
        };
        let line = entry.line();
        assert_eq!(line, "d 7 1000000009\n");
        assert_eq!(Entry::parse(&line), Some(entry));
        assert_eq!(Entry::parse("d 7 10000"), None);
        assert_eq!(Entry::parse("x 7 8\n"), None);
    }
}
