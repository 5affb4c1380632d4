use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use stanchion_http_client::AddressPolicy;
use stanchion_kernel::settings::variables;
use stanchion_media::{Encoding, ImageLimits, Pipeline, Recipe};
use stanchion_shop::MediaSection;
use stanchion_store::objects::Inbox;

/// Settings of images.
#[derive(Clone, Debug)]
pub struct ImageSettings {
    /// Limits for uploads, and the sizes and qualities of renditions.
    pub pipeline: Pipeline,
    /// Encodings of renditions, in the order of rendering.
    pub encodings: Vec<Encoding>,
    /// Working directory for uploads and renditions.
    pub directory: PathBuf,
    /// Time limit for an upload.
    pub upload_timeout: Duration,
    /// Time limit for the process that renders an image in one encoding.
    pub render_timeout: Duration,
    /// Memory for the concurrent renderings of this process. An image that needs more is rendered
    /// alone.
    pub memory_bytes: u64,
    /// Whether an upload is decoded before it is accepted. The binary must then call
    /// [`sandbox::run`](super::sandbox::run), also without a worker.
    pub decode_uploads: bool,
    /// Largest number of images of a product.
    pub max_per_product: usize,
    /// Time between the last use of a stored file and its deletion.
    pub grace: Duration,
    /// Whether unused files are deleted.
    pub collect: bool,
    /// Files for `image.import`.
    pub inbox: Option<Inbox>,
    /// Addresses from which images are downloaded.
    pub addresses: AddressPolicy,
    /// Largest number of concurrent downloads from all hosts, for the jobs of this process and for
    /// its requests each.
    pub download_slots: usize,
}

impl ImageSettings {
    /// Checks `[media]` and opens its inbox. `memory_bytes` is the memory of a worker.
    ///
    /// # Errors
    /// If a value or the inbox is invalid.
    pub fn new(section: &MediaSection, memory_bytes: u64) -> anyhow::Result<Self> {
        let limits = ImageLimits {
            bytes: section.max_bytes,
            pixels: section.max_pixels,
            ..ImageLimits::default()
        };
        let recipe = Recipe {
            widths: section.widths.clone(),
            jpeg_quality: section.jpeg_quality,
            webp_quality: section.webp_quality,
            ..Recipe::default()
        };
        recipe.check().context("`[media]` is invalid")?;
        let encodings = Encoding::ALL.into_iter();
        let encodings = encodings.filter(|encoding| section.webp || *encoding == Encoding::Jpeg);
        let inbox = section
            .inbox
            .as_ref()
            .map(|url| Inbox::open(url.reveal(), &variables()));
        Ok(Self {
            pipeline: Pipeline { limits, recipe },
            encodings: encodings.collect(),
            directory: section.directory(),
            upload_timeout: Duration::from_millis(section.upload_timeout_ms),
            render_timeout: Duration::from_millis(section.render_timeout_ms),
            memory_bytes,
            decode_uploads: section.decode_uploads,
            max_per_product: section.max_per_product,
            grace: Duration::from_secs(section.collect_grace_seconds),
            collect: section.collect,
            inbox: inbox.transpose().context("cannot open `media.inbox`")?,
            addresses: AddressPolicy::new(&section.allowed_networks, "media.allowed_networks"),
            download_slots: 32,
        })
    }
}
