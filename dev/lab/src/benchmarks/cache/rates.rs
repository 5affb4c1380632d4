//! Cached reads of the released binary, beside nginx.

use stanchion_testkit::{Postgres, PostgresOptions};

use super::Options;
use crate::database::Database;
use crate::peers::nginx::Nginx;
use crate::peers::wrk::{self, Plan};
use crate::products::{generate, ids};
use crate::report::Report;
use crate::server::{Binary, Server, get_body};
use crate::summary::{Summary, ratio};

const BY_ID: &str = include_str!("by_id.lua");
/// Number of clients, enough to load two cores.
const CLIENTS: u32 = 32;
const ROUNDS: usize = 3;
const TARGET_RATIO: f64 = 0.6;

pub(super) async fn measure(options: &Options, report: &mut Report) -> anyhow::Result<()> {
    let binary = Binary::build()?;
    let postgres = Postgres::start(PostgresOptions::default()).await;
    for database in Database::ALL {
        let directory = tempfile::tempdir()?;
        let products = directory.path().join("products.ndjson");
        generate(&products, options.variants)?;
        let empty = database.empty(&postgres, directory.path()).await?;
        binary.import(&empty.url, &products).await?;
        let server = binary.serve(&empty.url, &[]).await?;
        let key = binary.create_key(&empty.url, "catalog:read").await?;
        let (cached, theirs) = read_by_id(&server, &key, options.seconds).await?;
        let ratio = ratio(&cached, &theirs);
        let theirs = Summary::of(&theirs).rate();
        report.row(
            &format!("product from the cache, {}", database.title()),
            Summary::of(&cached).rate(),
            format!("{ratio:.2} × {theirs} of nginx"),
            &format!("≥ {TARGET_RATIO} ×"),
            Some(ratio >= TARGET_RATIO),
        );
    }
    Ok(())
}

/// Reads 200 products by their ids. Returns the rates of `server` and of nginx in each round.
async fn read_by_id(
    server: &Server,
    key: &str,
    seconds: u32,
) -> anyhow::Result<(Vec<f64>, Vec<f64>)> {
    let ids = ids(&get_body(server.address(), "/v1/products?limit=200").await?)?;
    let one = format!("/v1/products/{}", ids[0]);
    let nginx = Nginx::start(&get_body(server.address(), &one).await?).await?;
    let quoted: String = ids.iter().map(|id| format!("\"{id}\",")).collect();
    let script = BY_ID.replace("IDS", &quoted);
    let mut cached = Vec::new();
    let mut theirs = Vec::new();
    for _ in 0..ROUNDS {
        for (rates, base) in [(&mut cached, &server.base), (&mut theirs, &nginx.base)] {
            let load = wrk::run_without_errors(&Plan {
                url: &format!("{base}/v1/products/"),
                key: Some(key),
                connections: CLIENTS,
                seconds,
                script: &script,
            })?;
            rates.push(load.requests_per_second);
        }
    }
    Ok((cached, theirs))
}
