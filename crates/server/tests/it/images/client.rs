//! A server with its images in a directory, and a client with a key for all requests on images.

use std::ops::Deref;
use std::path::{Path, PathBuf};

use reqwest::header::{CONTENT_TYPE, ETAG, IF_NONE_MATCH, IF_RANGE, RANGE};
use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use stanchion_jobs::Jobs;
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_media::demo::product_image;
use stanchion_store::{Store, StoreConfig};
use stanchion_testkit::{Fetch as _, Process, eventually, small_or_large};

use super::samples::{exif, jpeg_with, scene};
use crate::deployment::Deployment;
use crate::process::{Arguments as _, DEADLINE, stanchion};
use crate::site::Site;
use crate::work::work;

/// Media type of the bodies that [`form`] returns.
pub(super) const FORM: &str = "multipart/form-data; boundary=border";

pub(super) struct ImagesClient(Deployment);

impl Deref for ImagesClient {
    type Target = Deployment;

    fn deref(&self) -> &Deployment {
        &self.0
    }
}

impl ImagesClient {
    pub(super) async fn open() -> Self {
        Self::with(|process| process).await
    }

    /// Starts the server with a changed configuration.
    pub(super) async fn with(change: impl FnOnce(Process) -> Process) -> Self {
        let site = Site::on_sqlite().await;
        let command = change(Self::quick(site.command(&[])));
        let scopes = "catalog:read,catalog:write,jobs:admin,jobs:enqueue,jobs:work";
        Self(
            Deployment::run(command, site)
                .await
                .with_scopes(scopes)
                .await,
        )
    }

    /// Starts the server with one environment variable.
    pub(super) async fn with_setting(name: &str, value: &str) -> Self {
        Self::with(|process| process.env(name, value)).await
    }

    /// Returns the command of a supervisor whose workers render the images of this server.
    pub(super) fn work(&self) -> Process {
        Self::quick(work(self.site.path()))
    }

    /// Sets short intervals, so that a process soon deletes files and retries the jobs of dead
    /// workers.
    fn quick(process: Process) -> Process {
        process
            .env("STANCHION_MEDIA__STORE", "file:media")
            .env("STANCHION_MEDIA__DIRECTORY", "work")
            .env("STANCHION_MEDIA__COLLECT_GRACE_SECONDS", "1")
            .env("STANCHION_JOBS__LEASE_MS", "1000")
    }

    /// Returns a command that uses another database with the images of this server.
    pub(super) fn with_database(&self, url: &str, arguments: &[&str]) -> Process {
        let process = Self::quick(stanchion(self.site.path()));
        process.on_database(url).args(arguments)
    }

    /// Copies the database of this server to the file `name`.
    pub(super) fn copy_database(&self, name: &str) {
        let copy = self.site.path().join(name).display().to_string();
        let copied = self.site.connect().execute("VACUUM INTO ?1", [copy]);
        copied.expect("a copy");
    }

    /// Ends the time in which deleted products can be restored. The server looks for those when it
    /// starts, and then every hour.
    pub(super) async fn expire_deleted_products(&mut self) {
        let expire = "UPDATE stanchion_catalog_products SET deleted_at_us = 0 WHERE deleted_at_us IS NOT NULL";
        self.site.connect().execute(expire, []).expect(expire);
        self.restart().await;
    }

    /// Ends the time in which deleted images can be restored, by clearing the time in the ids of
    /// their records.
    pub(super) fn expire_deleted_images(&self) {
        let expire = "BEGIN IMMEDIATE;
            UPDATE stanchion_store_object_references SET owner = unhex('000000000000' || substr(hex(owner), 13))
            WHERE owner IN (SELECT id FROM stanchion_catalog_deleted_images);
            UPDATE stanchion_catalog_deleted_images SET id = unhex('000000000000' || substr(hex(id), 13));
            COMMIT";
        self.site.connect().execute_batch(expire).expect(expire);
    }

    /// Starts the server again in the same directory, without the changes of its configuration.
    pub(super) async fn restart(&mut self) {
        self.0.server = self.serve(Self::quick(self.site.command(&[]))).await;
    }

