use std::process::Command;

use anyhow::{Context as _, ensure};

use crate::load::number;
use crate::tool;

/// Result of wrk.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Load {
    pub requests: f64,
    pub requests_per_second: f64,
    pub p50_ms: f64,
    pub p99_ms: f64,
    /// Number of failed connections and of responses with a status other than 2xx or 3xx.
    pub errors: u64,
}

impl Load {
    pub(crate) fn successes_per_second(&self) -> f64 {
        self.requests_per_second * (1.0 - number(self.errors) / self.requests.max(1.0))
    }
}

/// Options of a load.
pub(crate) struct Plan<'a> {
    pub url: &'a str,
    /// API key of all requests.
    pub key: Option<&'a str>,
    pub connections: u32,
    pub seconds: u32,
    /// Lua script that creates the requests; empty for GET requests of the URL.
    pub script: &'a str,
}

/// Script that prints the result as JSON, so that the tables of wrk need not be parsed.
const DONE: &str = include_str!("done.lua");

/// Waits until the machine is idle, and runs a load.
pub(crate) fn run(plan: &Plan<'_>) -> anyhow::Result<Load> {
    crate::cpu::settle();
    run_now(plan)
}

/// Runs a load beside whatever else the machine is doing.
pub(crate) fn run_now(plan: &Plan<'_>) -> anyhow::Result<Load> {
    let directory = tempfile::tempdir()?;

    let authorization = plan.key.map_or_else(String::new, |key| {
        format!("wrk.headers[\"Authorization\"] = \"Bearer {key}\"\n")
    });
    let script = directory.path().join("load.lua");
    std::fs::write(&script, authorization + plan.script + DONE)?;
    let mut wrk = Command::new("wrk");
    wrk.args(["--threads", "1", "--timeout", "10s", "--latency"])
        .args(["--connections", &plan.connections.to_string()])
        .args(["--duration", &format!("{}s", plan.seconds)]);
    let text = tool::text(wrk.arg("--script").arg(script).arg(plan.url), "wrk")?;
    let line = text.lines().find_map(|line| line.strip_prefix("lab "));
    let line = line.with_context(|| format!("unexpected output of wrk: {text}"))?;
    Ok(parse(line)?)
}

/// Like [`run`], and fails if a request fails.
pub(crate) fn run_without_errors(plan: &Plan<'_>) -> anyhow::Result<Load> {
    let load = run(plan)?;
    ensure!(
        load.errors == 0,
        "{}: {} requests failed",
        plan.url,
        load.errors
    );
    Ok(load)
}

fn parse(line: &str) -> Result<Load, serde_json::Error> {
    #[derive(serde::Deserialize)]
    struct Line {
        requests: f64,
        duration_us: f64,
        p50_us: f64,
        p99_us: f64,
        errors: u64,
    }
    let line: Line = serde_json::from_str(line)?;
    Ok(Load {
        requests: line.requests,
        requests_per_second: line.requests / line.duration_us * 1e6,
        p50_ms: line.p50_us / 1e3,
        p99_ms: line.p99_us / 1e3,
        errors: line.errors,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_result_of_the_script_is_parsed() {
        let text =
            r#"{"requests":500,"duration_us":2000000,"p50_us":1500,"p99_us":9000,"errors":3}"#;
        let load = parse(text).expect("a line");
        assert_eq!(
            (
                load.requests_per_second,
                load.p50_ms,
                load.p99_ms,
                load.errors
            ),
            (250.0, 1.5, 9.0, 3)
        );
    }
}
