use std::sync::{Arc, LazyLock};
use std::time::Duration;

use async_trait::async_trait;
use rusqlite::types::{ToSqlOutput, ValueRef};
use rusqlite::{Connection, ToSql, params_from_iter};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::feed::append_sqlite;
use stanchion_store::{Reserved, Statement, StoreError, Tx};

use super::categories::{add_categories, index_collections, leave_collections};
use super::{SqliteCatalog, images, one, statement};
use crate::backend::{
    CatalogStore, Edit, Listed, OnCreate, Precondition, RowState, commit_upsert, deleted, edited,
    stated_currencies, written,
};
use crate::cursor::Position;
use crate::error::corrupt;
use crate::model::{Product, Revision, Status, currency};
use crate::query::{CheckedQuery, MAX_PAGE_BYTES, SizeLimit};
use crate::row::{COLUMNS, Column, Prepared, read_product};
use crate::{CatalogError, MAX_VARIANTS, Unreadable};

static PRODUCT: LazyLock<Statement> =
    LazyLock::new(|| statement("product_get", include_str!("product.sql")));
static WRITE: LazyLock<Statement> =
    LazyLock::new(|| statement("product_write", include_str!("write.sql")));
static KNOWN: LazyLock<Statement> =
    LazyLock::new(|| statement("product_known", include_str!("known.sql")));
static EXPORT: LazyLock<Statement> =
    LazyLock::new(|| statement("product_export", include_str!("export.sql")));
static ALL: LazyLock<Statement> =
    LazyLock::new(|| statement("product_check", include_str!("all.sql")));
const STATUS: &str = include_str!("status.sql");
const ROW_STATE: &str = "SELECT version, updated_at_us, deleted_at_us IS NOT NULL FROM stanchion_catalog_products WHERE id = :id";
const BY_SKU: &str =
    "SELECT id, version FROM stanchion_catalog_products WHERE sku = ?1 AND deleted_at_us IS NULL";
pub(super) const BY_OPTIONS: &str = "SELECT sku FROM stanchion_catalog_products WHERE slug = ?1 AND options_key = ?2 AND deleted_at_us IS NULL";
pub(super) const GROUP_SIZE: &str =
    "SELECT count(*) FROM stanchion_catalog_products WHERE slug = ?1 AND deleted_at_us IS NULL";
const CURRENCY: &str = "SELECT currency FROM stanchion_catalog_shop WHERE id = 1";
const FIRST_CURRENCY: &str = "INSERT INTO stanchion_catalog_shop (id, currency) VALUES (1, ?1)";
const DELETE: &str = include_str!("delete.sql");

/// Time after which an upsert commits, so that other writes get their turn also on a slow or overloaded machine.
const UPSERT_TIME: Duration = Duration::from_millis(50);
/// Pause before a shared transaction of an upsert, in which other processes can get the lock.
const UPSERT_PAUSE: Duration = Duration::from_millis(5);
/// Number of products in one step of a shared transaction. Within its savepoint, each statement takes longer than the one before it.
const UPSERT_STEP: usize = 50;

#[async_trait]
impl CatalogStore for SqliteCatalog {
    async fn products(&self, ids: &[Uuid]) -> Result<Vec<Product>, CatalogError> {
        let ids = ids.to_vec();
        let read = move |connection: &Connection| {
            // SQLite locks the file once for each transaction.
            let _shared = match ids.len() {
                0 | 1 => None,
                _ => Some(connection.unchecked_transaction()?),
            };
            let found = ids.iter().map(|id| product(connection, *id));
            found.filter_map(Result::transpose).collect()
        };
        self.sqlite.look_up("product_get", read).await
    }

    async fn products_by_sku(
        &self,
        skus: &[&str],
        max_bytes: usize,
    ) -> Result<Vec<Option<Product>>, CatalogError> {
        let skus: Vec<String> = skus.iter().map(|sku| (*sku).to_owned()).collect();
        let read = move |connection: &Connection| {
            let sql = KNOWN.sqlite(&[]).sql;
            let find = |sku: &String| one(connection, sql, [sku], |row| read_product(row));
            SizeLimit::new(max_bytes).collect(skus.iter().map(find), Option::as_ref)
        };
        self.sqlite.read("product_known", read).await
    }

