//! Limits in a PostgreSQL database. A change locks the row of the revision, so changes are serial.

use sqlx::postgres::PgRow;
use sqlx::query::Query;
use sqlx::{PgConnection, Row as _};
use stanchion_store::feed::{Kind, append_postgres};
use stanchion_store::{Postgres, StoreError, StoredTime};

use super::change::{change, may_delete, may_put};
use super::overrides::OverrideChange;
use super::row::{LimitRow, skip_invalid};
use super::{MAX_OVERRIDES, Override, Precondition, RegistryError, Stored};
use crate::{Limit, LimitName};

const LIST: &str = include_str!("postgres/list.sql");
pub(super) const FIND: &str = include_str!("postgres/find.sql");
const COUNT: &str = include_str!("postgres/count.sql");
pub(super) const BUMP: &str = include_str!("postgres/bump.sql");
const PUT: &str = include_str!("postgres/put.sql");
pub(super) const DELETE: &str = include_str!("postgres/delete.sql");
const HISTORIES: &str = include_str!("postgres/histories.sql");
const PUT_HISTORY: &str = include_str!("postgres/put_history.sql");
pub(super) const DELETE_HISTORY: &str = include_str!("postgres/delete_history.sql");
const OVERRIDES: &str = include_str!("postgres/overrides.sql");
const PUT_OVERRIDE: &str = include_str!("postgres/put_override.sql");
pub(super) const DELETE_OVERRIDE: &str = include_str!("postgres/delete_override.sql");
pub(super) const DELETE_OVERRIDES: &str = include_str!("postgres/delete_overrides.sql");

pub(super) async fn list(postgres: &Postgres) -> Result<Vec<Stored>, StoreError> {
    let list = sqlx::query(LIST).fetch_all(postgres.pool());
    let rows = postgres.timed("limit_list", list).await?;
    skip_invalid(rows.iter().map(stored))
}

pub(super) async fn get(
    postgres: &Postgres,
    name: &LimitName,
) -> Result<Option<Stored>, StoreError> {
    let find = sqlx::query(FIND).bind(name.as_str());
    let find = find.fetch_optional(postgres.pool());
    let row = postgres.timed("limit_find", find).await?;
    row.as_ref().map(stored).transpose()
}

pub(super) async fn put(
    postgres: &Postgres,
    limit: &Limit,
    precondition: &Precondition,
) -> Result<(Stored, bool), RegistryError> {
    let put = async {
        let mut transaction = postgres.begin().await?;
        let connection = &mut *transaction;
        let version = bump(connection).await?;
        let current = version_of(connection, limit.name()).await?;
        let count = sqlx::query_scalar(COUNT).fetch_one(&mut *connection).await;
        may_put(precondition, current, count.map_err(StoreError::from)?)?;
        let row = LimitRow::of(limit)?;
        let put = sqlx::query(PUT)
            .bind(row.name)
            .bind(row.tokens)
            .bind(row.period_us)
            .bind(row.burst)
            .bind(row.fallback)
            .bind(row.servers)
            .bind(row.shadow)
            .bind(row.parts)
            .bind(row.initial)
            .bind(version);
        let row = put.fetch_one(&mut *connection).await;
        let stored = stored(&row.map_err(StoreError::from)?)?;
        let kind = current.map_or(Kind::Created, |_| Kind::Updated);
        append_postgres(connection, &[change(limit.name(), version, kind)]).await?;
        postgres.commit(transaction).await?;
        Ok((stored, current.is_none()))
    };
    postgres.timed_commit("limit_put", put).await
}

pub(super) async fn delete(
    postgres: &Postgres,
    name: &LimitName,
    precondition: &Precondition,
) -> Result<i64, RegistryError> {
    let delete = async {
        let mut transaction = postgres.begin().await?;
        let connection = &mut *transaction;
        let version = bump(connection).await?;
        may_delete(precondition, version_of(connection, name).await?)?;
        for sql in [DELETE, DELETE_HISTORY, DELETE_OVERRIDES] {
            let delete = sqlx::query(sql).bind(name.as_str());
            delete
                .execute(&mut *connection)
                .await
                .map_err(StoreError::from)?;
        }
        append_postgres(connection, &[change(name, version, Kind::Deleted)]).await?;
        postgres.commit(transaction).await?;
        Ok(version)
    };
    postgres.timed_commit("limit_delete", delete).await
}

