use std::path::Path;
use std::time::Duration;

use futures_util::TryStreamExt as _;
use metrics::{counter, histogram};
use serde::{Deserialize, Serialize};
use stanchion_catalog::{CatalogError, ImageState, Rendition};
use stanchion_jobs::{
    Context, Failure, Handlers, InputHash, Invalid, Job, JobId, Jobs, JobsError, NewJob, Policy,
    Priority, Traceparent, Weight,
};
use stanchion_jobs_api::image_import::{ImportImage, RENDER_WEIGHT};
use stanchion_kernel::Uuid;
use stanchion_media::{ContentHash, Encoding, Key, Pipeline, RenderTask};
use stanchion_store::objects::{ObjectKey, Objects, ObjectsError, Wanted};
use tokio::io::AsyncWriteExt as _;
use tracing::Instrument as _;

use super::leftovers::RENDER_PREFIX;
use super::sandbox::{self, RenderedFile};
use super::{DownloadImage, Images, check, object_key, outage};

/// Queue for the jobs of images.
pub const QUEUE: &str = "renditions";
/// Time limit for reading the original and storing the renditions.
pub(super) const TRANSFER_TIMEOUT: Duration = Duration::from_secs(90);
/// Priority of all encodings after the first one.
const LOW_PRIORITY: u8 = 7;

/// Job that renders an image in one encoding.
#[derive(Clone, Copy, Debug)]
pub struct RenderImage;

/// Arguments of [`RenderImage`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RenderArgs {
    /// Id of the image.
    pub image: Uuid,
    /// Original, encoding and sizes.
    pub task: RenderTask,
}

/// The job names an original that does not belong to its image.
#[derive(Debug, thiserror::Error)]
#[error("the original belongs to another image")]
struct ForeignOriginal;

impl Job for RenderImage {
    const KIND: &'static str = "image.render";
    type Args = RenderArgs;

    fn queue() -> &'static str {
        QUEUE
    }

    fn policy() -> Policy {
        Policy {
            max_attempts: 5,
            ..Policy::default()
        }
    }

    fn weight() -> Weight {
        RENDER_WEIGHT
    }

    fn input(args: &RenderArgs) -> Option<InputHash> {
        Some(InputHash(*args.task.original.as_bytes()))
    }
}

/// Creates the job for one encoding, whose process may take `render_timeout`.
pub(super) fn render_job(
    jobs: &Jobs,
    image: Uuid,
    task: RenderTask,
    render_timeout: Duration,
) -> Result<NewJob, Invalid> {
    let mut job = jobs.job::<RenderImage>(&RenderArgs { image, task })?;
    job.policy.timeout = render_timeout + TRANSFER_TIMEOUT;
    Ok(job)
}

impl Images {
    /// Adds the handlers of all kinds in [`job_kinds`](super::job_kinds) to the handlers of a
    /// worker.
    pub fn handlers(&self, handlers: Handlers) -> Result<Handlers, Invalid> {
        let images = self.clone();
        let handlers = handlers.with::<ImportImage>(move |args, context: Context| {
            let images = images.clone();
            async move { images.import(args, &context).await.map_err(outage::detect) }
        })?;
        let images = self.clone();
        let handlers = handlers.with::<DownloadImage>(move |args, context: Context| {
            let images = images.clone();
            async move {
                images
                    .download_listed(args, &context)
                    .await
                    .map_err(outage::detect)
            }
        })?;
        let images = self.clone();
        handlers.with::<RenderImage>(move |args: RenderArgs, context: Context| {
            let images = images.clone();
            async move {
                images
                    .measured(args.task.encoding, images.render(args, &context))
                    .await
                    .map_err(outage::detect)
            }
        })
    }

    /// Records the outcome and the duration of a rendering.
    pub(super) async fn measured<T>(
        &self,
        encoding: Encoding,
        render: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let encoding = encoding.extension();
        let clock = self.store.clock();
        let started = clock.monotonic();
        let rendered = render.await;
        let seconds = clock.monotonic().saturating_sub(started);
        let outcome = if rendered.is_ok() {
            "rendered"
        } else {
            "failed"
        };
        counter!("stanchion_images_renders_total", "encoding" => encoding, "outcome" => outcome)
            .increment(1);
        histogram!("stanchion_images_render_seconds", "encoding" => encoding).record(seconds);
        rendered
    }

