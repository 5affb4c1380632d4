//! Counts from a warehouse.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use stanchion_kernel::Uuid;
use stanchion_store::{StoreError, Transaction};

use super::{Stock, reborrow};
use crate::backend::corrupt;
use crate::command::{Action, Command};
use crate::count_times::CountTimes;
use crate::decide::decide;
use crate::error::{Invalid, StockError};
use crate::locked_rows::LOCK_WAIT;
use crate::model::{Outcome, Refusal, StockRow};
use crate::request::{Adjust, Configure, Count, check_reason};

/// Number of counts that [`Stock::count`] applies in one transaction. Buyers of these SKUs have to
/// wait until it commits.
pub const COUNT_CHUNK: usize = 500;
/// Number of times that a call halves its lines to isolate a lock without a visible holder. Each
/// costs a wait for the lock.
const MAX_SPLITS: u32 = 50;

/// The result of a [`Count`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Counted {
    /// The row after its new movement.
    Changed(StockRow),
    /// The quantity on hand already matched the count.
    Unchanged(StockRow),
    /// The location does not have the expected units.
    Conflict(StockRow),
    /// The location has a count that is at least as recent, so this one has no effect.
    Superseded,
    /// The count is refused for another reason, such as [`Refusal::UnknownLocations`],
    /// [`Refusal::AmbiguousCount`], [`Refusal::AlreadyStocked`], [`Refusal::CountTime`] or
    /// [`Refusal::IsBundle`].
    Refused(Refusal),
    /// Another client has locked the row.
    Locked,
    /// The SKU, the location or the quantity is invalid.
    Invalid(Invalid),
}

/// A row before and after a command, both read under its lock.
#[derive(Clone, Debug)]
pub struct RowChange {
    /// The row before.
    pub before: StockRow,
    /// The row afterwards.
    pub after: StockRow,
    /// The times of the last counts before this command.
    pub earlier_counts: CountTimes,
}

/// Counts for one transaction, each with its index in the call.
type Part<'a> = Vec<(usize, &'a Count)>;

/// The bounds of the waits for locked rows in one call.
#[derive(Default)]
struct Waits {
    /// The deadline, which starts with the first wait.
    until: Option<Duration>,
    splits: u32,
}

impl Stock {
    /// Sets the quantity on hand of many SKUs, and returns a result for each count. Each change is
    /// a movement with the `reason`.
    ///
    /// Without `tx`, it commits after every [`COUNT_CHUNK`] counts. With `tx`, pass no more than
    /// that before you commit, because the rows stay locked until then. If another client keeps a
    /// row locked until the deadline, only that row's count fails.
    ///
    /// # Errors
    /// [`StockError::Invalid`] for an invalid `reason`, or [`StockError::Store`]. Without `tx`,
    /// some of the counts may already be stored. If the outcome of a commit is unknown, it is not
    /// retried, because that could undo a shipment made in between. Counts with a `counted_at` are
    /// safe to send again.
    pub async fn count(
        &self,
        counts: &[Count],
        reason: Option<&str>,
        tx: Option<&mut dyn Transaction>,
    ) -> Result<Vec<Counted>, StockError> {
        self.count_all(counts, reason, tx, None).await
    }

    /// Like [`Stock::count`], and also returns each changed row as it was before and after its
    /// count.
    ///
    /// # Errors
    /// As for [`Stock::count`].
    pub async fn count_with_changes(
        &self,
        counts: &[Count],
        reason: Option<&str>,
        tx: &mut dyn Transaction,
    ) -> Result<(Vec<Counted>, Vec<RowChange>), StockError> {
        let mut changes = Vec::new();
        let results = self
            .count_all(counts, reason, Some(tx), Some(&mut changes))
            .await?;
        Ok((results, changes))
    }

