//! The inbox as a folder: files are added, overwritten, renamed and removed.

use std::fs;
use std::path::PathBuf;

use futures_util::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use stanchion_media::demo::product_image;
use stanchion_testkit::{assert_contains, eventually, id_of, patiently};

use crate::deployment::Deployment;
use crate::process::DEADLINE;

/// Four jobs run at once. With the long timeouts, a busy machine repeats no job.
const CONFIG: &str = "media.inbox = 'file:inbox'
media.webp = false
media.max_per_product = 5
media.directory = 'work'
jobs.concurrency = 8
jobs.cpu_millis = 4000
jobs.memory_mb = 2000
jobs.lease_ms = 60000";

/// The directory of one variant in the inbox.
struct Folder<'a> {
    shop: &'a Deployment,
    sku: &'a str,
    product: String,
}

impl<'a> Folder<'a> {
    async fn new(shop: &'a Deployment, sku: &'a str) -> Self {
        let product = format!("/v1/products/{}", shop.product(sku).await);
        Self::of_variant(shop, sku, product)
    }

    /// `product` is the path of an existing product.
    fn of_variant(shop: &'a Deployment, sku: &'a str, product: String) -> Self {
        let folder = Self { shop, sku, product };
        fs::create_dir(folder.path("")).expect("a directory");
        folder
    }

    fn path(&self, name: &str) -> PathBuf {
        let inbox = self.shop.site.path().join("inbox");
        inbox.join(self.sku).join(name)
    }

    /// Replaces a file in one step, as a bucket does.
    fn write(&self, name: &str, bytes: &[u8]) {
        fs::write(self.path(".new"), bytes).expect("a file");
        fs::rename(self.path(".new"), self.path(name)).expect("a file");
    }

    /// Enqueues the import of a file, and returns the id of the job.
    async fn enqueue(&self, name: &str, mut args: Value) -> String {
        args["sku"] = json!(self.sku);
        args["key"] = json!(format!("{}/{name}", self.sku));
        let job = json!({"kind": "image.import", "queue": "images", "args": args});
        id_of(&self.shop.post("/v1/jobs", job).await).to_owned()
    }

    async fn import(&self, name: &str, args: Value) {
        let job = self.enqueue(name, args).await;
        self.shop.job_in_state(&job, "completed").await;
    }

    /// Writes and imports the photo with this number.
    async fn put(&self, name: &str, number: u8) {
        self.write(name, &photo(number));
        self.import(name, json!({})).await;
    }

    async fn images(&self) -> Vec<Value> {
        let images = self.shop.get(&self.product).await["images"].take();
        serde_json::from_value(images).expect("images")
    }

    /// Waits until the gallery has the photos with these numbers, all of them ready.
    async fn shows(&self, numbers: &[u8]) {
        let shown = async || {
            let images = self.images().await;
            assert!(
                images.iter().all(|image| image["state"] == "ready"),
                "{images:?}"
            );
            let widths = images.iter().map(|image| image["width"].as_u64());
            widths.eq(numbers.iter().map(|number| Some(u64::from(*number))))
        };
        patiently(&format!("{} shows {numbers:?}", self.sku), DEADLINE, shown).await;
    }

    /// Waits until the variant is linked to the photos with these numbers, in the order of the
    /// gallery.
    async fn is_shown_by(&self, numbers: &[u8]) {
        let is_linked = |product: &Value| {
            let mut variants = product["variants"].as_array().into_iter().flatten();
            let variant = variants.find(|variant| variant["sku"] == self.sku);
            let ids = variant.and_then(|variant| variant["image_ids"].as_array());
            let images = product["images"].as_array().into_iter().flatten();
            let own = images.filter(|image| ids.is_some_and(|ids| ids.contains(&image["id"])));
            let widths = own.map(|image| image["width"].as_u64());
            widths.eq(numbers.iter().map(|number| Some(u64::from(*number))))
        };
        self.shop.until(&self.product, is_linked).await;
    }

