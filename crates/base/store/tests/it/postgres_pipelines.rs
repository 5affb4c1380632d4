//! Faults in the middle of a pipeline. After each one, the write is whole or absent, its caller was
//! told the truth, and the next user of the connection gets only its own responses.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::time::Duration;

use stanchion_store::postgres::{
    Connection, Executor as _, InTransaction as _, PgQuery, PgTransaction, Pipeline, query,
    query_as, query_scalar, script,
};
use stanchion_store::{Postgres, StoreConfig, StoreError};
use stanchion_testkit::{
    Clock, Database, Direction, PgBouncer, PostgresProxy, assert_contains, assert_matches,
};

/// A fault is a parameter, so that it can also hit a prepared statement.
const SCHEMA: &str = "
CREATE TABLE parts (call bigint, part integer, UNIQUE (call, part) DEFERRABLE INITIALLY DEFERRED);
CREATE FUNCTION inject(fault text) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
    CASE fault
        WHEN 'error' THEN RAISE 'injected';
        WHEN 'timeout' THEN PERFORM pg_sleep(60);
        WHEN 'termination' THEN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(60);
        ELSE NULL;
    END CASE;
    RETURN fault <> 'no row';
END $$";
/// Number of rows in a whole write.
const PARTS: i64 = 3;
const TIMEOUT: Duration = Duration::from_mins(1);

#[derive(Clone, Copy, Debug, PartialEq)]
enum Shape {
    /// `BEGIN` with a read, and then three writes with `COMMIT`.
    Transaction,
    SingleWrite,
    Reads,
}

#[derive(Clone, Copy, Debug)]
struct Call {
    id: i64,
    /// Whether the connection has seen its statements before.
    is_warm: bool,
}

impl Call {
    fn statement(self, sql: &str, fault: &str) -> PgQuery {
        let text = if self.is_warm { 0 } else { self.id };
        query(format!("{sql} WHERE inject($2) -- text {text}"))
            .bind(self.id)
            .bind(fault)
    }

    fn read(self, factor: i64) -> PgQuery<i64> {
        self.statement(&format!("SELECT $1 * {factor}"), "")
            .map(|row| row.try_get(0))
    }

    fn insert(self, part: i64, fault: &str) -> PgQuery {
        if fault == "encoding" {
            return query("SELECT '\0'");
        }
        self.statement(&format!("INSERT INTO parts SELECT $1, {part}"), fault)
            .expect_rows(1, || StoreError::Conflict("no row".to_owned()))
            .named("insert_part")
    }
}

/// A pool with a single free connection, so that each call inherits whatever the previous one has
/// left behind.
struct Fixture {
    postgres: Postgres,
    _other_connection: Connection,
    /// Another process. Behind the pooler, both share one server connection.
    neighbor: Postgres,
    last_id: Cell<i64>,
    /// Whether each write must be stored; `None` if its caller does not know.
    told: RefCell<Vec<(Call, Option<bool>)>>,
    proxy: PostgresProxy,
    pooler: Option<PgBouncer>,
    database: Database,
}

impl Fixture {
    async fn start(is_pooled: bool) -> Self {
        let server = stanchion_testkit::Postgres::shared().await;
        let database = server.empty_database().await;
        database.psql(SCHEMA).await;
        let mut url = database.url().to_owned();
        let mut pooler = None;
        if is_pooled {
            url = pooler.insert(PgBouncer::start(server, 1).await).url(&url);
        }
        let proxy = PostgresProxy::start(&url).await;
        let open = async |url: &str| {
            let config = StoreConfig {
                pooler: is_pooled,
                max_connections: 2,
                acquire_timeout: TIMEOUT,
                lock_timeout: TIMEOUT,
                statement_timeout: TIMEOUT,
                idle_transaction_timeout: TIMEOUT,
                ..StoreConfig::new(url)
            };
            Postgres::open(&config, &Clock::system()).await.unwrap()
        };
        let postgres = open(proxy.url()).await;
        Self {
            _other_connection: postgres.acquire().await.unwrap(),
            postgres,
            neighbor: open(&url).await,
            last_id: Cell::new(0),
            told: RefCell::default(),
            proxy,
            pooler,
            database,
        }
    }

    fn new_call(&self, is_warm: bool) -> Call {
        let id = self.last_id.get() + 1;
        self.last_id.set(id);
        Call { id, is_warm }
    }

    /// Warms the connection with a successful call, and returns the next one.
    async fn prepare_call(&self, shape: Shape, is_warm: bool) -> Call {
        self.run(shape, self.new_call(true)).await.unwrap();
        self.new_call(is_warm)
    }

    async fn begin(&self, call: Call) -> Result<PgTransaction, StoreError> {
        let mut tx = self.postgres.begin_with_reads().await?;
        assert_eq!(call.read(1).fetch_one(&mut tx).await?, call.id);
        Ok(tx)
    }

