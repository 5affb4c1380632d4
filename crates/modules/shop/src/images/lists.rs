//! The image URLs that an import states for its products, and the job `image.download`, which applies them.
//!
//! A job reads the present list under the lock of its product, so jobs of older imports can run in any order. Only imports write
//! the list, and only jobs write what was downloaded for it, so neither can undo a concurrent change of the other.

mod outdated;
mod tally;

use std::collections::{BTreeMap, HashMap};

use serde::{Deserialize, Serialize};
use stanchion_catalog::{
    CatalogError, Image, ImageEdit, ImageList, ImagePatch, ImportedImages, ListedImage, Product,
};
use stanchion_jobs::{Failure, Job, JobsError, MAX_BULK, NewJob, Policy, Weight};
use stanchion_kernel::Uuid;
use stanchion_store::Tx;
use stanchion_store::objects::Objects;

use self::outdated::{Disposition, Outdated, outdated};
pub(crate) use self::outdated::{is_same_file, source_of};
use self::tally::Tally;
use super::import::failure;
use super::shared::Shared;
use super::{IMPORT_QUEUE, Images, ImportImage};
use crate::{Products, ShopError};

/// With these bounds the arguments of a job have less than 64 KiB, even if each byte of the URL is escaped.
const MAX_URL_BYTES: usize = 4_000;
const PRODUCTS_PER_JOB: usize = 1_000;

/// The images that a file lists for a product.
#[derive(Clone, Debug)]
pub struct ProductImages {
    /// SKU of the product.
    pub sku: String,
    /// Its images in the order of the gallery. An empty list removes those of earlier imports.
    pub images: Vec<ImageUrl>,
}

/// An image in a file.
#[derive(Clone, Debug)]
pub struct ImageUrl {
    /// Address of the original.
    pub url: String,
    /// Alternative text. An invalid one is dropped.
    pub alt: Option<String>,
}

/// Result of [`Products::state_images`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StatedImages {
    /// Number of new jobs: one for each URL of the products whose list has changed.
    pub enqueued: u64,
    /// Number of images that are left out, because they exceed `media.max_per_product` or their URL is too long.
    pub skipped: u64,
    /// States of the other images, before any of the new jobs has run.
    pub images: ImportedImages,
}

impl Products {
    /// Stores the image lists of about 1,000 products, and enqueues the jobs that apply those that have changed, in one transaction.
    /// Failed downloads of the other lists are tried again.
    ///
    /// Call it after the products are committed, also for unchanged ones, so that a second import repairs a crash in between. No SKU
    /// may occur twice, and an unknown one is ignored. A `dry_run` writes nothing, and counts an unknown SKU as a new product.
    pub async fn state_images(
        &self,
        products: &[ProductImages],
        dry_run: bool,
    ) -> Result<StatedImages, ShopError> {
        let catalog = self.catalog();
        let jobs = self.jobs();
        let skus: Vec<&str> = products
            .iter()
            .map(|product| product.sku.as_str())
            .collect();
        let lists = catalog.image_lists(None, &skus).await?.into_iter();
        let mut lists: HashMap<_, _> = lists.map(|list| (list.sku.clone(), list)).collect();
        let mut changed = Vec::new();
        let mut urls_of_changed = Vec::new();
        let mut stated = StatedImages::default();
        let mut tally = Tally::default();
        for product in products {
            let old = lists.remove(&product.sku);
            let Some(mut list) = old.or_else(|| dry_run.then(ImageList::default)) else {
                continue;
            };
            let mut urls = Vec::new();
            let mut listed = Vec::new();
            for image in &product.images {
                if image.url.len() > MAX_URL_BYTES || urls.len() == self.max_images() {
                    stated.skipped += 1;
                } else if !urls.contains(&image.url.as_str()) {
                    urls.push(image.url.as_str());
                    listed.push(entry(image, &list.listed));
                }
            }
            let has_changed = listed != list.listed;
            list.listed = listed;
            if tally.add(jobs, &list, has_changed).await? {
                changed.push(list);
                urls_of_changed.push(urls);
            }
        }
        let new = self.assign_jobs(&mut changed, &urls_of_changed)?;
        stated.enqueued = new.len() as u64;
        stated.images = tally.counts();
        if dry_run {
            return Ok(stated);
        }
        if !changed.is_empty() {
            let mut tx = self.host().store.begin().await?;
            catalog.put_image_lists(&mut tx, &changed).await?;
            for new in new.chunks(MAX_BULK) {
                jobs.enqueue_all(Some(&mut tx), new.to_vec()).await?;
            }
            tx.commit().await?;
        }
        // New jobs would leave another dead letter for each broken URL in each import.
        let dead: Vec<_> = tally.dead.into_iter().collect();
        jobs.requeue(&dead, None).await?;
        Ok(stated)
    }