    async fn edit(&self, index: usize, fields: Value) {
        let path = format!("/v1/images/{}", id_of(&self.images().await[index]));
        self.shop.patch(&path, fields).await;
    }
}

/// Returns a GIF whose width is its number. Its only frame has one pixel.
fn photo(number: u8) -> Vec<u8> {
    let rest = b"\0\x01\0\x80\0\0\0\0\0\xff\xff\xff,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";
    [&b"GIF89a"[..], &[number], rest].concat()
}

#[tokio::test]
async fn the_inbox_behaves_like_a_folder_on_sqlite() {
    behaves_like_a_folder(&Deployment::on_sqlite(CONFIG).await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_inbox_behaves_like_a_folder_on_postgres() {
    behaves_like_a_folder(&Deployment::on_postgres(CONFIG).await).await;
}

async fn behaves_like_a_folder(shop: &Deployment) {
    tokio::join!(
        files_are_sorted_and_replaced(Folder::new(shop, "A").await),
        copies_and_renamed_files_share_an_image(Folder::new(shop, "B").await),
        a_chosen_order_stays(Folder::new(shop, "C").await),
        an_upload_is_never_replaced(Folder::new(shop, "E").await),
        each_variant_gets_the_files_of_its_own_directory(shop),
    );
    the_newest_content_wins(Folder::new(shop, "D").await).await;
}

async fn files_are_sorted_and_replaced(folder: Folder<'_>) {
    let put = async |number| folder.put(&format!("{number}.gif"), number).await;
    join_all([10, 3, 1, 9, 2].map(put)).await;
    folder.shows(&[1, 2, 3, 9, 10]).await;

    // The gallery is full.
    folder.edit(1, json!({"alt": "Back"})).await;
    folder.shows(&[1, 2, 3, 9, 10]).await;
    folder.put("2.gif", 22).await;
    folder.shows(&[1, 22, 3, 9, 10]).await;
    let before = folder.shop.get(&folder.product).await;
    assert_eq!(before["images"][1]["alt"], "Back");

    folder.import("2.gif", json!({})).await;
    folder.write(".DS_Store", b"Bud1");
    folder.import(".DS_Store", json!({})).await;
    folder.write("1.gif", b"These lines are not an image.");
    fs::remove_file(folder.path("3.gif")).expect("a file");
    folder.write("4.gif", &photo(4));
    for (name, reason) in [
        ("1.gif", "not a JPEG"),
        ("3.gif", "has no file"),
        ("4.gif", "5 images"),
    ] {
        let job = folder.enqueue(name, json!({})).await;
        let dead = folder.shop.job_in_state(&job, "dead").await;
        assert_contains(&dead["message"].to_string(), reason);
    }
    assert_eq!(folder.shop.get(&folder.product).await, before);

    // A deleted image leaves a gap, which is no choice of an order.
    let first = format!("/v1/images/{}", id_of(&before["images"][0]));
    folder.shop.delete(&first).await;
    folder.put("1.gif", 1).await;
    folder.shows(&[1, 22, 3, 9, 10]).await;
}

async fn copies_and_renamed_files_share_an_image(folder: Folder<'_>) {
    for (name, number) in [("a.gif", 1), ("b.gif", 2), ("c.gif", 1)] {
        folder.put(name, number).await;
    }
    folder.shows(&[1, 2]).await;
    folder.put("a.gif", 3).await;
    folder.shows(&[3, 2, 1]).await;

    let before = folder.images().await;
    fs::rename(folder.path("a.gif"), folder.path("d.gif")).expect("a file");
    folder.import("d.gif", json!({})).await;
    folder.shows(&[2, 1, 3]).await;
    assert_eq!(folder.images().await[2]["id"], before[0]["id"]);
    folder.put("d.gif", 4).await;
    folder.shows(&[2, 1, 4]).await;

    // Two files exchange their names.
    tokio::join!(folder.put("b.gif", 4), folder.put("d.gif", 2));
    folder.shows(&[4, 1, 2]).await;
}

async fn a_chosen_order_stays(folder: Folder<'_>) {
    folder.put("3.gif", 3).await;
    folder.write("cover.gif", &photo(9));
    folder.import("cover.gif", json!({"position": 0})).await;
    folder.put("2.gif", 2).await;
    folder.put("cover.gif", 8).await;
    folder.shows(&[8, 2, 3]).await;

    folder.edit(2, json!({"position": 1})).await;
    folder.put("1.gif", 1).await;
    folder.put("0.gif", 10).await;
    folder.put("2.gif", 22).await;
    folder.shows(&[8, 3, 22, 10, 1]).await;

    // Two files exchange their contents, and keep their places and texts.
    folder.edit(0, json!({"alt": "Cover"})).await;
    folder.put("cover.gif", 22).await;
    folder.put("2.gif", 8).await;
    folder.shows(&[22, 3, 8, 10, 1]).await;
    let images = folder.images().await;
    assert_eq!(
        [&images[0]["alt"], &images[2]["alt"]],
        [&json!("Cover"), &Value::Null]
    );
}

async fn an_upload_is_never_replaced(folder: Folder<'_>) {
    let path = format!("{}/images", folder.product);
    let upload = folder.shop.request(Method::POST, &path).body(photo(1));
    assert!(
        upload
            .send()
            .await
            .expect("a response")
            .status()
            .is_success()
    );
    folder.put("1.gif", 1).await;
    folder.put("1.gif", 2).await;
    folder.shows(&[1, 2]).await;
    // The only variant of a product needs no links.
    folder.is_shown_by(&[]).await;
}

async fn each_variant_gets_the_files_of_its_own_directory(shop: &Deployment) {
    let variant = |sku: &str| json!({"sku": sku, "options": {"Color": sku}, "regular_price": 100});
    let variants = ["BLUE", "RED"].map(variant);
    let tee = json!({"name": "Tee", "currency": "EUR", "status": "active", "variants": variants});
    let product = format!(
        "/v1/products/{}",
        id_of(&shop.post("/v1/products", tee).await)
    );
    let blue = Folder::of_variant(shop, "BLUE", product.clone());
    let red = Folder::of_variant(shop, "RED", product);
    // The second photo is the same for both.
    red.put("2.gif", 5).await;
    red.put("1.gif", 2).await;
    blue.put("2.gif", 5).await;
    blue.put("1.gif", 1).await;
    blue.shows(&[1, 2, 5]).await;
    blue.is_shown_by(&[1, 5]).await;
    red.is_shown_by(&[2, 5]).await;

    red.put("1.gif", 3).await;
    red.put("2.gif", 6).await;
    blue.shows(&[1, 3, 5, 6]).await;
    blue.is_shown_by(&[1, 5]).await;
    red.is_shown_by(&[3, 6]).await;

    // A lifecycle rule has deleted the file, so the same bytes in another directory are no rename.
    fs::remove_file(blue.path("1.gif")).expect("a file");
    red.put("3.gif", 1).await;
    red.is_shown_by(&[1, 3, 6]).await;
    blue.is_shown_by(&[1, 5]).await;
}

/// The job that has read the old content needs much longer than the one for the new content.
async fn the_newest_content_wins(folder: Folder<'_>) {
    let large = product_image(1).expect("an image");
    folder.write("front", &large);
    let slow = folder.enqueue("front", json!({})).await;
    let job = format!("/v1/jobs/{slow}");
    let has_read = async || {
        let uploads = fs::read_dir(folder.shop.site.path().join("work"));
        let mut uploads = uploads.expect("a directory").flatten();
        uploads.any(|upload| upload.path().join("original").exists())
            || folder.shop.get(&job).await["state"] == "completed"
    };
    eventually("the job has opened the file", DEADLINE, has_read).await;
    folder.put("front", 7).await;
    let slow = folder.shop.job_in_state(&slow, "completed").await;
    assert_eq!(slow["failures"], 0);
    folder.shows(&[7]).await;
}
