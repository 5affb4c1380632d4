//! Writes on SQLite. A transaction that writes is the only one, so it needs no locks and loses no
//! race.

use std::collections::HashMap;
use std::sync::Arc;

use rusqlite::types::{ToSqlOutput, Value, ValueRef};
use rusqlite::{Connection, params_from_iter};
use stanchion_kernel::Timestamp;
use stanchion_store::feed::{append_sqlite, note_sqlite};
use stanchion_store::{Sqlite, Statement, Store, StoreError, Transaction as _, Tx};

use super::claims::{Claims, Lookup};
use super::{Accepted, accept, changed_offers, feed_entries, first_currency, results};
use crate::history::{closing, record};
use crate::model::next_sale_date;
use crate::owners::{self, Owner};
use crate::revisions::LEAVE_CATEGORIES;
use crate::row::{Column, PRODUCT_COLUMNS, VARIANT_COLUMNS, read_revision};
use crate::sql::{json, statement};
use crate::tree::category_keys;
use crate::{CatalogError, Saved, Write, categories, prices, sort_key};

const NAME: &str = "product_write";

pub(crate) static REVISION: Statement = statement(
    NAME,
    "SELECT version, updated_at FROM stanchion_catalog.products WHERE id = $1",
);
// An upsert would be slower than these pairs, because SQLite then copies each page that it changes
// to a statement journal.
static CREATE_PRODUCT: Statement = statement(
    NAME,
    "INSERT INTO stanchion_catalog.products (
        id, version, created_at, updated_at, edited_version, edited_at, slug, name_key, listing, {product.columns})
    VALUES ($1, $2, $3, $3, $2, $3, $4, $5, $6, {product.parameters})",
);
static REPLACE_PRODUCT: Statement = statement(
    NAME,
    "UPDATE stanchion_catalog.products
    SET (version, updated_at, slug, name_key, listing, {product.columns}) = ($2, $3, $4, $5, $6, {product.parameters}),
        edited_version = iif($7, $2, edited_version), edited_at = iif($7, $3, edited_at), deleted_at = NULL
    WHERE id = $1",
);
static CREATE_VARIANT: Statement = statement(
    NAME,
    "INSERT INTO stanchion_catalog.variants (id, product_id, version, created_at, updated_at, currency, markets_change_at, {variant.columns})
    VALUES ($1, $2, $3, $4, $4, $5, $6, {variant.parameters})",
);
static REPLACE_VARIANT: Statement = statement(
    NAME,
    "UPDATE stanchion_catalog.variants
    SET (version, updated_at, markets_change_at, {variant.columns}) = ($3, $4, $6, {variant.parameters}) WHERE id = $1",
);
static REVISE: Statement = statement(
    NAME,
    "UPDATE stanchion_catalog.products SET version = $2, updated_at = $3 WHERE id = $1",
);
static REMOVE_VARIANT: Statement =
    statement(NAME, "DELETE FROM stanchion_catalog.variants WHERE id = $1");
static JOIN_CATEGORY: Statement = statement(
    NAME,
    "INSERT OR IGNORE INTO stanchion_catalog.memberships (category, listing, product_id) VALUES ($1, $2, $3)",
);

/// Largest number of rows that share a savepoint, unless they belong to one product. Within a
/// savepoint, each statement takes longer than the one before it.
const STEP_ROWS: usize = 100;

/// Writes in the caller's transaction. Without one, a small batch shares the next commit with other
/// writes.
pub(super) async fn write(
    store: &Store,
    sqlite: &Sqlite,
    tx: Option<&mut Tx>,
    writes: Arc<[Write]>,
) -> Result<Vec<Option<Saved>>, CatalogError> {
    // Each step shares the writes, so that the only writer thread does not spend time on freeing
    // them.
    let step = |start: usize, end: usize| {
        let writes = Arc::clone(&writes);
        let clock = store.clock().clone();
        move |connection: &Connection| write_all(connection, clock.now(), &writes[start..end])
    };
    let Some(tx) = tx else {
        let all = step(0, writes.len());
        return if step_length(&writes) == writes.len() {
            sqlite.write(NAME, all).await
        } else {
            sqlite.write_many(NAME, all).await
        };
    };
    let (tx, _) = tx.sqlite()?;
    let mut saved = Vec::with_capacity(writes.len());
    while saved.len() < writes.len() {
        let start = saved.len();
        let next = step(start, start + step_length(&writes[start..]));
        saved.extend(sqlite.timed(NAME, tx.run(next)).await?);
    }
    Ok(saved)
}

/// Returns how many of the first writes fit into one savepoint, at least one.
fn step_length(writes: &[Write]) -> usize {
    let mut rows = 0;
    let fitting = writes.iter().take_while(|write| {
        rows += 1 + write.variants.len();
        rows <= STEP_ROWS
    });
    fitting.count().max(1)
}