    async fn count_all(
        &self,
        counts: &[Count],
        reason: Option<&str>,
        mut tx: Option<&mut dyn Transaction>,
        mut changes: Option<&mut Vec<RowChange>>,
    ) -> Result<Vec<Counted>, StockError> {
        check_reason(reason)?;
        let unsettled = |count: &Count| {
            count
                .check()
                .map_or_else(Counted::Invalid, |()| Counted::Locked)
        };
        let mut results: Vec<Counted> = counts.iter().map(unsettled).collect();
        let mut valid: Part<'_> = counts.iter().enumerate().collect();
        valid.retain(|(at, _)| results[*at] == Counted::Locked);
        // A stack, so that the counts of one SKU keep their order.
        let mut parts: Vec<Part<'_>> = valid.chunks(COUNT_CHUNK).rev().map(<[_]>::to_vec).collect();
        let mut waits = Waits::default();
        let mut conflicts = 0;
        while let Some(part) = parts.pop() {
            let mut commands = Vec::new();
            for (_, count) in &part {
                if changes.is_some() {
                    let read = Action::Read {
                        sku: count.sku.clone(),
                        location: count.location().to_owned(),
                    };
                    commands.push(self.command(read, None));
                }
                commands.push(self.count_command(count, reason));
            }
            let mut batch = self.engine.batch(commands);
            batch.lock_wait = Some(LOCK_WAIT);
            match self.engine.backend.decide(reborrow(&mut tx), batch).await {
                Ok(mut outcomes) => {
                    conflicts = 0;
                    if let Some(changes) = &mut changes {
                        outcomes = take_changes(&part, outcomes, changes);
                    }
                    for ((at, _), outcome) in part.into_iter().zip(outcomes) {
                        results[at] = counted(outcome)?;
                    }
                }
                Err(StoreError::Busy(_)) => {
                    parts.extend(self.around_locks(part, &mut waits).await?);
                }
                // Another client has added one of the rows.
                Err(StoreError::Conflict(_))
                    if tx.is_none() && conflicts < self.config().attempts =>
                {
                    conflicts += 1;
                    parts.push(part);
                }
                Err(error) => return Err(error.into()),
            }
        }
        Ok(results)
    }

