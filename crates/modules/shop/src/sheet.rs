//! The export of products with their stock as CSV.

use std::collections::{HashMap, HashSet};

use bytes::Bytes;
use futures_util::{Stream, StreamExt as _, TryStreamExt as _, stream};
use stanchion_catalog::shop_file::SheetColumns;
use stanchion_catalog::{Catalog, CatalogError, Product, Status};
use stanchion_stock::{DEFAULT_LOCATION, Locations, Stock, StockRow};

use crate::products::import::to_catalog;

/// Without it, Excel reads the file in the legacy encoding of the computer.
const BYTE_ORDER_MARK: &str = "\u{FEFF}";

/// Exports the products with these statuses as CSV, by SKU. With `stock` it has the two columns of quantities.
///
/// It reads the catalog twice, because the header names the attributes. The first chunk comes as soon as the database has responded.
pub fn export_sheet(
    catalog: &Catalog,
    statuses: &[Status],
    has_private: bool,
    stock: Option<(Stock, Locations)>,
) -> impl Stream<Item = Result<Bytes, CatalogError>> + Send + use<> {
    let probe = catalog.export_pages(statuses);
    let pages = catalog.export_pages(statuses);
    let start = async move {
        std::pin::pin!(probe).try_next().await?;
        Ok(Bytes::from(BYTE_ORDER_MARK))
    };
    let columns = SheetColumns::new(has_private, stock.is_some());
    let columns =
        catalog
            .export_pages(statuses)
            .try_fold(columns, async |mut columns, products| {
                products.iter().for_each(|product| columns.add(product));
                Ok(columns)
            });
    let rest = async move {
        let mut columns = columns.await?;
        let header = Bytes::from(columns.finish());
        let lines = pages.and_then(move |products| lines(columns.clone(), stock.clone(), products));
        Ok::<_, CatalogError>(stream::iter([Ok(header)]).chain(lines))
    };
    stream::once(start).chain(stream::once(rest).try_flatten())
}

async fn lines(
    columns: SheetColumns,
    stock: Option<(Stock, Locations)>,
    products: Vec<Product>,
) -> Result<Bytes, CatalogError> {
    let mut rows = Vec::new();
    let mut sellable = HashSet::new();
    if let Some((stock, locations)) = stock {
        let skus = products.iter().map(|product| product.sku.clone());
        rows = stock.rows(skus.collect()).await?;
        let all = locations.list().await.map_err(to_catalog)?.into_iter();
        sellable.extend(all.filter_map(|location| location.sellable.then_some(location.code)));
    }
    let rows: HashMap<&str, &StockRow> = rows.iter().map(|row| (&*row.sku, row)).collect();
    // An import sets the quantity of the default location, so a SKU that has been at another one has none, until that one is deleted.
    let quantity = |product: &Product| match rows.get(&*product.sku) {
        _ if !product.track_stock || !product.components.is_empty() => None,
        Some(row) => row
            .elsewhere
            .keys()
            .all(|code| !sellable.contains(code))
            .then(|| row.at(DEFAULT_LOCATION).on_hand),
        None => Some(0),
    };
    Ok(products
        .iter()
        .flat_map(|product| columns.line(product, quantity(product)))
        .collect())
}
