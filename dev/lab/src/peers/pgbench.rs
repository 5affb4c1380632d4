use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;
use stanchion_testkit::Postgres;

use crate::tool;

const WRITE: &str = include_str!("write.pgbench.sql");
const TABLE: &str = "CREATE TABLE IF NOT EXISTS lab_writes (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, body text NOT NULL)";

/// Measures durable inserts per second. Each transaction inserts one row with the size of a product.
pub(crate) async fn inserts(server: &Postgres, clients: u32, seconds: u32) -> anyhow::Result<f64> {
    server.psql(TABLE).await;
    let directory = tempfile::tempdir()?;
    let script = directory.path().join("script.sql");
    std::fs::write(&script, WRITE)?;
    let script = script.to_string_lossy();
    let (clients, seconds) = (clients.to_string(), seconds.to_string());
    let file = ["--no-vacuum", "--file", &script];
    let load = ["--client", &clients, "--jobs", "2", "--time", &seconds];
    let text = pgbench(server, &[file.as_slice(), load.as_slice()].concat())?;
    parse(&text).with_context(|| format!("unexpected output of pgbench: {text}"))
}

/// Reads the transactions per second.
fn parse(text: &str) -> Option<f64> {
    let rest = text.lines().find_map(|line| line.strip_prefix("tps = "))?;
    rest.split(' ').next()?.parse().ok()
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
    fn the_rate_is_read() {
        let text = "latency average = 0.735 ms\ninitial connection time = 3.1 ms\ntps = 1360.25 (without it)\n";
        assert_eq!(parse(text), Some(1360.25));
        assert!(parse("pgbench: error").is_none());
    }
}
