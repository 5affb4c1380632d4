//! Stores prepared [`Write`]s. Both databases take the same steps:
//!
//! 1. Lock the products, and skip those that have changed since they were read.
//! 2. Check the currency, and create missing categories.
//! 3. Check that the new slugs and SKUs are free, and choose the missing slugs.
//! 4. Write the rows that change, and one entry of the change feed and of the history for each
//!    product.
//!
//! PostgreSQL is fastest with one statement for all rows of a table, and SQLite with a statement
//! for each row.

mod claims;
pub(crate) mod postgres;
pub(crate) mod sqlite;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::feed::{Change, Kind};
use stanchion_store::postgres::script;
use stanchion_store::{Backend, StoreError, Tx};

use self::postgres::IfLocked;
use crate::history::record::Entry;
use crate::model::currency;
use crate::{Catalog, CatalogError, IMAGE_TOPIC, ImageState, Revision, Saved, Status, Write};

/// An import also fills the feed. Without statistics, each poll of each server reads the whole
/// feed.
const ANALYZE: &str = "ANALYZE stanchion_catalog.products, stanchion_catalog.variants, stanchion_catalog.memberships, stanchion_store.feed";
const TICK: Duration = Duration::from_micros(1);

impl Catalog {
    /// Stores writes, in `tx` if it is given. Returns `None` for each write whose product has
    /// changed since it was prepared, even by an earlier one of `writes`, and skips it. If the shop
    /// has no currency, the first one that a new product states sets it.
    ///
    /// It changes no stock, so a write that [reaches the stock](Write::reaches_stock) needs a
    /// transaction that does. Several writes give up soon at a locked row, because other writers
    /// wait for the locks that they already have.
    ///
    /// It reads before it writes, so `tx` can come from
    /// [`begin_with_reads`](stanchion_store::Store::begin_with_reads).
    ///
    /// # Errors
    /// [`CatalogError::SkuTaken`], [`CatalogError::SlugTaken`],
    /// [`CatalogError::TooManyCategories`], [`CatalogError::ActionUndone`], or
    /// [`CatalogError::Invalid`] for the currency. An error fails all writes, and the caller must
    /// roll `tx` back. If a concurrent transaction takes a slug or a SKU first, a write in `tx`
    /// fails with [`StoreError::Conflict`], and one without it is retried.
    pub async fn write(
        &self,
        tx: Option<&mut Tx>,
        writes: Arc<[Write]>,
    ) -> Result<Vec<Option<Saved>>, CatalogError> {
        if writes.is_empty() {
            return Ok(Vec::new());
        }
        match self.store.backend() {
            Backend::Sqlite(file) => sqlite::write(&self.store, file, tx, writes).await,
            Backend::Postgres(_) => postgres::write(&self.store, tx, &writes).await,
        }
    }

    /// Like [`Catalog::write`], for the writes of unrelated callers, who should not wait for each
    /// other. It also skips a write if another transaction has locked its product or a variant that
    /// it changes.
    ///
    /// # Errors
    /// Those of [`Catalog::write`]. At any other lock, such as that of an uncommitted SKU, `tx`
    /// soon fails with [`StoreError::Busy`]. On PostgreSQL the rows travel with the commit, so that
    /// error or a conflict can also come from [`Tx::commit`].
    pub async fn write_unless_locked(
        &self,
        tx: &mut Tx,
        writes: Arc<[Write]>,
    ) -> Result<Vec<Option<Saved>>, CatalogError> {
        match self.store.backend() {
            Backend::Sqlite(file) => sqlite::write(&self.store, file, Some(tx), writes).await,
            Backend::Postgres(_) => postgres::write_deferred(tx, &writes, IfLocked::Skip).await,
        }
    }

    /// Number of concurrent batches of writes that makes an import fastest.
    ///
    /// SQLite has a single writer. On PostgreSQL one transaction keeps a core busy, and more than
    /// two wait for each other's index pages.
    pub fn parallel_writes(&self) -> usize {
        match self.store.backend() {
            Backend::Sqlite(_) => 1,
            Backend::Postgres(_) => 2,
        }
    }

    /// Updates the statistics of the query planner after a large import. SQLite's plans do not
    /// depend on statistics.
    pub async fn refresh_statistics(&self) -> Result<(), CatalogError> {
        if let Backend::Postgres(postgres) = self.store.backend() {
            let analyze = script(ANALYZE).execute(postgres.pool());
            postgres.timed("product_analyze", analyze).await?;
        }
        Ok(())
    }
}

