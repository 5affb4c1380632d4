//! A new database for each test, copied from a template that is migrated once.

use std::fs::File;
use std::sync::Arc;

use stanchion_kernel::Entropy;

use super::plan::{Plan, full_scan};
use super::server::Server;

/// A database for one test. It is deleted when this value is dropped, also if it has connections.
#[derive(Debug)]
pub struct Database {
    server: Arc<Server>,
    name: String,
    url: String,
}

impl Database {
    /// URL for connections: `postgres://postgres@127.0.0.1:PORT/NAME?…`.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Name of the database.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Runs SQL as the administrator. Returns one line for each row, with `|` between the columns.
    ///
    /// # Panics
    /// If the SQL fails.
    pub async fn psql(&self, sql: &str) -> String {
        psql(&self.server, &self.name, sql).await
    }

    /// Gives the database to a new role that cannot call administrative functions, and returns its
    /// URL. A server can have one.
    pub async fn restricted_url(&self) -> String {
        self.psql(include_str!("restrict.sql")).await;
        self.url().replacen("//postgres@", "//shop@", 1)
    }

    /// Dumps the database with `pg_dump`. [`Database::psql`] restores the result into an empty
    /// database.
    ///
    /// # Panics
    /// If the server is down.
    pub async fn dump(&self) -> String {
        let server = Arc::clone(&self.server);
        let database = self.name.clone();
        let dump = tokio::task::spawn_blocking(move || server.dump(&database)).await;
        match dump.expect("the thread of pg_dump does not panic") {
            Ok(statements) => statements,
            Err(error) => panic!("pg_dump: {error}"),
        }
    }

    /// Plans later statements like the connections of the store, which prefer an index even for an
    /// empty table.
    pub async fn disable_sequential_scans(&self) {
        let name = &self.name;
        self.psql(&format!("ALTER DATABASE {name} SET enable_seqscan = off"))
            .await;
    }

    /// Returns the plan of a statement with parameters, in the format of `EXPLAIN`.
    ///
    /// # Panics
    /// If the statement is invalid.
    pub async fn plan(&self, sql: &str, plan: Plan) -> String {
        self.psql(&plan.explain(sql)).await
    }

    /// Checks the plans of statements. Each statement is given with an index that it must use. No
    /// statement may read one of the tables or indexes in `whole` completely.
    ///
    /// # Panics
    /// If a plan is wrong. The message contains it.
    pub async fn assert_indexed(&self, statements: &[(&str, &str)], whole: &[&str]) {
        for kind in [Plan::Generic, Plan::Custom { elements: 1 }] {
            for (sql, index) in statements {
                let plan = self.plan(sql, kind).await;
                assert!(plan.contains(index), "{kind:?}\n{sql}\n{plan}");
                assert_eq!(full_scan(&plan, whole), None, "{kind:?}\n{sql}\n{plan}");
            }
        }
    }
}

impl Drop for Database {
    fn drop(&mut self) {
        // This fails if the server is down or paused. The database is then deleted with the
        // server's directory.
        let sql = format!("DROP DATABASE IF EXISTS {} WITH (FORCE)", self.name);
        let _refused = self.server.psql("postgres", &sql);
    }
}

/// Copies a template. The first test that needs it, in any process, creates it.
pub(super) async fn instantiate<Fut: Future<Output = ()>>(
    server: &Arc<Server>,
    template: &str,
    migrate: impl FnOnce(String) -> Fut,
) -> Database {
    let source = format!("template_{template}");
    let file = File::create(server.directory().join(format!("{source}.lock")));
    let file = file.expect("the server's directory is writable");
    let lock = tokio::task::spawn_blocking(move || file.lock().map(|()| file)).await;
    let lock = lock.expect("no panic").expect("the file can be locked");
    let ready = server.directory().join(format!("{source}.ready"));
    if !ready.exists() {
        // An incomplete template remains if the migration of an earlier test panicked.
        admin(
            server,
            &format!("DROP DATABASE IF EXISTS {source} WITH (FORCE)"),
        )
        .await;
        admin(server, &format!("CREATE DATABASE {source}")).await;
        migrate(server.url(&source)).await;
        seal(server, &source).await;
        File::create(ready).expect("the server's directory is writable");
    }
    drop(lock);
    copy(server, &source).await
}

pub(super) async fn copy(server: &Arc<Server>, source: &str) -> Database {
    let name = format!("test_{:x}", Entropy::system().below(u64::MAX));
    // Copying the files takes a third less CPU time than the default, which writes every page to
    // the log.
    let create = format!("CREATE DATABASE {name} TEMPLATE {source} STRATEGY FILE_COPY");
    admin(server, &create).await;
    Database {
        server: Arc::clone(server),
        url: server.url(&name),
        name,
    }
}

/// Ends all connections to a template, because PostgreSQL cannot copy a database with connections.
async fn seal(server: &Arc<Server>, source: &str) {
    admin(
        server,
        &format!("ALTER DATABASE {source} ALLOW_CONNECTIONS false"),
    )
    .await;
    let end = format!(
        "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE datname = '{source}'"
    );
    admin(server, &end).await;
}

async fn admin(server: &Arc<Server>, sql: &str) -> String {
    psql(server, "postgres", sql).await
}

pub(super) async fn psql(server: &Arc<Server>, database: &str, sql: &str) -> String {
    let server = Arc::clone(server);
    let database = database.to_owned();
    let owned = sql.to_owned();
    let response = tokio::task::spawn_blocking(move || server.psql(&database, &owned)).await;
    match response.expect("psql's thread does not panic") {
        Ok(rows) => rows,
        Err(error) => panic!("psql {sql:?}: {error}"),
    }
}
