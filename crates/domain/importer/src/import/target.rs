//! The parts of an import that other crates own: stock, images, and the fields of a product's page.

use std::io;
use std::sync::Arc;

use async_trait::async_trait;
use stanchion_catalog::{CatalogError, Write};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::Tx;

use super::Preview;
use crate::Gallery;

/// The backorder limit of a variant that continues selling when it is out of stock. The shop
/// systems have no limit.
pub const BACKORDER_LIMIT: i64 = 1_000_000;

/// What a shop file says about the stock of a SKU.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatedStock {
    /// The SKU.
    pub sku: String,
    /// The quantity to set, if any.
    pub quantity: Option<StatedQuantity>,
    /// Whether backorders are allowed, if the file says so.
    pub backorders: Option<bool>,
}

/// The quantity of a SKU in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StatedQuantity {
    /// The units that another shop can still sell. A negative number stands for units that it has
    /// sold and not shipped.
    Available(i64),
    /// A count in our own CSV.
    OnHand {
        /// The units on the shelf, including sold ones that have not shipped.
        units: i64,
        /// The units on hand at the time of the export, if the row has them.
        exported: Option<i64>,
        /// The time of the export, if the file has it. A later count makes the row outdated.
        exported_at: Option<Timestamp>,
    },
}

/// Stock and images of imported products, which other crates own. In a dry run, no method may
/// write.
///
/// An error that [stops all writes](CatalogError::stops_all_writes) ends the import. Any other one
/// rejects only the rows of its product.
#[async_trait]
pub trait ImportTarget: Send + Sync {
    /// Checks that the import can continue.
    fn check(&self) -> io::Result<()>;

    /// Returns the collector for the changes that a dry run finds.
    fn preview(&self) -> &Preview;

    /// Lists the SKUs whose quantity a write sets to 0 by turning tracking on, unless `stocks`
    /// replace it. Call it before [`ImportTarget::store`].
    async fn cleared_skus(
        &self,
        write: &Write,
        stocks: &[&StatedStock],
    ) -> Result<Vec<String>, CatalogError>;

    /// Stores one write that [reaches the stock](Write::reaches_stock), together with the stock of
    /// its new variants. `stocks` has all that the file says about the product. Returns `false` if
    /// the product has changed since it was read.
    async fn store(
        &self,
        write: Arc<[Write]>,
        stocks: &[&StatedStock],
    ) -> Result<bool, CatalogError>;

    /// Sets the backorder limits and the quantities of new variants in their transaction, because a
    /// later import would skip the quantities.
    async fn first_stock(&self, tx: &mut Tx, stocks: &[&StatedStock]) -> Result<(), CatalogError>;

    /// Like [`ImportTarget::first_stock`] for variants that existed before. Returns for each
    /// whether its stock has changed.
    async fn later_stock(
        &self,
        stocks: &[StatedStock],
    ) -> Result<Vec<Result<bool, CatalogError>>, CatalogError>;

    /// Tells for each variant whether it is known to have its stated quantity already.
    async fn has_quantities(&self, stocks: &[&StatedStock]) -> Result<Vec<bool>, CatalogError>;

    /// Records the images of committed products, each with the line of its first row and its id.
    async fn link_images(&self, galleries: &[(u64, Uuid, &Gallery)]) -> Result<(), CatalogError>;
}