/// A write whose product still has the version that it was prepared for.
struct Accepted<'a> {
    /// Position among all writes.
    index: usize,
    write: &'a Write,
    /// Its slug is empty until [`claims`] has chosen one.
    saved: Saved,
}

impl Accepted<'_> {
    /// Returns the column `listing`.
    fn listing(&self) -> &'static str {
        match self.write.fields.status {
            Status::Active if !self.write.state.is_public => "disabled",
            status => status.as_str(),
        }
    }

    /// Whether the product's row and its memberships must be written. Otherwise it gets only its
    /// next revision, which changes no index.
    fn rewrites_product(&self) -> bool {
        let write = self.write;
        write.changes_fields || write.state.is_public != write.state.was_public
    }

    fn to_entry(&self) -> Option<Entry> {
        let write = self.write;
        let mut record = write.record.clone()?;
        if write.fields.slug.is_empty() && !write.adds_product() {
            Arc::make_mut(&mut record).set_slug(&self.saved.slug);
        }
        Some(Entry {
            product_id: write.id,
            version: write.version,
            record,
        })
    }

    fn to_change(&self) -> Change {
        let write = self.write;
        let mut state = write.state.clone();
        state.slug.clone_from(&self.saved.slug);
        state.former_slug.take_if(|slug| *slug == self.saved.slug);
        let kind = if write.adds_product() {
            Kind::Created
        } else {
            Kind::Updated
        };
        state.to_change(write.id, write.version, kind)
    }
}

/// Returns a batch's entries for the change feed. A deletion has reported its images as deleted, so
/// a restore announces them again.
fn feed_entries(batch: &[Accepted<'_>]) -> Vec<Change> {
    let mut changes = Vec::with_capacity(batch.len());
    for new in batch {
        changes.push(new.to_change());
        changes.extend(new.write.restored_images.iter().map(|id| Change {
            topic: IMAGE_TOPIC.into(),
            key: id.to_string(),
            version: new.write.version,
            kind: Kind::Updated,
            state: Some(ImageState::Ready.as_str().into()),
        }));
    }
    changes
}

/// Returns the SKUs of a batch whose offerable quantity may change.
fn changed_offers<'a>(batch: &[Accepted<'a>]) -> Vec<&'a str> {
    batch
        .iter()
        .flat_map(|new| &new.write.changed_offers)
        .map(String::as_str)
        .collect()
}

/// Selects the writes that follow the `stored` revisions of their products, and checks the currency
/// of new products against the shop's.
fn accept<'a>(
    writes: &'a [Write],
    stored: &HashMap<Uuid, Revision>,
    shop_currency: Option<&str>,
    now: Timestamp,
) -> Result<Vec<Accepted<'a>>, CatalogError> {
    let mut accepted = Vec::with_capacity(writes.len());
    let mut changed = HashSet::with_capacity(writes.len());
    for (index, write) in writes.iter().enumerate() {
        let previous = stored.get(&write.id).copied().unwrap_or_default();
        if previous.version + 1 != write.version || !changed.insert(write.id) {
            continue;
        }
        if write.adds_product() {
            currency::check(shop_currency, write.currency.as_deref())?;
        }
        let saved = Saved {
            slug: write.fields.slug.clone(),
            currency: shop_currency.unwrap_or_default().to_owned(),
            updated_at: now.max(previous.updated_at.saturating_add(TICK)),
        };
        accepted.push(Accepted {
            index,
            write,
            saved,
        });
    }
    Ok(accepted)
}

/// Returns the currency that a shop without one gets from these writes.
fn first_currency(writes: &[Write]) -> Option<&str> {
    let mut new = writes.iter().filter(|write| write.is_new());
    new.find_map(|write| write.currency.as_deref())
}

/// Returns a result for each of `count` writes.
fn results(count: usize, accepted: Vec<Accepted<'_>>) -> Vec<Option<Saved>> {
    let mut results = vec![None; count];
    for Accepted { index, saved, .. } in accepted {
        results[index] = Some(saved);
    }
    results
}

/// Turns the violation of a unique index into a conflict. The slugs and SKUs were free a moment
/// ago, so another transaction was faster, and the next attempt will either name it or choose
/// another slug.
fn lost_race(error: StoreError) -> StoreError {
    match error {
        StoreError::Duplicate(reason) => StoreError::Conflict(reason),
        other => other,
    }
}
