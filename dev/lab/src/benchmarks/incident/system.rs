//! Records the faults of a small system of Express and Flask services with the official
//! OpenTelemetry instrumentation.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use anyhow::Context as _;
use serde::de::IgnoredAny;
use stanchion_testkit::{Postgres, PostgresOptions, Process, Redis, RedisOptions};
use tempfile::TempDir;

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

/// Whether a draw is recorded beside a process that keeps one core busy.
pub(super) fn is_busy(draw: u32) -> bool {
    draw.is_multiple_of(2)
}

/// Adds the recordings that `output/1` to `output/DRAWS` lack, and their labels.
pub(super) async fn record(output: &Path, draws: u32) -> anyhow::Result<()> {
    let wanted: BTreeMap<String, IgnoredAny> = serde_json::from_str(LABELS)?;
    let is_complete = |draw: &u32| {
        let is_present = |name| output.join(format!("{draw}/{name}.jsonl")).exists();
        wanted.keys().all(is_present)
    };
    let missing: Vec<_> = (1..=draws).filter(|draw| !is_complete(draw)).collect();
    if missing.is_empty() {
        return Ok(());
    }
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
    for draw in missing {
        eprintln!("recording draw {draw} of the system, for about ten minutes");
        let output = output.join(draw.to_string());
        std::fs::create_dir_all(&output)?;
        let _busy = is_busy(draw).then(|| {
            Process::new("sh")
                .args(["-c", "while :; do :; done"])
                .start()
        });
        let mut python = Command::new(directory.path().join("venv/bin/python"));
        python.arg(directory.path().join("record.py")).arg(output);
        tool::text(python.args([postgres.url(), redis.url()]), "python3")?;
    }
    Ok(())
}
