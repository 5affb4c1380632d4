//! Peak memory of the binary for the worst input of each upload route, against the limit in the
//! Kubernetes manifest.
//!
//! A debug build needs minutes for some of these inputs. Such a test sends a fraction of the input,
//! and multiplies the growth of the memory instead.
#![cfg(target_os = "linux")]

use bytes::Bytes;
use futures_util::future::join_all;
use reqwest::{Method, RequestBuilder};
use serde_json::json;
use stanchion_testkit::{assert_contains, small_or_large};

use crate::audits::meter::status_bytes;
use crate::incidents::PROTOBUF;
use crate::process::{DEADLINE, new_key};
use crate::server::Server;
use crate::site::Site;

const CSV: &str = "/v1/catalog/import?currency=EUR";
const HEADER: &str = "Handle,Title,Variant Price,Body (HTML),Image Src\n";
const NDJSON: &str = "application/x-ndjson";
const JSON: &str = "application/json";
const MIB: usize = 1 << 20;
/// Default of `server.max_streams` and of `server.max_uploads`. Two API keys can use all of them.
const STREAMS: usize = 16;

/// Returns the number of uploads that a test sends at once, and the factor by which it must
/// multiply their memory.
fn streams() -> (usize, u64) {
    small_or_large((STREAMS / 4, 4), (STREAMS, 1))
}

/// Returns the memory limit of the container that runs `serve`.
fn limit() -> u64 {
    let manifest = include_str!("../../../../deploy/kubernetes/stanchion.yaml");
    let (_, server) = manifest
        .split_once("STANCHION_JOBS__EMBEDDED_WORKER")
        .expect("the server");
    let (_, limit) = server.split_once("limits: {memory: ").expect("a limit");
    let (gibibytes, _) = limit.split_once("Gi}").expect("a limit in Gi");
    gibibytes.parse::<u64>().expect("a number") << 30
}

struct Target {
    server: Server,
    keys: [String; 2],
    idle: u64,
    _site: Site,
}

impl Target {
    async fn start() -> Self {
        let site = Site::on_sqlite().await;
        let process = site.serve().envs([
            ("STANCHION_JOBS__EMBEDDED_WORKER", "false"),
            // With huge pages, each new thread adds several MiB, which must not be multiplied.
            ("MIMALLOC_ALLOW_THP", "0"),
            ("STANCHION_TELEMETRY__OTLP_LISTEN_HTTP", "127.0.0.1:0"),
        ]);
        let server = Server::start(process).await;
        let scopes = "catalog:write,stock:write,jobs:enqueue,jobs:work,telemetry:write";
        let server = server.using(&new_key(site.command(&[]), scopes).await);
        let keys = [server.key.clone(), new_key(site.command(&[]), scopes).await];
        let mut target = Self {
            server,
            keys,
            idle: 0,
            _site: site,
        };
        // The first import loads code and fills caches, which must not be multiplied.
        let first = format!("{HEADER}first,First,1,Text,\n");
        assert_contains(
            &target.send(1, CSV, "text/csv", first).await,
            "\"created\":1",
        );
        target.idle = target.peak();
        target
    }

    fn peak(&self) -> u64 {
        status_bytes(self.server.running.pid(), "VmHWM:").expect("a running server")
    }

    /// Sends a body several times at once, and returns the starts of all responses.
    async fn send(
        &self,
        copies: usize,
        path: &str,
        media_type: &str,
        body: impl Into<Bytes>,
    ) -> String {
        let request = || self.server.anonymous(Method::POST, path);
        self.send_with(copies, request, media_type, body.into())
            .await
    }

    async fn send_with(
        &self,
        copies: usize,
        request: impl Fn() -> RequestBuilder,
        media_type: &str,
        body: Bytes,
    ) -> String {
        let send = async |copy: usize| {
            let request = request()
                .bearer_auth(&self.keys[copy % 2])
                .timeout(5 * DEADLINE);
            let request = request
                .header("content-type", media_type)
                .body(body.clone());
            // The server can close the connection of a rejected request before the body is sent.
            let response = request.send().await.ok()?;
            let status = response.status();
            let text = response.text().await.ok()?;
            Some(format!("{status} {text:.600}\n"))
        };
        join_all((0..copies).map(send))
            .await
            .into_iter()
            .flatten()
            .collect()
    }

