use bytes::{BufMut as _, Bytes, BytesMut};
use futures_util::Stream;
use futures_util::stream::try_unfold;

use crate::model::{Product, Status};
use crate::{Catalog, CatalogError};

/// Largest number of products that are read at once.
const PAGE: u32 = 500;

/// Serializes a line.
type Line = fn(&Product) -> serde_json::Result<Vec<u8>>;

impl Catalog {
    /// Exports all products with the given statuses as NDJSON, by SKU, in chunks of whole lines.
    ///
    /// A line has every field of a product that can be imported; fields without a value are `null`. An import that
    /// [replaces](crate::ImportOptions::replace) products restores them exactly. Each chunk shows one state of the database.
    /// Changes during the export may be missing.
    pub fn export(
        &self,
        statuses: &[Status],
    ) -> impl Stream<Item = Result<Bytes, CatalogError>> + Send + 'static {
        self.lines(statuses, |product| {
            serde_json::to_vec(&product.input_with(&product.attributes, None))
        })
    }

    /// Exports complete products with their ids and versions. Otherwise like [`Catalog::export`].
    pub fn export_complete(
        &self,
        statuses: &[Status],
    ) -> impl Stream<Item = Result<Bytes, CatalogError>> + Send + 'static {
        self.lines(statuses, serde_json::to_vec)
    }

    fn lines(
        &self,
        statuses: &[Status],
        line: Line,
    ) -> impl Stream<Item = Result<Bytes, CatalogError>> + Send + 'static {
        let (catalog, statuses) = (self.clone(), statuses.to_vec());
        try_unfold((None, PAGE), move |(after, limit)| {
            let (backend, statuses) = (catalog.backend(), statuses.clone());
            async move {
                let products = backend.export(after, &statuses, limit).await?;
                let Some(last) = products.last() else {
                    return Ok(None);
                };
                let mut lines = BytesMut::new();
                for product in &products {
                    lines.put_slice(&line(product).unwrap_or_default());
                    lines.put_u8(b'\n');
                }
                // If products are large, the database reads only about as many as the next chunk can have.
                let limit = u32::try_from(2 * products.len()).unwrap_or(PAGE).min(PAGE);
                Ok(Some((lines.freeze(), (Some(last.sku.clone()), limit))))
            }
        })
    }
}
