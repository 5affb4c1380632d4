//! `cargo xtask walk`: starts the binary as a new user does, and runs the examples of the README,
//! those of the handbook, and two scripts.
//!
//! The marked blocks of a page share one shell, as they do for a reader. All pages except the
//! tutorial share one demo server.

mod blocks;
mod server;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{fs, iter};

use anyhow::{Context as _, ensure};

pub(crate) use self::server::Server;
use self::server::free_address;
use crate::dist::{self, Release};
use crate::metadata::Metadata;
use crate::shell;

/// Address in the examples. The walk uses a free one instead, because another server may run on
/// this machine.
const ADDRESS: &str = "127.0.0.1:8080";
/// Port of a second server in the examples, such as a webhook receiver. The walk replaces it too.
const SECOND_PORT: &str = "8099";
/// Page that starts its own server, on an empty database.
const TUTORIAL: &str = "docs/tutorial.md";
/// Directories of the repository with files that the examples read.
const LINKED: [&str; 2] = ["docs", "examples"];
/// Ends the servers of a page that has failed.
const CLEANUP: &str = "trap 'kill $(jobs -p) 2> /dev/null || true' EXIT\n";
/// Line between the outputs of two blocks.
const SEPARATOR: &str = "-- end of the block --";
/// Waits up to two minutes for the search index. A new server takes requests before it has one, and
/// responds to searches with 503.
const AWAIT_INDEX: &str = "curl -fsS --retry 120 --retry-max-time 120 \"$BASE/v1/search\"\n";
/// Waits until the server takes requests of the lowest class. It rejects them for a second after a
/// page has overloaded it on purpose.
const AWAIT_RECOVERY: &str = "curl -fsS --retry 30 --retry-max-time 120 -o /dev/null \
    -H \"Authorization: Bearer $KEY\" \"$BASE/v1/schedules\"\n";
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

/// A copy of the binary, and a working directory that contains only links to [`LINKED`].
struct Walk {
    _directory: tempfile::TempDir,
    binary: PathBuf,
    empty: PathBuf,
    path: OsString,
}

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let metadata = Metadata::load()?;
    let walk = Walk::prepare(options, &metadata)?;
    let server = Server::start(&metadata.target_directory, &walk.binary, &[], &walk.empty)?;
    walk.script("the wait for the search index", AWAIT_INDEX, &server, "1")?;
    for page in pages()? {
        walk.page(&page, &server)?;
    }
    // The examples of the pages are run 1.
    for run in ["2", "3"] {
        walk.script("service.sh", SERVICE, &server, run)?;
        walk.script("processes.sh", PROCESSES, &server, run)?;
    }
    server.stop()
}

/// Returns the README and the chapters of the handbook, relative to the root of the repository.
fn pages() -> anyhow::Result<Vec<String>> {
    let mut pages = vec!["README.md".to_owned()];
    for entry in fs::read_dir(shell::root().join("docs"))? {
        pages.push(format!("docs/{}", entry?.file_name().display()));
    }
    pages.retain(|page| Path::new(page).extension() == Some("md".as_ref()));
    pages.sort();
    Ok(pages)
}

impl Walk {
    fn prepare(options: &Options, metadata: &Metadata) -> anyhow::Result<Self> {
        let directory = tempfile::tempdir()?;
        let unpacked = if options.archive {
            unpack(&Release::of(metadata)?, directory.path())?
        } else {
            copy_debug_binary(metadata, directory.path())?
        };
        let empty = directory.path().join("empty");
        fs::create_dir(&empty)?;
        for name in LINKED {
            std::os::unix::fs::symlink(shell::root().join(name), empty.join(name))?;
        }
        Ok(Self {
            binary: unpacked.join("stanchion"),
            path: path_with(unpacked)?,
            empty,
            _directory: directory,
        })
    }

    /// Runs the marked blocks of a page, and compares their outputs with the documented ones.
    fn page(&self, page: &str, server: &Server) -> anyhow::Result<()> {
        let address = match page {
            TUTORIAL => free_address()?,
            _ => server.address.clone(),
        };
        let port = free_address()?.replace("127.0.0.1:", "");
        let text = fs::read_to_string(shell::root().join(page))?;
        let text = text.replace(SECOND_PORT, &port).replace(ADDRESS, &address);
        let blocks = blocks::marked(&text).context(page.to_owned())?;
        if blocks.is_empty() {
            let mark = blocks::MARK;
            let is_optional = !["README.md", TUTORIAL].contains(&page);
            ensure!(is_optional, "{page} has no block marked with {mark}");
            return Ok(());
        }
        let mut script = CLEANUP.to_owned();
        for block in &blocks {
            script.extend([&block.script, "echo; echo ", SEPARATOR, "\n"]);
        }
        let output = self.script(page, &script, server, "1")?;
        let mut outputs = output.split(SEPARATOR);
        for block in &blocks {
            let checked = block.check(outputs.next().unwrap_or_default());
            checked.with_context(|| format!("{page}:{}", block.line))?;
        }
        self.script("the wait for recovery", AWAIT_RECOVERY, server, "1")?;
        Ok(())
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
        let output = shell::isolate(&mut Command::new("bash"))
            .args(["-euo", "pipefail", "-c", script])
            .current_dir(&self.empty)
            .env("PATH", &self.path)
            .env("TMPDIR", &self.empty)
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
        let status = output.status;
        ensure!(status.success(), "run {run}, {name}: {status}");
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

/// Copies the binary that `cargo test --workspace` builds into `directory`. It is the one that
/// `cargo demo` starts.
fn copy_debug_binary(metadata: &Metadata, directory: &Path) -> anyhow::Result<PathBuf> {
    let mut build = shell::cargo("test --workspace --locked --quiet --no-run");
    shell::run(&mut build)?;
    fs::copy(
        metadata.target_directory.join("debug/stanchion"),
        directory.join("stanchion"),
    )?;
    Ok(directory.to_owned())
}

/// Checks that `cargo run --release` starts the same version as the archive.
///
/// It uses the features of the archive, because others would compile all crates again.
fn check_cargo_run(binary: &Path) -> anyhow::Result<()> {
    let by_cargo = shell::output(dist::cargo("run")?.args(["--", "--version"]))?;
    let by_name = shell::output(Command::new(binary).arg("--version"))?;
    ensure!(
        by_cargo == by_name,
        "cargo run starts {by_cargo}, the archive contains {by_name}"
    );
    Ok(())
}

/// Adds the directory of the binary to `PATH`, because the example commands call `stanchion` by its
/// name.
fn path_with(directory: PathBuf) -> anyhow::Result<OsString> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let directories = iter::once(directory).chain(std::env::split_paths(&path));
    Ok(std::env::join_paths(directories)?)
}
