//! Other tools that benchmarks run.

use std::process::Command;

use anyhow::{Context as _, ensure};

/// Runs a command to its end, and returns its standard output. `package` is the name under which
/// the tool is installed.
pub(crate) fn bytes(command: &mut Command, package: &str) -> anyhow::Result<Vec<u8>> {
    let tool = command.get_program().display().to_string();
    let missing = || format!("cannot start {tool}; install {package}");
    let output = command.output().with_context(missing)?;
    ensure!(
        output.status.success(),
        "{tool} failed: {}",
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
    );
    Ok(output.stdout)
}

/// Like [`bytes`], for a tool that prints text.
pub(crate) fn text(command: &mut Command, package: &str) -> anyhow::Result<String> {
    Ok(String::from_utf8_lossy(&bytes(command, package)?).into_owned())
}
