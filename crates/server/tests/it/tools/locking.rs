//! The examples of `docs/locking.md`, which change the same row as the service.

use std::path::PathBuf;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{
    Direction, PgBouncer, Postgres, Process, Proxy, assert_contains, eventually,
};

use crate::alerts::{in_repository, read};
use crate::process::{DEADLINE, assert_exit};
use crate::server::{Server, product};
use crate::site::Site;

const TIMES: i64 = 40;
const FIRST: i64 = 1_000;

fn example(path: &str) -> PathBuf {
    in_repository("docs/examples/locking").join(path)
}

/// Adjusts the stock by `delta`, [`TIMES`] times.
fn python(database: &str, mode: &str, delta: i64) -> Process {
    Process::new("python")
        .arg(example("python/adjust.py"))
        .args(["--dsn", database])
        .args(common(mode, delta))
}

fn java(database: &str, mode: &str, delta: i64) -> Process {
    let jar = std::env::var("STANCHION_JDBC_JAR")
        .expect("`cargo xtask test --all -p stanchion` installs the driver");
    let (_, rest) = database.split_once("://").expect("a URL");
    let (user, place) = rest.split_once('@').expect("a user");
    let more = if place.contains('?') { '&' } else { '?' };
    Process::new("java")
        .args(["-Xshare:auto", "-XX:TieredStopAtLevel=1", "-cp"])
        .arg(jar)
        .arg(example("java/Adjust.java"))
        .args([
            "--url",
            &format!("jdbc:postgresql://{place}{more}user={user}"),
        ])
        .args(common(mode, delta))
}

