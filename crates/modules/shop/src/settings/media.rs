use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use ipnet::IpNet;
use stanchion_kernel::section;
use stanchion_kernel::settings::{ServerUrl, variables};
use stanchion_media::{ImageLimits, Recipe};
use stanchion_store::Store;
use stanchion_store::objects::Objects;

section! {
    /// `[media]`: images.
    [media] MediaSection {
        /// Location of the images: a directory, an S3 bucket or an Azure container. Cloud
        /// credentials come from the usual environment variables, `AWS_…` or `AZURE_…`.
        store: ServerUrl = ServerUrl::new("file:stanchion-data/media"), Url(&["file:", "s3://", "az://"]);
        /// Public base URL of the server, or of a CDN in front of it, for example
        /// `https://cdn.example.com`. It makes the URLs of all renditions absolute, so that they
        /// work on other origins. If unset, they begin with `/media/`.
        public_url: Option<ServerUrl> = None, Url(&["https://", "http://"]);
        /// Directory, bucket or container from which `image.import` reads. Its files are never
        /// changed. Servers and workers need it.
        inbox: Option<ServerUrl> = None, Url(&["file:", "s3://", "az://"]);
        /// Private networks from which images may be downloaded by URL, for example `10.1.2.0/24`.
        /// Public addresses are always allowed.
        allowed_networks: Vec<IpNet> = Vec::new(), Networks;
        /// Timeout for a request to `store`, including its retries. It covers the start of a read,
        /// or a write of up to 5 MiB.
        store_timeout_ms: u64 = 10_000, Integer(10..=3_600_000);
        /// Directory for temporary files of uploads and renditions; defaults to the system's
        /// temporary directory.
        directory: Option<PathBuf> = None, Path;
        /// Maximum size of an original; larger ones get 413.
        max_bytes: u64 = ImageLimits::default().bytes, Integer(1_000..=1_000_000_000);
        /// Maximum number of pixels of an original; larger ones get 422. So does a smaller one that
        /// needs more than 1.3 GB to render.
        max_pixels: u64 = ImageLimits::default().pixels, Integer(1..=220_000_000);
        /// Maximum number of images per product, including those of its variants; adding another
        /// returns 409.
        max_per_product: usize = 250, Integer(1..=1_000);
        /// Timeout for an upload. The response is 408 if the server spent most of that time waiting
        /// for the client, and 503 otherwise. A download by URL gets half of this time.
        upload_timeout_ms: u64 = 60_000, Integer(100..=3_600_000);
        /// Whether a server decodes an upload before it accepts it. With `false`, some damaged
        /// images are accepted and fail later.
        decode_uploads: bool = true, Boolean;
        /// Timeout for the process that renders an image. It limits the CPU time too.
        render_timeout_ms: u64 = 30_000, Integer(100..=3_600_000);
        /// The widths of new images' renditions in pixels, 1 to 8 of them. A rendition is never
        /// wider than its original.
        widths: Vec<u32> = Recipe::default().widths, Integers(16..=4_096);
        /// Whether renditions are created as WebP in addition to JPEG.
        webp: bool = true, Boolean;
        /// Quality of JPEG renditions.
        jpeg_quality: u8 = Recipe::default().jpeg_quality, Integer(1..=100);
        /// Quality of WebP renditions.
        webp_quality: u8 = Recipe::default().webp_quality, Integer(1..=100);
        /// Whether unused objects are deleted. Set it to `false` on a disk snapshot of the database
        /// that starts with the same `media.store` while the original is stopped.
        collect: bool = true, Boolean;
        /// How long an object is kept once nothing refers to it. Its URL works until then.
        collect_grace_seconds: u64 = 3_600, Integer(1..=31_536_000);
    }
}

impl MediaSection {
    /// Opens the object store. A missing directory is created only for a shop without images.
    ///
    /// # Errors
    /// If `store` is invalid or needs a feature that this build lacks.
    pub async fn objects(&self, store: &Store) -> anyhow::Result<Objects> {
        let objects = Objects::attach(store, self.store.reveal(), &variables()).await;
        let objects = objects.with_context(|| format!("cannot open {}", self.store))?;
        Ok(objects.with_timeout(Duration::from_millis(self.store_timeout_ms)))
    }

    /// Returns the text in front of `/media/` in the URLs of renditions; it is empty without
    /// `public_url`.
    ///
    /// # Errors
    /// If `public_url` has a part that must not be published, or that a path cannot follow.
    pub fn base_url(&self) -> anyhow::Result<&str> {
        let url = self.public_url.as_ref().map_or("", ServerUrl::reveal);
        anyhow::ensure!(
            !url.contains(['@', '?', '#', ' ']),
            "`media.public_url` must not contain credentials, a query, a fragment or spaces"
        );
        Ok(url)
    }

    /// Returns the directory for temporary files.
    pub fn directory(&self) -> PathBuf {
        self.directory.clone().unwrap_or_else(std::env::temp_dir)
    }

    /// Checks that temporary files can be created. In a read-only container, `/tmp` exists but
    /// accepts none.
    pub fn check_directory(&self) -> anyhow::Result<()> {
        let directory = self.directory();
        stanchion_kernel::temporary::check_writable(&directory).with_context(|| {
            format!(
                "cannot create temporary files in {}; mount a writable volume there, or set `media.directory`",
                directory.display()
            )
        })
    }

    /// Creates the directory for temporary files.
    pub fn create_directory(&self) -> anyhow::Result<PathBuf> {
        let directory = self.directory();
        let failure = || {
            format!(
                "cannot create the directory `media.directory`, {}",
                directory.display()
            )
        };
        std::fs::create_dir_all(&directory).with_context(failure)?;
        Ok(directory)
    }
}
