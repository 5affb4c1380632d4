use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use stanchion_stock::{StockConfig, Strategy};
use tokio::task::JoinSet;

use crate::random::Random;
use crate::stock::Wrong;
use crate::stock::client::{Client, crashing, locking, sweeping};
use crate::stock::database::{Database, Held};
use crate::stock::fault_rates::FaultRates;
use crate::stock::history::{Event, History};
use crate::stock::server::Servers;
use crate::stock::workload::{LONGEST_TTL, Workload};
use crate::time::on_paused_time;

/// The SKU of the locked row in [`Simulation::run_beside_a_locked_row`].
pub const LOCKED_SKU: &str = "A";

/// A time after which all carts have expired and all delayed messages have arrived.
const QUIET_AFTER: Duration = Duration::from_secs(30);

/// A simulation of clients, servers and faults that depends only on its seed.
#[derive(Clone, Copy, Debug)]
pub struct Simulation {
    /// The seed.
    pub seed: u64,
    /// A broken promise of the database.
    pub wrong: Option<Wrong>,
}

impl Simulation {
    /// Runs the simulation on paused time.
    ///
    /// # Panics
    /// Panics if the ledger panics.
    pub fn run(self) -> History {
        self.play(async |random| {
            let client = self.client(
                &random,
                FaultRates::of(&random),
                config(&random),
                random.permille(600),
            );
            busy(&client).await;
            client
        })
    }

    /// Runs clients without other faults while another client of the database has locked the row of
    /// [`LOCKED_SKU`].
    ///
    /// # Panics
    /// Panics if the ledger panics.
    pub fn run_beside_a_locked_row(self) -> History {
        self.play(async |random| {
            let config = StockConfig {
                longest_ttl: LONGEST_TTL,
                shortest_ttl: Duration::from_micros(1),
                ..StockConfig::default()
            };
            let client = self.client(&random, FaultRates::default(), config, false);
            beside_a_locked_row(&client).await;
            client
        })
    }

    /// Plays a scenario on paused time, and then lets all carts expire.
    fn play(self, scenario: impl AsyncFnOnce(Random) -> Client) -> History {
        on_paused_time(async {
            let client = scenario(Random::new(self.seed)).await;
            quiet(&client).await;
            let database = &client.servers.database;
            History {
                seed: self.seed,
                left: database.left(),
                events: database.recorder.take(),
            }
        })
    }

    /// A client of one to three new servers on a new database. A rich workload has locations,
    /// backorders and bundles.
    fn client(
        self,
        random: &Random,
        faults: FaultRates,
        config: StockConfig,
        is_rich: bool,
    ) -> Client {
        let database = Arc::new(Database::new(random.clone(), self.wrong));
        let count = 1 + random.index(3);
        Client {
            servers: Arc::new(Servers::new(database, Arc::new(faults), config, count)),
            workload: Arc::new(Workload::new(random.clone(), is_rich)),
        }
    }
}

/// Runs the clients while faults happen.
async fn busy(client: &Client) {
    let servers = &client.servers;
    let random = client.servers.random();
    let done = Arc::new(AtomicBool::new(false));
    let mut upkeep = JoinSet::new();
    upkeep.spawn(sweeping(Arc::clone(servers), Arc::clone(&done)));
    if servers.faults.crashes {
        upkeep.spawn(crashing(Arc::clone(servers), Arc::clone(&done)));
    }
    if servers.faults.row_lock_ms > 0 {
        upkeep.spawn(locking(client.clone(), Arc::clone(&done)));
    }
    let mut clients = JoinSet::new();
    for request in client.workload.stocking() {
        let client = client.clone();
        clients.spawn(async move { client.perform(request).await });
    }
    let requests = random.between(45, 75);
    let count = random.between(2, 8);
    for _ in 0..count {
        clients.spawn(client.clone().run(requests / count));
    }
    clients.join_all().await;
    done.store(true, Ordering::SeqCst);
    upkeep.join_all().await;
}

async fn beside_a_locked_row(client: &Client) {
    let database = &client.servers.database;
    for request in client.workload.stocking() {
        client.wait_for(&request).await;
    }
    let mut held = Held::default();
    let sku = LOCKED_SKU.to_owned();
    let locked = database.lock_rows(&mut held, &[sku], None).await;
    locked.expect("the row is free");
    let mut buyers = JoinSet::new();
    for _ in 0..6 {
        let client = client.clone();
        buyers.spawn(async move {
            for _ in 0..20 {
                let pause = client.servers.random().millis(0, 60);
                client.servers.database.time.pass(pause).await;
                client.wait_for(&client.workload.next()).await;
            }
        });
    }
    buyers.join_all().await;
}

/// Stops the faults. All expired reservations must end, and every server must respond for every
/// SKU.
async fn quiet(client: &Client) {
    let servers = &client.servers;
    servers.faults.stop();
    // A server tries reservations that failed during a fault again after a pause, and a new server
    // immediately.
    servers.crash(0);
    servers.start(0);
    servers.database.time.pass(QUIET_AFTER).await;
    servers.database.recorder.record(Event::Quiet);
    while servers.sweep(0, 10).await.is_ok_and(|swept| swept > 0) {}
    for server in 0..servers.count() {
        for request in client.workload.proof_of_life() {
            // The oracle checks the response in the history.
            let _heard = servers
                .call(server, &request, Strategy::Batched, QUIET_AFTER)
                .await;
        }
    }
}

fn config(random: &Random) -> StockConfig {
    StockConfig {
        attempts: *random.pick(&[1, 2, 4, 8]),
        deadline: *random.pick(&[60, 500, 2000].map(Duration::from_millis)),
        first_pause: Duration::from_millis(2),
        longest_pause: Duration::from_millis(50),
        max_waiting: *random.pick(&[1, 2, 4, 4096]),
        batch_lines: *random.pick(&[1, 3, 1000]),
        keep_outcomes: *random.pick(&[86_400, 86_400, 8].map(Duration::from_secs)),
        longest_ttl: LONGEST_TTL,
        shortest_ttl: Duration::from_micros(1),
        ..StockConfig::default()
    }
}