fn common(mode: &str, delta: i64) -> Vec<String> {
    let line = format!(
        "--sku SHARED --mode {mode} --delta {delta} --times {TIMES} --deadline-ms 60000 --reason test"
    );
    line.split(' ').map(str::to_owned).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL, PgBouncer, Python and Java"]
async fn concurrent_changes_in_three_languages_lose_no_update() {
    let site = Site::on_postgres().await.migrated().await;
    let (database, server) = (site.postgres(), Server::with_key(site.serve()).await);
    server.product("SHARED").await;
    server.adjust("SHARED", FIRST).await;

    let pooler = PgBouncer::start(Postgres::shared().await, 2).await;
    let pooled = pooler.url(database.url());
    let others = [
        python(&pooled, "optimistic", 1),
        python(&pooled, "pessimistic", 2),
        java(&pooled, "optimistic", -1),
        java(&pooled, "pessimistic", 5),
    ]
    .map(Process::start);
    for _ in 0..TIMES {
        server.adjust("SHARED", -3).await;
    }
    for other in &others {
        assert_exit(other, 0).await;
        let last = other.stdout();
        let last: Value = serde_json::from_str(last.lines().last().expect("a line")).expect("JSON");
        assert_eq!(last["applied"], TIMES);
    }
    let expected = FIRST + TIMES * (1 + 2 - 1 + 5 - 3);
    let row = "SELECT on_hand, version FROM stanchion_stock.stock WHERE sku = 'SHARED'";
    let row = database.psql(row).await;
    assert_eq!(row.trim(), format!("{expected}|{}", 1 + 5 * TIMES));
    let announced =
        "SELECT count(DISTINCT version) FROM stanchion_store.feed WHERE topic = 'stock'";
    assert_eq!(
        database.psql(announced).await.trim(),
        (1 + 5 * TIMES).to_string()
    );
    let said = site.succeed(&["audit"]).await;
    assert_contains(&said, "the ledger is consistent");
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL, Python and Java"]
async fn the_examples_stay_correct_with_locations_backorders_and_bundles() {
    let site = Site::on_postgres().await.migrated().await;
    let (database, server) = (site.postgres(), Server::with_key(site.serve()).await);
    server
        .put("/v1/locations/berlin", json!({"name": "Berlin"}))
        .await;
    let deliver_to_berlin = async |sku: &str, delta: i64| {
        let delivery = json!({"location": "berlin", "delta": delta});
        server
            .post(&format!("/v1/stock/{sku}/adjustments"), delivery)
            .await;
    };
    server.product("SPLIT").await;
    server.adjust("SPLIT", 3).await;
    deliver_to_berlin("SPLIT", 5).await;
    server.product("OWED").await;
    let set_limit = async |limit: i64| {
        let patch = json!({"backorder_limit": limit});
        server.ok(Method::PATCH, "/v1/stock/OWED", patch).await
    };
    set_limit(9).await;
    let cart = json!({"lines": [{"sku": "OWED", "quantity": 9}]});
    server.post("/v1/reservations", cart).await;
    set_limit(7).await;
    deliver_to_berlin("OWED", 3).await;
    let mut kit = product("KIT");
    kit["components"] = json!([{"sku": "SPLIT", "quantity": 1}]);
    server.post("/v1/products", kit).await;

    let examples: [fn(&str, &str, i64) -> Process; 2] = [python, java];
    // Each step runs in both languages, and ends with this state in the feed.
    for (sku, delta, exit_code, state) in [
        ("SPLIT", -4, 1, "available"),
        ("SPLIT", -1, 0, "available"),
        ("KIT", 1, 1, "bundle"),
        ("OWED", -1, 1, "out"),
        ("OWED", 1, 0, "out"),
        ("OWED", 1, 0, "backorder"),
    ] {
        for example in examples {
            let process = example(database.url(), "pessimistic", delta);
            assert_exit(
                &process.args(["--sku", sku, "--times", "1"]).start(),
                exit_code,
            )
            .await;
        }
        let last = format!(
            "SELECT state FROM stanchion_store.feed WHERE key = '{sku}' ORDER BY version DESC LIMIT 1"
        );
        assert_eq!(database.psql(&last).await.trim(), state, "{sku} {delta}");
    }
    let levels = &server.get("/v1/stock/SPLIT").await["locations"];
    assert_eq!([&levels[0]["on_hand"], &levels[1]["on_hand"]], [1, 5]);
    assert_contains(&site.succeed(&["audit"]).await, "the ledger is consistent");
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL, PgBouncer, Python and Java"]
async fn the_commands_of_the_chapters_print_their_comments_in_an_empty_directory() {
    let postgres = Postgres::shared().await;
    let database = postgres.empty_database().await;
    let site = Site::new();
    let text = read("docs/locking.md") + &read("docs/locking-orm.md");
    let blocks = text.split("<!-- tested -->\n```sh\n").skip(1);
    let commands: String = blocks.filter_map(|rest| rest.split("```").next()).collect();
    // Maven prints color codes even if it is quiet.
    let setup = r#"
        stanchion() { "$BINARY" "$@"; }
        mvn() { command mvn --batch-mode "$@" >&2; }
        cp "$STANCHION_JDBC_JAR" postgresql.jar; unset STANCHION_JDBC_JAR"#;
    let pooler = PgBouncer::start(postgres, 4).await;
    let url = reqwest::Url::parse(&pooler.url(database.url())).expect("a URL");
    let shell = Process::new("sh")
        .args(["-ec", &format!("{setup}\n{commands}")])
        .cwd(site.path())
        // The script needs the path of the driver, and Maven the proxy of this machine.
        .envs(std::env::vars_os())
        .env("BINARY", env!("CARGO_BIN_EXE_stanchion"))
        .env("SOURCE", in_repository("."))
        .env("PGHOST", "127.0.0.1")
        .env("PGPORT", url.port().expect("a port").to_string())
        .env("STANCHION_DATABASE__POOLER", "transaction")
        .env("PGUSER", url.username())
        .env("PGDATABASE", database.name())
        .start();
    let status = shell.wait(5 * DEADLINE).await;
    assert!(status.success(), "{}", shell.stderr());
    let expected: Vec<&str> = commands
        .lines()
        .filter_map(|line| line.strip_prefix("# "))
        .collect();
    assert_eq!(expected.len(), 12);
    assert!(
        shell.stdout().trim_end().ends_with(&expected.join("\n")),
        "{}",
        shell.stdout()
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL, Python and Java"]
async fn both_examples_end_at_their_deadline_on_a_silent_network() {
    let postgres = Postgres::shared().await;
    let site = Site::on_postgres().await.migrated().await;
    let database = site.postgres();
    database
        .psql(&read("docs/examples/locking/stock.sql"))
        .await;
    let silence = async |process: fn(&str, &str, i64) -> Process, sku: &str| {
        let proxy = Proxy::start(("127.0.0.1", postgres.port()));
        let url = database.url().replace(
            &format!(":{}/", postgres.port()),
            &format!(":{}/", proxy.addr().port()),
        );
        let options = ["--sku", sku, "--times", "1000000", "--deadline-ms", "9000"];
        let running = process(&url, "pessimistic", 1).args(options).start();
        let count = format!("SELECT version - 1 FROM stanchion_stock.stock WHERE sku = '{sku}'");
        let stored = async || {
            let count = database.psql(&count).await;
            count.trim().parse::<i64>().expect("a number")
        };
        eventually("the example writes", DEADLINE, || async {
            // On an overloaded machine, the first adjustment already reaches its deadline.
            stored().await > 0 || !running.stdout().is_empty()
        })
        .await;
        proxy.drop_bytes(Direction::ToClient);
        let status = running.wait(Duration::from_secs(20)).await.code();
        assert_contains(&running.stderr(), "deadline passed without a response");
        let summary: Value = serde_json::from_str(&running.stdout()).expect("JSON");
        let unreported = stored().await - summary["applied"].as_i64().expect("a number");
        assert!(
            matches!((status, unreported), (Some(3), 0) | (Some(4), 0 | 1)),
            "{status:?} {unreported}"
        );
    };
    tokio::join!(silence(python, "LAMP-1"), silence(java, "LAMP-2"));
}
