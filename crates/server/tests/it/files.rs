//! Files that are missing, belong to other applications or are pipes, and the SQLite log after the end of a process.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::Path;

use rusqlite::Connection;
use stanchion_testkit::{Certificate, TempDir, assert_contains, eventually};

use crate::process::{DEADLINE, directory_with_database, fail, stanchion, succeed, terminate};
use crate::server::{Server, product, serve};
use crate::work::work;

/// Names and contents of all files in a directory, except the index of a log, which contains the locks of readers.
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
    let directory = TempDir::new().expect("a directory");
    let commands: [&[&str]; 7] = [
        &["export"],
        &["audit"],
        &["import", "-"],
        &["jobs", "list"],
        &["key", "create", "--name", "t", "--scopes", "ops"],
        &["key", "list"],
        &["work"],
    ];
    let path = directory.path().join("shop.db");
    for command in commands {
        let complaint = fail(stanchion(directory.path()).args(command)).await;
        let expected = format!("there is no Stanchion database at {}", path.display());
        assert!(complaint.contains(&expected), "{command:?}: {complaint}");
        assert_eq!(contents(directory.path()), BTreeMap::new(), "{command:?}");
    }
    let import = stanchion(directory.path()).args(["import", "--create", "-"]);
    succeed(import.input(product("A-1").to_string().as_bytes())).await;
    let exported = succeed(stanchion(directory.path()).arg("export")).await;
    assert_eq!(exported.lines().count(), 1);
}

#[tokio::test]
async fn a_pipe_is_rejected_as_a_file_of_the_configuration() {
    let directory = TempDir::new().expect("a directory");
    let pipe = directory.path().join("pipe");
    let created = std::process::Command::new("mkfifo").arg(&pipe).status();
    assert!(created.expect("mkfifo").success());
    let certificate = Certificate::for_loopback().certificate;
    std::fs::write(directory.path().join("chain.pem"), certificate).expect("written");
    for variables in [
        &[
            ("SERVER__TLS_CERTIFICATE", "pipe"),
            ("SERVER__TLS_KEY", "pipe"),
        ][..],
        &[
            ("SERVER__TLS_CERTIFICATE", "chain.pem"),
            ("SERVER__TLS_KEY", "pipe"),
        ],
        &[
            ("AUTH__JWKS", "pipe"),
            ("AUTH__ISSUER", "shop"),
            ("AUTH__AUDIENCE", "shop"),
        ],
        &[("DATABASE__URL", "sqlite:pipe")],
        &[("MEDIA__DIRECTORY", "pipe")],
        &[("MEDIA__STORE", "file:pipe")],
    ] {
        let serve = stanchion(directory.path()).arg("serve");
        let serve = variables.iter().fold(serve, |serve, (name, value)| {
            serve.env(format!("STANCHION_{name}"), *value)
        });
        let complaint = fail(serve).await;
        assert!(complaint.contains("pipe"), "{variables:?}: {complaint}");
    }
}

#[tokio::test]
async fn the_database_of_another_application_is_never_changed() {
    for journal in ["DELETE", "WAL"] {
        let directory = TempDir::new().expect("a directory");
        let other = Connection::open(directory.path().join("shop.db")).expect("opened");
        let script = format!(
            "PRAGMA application_id = 7; PRAGMA journal_mode = {journal}; CREATE TABLE notes (text TEXT);"
        );
        other.execute_batch(&script).expect("written");
        // The open connection keeps the log, which contains the table.
        let before = contents(directory.path());
        assert_eq!(before.contains_key("shop.db-wal"), journal == "WAL");
        for process in [
            serve(directory.path()),
            stanchion(directory.path()).arg("migrate"),
            stanchion(directory.path()).arg("export"),
        ] {
            let complaint = fail(process).await;
            assert_contains(&complaint, "of another application");
            assert!(contents(directory.path()) == before, "{journal}");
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
    let directory = TempDir::new().expect("a directory");
    let server = Server::with_key(serve(directory.path())).await;
    assert_eq!(server.create(&server.key, "LAST-1").await.status(), 201);
    let exported = succeed(stanchion(directory.path()).arg("export")).await;
    assert!(has_log(directory.path()), "the server still uses its log");
    terminate(&server.running).await;
    assert!(!has_log(directory.path()), "{}", server.running.stderr());
    let copy = TempDir::new().expect("a directory");
    std::fs::copy(
        directory.path().join("shop.db"),
        copy.path().join("shop.db"),
    )
    .expect("copied");
    assert_eq!(
        succeed(stanchion(copy.path()).arg("export")).await,
        exported
    );
}

#[tokio::test]
async fn every_command_leaves_all_data_in_one_file() {
    let directory = directory_with_database().await;
    assert!(!has_log(directory.path()));
    let create = ["key", "create", "--name", "t", "--scopes", "ops"];
    succeed(stanchion(directory.path()).args(create)).await;
    assert!(!has_log(directory.path()));
    let revoke = ["key", "revoke", "01973c1e-5a0b-7c3e-9f0e-6d2b8a4c1f57"];
    fail(stanchion(directory.path()).args(revoke)).await;
    assert!(!has_log(directory.path()), "after an error");
    let workers = work(directory.path())
        .args(["--min", "2", "--max", "2"])
        .start();
    eventually("two workers run", DEADLINE, || async {
        workers.stdout().matches("Stanchion worker work-").count() == 2
    })
    .await;
    terminate(&workers).await;
    assert!(!has_log(directory.path()), "{}", workers.stderr());
}

#[tokio::test]
async fn an_interrupted_import_leaves_all_data_in_one_file() {
    let directory = directory_with_database().await;
    let fifo = directory.path().join("products");
    let made = std::process::Command::new("mkfifo").arg(&fifo).status();
    assert!(made.expect("mkfifo").success());
    let import = stanchion(directory.path())
        .args(["import", "products"])
        .start();
    let mut input = std::fs::File::options()
        .write(true)
        .open(&fifo)
        .expect("a reader");
    let lines = (0..2_000).map(|n| product(&format!("A-{n}")).to_string() + "\n");
    input
        .write_all(lines.collect::<String>().as_bytes())
        .expect("written");
    eventually("the import has begun", DEADLINE, || async {
        has_log(directory.path())
    })
    .await;
    import.terminate();
    assert_eq!(
        import.wait(DEADLINE).await.code(),
        Some(130),
        "{}",
        import.stderr()
    );
    drop(input);
    assert!(!has_log(directory.path()), "{}", import.stderr());
}
