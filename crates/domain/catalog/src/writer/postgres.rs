//! Writes on PostgreSQL. One pipeline locks and reads, and a second one writes, however many
//! products there are.
//!
//! Only the shop's first product, a new category, and a name whose slug is in use need further
//! round trips.

use std::collections::HashMap;
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::feed::{append_postgres, note_postgres};
use stanchion_store::postgres::{PgQuery, Pipeline, query};
use stanchion_store::query::Row;
use stanchion_store::{Statement, Store, StoreError, Transaction as _, Tx};

use super::claims::{Claims, Lookup, derived_slug};
use super::{Accepted, accept, changed_offers, feed_entries, first_currency, lost_race, results};
use crate::history::{closing, record};
use crate::model::next_sale_date;
use crate::owners::{self, Owner};
use crate::revisions::LEAVE_CATEGORIES;
use crate::row::{Column, PRODUCT_COLUMNS, VARIANT_COLUMNS, read_revision};
use crate::sql::{json, statement};
use crate::tree::category_keys;
use crate::{CatalogError, Revision, Saved, VariantWrite, Write, categories, prices, sort_key};

pub(crate) static LOCK: Statement = statement("product_lock", include_str!("lock.sql"));
static PRODUCTS: Statement = statement("product_write", include_str!("products.sql"));
pub(crate) static VARIANTS: Statement = statement("variant_write", include_str!("variants.sql"));
pub(crate) static REMOVE_VARIANTS: Statement = statement(
    "variant_delete",
    "DELETE FROM stanchion_catalog.variants WHERE id {in ids $1}",
);

/// Largest number of attempts for a transaction that fails with a conflict.
const ATTEMPTS: u32 = 5;
const FIRST_PAUSE: Duration = Duration::from_millis(5);

/// Writes in the caller's transaction, or in one of its own, which is retried after a conflict.
pub(super) async fn write(
    store: &Store,
    tx: Option<&mut Tx>,
    writes: &[Write],
) -> Result<Vec<Option<Saved>>, CatalogError> {
    if let Some(tx) = tx {
        let (saved, pipeline) = plan(tx, writes, IfLocked::Wait).await?;
        // The stock often comes next, and would take the errors of deferred statements for its own.
        tx.postgres()?.send(pipeline).await?;
        return Ok(saved);
    }
    let mut attempt = 1;
    loop {
        match write_and_commit(store, writes).await {
            Err(CatalogError::Store(StoreError::Conflict(reason))) if attempt < ATTEMPTS => {
                tracing::debug!(reason, "retrying a transaction after a conflict");
                tokio::time::sleep(FIRST_PAUSE * (1 << (attempt - 1))).await;
                attempt += 1;
            }
            outcome => return outcome,
        }
    }
}

async fn write_and_commit(
    store: &Store,
    writes: &[Write],
) -> Result<Vec<Option<Saved>>, CatalogError> {
    let mut tx = store.begin_with_reads().await?;
    let saved = write_deferred(&mut tx, writes, IfLocked::Wait).await?;
    tx.commit().await?;
    Ok(saved)
}

/// Takes the locks now, and lets the writes travel with the commit.
pub(super) async fn write_deferred(
    tx: &mut Tx,
    writes: &[Write],
    if_locked: IfLocked,
) -> Result<Vec<Option<Saved>>, CatalogError> {
    let (saved, pipeline) = plan(tx, writes, if_locked).await?;
    tx.postgres()?.defer(pipeline).await?;
    Ok(saved)
}

/// What happens to a write whose rows another transaction has locked.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum IfLocked {
    Wait,
    Skip,
}

/// The result of the first pipeline.
#[derive(Default)]
struct Locked {
    now: Timestamp,
    currency: Option<String>,
    known_categories: i64,
    products: HashMap<Uuid, Revision>,
    /// The owners of the new SKUs and the preferred slugs.
    owners: Vec<Owner>,
}

