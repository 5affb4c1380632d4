use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;
use stanchion_testkit::Postgres;

use crate::tool;

const WRITE: &str = include_str!("write.pgbench.sql");
const TABLE: &str = include_str!("write_table.sql");
/// Scale factor for 100,000 rows, which is the number of products in the benchmark.
const SCALE: &str = "1";

/// Measures the transactions per second of `pgbench --select-only`.
pub(crate) async fn select_only(
    server: &Postgres,
    clients: u32,
    seconds: u32,
) -> anyhow::Result<f64> {
    Ok(run(server, &["--select-only"], clients, seconds)?.per_second)
}

/// Measures durable inserts per second. Each transaction inserts one row with the size of a product.
pub(crate) async fn inserts(server: &Postgres, clients: u32, seconds: u32) -> anyhow::Result<f64> {
    server.psql(TABLE).await;
    Ok(script(server, WRITE, &[], clients, seconds)?.per_second)
}

/// Result of pgbench.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rate {
    pub per_second: f64,
    /// Mean latency.
    pub latency_ms: f64,
}

/// Measures transactions of a script, with `more` options for pgbench.
pub(crate) fn script(
    server: &Postgres,
    sql: &str,
    more: &[&str],
    clients: u32,
    seconds: u32,
) -> anyhow::Result<Rate> {
    let directory = tempfile::tempdir()?;
    let script = directory.path().join("script.sql");
    std::fs::write(&script, sql)?;
    let script = script.to_string_lossy();
    let arguments = [&["--no-vacuum", "--file", &script], more].concat();
    run(server, &arguments, clients, seconds)
}

/// Creates the tables of pgbench.
pub(crate) fn initialise(server: &Postgres) -> anyhow::Result<()> {
    pgbench(server, &["--initialize", "--quiet", "--scale", SCALE]).map(drop)
}

fn run(server: &Postgres, arguments: &[&str], clients: u32, seconds: u32) -> anyhow::Result<Rate> {
    let (clients, seconds) = (clients.to_string(), seconds.to_string());
    let load = ["--client", &clients, "--jobs", "2", "--time", &seconds];
    let text = pgbench(server, &[arguments, &load].concat())?;
    parse(&text).with_context(|| format!("unexpected output of pgbench: {text}"))
}

fn parse(text: &str) -> Option<Rate> {
    let number = |start: &str| {
        let rest = text.lines().find_map(|line| line.strip_prefix(start))?;
        rest.split(' ').next()?.parse().ok()
    };
    Some(Rate {
        per_second: number("tps = ")?,
        latency_ms: number("latency average = ")?,
    })
}

fn pgbench(server: &Postgres, arguments: &[&str]) -> anyhow::Result<String> {
    let (mut command, port) = (Command::new(binary()), server.port().to_string());
    command.args(["--host", "127.0.0.1", "--port", &port]);
    command.args(["--username", "postgres"]).args(arguments);
    tool::text(command.arg("postgres"), "postgresql")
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
    fn the_rate_and_the_mean_latency_are_read() {
        let text = "latency average = 0.735 ms\ninitial connection time = 3.1 ms\ntps = 1360.25 (without it)\n";
        let rate = parse(text).unwrap();
        assert_eq!((rate.per_second, rate.latency_ms), (1360.25, 0.735));
        assert!(parse("pgbench: error").is_none());
    }
}
