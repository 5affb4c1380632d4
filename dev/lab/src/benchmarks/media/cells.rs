//! Measurements for each combination of source, encoding and tool.

use std::fmt::{self, Write as _};

use serde::Serialize;
use stanchion_media::{Encoding, JpegCodec, MediaError};

use super::{Bench, WIDTH, pipeline, similarity};
use crate::cpu;
use crate::summary::median;

/// Format of the original.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) enum Source {
    Jpeg,
    Png,
    Webp,
}

impl Source {
    pub(super) const ALL: [Self; 3] = [Self::Jpeg, Self::Png, Self::Webp];

    pub(super) fn file(self) -> &'static str {
        match self {
            Self::Jpeg => "source.jpg",
            Self::Png => "source.png",
            Self::Webp => "source.webp",
        }
    }

    /// Returns the number of images in a round for a number of JPEG images.
    fn images(self, jpegs: u32) -> u32 {
        match self {
            Self::Jpeg => jpegs,
            Self::Png | Self::Webp => (jpegs / 5).max(1),
        }
    }
}

/// Library that renders.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) enum Tool {
    Rust,
    Turbojpeg,
    Sharp,
}

impl Tool {
    const ALL: [Self; 3] = [Self::Rust, Self::Turbojpeg, Self::Sharp];

    pub(super) fn of(codec: JpegCodec) -> Self {
        match codec {
            JpegCodec::Rust => Self::Rust,
            JpegCodec::Turbojpeg => Self::Turbojpeg,
        }
    }
}

impl fmt::Display for Tool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Rust => "pure Rust",
            Self::Turbojpeg => "turbojpeg",
            Self::Sharp => "sharp",
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Cell {
    pub(super) source: Source,
    pub(super) encoding: Encoding,
    pub(super) tool: Tool,
}

#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Measured {
    pub(super) cpu_ms: f64,
    pub(super) bytes: usize,
    pub(super) ssim: f64,
    pub(super) colors_db: f64,
}

pub(super) fn measure(bench: &Bench) -> anyhow::Result<Vec<(Cell, Measured)>> {
    let mut cells = Vec::new();
    for source in Source::ALL {
        let reference = bench.sharp.reference(&bench.path(source.file()), WIDTH)?;
        for encoding in Encoding::ALL {
            let cell = |tool| Cell {
                source,
                encoding,
                tool,
            };
            let mut times = Tool::ALL.map(|_| Vec::new());
            let mut rendered = Tool::ALL.map(|_| Vec::new());
            // The tools alternate, so that other load on the machine affects all of them.
            for _ in 0..bench.rounds {
                for (index, tool) in Tool::ALL.into_iter().enumerate() {
                    let (time, bytes) = round(bench, cell(tool))?;
                    times[index].push(time);
                    rendered[index] = bytes;
                }
            }
            for (index, tool) in Tool::ALL.into_iter().enumerate() {
                let pixels = bench.sharp.pixels(&rendered[index])?;
                let measured = Measured {
                    cpu_ms: median(&times[index]),
                    bytes: rendered[index].len(),
                    ssim: similarity::ssim(&reference, &pixels, WIDTH as usize),
                    colors_db: similarity::colors_db(&reference, &pixels),
                };
                eprintln!("{source:?} {encoding:?} {tool}: {measured:?}");
                cells.push((cell(tool), measured));
            }
        }
    }
    Ok(cells)
}

/// Renders a round of images. Returns the CPU time of one image in milliseconds, and the rendition.
fn round(bench: &Bench, cell: Cell) -> anyhow::Result<(f64, Vec<u8>)> {
    let file = bench.path(cell.source.file());
    let images = cell.source.images(bench.images);
    let codec = match cell.tool {
        Tool::Sharp => {
            return bench.sharp.render(&file, WIDTH, cell.encoding, images);
        }
        Tool::Rust => JpegCodec::Rust,
        Tool::Turbojpeg => JpegCodec::Turbojpeg,
    };
    let sent = std::fs::read(file)?;
    let pipeline = pipeline(codec, vec![WIDTH]);
    let mut bytes = Vec::new();
    let time = cpu_ms(images, || {
        bytes = pipeline.render(&sent, cell.encoding)?.swap_remove(0).bytes;
        Ok(())
    })?;
    Ok((time, bytes))
}

/// Returns the mean CPU time of a call in milliseconds.
pub(super) fn cpu_ms(
    calls: u32,
    mut call: impl FnMut() -> Result<(), MediaError>,
) -> anyhow::Result<f64> {
    call()?;
    let before = cpu::of(std::process::id()).own;
    for _ in 0..calls {
        call()?;
    }
    let used = cpu::of(std::process::id()).own - before;
    Ok(used * 1000.0 / f64::from(calls))
}

pub(super) fn table(cells: &[(Cell, Measured)]) -> String {
    let mut text = String::from(
        "| source | rendition | tool | CPU ms | images/s per core | bytes | SSIM | color PSNR, dB |\n|---|---|---|---|---|---|---|---|\n",
    );
    for (cell, measured) in cells {
        let _ = writeln!(
            text,
            "| {:?} | {:?} | {} | {:.1} | {:.0} | {} | {:.4} | {:.1} |",
            cell.source,
            cell.encoding,
            cell.tool,
            measured.cpu_ms,
            1000.0 / measured.cpu_ms,
            measured.bytes,
            measured.ssim,
            measured.colors_db,
        );
    }
    text + "\nThe images are scaled from 2725 × 2225 to 720 × 588 pixels, with quality 80 for JPEG and 75 for WebP, on one thread. \
            SSIM compares the brightness and PSNR the colors with a reference, which sharp resizes from all pixels."
}