pub(super) async fn overrides(postgres: &Postgres) -> Result<Vec<Override>, StoreError> {
    let list = sqlx::query_as(OVERRIDES).fetch_all(postgres.pool());
    let rows = postgres.timed("limit_overrides", list).await?;
    let read = |(name, key, tokens, period_us, burst, at): (String, _, _, _, _, _)| {
        let at = StoredTime::get(at);
        Override::read(&name, key, [tokens, period_us, burst], at)
    };
    skip_invalid(rows.into_iter().map(read))
}

pub(super) async fn set_override(
    postgres: &Postgres,
    wanted: OverrideChange,
) -> Result<(), RegistryError> {
    let set = async {
        let mut transaction = postgres.begin().await?;
        let connection = &mut *transaction;
        let version = bump(connection).await?;
        let (name, key) = (wanted.name.as_str(), &wanted.key);
        let of_key = |sql: &'static str| sqlx::query(sql).bind(name).bind(key);
        let statement = match &wanted.row {
            None => of_key(DELETE_OVERRIDE),
            Some(row) => [row.tokens, row.period_us, row.burst, MAX_OVERRIDES]
                .into_iter()
                .fold(of_key(PUT_OVERRIDE), Query::bind),
        };
        let changed = statement.execute(&mut *connection).await;
        let changed = changed.map_err(StoreError::from)?.rows_affected();
        let is_stored = version_of(connection, &wanted.name).await?.is_some();
        wanted.check(is_stored, changed > 0)?;
        append_postgres(connection, &[change(&wanted.name, version, Kind::Updated)]).await?;
        postgres.commit(transaction).await?;
        Ok(())
    };
    postgres.timed_commit("limit_set_override", set).await
}

pub(super) async fn histories(postgres: &Postgres) -> Result<Vec<(String, String)>, StoreError> {
    let list = sqlx::query_as(HISTORIES).fetch_all(postgres.pool());
    Ok(postgres.timed("limit_histories", list).await?)
}

pub(super) async fn put_history(
    postgres: &Postgres,
    name: String,
    new: String,
    old: Option<String>,
) -> Result<String, StoreError> {
    let put = sqlx::query_scalar(PUT_HISTORY)
        .bind(name)
        .bind(new)
        .bind(old);
    Ok(postgres
        .timed("limit_put_history", put.fetch_one(postgres.pool()))
        .await?)
}

/// Version of the current change. Waits for other changes to finish.
async fn bump(connection: &mut PgConnection) -> Result<i64, StoreError> {
    let bump = sqlx::query_scalar(BUMP).fetch_one(connection);
    Ok(bump.await?)
}

async fn version_of(
    connection: &mut PgConnection,
    name: &LimitName,
) -> Result<Option<i64>, StoreError> {
    let find = sqlx::query(FIND).bind(name.as_str());
    let row = find.fetch_optional(connection).await?;
    Ok(row.map(|row| row.try_get("version")).transpose()?)
}

fn stored(row: &PgRow) -> Result<Stored, StoreError> {
    let limit = LimitRow {
        name: row.try_get("name")?,
        tokens: row.try_get("tokens")?,
        period_us: row.try_get("period_us")?,
        burst: row.try_get("burst")?,
        fallback: row.try_get("fallback")?,
        servers: row.try_get("servers")?,
        shadow: row.try_get("shadow")?,
        parts: row.try_get("parts")?,
        initial: row.try_get("initial")?,
    };
    Ok(Stored {
        limit: limit.limit()?,
        version: row.try_get("version")?,
        updated_at: StoredTime::get(row.try_get("updated_at")?),
    })
}