    pub(super) async fn is_gone(&self, path: &str) {
        assert_eq!(
            self.request(Method::GET, path).status().await,
            404,
            "{path}"
        );
    }

    /// Sends an upload with these bytes as its body.
    pub(super) async fn send_image(&self, product: &str, bytes: Vec<u8>) -> Response {
        let path = format!("/v1/products/{product}/images");
        let request = self.request(Method::POST, &path).body(bytes);
        let request = request.header(CONTENT_TYPE, "application/octet-stream");
        request.fetch().await
    }

    pub(super) async fn upload(&self, product: &str, bytes: Vec<u8>) -> Value {
        accepted(self.send_image(product, bytes).await).await
    }

    /// Uploads an image in a form.
    pub(super) async fn upload_form(&self, product: &str, bytes: Vec<u8>) -> Value {
        let body = form(&[("file", &bytes)]);
        let path = format!("/v1/products/{product}/images");
        let request = self.request(Method::POST, &path).body(body);
        let request = request.header(CONTENT_TYPE, FORM);
        accepted(request.fetch().await).await
    }

    /// Opens the job queue directly, because the API keeps callers away from the jobs of images.
    pub(super) async fn jobs(&self) -> Jobs {
        let config = StoreConfig::new(self.site.url());
        let store = Store::open(config, Clock::system(), Entropy::system()).await;
        let job_store = stanchion_jobs::open(&store.expect("a database"));
        Jobs::new(job_store, Ids::new(Clock::system(), Entropy::system()))
    }

    /// Waits until an image has `count` renditions, and returns it.
    pub(super) async fn rendered(&self, image: &str, count: usize) -> Value {
        let path = format!("/v1/images/{image}");
        let is_rendered = |image: &Value| {
            assert_ne!(image["state"], "failed", "{image}");
            image["renditions"].as_array().map(Vec::len) >= Some(count)
        };
        self.until(&path, is_rendered).await;
        let image = self.get(&path).await;
        assert_eq!(image["state"], "ready");
        image
    }

    /// Returns the job in the response to an upload.
    pub(super) async fn job_of(&self, accepted: &Value) -> Value {
        let id = accepted["job_id"].as_str().expect("an id");
        self.get(&format!("/v1/jobs/{id}")).await
    }

    /// Waits until the object store has this number of files.
    pub(super) async fn wait_for_files(&self, count: usize) {
        let has_count = async || self.stored().len() == count;
        eventually(&format!("{count} files are stored"), DEADLINE, has_count).await;
    }

    pub(super) async fn image_is(&self, image: &str, state: &str) {
        let path = format!("/v1/images/{image}");
        self.until(&path, |image| image["state"] == state).await;
    }

    /// Downloads a rendition without a key: completely, in part, and with a cached copy.
    pub(super) async fn assert_served(&self, rendition: &Value) {
        let url = rendition["url"].as_str().expect("a URL");
        let get = || self.server.visit(url);
        let whole = get().fetch().await;
        assert_eq!(whole.status(), StatusCode::OK, "{rendition}");
        let headers = whole.headers().clone();
        let kind = format!("image/{}", rendition["format"].as_str().expect("a format"));
        assert_eq!(headers[CONTENT_TYPE], kind.as_str());
        assert_eq!(
            headers["cache-control"],
            "public, max-age=31536000, immutable"
        );
        assert_eq!(headers["accept-ranges"], "bytes");
        let tag = headers[ETAG].to_str().expect("a tag").to_owned();
        let bytes = whole.bytes().await.expect("bytes");
        assert_eq!(json!(bytes.len()), rendition["bytes"]);

        let ranged = |method, range: &str| self.anonymous(method, url).header(RANGE, range);
        let part = ranged(Method::GET, "bytes=2-5").header(IF_RANGE, &tag);
        let part = part.fetch().await;
        assert_eq!(part.status(), StatusCode::PARTIAL_CONTENT);
        let length = bytes.len();
        assert_eq!(
            part.headers()["content-range"],
            format!("bytes 2-5/{length}")
        );
        assert_eq!(part.bytes().await.expect("bytes"), bytes[2..6]);
        let beyond = ranged(Method::GET, &format!("bytes={length}-"));
        let beyond = beyond.fetch().await;
        assert_eq!(beyond.status(), StatusCode::RANGE_NOT_SATISFIABLE);
        assert_eq!(
            beyond.headers()["content-range"],
            format!("bytes */{length}")
        );
        let known = get().header(IF_NONE_MATCH, &tag).fetch().await;
        assert_eq!(known.status(), StatusCode::NOT_MODIFIED);
        let head = ranged(Method::HEAD, "bytes=2-5").fetch().await;
        assert_eq!(head.status(), StatusCode::OK);
        assert_eq!(head.headers()["content-length"], length.to_string());
    }

