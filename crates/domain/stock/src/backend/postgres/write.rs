use std::collections::BTreeMap;

use sqlx::postgres::PgArguments;
use sqlx::{PgConnection, Row as _};
use stanchion_kernel::Timestamp;
use stanchion_store::feed::append_postgres;
use stanchion_store::{Rendered, Statement, StoreError};

use crate::backend::stored::{self, Stored};
use crate::backend::{conflict, known_key};
use crate::decide::{Known, Plan};
use crate::former_skus;
use crate::model::{Movement, Reservation, StockRow};

pub(super) static WRITE: Statement = Statement::new("stock_write", include_str!("write.sql"));

const RECORD_COUNTS: &str = include_str!("record_counts.sql");
/// Keeps locations from being deleted and from changing `sellable` until the commit.
const LOCK_LOCATIONS: &str = "SELECT code, sellable FROM stanchion_stock.locations WHERE code = ANY ($1::text[]) FOR KEY SHARE";

type Query = sqlx::query::Query<'static, sqlx::Postgres, PgArguments>;

/// Writes a plan in the open transaction of a connection.
pub(super) async fn write(connection: &mut PgConnection, plan: &Plan) -> Result<(), StoreError> {
    if !plan.restocked.is_empty() {
        let codes: Vec<_> = plan.restocked.keys().cloned().collect();
        let lock = sqlx::query_as(LOCK_LOCATIONS).bind(codes);
        let found: Vec<(String, bool)> = lock.fetch_all(&mut *connection).await?;
        if found.into_iter().collect::<BTreeMap<_, _>>() != plan.restocked {
            return Err(conflict());
        }
    }
    let columns = Columns::of(plan)?;
    let query = columns.query(WRITE.postgres(&features(plan)))?;
    let done = query.fetch_one(&mut *connection).await?;
    let met: bool = done.try_get(0)?;
    let changed: i64 = done.try_get(1)?;
    if !met || changed != count(plan.updated.len()) {
        return Err(conflict());
    }
    if done.try_get::<i64, _>(2)? != count(plan.outcomes.len()) {
        return Err(known_key());
    }
    record_counts(connection, plan).await?;
    for name in &plan.renamed {
        let add = sqlx::query(former_skus::ADD)
            .bind(&name.sku)
            .bind(name.epoch)
            .bind(name.last_version);
        add.execute(&mut *connection).await?;
        let redirect = sqlx::query(former_skus::REDIRECT)
            .bind(&name.present_sku)
            .bind(name.present_epoch)
            .bind(&name.sku)
            .bind(name.epoch);
        redirect.execute(&mut *connection).await?;
    }
    if plan.changes.is_empty() {
        return Ok(());
    }
    append_postgres(connection, &plan.changes).await
}

async fn record_counts(connection: &mut PgConnection, plan: &Plan) -> Result<(), StoreError> {
    if !plan.counted.is_empty() {
        let counts: Vec<_> = plan.counted.iter().collect();
        let record = sqlx::query(RECORD_COUNTS)
            .bind(all(&counts, |((sku, ..), _)| sku.clone()))
            .bind(all(&counts, |((_, epoch, _), _)| *epoch))
            .bind(all(&counts, |((.., location), _)| location.clone()))
            .bind(all(&counts, |(_, at)| at.to_datetime()));
        record.execute(connection).await?;
    }
    Ok(())
}

/// The parts of the statement that have rows to write.
fn features(plan: &Plan) -> Vec<&'static str> {
    let is_new = |(expected, _): &(i64, StockRow)| *expected == 0;
    let wanted = [
        ("rows", !plan.rows.iter().all(is_new)),
        ("new", plan.rows.iter().any(is_new)),
        ("made", !plan.made.is_empty()),
        ("changed", !plan.updated.is_empty()),
        ("moved", !plan.movements.is_empty()),
        ("detailed", plan.is_detailed),
        (
            "confirms",
            plan.movements
                .iter()
                .any(|movement| movement.confirmed_delta != 0),
        ),
        (
            "authored",
            plan.movements
                .iter()
                .any(|movement| movement.author.is_some()),
        ),
        ("kept", !plan.outcomes.is_empty()),
    ];
    let wanted = wanted.into_iter().filter(|(_, wanted)| *wanted);
    wanted.map(|(name, _)| name).collect()
}

