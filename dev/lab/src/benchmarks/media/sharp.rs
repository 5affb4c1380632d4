//! The peer of the benchmark: sharp, a package of npm that uses libvips.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;
use stanchion_media::Encoding;

use crate::peers::install::npm;
use crate::tool;

const PACKAGE: &str = "sharp@0.35";
const SCRIPT: &str = include_str!("sharp.js");

pub(super) struct Sharp {
    directory: PathBuf,
}

impl Sharp {
    /// Installs sharp into `directory`. This needs node and npm.
    pub(super) fn install(directory: &Path) -> anyhow::Result<Self> {
        npm(directory, PACKAGE)?;
        std::fs::write(directory.join("sharp.js"), SCRIPT)?;
        Ok(Self {
            directory: directory.to_owned(),
        })
    }

    /// Encodes RGB pixels. The extension of `to` decides the format.
    pub(super) fn convert(
        &self,
        pixels: &Path,
        (width, height): (u32, u32),
        to: &Path,
    ) -> anyhow::Result<()> {
        let (width, height) = (width.to_string(), height.to_string());
        self.call("convert", [pixels, to], &[&width, &height])
            .map(drop)
    }

    /// Returns the pixels of an image that is decoded at full size and resized with a Lanczos filter.
    pub(super) fn reference(&self, image: &Path, width: u32) -> anyhow::Result<Vec<u8>> {
        let raw = self.directory.join("reference.raw");
        let width = width.to_string();
        self.call("reference", [image, &raw], &[&width])?;
        Ok(std::fs::read(raw)?)
    }

    /// Returns the pixels of an encoded image.
    pub(super) fn pixels(&self, bytes: &[u8]) -> anyhow::Result<Vec<u8>> {
        let (encoded, raw) = (
            self.directory.join("encoded"),
            self.directory.join("pixels.raw"),
        );
        std::fs::write(&encoded, bytes)?;
        self.call("pixels", [&encoded, &raw], &[])?;
        Ok(std::fs::read(raw)?)
    }

    /// Renders an image repeatedly. Returns the mean CPU time in milliseconds, and the rendition.
    pub(super) fn render(
        &self,
        image: &Path,
        width: u32,
        encoding: Encoding,
        images: u32,
    ) -> anyhow::Result<(f64, Vec<u8>)> {
        let out = self.directory.join("rendered");
        let (format, quality) = match encoding {
            Encoding::Jpeg => ("jpeg", "80"),
            Encoding::Webp => ("webp", "75"),
        };
        let (width, images) = (width.to_string(), images.to_string());
        let printed = self.call("render", [image, &out], &[&width, format, quality, &images])?;
        let cpu_ms = printed.trim().parse().context("sharp.js prints a number")?;
        Ok((cpu_ms, std::fs::read(out)?))
    }

    /// Runs a command of the script, which reads one file and writes another.
    fn call(&self, command: &str, files: [&Path; 2], more: &[&str]) -> anyhow::Result<String> {
        let mut node = Command::new("node");
        node.arg(self.directory.join("sharp.js")).arg(command);
        tool::text(node.args(files).args(more), "nodejs")
    }
}