    /// The job for the first encoding. It has the id of the image.
    pub(super) fn first_job(
        &self,
        image: Uuid,
        original: ContentHash,
        trace: Option<Traceparent>,
    ) -> Result<NewJob, JobsError> {
        let first = self.settings.encodings.first().copied();
        let job = self.job(image, original, first.unwrap_or(Encoding::Jpeg), trace)?;
        Ok(NewJob {
            id: JobId(image),
            ..job
        })
    }

    fn job(
        &self,
        image: Uuid,
        original: ContentHash,
        encoding: Encoding,
        trace: Option<Traceparent>,
    ) -> Result<NewJob, Invalid> {
        let recipe = self.settings.pipeline.recipe.clone();
        let task = RenderTask {
            original,
            encoding,
            recipe,
        };
        let mut job = render_job(&self.jobs, image, task, self.settings.render_timeout)?;
        job.traceparent = trace;
        Ok(job)
    }

    async fn render(&self, args: RenderArgs, context: &Context) -> Result<(), Failure> {
        let RenderArgs { image, task } = args;
        if !self.is_current(image, task.original).await? {
            return Ok(());
        }
        // Not the job's recipe, with which a client that can enqueue jobs could publish renditions
        // of any size.
        let pipeline = self.pipeline_for(image, task.encoding).await?;
        let task = RenderTask {
            recipe: pipeline.recipe.clone(),
            ..task
        };
        let directory = tempfile::Builder::new()
            .prefix(RENDER_PREFIX)
            .tempdir_in(&self.settings.directory)?;
        let fetch = self.fetch(task.original, directory.path());
        fetch.instrument(tracing::info_span!("fetch")).await?;
        let render = async {
            // The process reports the errors of the probe.
            let probed = check::probe(&pipeline, directory.path()).await;
            let needed = probed.map_or(0, |probed| probed.memory_bytes);
            let _reserved = self.renderings.reserve("", needed).await;
            sandbox::render(&self.settings, &task, directory.path()).await
        };
        let rendered = tokio::select! {
            rendered = render.instrument(tracing::info_span!("render")) => rendered?,
            // The process is killed when its future is dropped.
            () = context.cancelled() => return Err(Failure::Cancelled),
        };
        let with_key = |file: RenderedFile| {
            let key = object_key(file.key())?;
            Ok((file, key))
        };
        let files: Result<Vec<_>, Failure> = rendered.into_iter().map(with_key).collect();
        let files = files?;
        if !self.add_references(image, &files, context).await? {
            return Ok(());
        }
        let put = async {
            for (file, key) in &files {
                self.objects.put(key, file.bytes.clone()).await?;
            }
            Ok::<(), ObjectsError>(())
        };
        put.instrument(tracing::info_span!("put")).await?;
        self.publish(image, files, &task, context).await
    }

    /// Returns our settings for an encoding. A later one gets the widths of the JPEG renditions,
    /// whose worker may have had other settings. A browser that chooses WebP would otherwise miss
    /// some sizes.
    async fn pipeline_for(&self, image: Uuid, encoding: Encoding) -> Result<Pipeline, Failure> {
        let mut pipeline = self.settings.pipeline.clone();
        if encoding == Encoding::Jpeg {
            return Ok(pipeline);
        }
        let product = self.catalog.product_of_image(image).await?;
        let widths: Vec<u32> = product
            .iter()
            .flat_map(|product| &product.images)
            .filter(|stored| stored.id == image)
            .flat_map(|stored| &stored.renditions)
            .filter(|rendition| rendition.format == format_name(Encoding::Jpeg))
            .filter_map(|rendition| rendition.width.try_into().ok())
            .collect();
        if !widths.is_empty() {
            pipeline.recipe.widths = widths;
        }
        Ok(pipeline)
    }

    /// Returns whether the image still exists.
    ///
    /// Fails if the image has another original, which must never be published under it.
    async fn is_current(&self, image: Uuid, original: ContentHash) -> Result<bool, Failure> {
        let barrier = self.store.barrier();
        let mut tx = self.store.begin().await?;
        let original = object_key(Key::Original(original))?;
        let is_referenced = Objects::refers(&mut tx, image, &original).await?;
        tx.rollback().await?;
        if is_referenced {
            return Ok(true);
        }
        let product = self.catalog.product_of_image(image).await?;
        barrier.check_refusal()?;
        match product {
            Some(_) => Err(Failure::permanent(ForeignOriginal)),
            None => Ok(false),
        }
    }