fn count(rows: usize) -> i64 {
    i64::try_from(rows).unwrap_or(i64::MAX)
}

/// The columns of a plan, as arrays for `unnest`.
struct Columns<'a> {
    plan: &'a Plan,
    updated: Vec<&'a (i64, StockRow)>,
    added: Vec<&'a (i64, StockRow)>,
    made: Vec<&'a Reservation>,
    changed: Vec<&'a Reservation>,
    outcomes: Vec<String>,
}

impl<'a> Columns<'a> {
    fn of(plan: &'a Plan) -> Result<Self, StoreError> {
        let (added, updated) = plan.rows.iter().partition(|(expected, _)| *expected == 0);
        let outcome = |known: &Known| Stored::text(&known.outcome);
        Ok(Self {
            plan,
            updated,
            added,
            made: plan.made.iter().collect(),
            changed: plan.updated.iter().map(|(_, changed)| changed).collect(),
            outcomes: plan
                .outcomes
                .iter()
                .map(outcome)
                .collect::<Result<_, _>>()?,
        })
    }

    /// Binds the parameters of the statement in their order.
    fn query(mut self, rendered: Rendered) -> Result<Query, StoreError> {
        let mut query = sqlx::query(rendered.sql);
        for parameter in rendered.parameters {
            query = match parameter.split_once('_') {
                Some(("row", column)) => row_column(query, &self.updated, column)?,
                Some(("new", column)) => row_column(query, &self.added, column)?,
                Some(("made", column)) => reservation_column(query, &self.made, column)?,
                Some(("changed", "expected")) => {
                    query.bind(all(&self.plan.updated, |(expected, _)| *expected))
                }
                Some(("changed", column)) => reservation_column(query, &self.changed, column)?,
                Some(("moved", column)) => moved(query, &self.plan.movements, column)?,
                Some(("kept", column)) => self.kept(query, column)?,
                Some(("keep", "until")) => query.bind(self.plan.keep_until.to_datetime()),
                None if *parameter == "now" => query.bind(self.plan.now.to_datetime()),
                None if *parameter == "rows" => query.bind(count(self.plan.rows.len())),
                _ => return Err(unbound(parameter)),
            };
        }
        Ok(query)
    }

    fn kept(&mut self, query: Query, column: &str) -> Result<Query, StoreError> {
        let kept = &self.plan.outcomes;
        Ok(match column {
            "caller" => query.bind(all(kept, |known| known.key.caller.clone())),
            "route" => query.bind(all(kept, |known| known.key.route.clone())),
            "key" => query.bind(all(kept, |known| known.key.key.clone())),
            "fingerprint" => query.bind(all(kept, |known| known.key.fingerprint)),
            "outcome" => query.bind(std::mem::take(&mut self.outcomes)),
            _ => return Err(unbound(column)),
        })
    }
}

