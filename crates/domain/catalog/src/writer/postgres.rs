//! Writes on PostgreSQL. The number of statements does not depend on the number of products.

use std::collections::HashMap;
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::feed::append;
use stanchion_store::postgres::{PgQuery, PgRow, query};
use stanchion_store::query::Row;
use stanchion_store::{Postgres, Store, StoreError, Transaction as _, Tx};

use super::claims::{Claims, Lookup, derived_slug};
use super::{Accepted, accept, feed_entries, first_currency, lost_race, results};
use crate::history::record;
use crate::owners::{self, Owner};
use crate::revisions::LEAVE_CATEGORIES;
use crate::row::{Column, PRODUCT_COLUMNS, VARIANT_COLUMNS, read_revision};
use crate::sql::{Dialect, Sql, json};
use crate::tree::category_keys;
use crate::{CatalogError, Revision, Saved, VariantWrite, Write, categories, prices, sort_key};

pub(crate) static LOCK: Sql = Sql::new("product_lock", include_str!("lock.sql"));
static PRODUCTS: Sql = Sql::new("product_write", include_str!("products.sql"));
pub(crate) static VARIANTS: Sql = Sql::new("variant_write", include_str!("variants.sql"));
pub(crate) static REMOVE_VARIANTS: Sql = Sql::new(
    "variant_delete",
    "DELETE FROM stanchion_catalog.variants WHERE id {in ids $1}",
);

/// Largest number of attempts for a transaction that fails with a conflict.
const ATTEMPTS: u32 = 5;
const FIRST_PAUSE: Duration = Duration::from_millis(5);

/// Writes in the caller's transaction, or in one of its own, which is retried after a conflict.
pub(super) async fn write(
    store: &Store,
    postgres: &Postgres,
    tx: Option<&mut Tx>,
    writes: &[Write],
) -> Result<Vec<Option<Saved>>, CatalogError> {
    if let Some(tx) = tx {
        let writer = Writer::new(store, postgres, tx);
        return writer.write(writes, IfLocked::Wait).await;
    }
    let mut attempt = 1;
    loop {
        let mut own = store.begin().await?;
        let writer = Writer::new(store, postgres, &mut own);
        match writer.write(writes, IfLocked::Wait).await {
            Ok(saved) => {
                own.commit().await?;
                return Ok(saved);
            }
            Err(CatalogError::Store(StoreError::Conflict(reason))) if attempt < ATTEMPTS => {
                tracing::debug!(reason, "retrying a transaction after a conflict");
                own.rollback().await?;
                tokio::time::sleep(FIRST_PAUSE * (1 << (attempt - 1))).await;
                attempt += 1;
            }
            Err(error) => return Err(error),
        }
    }
}

/// What happens to a write whose rows another transaction has locked.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum IfLocked {
    Wait,
    Skip,
}

pub(super) struct Writer<'a> {
    store: &'a Store,
    postgres: &'a Postgres,
    tx: &'a mut Tx,
}

/// The result of [`LOCK`].
#[derive(Default)]
struct Locked {
    now: Timestamp,
    currency: Option<String>,
    known_categories: i64,
    products: HashMap<Uuid, Revision>,
}

impl<'a> Writer<'a> {
    pub(super) fn new(store: &'a Store, postgres: &'a Postgres, tx: &'a mut Tx) -> Self {
        Self {
            store,
            postgres,
            tx,
        }
    }

