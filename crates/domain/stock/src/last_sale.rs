//! The time since the last sale, for a process that serves none itself.

use std::time::Duration;

use stanchion_kernel::Uuid;
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError};

pub(crate) const NEWEST: &str = "SELECT created_at, imported, now() AS read_at
    FROM stanchion_stock.reservations WHERE id <= $1 ORDER BY id DESC LIMIT 1";

/// Returns the age of the newest reservation; `None` if there is none, or an import has made it.
///
/// # Errors
/// Errors of the database.
pub async fn time_since_last_sale(store: &Store) -> Result<Option<Duration>, StoreError> {
    let age = |row: &Row<'_>| {
        let age = row.time("read_at")?.since(row.time("created_at")?);
        Ok((!row.get::<bool>("imported")?).then_some(age))
    };
    let newest = Query::new("stock_last_sale", NEWEST).bind(Uuid::max());
    Ok(newest.read(store, age).await?.pop().flatten())
}