    async fn run(&self, shape: Shape, call: Call) -> Result<(), StoreError> {
        match shape {
            Shape::Transaction => {
                let mut tx = self.begin(call).await?;
                for part in 1..=PARTS {
                    tx.defer(call.insert(part, "").into()).await?;
                }
                tx.commit().await
            }
            Shape::SingleWrite => {
                let sql = format!("INSERT INTO parts SELECT $1, generate_series(1, {PARTS})");
                let pool = self.postgres.pool().for_writes();
                let written = call.statement(&sql, "").execute(pool).await;
                written.map(drop).map_err(StoreError::of_commit)
            }
            Shape::Reads => read_twice(&self.postgres, call).await,
        }
    }

    fn expect_stored(&self, call: Call, is_stored: Option<bool>) {
        self.told.borrow_mut().push((call, is_stored));
    }

    async fn check_next_users(&self) {
        tokio::try_join!(
            read_twice(&self.neighbor, self.new_call(true)),
            read_twice(&self.postgres, self.new_call(true)),
        )
        .unwrap();
    }

    /// Compares the table with what the callers were told. Returns whether each write with an
    /// unknown outcome is stored.
    async fn check_table(&self) -> Vec<bool> {
        let mut tx = self.neighbor.begin().await.unwrap();
        // The lock waits for abandoned transactions.
        script("LOCK parts").execute(&mut tx).await.unwrap();
        let counts = query_as::<(i64, i64)>("SELECT call, count(*) FROM parts GROUP BY call");
        let counts: HashMap<_, _> = counts
            .fetch_all(&mut tx)
            .await
            .unwrap()
            .into_iter()
            .collect();
        assert!(counts.values().all(|count| *count == PARTS), "{counts:?}");
        let mut unknown = Vec::new();
        for (call, told) in self.told.take() {
            let is_stored = counts.contains_key(&call.id);
            match told {
                Some(told) => assert_eq!(is_stored, told, "{call:?}"),
                None => unknown.push(is_stored),
            }
        }
        unknown
    }

    /// Interrupts each shape of call at each of its messages.
    async fn interrupt_everywhere(&self, interruption: Interruption) {
        for shape in [Shape::Transaction, Shape::SingleWrite, Shape::Reads] {
            for is_warm in [false, true] {
                for direction in [Direction::ToServer, Direction::ToClient] {
                    for messages in 0.. {
                        let call = self.prepare_call(shape, is_warm).await;
                        eprintln!("{shape:?}, {call:?}: {messages} messages {direction:?}");
                        if !self
                            .interrupt(interruption, shape, call, direction, messages)
                            .await
                        {
                            assert!(messages >= 3, "the proxy has missed the call");
                            break;
                        }
                        self.check_next_users().await;
                    }
                }
            }
        }
        let unknown = self.check_table().await;
        assert!(
            unknown.contains(&true) && unknown.contains(&false),
            "{unknown:?}"
        );
    }

    /// Returns false if the call needs no further message.
    async fn interrupt(
        &self,
        interruption: Interruption,
        shape: Shape,
        call: Call,
        direction: Direction,
        messages: usize,
    ) -> bool {
        let first_statement = if self.pooler.is_some() {
            "BEGIN"
        } else {
            "inject"
        };
        let pause = self.proxy.pause_after(first_statement, direction, messages);
        let mut running = Box::pin(self.run(shape, call));
        let paused = tokio::select! {
            biased;
            paused = pause => paused,
            result = &mut running => {
                result.unwrap();
                return false;
            }
        };
        let is_stored = match interruption {
            Interruption::Cut => {
                paused.cut();
                match running.await {
                    Ok(()) => {
                        // The call did not need its last message, so the next one may be the first
                        // to notice the cut.
                        let _maybe_lost = read_twice(&self.postgres, call).await;
                        Some(true)
                    }
                    Err(StoreError::CommitUnknown(_)) => None,
                    Err(StoreError::Unavailable(_)) => Some(false),
                    Err(error) => panic!("{error:?}"),
                }
            }
            Interruption::Drop => {
                drop(running);
                None
            }
        };
        if shape != Shape::Reads {
            self.expect_stored(call, is_stored);
        }
        true
    }
}

#[derive(Clone, Copy)]
enum Interruption {
    /// The connection is closed.
    Cut,
    /// The caller drops its future, and the connection continues.
    Drop,
}

async fn read_twice(postgres: &Postgres, call: Call) -> Result<(), StoreError> {
    let mut pipeline = Pipeline::new();
    let first = pipeline.add(call.read(1));
    let second = pipeline.add(call.read(-1));
    let mut responses = postgres.pool().send(pipeline).await?;
    assert_eq!(responses.all(first)?, [call.id]);
    assert_eq!(responses.all(second)?, [-call.id]);
    Ok(())
}

