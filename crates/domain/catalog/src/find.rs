//! Reads the product that an edit names. On PostgreSQL, one statement both finds and reads it,
//! which saves a round trip.

use std::collections::HashMap;

use stanchion_kernel::Uuid;
use stanchion_store::postgres::query;
use stanchion_store::{Backend, Postgres, SharedReads, Store, StoreError};

use crate::read_batcher::{distribute, share};
use crate::reads::{PRODUCTS_POSTGRES, from_rows};
use crate::sql::{json, texts};
use crate::{Catalog, CatalogError, Product};

/// A way to name a product.
#[derive(Clone, Copy, Debug)]
pub enum ProductKey<'a> {
    /// Its id.
    Id(Uuid),
    /// A slug that it has or had, as in [`Catalog::resolve_slug`].
    Slug(&'a str),
    /// The id of one of its variants.
    Variant(Uuid),
}

impl Catalog {
    /// Like [`Catalog::stored_product`], for any way to name it. Concurrent calls share a query.
    pub async fn find_stored_product(
        &self,
        key: ProductKey<'_>,
    ) -> Result<Option<Product>, CatalogError> {
        if let Some(finder) = &self.reads.finder
            && let Some(product) = finder.find(key).await?
        {
            return Ok(Some(self.published(product)));
        }
        let id = match key {
            ProductKey::Id(id) => Some(id),
            ProductKey::Slug(slug) => self.resolve_slug(slug).await?,
            ProductKey::Variant(id) => self.product_of_variant(id).await?,
        };
        match id {
            Some(id) => self.stored_product(id).await,
            None => Ok(None),
        }
    }
}

/// The shared reads by current slugs and by variants.
#[derive(Debug)]
pub(crate) struct Finder {
    by_slug: SharedReads<String, Option<Product>, StoreError>,
    by_variant: SharedReads<Uuid, Option<Product>, StoreError>,
}

impl Finder {
    /// Returns `None` for SQLite, which has no round trips to save.
    pub(crate) fn new(store: &Store) -> Option<Self> {
        let Backend::Postgres(postgres) = store.backend() else {
            return None;
        };
        Some(Self {
            by_slug: share(postgres, "product_get", by_slugs),
            by_variant: share(postgres, "product_get", by_variants),
        })
    }

    async fn find(&self, key: ProductKey<'_>) -> Result<Option<Product>, StoreError> {
        let mut found = match key {
            ProductKey::Id(_) => return Ok(None),
            ProductKey::Slug(slug) => self.by_slug.read(vec![slug.to_owned()]).await?,
            ProductKey::Variant(id) => self.by_variant.read(vec![id]).await?,
        };
        Ok(found.pop().flatten())
    }
}

async fn by_slugs(
    postgres: Postgres,
    slugs: Vec<String>,
) -> Result<Vec<Option<Product>>, StoreError> {
    let found = read(&postgres, "slugs", texts(&slugs), slugs.len()).await?;
    let owners: HashMap<&String, Uuid> = found
        .iter()
        .flatten()
        .map(|product| (&product.fields.slug, product.id))
        .collect();
    let ids = slugs.iter().map(|slug| owners.get(slug).copied()).collect();
    Ok(distribute(found, ids))
}

async fn by_variants(
    postgres: Postgres,
    variants: Vec<Uuid>,
) -> Result<Vec<Option<Product>>, StoreError> {
    let found = read(&postgres, "variants", json(&variants), variants.len()).await?;
    let owners: HashMap<Uuid, Uuid> = found
        .iter()
        .flatten()
        .flat_map(|product| &product.variants)
        .map(|variant| (variant.id, variant.product_id))
        .collect();
    let ids = variants.iter().map(|id| owners.get(id).copied()).collect();
    Ok(distribute(found, ids))
}

/// Reads the products for a JSON array of `count` keys, each once and in any order.
async fn read(
    postgres: &Postgres,
    flag: &'static str,
    keys: String,
    count: usize,
) -> Result<Vec<Option<Product>>, StoreError> {
    let rows = query(PRODUCTS_POSTGRES.postgres(&[flag]).sql)
        .bind(keys)
        .fetch_all(postgres.pool());
    from_rows(
        postgres.timed("product_get", rows).await?,
        count,
        usize::MAX,
    )
}
