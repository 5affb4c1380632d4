//! The image URLs that an import states for its products, and the job `image.download`, which
//! applies them.
//!
//! A job reads the current list under the lock of its product, so jobs of older imports can run in
//! any order. Only imports write the list, and only jobs write what was applied of it, so neither
//! can undo a concurrent change of the other.

mod outdated;

use std::collections::{BTreeSet, HashMap};

use serde::{Deserialize, Serialize};
use stanchion_catalog::{
    CatalogError, ImageEdit, ImageList, ImagePatch, ImportedImages, LockedImages,
};
use stanchion_jobs::{
    Context, Failure, Job, JobId, Jobs, JobsError, MAX_BULK, NewJob, Policy, State, Weight,
};
use stanchion_jobs_api::image_import::{IMPORT_QUEUE, ImportImage};
use stanchion_kernel::Uuid;
use stanchion_shop::{Shop, ShopError};

use self::outdated::{Disposition, Outdated, outdated};
pub use self::outdated::{is_same_file, source_of};
use super::Images;
use super::import::failure;
use super::rendered::Rendered;

/// The list of a product after an import.
pub struct NewList<'a> {
    /// The entries.
    pub list: ImageList,
    /// URL of each source that is in the file. The other entries were kept from earlier files.
    pub urls: HashMap<String, &'a str>,
    /// Whether it differs from the stored list.
    pub has_changed: bool,
}

/// What an import finds out about a list.
#[derive(Default)]
struct Progress {
    counts: ImportedImages,
    /// Jobs that have failed and can be requeued.
    dead: Vec<JobId>,
    /// Whether a job that is still needed was cancelled, was deleted, or has left out its image.
    has_lost_job: bool,
}

/// Hands the image URLs of an import to the workers. Unlike [`Images`], it needs no object store.
#[derive(Debug)]
pub struct ImageLists {
    shop: Shop,
    jobs: Jobs,
}

impl ImageLists {
    /// Opens the job queue in the shop's database.
    pub fn new(shop: &Shop) -> Self {
        let host = shop.host();
        Self {
            shop: shop.clone(),
            jobs: Jobs::new(stanchion_jobs::open(&host.store), host.ids.clone()),
        }
    }

    /// Stores the lists that need new jobs together with these, and retries the failed downloads of
    /// the others. Returns the number of new jobs, and the states of the images before they run.
    pub async fn store(
        &self,
        lists: Vec<NewList<'_>>,
        dry_run: bool,
    ) -> Result<(u64, ImportedImages), ShopError> {
        let mut counts = ImportedImages::default();
        let mut changed = Vec::new();
        let mut new_jobs = Vec::new();
        let mut dead = Vec::new();
        for mut new in lists {
            let progress = self.progress(&new).await?;
            counts += progress.counts;
            if new.has_changed || progress.has_lost_job {
                new_jobs.extend(self.assign_jobs(&mut new)?);
                changed.push(new.list);
            } else {
                // New jobs would leave another dead letter for each broken URL in each import.
                dead.extend(progress.dead);
            }
        }
        if !dry_run {
            if !changed.is_empty() {
                let mut tx = self.shop.begin_bulk().await?;
                self.shop
                    .catalog()
                    .put_image_lists(&mut tx, &changed)
                    .await?;
                for jobs in new_jobs.chunks(MAX_BULK) {
                    let jobs = jobs.to_vec();
                    self.jobs.enqueue_all(Some(&mut tx), jobs).await?;
                }
                tx.commit().await?;
            }
            self.jobs.requeue(&dead, None).await?;
        }
        Ok((new_jobs.len() as u64, counts))
    }

    /// Counts the images of a list, and checks the jobs that still have work to do.
    async fn progress(&self, new: &NewList<'_>) -> Result<Progress, ShopError> {
        let list = &new.list;
        let mut progress = Progress::default();
        let counts = &mut progress.counts;
        for old in outdated(list) {
            match old.fate {
                Disposition::Remove => counts.removed += 1,
                Disposition::AwaitsVersion | Disposition::AwaitsAny => counts.kept += 1,
            }
        }
        let has_removals = counts.removed > 0;
        for listed in &list.listed {
            let image = list.applied.downloaded.get(&listed.source);
            let mut has_failed = false;
            if let Some(id) = listed.job.filter(|_| image.is_none() || has_removals) {
                let job = self.jobs.job_store().job(JobId(id)).await?;
                let state = job.map(|job| job.state);
                // A completed job has added its image after the list was read.
                has_failed = matches!(state, None | Some(State::Cancelled | State::Dead));
                // Or it has left the image out, because its variants were missing at the time.
                let may_be_left_out = state == Some(State::Completed)
                    && image.is_none()
                    && !listed.variants.is_empty();
                if state == Some(State::Dead) {
                    progress.dead.push(JobId(id));
                } else if (has_failed || may_be_left_out) && new.urls.contains_key(&listed.source) {
                    progress.has_lost_job = true;
                }
            }
            match image {
                Some(image) if list.images.contains_key(image) => counts.present += 1,
                Some(_deleted_by_a_client) => counts.removed += 1,
                None if has_failed => counts.failed += 1,
                None => counts.waiting += 1,
            }
        }
        Ok(progress)
    }

    /// Creates a job for each URL, and records it in the list. A change without any URL needs one
    /// job too.
    fn assign_jobs(&self, new: &mut NewList<'_>) -> Result<Vec<NewJob>, JobsError> {
        let product = new.list.product;
        let job = |url: Option<&str>| {
            let url = url.map(str::to_owned);
            let args = DownloadArgs { product, url };
            self.jobs.job::<DownloadImage>(&args)
        };
        let mut jobs = Vec::new();
        for listed in &mut new.list.listed {
            if let Some(&url) = new.urls.get(&listed.source) {
                let job = job(Some(url))?;
                listed.job = Some(job.id.0);
                jobs.push(job);
            }
        }
        if jobs.is_empty() {
            jobs.push(job(None)?);
        }
        Ok(jobs)
    }
}

