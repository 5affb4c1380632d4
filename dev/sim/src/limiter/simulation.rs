use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use stanchion_limiter::{Limit, LimitHistory, Rate};
use tokio::task::JoinSet;

use super::client::{Demand, crashing, maintenance_loop, pausing, working};
use super::failover::{failing_over, stepping};
use super::history::{Event, History, Outcome, Part, Purpose};
use super::server::Servers;
use super::setup::{BUCKETS, Setup};
use super::world::World;
use super::wrong::Wrong;
use crate::random::Random;
use crate::time::on_paused_time;

/// Time after which all delayed messages have arrived.
const ARRIVED: Duration = Duration::from_secs(2);
/// Duration of the demand measurement in fill times of a bucket. Unspent leases at its end are then
/// insignificant.
const FILLS: u32 = 5;
/// Its minimum duration in horizons of leases.
const HORIZONS: u32 = 30;
/// Calls of each server in that time.
const OFTEN: u32 = 150;

/// A simulation of clients and servers that share limits, with faults. The seed determines
/// everything.
#[derive(Clone, Copy, Debug)]
pub struct Simulation {
    /// The seed.
    pub seed: u64,
    /// Store of the buckets.
    pub store: Store,
    /// Defect of the store.
    pub wrong: Option<Wrong>,
}

/// Store of the buckets that the servers share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Store {
    /// A Redis with a replica, which fails over.
    Redis,
    /// A database that restarts and loses no commit.
    Database,
}

impl Simulation {
    /// Runs the simulation on paused time, so that waiting takes no real time.
    ///
    /// # Panics
    /// When the limiter panics.
    pub fn run(self) -> History {
        on_paused_time(self.play())
    }

    async fn play(self) -> History {
        let random = Random::new(self.seed);
        let setup = Setup::of(&random, self.store, self.wrong);
        let world = Arc::new(World::new(random, setup));
        let is_calm = world.fault_rates.is_calm();
        let servers = Arc::new(Servers::new(Arc::clone(&world)));
        // The first call starts an epoch. All buckets are full before the clients start.
        check_all(&servers, Purpose::Work).await;
        let quarantine = world.setup.quarantine();
        world.time.pass(quarantine + world.setup.recovery()).await;
        busy(&servers).await;
        quiet(&servers).await;
        if is_calm {
            demand(&servers).await;
        }
        changes(&servers).await;
        let limits = (0..BUCKETS.len()).map(|bucket| world.setup.limit(bucket).clone());
        History {
            seed: self.seed,
            limits: limits.collect(),
            fastest: world.fastest,
            events: world.recorder.take(),
        }
    }
}

/// Runs the clients and the faults.
async fn busy(servers: &Arc<Servers>) {
    let world = &servers.world;
    let done = Arc::new(AtomicBool::new(false));
    let mut upkeep = JoinSet::new();
    if world.fault_rates.failovers {
        upkeep.spawn(failing_over(Arc::clone(world), Arc::clone(&done)));
    }
    if world.fault_rates.steps {
        upkeep.spawn(stepping(Arc::clone(world), Arc::clone(&done)));
    }
    if world.fault_rates.pauses {
        upkeep.spawn(pausing(Arc::clone(servers), Arc::clone(&done)));
    }
    if world.fault_rates.crashes {
        upkeep.spawn(crashing(Arc::clone(servers), Arc::clone(&done)));
    }
    let demand = Arc::new(Demand::of(
        &world.random,
        world.setup.terms.lifetime,
        world.time.elapsed(),
    ));
    let mut clients = JoinSet::new();
    for number in 0..world.setup.servers {
        if world.random.permille(300) {
            upkeep.spawn(maintenance_loop(
                Arc::clone(servers),
                number,
                Arc::clone(&done),
            ));
        }
        let work = working(Arc::clone(servers), number, Arc::clone(&demand));
        clients.spawn(work);
    }
    clients.join_all().await;
    done.store(true, Ordering::SeqCst);
    upkeep.join_all().await;
}

