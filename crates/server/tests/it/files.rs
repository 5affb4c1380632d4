//! Files that are missing, belong to other programs or are pipes, and the SQLite log after the end of a process.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::Path;

use rusqlite::Connection;
use stanchion_testkit::{Certificate, TempDir, eventually};

use crate::program::{DEADLINE, fail, folder_with_database, stanchion, succeed};
use crate::server::{Server, product, serve};
use crate::work::work;

/// Names and contents of all files in a folder, except the index of a log, which contains the locks of readers.
fn contents(folder: &Path) -> BTreeMap<String, Vec<u8>> {
    let entries = std::fs::read_dir(folder).expect("a folder");
    let read = |entry: std::io::Result<std::fs::DirEntry>| {
        let path = entry.expect("an entry").path();
        let name = path.file_name().expect("a name").to_string_lossy();
        (name.into_owned(), std::fs::read(&path).expect("a file"))
    };
    let files = entries.map(read);
    files.filter(|(name, _)| !name.ends_with("-shm")).collect()
}

#[tokio::test]
async fn commands_in_a_wrong_folder_fail_with_its_path_and_create_nothing() {
    let folder = TempDir::new().expect("a folder");
    let commands: [&[&str]; 7] = [
        &["export"],
        &["audit"],
        &["import", "-"],
        &["jobs", "list"],
        &["key", "create", "--name", "t", "--scopes", "ops"],
        &["key", "list"],
        &["work"],
    ];
    let path = folder.path().join("shop.db");
    for command in commands {
        let complaint = fail(stanchion(folder.path()).args(command)).await;
        let expected = format!("there is no Stanchion database at {}", path.display());
        assert!(complaint.contains(&expected), "{command:?}: {complaint}");
        assert_eq!(contents(folder.path()), BTreeMap::new(), "{command:?}");
    }
    let import = stanchion(folder.path()).args(["import", "--create", "-"]);
    succeed(import.input(product("A-1").to_string().as_bytes())).await;
    let exported = succeed(stanchion(folder.path()).arg("export")).await;
    assert_eq!(exported.lines().count(), 1);
}

#[tokio::test]
async fn a_pipe_is_rejected_as_a_file_of_the_configuration() {
    let folder = TempDir::new().expect("a folder");
    let pipe = folder.path().join("pipe");
    let created = std::process::Command::new("mkfifo").arg(&pipe).status();
    assert!(created.expect("mkfifo").success());
    let certificate = Certificate::for_loopback().certificate;
    std::fs::write(folder.path().join("chain.pem"), certificate).expect("written");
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
        &[("MEDIA__FOLDER", "pipe")],
        &[("MEDIA__STORE", "file:pipe")],
    ] {
        let serve = stanchion(folder.path()).arg("serve");
        let serve = variables.iter().fold(serve, |serve, (name, value)| {
            serve.env(format!("STANCHION_{name}"), *value)
        });
        let complaint = fail(serve).await;
        assert!(complaint.contains("pipe"), "{variables:?}: {complaint}");
    }
}

#[tokio::test]
async fn the_database_of_another_program_is_never_changed() {
    for journal in ["DELETE", "WAL"] {
        let folder = TempDir::new().expect("a folder");
        let other = Connection::open(folder.path().join("shop.db")).expect("opened");
        let script = format!(
            "PRAGMA application_id = 7; PRAGMA journal_mode = {journal}; CREATE TABLE notes (text TEXT);"
        );
        other.execute_batch(&script).expect("written");
        // The open connection keeps the log, which contains the table.
        let before = contents(folder.path());
        assert_eq!(before.contains_key("shop.db-wal"), journal == "WAL");
        for program in [
            serve(folder.path()),
            stanchion(folder.path()).arg("migrate"),
            stanchion(folder.path()).arg("export"),
        ] {
            let complaint = fail(program).await;
            assert!(complaint.contains("of another program"), "{complaint}");
            assert!(contents(folder.path()) == before, "{journal}");
        }
        drop(other);
    }
}

/// Whether there is a log beside `shop.db`, or the index of one.
fn has_log(folder: &Path) -> bool {
    let has = |name: &str| folder.join(name).exists();
    has("shop.db-wal") || has("shop.db-shm")
}

#[tokio::test]
async fn a_stopped_server_leaves_all_data_in_one_file() {
    let folder = TempDir::new().expect("a folder");
    let server = Server::with_key(serve(folder.path())).await;
    assert_eq!(server.create(&server.key, "LAST-1").await.status(), 201);
    let exported = succeed(stanchion(folder.path()).arg("export")).await;
    assert!(has_log(folder.path()), "the server still uses its log");
    server.running.terminate();
    assert_eq!(server.running.wait(DEADLINE).await.code(), Some(0));
    assert!(!has_log(folder.path()), "{}", server.running.stderr());
    let copy = TempDir::new().expect("a folder");
    std::fs::copy(folder.path().join("shop.db"), copy.path().join("shop.db")).expect("copied");
    assert_eq!(
        succeed(stanchion(copy.path()).arg("export")).await,
        exported
    );
}

#[tokio::test]
async fn every_command_leaves_all_data_in_one_file() {
    let folder = folder_with_database().await;
    assert!(!has_log(folder.path()));
    let create = ["key", "create", "--name", "t", "--scopes", "ops"];
    succeed(stanchion(folder.path()).args(create)).await;
    assert!(!has_log(folder.path()));
    let revoke = ["key", "revoke", "01973c1e-5a0b-7c3e-9f0e-6d2b8a4c1f57"];
    fail(stanchion(folder.path()).args(revoke)).await;
    assert!(!has_log(folder.path()), "after an error");
    let workers = work(folder.path())
        .args(["--min", "2", "--max", "2"])
        .start();
    eventually("two workers run", DEADLINE, || async {
        workers.stdout().matches("Stanchion worker work-").count() == 2
    })
    .await;
    workers.terminate();
    assert!(workers.wait(DEADLINE).await.success());
    assert!(!has_log(folder.path()), "{}", workers.stderr());
}

#[tokio::test]
async fn an_interrupted_import_leaves_all_data_in_one_file() {
    let folder = folder_with_database().await;
    let fifo = folder.path().join("products");
    let made = std::process::Command::new("mkfifo").arg(&fifo).status();
    assert!(made.expect("mkfifo").success());
    let import = stanchion(folder.path())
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
        has_log(folder.path())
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
    assert!(!has_log(folder.path()), "{}", import.stderr());
}
