//! Durable writes of single products beside durable inserts of single rows by pgbench.

use super::Bench;
use crate::peers::pgbench;
use crate::peers::wrk::{self, Plan};

const CLIENTS: u32 = 16;
const CREATE: &str = include_str!("create.lua");

pub(super) async fn measure(bench: &mut Bench) -> anyhow::Result<()> {
    let peer = pgbench::inserts(&bench.postgres, CLIENTS, bench.seconds).await?;
    for database in bench.databases() {
        let server = bench.binary.serve(&database.url, &[]).await?;
        let key = bench
            .binary
            .create_key(&database.url, "catalog:write")
            .await?;

        let plan = Plan {
            url: &format!("{}/v1/products", server.base),
            key: Some(&key),
            connections: CLIENTS,
            seconds: bench.seconds,
            script: CREATE,
        };
        let load = wrk::run_without_errors(&plan)?;
        bench.report.note(
            &format!(
                "durable POST of a product, {}, {CLIENTS} clients",
                database.name
            ),
            format!(
                "{:.0}/s, p99 {:.1} ms",
                load.requests_per_second, load.p99_ms
            ),
            format!("pgbench: {peer:.0} inserts/s, {CLIENTS} clients"),
        );
    }
    Ok(())
}
