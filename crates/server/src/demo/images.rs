//! Demo images: the illustration of each product in each of its colors.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use anyhow::Context as _;
use stanchion_catalog::{Catalog, CatalogError};
use stanchion_images::{Images, TrustedImage};
use stanchion_kernel::Uuid;
use stanchion_media::demo::illustration;

use crate::demo;

/// Number of products that are read at once.
const BATCH: usize = 200;

/// The name of a drawing, and its red, green and blue.
type Look = (&'static str, [u8; 3]);

/// A product that still lacks its images.
struct Missing {
    product: Uuid,
    /// The look of each image, with the variants that it shows; none if the product has only one.
    images: Vec<(Look, Vec<Uuid>)>,
}

impl Missing {
    fn looks(&self) -> Vec<Look> {
        self.images.iter().map(|(look, _)| *look).collect()
    }
}

/// Adds the images of each demo product, the newest first, because they are on the first page.
///
/// A product gets all its images in one transaction, and changed products are skipped. So an
/// interrupted run continues at the next start, and deleted images are not added again.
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
    let count = missing.iter().map(|product| product.images.len()).sum();
    let mut rendered = HashMap::new();
    while let Some(looks) = missing.last().map(Missing::looks) {
        for &look in &looks {
            if let Entry::Vacant(entry) = rendered.entry(look) {
                let draw = tokio::task::spawn_blocking(move || illustration(look.0, look.1));
                entry.insert(images.store_trusted(draw.await??.into()).await?);
            }
        }
        let mut alike = Vec::new();
        for product in missing.extract_if(.., |product| product.looks() == looks) {
            let own = product
                .images
                .into_iter()
                .map(|(look, variants)| TrustedImage {
                    rendered: &rendered[&look],
                    variants,
                });
            alike.push((product.product, own.collect()));
        }
        images.add_trusted(&alike).await?;
    }
    Ok(count)
}

/// Lists the products that are still as the fill has created them, the oldest first.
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
                missing.push(images_of(product, stored));
            }
        }
    }
    Ok(missing)
}

/// Lists one image for each color of a product.
fn images_of(product: &demo::Product, stored: &stanchion_catalog::Product) -> Missing {
    let look = |variant: &demo::Variant| demo::look(product, variant);
    let image = |alike: &[demo::Variant]| {
        let with_options = alike.iter().filter(|variant| !variant.options.is_empty());
        let variants = with_options.filter_map(|variant| stored.variant_with_sku(&variant.sku));
        let ids: Vec<Uuid> = variants.map(|variant| variant.id).collect();
        Some((look(&alike[0])?, ids))
    };
    let colors = product.variants.chunk_by(|a, b| look(a) == look(b));
    Missing {
        product: stored.id,
        images: colors.filter_map(image).collect(),
    }
}