/// Job that brings a product in line with its list, and downloads one image if the product lacks
/// it.
pub(super) struct DownloadImage;

#[derive(Serialize, Deserialize)]
pub(super) struct DownloadArgs {
    product: Uuid,
    url: Option<String>,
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
    pub(super) async fn download_listed(
        &self,
        args: DownloadArgs,
        context: &Context,
    ) -> Result<(), Failure> {
        let product = args.product;
        let url = args.url.unwrap_or_default();
        let source = source_of(&url);
        let (slot, _lock) = self.take_turn(&url, context).await?;
        let known = self.find_rendered(&source).await?;
        // The list is applied before the download, so that a broken URL does not hold up its other
        // changes.
        let was_lacking = self.apply_list(product, &source, known.as_ref()).await;
        if was_lacking.map_err(failure)? && known.is_none() {
            let rendered = self.store_url(product, &url, slot, context).await?;
            let applied = self.apply_list(product, &source, Some(&rendered)).await;
            applied.map_err(failure)?;
        }
        Ok(())
    }

    /// Brings a product in line with its list, as far as the images are downloaded. Returns whether
    /// it lacked the image from `source`, and adds `rendered` in that case.
    async fn apply_list(
        &self,
        product: Uuid,
        source: &str,
        rendered: Option<&Rendered>,
    ) -> Result<bool, ShopError> {
        self.shop.check_writable()?;
        let mut tx = self.store.begin().await?;
        let mut locked = match self.catalog.lock_images(&mut tx, product).await {
            Err(CatalogError::NotFound) => return Ok(false),
            locked => locked?,
        };
        let mut lists = self.catalog.image_lists(Some(&mut tx), &[product]).await?;
        let Some(mut list) = lists.pop() else {
            return Ok(false);
        };
        let before = list.applied.clone();
        list.listed.retain(|listed| {
            before.downloaded.contains_key(&listed.source)
                || !listed.has_lost_its_variants(locked.product())
        });
        let is_listed = list.listed.iter().any(|listed| listed.source == source);
        let is_lacking = is_listed && !before.downloaded.contains_key(source);
        let mut added = None;
        if let Some(rendered) = rendered.filter(|_| is_lacking) {
            // A product that has these bytes already keeps its image, whatever its URL was.
            let image = self
                .add_rendered(&mut tx, &mut locked, rendered, true)
                .await?;
            list.applied.downloaded.insert(source.to_owned(), image);
            added = (!list.images.contains_key(&image)).then_some(source);
            list.images.entry(image).or_insert(true);
        }
        for image in self.drop_outdated(&mut list, added)? {
            locked.remove(image);
        }
        arrange(&list, &mut locked)?;
        link(&mut list, &mut locked);
        if list.applied != before {
            self.catalog.put_applied(&mut tx, &list).await?;
        }
        self.commit(tx, locked).await?;
        Ok(is_lacking)
    }

    /// Takes the images that can be removed now out of `list`, and returns them. `added` is the
    /// source of an image that needs room.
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
        // A listed source stays without its image, so that an image that a client has deleted does
        // not return.
        list.applied.downloaded.retain(|source, image| {
            list.listed.iter().any(|listed| listed.source == *source)
                || kept.iter().any(|outdated| outdated.image == *image)
        });
        Ok(removed.into_iter().map(|outdated| outdated.image).collect())
    }
}

/// Gives the images that lists have added their positions and alternative texts. The first of
/// several entries of an image counts.
fn arrange(list: &ImageList, locked: &mut LockedImages) -> Result<(), CatalogError> {
    let mut open = list.images.clone();
    for (listed, position) in list.listed.iter().zip(0..) {
        if let Some(&image) = list.applied.downloaded.get(&listed.source)
            && open.remove(&image) == Some(true)
        {
            let patch = ImagePatch {
                alt: listed.alt.clone(),
                position: Some(position),
            };
            locked.edit(image, &ImageEdit::new(patch)?)?;
        }
    }
    Ok(())
}

/// Links the downloaded images to their variants. Only the difference to the links of earlier jobs
/// is applied, so that the changes of clients stay.
fn link(list: &mut ImageList, locked: &mut LockedImages) {
    let mut links = BTreeSet::new();
    let mut waiting: BTreeSet<Uuid> = BTreeSet::new();
    let mut unlisted: BTreeSet<Uuid> = list.applied.downloaded.values().copied().collect();
    for listed in &list.listed {
        match list.applied.downloaded.get(&listed.source) {
            Some(&image) => {
                unlisted.remove(&image);
                links.extend(listed.variants.iter().map(|&variant| (variant, image)));
            }
            None => waiting.extend(&listed.variants),
        }
    }
    // A variant keeps its old image until the new one is ready. An image that awaits its removal
    // keeps its links too, because the photo of a disabled variant would become public without
    // them.
    let before = &list.applied.links;
    let is_kept = |link: &(Uuid, Uuid)| waiting.contains(&link.0) || unlisted.contains(&link.1);
    links.extend(before.iter().copied().filter(is_kept));
    for &(variant, image) in before.difference(&links) {
        locked.unlink(variant, image);
    }
    for &(variant, image) in links.difference(before) {
        locked.link(variant, image);
    }
    list.applied.links = links;
}