    /// Returns the files in the object store, without those that describe its owner.
    pub(super) fn stored(&self) -> Vec<PathBuf> {
        let mut files = files(&self.site.path().join("media"));
        files.retain(|file| {
            !["ID", "OWNER", "HEARTBEAT"]
                .iter()
                .any(|name| file.ends_with(name))
        });
        files
    }

    /// Returns the files in the working directory.
    pub(super) fn temporary_files(&self) -> Vec<PathBuf> {
        files(&self.site.path().join("work"))
    }

    pub(super) fn assert_no_temporary_files(&self) {
        let files = self.temporary_files();
        assert!(files.is_empty(), "{files:?}");
    }
}

async fn accepted(response: Response) -> Value {
    let status = response.status();
    let body: Value = response.json().await.expect("JSON");
    assert_eq!(status, StatusCode::ACCEPTED, "{body}");
    body
}

/// Stores the images of a server in a cloud.
pub(super) fn in_cloud(process: Process, url: String, settings: Vec<(String, String)>) -> Process {
    process.env("STANCHION_MEDIA__STORE", url).envs(settings)
}

/// Returns a drawing of 800 × 600 pixels, for a test that depends on its size.
pub(super) fn lamp(seed: u64) -> Vec<u8> {
    product_image(seed).expect("an image")
}

/// Returns the id of the image in the response to an upload.
pub(super) fn image_id(accepted: &Value) -> &str {
    accepted["image_id"].as_str().expect("an id")
}

/// Returns a form with these parts.
pub(super) fn form(parts: &[(&str, &[u8])]) -> Vec<u8> {
    let mut body = Vec::new();
    for (name, content) in parts {
        let head = format!("--border\r\ncontent-disposition: form-data; name=\"{name}\"\r\n\r\n");
        body.extend_from_slice(head.as_bytes());
        body.extend_from_slice(content);
        body.extend_from_slice(b"\r\n");
    }
    body.extend_from_slice(b"--border--\r\n");
    body
}

/// Returns images with all eight orientations, each with whether its upright form is wider than
/// high.
///
/// They are generated with a changed tag. The large form takes them from the data set if there is
/// one.
pub(super) fn oriented() -> Vec<(Vec<u8>, bool)> {
    let directory = small_or_large(None, std::env::var_os("STANCHION_DATA")).map(PathBuf::from);
    let directory = directory.map(|data| data.join("images/exif-orientation"));
    if let Some(directory) = directory.filter(|directory| directory.is_dir()) {
        eprintln!("images: {}", directory.display());
        let read = |tag| std::fs::read(directory.join(format!("Landscape_{tag}.jpg")));
        return (1..=8)
            .map(|tag| (read(tag).expect("a file"), true))
            .collect();
    }
    eprintln!("images: generated");
    let (width, height) = small_or_large((280, 210), (800, 600));
    let image = |tag| {
        jpeg_with(&scene(width, height), width, height, |encoder| {
            encoder.add_exif_metadata(&exif(tag)).expect("metadata");
        })
    };
    (1..=8).map(|tag| (image(tag), tag < 5)).collect()
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(directory).into_iter().flatten();
    entries
        .map(|entry| entry.expect("an entry").path())
        .collect()
}
