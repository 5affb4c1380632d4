//! Databases with stock for the benchmark.

use std::sync::Arc;

use futures_util::{StreamExt as _, TryStreamExt as _};
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_stock::{Adjust, Lines, Reserve, Stock, StockConfig, StockError, Strategy};
use stanchion_store::{Migrations, Store, StoreConfig};

use super::Bench;
use super::cells::{Measured, Spread};
use super::skus::Skus;
use crate::database::{Database, Empty};

const MIGRATIONS: [Migrations; 2] = [stanchion_store::MIGRATIONS, stanchion_stock::MIGRATIONS];
/// Received units of each SKU, more than the benchmark can reserve.
const UNITS: i64 = 1_000_000_000;
/// Number of concurrent receipts.
const RECEIPTS: usize = 256;

/// A new database with stock of every SKU of a spread.
pub(super) struct Ledger {
    url: String,
    skus: Arc<Skus>,
    _database: Option<stanchion_testkit::Database>,
}

impl Ledger {
    pub(super) async fn fill(
        bench: &Bench,
        database: Database,
        spread: Spread,
    ) -> anyhow::Result<Self> {
        let empty = database.empty(&bench.postgres, bench.directory.path());
        let Empty { url, database } = empty.await?;
        let ledger = Self {
            url,
            skus: Arc::new(Skus::of(spread)),
            _database: database,
        };
        ledger.store(1).await?.migrate(&MIGRATIONS).await?;
        ledger.receive().await?;
        Ok(ledger)
    }

    async fn receive(&self) -> anyhow::Result<()> {
        let stock = self.stock(8, StockConfig::default()).await?;
        let receipts = self.skus.names().iter().map(|sku| Adjust {
            sku: sku.clone(),
            delta: UNITS,
            ..Adjust::default()
        });
        let receipts = receipts.map(|receipt| stock.adjust(receipt, None));
        let receipts = futures_util::stream::iter(receipts).buffer_unordered(RECEIPTS);
        receipts.map_ok(drop).try_collect::<()>().await?;
        Ok(())
    }

    async fn store(&self, connections: usize) -> anyhow::Result<Store> {
        let config = StoreConfig {
            // The change feed uses one more connection.
            max_connections: u32::try_from(connections + 1)?,
            ..StoreConfig::new(&self.url)
        };
        Ok(Store::open(config, Clock::system(), Entropy::system()).await?)
    }

    async fn stock(&self, connections: usize, config: StockConfig) -> anyhow::Result<Stock> {
        let store = self.store(connections).await?;
        store.ready().await?;
        let clock = Clock::system();
        let entropy = Entropy::system();
        let ids = Ids::new(clock.clone(), entropy.clone());
        Ok(Stock::new(&store, ids, clock, entropy, config))
    }

    /// Runs concurrent clients that reserve one unit each time. Each has a connection.
    pub(super) async fn load(
        &self,
        bench: &Bench,
        clients: usize,
        strategy: Strategy,
    ) -> anyhow::Result<Measured> {
        let config = StockConfig {
            strategy,
            ..StockConfig::default()
        };
        let stock = self.stock(clients, config).await?;
        let skus = Arc::clone(&self.skus);
        let call = move |share: f64| {
            let stock = stock.clone();
            let skus = Arc::clone(&skus);
            async move { reserve(&stock, skus.at(share)).await }
        };
        bench.load(clients, call).await
    }
}

async fn reserve(stock: &Stock, sku: &str) -> Result<(), StockError> {
    let lines = Lines::one(sku, 1).map_err(stanchion_stock::Invalid::from)?;
    stock.reserve(Reserve::new(lines), None).await.map(drop)
}
