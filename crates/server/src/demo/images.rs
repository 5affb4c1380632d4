//! Demo images: generated, and uploaded like all other images.

use std::collections::HashSet;

use anyhow::Context as _;
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use stanchion_catalog::{Catalog, ListQuery, MAX_LIMIT, Product, Status};
use stanchion_media::demo::product_image;
use stanchion_shop::{Images, ShopError};

use crate::demo;

/// Number of products with a demo image.
const IMAGES: usize = 240;

/// Adds an image to each of the newest demo products.
///
/// Changed products are skipped. So an interrupted run continues at the next start, and deleted images are not added again.
pub(crate) async fn add(catalog: Catalog, images: Images) {
    match fill(&catalog, &images).await {
        Ok(0) => {}
        Ok(images) => tracing::info!(images, "added the demo images"),
        Err(error) => tracing::warn!(error = format!("{error:#}"), "cannot add the demo images"),
    }
}

async fn fill(catalog: &Catalog, images: &Images) -> anyhow::Result<usize> {
    let mut added = 0;
    for (product, seed) in newest(catalog).await?.into_iter().zip(demo::SEED..) {
        if product.version > 1 {
            continue;
        }
        let category = product.category;
        let bytes = tokio::task::spawn_blocking(move || product_image(seed, &category)).await??;
        let bytes = stream::iter([Ok(Bytes::from(bytes))]).boxed();
        images.upload::<ShopError>(product.id, bytes, None).await?;
        added += 1;
    }
    Ok(added)
}

/// The newest products that are demo products.
async fn newest(catalog: &Catalog) -> anyhow::Result<Vec<Product>> {
    let ours: HashSet<_> = demo::products(demo::SEED, demo::PRODUCTS)
        .map(|product| product.sku)
        .collect();
    let mut found = Vec::new();
    let mut query = ListQuery {
        statuses: vec![Status::Active],
        limit: Some(MAX_LIMIT),
        ..ListQuery::default()
    };
    loop {
        let page = catalog
            .list(&query)
            .await
            .context("cannot list the demo products")?;
        let demo = page
            .items
            .into_iter()
            .filter(|product| ours.contains(&product.sku));
        found.extend(demo);
        query.cursor = page.next_cursor;
        if found.len() >= IMAGES || query.cursor.is_none() {
            found.truncate(IMAGES);
            return Ok(found);
        }
    }
}
