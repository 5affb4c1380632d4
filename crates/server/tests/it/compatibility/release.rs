//! The releases that are recorded in `compatibility/releases`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde::{Deserialize, Serialize};
use stanchion_testkit::{TempDir, in_repository};

use super::script::Variables;
use super::shop::{copy, read_text};

pub(super) const THIS_VERSION: &str = env!("CARGO_PKG_VERSION");

/// Contents of `release.json`.
#[derive(Deserialize, Serialize)]
pub(super) struct Release {
    pub(super) version: String,
    pub(super) commit: String,
    /// The sample shop on `sqlite` and on `postgres`.
    pub(super) shops: BTreeMap<String, RecordedShop>,
}

#[derive(Deserialize, Serialize)]
pub(super) struct RecordedShop {
    pub(super) migrations: BTreeMap<String, String>,
    pub(super) api_key: String,
    pub(super) variables: Variables,
}

impl Release {
    /// Returns all releases, oldest first. There is at least one.
    pub(super) fn all() -> Vec<Self> {
        let mut releases: Vec<Self> = Vec::new();
        for entry in fs::read_dir(in_repository("compatibility/releases")).expect("the releases") {
            let directory = entry.expect("an entry").path();
            if directory.is_dir() {
                let record = read_text(&directory.join("release.json"));
                releases.push(serde_json::from_str(&record).expect("a release"));
            }
        }
        assert!(!releases.is_empty(), "run `cargo xtask freeze`");
        releases.sort_by_key(Self::version_numbers);
        releases
    }

    /// Returns the release from which users upgrade to this build. The first release has only
    /// itself.
    pub(super) fn previous() -> Self {
        let mut releases = Self::all();
        if releases.len() > 1 {
            releases.retain(|release| release.version != THIS_VERSION);
        }
        releases.pop().expect("a release")
    }

    fn version_numbers(&self) -> Vec<u32> {
        let parts = self.version.split('.');
        parts.map_while(|part| part.parse().ok()).collect()
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        in_repository(format!("compatibility/releases/{}/{name}", self.version))
    }

    /// Builds the release's commit and returns its binary, which is kept for later runs.
    pub(super) fn build(&self) -> PathBuf {
        let kept = Path::new(env!("CARGO_TARGET_TMPDIR"));
        let binary = kept.join(format!("stanchion-{}", self.commit));
        if binary.exists() {
            return binary;
        }
        let directory = TempDir::new().expect("a directory");
        let tree = directory.path();
        run(Command::new("git")
            .args(["clone", "--quiet", "--shared", "--no-checkout"])
            .arg(in_repository("."))
            .arg(tree));
        run(Command::new("git")
            .args(["checkout", "--quiet", &self.commit])
            .current_dir(tree));

        // `--examples` selects the features of the tests, so that it can reuse their dependencies.
        // It compiles those again whose version or profile has changed since the release.
        let mut cargo = Command::new(env!("CARGO"));
        cargo.args([
            "build",
            "--locked",
            "--profile=test",
            "--bins",
            "--examples",
        ]);
        cargo.env(
            "CARGO_BUILD_BUILD_DIR",
            kept.parent().expect("the build directory"),
        );
        cargo.env("CARGO_TARGET_DIR", tree.join("target"));
        // With a wrapper, our own crates get other file names, so the release's cannot replace
        // those of this commit.
        cargo.env("RUSTC_WORKSPACE_WRAPPER", "env");
        // Cargo has set these for this test. Build scripts that watch them would run again.
        for (name, _) in std::env::vars() {
            if name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_") {
                cargo.env_remove(name);
            }
        }
        cargo.env_remove("OUT_DIR");
        run(cargo.current_dir(tree));

        let partial = binary.with_extension("partial");
        copy(&tree.join("target/debug/stanchion"), &partial);
        fs::rename(partial, &binary).expect("the build directory is writable");
        binary
    }
}

fn run(command: &mut Command) {
    let status = command.status().expect("the tool is installed");
    assert!(status.success(), "{command:?}: {status}");
}