/// Locks the products and checks the writes. Returns their results, and the pipeline that stores
/// them.
async fn plan(
    tx: &mut Tx,
    writes: &[Write],
    if_locked: IfLocked,
) -> Result<(Vec<Option<Saved>>, Pipeline), CatalogError> {
    let keys = category_keys(writes);
    let mut locked = lock(tx, writes, &keys, if_locked).await?;
    if let (None, Some(first)) = (&locked.currency, first_currency(writes)) {
        let set = prices::FIRST_CURRENCY.query().bind(first.to_owned());
        set.run_in(tx, |_| Ok(())).await?;
        // Another transaction may have been faster.
        locked = lock(tx, writes, &keys, if_locked).await?;
    }
    let currency = locked.currency.as_deref();
    let mut batch = accept(writes, &locked.products, currency, locked.now)?;
    if batch.is_empty() {
        return Ok((results(writes.len(), batch), Pipeline::new()));
    }
    if usize::try_from(locked.known_categories) != Ok(keys.len()) {
        // A skipped write must not leave its categories behind.
        let keys = category_keys(batch.iter().map(|new| new.write));
        categories::add(tx, &keys).await?;
    }
    let mut claims = Claims::default();
    claims.take_preferred(&mut batch, locked.owners)?;
    if let Some(lookup) = Claims::second_lookup(&batch) {
        let found = find_owners(lookup).fetch_all(tx.postgres()?).await?;
        claims.take_alternatives(&mut batch, found);
    }
    let pipeline = statements(&batch, locked.now);
    Ok((results(writes.len(), batch), pipeline))
}

/// Sends the first pipeline. It writes nothing, so `BEGIN` can travel with it.
async fn lock(
    tx: &mut Tx,
    writes: &[Write],
    categories: &[&str],
    if_locked: IfLocked,
) -> Result<Locked, CatalogError> {
    let mut pipeline = Pipeline::new();
    if writes.len() > 1 || if_locked == IfLocked::Skip {
        pipeline.add(Tx::short_lock_timeout());
    }
    let rows = pipeline.add(lock_rows(writes, categories, if_locked));
    // As a statement of its own, the lookup sees the slug that the previous holder of the lock has
    // taken.
    let owners = Claims::first_lookup(writes).map(|lookup| pipeline.add(find_owners(lookup)));
    let actions = record::actions_of(writes);
    pipeline.add(closing::lock_on_postgres(&actions));
    let closed = pipeline.add(closing::find_closed_on_postgres(&actions));
    let mut responses = tx.postgres()?.send(pipeline).await?;
    closing::none_closed(&responses.all(closed)?)?;

    let mut locked = Locked::default();
    for row in responses.all(rows)? {
        let row = Row::Postgres(&row);
        locked.now = row.time("read_at")?;
        locked.currency = row.get("currency")?;
        locked.known_categories = row.get("known_categories")?;
        if let Some(id) = row.get("id")? {
            locked.products.insert(id, read_revision(&row)?);
        }
    }
    if let Some(owners) = owners {
        locked.owners = responses.all(owners)?;
    }
    Ok(locked)
}

fn lock_rows(writes: &[Write], categories: &[&str], if_locked: IfLocked) -> PgQuery {
    let slug = match writes {
        [single] => derived_slug(single),
        _ => None,
    };
    let flags: &[&str] = match if_locked {
        IfLocked::Wait => &[],
        IfLocked::Skip => &["skip"],
    };
    let mut lock = query(LOCK.postgres(flags).sql)
        .bind(of_each(writes, |write| write.id))
        .bind(writes.iter().any(Write::adds_product))
        .bind(categories)
        .bind(slug);
    if if_locked == IfLocked::Skip {
        let (variants, products) = changed_variants(writes);
        lock = lock.bind(variants).bind(products);
    }
    lock.named("product_lock")
}

fn find_owners([slugs, skus]: Lookup) -> PgQuery<Owner> {
    query(owners::FIND.postgres(&[]).sql)
        .bind(slugs)
        .bind(skus)
        .named("product_owners")
        .map(|row| Owner::read(&Row::Postgres(&row)))
}

/// Returns the ids of the stored variants that change, and the id of the product of each.
fn changed_variants(writes: &[Write]) -> (Vec<Uuid>, Vec<Uuid>) {
    let ids = writes.iter().flat_map(|write| {
        let stored = write.variants.iter().filter(|new| new.before.is_some());
        stored.map(|variant| (variant.id, write.id))
    });
    ids.unzip()
}

