//! Demo images: the illustration of each product in each of its colors.

use anyhow::Context as _;
use stanchion_catalog::{Catalog, CatalogError};
use stanchion_images::Images;
use stanchion_kernel::Uuid;
use stanchion_media::demo::illustration;

use crate::demo;

/// Number of products that are read at once.
const BATCH: usize = 200;

/// An image that a product still lacks.
struct Missing {
    /// Name of the drawing, and its red, green and blue.
    look: (&'static str, [u8; 3]),
    product: Uuid,
    /// The variants that it shows; none if the product has only one.
    variants: Vec<Uuid>,
}

/// Adds the images of each demo product, the newest first, because they are on the first page.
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
    let missing = find_missing(catalog).await;
    let mut missing = missing.context("cannot read the demo products")?;
    let count = missing.len();
    while let Some(&Missing { look, .. }) = missing.last() {
        let alike: Vec<_> = missing
            .extract_if(.., |image| image.look == look)
            .map(|image| (image.product, image.variants))
            .collect();
        let bytes = tokio::task::spawn_blocking(move || illustration(look.0, look.1)).await??;
        images.add_trusted(&alike, bytes.into()).await?;
    }
    Ok(count)
}

/// Lists the images of the products that are still as the fill has created them, the oldest first.
async fn find_missing(catalog: &Catalog) -> Result<Vec<Missing>, CatalogError> {
    let all: Vec<_> = demo::catalog().collect();
    let mut missing = Vec::new();
    for batch in all.chunks(BATCH) {
        let slugs: Vec<&str> = batch.iter().map(|product| &*product.slug).collect();
        let ids: Vec<Uuid> = catalog.ids_of_slugs(&slugs).await?.into_values().collect();
        let mut unchanged = catalog.products(&ids).await?;
        unchanged.retain(|stored| stored.revision.version == 1);
        for product in batch {
            let mut candidates = unchanged.iter();
            if let Some(stored) = candidates.find(|stored| stored.fields.slug == product.slug) {
                missing.extend(images_of(product, stored));
            }
        }
    }
    Ok(missing)
}

/// Lists one image for each color of a product. The first color comes last, because images are added from the end.
fn images_of(product: &demo::Product, stored: &stanchion_catalog::Product) -> Vec<Missing> {
    let look = |variant: &demo::Variant| demo::look(product, variant);
    let image = |alike: &[demo::Variant]| {
        let with_options = alike.iter().filter(|variant| !variant.options.is_empty());
        let variants = with_options.filter_map(|variant| stored.variant_with_sku(&variant.sku));
        Some(Missing {
            look: look(&alike[0])?,
            product: stored.id,
            variants: variants.map(|variant| variant.id).collect(),
        })
    };
    let colors = product.variants.chunk_by(|a, b| look(a) == look(b));
    colors.rev().filter_map(image).collect()
}
