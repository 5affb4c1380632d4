use bytes::{BufMut as _, Bytes, BytesMut};
use futures_util::stream::try_unfold;
use futures_util::{Stream, TryStreamExt as _};

use crate::model::{Product, ProductInput, Status};
use crate::{Catalog, CatalogError};

/// Largest number of products that are read at once.
const PAGE: u32 = 500;

/// Contents of the lines of an export.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ExportOptions {
    /// Whether the lines are complete products with their ids and versions.
    pub complete: bool,
    /// Whether the lines contain the [private fields](Product::has_private_fields).
    pub private: bool,
}

impl ExportOptions {
    fn line(self, product: &Product) -> serde_json::Result<Vec<u8>> {
        match (self.complete, self.private) {
            (true, true) => serde_json::to_vec(&product.with_private_fields()),
            (true, false) => serde_json::to_vec(product),
            (false, true) => serde_json::to_vec(&product.input()),
            (false, false) => serde_json::to_vec(&ProductInput {
                components: Vec::new(),
                sale: product.current_sale,
                cost: None,
                ..product.input_with(&product.attributes, None)
            }),
        }
    }
}

impl Catalog {
    /// Exports all products with the given statuses as NDJSON, by SKU, in chunks of whole lines.
    ///
    /// A line has the fields of a product that can be imported, except for its private ones. Each chunk shows one state of the
    /// database. Changes during the export may be missing. An unreadable product ends it with [`CatalogError::Unreadable`].
    pub fn export(
        &self,
        statuses: &[Status],
    ) -> impl Stream<Item = Result<Bytes, CatalogError>> + Send + 'static {
        self.export_with(statuses, ExportOptions::default())
    }

    /// Exports products like [`Catalog::export`]. With their private fields, an import that
    /// [replaces](crate::ImportOptions::replace) products restores them exactly.
    pub fn export_with(
        &self,
        statuses: &[Status],
        options: ExportOptions,
    ) -> impl Stream<Item = Result<Bytes, CatalogError>> + Send + 'static {
        self.export_pages(statuses).map_ok(move |products| {
            let mut lines = BytesMut::new();
            for product in &products {
                lines.put_slice(&options.line(product).unwrap_or_default());
                lines.put_u8(b'\n');
            }
            lines.freeze()
        })
    }

    /// Reads the products of an export, in pages of at most 500.
    pub fn export_pages(
        &self,
        statuses: &[Status],
    ) -> impl Stream<Item = Result<Vec<Product>, CatalogError>> + Send + 'static + use<> {
        let catalog = self.clone();
        let statuses = statuses.to_vec();
        try_unfold((None, PAGE), move |(after, limit)| {
            let catalog = catalog.clone();
            let statuses = statuses.clone();
            async move {
                let products = catalog.backend().export(after, &statuses, limit).await?;
                let Some(last) = products.last() else {
                    return Ok(None);
                };
                let after = Some(last.sku.clone());
                products
                    .iter()
                    .try_for_each(|product| catalog.check_readable(product))?;
                // If products are large, the database reads only about as many as the next chunk can have.
                let limit = u32::try_from(2 * products.len()).unwrap_or(PAGE).min(PAGE);
                Ok(Some((products, (after, limit))))
            }
        })
    }
}
