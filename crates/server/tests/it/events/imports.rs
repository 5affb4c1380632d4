//! `image.import`, and the jobs that callers cannot touch.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_media::demo::product_image;

use super::shop::{Shop, Webhook};
use crate::process::new_key;
use crate::server::status;

fn import(sku: &str, key: &str) -> Value {
    json!({"kind": "image.import", "queue": "images", "args": {"sku": sku, "key": key}})
}

/// Enqueues a job and returns its path.
async fn enqueue(shop: &Shop, job: Value) -> String {
    let enqueued = shop.post("/v1/jobs", job).await;
    format!("/v1/jobs/{}", enqueued["id"].as_str().expect("an id"))
}

#[tokio::test]
async fn a_file_in_the_inbox_waits_for_its_product_and_becomes_an_image() {
    let hook = Webhook::start().await;
    let shop = Shop::on_sqlite(&format!(
        "media.inbox = 'file:inbox'\n{}",
        hook.section("all", "*")
    ))
    .await;
    let (inbox, key) = (shop.directory.path().join("inbox"), "A-1/Grün 50% #1.jpg");
    std::fs::create_dir_all(inbox.join("A-1")).expect("a directory");
    std::fs::write(
        inbox.join(key),
        product_image(1, "lamps").expect("an image"),
    )
    .expect("a file");
    std::fs::write(inbox.join("A-1/notes.txt"), "These lines are not an image.").expect("a file");

    let early = enqueue(&shop, import("A-1", key)).await;
    let waiting = shop.until(&early, |job| job["failures"] != 0).await;
    assert!(
        waiting.to_string().contains("no product has the SKU"),
        "{waiting}"
    );
    let product = format!("/v1/products/{}", shop.product("A-1").await);
    shop.until(&early, |job| job["state"] == "completed").await;
    let again = enqueue(&shop, import("A-1", key)).await;
    shop.until(&again, |job| job["state"] == "completed").await;
    let images = shop
        .until(&product, |product| product["images"][0]["state"] == "ready")
        .await["images"]
        .clone();
    assert_eq!(images.as_array().map(Vec::len), Some(1));
    let image = images[0]["id"].as_str().expect("an id");
    hook.event("image.ready", image).await;
    shop.delete(&format!("/v1/images/{image}")).await;
    hook.event("image.deleted", image).await;

    for (key, reason) in [
        ("A-1/notes.txt", "not a JPEG"),
        ("A-1/none.jpg", "has no file"),
        ("../shop.db", "has no file"),
    ] {
        let dead = shop
            .until(&enqueue(&shop, import("A-1", key)).await, |job| {
                job["state"] == "dead"
            })
            .await;
        assert!(
            dead["message"].to_string().contains(reason) && dead["attempt"] == 1,
            "{dead}"
        );
        hook.event("job.dead", dead["id"].as_str().expect("an id"))
            .await;
    }
}

#[tokio::test]
async fn callers_cannot_reach_internal_jobs_or_import_without_the_scope() {
    let shop = Shop::on_sqlite("media.inbox = 'file:inbox'").await;
    let post = async |path: &str, body: Value| shop.call(Method::POST, path, &body).await;
    for kind in ["event.deliver", "message.invalid", "image.render"] {
        let job = json!({"kind": kind, "queue": "default"});
        assert_eq!(post("/v1/jobs", job.clone()).await.0, 403, "{kind}");
        let (_, bulk) = post("/v1/jobs/bulk", json!({"jobs": [job]})).await;
        assert_eq!(bulk["results"][0]["problem"]["status"], 403, "{bulk}");
    }
    for queue in ["images", "renditions", "stanchion.events"] {
        assert_eq!(
            post(&format!("/v1/queues/{queue}/claim"), json!({"worker": "w"}))
                .await
                .0,
            403,
            "{queue}"
        );
        assert_eq!(
            post("/v1/jobs", json!({"kind": "mail.send", "queue": queue}))
                .await
                .0,
            422,
            "{queue}"
        );
    }
    for (field, wrong) in [("queue", json!("mail")), ("args", json!({"sku": "A-1"}))] {
        let mut job = import("A-1", "none");
        job[field] = wrong;
        assert_eq!(post("/v1/jobs", job).await.0, 422, "{field}");
    }

    shop.product("A-1").await;
    let dead = enqueue(&shop, import("A-1", "none")).await;
    shop.until(&dead, |job| job["state"] == "dead").await;
    let key = new_key(shop.command(), "jobs:work,jobs:admin").await;
    let edit = json!({"sku": "B-2"});
    for (path, body) in [
        ("/v1/jobs", import("A-1", "none")),
        (&format!("{dead}/retry"), json!({"edit": edit})),
        (
            "/v1/dead-letters/replay",
            json!({"filter": {}, "edit": edit}),
        ),
    ] {
        assert_eq!(
            status(shop.server.with(&key, Method::POST, path).json(&body)).await,
            403,
            "{path}"
        );
    }
    shop.post(&format!("{dead}/retry"), json!({"edit": edit}))
        .await;
}