    async fn statuses(&self, skus: &[&str]) -> Result<Vec<Option<Status>>, CatalogError> {
        let skus: Vec<String> = skus.iter().map(|sku| (*sku).to_owned()).collect();
        let read = move |connection: &Connection| {
            let status = |sku: &String| {
                let status = one(connection, STATUS, [sku], |row| row.get::<_, String>(0))?;
                let parsed = status.map(|status| status.parse().map_err(|()| corrupt(&status)));
                parsed.transpose()
            };
            skus.iter().map(status).collect()
        };
        let sales = self.sqlite.reserved(Reserved::Sales);
        sales.look_up("product_statuses", read).await
    }

    async fn row_state(&self, id: Uuid) -> Result<Option<RowState>, CatalogError> {
        let read = move |connection: &Connection| {
            one(connection, ROW_STATE, [id.as_bytes()], |row| {
                Ok::<_, rusqlite::Error>(RowState {
                    revision: revision(row)?,
                    deleted: row.get(2)?,
                })
            })
        };
        self.sqlite.look_up("product_row_state", read).await
    }

    async fn list(
        &self,
        query: &CheckedQuery,
        after: Option<&Position>,
    ) -> Result<Vec<Listed>, CatalogError> {
        self.list_products(query, after).await
    }

    async fn export(
        &self,
        after: Option<String>,
        statuses: &[Status],
        limit: u32,
    ) -> Result<Vec<Product>, CatalogError> {
        let wanted = |status: Status| statuses.contains(&status).then(|| status.as_str());
        let statuses = Status::ALL.map(wanted);
        let read = move |connection: &Connection| {
            let features: &[&str] = if after.is_some() { &["after"] } else { &[] };
            let mut statement = connection.prepare_cached(EXPORT.sqlite(features).sql)?;
            let [draft, active, archived] = &statuses;
            let mut parameters: Vec<(&str, &dyn ToSql)> = vec![
                (":draft", draft),
                (":active", active),
                (":archived", archived),
            ];
            parameters.extend(after.as_ref().map(|after| (":after", after as &dyn ToSql)));
            let products =
                statement.query_and_then(parameters.as_slice(), |row| read_product(row))?;
            // A SKU that is not UTF-8 can sort after its own replacement, and would then start every further page.
            let is_repeated = |product: &Product| Some(&product.sku) == after.as_ref();
            let products = products.filter(|product| !product.as_ref().is_ok_and(is_repeated));
            let products = products.take(limit as usize);
            SizeLimit::new(MAX_PAGE_BYTES).collect(products, |product| Some(product))
        };
        self.sqlite.read("product_export", read).await
    }

    async fn find_unreadable(&self, limit: usize) -> Result<Vec<Unreadable>, CatalogError> {
        let find = move |connection: &Connection| Ok(unreadable_in_file(connection, limit));
        self.sqlite.survey("product_check", find).await?
    }

    async fn create(
        &self,
        tx: Option<&mut Tx>,
        batch: Vec<Prepared>,
    ) -> Result<Vec<Product>, CatalogError> {
        let create = self.write(tx, "product_create", move |connection, now| {
            check_currency(connection, &batch)?;
            add_categories(connection, now, &batch)?;
            let create = |new: &Prepared| {
                write(connection, now, new)?;
                existing(connection, new.id)
            };
            batch.iter().map(create).collect()
        });
        create.await
    }

    async fn update(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        precondition: &Precondition,
        edit: Edit,
    ) -> Result<Product, CatalogError> {
        let precondition = precondition.clone();
        let update = self.write(tx, "product_update", move |connection, now| {
            let current = existing(connection, id)?;
            let Some(new) = edited(&current, &precondition, &edit)? else {
                return Ok(current);
            };
            add_categories(connection, now, std::slice::from_ref(&new))?;
            write(connection, now, &new)?;
            existing(connection, id)
        });
        update.await
    }

    /// A transaction that writes is the only one, so that it needs no further lock.
    async fn lock_product(&self, tx: &mut Tx, id: Uuid) -> Result<Product, CatalogError> {
        let lock = self.write(Some(tx), "product_lock", move |connection, _| {
            existing(connection, id)
        });
        lock.await
    }

    async fn lock_skus(
        &self,
        tx: &mut Tx,
        skus: &[&str],
        _wait: bool,
    ) -> Result<Vec<String>, CatalogError> {
        let skus: Vec<String> = skus.iter().map(|sku| (*sku).to_owned()).collect();
        let lock = self.write(Some(tx), "product_lock_sku", move |connection, _| {
            let found = |sku: &String| {
                one(connection, STATUS, [sku], |_| {
                    Ok::<_, rusqlite::Error>(sku.clone())
                })
            };
            skus.iter()
                .map(found)
                .filter_map(Result::transpose)
                .collect()
        });
        lock.await
    }

