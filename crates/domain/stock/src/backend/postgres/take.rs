//! The shortcut for a cart with one line: a single statement, which is its own transaction.

use std::collections::HashSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_kernel::Timestamp;
use stanchion_store::postgres::query;
use stanchion_store::{Postgres, StoreError};

use super::view::lock_timeout_ms;
use crate::backend::stored::{self, Stored};
use crate::command::{Action, Batch, Command};
use crate::decide::Plan;
use crate::model::{HeldLine, Outcome, Reservation, StockRow};

pub(super) const TAKE: &str = include_str!("take.sql");
pub(super) const NOTE: &str =
    "INSERT INTO stanchion_store.feed_pending (keys) SELECT json_build_array(sku)::text FROM taken";
const NO_SKUS: &str = "SELECT '' AS sku WHERE false";
/// Largest number of remembered SKUs. All are forgotten when it is reached.
const MAX_UNSUITABLE: usize = 10_000;

#[derive(Debug)]
pub(super) struct Shortcut {
    sql: String,
    /// The SKUs for which the statement would probably change nothing, and only waste a round trip.
    unsuitable: Mutex<HashSet<String>>,
}

impl Shortcut {
    pub(super) fn new(uncounted: Option<&str>, notes_changed_skus: bool) -> Self {
        let note = if notes_changed_skus { NOTE } else { NO_SKUS };
        Self {
            sql: TAKE
                .replace("{note}", note)
                .replace("{uncounted}", uncounted.unwrap_or(NO_SKUS)),
            unsuitable: Mutex::default(),
        }
    }

    /// Reserves a single line. A lost connection leaves the commit unknown.
    pub(super) async fn take(
        &self,
        sales: &Postgres,
        batch: &Batch,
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
        if self.unsuitable().contains(&line.sku) {
            return Ok(None);
        }
        // The times are set below. The stored outcome contains only their difference.
        let lines = vec![HeldLine::new(line, true)];
        let mut made = Reservation::held(*id, lines, reference.clone(), Timestamp::default(), *ttl);
        let key = key.as_ref();
        let outcome = key.map(|_| Stored::text(&Outcome::Reserved(made.clone())));
        let statement = query(self.sql.clone())
            .bind(&line.sku)
            .bind(line.quantity)
            .bind(lock_timeout_ms(batch))
            .bind(id)
            .bind(stored::lines(&made)?)
            .bind(micros(*ttl))
            .bind(reference)
            .bind(key.map(|key| &key.caller))
            .bind(key.map(|key| &key.route))
            .bind(key.map(|key| &key.key))
            .bind(key.map(|key| key.fingerprint))
            .bind(outcome.transpose()?)
            .bind(micros(batch.keep));
        let take = async {
            statement
                .fetch_optional(sales.acquire_for_writes().await?)
                .await
                .map_err(StoreError::of_commit)
        };
        let Some(taken) = sales.timed_commit("stock_take", take).await? else {
            self.avoid(&line.sku);
            return Ok(None);
        };
        made.created_at = Timestamp::from_datetime(taken.try_get(0)?);
        made.expires_at = Timestamp::from_datetime(taken.try_get(1)?);
        Ok(Some(made))
    }

    /// Notes which rows of a plan will suit the statement, for example because they were restocked.
    pub(super) fn learn(&self, plan: &Plan) {
        for (_, row) in &plan.rows {
            if is_suitable(row) {
                self.unsuitable().remove(&row.sku);
            } else {
                self.avoid(&row.sku);
            }
        }
    }

    fn avoid(&self, sku: &str) {
        let mut unsuitable = self.unsuitable();
        if unsuitable.len() >= MAX_UNSUITABLE {
            unsuitable.clear();
        }
        unsuitable.insert(sku.to_owned());
    }

    fn unsuitable(&self) -> MutexGuard<'_, HashSet<String>> {
        self.unsuitable
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

/// Whether the statement would take one unit from a row.
fn is_suitable(row: &StockRow) -> bool {
    row.available() - 1 > row.low_stock + row.safety_stock
        && row.available() > row.max_per_bundle + row.safety_stock
        && row.elsewhere.is_empty()
        && row.backorders.is_empty()
        && row.epoch == 0
}

fn micros(duration: Duration) -> i64 {
    i64::try_from(duration.as_micros()).unwrap_or(i64::MAX)
}
