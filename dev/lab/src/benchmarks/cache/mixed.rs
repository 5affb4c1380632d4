//! Reads and writes on several servers. Each response is compared with the acknowledged writes.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use stanchion_kernel::{Clock, Entropy};
use tokio::task::JoinSet;

use super::Options;
use super::fleet::{Fleet, POLL, version};
use super::history::History;
use crate::connection::Connection;
use crate::load::number;
use crate::ranks::Ranks;
use crate::report::Report;

const SERVERS: usize = 3;
const CLIENTS_PER_SERVER: usize = 16;
/// One of this number of requests changes a product.
const WRITE_EVERY: u64 = 100;
const PROGRESS: Duration = Duration::from_secs(10);

struct Shared {
    fleet: Fleet,
    requests: Vec<Vec<u8>>,
    popularity: Ranks,
    history: History,
    clock: Clock,
    /// Number of requests so far, and in total.
    sent: AtomicU64,
    total: u64,
}

pub(super) async fn measure(options: &Options, report: &mut Report) -> anyhow::Result<()> {
    let fleet = Fleet::start(SERVERS).await?;
    let products = fleet.products.len();
    let shared = Arc::new(Shared {
        requests: (0..products).map(|product| fleet.read(product)).collect(),
        popularity: Ranks::new(u32::try_from(products)?, 1.0),
        history: History::new(products, SERVERS),
        clock: Clock::system(),
        sent: AtomicU64::new(0),
        total: options.requests,
        fleet,
    });
    let began = shared.clock.monotonic();
    let mut clients = JoinSet::new();
    for client in 0..SERVERS * CLIENTS_PER_SERVER {
        clients.spawn(Arc::clone(&shared).client(client));
    }
    loop {
        match tokio::time::timeout(PROGRESS, clients.join_next()).await {
            Ok(Some(client)) => client??,
            Ok(None) => break,
            Err(_) => eprintln!("{} requests", shared.sent.load(Ordering::Relaxed)),
        }
    }
    let took = (shared.clock.monotonic() - began).as_secs_f64();
    let (stale, total) = (shared.history.stale(), shared.total);
    let rate = number(total) / took;
    report.row(
        &format!("stale reads at the writer, {total} requests on {SERVERS} servers, PostgreSQL"),
        stale.at_the_writer.to_string(),
        format!("{rate:.0} requests/s, of which 1 % are writes"),
        "0",
        Some(stale.at_the_writer == 0),
    );
    report.row(
        "the same, age of the oldest stale read at another server",
        format!("{:.1} ms", stale.longest.as_secs_f64() * 1e3),
        format!(
            "{} stale reads before the feed was delivered",
            stale.elsewhere
        ),
        "≤ 250 ms, the poll interval of the feed",
        Some(stale.longest <= POLL),
    );
    report.data("mixed", stale)
}

impl Shared {
    async fn client(self: Arc<Self>, client: usize) -> anyhow::Result<()> {
        let server = client % SERVERS;
        let entropy = Entropy::seeded(client as u64);
        let mut connection = Connection::open(self.fleet.servers[server].address()).await?;
        loop {
            let number = self.sent.fetch_add(1, Ordering::Relaxed);
            if number >= self.total {
                return Ok(());
            }
            let share = f64::from(u32::from_le_bytes(entropy.bytes())) / f64::from(u32::MAX);
            let product = self.popularity.at(share);
            if entropy.below(WRITE_EVERY) == 0 {
                let change = self.fleet.change(product, number);
                let version = version(connection.send(&change).await?)?;
                let now = self.clock.monotonic();
                self.history.acknowledge(server, product, version, now);
            } else {
                let now = self.clock.monotonic();
                let began = self.history.begin(server, product, now);
                let version = version(connection.send(&self.requests[product]).await?)?;
                self.history.end(product, began, version);
            }
        }
    }
}