fn write_all(
    connection: &Connection,
    now: Timestamp,
    writes: &[Write],
) -> Result<Vec<Option<Saved>>, CatalogError> {
    closing::check_on_sqlite(connection, &record::actions_of(writes))?;
    let mut stored = HashMap::new();
    for write in writes {
        if let Some(revision) = REVISION.rows(connection, [write.id], read_revision)?.pop() {
            stored.insert(write.id, revision);
        }
    }
    let mut currency = prices::CURRENCY
        .rows(connection, [], prices::read_currency)?
        .pop();
    if let (None, Some(first)) = (&currency, first_currency(writes)) {
        prices::FIRST_CURRENCY.execute(connection, [first])?;
        currency = Some(first.to_owned());
    }
    let mut batch = accept(writes, &stored, currency.as_deref(), now)?;
    if !batch.is_empty() {
        let keys = category_keys(batch.iter().map(|new| new.write));
        categories::add_on_sqlite(connection, now, &keys)?;
    }
    let look_up = |lookup: Option<Lookup>| match lookup {
        Some(parameters) => owners::FIND.rows(connection, parameters, Owner::read),
        None => Ok(Vec::new()),
    };
    let mut claims = Claims::default();
    let found = look_up(Claims::first_lookup(batch.iter().map(|new| new.write)))?;
    claims.take_preferred(&mut batch, found)?;
    let found = look_up(Claims::second_lookup(&batch))?;
    claims.take_alternatives(&mut batch, found);
    for new in &batch {
        write_product(connection, new)?;
        write_variants(connection, new)?;
    }
    let entries: Vec<_> = batch.iter().filter_map(Accepted::to_entry).collect();
    record::insert_on_sqlite(connection, now, &entries)?;
    note_sqlite(connection, now, &changed_offers(&batch))?;
    let changes = feed_entries(&batch);
    append_sqlite(connection, now, &changes)?;
    Ok(results(writes.len(), batch))
}

fn write_product(connection: &Connection, new: &Accepted<'_>) -> Result<(), StoreError> {
    let write = new.write;
    let updated_at = new.saved.updated_at.as_micros();
    if !new.rewrites_product() {
        return REVISE.execute(connection, (write.id, write.version, updated_at));
    }
    let statement = if write.is_new() {
        &CREATE_PRODUCT
    } else {
        LEAVE_CATEGORIES.execute(connection, [json(&[write.id])])?;
        &REPLACE_PRODUCT
    };
    let name_key = sort_key(&write.fields.name);
    let first = [
        ValueRef::Blob(write.id.as_bytes()),
        ValueRef::Integer(write.version),
        ValueRef::Integer(updated_at),
        ValueRef::from(new.saved.slug.as_str()),
        ValueRef::from(name_key.as_str()),
        ValueRef::from(new.listing()),
        ValueRef::Integer(write.is_edited.into()),
    ];
    write_row(
        connection,
        statement,
        &first,
        PRODUCT_COLUMNS,
        &write.fields,
    )?;
    for category in &write.fields.categories {
        JOIN_CATEGORY.execute(connection, (category, new.listing(), write.id))?;
    }
    Ok(())
}

fn write_variants(connection: &Connection, new: &Accepted<'_>) -> Result<(), StoreError> {
    let write = new.write;
    for variant in &write.removed {
        REMOVE_VARIANT.execute(connection, [variant.id])?;
    }
    for variant in &write.variants {
        let statement = match variant.before {
            None => &CREATE_VARIANT,
            Some(_) => &REPLACE_VARIANT,
        };
        let first = [
            ValueRef::Blob(variant.id.as_bytes()),
            ValueRef::Blob(write.id.as_bytes()),
            ValueRef::Integer(write.version),
            ValueRef::Integer(new.saved.updated_at.as_micros()),
            ValueRef::from(new.saved.currency.as_str()),
            next_sale_date(&variant.fields.markets, new.saved.updated_at)
                .map_or(ValueRef::Null, |date| ValueRef::Integer(date.as_micros())),
        ];
        write_row(
            connection,
            statement,
            &first,
            VARIANT_COLUMNS,
            &variant.fields,
        )?;
    }
    Ok(())
}

/// Runs a statement whose `first` parameters are followed by one for each column.
fn write_row<'a, T>(
    connection: &Connection,
    statement: &Statement,
    first: &[ValueRef<'a>],
    columns: &[Column<T>],
    fields: &'a T,
) -> Result<(), StoreError> {
    let values = columns.iter().map(|column| match *column {
        Column::Text(_, value) => ToSqlOutput::Borrowed(ValueRef::from(value(fields))),
        Column::Json(_, value) => ToSqlOutput::Owned(Value::from(value(fields))),
        Column::Integer(_, value) => ToSqlOutput::Owned(Value::from(value(fields))),
        Column::Boolean(_, value) => ToSqlOutput::Owned(Value::from(value(fields))),
        Column::Time(_, value) => {
            ToSqlOutput::Owned(Value::from(value(fields).map(Timestamp::as_micros)))
        }
    });
    let first = first.iter().copied().map(ToSqlOutput::Borrowed);
    statement.execute(connection, params_from_iter(first.chain(values)))
}
