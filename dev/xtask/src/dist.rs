//! `cargo xtask dist`: builds the release archive, its checksums and its bill of materials.

mod archive;
mod closure;
mod licenses;
mod sbom;

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use sha2::{Digest as _, Sha256};

use self::archive::Entry;
use crate::metadata::Metadata;
use crate::shell;

const PACKAGE: &str = "stanchion";
/// Profile of the archive, and name of its directory with binaries.
pub(crate) const PROFILE: &str = "dist";

/// Location of the release archive for this version and this machine.
pub(crate) struct Release {
    /// `stanchion-VERSION-TARGET`: name of the archive without its extension, and of its top-level directory.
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
            directory: metadata.target_directory.join(PROFILE),
            host,
        })
    }

    pub(crate) fn archive(&self) -> PathBuf {
        self.directory.join(format!("{}.tar.gz", self.name))
    }
}

pub(crate) fn run() -> anyhow::Result<()> {
    let metadata = Metadata::load()?;
    let release = Release::of(&metadata)?;
    let build = format!("build --locked --profile {PROFILE} --package {PACKAGE}");
    shell::run(&mut shell::cargo(&build))?;

    let packages = closure::of(&metadata, PACKAGE, "", &release.host)?;
    let checksums = closure::checksums(&shell::root().join("Cargo.lock"))?;
    let sbom =
        serde_json::to_vec_pretty(&sbom::document(&metadata, PACKAGE, &packages, &checksums)?)?;
    let entries = [
        Entry::binary("stanchion", &release.directory.join(PACKAGE))?,
        Entry::file("LICENSE", &shell::root().join("LICENSE"))?,
        Entry::file("README.md", &shell::root().join("README.md"))?,
        Entry::text("THIRD-PARTY.txt", licenses::list(&packages)?),
        Entry::text("sbom.cdx.json", sbom.clone()),
    ];
    fs::create_dir_all(&release.directory)?;
    fs::write(release.archive(), archive::pack(&release.name, &entries)?)?;
    let bill = release.directory.join(format!("{}.cdx.json", release.name));
    fs::write(&bill, sbom)?;
    let sums = write_checksums(&release.directory, &[release.archive(), bill])?;
    eprintln!(
        "{}: {} third-party packages\n{sums}",
        release.archive().display(),
        packages.len() - 1
    );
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

/// Formats the checksum for `sha256sum --check`.
fn write_checksums(directory: &Path, files: &[PathBuf]) -> anyhow::Result<String> {
    let mut sums = String::new();
    for path in files {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        sums += &format!("{}  {name}\n", sha256(path)?);
    }
    fs::write(directory.join("SHA256SUMS"), &sums)?;
    Ok(sums)
}

/// Returns the SHA-256 of a file in hexadecimal digits.
pub(crate) fn sha256(file: &Path) -> anyhow::Result<String> {
    let hash = Sha256::digest(fs::read(file)?);
    Ok(hash.iter().map(|byte| format!("{byte:02x}")).collect())
}

/// Default build target of the installed toolchain.
fn host() -> anyhow::Result<String> {
    let mut rustc =
        std::process::Command::new(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    let version = shell::output(rustc.arg("-vV"))?;
    let host = version.lines().find_map(|line| line.strip_prefix("host: "));
    Ok(host.context("rustc does not say its host")?.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checksums_have_the_form_that_sha256sum_reads() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("abc");
        fs::write(&path, "abc").unwrap();
        let sums = write_checksums(directory.path(), &[path]).unwrap();
        assert_eq!(
            sums,
            "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad  abc\n"
        );
        let mut check = std::process::Command::new("sha256sum");
        check
            .args(["--check", "--strict", "SHA256SUMS"])
            .current_dir(directory.path());
        assert!(shell::succeeds(&mut check));
    }
}
