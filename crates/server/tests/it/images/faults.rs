//! Failures of workers, render processes and the object store.

use std::fs;

use jpeg_encoder::{ColorType, Encoder};
use reqwest::StatusCode;
use serde_json::{Value, json};
use stanchion_images::{QUEUE, RenderImage};
use stanchion_jobs::backend::{Claim, Holder, Quota};
use stanchion_jobs::{LeaseId, Outcome, Priority, Settlement};
use stanchion_testkit::{Process, S3, eventually, small_or_large};

use super::client::{ImagesClient, image_id, in_cloud};
use super::samples::{empty_scans, png};
use crate::process::{DEADLINE, succeed};
use crate::server::photo;

/// Returns an image whose rendering takes long enough to be interrupted.
fn large(seed: u8) -> Vec<u8> {
    let create: fn(u8) -> Vec<u8> = small_or_large(|_| gray(), noise);
    create(seed)
}

/// Has as many pixels as [`noise`], but the test need not encode them.
fn gray() -> Vec<u8> {
    let side = 5_000;
    let mut image = empty_scans(side, 3, &[[3, 0, 0]]);
    // libjpeg-turbo rejects a scan without data. A zero bit makes a block equal to the one before.
    let blocks = 3 * usize::from(side / 8).pow(2);
    let end_marker = image.split_off(image.len() - 2);
    [image, vec![0; blocks.div_ceil(8)], end_marker].concat()
}

fn noise(seed: u8) -> Vec<u8> {
    let width = 6_000_u16;
    let height = 4_000_u16;
    let length = usize::from(width) * usize::from(height) * 3;
    let pattern: Vec<u8> = (0..251).map(|n| n ^ seed).collect();
    let mut pixels = pattern.repeat(length.div_ceil(pattern.len()));
    pixels.truncate(length);
    let mut bytes = Vec::new();
    let encoder = Encoder::new(&mut bytes, 90);
    encoder
        .encode(&pixels, width, height, ColorType::Rgb)
        .expect("encoded");
    bytes
}

/// Returns the process ids of the render processes of a server.
fn renderers(server: u32) -> Vec<u32> {
    let tasks = fs::read_dir(format!("/proc/{server}/task"))
        .into_iter()
        .flatten();
    let children =
        tasks.filter_map(|task| fs::read_to_string(task.ok()?.path().join("children")).ok());
    let children: String = children.collect();
    children
        .split_whitespace()
        .filter_map(|pid| pid.parse().ok())
        .collect()
}

/// Waits for a render process.
async fn renderer(server: u32) -> u32 {
    eventually("an image is being rendered", DEADLINE, || async {
        !renderers(server).is_empty()
    })
    .await;
    renderers(server)[0]
}

async fn kill(pid: u32) {
    succeed(Process::new("kill").args(["-9", &pid.to_string()])).await;
}

#[tokio::test]
async fn a_render_process_has_resource_limits_and_ends_with_its_worker() {
    let bytes = large(1);
    let mut client =
        ImagesClient::with_setting("STANCHION_MEDIA__RENDER_TIMEOUT_MS", "30000").await;
    let product = client.product("A-1").await;
    let taken = client.upload(&product, bytes).await;
    let image = image_id(&taken);
    let child = renderer(client.server.running.pid()).await;
    let limits = || fs::read_to_string(format!("/proc/{child}/limits")).expect("limits");
    eventually("the process has set its limits", DEADLINE, || async {
        !limits().contains("Max address space         unlimited")
    })
    .await;
    let limits = limits();
    for (name, bound) in [
        ("Max address space", 2_000_000_000),
        ("Max cpu time", 32),
        ("Max file size", 64 << 20),
        ("Max core file size", 0),
        ("Max open files", 32),
    ] {
        let line = limits.lines().find_map(|line| line.strip_prefix(name));
        let hard = line.and_then(|line| line.split_whitespace().nth(1));
        let hard: u64 = hard.and_then(|hard| hard.parse().ok()).expect(&limits);
        assert!(hard <= bound, "{name}: {hard}");
    }
    // In a container, the server has a filter too, which the process inherits.
    let filters = |pid: u32| {
        let status = fs::read_to_string(format!("/proc/{pid}/status")).expect("a status");
        let lines = status.lines().filter(|line| line.starts_with("Seccomp"));
        lines.collect::<String>()
    };
    let inherited = filters(client.server.running.pid());
    eventually("the process is in its sandbox", DEADLINE, || async {
        filters(child) != inherited
    })
    .await;
    let environment = fs::read_to_string(format!("/proc/{child}/environ")).expect("variables");
    assert!(!environment.contains("STANCHION_"), "{environment}");
    client.server.running.sigkill();
    eventually("the render process has ended", DEADLINE, || async {
        !fs::exists(format!("/proc/{child}/stat")).is_ok_and(|is_there| is_there)
    })
    .await;
    client.restart().await;
    client.rendered(image, 6).await;
    let job = client.get(&format!("/v1/jobs/{image}")).await;
    assert_eq!(job["lost_leases"], 1, "{job}");
}

