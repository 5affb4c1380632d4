//! Completes the image lists of a file that lacks some of the image columns, so that a missing column changes nothing.

use std::collections::HashMap;

use stanchion_catalog::shop_file::{Variant, Warning};
use stanchion_catalog::{Catalog, CatalogError, ListedImage};

use crate::images::{ImageUrl, ProductImages, is_same_file, source_of};

/// Returns the image lists that the variants state, and a warning for each image that cannot be placed. A variant without images, as in
/// a price list, states none.
pub(super) async fn complete(
    catalog: &Catalog,
    variants: &[&Variant],
) -> Result<(Vec<ProductImages>, Vec<Warning>), CatalogError> {
    let variants: Vec<_> = variants
        .iter()
        .filter(|variant| !variant.images.is_empty())
        .collect();
    let skus: Vec<_> = variants
        .iter()
        .map(|variant| variant.sku.as_str())
        .collect();
    let stored = catalog.image_lists(None, &skus).await?.into_iter();
    let stored: HashMap<_, _> = stored.map(|list| (list.sku, list.listed)).collect();
    let mut lists = Vec::new();
    let mut warnings = Vec::new();
    for variant in variants {
        let sku = variant.sku.clone();
        let columns = variant.image_columns;
        let old = stored.get(&sku).map_or(&[][..], Vec::as_slice);
        let mut images = with_places(variant, old);
        let is_known = images.iter().all(|(place, _)| place.is_some());
        if !columns.has_gallery && !old.is_empty() {
            warnings.extend((!is_known).then(|| missing_gallery(variant)));
            continue;
        }
        // Only the first stored image is missing, which can be the variant's own.
        let is_rest = images.len() + 1 == old.len() && images.iter().all(|image| image.0 > Some(0));
        let drops = (0..old.len()).any(|at| images.iter().all(|image| image.0 != Some(at)));
        if (!columns.has_own && is_rest) || (columns.has_invalid && drops) {
            continue;
        }
        if is_known && !columns.has_order {
            images.sort_by_key(|(place, _)| *place);
        }
        let images = images.into_iter().map(|(_, image)| image).collect();
        lists.push(ProductImages { sku, images });
    }
    Ok((lists, warnings))
}

/// Returns the images of a variant, each with its index in the stored list.
fn with_places(variant: &Variant, old: &[ListedImage]) -> Vec<(Option<usize>, ImageUrl)> {
    let sources: Vec<_> = variant
        .images
        .iter()
        .map(|image| source_of(&image.url))
        .collect();
    let images = variant.images.iter().zip(&sources).map(|(image, source)| {
        let is_earlier_version = |listed: &ListedImage| {
            is_same_file(&listed.source, source) && !sources.contains(&listed.source)
        };
        let place = old.iter().position(|listed| listed.source == *source);
        let place = place.or_else(|| old.iter().position(is_earlier_version));
        let url = image.url.clone();
        let alt = if variant.image_columns.has_alt {
            Some(image.alt.clone()).filter(|alt| !alt.is_empty())
        } else {
            place.and_then(|place| old[place].alt.clone())
        };
        (place, ImageUrl { url, alt })
    });
    images.collect()
}

fn missing_gallery(variant: &Variant) -> Warning {
    Warning {
        kind: "missing_gallery".to_owned(),
        message: "The file has a new image for this variant, but not its product's images, so the stored images were kept.".to_owned(),
        count: 1,
        line: variant.line,
        example: variant.sku.clone(),
    }
}
