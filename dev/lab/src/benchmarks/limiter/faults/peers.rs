//! Faults of servers without a store.

use stanchion_testkit::{Network, free_address};

use super::{BURST, Fault, FaultResult, PARTITION, RATE, SERVERS, plan_of, result, wait_for_fault};
use crate::benchmarks::limiter::fleet::Fleet;
use crate::benchmarks::limiter::plan::{Plan, Protection};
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
        peers,
        listen: listen.clone(),
        ..plan_of(way, Protection::None, fault)
    };
    let mut fleet = Fleet::start(vec![plan; SERVERS.into()])?;
    let at = wait_for_fault(&fleet).await;
    if fault == Fault::KillWorker {
        fleet.kill_first();
    } else {
        let sides: Vec<_> = listen.iter().map(std::slice::from_ref).collect();
        network.divide(&sides);
        tokio::time::sleep(PARTITION).await;
        network.heal();
    }
    result((way, Protection::None, fault), fleet, at).await
}
