//! Regular maintenance. Any number of servers may run it at the same time.

use std::time::Duration;

use stanchion_store::StoreError;
use tracing::field::display;

use super::{ReservationFilter, Stock};
use crate::audit::Finding;
use crate::backend::{DueSearch, corrupt};
use crate::command::{Action, Command, Step};
use crate::error::StockError;
use crate::locked_rows::LOCK_WAIT;
use crate::model::{Outcome, Reservation, State, StockRow};
use crate::observe;
use crate::strategy::attempts::Attempts;
use crate::strategy::pessimistic;
use crate::sweep::Tried;

/// The result for a page of expired reservations.
#[derive(Default)]
struct Page {
    ended: usize,
    rejected: usize,
    /// Whether another client has locked rows. Some reservations were not tried then.
    is_locked: bool,
}

impl Stock {
    /// Ends up to `limit` reservations that have expired by the database's clock. Returns their
    /// number.
    ///
    /// It skips reservations whose stock rows another client has locked, and leaves them for a
    /// later call. If the database rejects the expiry of a reservation, that is logged and retried
    /// after a minute or more. Until then, that reservation does not count toward the `limit`.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn expire_due(&self, limit: u32) -> Result<usize, StockError> {
        let engine = &self.engine;
        let until = engine.until();
        let after = engine.sweep().start(engine.clock.monotonic());
        let mut ended = 0;
        loop {
            let except = engine.locked.skus();
            let search = DueSearch {
                limit,
                after,
                except,
            };
            let due = engine.backend.due(search).await?;
            let tried = Tried::new(&due, limit);
            let page = self.expire_page(due, until).await?;
            ended += page.ended;
            let now = engine.clock.monotonic();
            if !page.is_locked || now >= until {
                engine.sweep().record(tried, page.rejected, now);
                return Ok(ended);
            }
        }
    }

    /// Ends expired reservations in one transaction, if the database accepts it. A rejected part is
    /// split, to isolate the reservation that the database rejects.
    async fn expire_page(
        &self,
        due: Vec<Reservation>,
        until: Duration,
    ) -> Result<Page, StockError> {
        let mut page = Page::default();
        let mut parts = vec![due];
        while let Some(mut part) = parts.pop() {
            match self.expire_together(&part, until).await {
                Ok(count) => page.ended += count,
                Err(StockError::Store(StoreError::Busy(reason))) => {
                    if !self.engine.find_locked(skus(&part)).await? {
                        return Err(StoreError::Busy(reason).into());
                    }
                    page.is_locked = true;
                }
                Err(error) if !is_rejection(&error) => return Err(error),
                Err(_) if part.len() > 1 => {
                    let rest = part.split_off(part.len() / 2);
                    parts.extend([rest, part]);
                }
                Err(error) => {
                    page.rejected += 1;
                    let id = part.first().map(|rejected| display(rejected.id));
                    tracing::error!(id, %error, "cannot release an expired reservation; run `stanchion audit`");
                }
            }
        }
        Ok(page)
    }

    /// Ends expired reservations in one transaction, and returns their number.
    async fn expire_together(
        &self,
        due: &[Reservation],
        until: Duration,
    ) -> Result<usize, StockError> {
        if due.is_empty() {
            return Ok(0);
        }
        let engine = &self.engine;
        let commands = due.iter().map(expiry).collect::<Result<Vec<_>, _>>()?;
        let mut batch = engine.batch(commands);
        batch.lock_wait = Some(LOCK_WAIT);
        let attempts = Attempts::new(engine, "sweeper", until);
        let outcomes = pessimistic::decide(engine, batch, attempts).await?;
        let ended = outcomes.iter().filter(|one| is_expired(one)).count();
        observe::expired(ended);
        Ok(ended)
    }

    /// Returns the time for which the oldest confirmed reservation has been waiting to ship, and
    /// reports it as a metric. It grows without end in a shop that never calls [`Stock::fulfill`].
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn oldest_unshipped(&self) -> Result<Duration, StockError> {
        let filter = ReservationFilter {
            state: Some(State::Confirmed),
            ..ReservationFilter::default()
        };
        let oldest = self.reservations(&filter, None, 1).await?.items.pop();
        let age = match oldest.and_then(|order| order.confirmed_at) {
            Some(confirmed_at) => self.now().await?.since(confirmed_at),
            None => Duration::ZERO,
        };
        observe::oldest_unshipped(age);
        Ok(age)
    }

    /// Deletes up to a few thousand expired idempotency keys with their outcomes, and returns how
    /// many it deleted.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn prune_requests(&self) -> Result<u64, StockError> {
        Ok(self.engine.backend.prune_requests().await?)
    }

    /// Reads up to `limit` rows that sort after `sku`, in SKU order. Pass an empty string to start
    /// at the beginning.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn rows_after(&self, sku: &str, limit: u32) -> Result<Vec<StockRow>, StockError> {
        Ok(self.engine.backend.rows_after(sku, limit).await?)
    }

    /// Recomputes every balance from the movements and every reservation from its lines, in one
    /// snapshot. Returns up to `limit` broken invariants. It reads all rows in bounded memory, here
    /// and in the database.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn audit(&self, limit: u32) -> Result<Vec<Finding>, StockError> {
        Ok(self.engine.backend.audit(limit).await?)
    }
}

/// Whether the database may accept the other reservations of a failed transaction.
fn is_rejection(error: &StockError) -> bool {
    use StoreError::{Corrupt, Damaged, Database, Duplicate, StatementTimeout};
    match error {
        StockError::Store(error) => {
            matches!(
                error,
                Corrupt(_) | Damaged(_) | Database(_) | Duplicate(_) | StatementTimeout
            )
        }
        // A movement with the next version of the stock exists already.
        StockError::Contended { .. } => true,
        _ => false,
    }
}

fn expiry(due: &Reservation) -> Result<Command, StoreError> {
    let action = Action::Update {
        seen: due.clone().checked().map_err(corrupt)?,
        step: Step::Expire,
        if_version: None,
    };
    Ok(Command::new(action, None))
}

fn skus(due: &[Reservation]) -> Vec<String> {
    let lines = due.iter().flat_map(Reservation::parts);
    lines.map(|line| line.sku.clone()).collect()
}

fn is_expired(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Updated(reservation) if reservation.state == State::Expired)
}
