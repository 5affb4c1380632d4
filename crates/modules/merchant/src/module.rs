use std::sync::Arc;

use async_trait::async_trait;
use stanchion_catalog::translating::UsedLabels;
use stanchion_shop::Shop;
use stanchion_storefront::CatalogCache;
use stanchion_web::{Host, Module, Route};

use crate::{Products, ShopFileQueue, tasks};

/// Everything that a merchant changes in the catalog.
pub struct Merchant {
    /// Writes of products and categories.
    pub products: Products,
    pub(crate) shop: Shop,
    /// CSV files that wait for their import.
    pub(crate) shop_files: ShopFileQueue,
    /// The options and attributes that translators get as labels.
    pub(crate) used_labels: UsedLabels,
}

impl Merchant {
    /// Creates the module. Its writes keep `cache` up to date.
    pub fn new(shop: &Shop, cache: &CatalogCache) -> Self {
        Self {
            products: Products::new(shop, cache),
            shop: shop.clone(),
            shop_files: ShopFileQueue::default(),
            used_labels: UsedLabels::default(),
        }
    }
}

#[async_trait]
impl Module for Merchant {
    fn routes() -> Vec<Route<Arc<Self>>> {
        crate::routes::all()
    }

    fn host(&self) -> &Host {
        self.shop.host()
    }

    async fn start(&self) -> anyhow::Result<()> {
        tasks::start(&self.products);
        Ok(())
    }
}
