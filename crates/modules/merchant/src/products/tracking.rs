//! Keeps an author who may not change the stock from lifting a SKU's limit in several steps.

use serde_json::json;
use stanchion_catalog::{CatalogError, SkuFacts, Write};
use stanchion_store::query::{Query, Row};
use stanchion_store::{StoreError, Tx};

use super::Products;

const FACTS: &str = include_str!("tracking.sql");

impl Products {
    /// Looks up the facts for [`Write::check_keeps_limits`], and checks it. A preview has no
    /// transaction.
    pub(super) async fn check_keeps_limits(
        &self,
        tx: Option<&mut Tx>,
        write: &Write,
    ) -> Result<(), CatalogError> {
        let skus = write.skus_to_look_up();
        if skus.is_empty() {
            return Ok(());
        }
        let query = Query::new("product_sku_facts", FACTS).bind(json!(skus).to_string());
        let rows = match tx {
            Some(tx) => query.run_in(tx, read_fact).await?,
            None => query.read(&self.shop.host().store, read_fact).await?,
        };
        let mut facts = SkuFacts::default();
        for (sku, is_untracked) in rows {
            if is_untracked {
                facts.untracked.insert(sku);
            } else {
                facts.stocked.insert(sku);
            }
        }
        write.check_keeps_limits(&facts)
    }
}

fn read_fact(row: &Row<'_>) -> Result<(String, bool), StoreError> {
    Ok((row.get("sku")?, row.get("is_untracked")?))
}