    pub(super) async fn write(
        mut self,
        writes: &[Write],
        if_locked: IfLocked,
    ) -> Result<Vec<Option<Saved>>, CatalogError> {
        if writes.len() > 1 || if_locked == IfLocked::Skip {
            self.tx.shorten_lock_timeout().await?;
        }
        let keys = category_keys(writes);
        let mut locked = self.lock(writes, &keys, if_locked).await?;
        if let (None, Some(first)) = (&locked.currency, first_currency(writes)) {
            let set = prices::FIRST_CURRENCY
                .query(self.store)
                .bind(first.to_owned());
            set.run_in(self.tx, |_| Ok(())).await?;
            // Another transaction may have been faster.
            locked = self.lock(writes, &keys, if_locked).await?;
        }
        let currency = locked.currency.as_deref();
        let mut batch = accept(writes, &locked.products, currency, locked.now)?;
        if batch.is_empty() {
            return Ok(results(writes.len(), batch));
        }
        if usize::try_from(locked.known_categories) != Ok(keys.len()) {
            // A skipped write must not leave its categories behind.
            let keys = category_keys(batch.iter().map(|new| new.write));
            categories::add(self.store, self.tx, &keys).await?;
        }
        let mut claims = Claims::default();
        let found = self.look_up(Claims::first_lookup(&batch)).await?;
        claims.take_preferred(&mut batch, found)?;
        let found = self.look_up(Claims::second_lookup(&batch)).await?;
        claims.take_alternatives(&mut batch, found);
        for (name, statement) in statements(&batch, locked.now) {
            self.run(name, statement).await.map_err(lost_race)?;
        }
        let entries = batch.iter().filter_map(Accepted::to_entry).collect();
        record::insert(self.store, self.tx, entries).await?;
        let changes = feed_entries(&batch);
        append(self.tx, changes).await?;
        Ok(results(writes.len(), batch))
    }

    async fn lock(
        &mut self,
        writes: &[Write],
        categories: &[&str],
        if_locked: IfLocked,
    ) -> Result<Locked, StoreError> {
        let slug = match writes {
            [single] => derived_slug(single),
            _ => None,
        };
        let features: &[&str] = match if_locked {
            IfLocked::Wait => &[],
            IfLocked::Skip => &["skip"],
        };
        let mut lock = query(LOCK.text(Dialect::Postgres, features))
            .bind(of_each(writes, |write| write.id))
            .bind(writes.iter().any(Write::adds_product))
            .bind(categories)
            .bind(slug);
        if if_locked == IfLocked::Skip {
            let (variants, products) = changed_variants(writes);
            lock = lock.bind(variants).bind(products);
        }
        let mut locked = Locked::default();
        for row in self.run("product_lock", lock).await? {
            let row = Row::Postgres(&row);
            locked.now = row.time("read_at")?;
            locked.currency = row.get("currency")?;
            locked.known_categories = row.get("known_categories")?;
            if let Some(id) = row.get("id")? {
                locked.products.insert(id, read_revision(&row)?);
            }
        }
        Ok(locked)
    }

    async fn look_up(&mut self, lookup: Option<Lookup>) -> Result<Vec<Owner>, StoreError> {
        let Some([slugs, skus]) = lookup else {
            return Ok(Vec::new());
        };
        let find = owners::FIND.query(self.store).bind(slugs).bind(skus);
        find.run_in(self.tx, Owner::read).await
    }

    async fn run(&mut self, name: &'static str, query: PgQuery) -> Result<Vec<PgRow>, StoreError> {
        let rows = query.fetch_all(self.tx.postgres()?);
        Ok(self.postgres.timed(name, rows).await?)
    }
}

/// Returns the ids of the stored variants that change, and the id of the product of each.
fn changed_variants(writes: &[Write]) -> (Vec<Uuid>, Vec<Uuid>) {
    let ids = writes.iter().flat_map(|write| {
        let stored = write.variants.iter().filter(|new| new.before.is_some());
        stored.map(|variant| (variant.id, write.id))
    });
    ids.unzip()
}

