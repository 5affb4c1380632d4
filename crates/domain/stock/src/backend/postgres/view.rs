//! Reads everything that a decision needs, usually in one pipeline.
//!
//! Some values matter only for certain rows, such as the default threshold for a SKU without a row.
//! Waiting for the rows would keep them locked for another round trip, so we ask for everything
//! that the batch is likely to need. Only histories, replays and orders of renamed products take
//! further pipelines.

use std::sync::atomic::{AtomicBool, Ordering};

use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;
use stanchion_store::postgres::{Executor, PgQuery, Pipeline, Responses, query, query_scalar};
use stanchion_store::query::Row;

use super::contention::Contention;
use super::read;
use crate::command::Batch;
use crate::decide::View;
use crate::model::Location;
use crate::{locations, threshold};

const CLOCK: &str = "SELECT clock_timestamp()";
pub(super) const UNCOUNTED: &str = "SELECT wanted.sku FROM unnest((SELECT $1::text[])) AS wanted (sku),
    LATERAL (SELECT sku FROM ({uncounted}) AS u WHERE sku = ANY (ARRAY[wanted.sku]) ORDER BY sku LIMIT 1) AS u";

#[derive(Debug)]
pub(super) struct ViewReader {
    /// [`UNCOUNTED`] with the application's query.
    pub(super) uncounted: Option<String>,
    /// Whether a batch has needed the locations. A shop with one warehouse never reads them.
    uses_locations: AtomicBool,
    pub(super) contention: Contention,
}

impl ViewReader {
    pub(super) fn new(uncounted: Option<&str>) -> Self {
        Self {
            uncounted: uncounted.map(|query| UNCOUNTED.replace("{uncounted}", query)),
            uses_locations: AtomicBool::new(false),
            contention: Contention::default(),
        }
    }

    /// Reads the view of a batch behind the caller's statements in `pipeline`, and returns their
    /// responses too. The idempotency keys come last, because the locks of the rows and
    /// reservations protect them.
    pub(super) async fn read(
        &self,
        executor: &mut dyn Executor,
        mut pipeline: Pipeline,
        batch: &Batch,
        lock: bool,
    ) -> Result<(View, Responses), StoreError> {
        let skus = batch.skus();
        let ids = batch.reservations(&[]);
        let keys: Vec<_> = batch.keys().collect();
        let wants_locations =
            batch.needs_locations(&[]) || self.uses_locations.load(Ordering::Relaxed);

        let rows = pipeline.add(if lock {
            read::lock_rows(&skus, lock_timeout_ms(batch))
        } else {
            query(read::ROWS).bind(&skus)
        });
        let clock = (!lock).then(|| pipeline.add(query(CLOCK)));
        let uncounted = self
            .uncounted
            .as_ref()
            .filter(|_| batch.needs_uncounted())
            .map(|sql| pipeline.add(query_scalar::<String>(sql.clone()).bind(&skus)));
        let locations = wants_locations.then(|| pipeline.add(all_locations()));
        let defaults = batch
            .needs_defaults(&[])
            .then(|| pipeline.add(query(threshold::VALUE)));
        let reservations = (!ids.is_empty()).then(|| pipeline.add(read::reservations(&ids, lock)));
        let requests = (!keys.is_empty()).then(|| pipeline.add(read::requests(&keys)));
        let mut responses = executor.send(pipeline).await?;

        let rows = responses.all(rows)?;
        let mut view = View {
            rows: read::existing_rows(&rows)?,
            ..View::default()
        };
        let clock = clock.map(|clock| responses.one(clock)).transpose()?;
        for row in rows.iter().chain(&clock) {
            // The latest clock was read after the last lock.
            view.now = view.now.max(Timestamp::from_datetime(row.try_get(0)?));
        }
        if let Some(uncounted) = uncounted {
            view.uncounted.extend(responses.all(uncounted)?);
        }
        if batch.needs_locations(&view.rows) {
            self.uses_locations.store(true, Ordering::Relaxed);
            view.locations = match locations {
                Some(locations) => responses.all(locations)?,
                None => all_locations().fetch_all(&mut *executor).await?,
            };
        }
        if let Some(defaults) = defaults
            && let Some(row) = responses.optional(defaults)?
        {
            view.defaults = threshold::defaults(&Row::Postgres(&row))?;
        }
        view.histories = read::histories(executor, batch, &view).await?;

        // Only its stock row names the imported reservation that a count replaces.
        let all_ids = batch.reservations(&view.rows);
        let found = match reservations {
            _ if all_ids != ids => {
                read::reservations(&all_ids, lock)
                    .fetch_all(&mut *executor)
                    .await?
            }
            Some(reservations) => responses.all(reservations)?,
            None => Vec::new(),
        };
        view.now = found.last().map_or(view.now, |last| last.read_at);
        if lock && let Some(row) = rows.first() {
            let asked_at = Timestamp::from_datetime(row.try_get("asked_at")?);
            self.contention.record(asked_at, &view);
        }
        view.reservations = read::with_current_skus(executor, found).await?;
        if let Some(requests) = requests {
            view.known = read::outcomes(executor, responses.all(requests)?).await?;
        }
        Ok((view, responses))
    }
}

fn all_locations() -> PgQuery<Location> {
    query(locations::LIST).map(|row| locations::location(&Row::Postgres(&row)))
}

/// The value of `lock_timeout` for a batch.
pub(super) fn lock_timeout_ms(batch: &Batch) -> Option<String> {
    let timeout = batch.lock_wait?;
    Some(timeout.as_millis().max(1).to_string())
}
