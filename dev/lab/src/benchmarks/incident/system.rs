//! Records the faults of a small system of Express and Flask services with the official OpenTelemetry instrumentation.

use std::path::Path;
use std::process::Command;

use anyhow::Context as _;
use stanchion_testkit::{Postgres, PostgresOptions, Redis, RedisOptions};
use tempfile::TempDir;

use super::recordings::Labels;
use crate::tool;

const LABELS: &str = include_str!("system/labels.json");
const FILES: [(&str, &str); 7] = [
    ("cart.py", include_str!("system/cart.py")),
    ("labels.json", LABELS),
    ("package.json", include_str!("system/package.json")),
    ("record.py", include_str!("system/record.py")),
    ("requirements.txt", include_str!("system/requirements.txt")),
    ("schema.sql", include_str!("system/schema.sql")),
    ("services.js", include_str!("system/services.js")),
];

/// Adds the recordings that `output` lacks, and their labels.
pub(super) async fn record(output: &Path) -> anyhow::Result<()> {
    let wanted: Labels = serde_json::from_str(LABELS)?;
    let is_present = |name: &String| output.join(format!("{name}.jsonl")).exists();
    if wanted.keys().all(is_present) {
        return Ok(());
    }
    std::fs::create_dir_all(output)?;
    let directory = TempDir::new()?;
    for (name, text) in FILES {
        std::fs::write(directory.path().join(name), text)?;
    }
    for (line, package) in [
        ("npm install --no-audit --ignore-scripts", "nodejs and npm"),
        ("python3 -m venv venv", "python3 and python3-venv"),
        ("venv/bin/pip install -r requirements.txt", "python3-venv"),
    ] {
        let mut shell = Command::new("sh");
        tool::text(shell.args(["-c", line]).current_dir(&directory), package)
            .with_context(|| format!("cannot run `{line}`, which needs {package}"))?;
    }
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let redis = Redis::start(RedisOptions::default()).await;
    eprintln!("recording the system, for about ten minutes");
    let mut python = Command::new(directory.path().join("venv/bin/python"));
    python.arg(directory.path().join("record.py")).arg(output);
    tool::text(python.args([postgres.url(), redis.url()]), "python3").map(drop)
}
