//! `cargo xtask dist`: builds the release archive for this machine and its bill of materials, in
//! `target/artifacts`.

mod archive;
mod bolt;
mod closure;
mod licenses;
mod sbom;
mod training;

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;

use self::archive::Entry;
pub(crate) use self::bolt::NEEDS as BOLT;
use crate::metadata::Metadata;
use crate::shell::{self, git};
use crate::test::{ASSEMBLER, SharedPostgres};

const PACKAGE: &str = "stanchion";
const FEATURES: &str = "full";
/// Options of `strip` and `objcopy` that remove the labels of exception tables and constants.
const STRIP_LABELS: [&str; 3] = [
    "--wildcard",
    "--strip-symbol=GCC_except_table*",
    "--strip-symbol=anon.*",
];

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// On Linux on x86-64, install BOLT or fail, instead of packing a slower binary without it
    #[arg(long)]
    require_bolt: bool,
    /// Reuse the binary that the last run has compiled, to repeat only the steps after that
    #[arg(long)]
    no_build: bool,
}

/// Location of the release archive for this version and this machine.
pub(crate) struct Release {
    /// `stanchion-VERSION-TARGET`: name of the archive without its extension, and of its top-level
    /// directory.
    pub(crate) name: String,
    directory: PathBuf,
    host: String,
}

impl Release {
    pub(crate) fn of(metadata: &Metadata) -> anyhow::Result<Self> {
        let version = &metadata.package(PACKAGE)?.version;
        let host = host()?;
        Ok(Self {
            name: format!("{PACKAGE}-{version}-{host}"),
            directory: metadata.target_directory.join("artifacts"),
            host,
        })
    }

    pub(crate) fn archive(&self) -> PathBuf {
        self.directory.join(format!("{}.tar.gz", self.name))
    }
}

/// Returns a command such as `cargo build` or `cargo run` for the binary of the archive.
pub(crate) fn cargo(action: &str) -> anyhow::Result<Command> {
    let commit = git(&[
        "describe",
        "--always",
        "--dirty",
        "--abbrev=12",
        "--exclude=*",
    ])?;
    let options = format!("--release --package {PACKAGE} --features {FEATURES}");
    let mut cargo = shell::cargo(&format!("{action} --locked {options}"));
    cargo.env("STANCHION_COMMIT", commit.trim());
    Ok(cargo)
}

/// Installs what a build with all features needs beside Rust and a C compiler.
pub(crate) fn install_build_tools() -> anyhow::Result<()> {
    let tools = Metadata::load()?.target_directory.join("tools");
    ASSEMBLER.iter().try_for_each(|need| need.provide(&tools))
}

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let metadata = Metadata::load()?;
    let release = Release::of(&metadata)?;
    let target = &metadata.target_directory;
    // Files of an earlier build must not be published with this one.
    if release.directory.exists() {
        fs::remove_dir_all(&release.directory)?;
    }
    let supports_bolt = release.host == bolt::TARGET;
    if supports_bolt && (options.require_bolt || bolt::is_installed()) {
        let optimized = build_with_bolt(target, options)?;
        return pack(&metadata, &release, &optimized);
    }
    let built = target.join("release").join(PACKAGE);
    if !options.no_build {
        install_build_tools()?;
        shell::run(&mut cargo("build")?)?;
    }
    if supports_bolt {
        eprintln!(
            "warning: BOLT is not installed, so this binary will be slower than an official release; \
             install Debian's bolt-22, or pass --require-bolt"
        );
    }
    let stripped = built.with_extension("stripped");
    strip(&built, &stripped)?;
    pack(&metadata, &release, &stripped)
}

/// Builds the binary, optimizes it with a profile from both databases, and returns its path.
fn build_with_bolt(target: &Path, options: &Options) -> anyhow::Result<PathBuf> {
    for need in BOLT {
        need.provide(&target.join("tools"))?;
    }
    let built = target.join("release").join(PACKAGE);
    // A copy, because the next `cargo run --release` replaces the binary with one that has no
    // relocations.
    let linked = built.with_extension("linked");
    if !options.no_build {
        install_build_tools()?;
        // Unlike `RUSTFLAGS`, this affects only the last crate, so the others are shared with
        // `cargo build --release`.
        shell::run(cargo("rustc")?.args(["--bin", PACKAGE, "--", bolt::KEEP_RELOCATIONS]))?;
        fs::copy(&built, &linked)?;
    }
    let postgres = SharedPostgres::start(target)?;
    let databases = ["sqlite:shop.db", &postgres.url];
    bolt::optimize(&linked, &target.join("bolt"), &databases, |binary, url| {
        training::run(target, binary, url)
    })
    .context(
        "cannot optimize the binary; `cargo xtask dist --no-build` tries again without compiling",
    )
}

