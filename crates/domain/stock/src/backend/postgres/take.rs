use std::time::Duration;

use sqlx::{PgConnection, Row as _};
use stanchion_kernel::Timestamp;
use stanchion_store::{Statement, StoreError};

use super::read::{lock_timeout_ms, with_uncounted};
use crate::backend::corrupt;
use crate::backend::stored::{self, Stored};
use crate::command::{Action, Batch, Command};
use crate::model::{HeldLine, Outcome, Reservation};

pub(super) static TAKE: Statement = Statement::new("stock_take", include_str!("take.sql"));

/// Reserves a single line. The statement is its own transaction, so a lost connection leaves the commit unknown.
pub(super) async fn take(
    connection: &mut PgConnection,
    batch: &Batch,
    uncounted: Option<&str>,
) -> Result<Option<Reservation>, StoreError> {
    let [Command { action, key, .. }] = &*batch.commands else {
        return Ok(None);
    };
    let Action::Reserve {
        id,
        lines,
        ttl,
        reference,
        ..
    } = action
    else {
        return Ok(None);
    };
    let Some(line) = lines.single() else {
        return Ok(None);
    };
    // The times are set below. The stored outcome contains only their difference.
    let lines = vec![HeldLine::new(line, true)];
    let mut made = Reservation::held(*id, lines, reference.clone(), Timestamp::default(), *ttl);
    let held = stored::lines(&made)?;
    let lock_timeout = lock_timeout_ms(batch);
    let features = [
        ("keyed", key.is_some()),
        ("limited", lock_timeout.is_some()),
        ("uncounted", uncounted.is_some()),
    ];
    let features = features.into_iter().filter(|(_, wanted)| *wanted);
    let rendered = TAKE.postgres(&features.map(|(name, _)| name).collect::<Vec<_>>());
    let mut query = sqlx::query(with_uncounted(rendered.sql, uncounted));
    for parameter in rendered.parameters {
        query = match (*parameter, key) {
            ("quantity", _) => query.bind(line.quantity),
            ("sku", _) => query.bind(&line.sku),
            ("lock_timeout_ms", _) => query.bind(&lock_timeout),
            ("id", _) => query.bind(*id),
            ("lines", _) => query.bind(&held),
            ("reference", _) => query.bind(reference),
            ("ttl_us", _) => query.bind(micros(*ttl)),
            ("caller", Some(key)) => query.bind(&key.caller),
            ("route", Some(key)) => query.bind(&key.route),
            ("key", Some(key)) => query.bind(&key.key),
            ("fingerprint", Some(key)) => query.bind(key.fingerprint),
            ("keep_us", Some(_)) => query.bind(micros(batch.keep)),
            ("outcome", _) => query.bind(Stored::text(&Outcome::Reserved(made.clone()))?),
            _ => return Err(corrupt(parameter)),
        };
    }
    let taken = query.fetch_optional(connection).await;
    let Some(taken) = taken.map_err(StoreError::of_commit)? else {
        return Ok(None);
    };
    made.created_at = Timestamp::from_datetime(taken.try_get(0)?);
    made.expires_at = Timestamp::from_datetime(taken.try_get(1)?);
    Ok(Some(made))
}

fn micros(duration: Duration) -> i64 {
    i64::try_from(duration.as_micros()).unwrap_or(i64::MAX)
}
