use std::collections::HashMap;
use std::sync::LazyLock;

use async_trait::async_trait;
use sqlx::postgres::PgRow;
use sqlx::{Connection as _, PgConnection, Row as _};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::feed::{Change, append_postgres};
use stanchion_store::{Reserved, Statement, StoreError, StoredTime, Tx};

use super::categories::add_categories;
use super::{PostgresCatalog, groups, images, statement};
use crate::backend::{
    CatalogStore, Edit, Listed, OnCreate, Precondition, RowState, commit_upsert, deleted, edited,
    stated_currencies, written,
};
use crate::cursor::Position;
use crate::error::corrupt;
use crate::model::{Product, ProductInput, Revision, Status, currency};
use crate::query::CheckedQuery;
use crate::row::{COLUMNS, Column, Prepared, options_key, read_product};
use crate::{CatalogError, Unreadable};

pub(super) static PRODUCTS: LazyLock<Statement> =
    LazyLock::new(|| statement("product_get", include_str!("products.sql")));
pub(super) static KNOWN: LazyLock<Statement> =
    LazyLock::new(|| statement("product_known", include_str!("known.sql")));
static WRITE: LazyLock<Statement> =
    LazyLock::new(|| statement("product_write", include_str!("write.sql")));
static EXPORT: LazyLock<Statement> =
    LazyLock::new(|| statement("product_export", include_str!("export.sql")));
pub(super) static BY_ID: LazyLock<Statement> =
    LazyLock::new(|| statement("product_check", include_str!("by_id.sql")));
pub(super) const STATUSES: &str = include_str!("statuses.sql");
const BY_SKU: &str =
    "SELECT id FROM stanchion_catalog.products WHERE sku = $1 AND deleted_at IS NULL";
pub(super) const BY_OPTIONS: &str = "SELECT sku FROM stanchion_catalog.products WHERE slug = $1 AND options_key = $2 AND deleted_at IS NULL";
pub(super) static LOCK_SKUS: Statement =
    Statement::new("product_lock_sku", include_str!("lock_skus.sql"));
const ROW_STATE: &str = "SELECT version, updated_at, deleted_at IS NOT NULL FROM stanchion_catalog.products WHERE id = $1";
pub(super) const SHORT_LOCK_TIMEOUT: &str = include_str!("short_lock_timeout.sql");
const LOCK_CURRENCY: &str = "SELECT currency FROM stanchion_catalog.shop WHERE id = 1 FOR SHARE";
const FIRST_CURRENCY: &str =
    "INSERT INTO stanchion_catalog.shop (id, currency) VALUES (1, $1) ON CONFLICT DO NOTHING";
const DELETE: &str = include_str!("delete.sql");
const ANALYZE: &str = include_str!("analyze.sql");

#[async_trait]
impl CatalogStore for PostgresCatalog {
    async fn products(&self, ids: &[Uuid]) -> Result<Vec<Product>, CatalogError> {
        let statement = PRODUCTS.postgres(&[]);
        let find = sqlx::query(statement.sql).bind(ids);
        let find = find.fetch_all(self.postgres.pool());
        let rows = self.postgres.timed(statement.name, find).await?;
        rows.iter().map(read_product).collect()
    }

    async fn products_by_sku(
        &self,
        skus: &[&str],
        max_bytes: usize,
    ) -> Result<Vec<Option<Product>>, CatalogError> {
        let statement = KNOWN.postgres(&[]);
        let skus: Vec<String> = skus.iter().map(|sku| (*sku).to_owned()).collect();
        let find = sqlx::query(statement.sql).bind(skus);
        self.read_up_to(max_bytes, statement.name, find).await
    }

    async fn statuses(&self, skus: &[&str]) -> Result<Vec<Option<Status>>, CatalogError> {
        let find = sqlx::query_as(STATUSES).bind(skus);
        let sales = self.postgres.reserved(Reserved::Sales);
        let find = find.fetch_all(sales.pool());
        let found: Vec<(String, String)> = self.postgres.timed("product_statuses", find).await?;
        let found: HashMap<String, String> = found.into_iter().collect();
        let status = |sku: &&str| {
            let status = found.get(*sku);
            status.map(|status| status.parse().map_err(|()| corrupt(status)))
        };
        skus.iter().map(|sku| status(sku).transpose()).collect()
    }

