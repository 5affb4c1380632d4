//! Demo images: the illustration of each product in its color.

use anyhow::Context as _;
use stanchion_catalog::Catalog;
use stanchion_media::demo::illustration;
use stanchion_shop::Images;

use crate::demo;

/// Adds an image to each demo product, the newest first, because they are on the first page.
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
    let mut waiting: Vec<_> = demo::catalog()
        .filter_map(|product| Some((demo::look(&product)?, product.sku)))
        .collect();
    let mut added = 0;
    while let Some(&(look, _)) = waiting.last() {
        let alike: Vec<_> = waiting
            .extract_if(.., |(other, _)| *other == look)
            .collect();
        let skus: Vec<_> = alike.iter().map(|(_, sku)| sku.as_str()).collect();
        let products = catalog.products_by_sku(&skus, usize::MAX).await;
        let products = products
            .context("cannot read the demo products")?
            .into_iter()
            .flatten();
        let ids: Vec<_> = products
            .filter(|product| product.version == 1)
            .map(|product| product.id)
            .collect();
        if !ids.is_empty() {
            let bytes = tokio::task::spawn_blocking(move || illustration(look.0, look.1)).await??;
            images.add_trusted(&ids, bytes.into()).await?;
            added += ids.len();
        }
    }
    Ok(added)
}
