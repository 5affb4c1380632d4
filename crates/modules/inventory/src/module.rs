use std::sync::Arc;

use async_trait::async_trait;
use stanchion_shop::Shop;
use stanchion_web::{Host, Module, Route};

use crate::reports::Reports;
use crate::{Sales, tasks};

/// The stock, the locations and the reservations of a shop.
pub struct Inventory {
    pub(crate) shop: Shop,
    pub(crate) sales: Sales,
    pub(crate) reports: Reports,
}

impl Inventory {
    /// Creates the module.
    pub fn new(shop: &Shop) -> Self {
        Self {
            shop: shop.clone(),
            sales: Sales::new(shop.clone()),
            reports: Reports::new(&shop.host().store, shop.host().guard.pacer.clone()),
        }
    }
}

#[async_trait]
impl Module for Inventory {
    fn routes() -> Vec<Route<Arc<Self>>> {
        crate::routes::all()
    }

    fn host(&self) -> &Host {
        self.shop.host()
    }

    async fn start(&self) -> anyhow::Result<()> {
        tasks::start(&self.shop);
        Ok(())
    }
}
