//! Files that are missing, belong to other applications or are pipes, and the SQLite log after the
//! end of a process.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::Path;

use stanchion_testkit::{Certificate, Process, assert_contains, eventually};

use crate::process::{Arguments as _, DEADLINE, assert_exit, fail, stanchion, succeed, terminate};
use crate::server::{Server, product, product_lines};
use crate::site::Site;
use crate::work::work;

/// Names and contents of all files in a directory, except the index of a log, which contains the
/// locks of readers.
fn contents(directory: &Path) -> BTreeMap<String, Vec<u8>> {
    let entries = std::fs::read_dir(directory).expect("a directory");
    let read = |entry: std::io::Result<std::fs::DirEntry>| {
        let path = entry.expect("an entry").path();
        let name = path.file_name().expect("a name").to_string_lossy();
        (name.into_owned(), std::fs::read(&path).expect("a file"))
    };
    let files = entries.map(read);
    files.filter(|(name, _)| !name.ends_with("-shm")).collect()
}

#[tokio::test]
async fn commands_in_a_wrong_directory_fail_with_its_path_and_create_nothing() {
    let site = Site::new();
    let commands: [&[&str]; 7] = [
        &["export"],
        &["audit"],
        &["import", "-"],
        &["jobs", "list"],
        &["key", "create", "--name", "t", "--scopes", "ops"],
        &["key", "list"],
        &["work"],
    ];
    let path = site.path().join("shop.db");
    for command in commands {
        let complaint = fail(stanchion(site.path()).args(command)).await;
        let expected = format!("there is no Stanchion database at {}", path.display());
        assert!(complaint.contains(&expected), "{command:?}: {complaint}");
        assert_eq!(contents(site.path()), BTreeMap::new(), "{command:?}");
    }
    let import = site.command(&["import", "--create", "-"]);
    succeed(import.input(product("A-1").to_string().as_bytes())).await;
    let exported = site.succeed(&["export"]).await;
    assert_eq!(exported.lines().count(), 1);
}

#[tokio::test]
async fn a_pipe_is_rejected_as_a_file_of_the_configuration() {
    let site = Site::new();
    succeed(Process::new("mkfifo").arg(site.path().join("pipe"))).await;
    let certificate = Certificate::for_loopback().certificate;
    site.write("chain.pem", certificate);
    let complaint = fail(site.serve().on_database("sqlite:pipe")).await;
    assert_contains(&complaint, "pipe");
    for config in [
        "[server]\ntls_certificate = 'pipe'\ntls_key = 'pipe'",
        "[server]\ntls_certificate = 'chain.pem'\ntls_key = 'pipe'",
        "[auth]\njwks = 'pipe'\nissuer = 'shop'\naudience = 'shop'",
        "[media]\ndirectory = 'pipe'",
        "[media]\nstore = 'file:pipe'",
    ] {
        site.write("shop.toml", config);
        assert_contains(
            &site.fail(&["serve", "--config", "shop.toml"]).await,
            "pipe",
        );
    }
}

#[tokio::test]
async fn the_database_of_another_application_is_never_changed() {
    for journal in ["DELETE", "WAL"] {
        let site = Site::new();
        let other = site.connect();
        let script = format!(
            "PRAGMA application_id = 7; PRAGMA journal_mode = {journal}; CREATE TABLE notes (text TEXT);"
        );
        other.execute_batch(&script).expect("written");
        // The open connection keeps the log, which contains the table.
        let before = contents(site.path());
        assert_eq!(before.contains_key("shop.db-wal"), journal == "WAL");
        for process in [
            site.serve(),
            site.command(&["migrate"]),
            site.command(&["export"]),
        ] {
            let complaint = fail(process).await;
            assert_contains(&complaint, "belongs to another application");
            assert!(contents(site.path()) == before, "{journal}");
        }
        drop(other);
    }
}

/// Whether there is a log beside `shop.db`, or the index of one.
fn has_log(directory: &Path) -> bool {
    let has = |name: &str| directory.join(name).exists();
    has("shop.db-wal") || has("shop.db-shm")
}

#[tokio::test]
async fn a_stopped_server_leaves_all_data_in_one_file() {
    let site = Site::new();
    let server = Server::with_key(site.serve()).await;
    assert_eq!(server.create(&server.key, "LAST-1").await.status(), 201);
    let exported = site.succeed(&["export"]).await;
    assert!(has_log(site.path()), "the server still uses its log");
    terminate(&server.running).await;
    assert!(!has_log(site.path()), "{}", server.running.stderr());
    let copy = Site::new();
    std::fs::copy(site.path().join("shop.db"), copy.path().join("shop.db")).expect("copied");
    assert_eq!(copy.succeed(&["export"]).await, exported);
}

#[tokio::test]
async fn every_command_leaves_all_data_in_one_file() {
    let site = Site::on_sqlite().await;
    assert!(!has_log(site.path()));
    let create = ["key", "create", "--name", "t", "--scopes", "ops"];
    succeed(stanchion(site.path()).args(create)).await;
    assert!(!has_log(site.path()));
    let revoke = ["key", "revoke", "01973c1e-5a0b-7c3e-9f0e-6d2b8a4c1f57"];
    fail(stanchion(site.path()).args(revoke)).await;
    assert!(!has_log(site.path()), "after an error");
    let workers = work(site.path()).args(["--min", "2", "--max", "2"]).start();
    eventually("two workers run", DEADLINE, || async {
        workers.stdout().matches("Stanchion worker work-").count() == 2
    })
    .await;
    terminate(&workers).await;
    assert!(!has_log(site.path()), "{}", workers.stderr());
}

#[tokio::test]
async fn an_interrupted_import_leaves_all_data_in_one_file() {
    let site = Site::on_sqlite().await;
    let fifo = site.path().join("products");
    succeed(Process::new("mkfifo").arg(&fifo)).await;
    let import = site.command(&["import", "products"]).start();
    let mut input = std::fs::File::create(&fifo).expect("a reader");
    input.write_all(&product_lines(2_000)).expect("written");
    eventually("the import has begun", DEADLINE, || async {
        has_log(site.path())
    })
    .await;
    import.terminate();
    assert_exit(&import, 130).await;
    drop(input);
    assert!(!has_log(site.path()), "{}", import.stderr());
}
