mod cells;
mod images;
mod sharp;
mod similarity;

use std::path::{Path, PathBuf};

use stanchion_media::{Encoding, JpegCodec, Pipeline, Recipe};
use tempfile::TempDir;

use crate::report::Report;
use crate::summary::median;
use cells::{Cell, Measured, Source, Tool};
use sharp::Sharp;

/// Width of the renditions: 2725 × 2225 pixels become 720 × 588.
const WIDTH: u32 = 720;

/// Measure the rendering of images, and compare it with sharp
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Number of JPEG images in each round; PNG and WebP take longer and have a fifth of it
    #[arg(long, default_value_t = 30)]
    images: u32,
    /// Number of rounds; the result is their median
    #[arg(long, default_value_t = 5)]
    rounds: usize,
    /// Directory for the benchmark
    #[arg(long, default_value = "docs/benchmarks")]
    out: PathBuf,
}

/// Settings and tools of the benchmark.
struct Bench {
    directory: TempDir,
    sharp: Sharp,
    images: u32,
    rounds: usize,
}

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let bench = Bench {
        sharp: Sharp::install(directory.path())?,
        directory,
        images: options.images,
        rounds: options.rounds,
    };
    images::make(&bench)?;
    let mut report = Report::new("Images, measured");
    let cells = cells::measure(&bench)?;
    targets(&mut report, &cells);
    several(&bench, &mut report)?;
    report.section("Every source and encoding", &cells::table(&cells));
    report.data("cells", &cells)?;

    report.write(Path::new(&options.out), "media")
}

impl Bench {
    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }
}

/// Compares our codecs with sharp, from JPEG to JPEG.
fn targets(report: &mut Report, cells: &[(Cell, Measured)]) {
    let of = |tool| {
        let wanted = Cell {
            source: Source::Jpeg,
            encoding: Encoding::Jpeg,
            tool,
        };
        let found = cells.iter().find(|(cell, _)| *cell == wanted);
        found.map(|(_, measured)| measured)
    };
    let Some(sharp) = of(Tool::Sharp) else {
        return;
    };
    for (tool, factor) in [(Tool::Rust, 1.1), (Tool::Turbojpeg, 0.8)] {
        let Some(ours) = of(tool) else { continue };
        report.row(
            &format!("2725 × 2225 JPEG to 720 × 588, {tool}, CPU"),
            format!("{:.1} ms", ours.cpu_ms),
            format!("sharp {:.1} ms", sharp.cpu_ms),
            &format!("≤ {factor} ×"),
            Some(ours.cpu_ms <= factor * sharp.cpu_ms),
        );
        report.row(
            &format!("the same, {tool}, SSIM"),
            format!("{:.4}, {} bytes", ours.ssim, ours.bytes),
            format!("sharp {:.4}, {} bytes", sharp.ssim, sharp.bytes),
            "not lower",
            // The fourth digit can differ by rounding.
            Some(ours.ssim + 0.0005 >= sharp.ssim),
        );
    }
}

/// Compares three renditions with the largest one alone.
fn several(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    let bytes = std::fs::read(bench.path(Source::Jpeg.file()))?;
    for codec in [JpegCodec::Rust, JpegCodec::Turbojpeg] {
        let widths = [vec![1200], vec![1200, 600, 200]];
        let mut times = [Vec::new(), Vec::new()];
        for _ in 0..bench.rounds {
            for (widths, times) in widths.iter().zip(&mut times) {
                let pipeline = pipeline(codec, widths.clone());
                times.push(cells::cpu_ms(bench.images, || {
                    pipeline.render(&bytes, Encoding::Jpeg).map(drop)
                })?);
            }
        }
        let [one, three] = times.map(|times| median(&times));
        report.row(
            &format!("three renditions (1200, 600 and 200), {}", Tool::of(codec)),
            format!("{three:.1} ms"),
            format!("only 1200: {one:.1} ms"),
            "≤ 1.6 ×",
            Some(three <= 1.6 * one),
        );
    }
    Ok(())
}

fn pipeline(jpeg_codec: JpegCodec, widths: Vec<u32>) -> Pipeline {
    let recipe = Recipe {
        jpeg_codec,
        widths,
        ..Recipe::default()
    };
    Pipeline {
        recipe,
        ..Pipeline::default()
    }
}