    /// Creates a job for each URL, and records it in the entries. `urls` has the URLs of each list, in the same order.
    fn assign_jobs(
        &self,
        lists: &mut [ImageList],
        urls: &[Vec<&str>],
    ) -> Result<Vec<NewJob>, JobsError> {
        let mut by_url: BTreeMap<Option<&str>, Vec<(usize, usize)>> = BTreeMap::new();
        for (list, urls) in urls.iter().enumerate() {
            // An empty list needs a job without a URL.
            for entry in 0..urls.len().max(1) {
                let url = urls.get(entry).copied();
                by_url.entry(url).or_default().push((list, entry));
            }
        }
        let mut jobs = Vec::new();
        for (url, entries) in by_url {
            for entries in entries.chunks(PRODUCTS_PER_JOB) {
                let args = DownloadArgs {
                    url: url.map(str::to_owned),
                    products: entries.iter().map(|entry| lists[entry.0].product).collect(),
                };
                let job = self.jobs().job::<DownloadImage>(&args)?;
                for &(list, entry) in entries {
                    if let Some(listed) = lists[list].listed.get_mut(entry) {
                        listed.job = Some(job.id.0);
                    }
                }
                jobs.push(job);
            }
        }
        Ok(jobs)
    }
}

/// Returns the entry for an image of a file, with the history that it has in the `old` list.
fn entry(ImageUrl { url, alt }: &ImageUrl, old: &[ListedImage]) -> ListedImage {
    let source = source_of(url);
    let same = old.iter().find(|image| image.source == source);
    let related = same.or_else(|| {
        old.iter()
            .find(|image| is_same_file(&image.source, &source))
    });
    ListedImage {
        alt: alt.clone().filter(|alt| edit(Some(alt), 0).is_ok()),
        job: same.and_then(|image| image.job),
        is_initial: related.map_or(old.is_empty(), |image| image.is_initial),
        source,
    }
}

/// Job that brings products in line with their lists, and downloads one image for those that lack it.
pub(super) struct DownloadImage;

#[derive(Serialize, Deserialize)]
pub(super) struct DownloadArgs {
    url: Option<String>,
    products: Vec<Uuid>,
}

impl Job for DownloadImage {
    const KIND: &'static str = "image.download";
    type Args = DownloadArgs;

    fn queue() -> &'static str {
        IMPORT_QUEUE
    }

    /// Retries for about an hour.
    fn policy() -> Policy {
        Policy {
            max_attempts: 18,
            ..ImportImage::policy()
        }
    }

    fn weight() -> Weight {
        ImportImage::weight()
    }
}

impl Images {
    pub(super) async fn download_listed(&self, args: DownloadArgs) -> Result<(), Failure> {
        let url = args.url.unwrap_or_default();
        let (_guard, mut shared) = self.known(&url).await?;
        // Neither a failed download nor a product without room keeps the other products from their lists.
        let source = source_of(&url);
        let mut result = Ok(());
        for product in args.products {
            let mut applied = self.apply_list(product, &source, shared.as_ref()).await;
            if matches!((&applied, &shared, &result), (Ok(true), None, Ok(()))) {
                let stored = self.store_url(product, &url).await;
                result = stored.map(|image| shared = Some(image));
                applied = self.apply_list(product, &source, shared.as_ref()).await;
            }
            match applied {
                Err(full @ ShopError::TooManyImages { .. }) => result = Err(failure(full)),
                applied => _ = applied?,
            }
        }
        result
    }

