//! The export of products with their stock as CSV.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use bytes::Bytes;
use futures_util::stream::BoxStream;
use futures_util::{Stream, StreamExt as _, TryStreamExt as _, stream};
use stanchion_catalog::{Audience, Catalog, CatalogError, Product};
use stanchion_importer::shop_file::{BYTE_ORDER_MARK, SheetColumns, SheetStock};
use stanchion_importer::{export_pages, paced};
use stanchion_kernel::{Pacer, Uuid};
use stanchion_stock::{DEFAULT_LOCATION, Locations, Stock};

use crate::products::import::to_catalog;

/// Exports the products with these `ids`, or without any the whole catalog, as CSV with one row for
/// each variant. With `stock` it has the two columns of quantities, and the time at which they were
/// read.
///
/// It reads the catalog twice, because the header names the attributes. The first chunk comes as
/// soon as the database has responded.
pub fn export_sheet(
    catalog: &Catalog,
    audience: Audience,
    ids: &[Uuid],
    stock: Option<(Stock, Locations)>,
    pacer: &Pacer,
) -> impl Stream<Item = Result<Bytes, CatalogError>> + Send + use<> {
    let probe = export_pages(catalog, audience, ids);
    let pages = export_pages(catalog, audience, ids);
    let start = async move {
        std::pin::pin!(probe).try_next().await?;
        Ok(Bytes::from(BYTE_ORDER_MARK))
    };
    let columns = SheetColumns::new(audience, stock.is_some());
    let columns = paced(pacer, export_pages(catalog, audience, ids)).try_fold(
        columns,
        async |mut columns, products| {
            products.iter().for_each(|product| columns.add(product));
            Ok(columns)
        },
    );
    let catalog = catalog.clone();
    let pacer = pacer.clone();
    let rest = async move {
        let mut columns = columns.await?;
        columns.add_markets(&catalog.markets().await?);
        let header = Bytes::from(columns.finish());
        let columns = Arc::new(columns);
        let rows =
            pages.and_then(move |products| rows(Arc::clone(&columns), stock.clone(), products));
        Ok::<_, CatalogError>(stream::iter([Ok(header)]).chain(paced(&pacer, rows.try_flatten())))
    };
    stream::once(start).chain(stream::once(rest).try_flatten())
}

async fn rows(
    columns: Arc<SheetColumns>,
    stock: Option<(Stock, Locations)>,
    products: Vec<Product>,
) -> Result<BoxStream<'static, Result<Bytes, CatalogError>>, CatalogError> {
    let stock = match stock {
        Some((stock, locations)) => {
            // The time comes first, so that a count in between is later than the export.
            let read_at = Some(stock.now().await.map_err(to_catalog)?);
            let on_hand = on_hand(&stock, &locations, &products).await?;
            SheetStock { on_hand, read_at }
        }
        None => SheetStock::default(),
    };
    Ok(stream::iter(columns.rows(products, stock).map(Ok)).boxed())
}

/// Returns the units of each variant whose stock one number can describe.
async fn on_hand(
    stock: &Stock,
    locations: &Locations,
    products: &[Product],
) -> Result<HashMap<String, i64>, CatalogError> {
    let mut units = HashMap::new();
    for variant in products.iter().flat_map(|product| &product.variants) {
        if variant.fields.track_stock && variant.fields.components.is_empty() {
            units.insert(variant.fields.sku.clone(), 0);
        }
    }
    let skus = units.keys().cloned().collect();
    let rows = stock.rows(skus).await?;
    let all = locations.list().await.map_err(to_catalog)?.into_iter();
    let sellable: HashSet<_> = all
        .filter_map(|location| location.sellable.then_some(location.code))
        .collect();
    for row in rows {
        // An import sets the quantity of the default location, so a SKU that has been at another
        // one has none, until that one is deleted.
        if row.elsewhere.keys().any(|code| sellable.contains(code)) {
            units.remove(&row.sku);
        } else {
            units.insert(row.sku.clone(), row.at(DEFAULT_LOCATION).on_hand);
        }
    }
    Ok(units)
}
