//! The jobs of images during an outage of the object store.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, assert_contains, assert_lacks, id_of, on_both_databases};

use crate::deployment::Deployment;
use crate::server::photo;
use crate::site::Site;

on_both_databases! {
    an_outage_of_the_store_uses_no_attempts
    an_unreadable_file_of_the_inbox_is_no_outage
}

const CONFIG: &str = "media.inbox = 'file:inbox'
media.store = 'file:media'
media.webp = false";

async fn an_outage_of_the_store_uses_no_attempts(site: Site) {
    let mut shop = Deployment::start(site, CONFIG).await;
    shop.set_switch("queue.renditions", false).await;
    // A claim from before the pause could still take the job, and render it before the outage.
    shop.server.stop().await;
    shop.server = shop.serve(shop.command()).await;
    let product = format!("/v1/products/{}", shop.product("A").await);
    let path = |name| shop.site.path().join(name);
    shop.site.write("inbox/lamp.jpg", photo(1));
    let upload = shop.request(Method::POST, &format!("{product}/images"));
    let (_, upload) = upload.body(photo(2)).status_and_json().await;

    std::fs::rename(path("media"), path("away")).expect("a directory");
    shop.set_switch("queue.renditions", true).await;
    let args = json!({"sku": "A", "key": "lamp.jpg"});
    let policy = json!({"max_attempts": 1});
    let import = json!({"kind": "image.import", "queue": "images", "args": args, "policy": policy});
    let import = shop.post("/v1/jobs", import).await;
    let jobs = [upload["job_id"].as_str().expect("an id"), id_of(&import)];
    for id in jobs {
        let has_run = |job: &Value| job["attempts"][0].is_object();
        let job = shop.until(&format!("/v1/jobs/{id}"), has_run).await;
        assert_eq!(job["failures"], 0, "{job}");
        assert_eq!(job["attempts"][0]["reason"], "error");
        assert_contains(&job["attempts"][0]["message"].to_string(), "`media.store`");
    }

    // A volume that is gone can leave an empty directory.
    std::fs::create_dir(path("media")).expect("a directory");
    for id in jobs {
        let has_seen_it = |job: &Value| job["attempts"].to_string().contains("this shop's images");
        let has_run = |job: &Value| has_seen_it(job) || job["state"] == "dead";
        let job = shop.until(&format!("/v1/jobs/{id}"), has_run).await;
        assert!(has_seen_it(&job) && job["failures"] == 0, "{job}");
    }

    let metrics = shop.server.scrape().await;
    assert_lacks(&metrics, r#"outcome="rendered"} 1"#);

    std::fs::rename(path("away"), path("media")).expect("a directory");
    for id in jobs {
        let has_ended = |job: &Value| job["state"] == "completed" || job["state"] == "dead";
        let job = shop.until(&format!("/v1/jobs/{id}"), has_ended).await;
        assert_eq!(job["state"], "completed", "{job}");
    }
    let is_ready = |product: &Value| (0..2).all(|n| product["images"][n]["state"] == "ready");
    shop.until(&product, is_ready).await;
}

async fn an_unreadable_file_of_the_inbox_is_no_outage(site: Site) {
    let shop = Deployment::start(site, CONFIG).await;
    shop.product("A").await;
    shop.site.write("inbox/lamp.jpg", photo(1));
    let args = json!({"sku": "A", "key": "lamp.jpg/below-a-file.jpg"});
    let policy = json!({"max_attempts": 1});
    let import = json!({"kind": "image.import", "queue": "images", "args": args, "policy": policy});
    let import = shop.post("/v1/jobs", import).await;
    let path = format!("/v1/jobs/{}", id_of(&import));
    let job = shop
        .until(&path, |job| job["attempts"][0].is_object())
        .await;
    assert_eq!(job["state"], "dead", "{job}");
}
