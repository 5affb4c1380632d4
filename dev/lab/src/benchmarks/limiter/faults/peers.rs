//! Faults of servers without a store.

use std::time::Duration;

use stanchion_kernel::Clock;
use stanchion_testkit::{Network, free_address};

use super::{BEFORE, BURST, Fault, FaultResult, PARTITION, RATE, SERVERS, result};
use crate::benchmarks::limiter::fleet::Fleet;
use crate::benchmarks::limiter::plan::{Demand, Plan, Protection};
use crate::benchmarks::limiter::ways::Way;

/// Bound of gossip with two disconnected groups: one burst, and the rate during the partition. One second is added, because updates
/// arrive with a delay.
pub(super) const BOUND: u64 = BURST + RATE * (PARTITION.as_secs() + 1);

pub(super) async fn run(way: Way, fault: Fault) -> anyhow::Result<FaultResult> {
    let network = Network::default();
    let listen: Vec<_> = (0..SERVERS).map(|_| free_address()).collect();
    let mut peers = Vec::new();
    for node in &listen {
        peers.push(network.reach(*node).await);
    }
    let plan = Plan {
        servers: SERVERS,
        peers,
        listen: listen.clone(),
        rate: RATE,
        burst: BURST,
        demand: Demand::Paced { per_second: RATE },
        lasts: BEFORE + fault.after(),
        everything: true,
        ..Plan::of(way, Protection::None)
    };
    let mut fleet = Fleet::start(vec![plan; SERVERS.into()])?;
    let clock = Clock::system();
    let at = fleet.begins() + BEFORE;
    tokio::time::sleep(at.saturating_sub(clock.boot())).await;
    let at = clock.boot();
    if fault == Fault::KillWorker {
        fleet.kill_first();
    } else {
        let sides: Vec<_> = listen.iter().map(std::slice::from_ref).collect();
        network.divide(&sides);
        tokio::time::sleep(PARTITION).await;
        network.heal();
    }
    let until: Duration = fleet.begins() + BEFORE + fault.after();
    let done = fleet.done().await?;
    Ok(result((way, Protection::None, fault), &done, (at, until)))
}