    async fn delete(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        precondition: &Precondition,
    ) -> Result<Revision, CatalogError> {
        let precondition = precondition.clone();
        let delete = self.write(tx, "product_delete", move |connection, now| {
            let current = existing(connection, id)?;
            precondition.check(&current)?;
            let row = (id.as_bytes(), now.as_micros());
            let mut delete = connection.prepare_cached(DELETE)?;
            let (revision, number) =
                delete.query_row(row, |row| Ok((revision(row)?, row.get::<_, i64>(2)?)))?;
            leave_collections(connection, id)?;
            images::orphan(connection, number)?;
            append_sqlite(connection, now, &deleted(&current, revision.version))?;
            Ok(revision)
        });
        delete.await
    }

    async fn upsert(
        &self,
        batch: Vec<Prepared>,
        on_create: Option<&dyn OnCreate>,
    ) -> Result<Vec<Option<i64>>, CatalogError> {
        // Shared, so that the only writer thread does not spend time on freeing it.
        let batch: Arc<[Prepared]> = batch.into();
        let mut versions = Vec::new();
        while versions.len() < batch.len() {
            let all = Arc::clone(&batch);
            let done = versions.len();
            let clock = self.clock.clone();
            let write = move |connection: &Connection| -> Result<Vec<_>, CatalogError> {
                let now = clock.now();
                let until = clock.monotonic() + UPSERT_TIME;
                check_currency(connection, &all[done..])?;
                add_categories(connection, now, &all[done..])?;
                let next =
                    (done..all.len()).take_while(|at| *at == done || clock.monotonic() < until);
                next.map(|at| upsert(connection, now, &all[at])).collect()
            };
            let written = match on_create {
                None => self.sqlite.write_many("product_upsert", write).await,
                Some(on_create) => self.upsert_shared(&batch, done, on_create).await,
            };
            match written {
                Ok(written) => versions.extend(written),
                // The caller must learn what is committed. It gets the error when it repeats the rest.
                Err(_) if done > 0 => versions.resize(batch.len(), None),
                Err(error) => return Err(error),
            }
        }
        Ok(versions)
    }

    /// One, because SQLite has a single writer.
    fn parallel_upserts(&self) -> usize {
        1
    }

    /// Does nothing, because the query plans do not depend on statistics.
    async fn refresh_statistics(&self) -> Result<(), CatalogError> {
        Ok(())
    }
}

impl SqliteCatalog {
    /// Writes the next products after the first `done`, in a transaction that `on_create` shares. Returns their versions.
    async fn upsert_shared(
        &self,
        batch: &Arc<[Prepared]>,
        done: usize,
        on_create: &dyn OnCreate,
    ) -> Result<Vec<Option<i64>>, CatalogError> {
        // As in `write_many`, the pause starts when the lock is free.
        self.store.begin().await?.rollback().await?;
        tokio::time::sleep(UPSERT_PAUSE).await;
        let mut tx = self.store.begin().await?;
        let mut versions = Vec::new();
        let until = self.clock.monotonic() + UPSERT_TIME;
        for start in (done..batch.len()).step_by(UPSERT_STEP) {
            let all = Arc::clone(batch);
            let step = self.write(Some(&mut tx), "product_upsert", move |connection, now| {
                let next = &all[start..all.len().min(start + UPSERT_STEP)];
                check_currency(connection, next)?;
                add_categories(connection, now, next)?;
                let versions = next.iter().map(|new| upsert(connection, now, new));
                versions.collect::<Result<Vec<_>, _>>()
            });
            versions.extend(step.await?);
            if self.clock.monotonic() >= until {
                break;
            }
        }
        commit_upsert(tx, &batch[done..], &versions, on_create).await?;
        Ok(versions)
    }
}

/// Like [`CatalogStore::find_unreadable`], for a SQLite file with the schema of this release that is not open as a store.
///
/// # Errors
/// [`CatalogError::Store`] if the file cannot be read.
pub fn unreadable_in_file(
    file: &Connection,
    limit: usize,
) -> Result<Vec<Unreadable>, CatalogError> {
    let mut statement = file.prepare(ALL.sqlite(&[]).sql)?;
    let check =
        |row: &rusqlite::Row<'_>| read_product(row).map(|product| product.check_readable().err());
    let found = statement.query_and_then([], check)?;
    found.filter_map(Result::transpose).take(limit).collect()
}