    async fn row_state(&self, id: Uuid) -> Result<Option<RowState>, CatalogError> {
        let find = sqlx::query(ROW_STATE).bind(id);
        let find = find.fetch_optional(self.postgres.pool());
        let Some(row) = self.postgres.timed("product_row_state", find).await? else {
            return Ok(None);
        };
        let revision = Revision {
            version: row.try_get(0)?,
            updated_at: StoredTime::get(row.try_get(1)?),
        };
        let deleted = row.try_get(2)?;
        Ok(Some(RowState { revision, deleted }))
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
        let features: Vec<_> = after.as_ref().map(|_| "after").into_iter().collect();
        let statement = EXPORT.postgres(&features);
        let statuses: Vec<&'static str> = statuses.iter().map(|status| status.as_str()).collect();
        let mut query = sqlx::query(statement.sql).bind(statuses);
        if let Some(after) = after {
            query = query.bind(after);
        }
        self.page(statement.name, query.bind(i64::from(limit)))
            .await
    }

    async fn find_unreadable(&self, limit: usize) -> Result<Vec<Unreadable>, CatalogError> {
        let mut found = Vec::new();
        let mut after = Uuid::nil();
        while found.len() < limit {
            let statement = BY_ID.postgres(&[]);
            let page = self.page(statement.name, sqlx::query(statement.sql).bind(after));
            let page = page.await?;
            let Some(last) = page.last() else { break };
            after = last.id;
            found.extend(
                page.iter()
                    .filter_map(|product| product.check_readable().err()),
            );
        }
        found.truncate(limit);
        Ok(found)
    }