    /// Checks the peak of an input that is `factor` times as large as the one that was sent.
    #[track_caller]
    fn assert_fits(&self, factor: u64) {
        let peak = self.idle + factor * self.peak().saturating_sub(self.idle);
        eprintln!("peak: {} MiB, idle: {} MiB", peak >> 20, self.idle >> 20);
        assert!(peak < limit(), "{} MiB", peak >> 20);
    }
}

/// Returns a JSON list of almost 1 MiB with the objects that need the most memory for each byte.
fn tiny_objects() -> String {
    let nested = format!("{}0{}", "{\"\":".repeat(20), "}".repeat(20));
    format!("[{}]", vec![nested; 10_000].join(","))
}

#[tokio::test]
async fn csv_rows_of_empty_cells_fit() {
    let (streams, factor) = streams();
    let target = Target::start().await;
    let file = format!("{HEADER}{}\n", ",".repeat(16_000_000));
    let responses = target.send(streams, CSV, "text/csv", file).await;
    target.assert_fits(factor);
    assert_eq!(responses.matches("1,000,000 delimiters").count(), streams);
}

/// The next tests rely on this, and send a single file.
#[tokio::test]
async fn a_csv_file_waits_for_the_one_before() {
    let target = Target::start().await;
    let row = |n: usize| format!("p{n},Lamp {n},1,,\n");
    let rows: String = (0..1_000).map(row).collect();
    // The response starts with the bad row, before the last product is written.
    let first = target.server.request(Method::POST, CSV);
    let first = first.body(format!("{HEADER}a,b,1,,,,x\n{rows}")).send();
    let _running = first.await.unwrap();
    let path = format!("{CSV}&dry_run=true");
    let last = row(999);
    let second = target.send(1, &path, "text/csv", format!("{HEADER}{last}"));
    assert_contains(&second.await, "\"created\":0,\"updated\":0,\"unchanged\":1");
}

#[tokio::test]
async fn csv_cells_of_short_lines_fit() {
    let target = Target::start().await;
    let file = format!("{HEADER}lamp,Lamp,1,\"{}\",\n", "a\n".repeat(MIB / 2));
    let response = target.send(1, CSV, "text/csv", file).await;
    target.assert_fits(1);
    assert_contains(&response, "\"created\":1");
}

/// Imports a file whose `#` stands for a description with a large inline image.
async fn import_large_description(file: &str) -> String {
    let target = Target::start().await;
    let image = "QUJD".repeat(small_or_large(10, 15) * MIB / 4);
    let html = format!("<p>Soft<img src='data:image/png;base64,{image}'>");
    let file = file.replace('#', &html);
    let response = target.send(1, CSV, "text/csv", file).await;
    let growth = target.peak().saturating_sub(target.idle) >> 20;
    assert!(growth < 50, "{growth} MiB");
    response
}

#[tokio::test]
async fn a_description_that_fills_its_row_takes_less_than_50_mib() {
    let response = import_large_description(&format!("{HEADER}lamp,Lamp,1,\"#\",\n")).await;
    assert_contains(&response, "\"created\":1");
}

#[tokio::test]
async fn a_description_that_fills_its_line_takes_less_than_50_mib() {
    let line = json!({"sku": "A", "name": "A", "regular_price": 1, "description_html": "#"});
    let response = import_large_description(&line.to_string()).await;
    assert_contains(&response, "more than 2 MiB");
}

#[tokio::test]
async fn csv_files_of_short_rows_fit() {
    let target = Target::start().await;
    let rows: String = (0..2_000_000 / 16).map(|n| format!("{n},,1,,\n")).collect();
    // The last row ends the import when the index is complete.
    let file = format!("{HEADER}{rows}{}", ",".repeat(1_100_000));
    let response = target.send(1, CSV, "text/csv", file).await;
    target.assert_fits(16);
    assert_contains(&response, "row 125002 has");
}

#[tokio::test]
async fn csv_variants_with_a_large_gallery_fit() {
    let target = Target::start().await;
    let image = |n| format!("lamp,,,,,https://shop.example/{n}{}\n", "a".repeat(1_900));
    let variants = (1..2_000).map(|n| format!("lamp,,1,,{n},\n"));
    let rows: String = (0..50).map(image).chain(variants).collect();
    let header = "Handle,Title,Variant Price,Option1 Name,Option1 Value,Image Src";
    let file = format!("{header}\nlamp,Lamp,1,Size,0,\n{rows}");
    let response = target.send(1, CSV, "text/csv", file).await;
    // Four batches of this size can wait while one is written.
    target.assert_fits(5);
    assert_contains(&response, "\"created\":2000");
}