    /// Copies the original from the object store to the file `original` in `directory`.
    async fn fetch(&self, original: ContentHash, directory: &Path) -> Result<(), Failure> {
        let key = object_key(Key::Original(original))?;
        let mut found = match self.objects.get_checked(&key, Wanted::All).await {
            Ok(found) => found,
            Err(error @ ObjectsError::NotFound) => return Err(Failure::permanent(error)),
            Err(error) => return Err(error.into()),
        };
        let mut file = tokio::fs::File::create(directory.join(sandbox::ORIGINAL)).await?;
        while let Some(chunk) = found.stream.try_next().await? {
            file.write_all(&chunk).await?;
        }
        file.flush().await?;
        Ok(())
    }

    /// Adds references to the renditions before they are stored, so that they are not collected.
    ///
    /// Returns `false` and completes the job if the image was deleted.
    async fn add_references(
        &self,
        image: Uuid,
        files: &[(RenderedFile, ObjectKey)],
        context: &Context,
    ) -> Result<bool, Failure> {
        let mut tx = self.store.begin().await?;
        context.hold(&mut tx).await?;
        let exists = match self.catalog.lock_images_with(&mut tx, image).await {
            Ok(_) => true,
            Err(CatalogError::NotFound) => false,
            Err(error) => return Err(error.into()),
        };
        if exists {
            let keys: Vec<ObjectKey> = files.iter().map(|(_, key)| key.clone()).collect();
            Objects::hold(&mut tx, image, &keys).await?;
        } else {
            context.complete(&mut tx).await?;
        }
        tx.commit().await?;
        Ok(exists)
    }

    /// Adds the renditions to the image, completes the job and enqueues the next encoding, in one
    /// transaction.
    async fn publish(
        &self,
        image: Uuid,
        files: Vec<(RenderedFile, ObjectKey)>,
        task: &RenderTask,
        context: &Context,
    ) -> Result<(), Failure> {
        let mut tx = self.store.begin().await?;
        context.complete(&mut tx).await?;
        match self.catalog.lock_images_with(&mut tx, image).await {
            Ok(mut locked) => {
                let current = locked.get_mut(image)?;
                current.state = ImageState::Ready;
                merge(&mut current.renditions, &files, task.encoding);
                self.catalog.save_images(&mut tx, locked).await?;
                let next = self.next_job(image, task, context)?;
                let next = next.into_iter().collect();
                self.jobs.enqueue_all(Some(&mut tx), next).await?;
            }
            Err(CatalogError::NotFound) => {}
            Err(error) => return Err(error.into()),
        }
        tx.commit().await?;
        Ok(())
    }

    /// The job for the next encoding, in the same trace and with a lower priority.
    fn next_job(
        &self,
        image: Uuid,
        task: &RenderTask,
        context: &Context,
    ) -> Result<Option<NewJob>, Failure> {
        let mut encodings = self.settings.encodings.iter();
        encodings.find(|encoding| **encoding == task.encoding);
        let Some(next) = encodings.next() else {
            return Ok(None);
        };
        let trace = context.traceparent().cloned();
        let mut job = self.job(image, task.original, *next, trace)?;
        job.priority = Priority::new(LOW_PRIORITY)?;
        Ok(Some(job))
    }
}

/// Replaces the renditions of one encoding. The result has JPEG before WebP, and wide renditions
/// before narrow ones.
fn merge(renditions: &mut Vec<Rendition>, files: &[(RenderedFile, ObjectKey)], encoding: Encoding) {
    renditions.retain(|rendition| rendition.format != format_name(encoding));
    renditions.extend(
        files
            .iter()
            .map(|(file, key)| published(file.rendition, file.bytes.len() as u64, key)),
    );
    renditions.sort_by(|a, b| (&a.format, b.width).cmp(&(&b.format, a.width)));
}

/// Describes a stored rendition for clients.
pub(super) fn published(
    rendition: stanchion_media::Rendition,
    bytes: u64,
    key: &ObjectKey,
) -> Rendition {
    Rendition {
        width: rendition.width.into(),
        height: rendition.height.into(),
        format: format_name(rendition.encoding).to_owned(),
        bytes: i64::try_from(bytes).unwrap_or(i64::MAX),
        url: format!("/media/{key}"),
    }
}

fn format_name(encoding: Encoding) -> &'static str {
    match encoding {
        Encoding::Jpeg => "jpeg",
        Encoding::Webp => "webp",
    }
}
