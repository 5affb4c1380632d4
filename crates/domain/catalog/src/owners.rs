//! Finds products by their slugs and SKUs.

use std::collections::HashMap;

use stanchion_kernel::Uuid;
use stanchion_store::query::Row;
use stanchion_store::{Statement, Store, StoreError, Tx};

use crate::sql::{statement, texts};
use crate::{Catalog, CatalogError};

pub(crate) static FIND: Statement = statement("product_owners", include_str!("owners/find.sql"));

/// A row of [`FIND`].
pub(crate) struct Owner {
    kind: String,
    name: String,
    id: Uuid,
}

/// The ids of the products that own some slugs and SKUs.
#[derive(Default)]
pub(crate) struct Owners {
    pub(crate) slugs: HashMap<String, Uuid>,
    pub(crate) former_slugs: HashMap<String, Uuid>,
    pub(crate) skus: HashMap<String, Uuid>,
}

impl Owner {
    pub(crate) fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        Ok(Self {
            kind: row.get("kind")?,
            name: row.get("name")?,
            id: row.get("id")?,
        })
    }
}

impl Owners {
    pub(crate) fn add(&mut self, found: Vec<Owner>) {
        for Owner { kind, name, id } in found {
            let owners = match kind.as_str() {
                "slug" => &mut self.slugs,
                "previous slug" => &mut self.former_slugs,
                _ => &mut self.skus,
            };
            owners.insert(name, id);
        }
    }

    /// Returns the product that a slug leads to.
    pub(crate) fn resolve(&self, slug: &str) -> Option<Uuid> {
        let current = self.slugs.get(slug);
        current.or_else(|| self.former_slugs.get(slug)).copied()
    }
}

impl Catalog {
    /// Finds the id of the product that has each of these slugs now.
    pub async fn ids_of_slugs(
        &self,
        slugs: &[&str],
    ) -> Result<HashMap<String, Uuid>, CatalogError> {
        Ok(find(&self.store, slugs, &[]).await?.slugs)
    }

    /// Finds the id of the product that has a variant with each of these SKUs.
    pub async fn ids_of_skus(&self, skus: &[&str]) -> Result<HashMap<String, Uuid>, CatalogError> {
        Ok(find(&self.store, &[], skus).await?.skus)
    }

    /// Like [`Catalog::ids_of_skus`], in a transaction.
    pub async fn ids_of_skus_in(
        &self,
        tx: &mut Tx,
        skus: &[String],
    ) -> Result<HashMap<String, Uuid>, CatalogError> {
        let find = FIND.query().bind("[]".to_owned()).bind(texts(skus));
        let mut owners = Owners::default();
        owners.add(find.run_in(tx, Owner::read).await?);
        Ok(owners.skus)
    }

    /// Finds the product that has this slug, or else the last one that had it. Concurrent calls
    /// share a query.
    pub async fn resolve_slug(&self, slug: &str) -> Result<Option<Uuid>, CatalogError> {
        let mut ids = self.reads.slug_owners.read(vec![slug.to_owned()]).await?;
        Ok(ids.pop().flatten())
    }
}

/// Runs the query of [`Catalog::resolve_slug`].
pub(crate) async fn resolve_slugs(
    store: Store,
    slugs: Vec<String>,
) -> Result<Vec<Option<Uuid>>, StoreError> {
    let slugs: Vec<&str> = slugs.iter().map(String::as_str).collect();
    let owners = find(&store, &slugs, &[]).await?;
    Ok(slugs.iter().map(|slug| owners.resolve(slug)).collect())
}

pub(crate) async fn find(
    store: &Store,
    slugs: &[&str],
    skus: &[&str],
) -> Result<Owners, StoreError> {
    let mut owners = Owners::default();
    if !slugs.is_empty() || !skus.is_empty() {
        let find = FIND.query().bind(texts(slugs)).bind(texts(skus));
        owners.add(find.read(store, Owner::read).await?);
    }
    Ok(owners)
}