    /// Returns the results that [`Stock::count`] would have now, for up to [`COUNT_CHUNK`] counts.
    /// It takes no locks and changes nothing.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn preview_counts(&self, counts: &[Count]) -> Result<Vec<Counted>, StockError> {
        let command = |count| self.count_command(count, None);
        let valid = counts.iter().filter(|count| count.check().is_ok());
        let batch = self.engine.batch(valid.map(command).collect::<Vec<_>>());
        let (outcomes, _unused_plan) = decide(self.engine.backend.view(&batch).await?, &batch);
        let mut results = outcomes.into_iter().map(counted);
        let result = |count: &Count| {
            count.check().map_or_else(
                |error| Some(Ok(Counted::Invalid(error))),
                |()| results.next(),
            )
        };
        Ok(counts.iter().filter_map(result).collect::<Result<_, _>>()?)
    }

    fn count_command(&self, count: &Count, reason: Option<&str>) -> Command {
        let action = Action::Count {
            count: count.clone(),
            reason: reason.map(str::to_owned),
            id: count
                .unshipped
                .map_or_else(Uuid::nil, |_| self.engine.ids.next()),
        };
        self.command(action, None)
    }

    /// Like [`Stock::configure`] for many SKUs in a single batch. Returns a result for each SKU.
    ///
    /// # Errors
    /// [`StockError::Invalid`] or [`StockError::Store`].
    pub async fn configure_all(
        &self,
        all: Vec<Configure>,
        tx: &mut dyn Transaction,
    ) -> Result<Vec<Result<StockRow, StockError>>, StockError> {
        all.iter().try_for_each(Configure::check)?;
        let actions = all.into_iter().map(Action::Configure).collect();
        self.change_all(actions, tx).await
    }

    /// Like [`Stock::adjust`] for many adjustments in a single batch, in their order. Returns a
    /// result for each. Their idempotency keys are ignored.
    ///
    /// # Errors
    /// [`StockError::Invalid`] or [`StockError::Store`].
    pub async fn adjust_all(
        &self,
        all: Vec<Adjust>,
        tx: &mut dyn Transaction,
    ) -> Result<Vec<Result<StockRow, StockError>>, StockError> {
        all.iter().try_for_each(Adjust::check)?;
        let actions = all.into_iter().map(Action::Adjust).collect();
        self.change_all(actions, tx).await
    }

    async fn change_all(
        &self,
        actions: Vec<Action>,
        tx: &mut dyn Transaction,
    ) -> Result<Vec<Result<StockRow, StockError>>, StockError> {
        if actions.is_empty() {
            return Ok(Vec::new());
        }
        let commands = actions.into_iter().map(|action| self.command(action, None));
        let batch = self.engine.batch(commands.collect::<Vec<_>>());
        let outcomes = self.engine.backend.decide(Some(tx), batch).await?;
        Ok(outcomes.into_iter().map(super::row).collect())
    }

    /// Gives the current defaults to those of the SKUs that follow them. Returns `false` if it has
    /// left out locked rows.
    pub(crate) async fn copy_default_threshold(
        &self,
        mut skus: Vec<String>,
    ) -> Result<bool, StoreError> {
        for is_first in [true, false] {
            let command =
                |sku: &String| Command::new(Action::Configure(Configure::nothing(sku)), None);
            let mut batch = self
                .engine
                .batch(skus.iter().map(command).collect::<Vec<_>>());
            batch.lock_wait = Some(LOCK_WAIT);
            match self.engine.backend.decide(None, batch).await {
                Err(StoreError::Busy(_)) if is_first => {
                    let locks = self.engine.backend.locked_by_others(skus.clone()).await?;
                    skus.retain(|sku| locks.iter().all(|lock| lock.sku != *sku));
                }
                Err(StoreError::Busy(_)) => break,
                decided => return decided.map(|_| is_first),
            }
        }
        Ok(false)
    }

    /// Returns the parts to try after a lock timeout, the last one first; none if the counts have
    /// to fail.
    async fn around_locks<'a>(
        &self,
        mut part: Part<'a>,
        waits: &mut Waits,
    ) -> Result<Vec<Part<'a>>, StoreError> {
        let until = *waits.until.get_or_insert_with(|| self.engine.until());
        let skus = part.iter().map(|(_, count)| count.sku.clone()).collect();
        let locks = self
            .engine
            .backend
            .locked_by_others(skus)
            .await?
            .into_iter();
        let holders: HashMap<_, _> = locks.map(|lock| (lock.sku, lock.holder)).collect();
        // Free rows, missing rows, and the rows of each holder. The free ones are tried last, so
        // that no buyer waits behind them.
        let mut groups: BTreeMap<Option<Option<i64>>, Part<'a>> = BTreeMap::new();
        for line in &part {
            groups
                .entry(holders.get(&line.1.sku).copied())
                .or_default()
                .push(*line);
        }
        if groups.len() > 1 {
            return Ok(groups.into_values().collect());
        }
        let is_one_holder = matches!(groups.keys().next(), Some(Some(Some(_))));
        if is_one_holder || part.len() == 1 || waits.splits >= MAX_SPLITS {
            let is_in_time = self.engine.clock.monotonic() < until;
            return Ok(is_in_time.then_some(part).into_iter().collect::<Vec<_>>());
        }
        waits.splits += 1;
        // A row that another client is adding cannot be seen.
        Ok(vec![part.split_off(part.len() / 2), part])
    }
}

/// Takes outcomes that alternate between the read of a row and its count. Returns those of the
/// counts, and adds their changes.
fn take_changes(
    part: &Part<'_>,
    outcomes: Vec<Outcome>,
    changes: &mut Vec<RowChange>,
) -> Vec<Outcome> {
    let mut of_counts = Vec::new();
    let mut outcomes = outcomes.into_iter();
    for (_, count) in part {
        let (Some(read), Some(outcome)) = (outcomes.next(), outcomes.next()) else {
            break;
        };
        if let (Outcome::Read(before, counted_at), Outcome::Changed(after)) = (read, &outcome) {
            let earlier_count = (count.location().to_owned(), counted_at.unwrap_or_default());
            changes.push(RowChange {
                before,
                after: after.clone(),
                earlier_counts: CountTimes::from([earlier_count]),
            });
        }
        of_counts.push(outcome);
    }
    of_counts
}

fn counted(outcome: Outcome) -> Result<Counted, StoreError> {
    Ok(match outcome {
        Outcome::Changed(row) => Counted::Changed(row),
        Outcome::Unchanged(row) => Counted::Unchanged(row),
        Outcome::Refused(Refusal::CountConflict { current }) => Counted::Conflict(current),
        Outcome::Refused(Refusal::Superseded) => Counted::Superseded,
        Outcome::Refused(refusal) => Counted::Refused(refusal),
        other => return Err(corrupt(format!("an unexpected outcome: {other:?}"))),
    })
}
