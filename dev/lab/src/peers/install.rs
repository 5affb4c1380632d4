//! Installation of the other programs from the public registries of their languages.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, ensure};

/// A Go program.
pub(crate) struct GoProgram<'a> {
    pub name: &'a str,
    /// Modules with their versions.
    pub modules: &'a [&'a str],
    /// Source file, or the package of the program in one of the modules.
    pub source: Source<'a>,
}

pub(crate) enum Source<'a> {
    File(&'a str),
    Package(&'a str),
}

impl GoProgram<'_> {
    /// Compiles the program in a folder of its own and returns its path.
    pub(crate) fn build(&self, folder: &Path) -> anyhow::Result<PathBuf> {
        let folder = folder.join(self.name);
        std::fs::create_dir_all(&folder)?;
        let package = match self.source {
            Source::File(text) => {
                std::fs::write(folder.join("main.go"), text)?;
                "."
            }
            Source::Package(package) => package,
        };
        eprintln!("{}: download and compile", self.name);
        go(&folder, &["mod", "init", "peer"])?;
        go(&folder, &[&["get"], self.modules].concat())?;
        go(&folder, &["build", "-o", self.name, package])?;
        Ok(folder.join(self.name))
    }
}

fn go(folder: &Path, arguments: &[&str]) -> anyhow::Result<()> {
    let output = Command::new("go")
        .args(arguments)
        .current_dir(folder)
        .output()
        .context("go is missing: install Go 1.26 or newer, https://go.dev/doc/install")?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "go {arguments:?}: {stderr}");
    Ok(())
}

/// Installs a package of npm into `folder`.
pub(crate) fn npm(folder: &Path, package: &str) -> anyhow::Result<()> {
    let status = Command::new("npm")
        .args(["install", "--no-audit", "--no-fund", "--silent", "--prefix"])
        .arg(folder)
        .arg(package)
        .status()
        .context("npm is missing; install nodejs and npm")?;
    ensure!(status.success(), "npm could not install {package}");
    Ok(())
}
