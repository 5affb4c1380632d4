//! Faults of the servers and of their connections to PostgreSQL, planned from a seed that is
//! printed.

use std::time::Duration;

use stanchion_kernel::Entropy;
use stanchion_testkit::{Direction, Postgres, Process, Proxy, eventually, hold, small_or_large};

use super::pair::ServerPair;
use crate::process::DEADLINE;

/// A fault. The number is the index of a server.
#[derive(Clone, Copy, Debug)]
enum Fault {
    ServerDies(usize),
    PostgresDies,
    /// Closes the connections of a server and rejects new ones.
    Cut(usize),
    /// Drops all data in this direction, without closing the connections of a server.
    Lost(usize, Direction),
}

const KILLS: [Fault; 6] = [
    Fault::ServerDies(0),
    Fault::ServerDies(1),
    Fault::PostgresDies,
    Fault::ServerDies(0),
    Fault::ServerDies(1),
    Fault::PostgresDies,
];
const LOSSES: [Fault; 6] = [
    Fault::Cut(0),
    Fault::Cut(1),
    Fault::Lost(0, Direction::ToClient),
    Fault::Lost(1, Direction::ToClient),
    Fault::Lost(0, Direction::ToServer),
    Fault::Lost(1, Direction::Both),
];
/// Maximum traffic between an acknowledgement and the fault that follows, a few batches.
const MAX_DELAY_BYTES: u64 = 30_000;
/// Minimum and maximum duration of a connection fault: below and above the timeout of a server for
/// a connection.
const OUTAGE_MS: (u64, u64) = (20, 700);
/// Timeout of the servers for a connection or a lock.
pub(super) const ACQUIRE_TIMEOUT_MS: &str = "400";

/// A fault and its time.
#[derive(Debug)]
struct PlannedFault {
    fault: Fault,
    /// Number of acknowledged reservations before the fault.
    acknowledged: usize,
    /// Traffic between the last of them and the fault.
    bytes: u64,
    duration: Duration,
}

/// Alternating kills and connection faults.
#[derive(Debug)]
pub(super) struct FaultPlan(Vec<PlannedFault>);

impl FaultPlan {
    /// Creates a plan from the seed in `STANCHION_CRASH_SEED`, or from a random one.
    pub(super) fn new() -> Self {
        let seed = match std::env::var("STANCHION_CRASH_SEED") {
            Ok(seed) => seed.parse().expect("STANCHION_CRASH_SEED is a number"),
            Err(_) => u64::from_le_bytes(Entropy::system().bytes()),
        };
        eprintln!("STANCHION_CRASH_SEED={seed}");
        let dice = Entropy::seeded(seed);
        // The small form has both kinds of kills, a cut, and a loss of responses.
        let chosen = small_or_large(1..3, 0..KILLS.len());
        let mut kills = KILLS[chosen.clone()].to_vec();
        let mut losses = LOSSES[chosen].to_vec();
        shuffle(&mut kills, &dice);
        shuffle(&mut losses, &dice);
        let in_turn = losses.into_iter().zip(kills).flat_map(<[_; 2]>::from);
        let planned = in_turn.map(|fault| PlannedFault::new(fault, &dice));
        Self(planned.collect())
    }

    /// Number of acknowledged reservations before each fault.
    pub(super) fn acknowledged_between(&self) -> Vec<usize> {
        self.0.iter().map(|planned| planned.acknowledged).collect()
    }

    /// Injects a fault and removes it again.
    pub(super) async fn inject(
        &self,
        number: usize,
        targets: &Targets<'_, impl Fn(usize) -> Process>,
    ) {
        let planned = &self.0[number];
        targets.wait_for_traffic(planned.bytes).await;
        eprintln!("{planned:?}");
        match planned.fault {
            Fault::ServerDies(server) => targets.pair.crash(server, (targets.serve)(server)).await,
            Fault::PostgresDies => {
                targets.postgres.sigkill().await;
                targets.postgres.start_again().await;
            }
            Fault::Cut(server) => {
                targets.proxies[server].cut();
                hold("a server cannot connect to PostgreSQL", planned.duration).await;
                targets.proxies[server].heal();
            }
            Fault::Lost(server, direction) => {
                let proxy = &targets.proxies[server];
                let before = proxy.dropped_bytes(direction);
                proxy.drop_bytes(direction);
                let has_dropped = || async { proxy.dropped_bytes(direction) > before };
                eventually("data is dropped", DEADLINE, has_dropped).await;
                hold("the connections of a server drop data", planned.duration).await;
                proxy.heal();
            }
        }
    }
}

impl PlannedFault {
    fn new(fault: Fault, dice: &Entropy) -> Self {
        let (shortest, longest) = OUTAGE_MS;
        Self {
            fault,
            acknowledged: usize::try_from(10 + dice.below(40)).expect("small"),
            bytes: dice.below(MAX_DELAY_BYTES),
            duration: Duration::from_millis(shortest + dice.below(longest - shortest)),
        }
    }
}

fn shuffle(faults: &mut [Fault], dice: &Entropy) {
    for last in (1..faults.len()).rev() {
        let other = dice.below(last as u64 + 1);
        faults.swap(last, usize::try_from(other).expect("small"));
    }
}

/// Targets of the faults. Each server has its own proxy to PostgreSQL.
pub(super) struct Targets<'a, F> {
    pub(super) pair: &'a ServerPair,
    pub(super) postgres: &'a Postgres,
    pub(super) proxies: &'a [Proxy; 2],
    /// The command that starts a server.
    pub(super) serve: F,
}

impl<F> Targets<'_, F> {
    /// Waits for this amount of traffic between the servers and PostgreSQL.
    async fn wait_for_traffic(&self, bytes: u64) {
        let delivered = || -> u64 {
            let both = self.proxies.iter();
            both.map(|proxy| proxy.delivered_bytes(Direction::Both))
                .sum()
        };
        let enough = delivered() + bytes;
        eventually("the servers use the database", DEADLINE, || async {
            delivered() >= enough
        })
        .await;
    }
}