async fn a_cut_after_any_message_leaves_a_write_whole_or_absent(fixture: &Fixture) {
    fixture.interrupt_everywhere(Interruption::Cut).await;
}

async fn a_future_can_be_dropped_after_any_message(fixture: &Fixture) {
    fixture.interrupt_everywhere(Interruption::Drop).await;
}

async fn a_fault_in_any_statement_fails_the_commit_with_its_own_error(fixture: &Fixture) {
    for fault in ["error", "timeout", "no row", "termination", "encoding"] {
        for is_warm in [false, true] {
            for faulty in 1..=PARTS {
                let call = fixture.prepare_call(Shape::Transaction, is_warm).await;
                let tx = fixture.begin(call).await.unwrap();
                let mut pipeline = Pipeline::new();
                for part in 1..=PARTS {
                    let fault = if part == faulty { fault } else { "" };
                    if fault == "timeout" {
                        pipeline.add(script("SET LOCAL statement_timeout = 20"));
                    }
                    pipeline.add(call.insert(part, fault));
                }
                match (fault, tx.commit_with(pipeline).await.unwrap_err()) {
                    ("error", StoreError::Database(reason)) => assert_contains(&reason, "injected"),
                    ("timeout", StoreError::StatementTimeout)
                    | ("no row", StoreError::Conflict(_))
                    | ("termination", StoreError::CommitUnknown(_))
                    | ("encoding", StoreError::Database(_)) => {}
                    (_, error) => panic!("{fault} in statement {faulty} of {call:?}: {error:?}"),
                }
                fixture.expect_stored(call, Some(false));
                fixture.check_next_users().await;
            }
        }
    }
}

async fn a_commit_that_fails_itself_stores_nothing(fixture: &Fixture) {
    let call = fixture.new_call(false);
    let mut tx = fixture.begin(call).await.unwrap();
    for part in [1, 2, 2] {
        tx.defer(call.insert(part, "").into()).await.unwrap();
    }
    assert_matches!(tx.commit().await, Err(StoreError::Duplicate(_)));
    fixture.expect_stored(call, Some(false));
}

async fn a_commit_after_an_ignored_error_fails(fixture: &Fixture) {
    for fault in ["error", "no row", "encoding"] {
        let call = fixture.new_call(false);
        let mut tx = fixture.begin(call).await.unwrap();
        tx.defer(call.insert(1, "").into()).await.unwrap();
        let ignored = call.insert(2, fault).execute(&mut tx).await.unwrap_err();
        // PostgreSQL accepts an empty statement even now.
        let _ignored_too = script("").execute(&mut tx).await;
        assert_eq!(
            tx.commit().await.unwrap_err().to_string(),
            ignored.to_string()
        );
        fixture.expect_stored(call, Some(false));
    }
}

async fn a_commit_after_an_error_that_nobody_waited_for_fails(fixture: &Fixture) {
    let call = fixture.new_call(false);
    let mut tx = fixture.begin(call).await.unwrap();
    tx.defer(call.insert(1, "").into()).await.unwrap();
    tokio::select! {
        _ = fixture.proxy.pause_after("INSERT", Direction::ToServer, 0) => {}
        result = call.insert(2, "error").execute(&mut tx) => panic!("{result:?}"),
    }
    assert_contains(&tx.commit().await.unwrap_err().to_string(), "injected");
    fixture.expect_stored(call, Some(false));
}

async fn a_savepoint_undoes_only_its_own_statements(fixture: &Fixture) {
    // `None` sends nothing within the savepoint.
    for fault in [None, Some(""), Some("error")] {
        for is_dropped in [false, true] {
            let kept = fixture.new_call(false);
            let undone = fixture.new_call(false);
            let mut tx = fixture.postgres.begin_with_reads().await.unwrap();
            tx.defer(kept.insert(1, "").into()).await.unwrap();
            let mut outer = tx.savepoint().await.unwrap();
            outer
                .transaction()
                .defer(kept.insert(2, "").into())
                .await
                .unwrap();
            let mut inner = outer.transaction().savepoint().await.unwrap();
            if let Some(fault) = fault {
                let sent = undone.insert(1, fault).execute(inner.transaction()).await;
                assert_eq!(sent.is_ok(), fault.is_empty());
            }
            inner
                .transaction()
                .defer(undone.insert(2, "").into())
                .await
                .unwrap();
            if is_dropped {
                drop(inner);
            } else {
                inner.rollback().await.unwrap();
            }
            outer.release().await.unwrap();
            tx.commit_with(kept.insert(3, "").into()).await.unwrap();
            fixture.expect_stored(kept, Some(true));
            fixture.expect_stored(undone, Some(false));
        }
    }
}

