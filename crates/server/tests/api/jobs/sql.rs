//! The SQL function that enqueues a job in the transaction of an application.

use std::time::Duration;

use futures_util::future::join_all;
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use stanchion_kernel::Uuid;
use stanchion_testkit::{Database, Pending as _, assert_contains, hold, id_of, within};

use super::client::Client;
use crate::world::{Options, SOON, Timeouts, World, merged, migrated_postgres};

const HANDBOOK: &str = include_str!("../../../../../docs/jobs.md");
const GREET: &str = "kind => 'greet', queue => 'mail'";
const INVALID: &str = "22023";
const DENIED: &str = "42501";

/// A server, and an application whose role has the rights that the handbook grants.
struct Application {
    client: Client,
    role: String,
    database: Database,
}

impl Application {
    async fn start() -> Self {
        Self::with(Options::default()).await
    }

    async fn with(options: Options) -> Self {
        let database = migrated_postgres().await;
        let world = World::over(database.url(), options).await;
        let role = database.name().to_owned();
        let grants = HANDBOOK.lines().filter(|line| line.starts_with("GRANT "));
        let grants = grants.collect::<String>().replace("checkout", &role);
        database
            .psql(&format!("CREATE ROLE {role} LOGIN; {grants}"))
            .await;
        Self {
            client: Client::new(world).await,
            role,
            database,
        }
    }

    async fn connect(&self) -> PgConnection {
        let url = self
            .database
            .url()
            .replacen("//postgres@", &format!("//{}@", self.role), 1);
        PgConnection::connect(&url).await.unwrap()
    }
}

/// Calls the function, and returns the id and whether it is that of another job.
async fn enqueue(connection: &mut PgConnection, arguments: &str) -> sqlx::Result<(String, bool)> {
    let sql = format!("SELECT id::text, duplicate FROM stanchion_jobs.enqueue({arguments})");
    sqlx::query_as(AssertSqlSafe(sql))
        .fetch_one(connection)
        .await
}

async fn execute(connection: &mut PgConnection, sql: &str) -> sqlx::Result<()> {
    sqlx::raw_sql(AssertSqlSafe(sql))
        .execute(connection)
        .await
        .map(drop)
}

fn code<T>(result: sqlx::Result<T>) -> Option<String> {
    Some(
        result
            .err()?
            .as_database_error()
            .unwrap()
            .code()
            .unwrap()
            .into_owned(),
    )
}

/// Writes the body of `POST /v1/jobs` as arguments of the function.
fn arguments(body: &Value) -> String {
    let mut all = Vec::new();
    let mut push = |name: &str, value: &Value| {
        let text = value.as_str().filter(|_| name != "args");
        let text = text.map_or_else(|| value.to_string(), str::to_owned);
        all.push(format!("{name} => $text${text}$text$"));
    };
    for (name, value) in body.as_object().unwrap() {
        match (name.as_str(), value.as_object()) {
            ("policy", Some(policy)) => policy.iter().for_each(|(name, value)| push(name, value)),
            ("unique" | "concurrency", Some(fields)) => fields
                .iter()
                .for_each(|(field, value)| push(&format!("{name}_{field}"), value)),
            _ => push(name, value),
        }
    }
    all.join(", ")
}