/// Returns the statements that write a batch, its history and its entries of the change feed.
fn statements(batch: &[Accepted<'_>], now: Timestamp) -> Pipeline {
    let rewritten: Vec<_> = batch.iter().filter(|new| new.rewrites_product()).collect();
    let replaced = rewritten.iter().filter(|new| !new.write.is_new());
    let replaced: Vec<Uuid> = replaced.map(|new| new.write.id).collect();
    let removed = batch.iter().flat_map(|new| &new.write.removed);
    let removed: Vec<Uuid> = removed.map(|variant| variant.id).collect();
    let mut pipeline = Pipeline::new();
    if !replaced.is_empty() {
        let leave = query(LEAVE_CATEGORIES.postgres(&[]).sql).bind(json(&replaced));
        pipeline.add(leave.named("product_leave_categories"));
    }
    if !rewritten.is_empty() {
        pipeline.add(write_products(&rewritten).map_err(lost_race));
    }
    if !removed.is_empty() {
        let remove = query(REMOVE_VARIANTS.postgres(&[]).sql).bind(json(&removed));
        pipeline.add(remove.named("variant_delete"));
    }
    if batch.iter().any(|new| !new.write.variants.is_empty()) {
        pipeline.add(write_variants(batch, now).map_err(lost_race));
    }
    let entries: Vec<_> = batch.iter().filter_map(Accepted::to_entry).collect();
    if !entries.is_empty() {
        pipeline.add(record::insert_on_postgres(&entries));
    }
    for note in note_postgres(&changed_offers(batch)) {
        pipeline.add(note);
    }
    pipeline.add(append_postgres(&feed_entries(batch)));
    pipeline
}

fn write_products(batch: &[&Accepted<'_>]) -> PgQuery {
    let query = query(PRODUCTS.postgres(&[]).sql)
        .bind(of_each(batch, |new| new.write.id))
        .bind(of_each(batch, |new| new.write.version))
        .bind(of_each(batch, |new| new.saved.updated_at.to_datetime()))
        .bind(of_each(batch, |new| new.saved.slug.clone()))
        .bind(of_each(batch, |new| sort_key(&new.write.fields.name)))
        .bind(of_each(batch, |new| new.listing()))
        .bind(of_each(batch, |new| new.write.is_edited));
    let fields: Vec<_> = batch.iter().map(|&new| &new.write.fields).collect();
    bind_columns(query, PRODUCT_COLUMNS, &fields).named("product_write")
}

/// Also revises the products that are not rewritten, each of which has a changed variant.
fn write_variants(batch: &[Accepted<'_>], now: Timestamp) -> PgQuery {
    let mut rows: Vec<(&Accepted<'_>, &VariantWrite)> = Vec::new();
    for new in batch {
        rows.extend(new.write.variants.iter().map(|variant| (new, variant)));
    }
    // Other transactions lock variants in the order of their SKUs. Renames need their own order,
    // and risk a deadlock and a retry.
    if rows
        .iter()
        .all(|(_, variant)| variant.former_sku().is_none())
    {
        rows.sort_by(|(_, one), (_, other)| one.fields.sku.cmp(&other.fields.sku));
    }
    let revised = batch.iter().filter(|new| !new.rewrites_product());
    let revised: Vec<Uuid> = revised.map(|new| new.write.id).collect();
    let query = query(VARIANTS.postgres(&[]).sql)
        .bind(of_each(&rows, |(_, variant)| variant.id))
        .bind(of_each(&rows, |(new, _)| new.write.id))
        .bind(of_each(&rows, |(new, _)| new.write.version))
        .bind(of_each(&rows, |(new, _)| {
            new.saved.updated_at.to_datetime()
        }))
        .bind(of_each(&rows, |(new, _)| new.saved.currency.clone()))
        .bind(of_each(&rows, |(new, variant)| {
            next_sale_date(&variant.fields.markets, new.saved.updated_at)
                .map(Timestamp::to_datetime)
        }))
        .bind(revised)
        .bind(now.to_datetime());
    let fields: Vec<_> = rows.iter().map(|&(_, variant)| &variant.fields).collect();
    bind_columns(query, VARIANT_COLUMNS, &fields).named("variant_write")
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