fn row_column(query: Query, rows: &[&(i64, StockRow)], column: &str) -> Result<Query, StoreError> {
    Ok(match column {
        "sku" => query.bind(all(rows, |(_, row)| row.sku.clone())),
        "expected" => query.bind(all(rows, |(expected, _)| *expected)),
        "on_hand" => query.bind(all(rows, |(_, row)| row.on_hand)),
        "reserved" => query.bind(all(rows, |(_, row)| row.reserved)),
        "version" => query.bind(all(rows, |(_, row)| row.version)),
        "low_stock" => query.bind(all(rows, |(_, row)| row.low_stock)),
        "has_own_low_stock" => query.bind(all(rows, |(_, row)| row.has_own_low_stock)),
        "backorder_limit" => query.bind(all(rows, |(_, row)| row.backorder_limit)),
        "has_backorder_limit" => query.bind(all(rows, |(_, row)| row.has_backorder_limit)),
        "shortage_version" => query.bind(all(rows, |(_, row)| row.shortage_version)),
        "confirmed" => query.bind(all(rows, |(_, row)| row.confirmed)),
        "epoch" => query.bind(all(rows, |(_, row)| row.epoch)),
        "imported_reservation" => query.bind(all(rows, |(_, row)| row.imported_reservation)),
        "unsellable" => query.bind(all(rows, |(_, row)| stored::json(&row.unsellable))),
        "default_stocked" => query.bind(all(rows, |(_, row)| row.default_stocked)),
        "bundle_count" => query.bind(all(rows, |(_, row)| row.bundle_count)),
        "elsewhere" => query.bind(all(rows, |(_, row)| stored::elsewhere(row))),
        "components" => query.bind(all(rows, |(_, row)| stored::json(&row.components))),
        _ => return Err(unbound(column)),
    })
}

fn reservation_column(
    query: Query,
    rows: &[&Reservation],
    column: &str,
) -> Result<Query, StoreError> {
    Ok(match column {
        "id" => query.bind(all(rows, |r| r.id)),
        "state" => query.bind(all(rows, |r| r.state.as_str())),
        "lines" => query.bind(
            rows.iter()
                .copied()
                .map(stored::lines)
                .collect::<Result<Vec<_>, _>>()?,
        ),
        "locations" => query.bind(all(rows, |r| stored::locations(r))),
        "created_at" => query.bind(all(rows, |r| r.created_at.to_datetime())),
        "expires_at" => query.bind(all(rows, |r| r.expires_at.to_datetime())),
        "settled_at" => query.bind(all(rows, |r| r.settled_at.map(Timestamp::to_datetime))),
        "version" => query.bind(all(rows, |r| r.version)),
        "confirmed_at" => query.bind(all(rows, |r| r.confirmed_at.map(Timestamp::to_datetime))),
        "held_version" => query.bind(all(rows, |r| r.held_version)),
        "confirmed_lines" => query.bind(all(rows, |r| stored::json(&r.confirmed_lines))),
        "imported" => query.bind(all(rows, |r| r.imported)),
        "reference" => query.bind(all(rows, |r| r.reference.clone())),
        _ => return Err(unbound(column)),
    })
}

fn moved(query: Query, movements: &[Movement], column: &str) -> Result<Query, StoreError> {
    Ok(match column {
        "sku" => query.bind(all(movements, |m| m.sku.clone())),
        "version" => query.bind(all(movements, |m| m.version)),
        "kind" => query.bind(all(movements, |m| m.kind.as_str())),
        "location" => query.bind(all(movements, |m| {
            stored::location(&m.location).map(str::to_owned)
        })),
        "on_hand" => query.bind(all(movements, |m| m.on_hand_delta)),
        "reserved" => query.bind(all(movements, |m| m.reserved_delta)),
        "confirmed" => query.bind(all(movements, |m| m.confirmed_delta)),
        "limit" => query.bind(all(movements, |m| {
            (m.limit_delta != 0).then_some(m.limit_delta)
        })),
        "reservation" => query.bind(all(movements, |m| m.reservation)),
        "author_id" => query.bind(all(movements, |m| {
            m.author.as_ref().map(|author| author.id.clone())
        })),
        "author_name" => query.bind(all(movements, |m| {
            m.author.as_ref().map(|author| author.name.clone())
        })),
        "reason" => query.bind(all(movements, |m| m.reason.clone())),
        _ => return Err(unbound(column)),
    })
}

pub(super) fn all<T, C>(rows: &[T], of: impl Fn(&T) -> C) -> Vec<C> {
    rows.iter().map(of).collect()
}

fn unbound(parameter: &str) -> StoreError {
    StoreError::Database(format!("no value for the parameter `{parameter}`"))
}