/// Fields at their bounds and beyond them.
fn edge_cases() -> Vec<Value> {
    let nested = |levels| (0..levels).fold(json!(1), |inner, _| json!([inner]));
    let mut cases = vec![
        json!({}),
        // `jsonb` sorts keys by their length.
        json!({"args": {"a b": [1, "c\" d\\", null], "é ü": {}}}),
        json!({"args": nested(126)}),
        json!({"args": nested(127)}),
        json!({"args": vec![1; 32_767]}),
        json!({"args": vec![1; 32_768]}),
        json!({"run_at": "2999-12-31T23:59:59Z"}),
        json!({"run_at": "3000-01-01T00:00:00Z"}),
        json!({"run_at": "1969-12-31T23:59:59Z"}),
        json!({"run_at": "2999-01-01T00:00:00Z", "delay_seconds": 1}),
        json!({"unique": {"key": ""}}),
        json!({"unique": {"key": "é".repeat(513)}}),
        json!({"unique": {"key": "a", "scope": "always"}}),
        json!({"unique": {"scope": "remembered"}}),
        json!({"concurrency": {"key": ""}}),
        json!({"concurrency": {"key": "a\tb"}}),
        json!({"concurrency": {"key": "é".repeat(128)}}),
        json!({"concurrency": {"key": "é\\x01".repeat(42)}, "delay_seconds": 60}),
        json!({"concurrency": {"max": 1}}),
        json!({"policy": {"jitter": "equal"}}),
        json!({"policy": {"jitter": "some"}}),
    ];
    for name in [
        "",
        "Mail",
        "1a",
        "a\n",
        "é",
        "a.b-c_9",
        &"a".repeat(64),
        &"a".repeat(65),
    ] {
        cases.extend([json!({"kind": name}), json!({"queue": name})]);
    }
    let around = |min: i64, max: i64| [min - 1, min, max, max + 1];
    cases.extend(around(0, 9).map(|n| json!({"priority": n})));
    cases.extend(
        around(1, 1000)
            .map(|n| json!({"concurrency": {"key": "a", "max": n}, "delay_seconds": 60})),
    );
    cases.extend(around(0, 316_224_000).map(|n| json!({"delay_seconds": n})));
    for (name, min, max) in [
        ("max_attempts", 1, 1000),
        ("max_lost_leases", 1, 1000),
        ("timeout_seconds", 1, 86_400),
        ("backoff_base_ms", 0, 3_600_000),
        ("backoff_cap_ms", 0, 2_592_000_000),
    ] {
        cases.extend(around(min, max).map(|n| json!({"policy": {name: n}})));
    }
    cases
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_function_accepts_and_stores_the_same_jobs_as_the_route() {
    let application = Application::start().await;
    let client = &application.client;
    let mut connection = application.connect().await;
    let stored = async |id: &str| {
        let columns = "queue, kind, priority, state, args, max_attempts, max_lost_leases, timeout_us, backoff_base_us, backoff_cap_us, \
            jitter, CASE WHEN run_at > '2999-01-01' THEN run_at::text ELSE (run_at - created_at)::text END, \
            concurrency_key, concurrency_max, concurrency_since - created_at";
        let sql = format!("SELECT {columns} FROM stanchion_jobs.jobs WHERE id = '{id}'");
        application.database.psql(&sql).await
    };
    for more in edge_cases() {
        let body = merged(json!({"kind": "greet", "queue": "mail"}), &more);
        let by_sql = enqueue(&mut connection, &arguments(&body)).await;
        let by_route: Value = client.post("/v1/jobs", body).await.json().await.unwrap();
        if let Some(expected) = by_route["id"].as_str() {
            let id = by_sql.unwrap().0;
            assert_eq!(stored(&id).await, stored(expected).await, "{more}");
            assert_eq!(id.parse::<Uuid>().unwrap().get_version_num(), 7);
        } else {
            assert_eq!(code(by_sql).as_deref(), Some(INVALID), "{more}");
        }
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_function_and_the_route_share_their_unique_keys() {
    let application = Application::start().await;
    let client = &application.client;
    let mut connection = application.connect().await;
    let body = |key: &str, scope: &str| json!({"kind": "greet", "queue": "mail", "unique": {"key": key, "scope": scope}});
    for (scope, is_remembered) in [("remembered", true), ("unfinished", false)] {
        let body = body(&format!("Grüße {scope}"), scope);
        let (id, duplicate) = enqueue(&mut connection, &arguments(&body)).await.unwrap();
        assert!(!duplicate);
        let again = client.post("/v1/jobs", body.clone()).ok().await;
        assert_eq!(again, json!({"id": id, "duplicate": true}));
        client.complete(&client.take(json!({})).await).await;
        let (_, duplicate) = enqueue(&mut connection, &arguments(&body)).await.unwrap();
        assert_eq!(duplicate, is_remembered);
    }
    let body = body("first over HTTP", "unstarted");
    let first = client.enqueue(body.clone()).await;
    let second = enqueue(&mut connection, &arguments(&body)).await;
    assert_eq!(second.unwrap(), (first, true));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_open_transaction_holds_up_neither_its_concurrency_key_nor_another_order() {
    let application = Application::start().await;
    let client = &application.client;
    let mut orders = [application.connect().await, application.connect().await];
    // Locks on the keys would deadlock in this order.
    for (connection, key) in [(0, "a"), (1, "b"), (0, "b"), (1, "a")] {
        let sql =
            format!("BEGIN; SELECT stanchion_jobs.enqueue({GREET}, concurrency_key => '{key}')");
        let enqueue = execute(&mut orders[connection], &sql);
        within("the enqueue does not wait", SOON, enqueue)
            .await
            .unwrap();
    }
    let running = client.running(json!({"concurrency": {"key": "a"}})).await;
    for connection in &mut orders {
        execute(connection, "COMMIT").await.unwrap();
    }
    client.world.job_store.sweep(9).await.unwrap();
    assert_eq!(client.claim(json!({"max": 9})).await.len(), 1);
    assert_eq!(client.count("/v1/jobs?blocked=true").await, 3);
    client.complete(&running).await;
    assert_eq!(client.claim(json!({"max": 9})).await.len(), 1);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_locked_job_is_not_passed_and_holds_up_no_completion() {
    let application = Application::start().await;
    let client = &application.client;
    let keyed = json!({"concurrency": {"key": "a"}});
    let running = client.running(keyed.clone()).await;
    let next = client.enqueue(keyed.clone()).await;
    client.enqueue(keyed).await;
    let mut owner = PgConnection::connect(application.database.url())
        .await
        .unwrap();
    let lock = format!("BEGIN; SELECT FROM stanchion_jobs.jobs WHERE id = '{next}' FOR SHARE");
    execute(&mut owner, &lock).await.unwrap();
    client.complete(&running).await;
    client.world.job_store.sweep(9).await.unwrap();
    assert!(client.claim(json!({})).await.is_empty());
    execute(&mut owner, "COMMIT").await.unwrap();
    client.world.job_store.sweep(9).await.unwrap();
    assert_eq!(client.take(json!({"max": 9})).await["id"], next);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_role_can_only_enqueue_and_is_recorded_as_the_producer() {
    let application = Application::start().await;
    let role = &application.role;
    let mut connection = application.connect().await;
    for table in [
        "jobs",
        "history",
        "uniques",
        "schedules",
        "admission_requests",
        "rates",
    ] {
        for verb in ["SELECT", "DELETE"] {
            let sql = format!("{verb} FROM stanchion_jobs.{table}");
            assert_eq!(
                code(execute(&mut connection, &sql).await).as_deref(),
                Some(DENIED)
            );
        }
    }
    for (kind, queue) in stanchion::modules::job_kinds().names() {
        for arguments in [format!("'{kind}', 'mail'"), format!("'greet', '{queue}'")] {
            let code = code(enqueue(&mut connection, &arguments).await);
            assert_eq!(
                code.as_deref(),
                Some(DENIED),
                "add to `is_reserved`: {arguments}"
            );
        }
    }
    // Objects of the caller must not replace those that the function uses with its owner's rights.
    let schema = format!("CREATE SCHEMA own AUTHORIZATION {role}");
    application.database.psql(&schema).await;
    let trap = "CREATE FUNCTION own.sha256(bytea) RETURNS bytea LANGUAGE plpgsql AS 'BEGIN RAISE ''called''; END';
        CREATE DOMAIN pg_temp.text AS integer; SET search_path = own, pg_catalog";
    let mut hostile = application.connect().await;
    execute(&mut hostile, trap).await.unwrap();
    let trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    let sql = format!("SELECT id FROM stanchion_jobs.enqueue({GREET}, traceparent => '{trace}')");
    let id = sqlx::query_scalar(AssertSqlSafe(sql)).fetch_one(&mut hostile);
    let id: Uuid = id.await.unwrap();
    let job = application.client.job(&id.to_string()).await;
    assert_eq!(
        [&job["producer"], &job["traceparent"]],
        [&format!("role:{role}"), trace]
    );

    // A pool can log in as one role and act as another.
    let mut pool = PgConnection::connect(application.database.url())
        .await
        .unwrap();
    execute(&mut pool, &format!("SET ROLE {role}"))
        .await
        .unwrap();
    let (id, _) = enqueue(&mut pool, GREET).await.unwrap();
    assert_eq!(
        application.client.job(&id).await["producer"],
        job["producer"]
    );

    let revoke = format!("REVOKE ALL ON FUNCTION stanchion_jobs.enqueue FROM {role}");
    application.database.psql(&revoke).await;
    let refused = enqueue(&mut application.connect().await, GREET).await;
    assert_contains(
        &refused.unwrap_err().to_string(),
        "permission denied for function",
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_open_transaction_stalls_nothing_and_its_job_is_next_after_the_commit() {
    let application = Application::with(Options::with_timeouts(Timeouts::Default)).await;
    let client = &application.client;
    let mut slow = application.connect().await;
    let mut other = application.connect().await;
    let unique = |key: &str| format!("{GREET}, unique_key => '{key}'");
    execute(&mut slow, "BEGIN").await.unwrap();
    enqueue(&mut slow, &unique("slow")).await.unwrap();
    execute(&mut slow, "ROLLBACK; BEGIN").await.unwrap();
    let (late, duplicate) = enqueue(&mut slow, &unique("slow")).await.unwrap();
    assert!(!duplicate, "the rollback has freed the key");
    let tomorrow = format!("{GREET}, delay_seconds => 86400");
    enqueue(&mut slow, &tomorrow).await.unwrap();

    // Claims look back for ten seconds at most.
    let open = hold("the transaction stays open", Duration::from_secs(11));
    // Only an enqueue with the same key has to wait for the outcome, and not for long.
    let same = json!({"kind": "greet", "queue": "mail", "unique": {"key": "slow"}});
    // There are more of them than connections, and none may use one for all that time.
    let duplicates = join_all((0..40).map(|_| client.post("/v1/jobs", same.clone())));
    let unrelated = async {
        hold("the duplicates arrive", Duration::from_millis(500)).await;
        client.enqueue(json!({"queue": "other"})).await;
    };
    let ((), refused, ()) = tokio::join!(open, duplicates, unrelated);
    assert!(refused.iter().all(|response| response.status() == 503));
    let others = async {
        let (id, _) = enqueue(&mut other, &unique("other")).await.unwrap();
        assert_eq!(client.take(json!({})).await["id"], id);
        client.running(json!({"unique": {"key": "third"}})).await;
    };
    within("other jobs are enqueued and claimed", SOON, others).await;
    execute(&mut slow, "COMMIT").await.unwrap();
    // No maintenance runs here, and this claim does not wait.
    let claimed = client.claim(json!({"max": 9})).await;
    assert_eq!(claimed.iter().map(id_of).collect::<Vec<_>>(), [late]);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_locked_job_does_not_stall_a_cleanup() {
    let application = Application::start().await;
    let client = &application.client;
    let mut ids = Vec::new();
    for _ in 0..2 {
        let job = client.running(json!({})).await;
        client.fail(&job, &json!({"reason": "permanent"})).await;
        ids.push(id_of(&job).to_owned());
    }
    ids.extend([
        client.enqueue(json!({})).await,
        client.enqueue(json!({})).await,
    ]);
    let mut connection = PgConnection::connect(application.database.url())
        .await
        .unwrap();
    execute(&mut connection, "BEGIN").await.unwrap();
    for (action, table, ids) in [
        ("discard", "history", &ids[..2]),
        ("cancel", "jobs", &ids[2..]),
    ] {
        let lock = format!(
            "SELECT FROM stanchion_jobs.{table} WHERE id = '{}' FOR UPDATE",
            ids[0]
        );
        execute(&mut connection, &lock).await.unwrap();
        let path = format!("/v1/jobs/{action}");
        let body = json!({"filter": {"queue": "mail"}});
        let step = client.post_as_admin(&path, body).ok().await;
        assert_eq!(step["jobs"], json!([ids[1]]));
        assert_eq!(
            [&step["left"][0]["id"], &step["left"][0]["reason"]],
            [&ids[0], "busy"]
        );
    }
}
