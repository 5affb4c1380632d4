use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;

use crate::tool;

/// Runs a script with prepared statements in the database of `url`, and returns its transactions
/// per second.
pub(crate) fn run(url: &str, script: &str, clients: u32, seconds: u32) -> anyhow::Result<f64> {
    let directory = tempfile::tempdir()?;
    let file = directory.path().join("script.sql");
    std::fs::write(&file, script)?;
    let mut command = Command::new(binary());
    command.args(["--no-vacuum", "--protocol", "prepared", "--jobs", "2"]);
    command.args([
        "--client",
        &clients.to_string(),
        "--time",
        &seconds.to_string(),
    ]);
    crate::cpu::settle();
    let text = tool::text(command.arg("--file").arg(file).arg(url), "postgresql")?;
    parse(&text).with_context(|| format!("unexpected output of pgbench: {text}"))
}

/// Reads the transactions per second.
fn parse(text: &str) -> Option<f64> {
    let rest = text.lines().find_map(|line| line.strip_prefix("tps = "))?;
    rest.split(' ').next()?.parse().ok()
}

/// Finds pgbench. Debian installs it in a directory that is not in `PATH`.
fn binary() -> PathBuf {
    let debian = Path::new("/usr/lib/postgresql");
    let versions = std::fs::read_dir(debian).into_iter().flatten().flatten();
    let beside = versions
        .map(|version| version.path().join("bin/pgbench"))
        .find(|path| path.exists());
    beside.unwrap_or_else(|| "pgbench".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_is_read() {
        let text = "latency average = 0.735 ms\ninitial connection time = 3.1 ms\ntps = 1360.25 (without it)\n";
        assert_eq!(parse(text), Some(1360.25));
        assert!(parse("pgbench: error").is_none());
    }
}
