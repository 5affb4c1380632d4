//! Installation of the message brokers, each into its own directory of the tools, and of MongoDB
//! for their examples.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::ensure;

use super::{JDK, MAVEN, is_in_path};
use crate::shell;

/// Package of conda-forge. Debian 12 has version 3.10, which lacks the default delivery limit that
/// the tests check.
const RABBITMQ: &str = "rabbitmq-server=4.*";
/// Package of conda-forge. Debian has none.
const MONGODB: &str = "mongodb=8.*";

pub(super) fn provide_rabbitmq(tools: &Path) -> anyhow::Result<()> {
    let prefix = tools.join("rabbitmq");
    let version = || shell::output(Command::new("rabbitmqctl").arg("version"));
    // testkit prefers the prefix to `PATH`, so an existing prefix must be complete.
    if !prefix.exists() && version().is_ok_and(|version| version.starts_with("4.")) {
        return Ok(());
    }
    provide_conda(&prefix, RABBITMQ)
}

pub(super) fn provide_mongodb(tools: &Path) -> anyhow::Result<()> {
    let prefix = tools.join("mongodb");
    if !prefix.exists() && is_in_path("mongod") {
        return Ok(());
    }
    provide_conda(&prefix, MONGODB)
}

/// Installs a package of conda-forge into its own environment.
pub(super) fn provide_conda(prefix: &Path, package: &str) -> anyhow::Result<()> {
    provide_directory(prefix, package, || {
        ensure!(
            is_in_path("micromamba"),
            "missing: `{package}`; put it into PATH, or install micromamba, which then gets it from conda-forge"
        );
        let mut micromamba = Command::new("micromamba");
        micromamba.args(["create", "--yes", "--quiet", "--channel=conda-forge"]);
        shell::run(micromamba.arg("--prefix").arg(prefix).arg(package))
    })
}

/// Downloads the dependencies of a Maven project into the directory `name`.
pub(super) fn provide_jars(name: &str, project: &str, tools: &Path) -> anyhow::Result<()> {
    JDK.provide(tools)?;
    let directory = tools.join(name);
    provide_directory(&directory, project, || {
        MAVEN.provide(tools)?;
        fs::create_dir_all(&directory)?;
        fs::write(directory.join("pom.xml"), project)?;
        let mut maven = Command::new("mvn");
        maven.args(["--quiet", "--batch-mode", "dependency:copy-dependencies"]);
        shell::run(maven.arg("-DoutputDirectory=.").current_dir(&directory))
    })
}

/// Installs into a new directory, unless it has a complete installation of this `version`. A file
/// marks the completion, because a conda environment cannot be renamed afterwards.
pub(super) fn provide_directory(
    directory: &Path,
    version: &str,
    install: impl FnOnce() -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let mark = directory.join("installed");
    if fs::read_to_string(&mark).is_ok_and(|installed| installed == version) {
        return Ok(());
    }
    eprintln!(
        "{} is missing or outdated; installing it",
        directory.display()
    );
    if directory.exists() {
        fs::remove_dir_all(directory)?;
    }
    install()?;
    Ok(fs::write(mark, version)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_complete_installation_of_the_same_version_is_kept() {
        let tools = tempfile::tempdir().unwrap();
        let directory = tools.path().join("broker");
        let installs = |version, succeeds| {
            let mut was_called = false;
            let result = provide_directory(&directory, version, || {
                was_called = true;
                fs::create_dir(&directory)?;
                ensure!(succeeds, "interrupted");
                Ok(())
            });
            assert_eq!(result.is_ok(), succeeds);
            was_called
        };
        assert!(installs("1", false));
        assert!(installs("1", true));
        assert!(!installs("1", true));
        assert!(installs("2", true));
    }
}
