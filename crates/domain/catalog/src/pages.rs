//! The catalog's part of product pages.
//!
//! A page needs the stock of the product's SKUs, the path of its main category and the prior prices
//! of its variants. Waiting for the product to learn those keys would cost a round trip. So each
//! statement looks them up from the product's id, and all share one pipeline.

use std::collections::BTreeMap;

use stanchion_kernel::Uuid;
use stanchion_store::postgres::{Executor as _, PgQuery, Pipeline, query};
use stanchion_store::query::Row;
use stanchion_store::{Postgres, StoreError};

use crate::prices::prior::PreviousPrices;
use crate::sql::json;
use crate::{
    Catalog, CatalogError, CategoryLink, PriorPrices, Product, categories, read_batcher, reads,
};

/// Query for the SKUs of the products whose ids are in the array `$1`, as a subquery on PostgreSQL.
// The condition on `version` is always true. Without it, the plan for a small table reads all of an
// index that has both other columns.
pub const SKUS_OF_PRODUCTS: &str = "SELECT sku FROM stanchion_catalog.variants WHERE product_id = ANY ((SELECT $1::uuid[])::uuid[]) AND version >= 0";

/// Everything that the catalog contributes to a product's page.
#[derive(Debug)]
pub struct PageContent {
    /// The product.
    pub product: Product,
    /// Its main category with the ancestors, from the top level down.
    pub breadcrumbs: Vec<Breadcrumb>,
    /// The prior prices of its variants.
    pub prior: PriorPrices,
}

/// One category on the path to a product.
#[derive(Clone, Debug)]
pub struct Breadcrumb {
    /// The category with its original name.
    pub link: CategoryLink,
    /// Its translated names, by the tag of their locale.
    pub names: BTreeMap<String, String>,
}

/// A product and the parts of its page that have been read with it. Pass it to
/// [`Catalog::complete_page`].
#[derive(Debug)]
pub struct PartialPage {
    product: Product,
    breadcrumbs: Option<Vec<Breadcrumb>>,
    prior: Option<PriorPrices>,
}

impl From<Product> for PartialPage {
    fn from(product: Product) -> Self {
        Self {
            product,
            breadcrumbs: None,
            prior: None,
        }
    }
}

impl Catalog {
    /// Reads a page for each id, and the rows of the caller's statement `also`, in one round trip.
    /// A missing product has `None`.
    pub async fn pages_with<T>(
        &self,
        postgres: &Postgres,
        ids: &[Uuid],
        also: PgQuery<T>,
    ) -> Result<(Vec<Option<PartialPage>>, Vec<T>), StoreError> {
        read_batcher::record_size(ids);
        let mut different = ids.to_vec();
        different.sort_unstable();
        different.dedup();
        let wanted = json(&different);
        let mut pipeline = Pipeline::new();
        let products = pipeline.add(
            query(reads::PRODUCTS_POSTGRES.postgres(&[]).sql)
                .bind(&different)
                .named("product_get"),
        );
        let also = pipeline.add(also);
        let links = categories::PATH
            .query_with(&["products"])
            .bind(wanted.clone());
        let links = pipeline.add(
            links
                .into_postgres()
                .map(|row| categories::read_link(&Row::Postgres(&row))),
        );
        let previous = pipeline.add(PreviousPrices::query("products", wanted));
        let mut responses = postgres.acquire().await?.send(pipeline).await?;

        let products = reads::from_rows(responses.all(products)?, different.len(), usize::MAX)?;
        let products = read_batcher::distribute(products, ids.iter().copied().map(Some).collect());
        let paths = categories::group_links(responses.all(links)?);
        let previous = PreviousPrices::from_rows(&responses.all(previous)?)?;
        let page = |product: Product| PartialPage {
            breadcrumbs: product
                .fields
                .main_category()
                .and_then(|main| paths.get(main).cloned()),
            prior: previous
                .as_ref()
                .and_then(|previous| previous.prior_prices(&product.variants)),
            product: self.published(product),
        };
        let pages = products.into_iter().map(|product| product.map(page));
        Ok((pages.collect(), responses.all(also)?))
    }

