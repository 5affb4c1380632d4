//! Installation of the other tools from the public registries of their languages.

use std::path::{Path, PathBuf};
use std::process::Command;

use stanchion_testkit::in_repository;

use crate::tool;

/// The release of graphile-worker that all benchmarks use.
pub(crate) const GRAPHILE_WORKER: &str = "graphile-worker@0.18";

/// A binary that is built from Go source.
pub(crate) struct GoBinary<'a> {
    pub name: &'a str,
    /// Modules with their versions.
    pub modules: &'a [&'a str],
    /// Source file, or the package of the binary in one of the modules.
    pub source: Source<'a>,
}

pub(crate) enum Source<'a> {
    File(&'a str),
    Package(&'a str),
}

impl GoBinary<'_> {
    /// Compiles the binary in a directory of its own and returns its path.
    pub(crate) fn build(&self, directory: &Path) -> anyhow::Result<PathBuf> {
        let directory = directory.join(self.name);
        std::fs::create_dir_all(&directory)?;
        let package = match self.source {
            Source::File(text) => {
                std::fs::write(directory.join("main.go"), text)?;
                "."
            }
            Source::Package(package) => package,
        };
        eprintln!("{}: download and compile", self.name);
        go(&directory, &["mod", "init", "peer"])?;
        go(&directory, &[&["get"], self.modules].concat())?;
        go(&directory, &["build", "-o", self.name, package])?;
        Ok(directory.join(self.name))
    }
}

fn go(directory: &Path, arguments: &[&str]) -> anyhow::Result<()> {
    let mut go = Command::new("go");
    go.args(arguments).current_dir(directory);
    tool::text(&mut go, "Go 1.26 or newer, https://go.dev/doc/install").map(drop)
}

/// Installs a package of npm into `directory`.
pub(crate) fn npm(directory: &Path, package: &str) -> anyhow::Result<()> {
    let mut npm = Command::new("npm");
    // No peer needs its install scripts, and one of them compiles C++ for minutes.
    npm.args(["install", "--ignore-scripts"]);
    npm.args(["--no-audit", "--no-fund", "--silent", "--prefix"]);
    tool::text(npm.arg(directory).arg(package), "nodejs and npm").map(drop)
}

/// Installs our Node.js and Python clients into `directory`, with further packages for each. The
/// Python interpreter is then `venv/bin/python`.
pub(crate) fn clients(
    directory: &Path,
    npm_packages: &[&str],
    python_packages: &[&str],
) -> anyhow::Result<()> {
    let mut shell = Command::new("sh");
    shell.args(["-c", include_str!("install_clients.sh"), "install"]);
    shell.arg(in_repository("clients"));
    shell.args([npm_packages.join(" "), python_packages.join(" ")]);
    tool::text(shell.current_dir(directory), "npm and python3-venv").map(drop)
}

/// Installs a package of conda-forge into the new environment `prefix`.
pub(crate) fn conda(prefix: &Path, package: &str) -> anyhow::Result<()> {
    let mut micromamba = Command::new("micromamba");
    micromamba.args(["create", "--yes", "--quiet", "--channel=conda-forge"]);
    micromamba.arg("--prefix").arg(prefix).arg(package);
    tool::text(&mut micromamba, "micromamba").map(drop)
}
