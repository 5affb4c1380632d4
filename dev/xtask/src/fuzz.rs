//! `cargo xtask fuzz`: runs one fuzz target for a limited time.

use std::ffi::OsStr;

use anyhow::{Context as _, bail};

use crate::shell;

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Name of a file in dev/fuzz/fuzz_targets, without its extension
    target: String,
    /// Duration of the run
    #[arg(long, default_value_t = 60)]
    seconds: u32,
}

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let targets = targets()?;
    if !targets.contains(&options.target) {
        bail!(
            "unknown fuzz target {}; available: {targets:?}",
            options.target
        );
    }
    if !shell::succeeds(&mut shell::cargo("fuzz --version")) {
        bail!("cargo-fuzz is missing; run: cargo install cargo-fuzz");
    }
    let mut command = shell::cargo("fuzz run --fuzz-dir dev/fuzz");
    command
        .args([&options.target, "--"])
        .arg(format!("-max_total_time={}", options.seconds))
        // Sanitizer flags are unstable, but the installed toolchain is a stable one.
        .env("RUSTC_BOOTSTRAP", "1");
    if options.target == "description" {
        command.args(["-dict=dev/fuzz/description.dict", "-max_len=256"]);
        // The instrumentation takes several times the memory and the time of a release.
        command.args(["-malloc_limit_mb=50", "-rss_limit_mb=600", "-timeout=10"]);
    }
    shell::run(&mut command)
}

fn targets() -> anyhow::Result<Vec<String>> {
    let mut targets = Vec::new();
    let directory = shell::root().join("dev/fuzz/fuzz_targets");
    for entry in std::fs::read_dir(&directory).with_context(|| directory.display().to_string())? {
        let path = entry?.path();
        if path.extension() == Some(OsStr::new("rs")) {
            targets.extend(
                path.file_stem()
                    .map(|stem| stem.to_string_lossy().into_owned()),
            );
        }
    }
    targets.sort();
    Ok(targets)
}
