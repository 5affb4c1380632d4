//! Merges the images that a file lists into the stored lists, so that a missing column or row
//! changes nothing.

use std::collections::{BTreeSet, HashMap};

use stanchion_catalog::{ImageEdit, ImageList, ImagePatch, ImportedImages, ListedImage, Product};
use stanchion_images::{NewList, is_same_file, source_of};
use stanchion_importer::{Gallery, ImageLink};
use stanchion_kernel::Uuid;
use stanchion_shop::ShopError;

use crate::Products;

/// With this bound the arguments of a job have less than 64 KiB, even if each byte of the URL is
/// escaped.
const MAX_URL_BYTES: usize = 4_000;

/// An image of the file.
struct Entry<'a> {
    link: &'a ImageLink,
    source: String,
    /// Index of this URL, or of an earlier version of it, in the stored list.
    place: Option<usize>,
}

/// Result of [`Products::state_images`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StatedImages {
    /// Number of new jobs: one for each URL of the products whose list has changed.
    pub enqueued: u64,
    /// Products with images that are left out, each with their number. They exceed
    /// `media.max_per_product`, or their URL is too long.
    pub skipped: Vec<(Uuid, u64)>,
    /// States of the other images, before any of the new jobs has run.
    pub images: ImportedImages,
}

impl Products {
    /// Stores the image lists of about 1,000 products, and enqueues the jobs that apply those that
    /// have changed, in one transaction. Failed downloads of the other lists are tried again.
    ///
    /// Call it after the products are committed, also for unchanged ones, so that a second import
    /// repairs a crash in between. No id may occur twice, and an unknown one is ignored. A
    /// `dry_run` writes nothing, and counts an unknown id as a new product.
    pub async fn state_images(
        &self,
        galleries: &[(Uuid, &Gallery)],
        dry_run: bool,
    ) -> Result<StatedImages, ShopError> {
        let ids: Vec<Uuid> = galleries.iter().map(|(id, _)| *id).collect();
        let products = self.shop.catalog().products(&ids).await?.into_iter();
        let products: HashMap<_, _> = products.map(|product| (product.id, product)).collect();
        let stored = self
            .shop
            .catalog()
            .image_lists(None, &ids)
            .await?
            .into_iter();
        let mut stored: HashMap<_, _> = stored.map(|list| (list.product, list)).collect();
        let mut lists = Vec::new();
        let mut skipped = Vec::new();
        for &(id, gallery) in galleries {
            let product = products.get(&id);
            if product.is_none() && !dry_run {
                continue;
            }
            let old = stored.remove(&id).unwrap_or_else(|| ImageList::empty(id));
            let new = merge(
                old,
                gallery,
                product,
                self.shop.settings().media.max_per_product,
            );
            let left_out = gallery.images.len().saturating_sub(new.urls.len());
            if left_out > 0 {
                skipped.push((id, left_out as u64));
            }
            lists.push(new);
        }
        self.shop.catalog().check_action_open().await?;
        let (enqueued, images) = self.shared.image_lists.store(lists, dry_run).await?;
        Ok(StatedImages {
            enqueued,
            skipped,
            images,
        })
    }
}