#[tokio::test]
async fn ndjson_lines_of_the_largest_size_fit() {
    let target = Target::start().await;
    let objects = vec!["{\"\":0}"; 54_000].join(",");
    let texts = json!(vec!["a".repeat(MIB); 15]);
    let line = format!("{{\"sku\":\"A\",\"categories\":{texts},\"unknown\":[{objects}]}}\n");
    let responses = target
        .send(STREAMS, "/v1/catalog/import", NDJSON, line)
        .await;
    target.assert_fits(1);
    assert_eq!(responses.matches("200 OK").count(), STREAMS, "{responses}");
}

#[tokio::test]
async fn ndjson_lines_of_tiny_objects_fit() {
    let target = Target::start().await;
    let line = format!(
        "{{\"sku\":\"A\",\"attributes\":{{\"a\":{}}}}}\n",
        tiny_objects()
    );
    let responses = target.send(1, "/v1/catalog/import", NDJSON, line).await;
    // With enough CPUs, all streams parse a line at the same time.
    target.assert_fits(STREAMS as u64);
    assert_contains(&responses, "more JSON values");
}

#[tokio::test]
async fn stock_counts_with_long_errors_fit() {
    let (streams, factor) = streams();
    let target = Target::start().await;
    let lines = format!("{{\"{}\":1}}\n", "a".repeat(MIB - 10)).repeat(2);
    let responses = target
        .send(streams, "/v1/stock-counts", NDJSON, lines)
        .await;
    target.assert_fits(factor);
    assert_eq!(responses.matches("200 OK").count(), streams, "{responses}");
}

#[tokio::test]
async fn json_bodies_of_tiny_objects_fit() {
    let target = Target::start().await;
    let product = format!("{{\"attributes\":{{\"a\":{}}}}}", tiny_objects());
    let id = target.server.get("/v1/products").await["items"][0]["id"].take();
    let path = format!("/v1/products/{}", id.as_str().unwrap());
    let patch = || {
        target
            .server
            .anonymous(Method::PATCH, &path)
            .header("if-match", "*")
    };
    target.send_with(1, patch, JSON, product.into()).await;
    target.assert_fits(STREAMS as u64);
}

#[tokio::test]
async fn bulk_jobs_of_tiny_items_fit() {
    let (streams, factor) = streams();
    let target = Target::start().await;
    let jobs = format!("{{\"jobs\":[{}0]}}", "0,".repeat(MIB / 2 - 10));
    let responses = target.send(streams, "/v1/jobs/bulk", JSON, jobs).await;
    target.assert_fits(factor);
    assert_contains(&responses, "must have 1 to");
}

#[tokio::test]
async fn the_largest_images_fit() {
    let (streams, factor) = streams();
    let target = Target::start().await;
    let product = json!({"sku": "A", "name": "A", "categories": ["a"], "regular_price": 1, "currency": "EUR"});
    let product = target.server.post("/v1/products", product).await;
    let path = format!("/v1/products/{}/images", product["id"].as_str().unwrap());
    let mut image = Vec::new();
    let encoder = jpeg_encoder::Encoder::new(&mut image, 80);
    encoder
        .encode(&[0; 64], 8, 8, jpeg_encoder::ColorType::Luma)
        .unwrap();
    image.resize(stanchion_media::ImageLimits::default().bytes as usize, 0);
    let responses = target.send(streams, &path, "image/jpeg", image).await;
    target.assert_fits(factor);
    assert_contains(&responses, "202 Accepted");
}

#[tokio::test]
async fn otlp_requests_of_empty_spans_fit() {
    let target = Target::start().await;
    let line = target.server.logs("  OTLP ").await;
    let url = format!("{}/v1/traces", line.rsplit(' ').next().unwrap());
    let field = |number: u8, content: &[u8]| {
        let mut field = vec![number << 3 | 2];
        prost::encode_length_delimiter(content.len(), &mut field).unwrap();
        [field, content.to_vec()].concat()
    };
    // The most spans that a request may have, and an unknown field that fills it up.
    let spans = field(1, &field(2, &field(2, &[]).repeat(399_000)));
    let body = [spans, field(15, &vec![0xff; 3 * MIB])].concat();
    let export = || stanchion_testkit::http_client().post(&url);
    let responses = target.send_with(32, export, PROTOBUF, body.into()).await;
    target.assert_fits(1);
    assert!(
        responses.contains("200 OK") || responses.contains("timed out"),
        "{responses}"
    );
}
