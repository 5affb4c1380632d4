//! A partition of the Redis primary, with two servers that request twice the rate. Compares the
//! protections of Redis.

use std::time::Duration;

use stanchion_kernel::Clock;
use stanchion_testkit::{
    Direction, Proxy, Redis as Server, RedisOptions, Sentinels, SentinelsOptions,
};

use super::Bench;
use super::fleet::Fleet;
use super::plan::{Demand, Outcome, Plan, Protection, StoreAddress};
use super::ways::Way;
use crate::load::number;

const SERVERS: u16 = 2;
pub(super) const RATE: u64 = 400;
/// 200 for each server, so that the limit is leased.
pub(super) const BURST: u64 = 400;
const LEASE: Duration = Duration::from_secs(2);
/// Sufficient quarantine for a maximum lag of 1 s.
const QUARANTINE: Duration = Duration::from_millis(3_700);
/// Time before the fault, in which the burst is spent.
const BEFORE: Duration = Duration::from_secs(2);
pub(super) const PARTITION: Duration = Duration::from_secs(5);
/// Time from the start of the partition to the end of the measurement.
const AFTER: Duration = Duration::from_secs(26);
const PREFIX: &str = "faults";

/// Result for one way and protection.
#[derive(Clone, Copy, Debug)]
pub(super) struct FaultResult {
    pub way: Way,
    pub protection: Protection,
    /// Largest number of tokens beyond the limit in any time window.
    pub over_admitted: u64,
    /// Share of the calls since the fault that were allowed or denied.
    pub decided: f64,
    /// Longest time without an admission since the fault, in seconds.
    pub outage_s: f64,
    /// Whether an admission ended it. Otherwise it was longer than the measurement.
    pub is_over: bool,
    /// Admitted part of the tokens of the rate since the fault.
    pub utilization: f64,
}

/// Results of all ways and protections.
pub(super) type FaultResults = Vec<FaultResult>;

impl FaultResult {
    /// Formats the time without an admission.
    pub(super) fn outage(&self) -> String {
        let more = if self.is_over { "" } else { "more than " };
        format!("{more}{:.1} s", self.outage_s)
    }
}

pub(super) async fn measure(bench: &mut Bench) -> anyhow::Result<()> {
    if !bench.wants("partition") {
        return Ok(());
    }
    let runs = Way::REPLICATED
        .map(|way| Protection::ALL.map(|protection| tokio::spawn(run(way, protection))));
    for running in runs.into_iter().flatten() {
        let result = running.await??;
        eprintln!("{result:?}");
        bench.faults.push(result);
    }
    targets(bench);
    Ok(())
}

/// Reports the excess over the limit beside the guarantee.
fn targets(bench: &mut Bench) {
    let Bench { faults, report, .. } = bench;
    for protection in Protection::ALL {
        let of = faults.iter();
        let of = of.filter(|result| result.protection == protection);
        let Some(worst) = of.map(|result| result.over_admitted).max() else {
            continue;
        };
        let is_exact = protection != Protection::Unfenced;
        report.row(
            &format!(
                "faults, {}, largest excess over the limit",
                protection.title()
            ),
            format!("{worst} tokens"),
            format!("rate {RATE}/s, burst {BURST}"),
            if is_exact { "0" } else { "" },
            is_exact.then_some(worst == 0),
        );
    }
}

/// A primary, a replica and three Sentinels. The replica and the Sentinels reach the primary
/// through a proxy.
struct Stack {
    primary: Server,
    proxy: Proxy,
    _replica: Server,
    sentinels: Sentinels,
}

impl Stack {
    async fn start(protection: Protection) -> Self {
        let settings = settings(protection);
        let options = RedisOptions {
            settings: settings.clone(),
            ..RedisOptions::default()
        };
        let primary = Server::start(options).await;
        let proxy = Proxy::start(("127.0.0.1", primary.port()));
        let port = proxy.addr().port();
        let options = RedisOptions {
            replica_of: Some(port),
            settings,
            ..RedisOptions::default()
        };
        let replica = Server::start(options).await;
        primary.wait_for_replicas(1).await;
        let options = SentinelsOptions {
            primary_port: Some(port),
            ..SentinelsOptions::default()
        };
        let sentinels = Sentinels::start(&primary, options).await;
        fill(&primary, protection).await;
        Self {
            primary,
            proxy,
            _replica: replica,
            sentinels,
        }
    }

    /// Returns the address for a server. The first server reaches only the old primary.
    fn address(&self, server: u16) -> StoreAddress {
        if server == 0 {
            return StoreAddress::Single(self.primary.url());
        }
        StoreAddress::Sentinel {
            urls: self.sentinels.urls(),
            name: self.sentinels.name().to_owned(),
        }
    }

