use stanchion_kernel::{Entropy, Ids};
use stanchion_store::{Store, StoreConfig, StoreError};

use crate::{MIGRATIONS, Stock, StockConfig};

/// Builder of a [`Stock`] with default settings, from [`Stock::builder`].
#[derive(Clone, Debug)]
pub struct StockBuilder {
    config: StockConfig,
    migrate: bool,
}

impl Stock {
    /// Starts a builder with default settings.
    #[must_use]
    pub fn builder() -> StockBuilder {
        StockBuilder {
            config: StockConfig::default(),
            migrate: true,
        }
    }
}

impl StockBuilder {
    /// Replaces the default settings.
    #[must_use]
    pub fn config(self, config: StockConfig) -> Self {
        Self { config, ..self }
    }

    /// Sets whether missing migrations are applied; default `true`. With `false`, an outdated
    /// schema is an error, and the database role needs no privilege to create tables.
    #[must_use]
    pub fn migrate(self, migrate: bool) -> Self {
        Self { migrate, ..self }
    }

    /// Connects with a pool of its own. `database` is a [`StoreConfig`] or a URL:
    /// `postgres://user@host/database` or `sqlite:PATH`.
    ///
    /// # Errors
    /// [`StoreError::Config`] for an invalid URL, [`StoreError::Unavailable`] if the database
    /// cannot be reached, and the errors of [`StockBuilder::open`].
    pub async fn connect(self, database: impl Into<StoreConfig>) -> Result<Stock, StoreError> {
        self.open(&Store::connect(database).await?).await
    }

    /// Uses an open store, to share its connections and its [transactions](Store::begin).
    ///
    /// # Errors
    /// [`StoreError::SchemaTooOld`] if migrations are missing and may not be applied; other errors
    /// of the database.
    pub async fn open(self, store: &Store) -> Result<Stock, StoreError> {
        store.prepare(MIGRATIONS, self.migrate).await?;
        let clock = store.clock().clone();
        let entropy = Entropy::system();
        let ids = Ids::new(clock.clone(), entropy.clone());
        Ok(Stock::new(store, ids, clock, entropy, self.config))
    }
}
