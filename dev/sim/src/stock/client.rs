//! Clients that retry requests with an unknown result, and the maintenance of the servers.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use stanchion_stock::{StockError, Strategy};

use crate::stock::database::Held;
use crate::stock::history::{Request, Response};
use crate::stock::server::Servers;
use crate::stock::workload::{NO_SKU, Workload};

/// Largest number of attempts at a keyed request.
const TRIES: u32 = 6;

/// Longer than any response time of a server without faults.
const TEST_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
pub(crate) struct Client {
    pub(crate) servers: Arc<Servers>,
    pub(crate) workload: Arc<Workload>,
}

impl Client {
    /// Makes a number of requests, one after another. Between them it switches the counting of SKUs
    /// on and off.
    pub(crate) async fn run(self, requests: u64) {
        let random = self.servers.random().clone();
        for _ in 0..requests {
            let pause = if random.permille(500) {
                random.millis(0, 3)
            } else {
                random.millis(0, 60)
            };
            self.servers.database.time.pass(pause).await;
            if random.permille(200) {
                let sku = random
                    .pick(&[self.workload.sku(), NO_SKU.to_owned()])
                    .clone();
                self.servers.database.switch(sku, random.permille(550));
            }
            if random.permille(150) {
                self.race().await;
            } else {
                self.perform(self.workload.next()).await;
            }
        }
    }

    /// Makes a brief reservation, and lets two changes of it race with each other and with a
    /// sweeper.
    async fn race(&self) {
        let Response::Reservation(made) = self.once(&self.workload.brief()).await else {
            return;
        };
        self.workload.remember(&Response::Reservation(made.clone()));
        let [first, second] = self.workload.competing_requests(&made);
        let sweep = async {
            let pause = self.servers.random().millis(0, 20);
            self.servers.database.time.pass(pause).await;
            self.servers.sweep(0, 10).await
        };
        let _swept = tokio::join!(biased; self.perform(first), self.perform(second), sweep);
    }

    /// Makes a request with the strategy of the service, once and with a long timeout.
    pub(crate) async fn wait_for(&self, request: &Request) {
        let servers = &self.servers;
        let server = servers.random().index(servers.count());
        let call = servers.call(server, request, Strategy::Batched, TEST_TIMEOUT);
        self.workload.remember(&call.await);
    }

    /// Makes a request, with retries and duplicates.
    pub(crate) async fn perform(&self, request: Request) {
        let random = self.servers.random();
        let keyed = request.key.is_some();
        let twin = (keyed && random.permille(120)).then(|| {
            let client = self.clone();
            let request = request.clone();
            tokio::spawn(async move { client.retry_until_done(&request).await })
        });
        self.retry_until_done(&request).await;
        if let Some(twin) = twin {
            twin.await.expect("the twin of a request");
        }
        if keyed && random.permille(150) {
            // Some retries come after the key may have expired.
            let pause = if random.permille(60) {
                random.millis(7_500, 9_000)
            } else {
                random.millis(0, 30)
            };
            self.servers.database.time.pass(pause).await;
            self.retry_until_done(&request).await;
        }
        if keyed && random.permille(100) {
            let other = self.workload.under_the_same_key(&request);
            self.retry_until_done(&other).await;
        }
    }

    async fn retry_until_done(&self, request: &Request) {
        let random = self.servers.random();
        let tries = if request.key.is_some() { TRIES } else { 1 };
        for _ in 0..tries {
            let response = self.once(request).await;
            self.workload.remember(&response);
            if is_final(&response) {
                return;
            }
            self.servers.database.time.pass(random.millis(1, 80)).await;
        }
    }

    async fn once(&self, request: &Request) -> Response {
        let random = self.servers.random();
        let strategy = *random.pick(&Strategy::ALL);
        let max_wait = if random.permille(100) {
            random.millis(3, 60)
        } else {
            random.millis(1500, 4000)
        };
        let server = random.index(self.servers.count());
        self.servers.call(server, request, strategy, max_wait).await
    }
}

fn is_final(response: &Response) -> bool {
    match response {
        Response::Reservation(_) | Response::Row(_) | Response::Counts(_) => true,
        Response::Error(error) => matches!(error, StockError::Refused(_)),
        Response::Nothing => false,
    }
}

/// Ends expired reservations on random servers, until the clients are done.
pub(crate) async fn sweeping(servers: Arc<Servers>, done: Arc<AtomicBool>) {
    let random = servers.random().clone();
    while !done.load(Ordering::SeqCst) {
        servers.database.time.pass(random.millis(5, 120)).await;
        let server = random.index(servers.count());
        let limit = *random.pick(&[1, 2, 10]);
        // A later call ends the remaining ones.
        let _swept = servers.sweep(server, limit).await;
    }
}

/// Locks random rows as another client of the database, until the clients are done.
pub(crate) async fn locking(client: Client, done: Arc<AtomicBool>) {
    let servers = &client.servers;
    let database = &servers.database;
    let random = servers.random();
    while !done.load(Ordering::SeqCst) {
        database.time.pass(random.millis(20, 400)).await;
        let mut held = Held::default();
        let sku = client.workload.sku();
        // After a lock timeout the next round locks another row.
        let _is_locked = database.lock_rows(&mut held, &[sku], None).await;
        let lock_ms = servers.faults.row_lock_ms;
        database.time.pass(random.millis(0, lock_ms)).await;
    }
}

/// Crashes servers and starts them again, until the clients are done.
pub(crate) async fn crashing(servers: Arc<Servers>, done: Arc<AtomicBool>) {
    let random = servers.random().clone();
    while !done.load(Ordering::SeqCst) {
        servers.database.time.pass(random.millis(20, 400)).await;
        let server = random.index(servers.count());
        servers.crash(server);
        servers.database.time.pass(random.millis(0, 150)).await;
        servers.start(server);
    }
}