    /// Reads the missing parts of a page. After [`Catalog::pages_with`], this needs a query only if
    /// the main category has changed during the pipeline, if its products have thousands of
    /// previous prices, or for a sale in a shop with markets.
    ///
    /// # Errors
    /// [`CatalogError::Unreadable`].
    pub async fn complete_page(&self, page: PartialPage) -> Result<PageContent, CatalogError> {
        let product = page.product;
        self.check_readable(&product)?;
        let breadcrumbs = match (page.breadcrumbs, product.fields.main_category()) {
            (Some(breadcrumbs), _) => breadcrumbs,
            (None, Some(main)) => self.breadcrumbs(main).await?,
            (None, None) => Vec::new(),
        };
        let prior = match page.prior {
            Some(prior) => prior,
            None => self.prior_prices(product.variants.iter().collect()).await?,
        };
        Ok(PageContent {
            product,
            breadcrumbs,
            prior,
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use stanchion_store::Backend;
    use stanchion_store::postgres::query_scalar;

    use super::*;
    use crate::{ProductInput, plans};

    /// Gives the lamp more previous prices than a pipeline reads in these tests.
    const HISTORY: &str = "
        UPDATE stanchion_catalog.variants SET created_at = now() - interval '90 days';
        INSERT INTO stanchion_catalog.former_prices (variant_id, replaced_at, regular_price)
        SELECT id, now() - n * interval '1 day', 100 - n FROM stanchion_catalog.variants, generate_series(1, 20) AS n
        WHERE sku = 'lamp' OR n = 1";

    async fn create(catalog: &Catalog, name: &str) -> Uuid {
        let input = ProductInput::from_json(json!({
            "sku": name, "name": name, "categories": [name], "status": "active",
            "regular_price": 100, "sale": {"price": 50}, "currency": "EUR",
        }));
        let write = catalog.prepare(None, input.unwrap()).unwrap().unwrap();
        let id = write.id;
        catalog.write(None, vec![write].into()).await.unwrap();
        id
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "needs PostgreSQL"]
    async fn pages_get_their_own_parts_even_if_a_pipeline_has_too_many_previous_prices() {
        let database = stanchion_testkit::Postgres::shared()
            .await
            .empty_database()
            .await;
        let catalog = plans::open(database.url()).await;
        let Backend::Postgres(postgres) = catalog.store.backend() else {
            panic!("PostgreSQL")
        };
        let desk = create(&catalog, "desk").await;
        let lamp = create(&catalog, "lamp").await;
        database.psql(HISTORY).await;
        for (ids, fits) in [
            (vec![desk, Uuid::nil(), desk], true),
            (vec![lamp, desk], false),
        ] {
            let skus = query_scalar::<String>(SKUS_OF_PRODUCTS).bind(&ids);
            let (pages, skus) = catalog.pages_with(postgres, &ids, skus).await.unwrap();
            assert_eq!(pages.len(), ids.len());
            for (id, page) in ids.into_iter().zip(pages) {
                assert_eq!(page.is_none(), id.is_nil());
                let Some(page) = page else { continue };
                assert!(page.breadcrumbs.is_some());
                assert_eq!(page.prior.is_some(), fits);
                let page = catalog.complete_page(page).await.unwrap();
                let (name, lowest) = if id == lamp {
                    ("lamp", 80)
                } else {
                    ("desk", 99)
                };
                let variant = &page.product.variants[0];
                assert!(skus.contains(&variant.fields.sku));
                assert_eq!(page.breadcrumbs[0].link.key, name);
                assert_eq!(page.prior.complete(variant.id).unwrap().amount, lowest);
            }
        }
    }
}
