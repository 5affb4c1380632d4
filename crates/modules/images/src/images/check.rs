//! Check of a complete upload.

use std::path::Path;

use stanchion_jobs::Failure;
use stanchion_media::{ContentHash, Encoding, Extent, ImageInfo, Pipeline, RenderTask};
use stanchion_shop::ShopError;

use super::memory::mib;
use super::{Images, sandbox};

/// Memory for the concurrent checks of a server. An image that needs more is checked alone.
pub(super) const MEMORY_BYTES: u64 = 256 << 20;
/// Width of the trial rendition. The decoder reads all pixels for any width.
const TRIAL_WIDTH: u32 = 200;

impl Images {
    /// Probes the whole original in `directory`, and decodes it in a separate process.
    pub(super) async fn check(
        &self,
        sender: &str,
        directory: &Path,
        original: ContentHash,
        bytes: u64,
    ) -> Result<ImageInfo, ShopError> {
        let mut trial = self.settings.pipeline.clone();
        trial.recipe.widths = vec![TRIAL_WIDTH];
        let reserved = self.checks.reserve(sender, bytes).await;
        let probed = probe(&self.settings.pipeline, directory).await?;
        if !self.settings.decode_uploads {
            return Ok(probed);
        }
        let needed = probe(&trial, directory).await?.memory_bytes;
        // Most images need no more than the smallest reservation, and so wait only once.
        let _reserved = if mib(needed) <= mib(bytes) {
            reserved
        } else {
            drop(reserved);
            self.checks.reserve(sender, needed).await
        };
        let task = RenderTask {
            original,
            encoding: Encoding::Jpeg,
            recipe: trial.recipe,
        };
        match sandbox::render(&self.settings, &task, directory).await {
            Ok(_) => {}
            Err(Failure::Permanent(reason)) => {
                return Err(ShopError::Undecodable(reason.to_string()));
            }
            // The machine can be the cause. The job has retries and a quarantine.
            Err(_) => tracing::warn!("accepted an upload although decoding it did not finish"),
        }
        Ok(probed)
    }
}

/// Reads and probes the original in `directory`.
pub(super) async fn probe(pipeline: &Pipeline, directory: &Path) -> Result<ImageInfo, ShopError> {
    let pipeline = pipeline.clone();
    let path = directory.join(sandbox::ORIGINAL);
    let probe = move || Ok(pipeline.probe(&std::fs::read(path)?, Extent::Whole)?);
    tokio::task::spawn_blocking(probe)
        .await
        .map_err(std::io::Error::from)?
}
