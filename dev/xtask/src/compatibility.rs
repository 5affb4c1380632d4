//! `cargo xtask freeze` records a release in `compatibility/releases`, and `cargo xtask breaking`
//! compares the API with those releases.

use anyhow::ensure;

use crate::metadata::Metadata;
use crate::shell::{self, git};
use crate::test::go_tool;

const RELEASES: &str = "compatibility/releases";
const OASDIFF: &str = "github.com/oasdiff/oasdiff@v1.39.0";

pub(crate) fn freeze() -> anyhow::Result<()> {
    let changes = git(&["status", "--porcelain"])?;
    ensure!(
        changes.is_empty(),
        "commit these changes first, because later upgrade tests build the recorded commit:\n{changes}"
    );
    let commit = git(&["rev-parse", "HEAD"])?;
    let mut test = shell::cargo(
        "test --locked --package stanchion --test it -- --ignored compatibility::record::",
    );
    shell::run(shell::isolate(&mut test).env("STANCHION_FREEZE", commit.trim()))?;
    let recorded = git(&["status", "--porcelain", RELEASES])?;
    ensure!(!recorded.is_empty(), "the test has recorded nothing");
    eprintln!("add these files in a new commit:\n{recorded}");
    Ok(())
}

pub(crate) fn find_breaking_changes() -> anyhow::Result<()> {
    let tools = Metadata::load()?.target_directory.join("tools");
    let documents = git(&["ls-files", &format!("{RELEASES}/*/openapi.json")])?;
    ensure!(!documents.is_empty(), "{RELEASES} has no release");
    for document in documents.lines() {
        let mut oasdiff = go_tool("oasdiff", OASDIFF, &tools)?;
        oasdiff.args(["breaking", document, "docs/openapi.json"]);
        oasdiff.args(["--config", "compatibility/oasdiff.yaml"]);
        shell::run(oasdiff.current_dir(shell::root()))?;
    }
    Ok(())
}