/// Returns the statements that write a batch, in order and with their names for metrics.
fn statements(batch: &[Accepted<'_>], now: Timestamp) -> Vec<(&'static str, PgQuery)> {
    let rewritten: Vec<_> = batch.iter().filter(|new| new.rewrites_product()).collect();
    let replaced = rewritten.iter().filter(|new| !new.write.is_new());
    let replaced: Vec<Uuid> = replaced.map(|new| new.write.id).collect();
    let removed = batch.iter().flat_map(|new| &new.write.removed);
    let removed: Vec<Uuid> = removed.map(|variant| variant.id).collect();
    let mut statements = Vec::new();
    if !replaced.is_empty() {
        let leave = query(LEAVE_CATEGORIES.postgres()).bind(json(&replaced));
        statements.push(("product_leave_categories", leave));
    }
    if !rewritten.is_empty() {
        statements.push(("product_write", write_products(&rewritten)));
    }
    if !removed.is_empty() {
        let remove = query(REMOVE_VARIANTS.postgres()).bind(json(&removed));
        statements.push(("variant_delete", remove));
    }
    if batch.iter().any(|new| !new.write.variants.is_empty()) {
        statements.push(("variant_write", write_variants(batch, now)));
    }
    statements
}

fn write_products(batch: &[&Accepted<'_>]) -> PgQuery {
    let query = query(PRODUCTS.postgres())
        .bind(of_each(batch, |new| new.write.id))
        .bind(of_each(batch, |new| new.write.version))
        .bind(of_each(batch, |new| new.saved.updated_at.to_datetime()))
        .bind(of_each(batch, |new| new.saved.slug.clone()))
        .bind(of_each(batch, |new| sort_key(&new.write.fields.name)))
        .bind(of_each(batch, |new| new.listing()))
        .bind(of_each(batch, |new| new.write.is_edited));
    let fields: Vec<_> = batch.iter().map(|&new| &new.write.fields).collect();
    bind_columns(query, PRODUCT_COLUMNS, &fields)
}

/// Also revises the products that are not rewritten, each of which has a changed variant.
fn write_variants(batch: &[Accepted<'_>], now: Timestamp) -> PgQuery {
    let mut rows: Vec<(&Accepted<'_>, &VariantWrite)> = Vec::new();
    for new in batch {
        rows.extend(new.write.variants.iter().map(|variant| (new, variant)));
    }
    // Other transactions lock variants in the order of their SKUs. Renames need their own order, and risk a deadlock and a retry.
    if rows
        .iter()
        .all(|(_, variant)| variant.former_sku().is_none())
    {
        rows.sort_by(|(_, one), (_, other)| one.fields.sku.cmp(&other.fields.sku));
    }
    let revised = batch.iter().filter(|new| !new.rewrites_product());
    let revised: Vec<Uuid> = revised.map(|new| new.write.id).collect();
    let query = query(VARIANTS.postgres())
        .bind(of_each(&rows, |(_, variant)| variant.id))
        .bind(of_each(&rows, |(new, _)| new.write.id))
        .bind(of_each(&rows, |(new, _)| new.write.version))
        .bind(of_each(&rows, |(new, _)| {
            new.saved.updated_at.to_datetime()
        }))
        .bind(of_each(&rows, |(new, _)| new.saved.currency.clone()))
        .bind(revised)
        .bind(now.to_datetime());
    let fields: Vec<_> = rows.iter().map(|&(_, variant)| &variant.fields).collect();
    bind_columns(query, VARIANT_COLUMNS, &fields)
}

/// Binds an array for each column.
fn bind_columns<T>(mut query: PgQuery, columns: &[Column<T>], rows: &[&T]) -> PgQuery {
    for column in columns {
        let rows = rows.iter().copied();
        query = match *column {
            Column::Text(_, value) => query.bind(rows.map(value).collect::<Vec<_>>()),
            Column::Json(_, value) => query.bind(rows.map(value).collect::<Vec<_>>()),
            Column::Integer(_, value) => query.bind(rows.map(value).collect::<Vec<_>>()),
            Column::Boolean(_, value) => query.bind(rows.map(value).collect::<Vec<_>>()),
            Column::Time(_, value) => {
                let times = rows.map(|row| value(row).map(Timestamp::to_datetime));
                query.bind(times.collect::<Vec<_>>())
            }
        };
    }
    query
}

fn of_each<T, V>(rows: &[T], value: impl Fn(&T) -> V) -> Vec<V> {
    rows.iter().map(value).collect()
}