async fn a_savepoint_does_not_hide_the_error_of_an_earlier_statement(fixture: &Fixture) {
    let call = fixture.new_call(false);
    let mut tx = fixture.begin(call).await.unwrap();
    tx.defer(call.insert(1, "error").into()).await.unwrap();
    let mut savepoint = tx.savepoint().await.unwrap();
    call.insert(2, "")
        .execute(savepoint.transaction())
        .await
        .unwrap_err();
    drop(savepoint);
    let error = tx.commit_with(call.insert(3, "").into()).await.unwrap_err();
    assert_contains(&error.to_string(), "injected");
    fixture.expect_stored(call, Some(false));
}

async fn a_pipeline_can_exceed_the_statement_cache_and_the_socket_buffers(fixture: &Fixture) {
    let padding = "x".repeat(20_000);
    let call = fixture.new_call(false);
    let tx = fixture.begin(call).await.unwrap();
    let mut pipeline = Pipeline::new();
    let slots: Vec<_> = (0..600)
        .map(|n| pipeline.add(query_as::<(i32, String)>(format!("SELECT {n}, $1")).bind(&padding)))
        .collect();
    for part in 1..=PARTS {
        pipeline.add(call.insert(part, ""));
    }
    let prepared = pipeline.add(query_scalar::<i64>(
        "SELECT count(*) FROM pg_prepared_statements",
    ));
    let mut responses = tx.commit_with(pipeline).await.unwrap();
    for (n, slot) in (0..).zip(slots) {
        assert_eq!(responses.one(slot).unwrap().0, n);
    }
    assert!(responses.one(prepared).unwrap() <= 512);
    fixture.expect_stored(call, Some(true));
}

async fn prepared_statements_recover_from_a_migration(fixture: &Fixture) {
    let read = || query("SELECT * FROM parts");
    let pool = fixture.postgres.pool();
    read().execute(pool).await.unwrap();
    fixture
        .database
        .psql("ALTER TABLE parts ADD first text")
        .await;
    read().execute(pool).await.unwrap();

    // A transaction cannot be repeated by the store, so its caller can get one conflict.
    let transaction = async || {
        let tx = fixture.postgres.begin().await?;
        tx.commit_with(query("TABLE parts").into()).await
    };
    transaction().await.unwrap();
    fixture
        .database
        .psql("ALTER TABLE parts ADD second text")
        .await;
    if let Err(error) = transaction().await {
        assert_matches!(error, StoreError::Conflict(_));
        transaction().await.unwrap();
    }
}

async fn a_cold_connection_needs_no_further_round_trip(fixture: &Fixture) {
    fixture
        .run(Shape::Transaction, fixture.new_call(false))
        .await
        .unwrap();
    let exchanges = fixture.proxy.take_exchanges();
    let write = exchanges
        .iter()
        .find(|exchange| exchange.pipelines.concat().concat().contains("INSERT"));
    let statements: Vec<_> = write.unwrap().pipelines.iter().map(Vec::len).collect();
    // Behind a pooler, the last pipeline also raises `synchronous_commit`.
    let last = if fixture.pooler.is_some() { 5 } else { 4 };
    assert_eq!(statements, [2, last], "{exchanges:#?}");
}

async fn run_case(is_pooled: bool, case: impl AsyncFnOnce(&Fixture)) {
    let fixture = Fixture::start(is_pooled).await;
    case(&fixture).await;
    fixture.check_next_users().await;
    fixture.check_table().await;
}

macro_rules! with_and_without_a_pooler {
    ($($name:ident)*) => {
        mod directly {
            $(#[tokio::test]
            #[ignore = "needs PostgreSQL"]
            async fn $name() {
                super::run_case(false, super::$name).await;
            })*
        }
        mod through_a_pooler {
            $(#[tokio::test]
            #[ignore = "needs PostgreSQL and PgBouncer"]
            async fn $name() {
                super::run_case(true, super::$name).await;
            })*
        }
    };
}

with_and_without_a_pooler! {
    a_cut_after_any_message_leaves_a_write_whole_or_absent
    a_future_can_be_dropped_after_any_message
    a_fault_in_any_statement_fails_the_commit_with_its_own_error
    a_commit_that_fails_itself_stores_nothing
    a_commit_after_an_ignored_error_fails
    a_commit_after_an_error_that_nobody_waited_for_fails
    a_savepoint_undoes_only_its_own_statements
    a_savepoint_does_not_hide_the_error_of_an_earlier_statement
    a_pipeline_can_exceed_the_statement_cache_and_the_socket_buffers
    prepared_statements_recover_from_a_migration
    a_cold_connection_needs_no_further_round_trip
}
