//! Autoscaling of the worker processes for images.

use serde_json::json;
use stanchion_testkit::{eventually, patiently};

use super::client::{ImagesClient, image_id, lamp};
use crate::process::{DEADLINE, terminate};
use crate::work::metrics_at;

const IMAGES: u64 = 24;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_number_of_workers_follows_the_images_and_no_job_is_interrupted() {
    let client = ImagesClient::with_setting("STANCHION_JOBS__EMBEDDED_WORKER", "false").await;
    let product = client.product("A-1").await;
    let mut images = Vec::new();
    for seed in 0..IMAGES {
        let taken = client.upload(&product, lamp(seed)).await;
        images.push(image_id(&taken).to_owned());
    }
    let supervisor = client
        .work()
        .args(["--min", "1", "--max", "3"])
        // With the short lease of other tests, a busy machine would interrupt jobs.
        .env("STANCHION_JOBS__LEASE_MS", "60000")
        .env("STANCHION_JOBS__DRAIN_SECONDS", "1")
        .env("STANCHION_JOBS__SCALE_DOWN_DELAY_SECONDS", "2")
        .start();
    let line = supervisor.wait_for_line("metrics    http", DEADLINE).await;
    let runs = |count: u32| {
        let line = &line;
        move || async move {
            let running = format!("stanchion_jobs_workers{{state=\"running\"}} {count}");
            metrics_at(line).await.lines().any(|line| line == running)
        }
    };
    eventually("the maximum number of workers runs", DEADLINE, runs(3)).await;
    for image in &images {
        client.rendered(image, 6).await;
    }
    patiently("only one worker is left", DEADLINE, runs(1)).await;
    let shown = metrics_at(&line).await;
    for how in ["died", "killed", "not_started"] {
        let none = format!("stanchion_jobs_worker_deaths_total{{outcome=\"{how}\"}} 0");
        assert!(shown.lines().any(|line| line == none), "{shown}");
    }
    let jobs = client.get("/v1/jobs?queue=renditions&limit=100").await;
    let jobs = jobs["items"].as_array().expect("jobs");
    assert_eq!(jobs.len() as u64, 2 * IMAGES, "each as JPEG and as WebP");
    for job in jobs {
        let ended = [&job["state"], &job["attempt"], &job["lost_leases"]];
        assert_eq!(ended, [&json!("completed"), &json!(1), &json!(0)], "{job}");
    }
    terminate(&supervisor).await;
}
