//! Reads metrics from the HTTP API of Prometheus.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use reqwest::Url;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use stanchion_incident::ingest::prometheus::{Metrics, RangeSeries, queries};
use stanchion_incident::{Period, SECOND};

use crate::commands::printable;

/// Time for all queries together.
const TIMEOUT: Duration = Duration::from_secs(120);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const MAX_RESPONSE_BYTES: usize = 32 << 20;
const MAX_SERIES: usize = 10_000;
/// Largest number of steps in a series, and their smallest length in seconds.
const MAX_STEPS: i64 = 360;
const MIN_STEP: i64 = 5;

#[derive(Deserialize)]
struct Response<T> {
    data: Option<T>,
    error: Option<String>,
}

#[derive(Deserialize)]
struct Matrix {
    result: Vec<RangeSeries>,
}

/// Reads the known metrics of a period. Errors contain only the origin of the URL, because its
/// other parts can be secret.
pub(super) async fn read(url: &str, period: &Period) -> anyhow::Result<Metrics> {
    let url = url
        .parse()
        .ok()
        .filter(|url: &Url| matches!(url.scheme(), "http" | "https"));
    let url = url.context("--prometheus must be a URL such as http://10.0.0.1:9090")?;
    // With an unescaped `/`, `?` or `#`, the start of a password is parsed as the port.
    let rest = [Some(url.path()), url.query(), url.fragment()];
    anyhow::ensure!(
        !rest.into_iter().flatten().any(|part| part.contains('@')),
        "percent-encode the special characters in the password of --prometheus"
    );
    let metrics = tokio::time::timeout(TIMEOUT, read_all(&url, period)).await;
    let metrics = metrics
        .context("the queries took more than two minutes")
        .flatten();
    metrics.with_context(|| {
        format!(
            "cannot read metrics from {}",
            url.origin().ascii_serialization()
        )
    })
}

async fn read_all(url: &Url, period: &Period) -> anyhow::Result<Metrics> {
    let client = stanchion_http_client::for_url(url.as_str())
        .connect_timeout(CONNECT_TIMEOUT)
        .build()?;
    let start = period.start / SECOND;
    let end = period.end / SECOND;
    let step = MIN_STEP
        .max((end - start + MAX_STEPS - 1) / MAX_STEPS)
        .to_string();
    let request = |path: &str, parameters: &[(&str, &str)]| {
        let mut url = url.clone();
        url.set_path(&format!(
            "{}/api/v1/{path}",
            url.path().trim_end_matches('/')
        ));
        let times = [("start", start.to_string()), ("end", end.to_string())];
        url.query_pairs_mut()
            .extend_pairs(times)
            .extend_pairs(parameters);
        client.get(url)
    };
    let names: BTreeSet<String> = fetch(request("label/__name__/values", &[])).await?;
    let mut metrics = Metrics::default();
    for query in queries(&names) {
        let matrix = fetch(request(
            "query_range",
            &[("query", &query.promql()), ("step", &step)],
        ))
        .await;
        let Matrix { result } =
            matrix.with_context(|| format!("the query for {} failed", query.metric))?;
        metrics.add(&query, &result, MAX_STEPS as usize + 1);
        ensure!(
            metrics.queries.len() <= MAX_SERIES,
            "it has more than {MAX_SERIES} series of known metrics: select a shorter period"
        );
    }
    ensure!(
        !metrics.points.is_empty(),
        "none of its {} metrics is known and has values in this period: check --since and --until",
        names.len()
    );
    Ok(metrics)
}

async fn fetch<T: DeserializeOwned>(request: reqwest::RequestBuilder) -> anyhow::Result<T> {
    let mut response = request.send().await.map_err(reqwest::Error::without_url)?;
    let status = response.status();
    let mut body = Vec::new();
    ensure!(
        !matches!(status.as_u16(), 401 | 403),
        "the response is {status}: put a valid user and password into the URL"
    );
    while let Some(chunk) = response
        .chunk()
        .await
        .map_err(reqwest::Error::without_url)?
    {
        body.extend_from_slice(&chunk);
        ensure!(
            body.len() <= MAX_RESPONSE_BYTES,
            "a response exceeds 32 MiB: select a shorter period"
        );
    }
    match serde_json::from_slice(&body) {
        Ok(Response {
            error: Some(error), ..
        }) => bail!(
            "{status}: {}",
            printable(&error[..error.floor_char_boundary(300)])
        ),
        Ok(Response {
            data: Some(data), ..
        }) => Ok(data),
        _ => bail!("the response ({status}) is not from Prometheus: give the URL without /api/v1"),
    }
}
