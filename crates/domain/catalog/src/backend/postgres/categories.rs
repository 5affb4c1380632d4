use async_trait::async_trait;
use sqlx::{PgConnection, PgExecutor};
use stanchion_kernel::Timestamp;
use stanchion_store::Statement;
use stanchion_store::feed::{Kind, append_postgres};

use super::PostgresCatalog;
use super::products::SHORT_LOCK_TIMEOUT;
use crate::CatalogError;
use crate::backend::{CategoryStore, category_change, portable};
use crate::error::corrupt;
use crate::model::{Category, CategoryEdit, CategoryLink, SavedCategory};
use crate::row::{Prepared, read_category};
use crate::tree::{Tree, names};

const ALL: &str = r#"SELECT name, label, slug, parent, position, description, featured, created_at FROM stanchion_catalog.categories ORDER BY name COLLATE "C""#;
pub(super) const ACTIVE: &str = include_str!("active_categories.sql");
pub(super) const IN_USE: &str = include_str!("category_in_use.sql");
const LOCK_TREE: &str = include_str!("lock_tree.sql");
const WRITE: &str = include_str!("write_categories.sql");
const DELETE: &str = "DELETE FROM stanchion_catalog.categories WHERE name = $1";
static KNOWN: Statement = Statement::new("category_known", include_str!("known_categories.sql"));

#[async_trait]
impl CategoryStore for PostgresCatalog {
    async fn categories(&self) -> Result<Vec<Category>, CatalogError> {
        let read = all(self.postgres.pool());
        self.postgres.timed("category_list", read).await
    }

    async fn category_path(&self, name_or_slug: &str) -> Result<Vec<CategoryLink>, CatalogError> {
        portable::category_path(&self.store, name_or_slug).await
    }

    async fn active_categories(&self) -> Result<Vec<String>, CatalogError> {
        let read = sqlx::query_scalar(ACTIVE).fetch_all(self.postgres.pool());
        Ok(self.postgres.timed("category_active", read).await?)
    }

    async fn put_category(
        &self,
        name: &str,
        edit: CategoryEdit,
    ) -> Result<SavedCategory, CatalogError> {
        let put = self.write(None, "category_put", (name, edit), |tx, (name, edit)| {
            Box::pin(async move {
                let mut tree = lock_tree(tx).await?;
                let saved = tree.put(name, edit)?;
                save(tx, &tree).await?;
                Ok(saved)
            })
        });
        put.await
    }

    async fn delete_category(&self, name: &str) -> Result<(), CatalogError> {
        let delete = self.write(None, "category_delete", name, |tx, name| {
            Box::pin(async move {
                let now = sqlx::query_scalar(LOCK_TREE).fetch_one(&mut *tx).await?;
                check_unused(tx, name).await?;
                // The deletion waits for writers of products in this category, which can in turn wait for the tree.
                sqlx::query(SHORT_LOCK_TIMEOUT).execute(&mut *tx).await?;
                let delete = sqlx::query(DELETE).bind(*name).execute(&mut *tx);
                if delete.await?.rows_affected() == 0 {
                    return Err(CatalogError::NotFound);
                }
                check_unused(tx, name).await?;
                Ok(append_postgres(
                    tx,
                    &[category_change(
                        name,
                        Kind::Deleted,
                        Timestamp::from_datetime(now),
                    )],
                )
                .await?)
            })
        });
        delete.await
    }
}

impl PostgresCatalog {
    /// Creates the missing categories of a batch in a transaction of their own, so that the batch does not lock the tree.
    pub(super) async fn commit_categories(&self, batch: &[Prepared]) -> Result<(), CatalogError> {
        let names = names(batch);
        let known = are_known(self.postgres.pool(), &names, &[]);
        if self.postgres.timed("category_known", known).await? {
            return Ok(());
        }
        let add = self.write(None, "category_add", names, |tx, names| {
            Box::pin(create(tx, names))
        });
        add.await
    }
}

/// Creates the missing categories of products, and prevents the deletion of their categories until the transaction ends.
pub(super) async fn add_categories(
    tx: &mut PgConnection,
    batch: &[Prepared],
) -> Result<(), CatalogError> {
    let names = names(batch);
    if are_known(&mut *tx, &names, &["lock"]).await? {
        return Ok(());
    }
    create(tx, &names).await
}

async fn are_known(
    executor: impl PgExecutor<'_>,
    names: &[&str],
    features: &[&'static str],
) -> Result<bool, CatalogError> {
    let count = sqlx::query_scalar(KNOWN.postgres(features).sql).bind(names);
    let count: i64 = count.fetch_one(executor).await?;
    Ok(usize::try_from(count) == Ok(names.len()))
}

async fn create(tx: &mut PgConnection, names: &[&str]) -> Result<(), CatalogError> {
    let mut tree = lock_tree(tx).await?;
    names.iter().try_for_each(|name| tree.add(name))?;
    save(tx, &tree).await
}

async fn check_unused(tx: &mut PgConnection, name: &str) -> Result<(), CatalogError> {
    if sqlx::query_scalar(IN_USE).bind(name).fetch_one(tx).await? {
        return Err(CatalogError::CategoryInUse);
    }
    Ok(())
}

async fn all(executor: impl PgExecutor<'_>) -> Result<Vec<Category>, CatalogError> {
    let rows = sqlx::query(ALL).fetch_all(executor).await?;
    rows.iter().map(read_category).collect()
}

/// Reads the tree, and keeps others from changing it until the transaction ends.
async fn lock_tree(tx: &mut PgConnection) -> Result<Tree, CatalogError> {
    let now = sqlx::query_scalar(LOCK_TREE).fetch_one(&mut *tx).await?;
    Ok(Tree::new(all(tx).await?, Timestamp::from_datetime(now)))
}

async fn save(tx: &mut PgConnection, tree: &Tree) -> Result<(), CatalogError> {
    if tree.changed.is_empty() {
        return Ok(());
    }
    let rows = serde_json::to_string(&tree.changed).map_err(|error| corrupt(&error))?;
    sqlx::query(WRITE).bind(rows).execute(&mut *tx).await?;
    Ok(append_postgres(tx, &tree.changes).await?)
}
