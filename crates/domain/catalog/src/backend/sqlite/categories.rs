use async_trait::async_trait;
use rusqlite::{Connection, params};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::feed::{Kind, append_sqlite};

use super::{SqliteCatalog, one};
use crate::CatalogError;
use crate::backend::{CategoryStore, category_change, portable, to_json};
use crate::model::{Category, CategoryEdit, CategoryLink, SavedCategory};
use crate::row::{Prepared, read_category};
use crate::tree::{Tree, names};

const ALL: &str = "SELECT name, label, slug, parent, position, description, featured, created_at_us AS created_at FROM stanchion_catalog_categories ORDER BY name";
pub(super) const ACTIVE: &str = "SELECT c.name FROM stanchion_catalog_categories AS c
    WHERE EXISTS (SELECT 1 FROM stanchion_catalog_products AS p WHERE p.category = c.name AND p.status = 'active' AND p.deleted_at_us IS NULL)
       OR EXISTS (SELECT 1 FROM stanchion_catalog_collections AS m WHERE m.category = c.name AND m.status = 'active')";
pub(super) const IN_USE: &str = "SELECT EXISTS (SELECT 1 FROM stanchion_catalog_products WHERE category = ?1 AND deleted_at_us IS NULL)
        OR EXISTS (SELECT 1 FROM stanchion_catalog_collections WHERE category = ?1)
        OR EXISTS (SELECT 1 FROM stanchion_catalog_categories WHERE parent = ?1)";
const KNOWN: &str = "SELECT 1 FROM stanchion_catalog_categories WHERE name = ?1";
const WRITE: &str = "INSERT INTO stanchion_catalog_categories (name, label, slug, parent, position, description, created_at_us, featured)
    VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)
    ON CONFLICT (name) DO UPDATE SET (label, slug, parent, position, description, featured) = (?2, ?3, ?4, ?5, ?6, ?8)";
const DELETE: &str = "DELETE FROM stanchion_catalog_categories WHERE name = ?1";
const JOIN: &str =
    "INSERT INTO stanchion_catalog_collections (category, status, product_id) VALUES (?1, ?2, ?3)";
pub(super) const LEAVE: &str = "DELETE FROM stanchion_catalog_collections WHERE product_id = ?1";

#[async_trait]
impl CategoryStore for SqliteCatalog {
    async fn categories(&self) -> Result<Vec<Category>, CatalogError> {
        self.sqlite.read("category_list", all).await
    }

    async fn category_path(&self, name_or_slug: &str) -> Result<Vec<CategoryLink>, CatalogError> {
        portable::category_path(&self.store, name_or_slug).await
    }

    async fn active_categories(&self) -> Result<Vec<String>, CatalogError> {
        let read = |connection: &Connection| {
            let mut statement = connection.prepare_cached(ACTIVE)?;
            let names = statement.query_and_then([], |row| Ok(row.get(0)?))?;
            names.collect()
        };
        self.sqlite.read("category_active", read).await
    }

    async fn put_category(
        &self,
        name: &str,
        edit: CategoryEdit,
    ) -> Result<SavedCategory, CatalogError> {
        let name = name.to_owned();
        let put = self.write(None, "category_put", move |connection, now| {
            let mut tree = Tree::new(all(connection)?, now);
            let saved = tree.put(&name, &edit)?;
            save(connection, now, &tree)?;
            Ok(saved)
        });
        put.await
    }

    async fn delete_category(&self, name: &str) -> Result<(), CatalogError> {
        let name = name.to_owned();
        let delete = self.write(None, "category_delete", move |connection, now| {
            if one(connection, IN_USE, [&name], |row| row.get(0))? == Some(true) {
                return Err(CatalogError::CategoryInUse);
            }
            if connection.prepare_cached(DELETE)?.execute([&name])? == 0 {
                return Err(CatalogError::NotFound);
            }
            let deleted = category_change(&name, Kind::Deleted, now);
            Ok(append_sqlite(connection, now, &[deleted])?)
        });
        delete.await
    }
}

/// Creates the missing categories of products.
pub(super) fn add_categories(
    connection: &Connection,
    now: Timestamp,
    products: &[Prepared],
) -> Result<(), CatalogError> {
    let names = names(products);
    let mut known = connection.prepare_cached(KNOWN)?;
    for name in &names {
        if !known.exists([name])? {
            let mut tree = Tree::new(all(connection)?, now);
            names.iter().try_for_each(|name| tree.add(name))?;
            return save(connection, now, &tree);
        }
    }
    Ok(())
}

/// Updates the index of collections for a product that was written.
pub(super) fn index_collections(
    connection: &Connection,
    new: &Prepared,
) -> Result<(), CatalogError> {
    if new.version > 1 {
        leave_collections(connection, new.id)?;
    }
    for name in &new.product.collections {
        let row = (name, new.product.status.as_str(), new.id.as_bytes());
        connection.prepare_cached(JOIN)?.execute(row)?;
    }
    Ok(())
}

pub(super) fn leave_collections(
    connection: &Connection,
    product: Uuid,
) -> Result<(), CatalogError> {
    connection
        .prepare_cached(LEAVE)?
        .execute([product.as_bytes()])?;
    Ok(())
}

fn all(connection: &Connection) -> Result<Vec<Category>, CatalogError> {
    let mut statement = connection.prepare_cached(ALL)?;
    let categories = statement.query_and_then([], |row| read_category(row))?;
    categories.collect()
}

fn save(connection: &Connection, now: Timestamp, tree: &Tree) -> Result<(), CatalogError> {
    if tree.changed.is_empty() {
        return Ok(());
    }
    let mut write = connection.prepare_cached(WRITE)?;
    for new in &tree.changed {
        write.execute(params![
            new.name,
            new.label,
            new.slug,
            new.parent,
            new.position,
            new.description,
            new.created_at.as_micros(),
            (!new.featured.is_empty())
                .then(|| to_json(&new.featured))
                .transpose()?,
        ])?;
    }
    Ok(append_sqlite(connection, now, &tree.changes)?)
}
