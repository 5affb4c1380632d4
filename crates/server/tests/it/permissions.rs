//! Permissions of files: new files are private, and a start names a file that cannot be written.

use std::fs::{Permissions, set_permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use reqwest::Method;
use rustix::process::geteuid;
use serde_json::Value;
use stanchion_testkit::{Fetch as _, Process};

use crate::process::{Arguments as _, binary_path, fail, succeed};
use crate::server::{Server, photo};
use crate::site::Site;

fn set_mode(path: &Path, mode: u32) {
    set_permissions(path, Permissions::from_mode(mode)).expect("our own file");
}

/// The binary as a user who cannot write a read-only file. The root user loses the capability to do
/// so.
pub(crate) fn with_permissions(directory: &Path) -> Process {
    let binary = binary_path();
    let process = if geteuid().is_root() {
        Process::new("setpriv").args(["--bounding-set=-dac_override", binary])
    } else {
        Process::new(binary)
    };
    process.cwd(directory).on_database("sqlite:shop.db")
}

#[tokio::test]
async fn a_start_without_write_permission_fails_with_the_file_and_its_owner() {
    let site = Site::on_sqlite().await;
    let path = site.path().join("shop.db");
    // Stores the identity of the database.
    site.succeed(&["export"]).await;
    set_mode(&path, 0o444);
    let user = geteuid().as_raw();
    let expected = format!(
        "cannot write to {}: it belongs to user {user} and has the mode 444, and this process runs as user {user}",
        path.display()
    );
    for command in [&["serve", "--listen", "127.0.0.1:0"][..], &["work"]] {
        let complaint = fail(with_permissions(site.path()).args(command)).await;
        assert!(complaint.contains(&expected), "{command:?}: {complaint}");
    }
    succeed(with_permissions(site.path()).arg("export")).await;
}

/// Paths in a directory that other users can access, and the number of all files.
fn shared_paths(directory: &Path) -> (Vec<String>, usize) {
    let mut shared = Vec::new();
    let mut files = 0;
    let mut directories = vec![directory.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in std::fs::read_dir(directory).expect("a directory").flatten() {
            // Temporary files can disappear.
            let Ok(found) = entry.metadata() else {
                continue;
            };
            if found.permissions().mode() & 0o077 != 0 {
                shared.push(entry.path().display().to_string());
            }
            if found.is_dir() {
                directories.push(entry.path());
            } else {
                files += 1;
            }
        }
    }
    (shared, files)
}

#[tokio::test]
async fn new_files_are_readable_by_their_owner_only() {
    let site = Site::new();
    let server = Server::with_key(site.serve()).await;
    let product = format!("/v1/products/{}", server.product("LAMP").await);
    let upload = server.request(Method::POST, &format!("{product}/images"));
    let image = photo(1);
    assert_eq!(upload.body(image).status().await, 202);
    let has_image = |page: &Value| page["items"][0]["images"][0]["state"] == "ready";
    server.until("/v1/search", has_image).await;
    // The database, its log with an index, the search index, the original and its renditions.
    assert!(shared_paths(site.path()).1 > 6);
    server.stop().await;
    assert_eq!(shared_paths(site.path()).0, Vec::<String>::new());
}

#[tokio::test]
async fn a_public_file_with_secrets_causes_a_warning() {
    let site = Site::on_sqlite().await;
    let config = site.path().join("stanchion.toml");
    let secret = "[auth]\nsecret = \"0123456789abcdef0123456789abcdef\"\n";
    set_mode(site.path(), 0o755);
    for (text, mode, is_warned) in [
        (secret, 0o644, true),
        (secret, 0o640, false),
        ("[server]\nmax_connections = 100\n", 0o644, false),
    ] {
        std::fs::write(&config, text).expect("written");
        set_mode(&config, mode);
        let process = site.command(&["migrate", "--config", "stanchion.toml"]);
        let (status, running) = crate::process::finish(process).await;
        assert!(status.success());
        let log = running.stderr();
        assert_eq!(log.contains("chmod 600"), is_warned, "{mode:o}: {log}");
        assert!(!log.contains("0123456789abcdef"));
    }
}
