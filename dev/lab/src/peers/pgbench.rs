use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;

use crate::tool;

/// Result of pgbench. A transaction is one execution of the whole script.
#[derive(Debug, PartialEq)]
pub(crate) struct Load {
    pub transactions: f64,
    pub transactions_per_second: f64,
}

/// Runs a script with prepared statements in the database of `url`, and returns its transactions
/// per second.
pub(crate) fn run(url: &str, script: &str, clients: u32, seconds: u32) -> anyhow::Result<f64> {
    let load = run_until(url, script, clients, &format!("--time={seconds}"))?;
    Ok(load.transactions_per_second)
}

/// Like [`run`]. `limit` is the option that ends the load, such as `--transactions=1`.
pub(crate) fn run_until(
    url: &str,
    script: &str,
    clients: u32,
    limit: &str,
) -> anyhow::Result<Load> {
    let directory = tempfile::tempdir()?;
    let file = directory.path().join("script.sql");
    std::fs::write(&file, script)?;
    let mut command = Command::new(binary());
    command.args(["--no-vacuum", "--protocol", "prepared", "--jobs", "2"]);
    command.args(["--client", &clients.to_string(), limit]);
    crate::cpu::settle();
    let text = tool::text(command.arg("--file").arg(file).arg(url), "postgresql")?;
    parse(&text).with_context(|| format!("unexpected output of pgbench: {text}"))
}

fn parse(text: &str) -> Option<Load> {
    let number_after = |label: &str| -> Option<f64> {
        let rest = text.lines().find_map(|line| line.strip_prefix(label))?;
        rest.split([' ', '/']).next()?.parse().ok()
    };
    Some(Load {
        transactions: number_after("number of transactions actually processed: ")?,
        transactions_per_second: number_after("tps = ")?,
    })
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
    fn the_count_and_the_rate_are_read() {
        for count in ["16", "16/16"] {
            let text = format!(
                "number of transactions actually processed: {count}\n\
                 initial connection time = 3.1 ms\ntps = 1360.25 (without it)\n"
            );
            let load = Load {
                transactions: 16.0,
                transactions_per_second: 1360.25,
            };
            assert_eq!(parse(&text), Some(load));
        }
        assert!(parse("pgbench: error").is_none());
    }
}
