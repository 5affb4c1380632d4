//! `image.import`, and the jobs that callers cannot touch.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, assert_contains, id_of};

use crate::deployment::Deployment;
use crate::process::{fail, new_key, succeed};
use crate::server::{photo, status};
use crate::webhook::Webhook;

fn import(sku: &str, key: &str) -> Value {
    json!({"kind": "image.import", "queue": "images", "args": {"sku": sku, "key": key}})
}

/// Enqueues the import of a file for the variant `A-1`, and returns the id of the job.
async fn enqueue(shop: &Deployment, key: &str) -> String {
    id_of(&shop.post("/v1/jobs", import("A-1", key)).await).to_owned()
}

#[tokio::test]
async fn a_file_in_the_inbox_waits_for_its_product_and_becomes_an_image() {
    let hook = Webhook::start().await;
    let config = format!("media.inbox = 'file:inbox'\n{}", hook.section("all", "*"));
    let shop = Deployment::on_sqlite(&config).await;
    let inbox = shop.site.path().join("inbox");
    let key = "A-1/Grün 50% #1.jpg";
    std::fs::create_dir_all(inbox.join("A-1")).expect("a directory");
    let lamp = photo(1);
    std::fs::write(inbox.join(key), lamp).expect("a file");
    std::fs::write(inbox.join("A-1/notes.txt"), "These lines are not an image.").expect("a file");

    let early = enqueue(&shop, key).await;
    let path = format!("/v1/jobs/{early}");
    let waiting = shop.until(&path, |job| job["failures"] != 0).await;
    assert_contains(&waiting.to_string(), "no variant has the SKU");
    let product = format!("/v1/products/{}", shop.product("A-1").await);
    shop.job_in_state(&early, "completed").await;
    let mut again = import("A-1", key);
    again["args"]["alt"] = json!("Green lamp");
    again["args"]["position"] = json!(3);
    let again = shop.post("/v1/jobs", again).await;
    shop.job_in_state(id_of(&again), "completed").await;
    let is_ready = |product: &Value| product["images"][0]["state"] == "ready";
    let images = &shop.until(&product, is_ready).await["images"];
    assert_eq!(images.as_array().map(Vec::len), Some(1));
    assert!(images[0]["alt"] == "Green lamp" && images[0]["position"] == 3);
    let image = images[0]["id"].as_str().expect("an id");
    hook.event("image.ready", image).await;
    shop.delete(&format!("/v1/images/{image}")).await;
    hook.event("image.deleted", image).await;

    let mut optional = import("A 1", "A 1/none.jpg");
    optional["args"]["if_exists"] = json!(true);
    let optional = shop.post("/v1/jobs", optional).await;
    shop.job_in_state(id_of(&optional), "completed").await;

    for (key, reason) in [
        ("A-1/notes.txt", "not a JPEG"),
        ("A-1/none.jpg", "has no file"),
        ("../shop.db", "has no file"),
    ] {
        let dead = shop.job_in_state(&enqueue(&shop, key).await, "dead").await;
        assert_contains(&dead["message"].to_string(), reason);
        assert_eq!(dead["attempt"], 1, "{dead}");
        hook.event("job.dead", id_of(&dead)).await;
    }
}

#[tokio::test]
async fn missing_stores_are_outages_that_name_their_settings() {
    let shop =
        Deployment::on_sqlite("media.inbox = 'file:inbox'\nmedia.store = 'file:media'").await;
    let product = format!("/v1/products/{}", shop.product("A-1").await);
    let path = |name| shop.site.path().join(name);
    let rename = |from, to| std::fs::rename(path(from), path(to)).expect("a directory");
    let lamp = photo(1);
    std::fs::write(path("inbox/lamp.jpg"), &lamp).expect("a file");

    rename("inbox", "away");
    let job = enqueue(&shop, "lamp.jpg").await;
    let has_failed = |job: &Value| job["attempts"][0].is_object();
    let failed = shop.until(&format!("/v1/jobs/{job}"), has_failed).await;
    assert_contains(&failed.to_string(), "correct `media.inbox`");
    rename("away", "inbox");
    shop.job_in_state(&job, "completed").await;
    let is_rendered = |product: &Value| product["images"][0]["renditions"][5].is_object();
    let rendered = shop.until(&product, is_rendered).await;
    let check = || shop.command().args(["serve", "--check"]);
    assert_contains(&succeed(check()).await, "`media.inbox` can be read");

    rename("media", "away");
    let url = rendered["images"][0]["renditions"][0]["url"].as_str();
    let url = url.expect("a URL");
    assert_eq!(shop.status(url).await, 503);
    let upload = shop.request(Method::POST, &format!("{product}/images"));
    let upload = upload.header("content-type", "image/jpeg").body(lamp);
    let (status, problem) = upload.status_and_json().await;
    assert_eq!(status, 503, "{problem}");
    assert_contains(&problem.to_string(), "`media.store`");
    assert_contains(&fail(check()).await, "set `media.store`");
    let backup = shop.command().args(["backup", "backup"]);
    assert_contains(&fail(backup).await, "`media.store`");
    assert!(!path("media").exists());
    std::fs::create_dir(path("media")).expect("a mount point without its volume");
    assert_contains(&fail(check()).await, "set `media.store`");
    rename("away", "media");
    assert_eq!(shop.status(url).await, 200);
    shop.wait_for_metric(r#"up{dependency="image_inbox"}"#)
        .await;
}

#[tokio::test]
async fn callers_cannot_reach_internal_jobs_or_import_without_the_scope() {
    let shop = Deployment::on_sqlite("media.inbox = 'file:inbox'").await;
    let post = async |path: &str, body: Value| shop.call(Method::POST, path, &body).await;
    for kind in "message.invalid image.render image.download".split(' ') {
        let job = json!({"kind": kind, "queue": "default"});
        assert_eq!(post("/v1/jobs", job.clone()).await.0, 403, "{kind}");
        let (_, bulk) = post("/v1/jobs/bulk", json!({"jobs": [job]})).await;
        assert_eq!(bulk["results"][0]["problem"]["status"], 403, "{bulk}");
    }
    for queue in ["images", "renditions", "stanchion.events"] {
        let claim = format!("/v1/queues/{queue}/claim");
        assert_eq!(post(&claim, json!({"worker": "w"})).await.0, 403, "{queue}");
        let job = json!({"kind": "mail.send", "queue": queue});
        assert_eq!(post("/v1/jobs", job).await.0, 422, "{queue}");
    }
    for (field, wrong) in [("queue", json!("mail")), ("args", json!({"sku": "A-1"}))] {
        let mut job = import("A-1", "none");
        job[field] = wrong;
        assert_eq!(post("/v1/jobs", job).await.0, 422, "{field}");
    }

    shop.product("A-1").await;
    let dead = enqueue(&shop, "none").await;
    shop.job_in_state(&dead, "dead").await;
    let retry = format!("/v1/jobs/{dead}/retry");
    let key = new_key(shop.command(), "jobs:enqueue,jobs:work,jobs:admin").await;
    let edit = json!({"sku": "B-2"});
    for (path, body) in [
        ("/v1/jobs", import("A-1", "none")),
        (&retry, json!({"edit": edit})),
        ("/v1/jobs/retry", json!({"filter": {}, "edit": edit})),
    ] {
        let request = shop.post_as(&key, path).json(&body);
        assert_eq!(status(request).await, 403, "{path}");
    }
    shop.post(&retry, json!({"edit": edit})).await;
}
