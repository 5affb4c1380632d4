use std::collections::{BTreeMap, BTreeSet};

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_stock::backend::DueSearch;
use stanchion_stock::command::Batch;
use stanchion_stock::decide::{Known, Plan, View};
use stanchion_stock::history::{Histories, History, LastCount, PastMovement, Shelf};
use stanchion_stock::{Movement, Outcome, Reservation, State, StockRow};
use stanchion_store::StoreError;
use stanchion_store::idempotency::IdempotencyKey;

use crate::stock::Wrong;

/// The committed rows.
#[derive(Debug, Default)]
pub(super) struct Tables {
    pub(super) rows: BTreeMap<String, StockRow>,
    pub(super) uncounted: BTreeSet<String>,
    pub(super) reservations: BTreeMap<Uuid, Reservation>,
    pub(super) requests: BTreeMap<String, KeyedRequest>,
    pub(super) movements: Vec<(Timestamp, Movement)>,
    counted: BTreeMap<Shelf, LastCount>,
}

#[derive(Debug)]
pub(super) struct KeyedRequest {
    known: Known,
    until: Timestamp,
}

/// The primary key of a keyed request.
pub(super) fn scope(key: &IdempotencyKey) -> String {
    format!("{}\n{}\n{}", key.caller, key.route, key.key)
}

impl Tables {
    pub(super) fn rows_of(&self, skus: &[String]) -> Vec<StockRow> {
        let rows = skus.iter().filter_map(|sku| self.rows.get(sku));
        rows.cloned().collect()
    }

    pub(super) fn known(&self, batch: &Batch, now: Timestamp) -> Vec<Known> {
        let found = batch
            .keys()
            .filter_map(|key| self.requests.get(&scope(key)));
        let live = found.filter(|request| request.until > now);
        live.map(|request| request.known.clone()).collect()
    }

    pub(super) fn reservations_of(&self, batch: &Batch) -> Vec<Reservation> {
        let ids = batch.reservations(&[]);
        let found = ids.iter().filter_map(|id| self.reservations.get(id));
        found.cloned().collect()
    }

    pub(super) fn histories(&self, batch: &Batch, view: &View) -> Histories {
        let mut histories = Histories::new();
        for (shelf, purpose) in batch.histories(view) {
            let movements = self
                .movements
                .iter()
                .filter(|(_, movement)| {
                    movement.sku == shelf.sku && movement.location == shelf.location
                })
                .map(|(at, movement)| PastMovement::new(movement, *at, purpose))
                .collect();
            let last = self.counted.get(&shelf).copied().unwrap_or_default();
            histories.insert((shelf, purpose), History { last, movements });
        }
        histories
    }

    pub(super) fn due(&self, now: Timestamp, search: &DueSearch) -> Vec<Reservation> {
        let is_due = |one: &&Reservation| {
            let mut skus = one.parts().map(|part| &part.sku);
            one.state == State::Held
                && one.expires_at <= now
                && (one.expires_at, one.id) > search.after
                && !skus.any(|sku| search.except.contains(sku))
        };
        let mut due: Vec<Reservation> =
            self.reservations.values().filter(is_due).cloned().collect();
        due.sort_by_key(|one| (one.expires_at, one.id));
        due.truncate(usize::try_from(search.limit).unwrap_or(usize::MAX));
        due
    }

    pub(super) fn prune(&mut self, now: Timestamp) -> u64 {
        let before = self.requests.len();
        self.requests.retain(|_, request| request.until > now);
        (before - self.requests.len()) as u64
    }

    /// Checks the unique keys and the expectations of a plan. The bounds of the rows are left to
    /// the oracle, which is the stricter judge.
    pub(super) fn check(&self, plan: &Plan, wrong: Option<Wrong>) -> Result<(), StoreError> {
        let version = |sku: &str| self.rows.get(sku).map_or(0, |row| row.version);
        let met = plan
            .rows
            .iter()
            .all(|(expected, row)| *expected == version(&row.sku));
        if !met && !overwrites(wrong) {
            return Err(StoreError::Conflict("a row has changed".to_owned()));
        }
        let is_changed =
            |(expected, one): &(i64, Reservation)| self.reservations[&one.id].version != *expected;
        let changed = plan.updated.iter().any(is_changed);
        if changed && wrong != Some(Wrong::EndsTwice) && !overwrites(wrong) {
            return Err(StoreError::Conflict("a reservation has changed".to_owned()));
        }
        if wrong == Some(Wrong::TakesUnknownForFailed) {
            return Ok(());
        }
        let made = plan
            .made
            .iter()
            .any(|one| self.reservations.contains_key(&one.id));
        let live = |known: &Known| {
            let request = self.requests.get(&scope(&known.key));
            request.is_some_and(|request| request.until > plan.now)
        };
        let checks_keys = wrong != Some(Wrong::KeepsKeysOutside);
        if made || (checks_keys && plan.outcomes.iter().any(live)) {
            return Err(StoreError::Duplicate("a key or an id exists".to_owned()));
        }
        Ok(())
    }

    pub(super) fn has_key(&self, key: &IdempotencyKey) -> bool {
        self.requests.contains_key(&scope(key))
    }

    /// Writes a plan. Returns the changed rows.
    pub(super) fn write(&mut self, mut plan: Plan, wrong: Option<Wrong>) -> Vec<StockRow> {
        if overwrites(wrong) {
            self.move_over(&mut plan);
        }
        let mut rows: Vec<StockRow> = plan.rows.into_iter().map(|(_, row)| row).collect();
        if wrong == Some(Wrong::KeepsVersions) {
            self.keep_versions(&mut rows);
        }
        for row in &rows {
            self.rows.insert(row.sku.clone(), row.clone());
        }
        let updated = plan.updated.into_iter().map(|(_, one)| one);
        for reservation in plan.made.into_iter().chain(updated) {
            self.reservations.insert(reservation.id, reservation);
        }
        let movements = plan.movements.into_iter();
        self.movements
            .extend(movements.map(|movement| (plan.now, movement)));
        for (shelf, last) in plan.counted {
            self.counted.entry(shelf).or_default().merge(last);
        }
        self.keep(plan.outcomes, plan.keep_until, wrong);
        rows
    }

    pub(super) fn keep(&mut self, outcomes: Vec<Known>, until: Timestamp, wrong: Option<Wrong>) {
        for known in outcomes {
            let forgets = wrong == Some(Wrong::ForgetsRefusals);
            if !(forgets && matches!(known.outcome, Outcome::Refused(_))) {
                self.requests
                    .insert(scope(&known.key), KeyedRequest { known, until });
            }
        }
    }

    /// Adapts the versions of a plan to the current rows, but not its quantities.
    fn move_over(&self, plan: &mut Plan) {
        for (expected, row) in &mut plan.rows {
            let now = self.rows.get(&row.sku).map_or(0, |now| now.version);
            let later = now - *expected;
            row.version += later;
            let of_row = plan.movements.iter_mut().filter(|one| one.sku == row.sku);
            of_row.for_each(|one| one.version += later);
        }
    }

    fn keep_versions(&self, rows: &mut [StockRow]) {
        for row in rows {
            if let Some(now) = self.rows.get(&row.sku)
                && now.on_hand == row.on_hand
            {
                row.version = now.version;
            }
        }
    }
}

fn overwrites(wrong: Option<Wrong>) -> bool {
    matches!(
        wrong,
        Some(Wrong::LosesUpdates | Wrong::DecidesOnAnOldSnapshot)
    )
}