    /// Disconnects the primary from the replica and the Sentinels until they have replaced it.
    async fn partition(&self) {
        self.proxy.drop_bytes(Direction::Both);
        tokio::time::sleep(PARTITION).await;
        self.sentinels.primary_after(self.proxy.addr().port()).await;
        self.proxy.heal();
    }
}

/// Settings of Redis for a protection.
fn settings(protection: Protection) -> Vec<(String, String)> {
    let fenced = [
        ("min-replicas-to-write", "1"),
        ("min-replicas-max-lag", "1"),
    ];
    let owned = |(name, value): (&str, &str)| (name.to_owned(), value.to_owned());
    match protection {
        Protection::Fenced => fenced.map(owned).into(),
        Protection::Acknowledged | Protection::Unfenced => Vec::new(),
    }
}

/// Moves the start of the epoch so far back that all buckets are full.
async fn fill(primary: &Server, protection: Protection) {
    let info = primary.command(&["INFO", "replication"]).await;
    let known = info
        .lines()
        .find_map(|line| line.strip_prefix("master_replid:"))
        .filter(|_| protection == Protection::Fenced);
    let epoch = format!("{}-1", known.unwrap_or_default().trim());
    let key = format!("{PREFIX}:{{0}}:epoch");
    primary.command(&["SET", &key, &epoch]).await;
}

async fn run(way: Way, protection: Protection) -> anyhow::Result<FaultResult> {
    let stack = Stack::start(protection).await;
    let lease = if way == Way::Leases {
        LEASE
    } else {
        Duration::ZERO
    };
    let plan = |server| Plan {
        store: stack.address(server),
        // Redis removes leases slightly later than the servers.
        quarantine: QUARANTINE + lease.mul_f64(1.02),
        lease,
        prefix: PREFIX.to_owned(),
        servers: SERVERS,
        rate: RATE,
        burst: BURST,
        demand: Demand::Paced { per_second: RATE },
        lasts: BEFORE + AFTER,
        everything: true,
        ..Plan::of(way, protection)
    };
    let fleet = Fleet::start((0..SERVERS).map(plan).collect())?;
    let at = wait_for_fault(&fleet).await;
    stack.partition().await;
    result(way, protection, fleet, at).await
}

/// Waits for the time of the fault, and returns it on the boot clock.
async fn wait_for_fault(fleet: &Fleet) -> Duration {
    let clock = Clock::system();
    tokio::time::sleep((fleet.begins() + BEFORE).saturating_sub(clock.boot())).await;
    clock.boot()
}

/// Waits for the end of the servers, and evaluates their calls since the fault at `at`.
async fn result(
    way: Way,
    protection: Protection,
    fleet: Fleet,
    at: Duration,
) -> anyhow::Result<FaultResult> {
    let until = fleet.begins() + BEFORE + AFTER;
    let done = fleet.done().await?;
    let since = done.entries.iter().filter(|entry| entry.sent >= at);
    let mut calls = 0;
    let mut decided = 0;
    let mut admitted = Vec::new();
    for entry in since {
        calls += 1;
        decided += u64::from(entry.outcome != Outcome::Failed);
        if entry.outcome == Outcome::Admitted {
            admitted.push(entry.decided);
        }
    }
    let (outage, is_over) = longest_gap(at, &admitted, until);
    let available = number(RATE) * (until - at).as_secs_f64();
    Ok(FaultResult {
        way,
        protection,
        over_admitted: done.excess,
        decided: number(decided) / number(calls.max(1)),
        outage_s: outage.as_secs_f64(),
        is_over,
        utilization: number(admitted.len() as u64) / available,
    })
}

/// Returns the longest time between sorted moments, and whether a moment ended it.
fn longest_gap(from: Duration, moments: &[Duration], until: Duration) -> (Duration, bool) {
    let before = std::iter::once(from).chain(moments.iter().copied());
    let gaps = before
        .zip(moments)
        .map(|(one, next)| next.saturating_sub(one));
    let ended = gaps.max().unwrap_or_default();
    let last = until.saturating_sub(moments.last().copied().unwrap_or(from));
    (ended.max(last), ended >= last)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_gap_can_be_at_the_start_or_the_end() {
        let at = |moments: &[u64]| {
            let moments: Vec<_> = moments.iter().copied().map(Duration::from_secs).collect();
            let (gap, is_over) =
                longest_gap(Duration::from_secs(10), &moments, Duration::from_secs(20));
            (gap.as_secs(), is_over)
        };
        assert_eq!(at(&[]), (10, false));
        assert_eq!(at(&[17, 18]), (7, true));
        assert_eq!(at(&[11, 16, 19]), (5, true));
        assert_eq!(at(&[11, 12]), (8, false));
    }
}
