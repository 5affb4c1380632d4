//! `cargo xtask walk`: starts the binary as a new user does, and runs the examples of the README and two scripts.
//!
//! The scripts run twice, because their commands must also work on data that they created before.

mod blocks;
mod server;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{fs, iter};

use anyhow::{Context as _, bail, ensure};

use self::server::{Server, free_address};
use crate::dist::{PROFILE, Release};
use crate::metadata::Metadata;
use crate::shell;

/// Address in the README. The walk uses a free one instead, because another server may run on this machine.
const README_ADDRESS: &str = "127.0.0.1:8080";
/// Port of the webhook receiver in the README. The walk replaces it too.
const README_WEBHOOK_PORT: &str = "8099";
/// Image that an example of the README uploads.
const IMAGE: &str = "docs/images/demo-product.jpg";
/// Commands against the demo server.
const SERVICE: &str = include_str!("../walk/service.sh");
/// Commands that start servers and workers themselves.
const PROCESSES: &str = include_str!("../walk/processes.sh");

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Use the archive of `cargo xtask dist` instead of the debug binary
    #[arg(long)]
    archive: bool,
}

/// A copy of the binary, and a working directory that contains only [`IMAGE`].
struct Walk {
    _directory: tempfile::TempDir,
    binary: PathBuf,
    empty: PathBuf,
    path: OsString,
}

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let readme = fs::read_to_string(shell::root().join("README.md"))?;
    let blocks = blocks::marked(&readme)?;
    let mark = blocks::MARK;
    ensure!(
        !blocks.is_empty(),
        "README.md has no block marked with {mark}"
    );

    let walk = Walk::prepare(options)?;
    let server = Server::start(&walk.binary, &walk.empty)?;
    let webhook_port = free_address()?.replace("127.0.0.1:", "");
    for block in &blocks {
        let script = block.script.replace(README_WEBHOOK_PORT, &webhook_port);
        let script = script.replace(README_ADDRESS, &server.address);
        let name = format!("README.md:{}", block.line);
        let output = walk.script(&name, &script, &server, "1")?;
        block.check(&output).context(name)?;
    }
    // The examples of the README are run 1.
    for run in ["2", "3"] {
        walk.script("service.sh", SERVICE, &server, run)?;
        walk.script("processes.sh", PROCESSES, &server, run)?;
    }
    server.stop()
}

impl Walk {
    fn prepare(options: &Options) -> anyhow::Result<Self> {
        let (metadata, directory) = (Metadata::load()?, tempfile::tempdir()?);
        let unpacked = match options.archive {
            true => unpack(&Release::of(&metadata)?, directory.path())?,
            false => copy_debug_binary(&metadata, directory.path())?,
        };
        let empty = directory.path().join("empty");
        let image = empty.join(IMAGE);
        fs::create_dir_all(image.with_file_name(""))?;
        fs::copy(shell::root().join(IMAGE), image)?;
        Ok(Self {
            binary: unpacked.join("stanchion"),
            path: path_with(unpacked)?,
            empty,
            _directory: directory,
        })
    }

    /// Runs commands in bash and returns their output. The first failing command is an error.
    fn script(
        &self,
        name: &str,
        script: &str,
        server: &Server,
        run: &str,
    ) -> anyhow::Result<String> {
        eprintln!("run {run}, {name}");
        let output = Command::new("bash")
            .args(["-euo", "pipefail", "-c", script])
            .current_dir(&self.empty)
            .env("PATH", &self.path)
            .env("BASE", format!("http://{}", server.address))
            .env("KEY", &server.key)
            .env("RUN", run)
            .env("FIRST", free_address()?)
            .env("SECOND", free_address()?)
            .stdin(Stdio::null())
            .stderr(Stdio::inherit())
            .output()
            .context("cannot start bash")?;
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        eprintln!("{text}");
        if !output.status.success() {
            let (status, log) = (output.status, server.output());
            bail!("run {run}, {name}: {status}\noutput of the server:\n{log}");
        }
        Ok(text)
    }
}

/// Unpacks the archive into `directory`, and returns the directory of its binary.
fn unpack(release: &Release, directory: &Path) -> anyhow::Result<PathBuf> {
    let path = release.archive();
    let archive = fs::File::open(&path)
        .with_context(|| format!("{}: run cargo xtask dist first", path.display()))?;
    tar::Archive::new(flate2::read::GzDecoder::new(archive)).unpack(directory)?;
    let unpacked = directory.join(&release.name);
    check_cargo_run(&unpacked.join("stanchion"))?;
    Ok(unpacked)
}

/// Copies the binary that `cargo test --workspace` builds into `directory`. `cargo build` would compile all crates again.
fn copy_debug_binary(metadata: &Metadata, directory: &Path) -> anyhow::Result<PathBuf> {
    let mut build = shell::cargo("test --workspace --locked --quiet --no-run");
    shell::run(&mut build)?;
    fs::copy(
        metadata.target_directory.join("debug/stanchion"),
        directory.join("stanchion"),
    )?;
    Ok(directory.to_owned())
}

/// Checks that `cargo run`, the first command of the README, starts the same version as the archive.
///
/// It uses the profile of the archive, because another one would compile all crates again.
fn check_cargo_run(binary: &Path) -> anyhow::Result<()> {
    let mut cargo = shell::cargo(&format!("run --profile {PROFILE} --locked -- --version"));
    let by_cargo = shell::output(&mut cargo)?;
    let by_name = shell::output(Command::new(binary).arg("--version"))?;
    ensure!(
        by_cargo == by_name,
        "cargo run starts {by_cargo}, the archive contains {by_name}"
    );
    Ok(())
}

/// Adds the directory of the binary to `PATH`, because the example commands call `stanchion` by its name.
fn path_with(directory: PathBuf) -> anyhow::Result<OsString> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let directories = iter::once(directory).chain(std::env::split_paths(&path));
    Ok(std::env::join_paths(directories)?)
}