    async fn create(
        &self,
        tx: Option<&mut Tx>,
        batch: Vec<Prepared>,
    ) -> Result<Vec<Product>, CatalogError> {
        let create = self.write(tx, "product_create", batch, |connection, batch| {
            Box::pin(async move {
                check_currency(connection, batch).await?;
                add_categories(connection, batch).await?;
                let rows = write(connection, "create", batch).await?;
                let rows = rows.iter().map(|row| Ok((row.try_get("id")?, row)));
                let rows = rows.collect::<sqlx::Result<HashMap<Uuid, &PgRow>>>()?;
                match batch.iter().find(|new| !rows.contains_key(&new.id)) {
                    Some(skipped) => Err(taken(connection, skipped).await),
                    None => batch
                        .iter()
                        .map(|new| read_product(rows[&new.id]))
                        .collect(),
                }
            })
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
        let arguments = (id, precondition, edit);
        let update = self.write(tx, "product_update", arguments, |connection, arguments| {
            Box::pin(async move {
                let (id, precondition, edit) = arguments;
                let current = lock_product(connection, *id).await?;
                let Some(new) = edited(&current, precondition, edit)? else {
                    return Ok(current);
                };
                let rows = if needs_only_its_row(&current, &new.product) {
                    write(connection, "replace", &[new]).await?
                } else {
                    replace_in_savepoint(connection, new).await?
                };
                read_product(rows.first().ok_or(CatalogError::NotFound)?)
            })
        });
        update.await
    }

    async fn lock_product(&self, tx: &mut Tx, id: Uuid) -> Result<Product, CatalogError> {
        let lock = self.write(Some(tx), "product_lock", id, |connection, id| {
            Box::pin(lock_product(connection, *id))
        });
        lock.await
    }

    async fn lock_skus(
        &self,
        tx: &mut Tx,
        skus: &[&str],
        wait: bool,
    ) -> Result<Vec<String>, CatalogError> {
        let lock = LOCK_SKUS.postgres(if wait { &[] } else { &["skip"] });
        let lock = self.write(
            Some(tx),
            "product_lock_sku",
            (lock.sql, skus),
            |connection, (sql, skus)| {
                Box::pin(async move {
                    let lock = sqlx::query_scalar(*sql).bind(*skus);
                    Ok(lock.fetch_all(connection).await?)
                })
            },
        );
        lock.await
    }

    async fn delete(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        precondition: &Precondition,
    ) -> Result<Revision, CatalogError> {
        let arguments = (id, precondition);
        let delete = self.write(tx, "product_delete", arguments, |connection, arguments| {
            Box::pin(async move {
                let (id, precondition) = arguments;
                let current = lock_product(connection, *id).await?;
                precondition.check(&current)?;
                let row = sqlx::query(DELETE).bind(id);
                let row = row.fetch_one(&mut *connection).await?;
                let revision = Revision {
                    version: row.try_get(0)?,
                    updated_at: StoredTime::get(row.try_get(1)?),
                };
                images::orphan(connection, *id).await?;
                append_postgres(connection, &deleted(&current, revision.version)).await?;
                Ok(revision)
            })
        });
        delete.await
    }

    async fn upsert(
        &self,
        batch: Vec<Prepared>,
        on_create: Option<&dyn OnCreate>,
    ) -> Result<Vec<Option<i64>>, CatalogError> {
        self.commit_categories(&batch).await?;
        let mut tx = match on_create {
            Some(_) => Some(self.store.begin().await?),
            None => None,
        };
        let upsert = self.write(
            tx.as_mut(),
            "product_upsert",
            &batch,
            |connection, batch| {
                Box::pin(async move {
                    shorten_lock_timeout(connection, batch).await?;
                    check_currency(connection, batch).await?;
                    add_categories(connection, batch).await?;
                    let rows = write(connection, "upsert", batch).await?;
                    let written = rows
                        .iter()
                        .map(|row| Ok((row.try_get(2)?, row.try_get(1)?)));
                    let written = written.collect::<sqlx::Result<HashMap<&str, i64>>>()?;
                    let version = |new: &Prepared| written.get(new.product.sku.as_str()).copied();
                    Ok(batch.iter().map(version).collect::<Vec<_>>())
                })
            },
        );
        let upserted = upsert.await;
        if let (Some(tx), Some(on_create), Ok(versions)) = (tx, on_create, &upserted) {
            commit_upsert(tx, &batch, versions, on_create).await?;
        }
        match upserted {
            Err(CatalogError::Store(StoreError::Duplicate(why)))
                if why.contains("products_by_options") =>
            {
                let [new] = &batch[..] else {
                    return Err(CatalogError::OptionsTaken { sku: None });
                };
                let find = self.write(None, "product_taken", new, |connection, new| {
                    Box::pin(async move { Ok(taken(connection, new).await) })
                });
                match find.await? {
                    // Another client has created the same product.
                    CatalogError::SkuTaken { .. } => Ok(vec![None]),
                    error => Err(error),
                }
            }
            // A product was deleted or got another SKU. Its id exists, so that it cannot be inserted again.
            Err(CatalogError::Store(StoreError::Duplicate(_))) => Ok(vec![None; batch.len()]),
            result => result,
        }
    }

    /// One transaction keeps a core of the database busy. More than two wait for each other's index pages.
    fn parallel_upserts(&self) -> usize {
        2
    }

    async fn refresh_statistics(&self) -> Result<(), CatalogError> {
        let analyze = sqlx::query(ANALYZE).execute(self.postgres.pool());
        self.postgres.timed("product_analyze", analyze).await?;
        Ok(())
    }
}

/// Checks the currency of the new products in a batch, and gives it to a shop that has none. It cannot change until the transaction ends.
async fn check_currency(tx: &mut PgConnection, batch: &[Prepared]) -> Result<(), CatalogError> {
    if stated_currencies(batch).next().is_none() {
        return Ok(());
    }
    let lock = || sqlx::query_scalar::<_, String>(LOCK_CURRENCY);
    let mut shop = lock().fetch_optional(&mut *tx).await?;
    let first = stated_currencies(batch).flatten().next();
    if let (None, Some(first)) = (&shop, first) {
        let set = sqlx::query(FIRST_CURRENCY).bind(first);
        set.execute(&mut *tx).await?;
        // Another transaction may have been faster.
        shop = lock().fetch_optional(tx).await?;
    }
    stated_currencies(batch).try_for_each(|stated| currency::check(shop.as_deref(), stated))
}

/// Whether an edit can neither collide with another product nor add a category, as is the case for a new price.
fn needs_only_its_row(current: &Product, new: &ProductInput) -> bool {
    let is_same = |old: ProductInput| {
        (&old.sku, &old.slug, options_key(&old)) == (&new.sku, &new.slug, options_key(new))
            && (&old.category, &old.collections) == (&new.category, &new.collections)
    };
    current.unreadable.is_empty() && current.to_input().is_ok_and(is_same)
}

/// Replaces a product under a savepoint, because a unique violation would otherwise end the caller's transaction.
async fn replace_in_savepoint(
    connection: &mut PgConnection,
    new: Prepared,
) -> Result<Vec<PgRow>, CatalogError> {
    let mut savepoint = connection.begin().await?;
    let new = [new];
    add_categories(&mut savepoint, &new).await?;
    match write(&mut savepoint, "replace", &new).await {
        Ok(rows) => {
            savepoint.commit().await?;
            Ok(rows)
        }
        Err(error) => {
            savepoint.rollback().await?;
            match error {
                CatalogError::Store(StoreError::Duplicate(_)) => {
                    Err(taken(connection, &new[0]).await)
                }
                error => Err(error),
            }
        }
    }
}

/// Names the product that has the SKU or the options of `new`.
async fn taken(connection: &mut PgConnection, new: &Prepared) -> CatalogError {
    let find = async {
        let sku = new.product.sku.clone();
        let id = sqlx::query_scalar(BY_SKU)
            .bind(&sku)
            .fetch_optional(&mut *connection)
            .await?;
        if new.options_key.is_none() || id.is_some_and(|id| id != new.id) {
            return Ok(CatalogError::SkuTaken { sku, id });
        }
        let find = sqlx::query_scalar(BY_OPTIONS)
            .bind(&new.product.slug)
            .bind(&new.options_key);
        let sku = find.fetch_optional(connection).await?;
        Ok(CatalogError::OptionsTaken { sku })
    };
    find.await.unwrap_or_else(|error: sqlx::Error| error.into())
}

/// Reads a product in a transaction.
pub(super) async fn product(
    connection: &mut PgConnection,
    id: Uuid,
) -> Result<Product, CatalogError> {
    find(connection, id, &[]).await
}

/// Reads a product and locks it until the transaction ends.
pub(super) async fn lock_product(
    connection: &mut PgConnection,
    id: Uuid,
) -> Result<Product, CatalogError> {
    find(connection, id, &["lock"]).await
}

async fn find(
    connection: &mut PgConnection,
    id: Uuid,
    features: &[&'static str],
) -> Result<Product, CatalogError> {
    let find = sqlx::query(PRODUCTS.postgres(features).sql).bind([id]);
    let found = find.fetch_optional(connection).await?;
    read_product(&found.ok_or(CatalogError::NotFound)?)
}

/// Makes a transaction for several products give up soon at a lock, because other writers wait for the locks that it already has.
async fn shorten_lock_timeout(tx: &mut PgConnection, batch: &[Prepared]) -> sqlx::Result<()> {
    if batch.len() > 1 {
        sqlx::query(SHORT_LOCK_TIMEOUT).execute(tx).await?;
    }
    Ok(())
}

/// Writes products in a `mode` of `write.sql`, and the changes to the feed. Returns a row for each product that was written.
async fn write(
    connection: &mut PgConnection,
    mode: &'static str,
    batch: &[Prepared],
) -> Result<Vec<PgRow>, CatalogError> {
    groups::check_room(connection, batch).await?;
    let mut write = sqlx::query(WRITE.postgres(&[mode]).sql)
        .bind(of_each(batch, |new| new.id))
        .bind(of_each(batch, |new| new.version));
    for column in COLUMNS {
        write = match column {
            Column::Text(_, value) | Column::Json(_, value) => write.bind(of_each(batch, value)),
            Column::Boolean(_, value) => write.bind(of_each(batch, value)),
            Column::Integer(_, value) => write.bind(of_each(batch, value)),
            Column::Time(_, value) => {
                write.bind(of_each(batch, |new| value(new).map(Timestamp::to_datetime)))
            }
        };
    }
    let rows = write.fetch_all(&mut *connection).await?;
    let changes = rows
        .iter()
        .map(|row| Ok(written(row.try_get("id")?, row.try_get("version")?)));
    let changes = changes.collect::<sqlx::Result<Vec<Change>>>()?;
    if !changes.is_empty() {
        append_postgres(connection, &changes).await?;
    }
    Ok(rows)
}

fn of_each<'a, T>(batch: &'a [Prepared], value: impl Fn(&'a Prepared) -> T) -> Vec<T> {
    batch.iter().map(value).collect()
}
