use std::path::PathBuf;

use stanchion_kernel::section;
use stanchion_kernel::settings::ServerUrl;
use stanchion_media::Light;

section! {
    /// `[media]`: images.
    [media] MediaSection {
        /// Location of the images: a directory, an S3 bucket or an Azure container. The credentials of a cloud come from its
        /// usual environment variables, `AWS_…` or `AZURE_…`.
        store: ServerUrl = ServerUrl::new("file:stanchion-data/media"), Url(&["file:", "s3://", "az://"]);
        /// Directory, bucket or container from which `image.import` reads. Its files are never changed. Servers and workers need it.
        inbox: Option<ServerUrl> = None, Url(&["file:", "s3://", "az://"]);
        /// Timeout for a request to `store`, with its retries: the start of a read, or a write of up to 5 MiB.
        store_timeout_ms: u64 = 10_000, Integer(10..=3_600_000);
        /// Directory for temporary files of uploads and renditions; unset: the system's temporary directory.
        directory: Option<PathBuf> = None, Path;
        /// Maximum size of an original; larger ones get 413.
        max_bytes: u64 = 25_000_000, Integer(1_000..=1_000_000_000);
        /// Maximum number of pixels of an original; larger ones get 422.
        max_pixels: u64 = 50_000_000, Integer(1..=200_000_000);
        /// Maximum number of images of a product; a further one gets 409.
        max_per_product: usize = 50, Integer(1..=1_000);
        /// Timeout for an upload, which then gets 408.
        upload_timeout_ms: u64 = 60_000, Integer(100..=3_600_000);
        /// Whether a server decodes an upload before it accepts it. With `false`, some damaged images are accepted and fail later.
        decode_uploads: bool = true, Boolean;
        /// Timeout for the process that renders an image. It limits the CPU time too.
        render_timeout_ms: u64 = 30_000, Integer(100..=3_600_000);
        /// Whether renditions are created as WebP in addition to JPEG.
        webp: bool = true, Boolean;
        /// Quality of JPEG renditions.
        jpeg_quality: u8 = 80, Integer(1..=100);
        /// Quality of WebP renditions.
        webp_quality: u8 = 75, Integer(1..=100);
        /// Color space in which images are resized. `linear` is more accurate and slower.
        light: Light = Light::Gamma, Choice(&["gamma", "linear"]);
        /// Whether unused objects are deleted. Set it to `false` on a copy of the database that a disk snapshot or a physical backup
        /// created, if the copy uses the same `media.store`.
        collect: bool = true, Boolean;
        /// Retention time of an object without references. Its URL works until then.
        collect_grace_seconds: u64 = 3_600, Integer(1..=31_536_000);
        /// Interval at which each server marks images as failed whose job has failed, and deletes unused objects.
        sweep_ms: u64 = 2_000, Integer(100..=3_600_000);
    }
}