/// Ends all faults, and checks that every server admits calls and every bucket gets full.
async fn quiet(servers: &Servers) {
    let world = &servers.world;
    let recovery = world.setup.recovery();
    world.fault_rates.calm_down();
    world.time.pass(ARRIVED).await;
    // Servers look up the primary again. The first call may start an epoch.
    (0..world.setup.servers).for_each(|server| servers.look(server));
    check_all(servers, Purpose::Work).await;
    world.time.pass(world.setup.quarantine() + recovery).await;
    world.recorder.record(Event::Quiet);
    check_all(servers, Purpose::Life).await;
    world.time.pass(recovery).await;
    for bucket in 0..BUCKETS.len() {
        let cost = world.setup.limit(bucket).burst();
        let parts = vec![Part { bucket, cost }];
        let server = world.random.index(world.setup.servers);
        servers.call(server, Purpose::Whole, parts).await;
    }
}

async fn check_all(servers: &Servers, purpose: Purpose) {
    for server in 0..servers.world.setup.servers {
        for bucket in 0..BUCKETS.len() {
            let parts = vec![Part { bucket, cost: 1 }];
            servers.call(server, purpose, parts).await;
        }
    }
}

/// All servers request twice the available tokens, starting with a full bucket.
async fn demand(servers: &Arc<Servers>) {
    let world = &servers.world;
    world.time.pass(world.setup.recovery()).await;
    let bucket = 0;
    let limit = world.setup.limit(bucket);
    let shape = limit.shape();
    let fills = FILLS * shape.time_for(limit.burst(), 0);
    let time = fills.max(HORIZONS * world.setup.terms.horizon);
    let since = world.time.elapsed();
    let until = since + time;
    let wanted = 2 * (limit.burst() + limit.rate().given_in(time));
    let each = wanted / u64::from(OFTEN) / world.setup.servers as u64;
    let mut clients = JoinSet::new();
    for server in 0..world.setup.servers {
        let servers = Arc::clone(servers);
        clients.spawn(async move {
            while servers.world.time.elapsed() < until {
                let cost = each.div_ceil(2);
                for _ in 0..2 {
                    let parts = vec![Part { bucket, cost }];
                    servers.call(server, Purpose::Demand, parts).await;
                }
                servers.world.time.pass(time / OFTEN).await;
            }
        });
    }
    clients.join_all().await;
    world.recorder.record(Event::Demanded {
        bucket,
        since,
        until,
    });
}

/// Lowers and raises a limit while its only caller waits for `retry_after`. No version exceeds the
/// rule that the oracle checks.
async fn changes(servers: &Servers) {
    let world = &servers.world;
    let random = &servers.world.random;
    let bucket = random.index(BUCKETS.len());
    let first = world.setup.limit(bucket);
    let server = random.index(world.setup.servers);
    let elected = world.pair().elected();
    let clock = world.pair().clock(elected).0;
    let ahead = world.setup.clock_error;
    let mut history = LimitHistory::new(clock.now(), first.shape());
    for seconds in [1000, 1, 30, 2] {
        // The clock that dates a change is ahead of the store, but by less than the time between
        // two changes.
        world.time.pass(2 * ahead).await;
        let at = clock.now().saturating_add(ahead);
        let rate = Rate::new(first.rate().tokens(), Duration::from_secs(seconds));
        let burst = first.burst() / random.between(1, 2);
        let limit = Limit::new(first.name().as_str(), rate, burst).expect("a lower limit");
        history = history.changed(at, limit.shape()).unwrap_or(history);
        let limit = limit.with_history(random.permille(800).then(|| history.clone()));
        for _ in 0..12 {
            let cost = random.between(1, burst / *random.pick(&[1, 5, 5]));
            let call = |purpose| {
                servers.call_with(Some(&limit), server, purpose, vec![Part { bucket, cost }])
            };
            if let (Outcome::Denied, wait) = call(Purpose::Work).await {
                // Each of two clocks can be wrong by 1 %.
                world.time.pass(wait.mul_f64(1.03)).await;
                call(Purpose::Retry).await;
            }
        }
    }
}