fn revision(row: &rusqlite::Row<'_>) -> rusqlite::Result<Revision> {
    Ok(Revision {
        version: row.get(0)?,
        updated_at: Timestamp::from_micros(row.get(1)?),
    })
}

/// Reads a product; `None` if it does not exist or is deleted.
pub(super) fn product(connection: &Connection, id: Uuid) -> Result<Option<Product>, CatalogError> {
    let sql = PRODUCT.sqlite(&[]).sql;
    one(connection, sql, [id.as_bytes()], |row| read_product(row))
}

/// Reads a product that must exist.
pub(super) fn existing(connection: &Connection, id: Uuid) -> Result<Product, CatalogError> {
    product(connection, id)?.ok_or(CatalogError::NotFound)
}

/// Checks the currency of the new products in a batch, and gives it to a shop that has none.
fn check_currency(connection: &Connection, batch: &[Prepared]) -> Result<(), CatalogError> {
    let mut shop: Option<String> = one(connection, CURRENCY, [], |row| row.get(0))?;
    if shop.is_none()
        && let Some(first) = stated_currencies(batch).flatten().next()
    {
        connection.execute(FIRST_CURRENCY, [first])?;
        shop = Some(first.to_owned());
    }
    stated_currencies(batch).try_for_each(|stated| currency::check(shop.as_deref(), stated))
}

/// Writes a product if the row with its SKU still has the previous version. Returns the new version.
fn upsert(
    connection: &Connection,
    now: Timestamp,
    new: &Prepared,
) -> Result<Option<i64>, CatalogError> {
    let id = *new.id.as_bytes();
    let version = new.version;
    let stored: Option<([u8; 16], i64)> = one(connection, BY_SKU, [&new.product.sku], |row| {
        Ok::<_, rusqlite::Error>((row.get(0)?, row.get(1)?))
    })?;
    let expected = (version > 1).then(|| (id, version - 1));
    if stored != expected {
        return Ok(None);
    }
    write(connection, now, new).map(|()| Some(version))
}

/// Writes a product and its change.
fn write(connection: &Connection, now: Timestamp, new: &Prepared) -> Result<(), CatalogError> {
    if new.joins_group {
        let size = one(connection, GROUP_SIZE, [&new.product.slug], |row| {
            row.get::<_, u32>(0)
        })?;
        if size.unwrap_or_default() as usize >= MAX_VARIANTS {
            return Err(CatalogError::TooManyVariants);
        }
    }
    let id = new.id;
    let columns = COLUMNS.iter().map(|column| match column {
        Column::Text(_, value) | Column::Json(_, value) => ValueRef::from(value(new)),
        Column::Boolean(_, value) => ValueRef::Integer(value(new).into()),
        Column::Integer(_, value) => value(new).map_or(ValueRef::Null, ValueRef::Integer),
        Column::Time(_, value) => {
            value(new).map_or(ValueRef::Null, |time| ValueRef::Integer(time.as_micros()))
        }
    });
    let parameters = [
        ValueRef::Blob(id.as_bytes()),
        ValueRef::Integer(now.as_micros()),
    ];
    let parameters = parameters.into_iter().chain(columns);
    let parameters = params_from_iter(parameters.map(ToSqlOutput::Borrowed));
    let mode = if new.version == 1 {
        "create"
    } else {
        "replace"
    };
    let mut write = connection.prepare_cached(WRITE.sqlite(&[mode]).sql)?;
    match write.execute(parameters).map_err(StoreError::from) {
        Ok(_) => {
            index_collections(connection, new)?;
            Ok(append_sqlite(connection, now, &[written(id, new.version)])?)
        }
        Err(StoreError::Duplicate(_)) => Err(taken(connection, new)?),
        Err(error) => Err(error.into()),
    }
}

/// Names the product that has the SKU or the options of `new`.
fn taken(connection: &Connection, new: &Prepared) -> Result<CatalogError, CatalogError> {
    let sku = new.product.sku.clone();
    let id = one(connection, BY_SKU, [&sku], |row| row.get(0))?.map(Uuid::from_bytes);
    if id.is_some_and(|id| id != new.id) {
        return Ok(CatalogError::SkuTaken { sku, id });
    }
    let sku = one(
        connection,
        BY_OPTIONS,
        [&new.product.slug, &new.options_key],
        |row| row.get(0),
    )?;
    Ok(CatalogError::OptionsTaken { sku })
}