    /// Brings a product in line with its list, as far as the images are downloaded. Returns whether it lacked the image from `source`,
    /// and adds `shared` in that case.
    async fn apply_list(
        &self,
        product: Uuid,
        source: &str,
        shared: Option<&Shared>,
    ) -> Result<bool, ShopError> {
        self.products.check_writable()?;
        let catalog = &self.catalog;
        let mut tx = self.store.begin().await?;
        let mut current = match catalog.lock_product(&mut tx, product).await {
            Err(CatalogError::NotFound) => return Ok(false),
            locked => locked?,
        };
        let lists = catalog.image_lists(Some(&mut tx), &[&current.sku]).await;
        let mut list = lists?.pop().unwrap_or_default();
        let before = list.downloaded.clone();
        let is_listed = list.listed.iter().any(|listed| listed.source == source);
        let is_lacking = is_listed && !before.contains_key(source);
        let mut added = None;
        if let Some(shared) = shared.filter(|_| is_lacking) {
            // A product that has these bytes already keeps its image, whatever its URL was.
            let image = self.add_shared(&mut tx, product, shared, true).await?;
            list.downloaded.insert(source.to_owned(), image);
            added = (!list.images.contains_key(&image)).then_some(source);
            list.images.entry(image).or_insert(true);
        }
        for image in self.drop_outdated(&mut list, added)? {
            current = catalog.remove_image(Some(&mut tx), image).await?;
            Objects::release(&mut tx, image).await?;
        }
        if list.downloaded != before {
            catalog.put_downloaded(&mut tx, &list).await?;
        }
        self.arrange(&mut tx, &list, current).await?;
        tx.commit().await?;
        Ok(is_lacking)
    }

    /// Takes the images that can be removed now out of `list`, and returns them. `added` is the source of an image that needs room.
    fn drop_outdated(
        &self,
        list: &mut ImageList,
        added: Option<&str>,
    ) -> Result<Vec<Uuid>, ShopError> {
        let (mut removed, mut kept): (Vec<_>, Vec<_>) = outdated(list)
            .into_iter()
            .partition(|outdated| outdated.fate == Disposition::Remove);
        let max = self.settings.max_per_product;
        if let Some(source) = added.filter(|_| removed.is_empty() && list.images.len() > max) {
            // A full gallery exchanges one image for another, or it could never be replaced.
            let fits = |outdated: &Outdated| {
                outdated.fate == Disposition::AwaitsAny || is_same_file(&outdated.source, source)
            };
            let exchanged = kept.iter().position(fits);
            removed.push(kept.remove(exchanged.ok_or(ShopError::TooManyImages { max })?));
        }
        // A listed source stays without its image, so that an image that a client has deleted does not return.
        list.downloaded.retain(|source, image| {
            list.listed.iter().any(|listed| listed.source == *source)
                || kept.iter().any(|outdated| outdated.image == *image)
        });
        Ok(removed.into_iter().map(|outdated| outdated.image).collect())
    }

    /// Gives the images that lists have added their positions and alternative texts. The first of several entries of an image counts.
    async fn arrange(
        &self,
        tx: &mut Tx,
        list: &ImageList,
        mut current: Product,
    ) -> Result<(), CatalogError> {
        let mut open = list.images.clone();
        for (listed, position) in list.listed.iter().zip(0..) {
            let is_right = |image: &&Image| image.position == position && image.alt == listed.alt;
            let right = current.images.iter().find(is_right).map(|image| image.id);
            if let Some(&image) = list.downloaded.get(&listed.source)
                && open.remove(&image) == Some(true)
                && right != Some(image)
            {
                let edit = edit(listed.alt.as_ref(), position)?;
                current = self.catalog.edit_image(Some(tx), image, edit).await?;
            }
        }
        Ok(())
    }
}

fn edit(alt: Option<&String>, position: i64) -> Result<ImageEdit, CatalogError> {
    let alt = alt.cloned();
    let position = Some(position);
    ImageEdit::new(ImagePatch { alt, position })
}
