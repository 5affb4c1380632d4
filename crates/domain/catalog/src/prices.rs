//! The shop's currency, and the passing of sale dates.
//!
//! Lists sort by the price that is paid, so it is a column. The database generates it from the regular price and the sale, as of the row's
//! last write, together with the time at which it will change. When that time has come, one server touches the row and announces it like
//! any other change. Nothing is scheduled in memory, so a boundary that passes during downtime, or after a backup was taken, is not missed.

mod history;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;
use stanchion_store::feed::append;
use stanchion_store::query::{Query, Row};

pub use history::{PriceChange, PriceHistory};

use crate::backend::written;
use crate::model::currency;
use crate::{Catalog, CatalogError, Product};

const CURRENCY: &str = "SELECT currency FROM stanchion_catalog.shop WHERE id = 1";
const SET_CURRENCY: &str = "INSERT INTO stanchion_catalog.shop (id, currency) VALUES (1, $1)
    ON CONFLICT (id) DO UPDATE SET currency = excluded.currency";
const USED_CURRENCY: &str =
    "SELECT currency FROM stanchion_catalog.products WHERE deleted_at IS NULL ORDER BY sku LIMIT 1";
const ANY_DUE: &str = "SELECT 1 FROM stanchion_catalog.products
    WHERE price_changes_at <= now() AND deleted_at IS NULL ORDER BY price_changes_at LIMIT 1";
const REPRICE: &str = include_str!("prices/reprice.sql");
const NOW: &str = "SELECT now() AS read_at";

impl Catalog {
    /// Reads the ISO 4217 code of the shop's currency; `None` until it is set, which the first product can do.
    pub async fn currency(&self) -> Result<Option<String>, CatalogError> {
        let query = Query::new("shop_currency", CURRENCY);
        Ok(query.read(&self.store, read_currency).await?.pop())
    }

    /// Sets the shop's currency.
    ///
    /// # Errors
    /// [`CatalogError::Invalid`] for an unknown code, or [`CatalogError::CurrencyInUse`] if products exist in another currency.
    pub async fn set_currency(&self, code: &str) -> Result<(), CatalogError> {
        currency::check_known(code)?;
        let mut tx = self.store.begin().await?;
        // This waits for the transactions that create products, because they share a lock on the row.
        let set = Query::new("shop_set_currency", SET_CURRENCY).bind(code.to_owned());
        set.run_in(&mut tx, |_| Ok(())).await?;
        let used = Query::new("product_currency", USED_CURRENCY);
        match used.run_in(&mut tx, read_currency).await?.pop() {
            Some(currency) if currency != code => Err(CatalogError::CurrencyInUse { currency }),
            _ => Ok(tx.commit().await?),
        }
    }

    /// Updates the price of up to 500 products whose sale has started or ended, and returns their number.
    ///
    /// Each gets a new version and one entry in the change feed, even if several servers call this at once. It keeps its `updated_at`, and
    /// the preconditions of editors stay valid. A product that another client has locked is left for a later call.
    pub async fn apply_sale_dates(&self) -> Result<usize, CatalogError> {
        // Usually nothing is due, and a read does not compete with writers.
        let due = Query::new("product_sale_due", ANY_DUE);
        if due.read(&self.store, |_| Ok(())).await?.is_empty() {
            return Ok(0);
        }
        let change = |row: &Row<'_>| {
            let id = row.get::<String>("id")?.parse::<Uuid>();
            let id = id.map_err(|error| StoreError::Corrupt(error.to_string()))?;
            Ok(written(id, row.get("version")?))
        };
        let mut tx = self.store.begin().await?;
        let reprice = Query::new("product_reprice", REPRICE);
        let changes = reprice.run_in(&mut tx, change).await?;
        let count = changes.len();
        if count > 0 {
            append(&mut tx, changes).await?;
        }
        tx.commit().await?;
        Ok(count)
    }

    /// Sets the `price` of products by the database's clock, so that it is exact even if [`Catalog::apply_sale_dates`] is late. It needs
    /// no query unless a sale has dates.
    pub async fn update_prices(&self, products: &mut [Product]) -> Result<(), CatalogError> {
        let has_dates = |product: &Product| product.sale.is_some_and(|sale| sale.has_dates());
        if products.iter().any(has_dates) {
            let now = self.database_time().await?;
            for product in products {
                product.price = product.price_at(now);
            }
        }
        Ok(())
    }

    async fn database_time(&self) -> Result<Timestamp, CatalogError> {
        let query = Query::new("database_time", NOW);
        let mut times = query.read(&self.store, |row| row.time("read_at")).await?;
        Ok(times.pop().unwrap_or_default())
    }
}

fn read_currency(row: &Row<'_>) -> Result<String, StoreError> {
    row.get("currency")
}

#[cfg(test)]
mod tests {
    use stanchion_store::query::{for_postgres, for_sqlite};
    use stanchion_testkit::{Plan, Postgres, SqliteFile};

    use super::*;
    use crate::MIGRATIONS;
    use crate::backend::plans;

    const INDEXES: [(&str, &str); 3] = [
        (USED_CURRENCY, "products_by_sku"),
        (ANY_DUE, "products_by_price_change"),
        (REPRICE, "products_by_price_change"),
    ];

    #[test]
    fn prices_are_found_by_an_index_on_sqlite() {
        let file = SqliteFile::temporary();
        file.execute(MIGRATIONS.sqlite[0].sql);
        for (sql, index) in INDEXES
            .into_iter()
            .chain([(history::FORMER, "PRIMARY KEY")])
        {
            let plan = file.plan(&for_sqlite(sql));
            assert!(plan.contains(index) && !plan.contains("B-TREE"), "{plan}");
        }
    }

    #[tokio::test]
    #[ignore = "needs PostgreSQL"]
    async fn prices_are_found_by_an_index_on_postgres() {
        let database = Postgres::shared().await.empty_database().await;
        plans::filled(database.url()).await;
        let history = [(history::FORMER, "former_prices_pkey")];
        for (sql, index) in INDEXES.into_iter().chain(history) {
            let plan = database.plan(&for_postgres(sql), Plan::Generic).await;
            assert!(plan.contains(index) && !plan.contains("Seq Scan"), "{plan}");
        }
    }
}