/// Returns the list that a product has after the import.
fn merge<'a>(
    mut list: ImageList,
    gallery: &'a Gallery,
    product: Option<&Product>,
    max_images: usize,
) -> NewList<'a> {
    let columns = gallery.columns;
    let variants = product.into_iter().flat_map(|product| &product.variants);
    let variants: HashMap<&str, Uuid> = variants
        .map(|variant| (variant.fields.sku.as_str(), variant.id))
        .collect();
    let unstated = unstated_variants(gallery, &variants);
    let old = std::mem::take(&mut list.listed);
    let mut entries = entries(gallery, &old, max_images);
    // A product without any image, as in a price list, states no gallery.
    let has_gallery = columns.has_gallery && !entries.is_empty();
    let is_complete = has_gallery && !columns.has_invalid;
    let is_known = entries.iter().all(|entry| entry.place.is_some());
    if !has_gallery || (is_known && !columns.has_order) {
        entries.sort_by_key(|entry| entry.place.unwrap_or(usize::MAX));
    }

    let mut kept = Vec::new();
    for (place, image) in old.iter().enumerate() {
        let variants = &image.variants & &unstated;
        let is_abandoned = !list.applied.downloaded.contains_key(&image.source)
            && product.is_some_and(|product| image.has_lost_its_variants(product));
        let is_needed = (!is_complete && !is_abandoned) || !variants.is_empty();
        if is_needed && entries.iter().all(|entry| entry.place != Some(place)) {
            let image = image.clone();
            kept.push((place, ListedImage { variants, ..image }));
        }
    }
    while entries.len() + kept.len() > max_images
        && let Some(last) = entries.iter().rposition(|entry| entry.place.is_none())
    {
        entries.remove(last);
    }

    let mut urls = HashMap::new();
    for entry in entries {
        let before = entry.place.map(|place| &old[place]);
        let mut image = entry.to_listed(&old);
        if let Some(before) = before {
            image.variants = &before.variants & &unstated;
            if !(columns.has_alt && has_gallery) {
                image.alt.clone_from(&before.alt);
            }
        }
        let skus = entry.link.skus.iter();
        let shown = skus.filter_map(|sku| variants.get(sku.as_str()));
        image.variants.extend(shown);
        list.listed.push(image);
        urls.insert(entry.source, entry.link.url.as_str());
    }
    for (place, image) in kept {
        list.listed.insert(place.min(list.listed.len()), image);
    }
    NewList {
        has_changed: list.listed != old,
        list,
        urls,
    }
}

/// Returns the variants that keep their images, because the file does not say which ones they have.
fn unstated_variants(gallery: &Gallery, variants: &HashMap<&str, Uuid>) -> BTreeSet<Uuid> {
    // A variant that seems to have no image may have the one with the invalid URL.
    let without_doubt = gallery
        .stated_skus
        .iter()
        .filter(|_| !gallery.columns.has_invalid);
    let linked = gallery.images.iter().flat_map(|link| &link.skus);
    let mut unstated = variants.clone();
    for sku in without_doubt.chain(linked) {
        unstated.remove(sku.as_str());
    }
    unstated.into_values().collect()
}

/// Returns the images of the file that can be downloaded, and finds them in the `old` list.
fn entries<'a>(gallery: &'a Gallery, old: &[ListedImage], max_images: usize) -> Vec<Entry<'a>> {
    let links = gallery.images.iter();
    let links = links.filter(|link| link.url.len() <= MAX_URL_BYTES);
    let links: Vec<_> = links.take(max_images).collect();
    let sources: Vec<_> = links.iter().map(|link| source_of(&link.url)).collect();
    let entries = links.into_iter().zip(&sources).map(|(link, source)| {
        let is_earlier_version = |listed: &ListedImage| {
            is_same_file(&listed.source, source) && !sources.contains(&listed.source)
        };
        let place = old.iter().position(|listed| listed.source == *source);
        Entry {
            link,
            source: source.clone(),
            place: place.or_else(|| old.iter().position(is_earlier_version)),
        }
    });
    entries.collect()
}

impl Entry<'_> {
    /// Returns the entry of the list without its variants, and with the history that it has in the
    /// `old` list.
    fn to_listed(&self, old: &[ListedImage]) -> ListedImage {
        let same = old.iter().find(|image| image.source == self.source);
        let is_related = |image: &&ListedImage| is_same_file(&image.source, &self.source);
        let related = same.or_else(|| old.iter().find(is_related));
        let alt = Some(self.link.alt.clone()).filter(|alt| !alt.is_empty());
        let patch = ImagePatch {
            alt: alt.clone(),
            position: None,
        };
        ListedImage {
            source: self.source.clone(),
            alt: alt.filter(|_| ImageEdit::new(patch).is_ok()),
            variants: BTreeSet::new(),
            job: same.and_then(|image| image.job),
            is_initial: related.map_or(old.is_empty(), |image| image.is_initial),
        }
    }
}
