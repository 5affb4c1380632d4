//! View counts, and the order of products by their popularity.

use std::sync::Arc;

use stanchion_kernel::{Clock, Timestamp, Uuid};
use stanchion_store::{Batcher, StoreError};

use crate::backend::{CatalogStore, View};
use crate::{Catalog, CatalogError};

/// Number of views from which on a transaction is full.
const FULL_BATCH: usize = 500;
/// Number of products that a transaction of a recalculation updates. Their edits wait for it.
const PRODUCTS: u32 = 500;
/// Number of days whose views count.
const DAYS: i64 = 30;
const DAY_US: i64 = 86_400_000_000;

/// Counts views. Concurrent calls share a transaction.
pub(crate) type ViewBatcher = Batcher<View, Result<bool, StoreError>>;

pub(crate) fn view_batcher(backend: Arc<dyn CatalogStore>, clock: Clock) -> ViewBatcher {
    Batcher::new(FULL_BATCH, move |views: Vec<View>| {
        let backend = Arc::clone(&backend);
        let today = day(clock.now());
        async move {
            match backend.count_views(today, &views).await {
                Ok(counted) => counted.into_iter().map(Ok).collect(),
                Err(error) => vec![Err(error); views.len()],
            }
        }
    })
}

impl Catalog {
    /// Counts a view of a product, and returns after the commit. Concurrent calls share a transaction. The product gets no new version.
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

    /// Recalculates the popularity of all products from their views of the last 30 days, and deletes older counts. Returns the number of
    /// products whose popularity has changed.
    pub async fn update_popularity(&self) -> Result<u64, CatalogError> {
        let since = day(self.clock.now()) - DAYS + 1;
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