#[tokio::test]
async fn an_image_that_crashes_two_processes_is_quarantined() {
    let bytes = large(2);
    let client = ImagesClient::open().await;
    let product = client.product("A-1").await;
    let taken = client.upload(&product, bytes).await;
    let image = image_id(&taken);
    let server = client.server.running.pid();
    let first = renderer(server).await;
    kill(first).await;
    eventually("the next attempt renders", DEADLINE, || async {
        renderers(server).first().is_some_and(|pid| *pid != first)
    })
    .await;
    kill(renderers(server)[0]).await;
    let dead = client.job_in_state(image, "dead").await;
    assert_eq!(dead["reason"], "poison", "{dead}");
    assert_eq!(dead["attempts"][0]["reason"], "crash", "{dead}");
    client.image_is(image, "failed").await;
    let good = client.upload(&product, photo(6)).await;
    client.rendered(image_id(&good), 3).await;
    // The image is valid, so it is rendered when its job is requeued.
    let poison = json!({"filter": {"queue": "renditions", "reason": "poison"}});
    client.post("/v1/jobs/retry", poison).await;
    client.image_is(image, "ready").await;
    client.rendered(image, 6).await;
}

#[tokio::test]
async fn an_image_fails_if_its_job_is_completed_without_rendering() {
    let client = ImagesClient::with_setting("STANCHION_JOBS__EMBEDDED_WORKER", "false").await;
    let product = client.product("A-1").await;
    let taken = client.upload(&product, photo(7)).await;
    let image = image_id(&taken);
    let jobs = client.jobs().await;
    let holder = Holder {
        worker: "other".parse().expect("a name"),
        lease: LeaseId(jobs.next_id().0),
        lease_for: DEADLINE,
    };
    let quota = Quota {
        queue: QUEUE.parse().expect("a name"),
        priority: Priority::NORMAL,
        jobs: 1,
    };
    let claim = Claim {
        holder,
        quotas: vec![quota],
        max_jobs: 1,
        starts: true,
    };
    let fence = jobs.job_store().claim(claim).await.expect("a claim")[0].fence;
    assert_eq!(fence.job.to_string(), taken["job_id"]);
    let completed = Settlement {
        fence,
        outcome: Outcome::Completed(None),
    };
    jobs.job_store()
        .settle(vec![completed])
        .await
        .expect("a commit");
    client.image_is(image, "failed").await;
}

#[tokio::test]
#[ignore = "needs moto (S3)"]
async fn an_upload_gets_503_and_leaves_no_file_if_s3_is_unreachable() {
    let cloud = S3::start().await;
    let on_s3 = |process| in_cloud(process, cloud.url("images"), cloud.settings());
    let client = ImagesClient::with(on_s3).await;
    let product = client.product("A-1").await;
    drop(cloud);
    let rejected = client.send_image(&product, photo(8)).await;
    assert_eq!(rejected.status(), StatusCode::SERVICE_UNAVAILABLE);
    let problem: Value = rejected.json().await.expect("JSON");
    assert_eq!(problem["type"], "/problems/unavailable", "{problem}");
    client.assert_no_temporary_files();
    let shown = client.get(&format!("/v1/products/{product}")).await;
    assert_eq!(shown["images"], json!([]));
}

async fn enqueue(client: &ImagesClient, args: &Value) -> String {
    let args = serde_json::from_value(args.clone()).expect("arguments");
    let enqueued = client
        .jobs()
        .await
        .enqueue::<RenderImage>(None, &args)
        .await;
    enqueued.expect("a commit").id().to_string()
}

#[tokio::test]
async fn a_job_cannot_render_another_original_or_size_or_a_deleted_image() {
    let mut client = ImagesClient::with_setting("STANCHION_JOBS__EMBEDDED_WORKER", "false").await;
    let kept = client.product("A-1").await;
    let deleted = client.product("A-2").await;
    let mut waiting = Vec::new();
    for (product, seed) in [(&kept, 9), (&deleted, 10)] {
        let taken = client.upload(product, photo(seed)).await;
        waiting.push(client.job_of(&taken).await);
    }
    let [mut forged, gone] = [0, 1].map(|index: usize| waiting[index]["args"].clone());
    let mut narrow = forged.clone();
    narrow["task"]["recipe"]["widths"] = json!([1]);
    forged["task"]["original"] = gone["task"]["original"].clone();
    client.delete(&format!("/v1/products/{deleted}")).await;
    client.wait_for_files(1).await;
    let forged = enqueue(&client, &forged).await;
    let narrow = enqueue(&client, &narrow).await;
    let gone = enqueue(&client, &gone).await;
    client.restart().await;
    client.job_in_state(&gone, "completed").await;
    let dead = client.job_in_state(&forged, "dead").await;
    assert_eq!(dead["reason"], "permanent", "{dead}");
    client.job_in_state(&narrow, "completed").await;
    let image = waiting[0]["args"]["image"].as_str().expect("an id");
    client.rendered(image, 6).await;
}

#[tokio::test]
async fn a_worker_with_other_widths_completes_an_image_in_the_widths_that_it_has() {
    let mut client = ImagesClient::with(|process| {
        process
            .env("STANCHION_MEDIA__WIDTHS", "100, 1400")
            .env("STANCHION_MEDIA__WEBP", "false")
    })
    .await;
    let product = client.product("A-1").await;
    let taken = client.upload(&product, png(1_500, 30)).await;
    client.rendered(image_id(&taken), 2).await;
    let mut webp = client.job_of(&taken).await["args"].take();
    webp["task"]["encoding"] = json!("webp");
    client.server.stop().await;
    enqueue(&client, &webp).await;
    client.restart().await;
    let image = client.rendered(image_id(&taken), 4).await;
    let renditions = image["renditions"].as_array().expect("renditions");
    let widths: Vec<_> = renditions.iter().map(|one| &one["width"]).collect();
    assert_eq!(widths, [1_400, 100, 1_400, 100]);
}