/// Copies a binary without the labels that the compiler gave to exception tables and constants,
/// which are 8 % of its size on Linux.
///
/// The names of functions stay, because profiles and backtraces need them. Cargo has already
/// removed the debug information.
fn strip(binary: &Path, copy: &Path) -> anyhow::Result<()> {
    fs::copy(binary, copy)?;
    // Only the `strip` of GNU selects symbols by a pattern.
    if !cfg!(target_os = "linux") {
        return Ok(());
    }
    let mut strip = Command::new("strip");
    strip.arg("--strip-debug").args(STRIP_LABELS);
    shell::run(strip.arg(copy))
}

fn pack(metadata: &Metadata, release: &Release, binary: &Path) -> anyhow::Result<()> {
    let packages = closure::of(metadata, PACKAGE, FEATURES, &release.host)?;
    let checksums = closure::checksums(&shell::root().join("Cargo.lock"))?;
    let sbom =
        serde_json::to_vec_pretty(&sbom::document(metadata, PACKAGE, &packages, &checksums)?)?;
    let mut entries = vec![
        Entry::file(PACKAGE, binary)?,
        Entry::text("THIRD-PARTY.txt", licenses::list(&packages)?),
        Entry::text("sbom.cdx.json", sbom.clone()),
    ];
    // Only tracked files, because `deploy` can also contain the passwords of a developer.
    for name in git(&["ls-files", "LICENSE", "README.md", "deploy"])?.lines() {
        entries.push(Entry::file(name, &shell::root().join(name))?);
    }
    fs::create_dir_all(&release.directory)?;
    fs::write(release.archive(), archive::pack(&release.name, &entries)?)?;
    let bill = release.directory.join(format!("{}.cdx.json", release.name));
    fs::write(&bill, sbom)?;
    let archive = release.archive();
    let count = packages.len() - 1;
    eprintln!("{}: {count} third-party packages", archive.display());
    Ok(())
}

#[derive(Debug, clap::Args)]
pub(crate) struct NoticesOptions {
    /// Features of the binary
    #[arg(long, default_value = "")]
    features: String,
}

/// Prints the licenses of all packages in the binary.
pub(crate) fn print_notices(options: &NoticesOptions) -> anyhow::Result<()> {
    let metadata = Metadata::load()?;
    let packages = closure::of(&metadata, PACKAGE, &options.features, &host()?)?;
    Ok(std::io::stdout().write_all(&licenses::list(&packages)?)?)
}

/// Default build target of the installed toolchain.
fn host() -> anyhow::Result<String> {
    let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    let version = shell::output(rustc.arg("-vV"))?;
    let host = version.lines().find_map(|line| line.strip_prefix("host: "));
    Ok(host.context("rustc does not say its host")?.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[cfg(target_os = "linux")]
    #[test]
    #[ignore = "needs binutils"]
    fn a_stripped_binary_runs_and_keeps_the_names_of_its_functions() {
        let symbols = |binary: &Path| shell::output(Command::new("nm").arg(binary)).unwrap();
        let binary = std::env::current_exe().unwrap();
        assert!(symbols(&binary).contains("GCC_except_table"));

        let directory = tempfile::tempdir().unwrap();
        let stripped = directory.path().join("stripped");
        strip(&binary, &stripped).unwrap();

        assert!(!symbols(&stripped).contains("GCC_except_table"));
        assert!(symbols(&stripped).contains("keeps_the_names_of_its_functions"));
        assert!(shell::succeeds(Command::new(&stripped).arg("--list")));
    }

    #[test]
    #[ignore = "needs git"]
    fn an_archive_has_the_deployment_files_and_lists_the_packages_of_all_features() {
        let metadata = Metadata::load().unwrap();
        let directory = tempfile::tempdir().unwrap();
        let mut release = Release::of(&metadata).unwrap();
        release.directory = directory.path().to_owned();
        pack(&metadata, &release, &shell::root().join(".ci/run")).unwrap();
        let packed = flate2::read::GzDecoder::new(fs::File::open(release.archive()).unwrap());
        tar::Archive::new(packed).unpack(directory.path()).unwrap();
        let read = |name| fs::read_to_string(directory.path().join(&release.name).join(name));
        assert!(read("deploy/kubernetes/stanchion.yaml").is_ok());
        for name in ["THIRD-PARTY.txt", "sbom.cdx.json"] {
            assert!(read(name).unwrap().contains("opentelemetry-otlp"), "{name}");
        }
    }
}
