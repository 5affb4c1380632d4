use sqlx::{AssertSqlSafe, Executor as _, PgConnection};

use super::{Applied, Migration, Migrations, pending};
use crate::{Postgres, StoreError};

/// `{component}` is a compile-time constant, never user input.
const CREATE: &str = include_str!("create_postgres.sql");
const APPLIED: &str =
    "SELECT version, checksum FROM stanchion_{component}.migrations ORDER BY version";
const RECORD: &str =
    "INSERT INTO stanchion_{component}.migrations (version, name, checksum) VALUES ($1, $2, $3)";
const EXISTS: &str = "SELECT to_regclass($1) IS NOT NULL";
/// Locks out other migrating processes until the transaction ends. It also removes the statement timeout, because an index on a
/// large table takes long.
const LOCK: &str = "SELECT pg_advisory_xact_lock(hashtextextended('stanchion migrate', 0)),
    set_config('statement_timeout', '0', true), set_config('lock_timeout', '0', true)";

pub(super) async fn apply(postgres: &Postgres, set: Migrations) -> Result<usize, StoreError> {
    let mut steps = 0;
    loop {
        let mut tx = postgres.begin().await?;
        tx.execute(LOCK).await?;
        tx.execute(AssertSqlSafe(named(CREATE, set))).await?;
        let missing = pending(set, set.postgres, &read(&mut tx, set).await?)?;
        if let Some(step) = missing.first() {
            run(&mut tx, set, step).await?;
            steps += 1;
        }
        tx.commit().await?;
        if missing.len() <= 1 {
            return Ok(steps);
        }
    }
}

async fn run(tx: &mut PgConnection, set: Migrations, step: &Migration) -> Result<(), StoreError> {
    tx.execute(sqlx::raw_sql(step.sql)).await?;
    sqlx::query(AssertSqlSafe(named(RECORD, set)))
        .bind(step.version)
        .bind(step.name)
        .bind(step.checksum())
        .execute(tx)
        .await?;
    Ok(())
}

pub(super) async fn applied(
    postgres: &Postgres,
    set: Migrations,
) -> Result<Vec<Applied>, StoreError> {
    let mut connection = postgres.acquire().await?;
    let table = format!("stanchion_{}.migrations", set.component);
    let exists: bool = sqlx::query_scalar(EXISTS)
        .bind(table)
        .fetch_one(&mut *connection)
        .await?;
    if exists {
        read(&mut connection, set).await
    } else {
        Ok(Vec::new())
    }
}

async fn read(connection: &mut PgConnection, set: Migrations) -> Result<Vec<Applied>, StoreError> {
    let rows: Vec<(i64, String)> = sqlx::query_as(AssertSqlSafe(named(APPLIED, set)))
        .fetch_all(connection)
        .await?;
    Ok(rows
        .into_iter()
        .map(|(version, checksum)| Applied { version, checksum })
        .collect())
}

fn named(sql: &str, set: Migrations) -> String {
    sql.replace("{component}", set.component)
}
