//! Reads of product pages, for which concurrent callers share their statements.

use std::sync::{Arc, LazyLock};

use stanchion_catalog::{Catalog, CatalogError, PageContent, PartialPage, SKUS_OF_PRODUCTS};
use stanchion_kernel::Uuid;
use stanchion_kernel::calls::Calls;
use stanchion_shop::Supply;
use stanchion_stock::Stock;
use stanchion_stock::pipeline::LevelsOf;
use stanchion_store::{Backend, Postgres, SharedReads, Store, StoreError};

use super::skus;

static STOCK_OF_PRODUCTS: LazyLock<LevelsOf> = LazyLock::new(|| LevelsOf::new(SKUS_OF_PRODUCTS));

/// Reads the contents of pages from the catalog and the stock.
#[derive(Debug)]
pub(crate) struct PageReads {
    catalog: Catalog,
    shared: Shared,
}

#[derive(Debug)]
enum Shared {
    /// PostgreSQL gets one pipeline for whole pages. Only the components of bundles need more.
    Pages(SharedReads<Uuid, SharedPage, CatalogError>),
    /// SQLite has no round trips, so each step runs on its own, and only if the product needs it.
    Supply(SharedReads<Vec<String>, Arc<Supply>, CatalogError>),
}

/// One caller's part of a pipeline.
struct SharedPage {
    page: Option<PartialPage>,
    supply: Arc<Supply>,
    /// The pipeline's statements, so that the caller's trace shows which of them was slow.
    calls: Calls,
}

impl PageReads {
    pub(crate) fn new(store: &Store, catalog: &Catalog, stock: Stock) -> Self {
        let source = catalog.clone();
        let shared = match store.backend().clone() {
            Backend::Postgres(postgres) => {
                let clock = store.clock().clone();
                let read = move |ids| {
                    let calls = Calls::new(clock.clone(), clock.monotonic());
                    calls.scope(read_pages(
                        postgres.clone(),
                        source.clone(),
                        stock.clone(),
                        calls.clone(),
                        ids,
                    ))
                };
                Shared::Pages(SharedReads::new("product_get", read, store_error))
            }
            Backend::Sqlite(_) => {
                let read = move |pages| read_supply(source.clone(), stock.clone(), pages);
                Shared::Supply(SharedReads::new("stock_levels", read, store_error))
            }
        };
        Self {
            catalog: catalog.clone(),
            shared,
        }
    }

    /// Reads a page's content, and a supply that covers its SKUs; `None` if the product does not
    /// exist or is deleted.
    pub(crate) async fn read(
        &self,
        id: Uuid,
    ) -> Result<Option<(PageContent, Arc<Supply>)>, CatalogError> {
        let (page, supply) = match &self.shared {
            Shared::Pages(pages) => {
                let shared = pages.read(vec![id]).await?.remove(0);
                shared.calls.copy_to_current();
                let Some(page) = shared.page else {
                    return Ok(None);
                };
                (page, shared.supply)
            }
            Shared::Supply(supply) => {
                let Some(product) = self.catalog.product(id).await? else {
                    return Ok(None);
                };
                let supply = supply.read(vec![skus(&product)]).await?.remove(0);
                (product.into(), supply)
            }
        };
        Ok(Some((self.catalog.complete_page(page).await?, supply)))
    }
}

async fn read_pages(
    postgres: Postgres,
    catalog: Catalog,
    stock: Stock,
    calls: Calls,
    ids: Vec<Uuid>,
) -> Result<Vec<SharedPage>, CatalogError> {
    let rows = STOCK_OF_PRODUCTS.query().bind(&ids);
    let (pages, rows) = catalog.pages_with(&postgres, &ids, rows).await?;
    let supply = Arc::new(Supply::with_components(&catalog, &stock, rows).await?);
    let share = |page| SharedPage {
        page,
        supply: Arc::clone(&supply),
        calls: calls.clone(),
    };
    Ok(pages.into_iter().map(share).collect())
}

async fn read_supply(
    catalog: Catalog,
    stock: Stock,
    pages: Vec<Vec<String>>,
) -> Result<Vec<Arc<Supply>>, CatalogError> {
    let count = pages.len();
    let skus = pages.into_iter().flatten().collect();
    let supply = Arc::new(Supply::read(&catalog, &stock, skus).await?);
    Ok(vec![supply; count])
}

fn store_error(error: &CatalogError) -> Option<&StoreError> {
    match error {
        CatalogError::Store(error) => Some(error),
        _ => None,
    }
}
