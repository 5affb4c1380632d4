//! View counts by day, and the order of products by their popularity.
//!
//! Neither gives a product a new version or appends to the change feed. Days are numbered
//! from 1970.

use std::collections::HashMap;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::query::Row;
use stanchion_store::{Batcher, Statement, Store, StoreError};

use crate::reads::visibility;
use crate::sql::{json, statement};
use crate::{Catalog, CatalogError};

static COUNT: Statement = statement("view_count", include_str!("popularity/count.sql"));
pub(crate) static RECENT: Statement =
    statement("view_recent", include_str!("popularity/recent.sql"));
pub(crate) static SET: Statement =
    statement("view_set_popularity", include_str!("popularity/set.sql"));
pub(crate) static PRUNE: Statement = statement("view_delete", include_str!("popularity/prune.sql"));
pub(crate) static POPULARITY: Statement = statement(
    "view_popularity",
    "SELECT id, popularity AS number FROM stanchion_catalog.products
    WHERE listing IN ('draft', 'active', 'disabled', 'archived') AND popularity > 0 AND deleted_at IS NULL",
);

/// Number of views from which on a transaction is full.
const FULL_BATCH: usize = 500;
/// Number of products that a transaction of a recalculation updates. Their edits wait for it.
const PRODUCTS: u32 = 500;
/// Number of days whose views count.
const DAYS: i64 = 30;
const DAY_US: i64 = 86_400_000_000;

/// A view of a product.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct View {
    /// Id of the product.
    pub product: Uuid,
    /// Whether the viewer sees all products, and not only public ones.
    pub can_read_inactive: bool,
}

/// Counts views. Concurrent calls share a transaction.
pub(crate) type ViewBatcher = Batcher<View, Result<bool, StoreError>>;

pub(crate) fn view_batcher(store: Store) -> ViewBatcher {
    Batcher::new(FULL_BATCH, move |views: Vec<View>| {
        let store = store.clone();
        async move {
            match count_views(&store, day(store.clock().now()), &views).await {
                Ok(counted) => counted.into_iter().map(Ok).collect(),
                Err(error) => vec![Err(error); views.len()],
            }
        }
    })
}

async fn count_views(store: &Store, day: i64, views: &[View]) -> Result<Vec<bool>, StoreError> {
    let ids: Vec<Uuid> = views.iter().map(|view| view.product).collect();
    let found = visibility(store, &ids).await?;
    let mut counts: HashMap<Uuid, i64> = HashMap::new();
    let mut counted = Vec::with_capacity(views.len());
    for view in views {
        let is_public = found.get(&view.product);
        let is_seen = is_public.is_some_and(|is_public| *is_public || view.can_read_inactive);
        if is_seen {
            *counts.entry(view.product).or_default() += 1;
        }
        counted.push(is_seen);
    }
    if !counts.is_empty() {
        let count = COUNT.query().bind(json(&counts)).bind(day);
        count.execute(store).await?;
    }
    Ok(counted)
}

impl Catalog {
    /// Counts a view of a product, and returns after the commit. Concurrent calls share a
    /// transaction. The product gets no new version.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] if the viewer sees no such product, or [`CatalogError::Store`].
    pub async fn count_view(&self, view: View) -> Result<(), CatalogError> {
        let counted = self.views.call(vec![view]).await;
        let counted = counted.and_then(|mut results| results.pop());
        let interrupted = || StoreError::CommitUnknown("the batch of a view ended early".into());
        if counted.ok_or_else(interrupted)?? {
            Ok(())
        } else {
            Err(CatalogError::NotFound)
        }
    }

    /// Recalculates the popularity of all products from their views of the last 30 days, and
    /// deletes older counts. Returns the number of products whose popularity has changed.
    pub async fn update_popularity(&self) -> Result<u64, CatalogError> {
        let since = day(self.store.clock().now()) - DAYS + 1;
        let mut after = Uuid::nil();
        let mut changed = 0;
        loop {
            let mut products = self.recent_views(since, after, PRODUCTS).await?;
            let Some((last, _)) = products.last() else {
                return Ok(changed);
            };
            after = *last;
            for (_, views) in &mut products {
                *views = rounded(*views);
            }
            changed += self.set_popularity(since, &products).await?;
        }
    }

    /// Lists the products whose popularity is above 0, with their popularity.
    pub async fn popularity(&self) -> Result<Vec<(Uuid, i64)>, StoreError> {
        let query = POPULARITY.query();
        query.read(&self.store, read_number).await
    }

    /// Adds views to the counts of a day. Returns for each view whether it was counted; otherwise
    /// the viewer sees no such product.
    pub async fn count_views(&self, day: i64, views: &[View]) -> Result<Vec<bool>, StoreError> {
        count_views(&self.store, day, views).await
    }

    /// Lists up to `limit` products with counts by id, after the id `after`, with their number of
    /// views since the day `since`.
    pub async fn recent_views(
        &self,
        since: i64,
        after: Uuid,
        limit: u32,
    ) -> Result<Vec<(Uuid, i64)>, StoreError> {
        let query = RECENT.query().bind(since).bind(after);
        let query = query.bind(i64::from(limit));
        query.read(&self.store, read_number).await
    }

    /// Sets the popularity of products, and deletes their counts before the day `since`. Returns
    /// the number of products that had another popularity. Products that another client has locked
    /// are skipped and keep their counts.
    pub async fn set_popularity(
        &self,
        since: i64,
        products: &[(Uuid, i64)],
    ) -> Result<u64, StoreError> {
        let numbers = json(&products.iter().copied().collect::<HashMap<Uuid, i64>>());
        let set = SET.query().bind(numbers.clone());
        let changed = set.write(&self.store, |_| Ok(())).await?;
        let prune = PRUNE.query().bind(numbers).bind(since);
        prune.execute(&self.store).await?;
        Ok(changed.len() as u64)
    }
}

fn read_number(row: &Row<'_>) -> Result<(Uuid, i64), StoreError> {
    Ok((row.get("id")?, row.get("number")?))
}

/// Number of a day since 1970.
fn day(time: Timestamp) -> i64 {
    time.as_micros().div_euclid(DAY_US)
}

/// Keeps the first two digits, so that the popularity of a product rarely changes.
fn rounded(views: i64) -> i64 {
    let digits = views.checked_ilog10().unwrap_or_default();
    let unit = 10_i64.pow(digits.saturating_sub(1));
    views / unit * unit
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_two_digits_are_kept() {
        for (views, expected) in [
            (0, 0),
            (7, 7),
            (99, 99),
            (109, 100),
            (1_999, 1_900),
            (i64::MAX, 9_200_000_000_000_000_000),
        ] {
            assert_eq!(rounded(views), expected);
        }
    }
}
