//! `cargo xtask lab`: runs cargo in the workspace of the benchmarks, with the dependency versions
//! of the product.

use std::fs;
use std::path::Path;

use crate::shell;

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Command of cargo, such as `test`
    command: String,
    /// Its arguments
    #[arg(allow_hyphen_values = true, trailing_var_arg = true)]
    arguments: Vec<String>,
}

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let root = shell::root();
    let lab = shell::root().join("dev/lab");
    let ours = root.join("Cargo.lock");
    let its = lab.join("Cargo.lock");
    let modified = |path| fs::metadata(path).and_then(|file| file.modified()).ok();
    // Cargo keeps the versions of the copy, and adds the packages that only the lab needs.
    if modified(&its) < modified(&ours) {
        fs::copy(&ours, &its)?;
    }
    let mut cargo = shell::cargo(&options.command);
    cargo.arg("--manifest-path").arg(lab.join("Cargo.toml"));
    // In one build directory, the lab and the server that it measures share their dependencies.
    let target = std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| root.join("target").into());
    // `cargo xtask test` installs the brokers there.
    if std::env::var_os("STANCHION_TOOLS").is_none() {
        cargo.env("STANCHION_TOOLS", Path::new(&target).join("tools"));
    }
    shell::run(
        cargo
            .args(&options.arguments)
            .env("CARGO_TARGET_DIR", target),
    )
}
