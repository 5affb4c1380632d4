//! The decisions of the ledger, as a pure function that all strategies and databases share.
//!
//! Commands are decided in their order. Each sees the changes of the commands before it. A command
//! that needs too many units is refused, and a smaller one after it may still succeed.

mod allocate;
mod amend;
mod confirm;
mod count;
mod fulfill;
mod hold;
mod identity;
mod levels;
mod lot;
mod named_lines;
mod preorder;
mod report;
mod settings;
mod tracking;
mod unfulfill;
mod update;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Author, Timestamp, Uuid};
use stanchion_store::feed::{Change, Kind};
use stanchion_store::idempotency::IdempotencyKey;

use crate::command::{Action, Batch, Command};
use crate::history::{Histories, LastCount, Purpose, Shelf};
use crate::model::{
    BACKORDER, DEFAULT_LOCATION, FormerSku, Level, Location, Movement, MovementKind, Outcome,
    Refusal, Reservation, State, StockRow, Units,
};
use crate::threshold::Defaults;
use hold::{Cart, SafetyStock};

/// The change feed topic for adjustments, and for changes of a SKU's [`Level`].
pub const TOPIC: &str = "stock";
/// The change feed topic for a component whose [`Level`] stays the same, although that of its
/// bundles may change. Five cans are in stock, for example, but a six-pack of them is sold out.
pub const COMPONENT_TOPIC: &str = "component";
/// The change feed topic for expired carts.
pub const RESERVATION_TOPIC: &str = "reservation";
/// The topic of the steps of orders on the change feed. The state of a change is `confirmed`,
/// `fulfilled`, `canceled`, `returned` or `updated`.
pub const ORDER_TOPIC: &str = "order";
/// The change feed topic for a SKU that has become [short](StockRow::shortages), or whose shortage
/// has grown.
pub const SHORTAGE_TOPIC: &str = "shortage";
/// The topic on the change feed under which the server announces the
/// [changed SKUs](crate::StockConfig::notes_changed_skus).
pub const QUANTITY_TOPIC: &str = "quantity";

/// The stored data that [`decide`] needs for a batch.
#[derive(Clone, Debug, Default)]
pub struct View {
    /// The time of the database, read after the rows were locked.
    pub now: Timestamp,
    /// The rows of the SKUs.
    pub rows: Vec<StockRow>,
    /// The SKUs that are sold without tracking their stock, if [`Batch::needs_uncounted`]. They are
    /// read without a lock, so the write must check
    /// [those that an order relies on](Plan::uncounted) again.
    pub uncounted: BTreeSet<String>,
    /// The stored locations, if [`Batch::needs_locations`]. The default one need not be among them.
    pub locations: Vec<Location>,
    /// The settings of SKUs without their own, if [`Batch::needs_defaults`].
    pub defaults: Defaults,
    /// The reservations of [`Batch::reservations`], after [`Reservation::follow_renames`].
    pub reservations: Vec<Reservation>,
    /// The history of each of [`Batch::histories`].
    pub histories: Histories,
    /// The stored outcomes of [`Batch::keys`].
    pub known: Vec<Known>,
}

/// The stored outcome of an idempotency key.
#[derive(Clone, Debug)]
pub struct Known {
    /// The key.
    pub key: IdempotencyKey,
    /// The outcome.
    pub outcome: Outcome,
}

/// The changes to write in one transaction.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// The time of the decision, by the database's clock.
    pub now: Timestamp,
    /// Changed rows, each with the expected stored version; 0 for a new row.
    pub rows: Vec<(i64, StockRow)>,
    /// Whether the plan changes more than the totals at the default location. If not, a backend can
    /// skip the other columns.
    pub is_detailed: bool,
    /// Locations other than the default one at which a SKU goes from no units to some, and whether
    /// each is sellable.
    ///
    /// The write must fail with a conflict if one has been deleted or has changed, and must prevent
    /// such a change until it commits.
    pub restocked: BTreeMap<String, bool>,
    /// SKUs that were confirmed in an order without reserving units, because they are uncounted.
    ///
    /// The write must fail with a conflict if one has become counted, and must prevent that change
    /// until it commits.
    pub uncounted: BTreeSet<String>,
    /// New times of the last count, by shelf. If the stored time is later, it is kept.
    pub counted: BTreeMap<Shelf, LastCount>,
    /// The time at which units have shipped without stock, by SKU and epoch. If the stored time is
    /// later, it is kept.
    pub uncounted_shipments: BTreeMap<(String, i64), Timestamp>,
    /// Renames, in order. Each product's earlier SKUs must be pointed to its new one too.
    pub renamed: Vec<FormerSku>,
    /// New movements.
    pub movements: Vec<Movement>,
    /// New reservations.
    pub made: Vec<Reservation>,
    /// Changed reservations, each with the expected stored version.
    pub updated: Vec<(i64, Reservation)>,
    /// Outcomes to store. Their keys must be unused or expired.
    pub outcomes: Vec<Known>,
    /// The time at which the outcomes expire.
    pub keep_until: Timestamp,
    /// Changes for the feed.
    pub changes: Vec<Change>,
}

impl Plan {
    pub(crate) fn changed_skus(&self) -> Vec<&str> {
        self.rows.iter().map(|(_, row)| row.sku.as_str()).collect()
    }

    /// Whether the commit should wake the consumers of the change feed. Orders wait for the next
    /// poll, because every sale would otherwise make each cache and index of each server read the
    /// feed.
    pub(crate) fn wakes_consumers(&self) -> bool {
        self.changes
            .iter()
            .any(|change| change.topic != ORDER_TOPIC)
    }

    /// Whether there is nothing to write.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
            && self.made.is_empty()
            && self.updated.is_empty()
            && self.outcomes.is_empty()
            && self.counted.is_empty()
    }
}

/// Decides a batch. Returns an outcome for each command, and the changes to write.
#[must_use]
pub fn decide(view: View, batch: &Batch) -> (Vec<Outcome>, Plan) {
    let mut decider = Decider::new(view, batch);
    let outcomes = batch
        .commands
        .iter()
        .map(|command| decider.respond(command))
        .collect();
    (outcomes, decider.into_plan(batch.keep))
}

/// A stored row and its current state.
#[derive(Clone, Default)]
struct Slot {
    before: Option<StockRow>,
    now: Option<StockRow>,
    /// Whether the feed reports the row even if its level stays the same.
    is_announced: bool,
}

/// A movement before it has its version.
#[derive(Clone, Copy)]
struct Entry<'a> {
    kind: MovementKind,
    /// The code of a location, or [`BACKORDER`].
    place: &'a str,
    delta: Units,
    unapplied_delta: i64,
    occurred_at: Option<Timestamp>,
    limit_delta: i64,
    reservation: Option<Uuid>,
    reason: Option<&'a str>,
}

impl<'a> Entry<'a> {
    fn of_reservation(id: Uuid, kind: MovementKind, place: &'a str, delta: Units) -> Self {
        Self {
            delta,
            reservation: Some(id),
            ..Self::on_shelf(kind, place, 0, None)
        }
    }

    fn on_shelf(kind: MovementKind, place: &'a str, delta: i64, reason: Option<&'a str>) -> Self {
        Self {
            kind,
            place,
            delta: Units::on_shelf(delta),
            unapplied_delta: 0,
            occurred_at: None,
            limit_delta: 0,
            reservation: None,
            reason,
        }
    }

    fn setting(reason: &'a str) -> Self {
        Self::on_shelf(MovementKind::Configured, DEFAULT_LOCATION, 0, Some(reason))
    }

    /// Whether it reports something that has happened, and is not a promise of ours. Only such a
    /// fact may cause a shortage.
    fn is_fact(&self) -> bool {
        let is_taken_back = self.kind == MovementKind::Fulfilled && self.delta.confirmed > 0;
        self.reservation.is_none() || self.kind == MovementKind::Imported || is_taken_back
    }
}

struct Decider {
    now: Timestamp,
    /// A slot for each SKU of the batch, whether it has a row or not.
    rows: BTreeMap<String, Slot>,
    uncounted: BTreeSet<String>,
    /// The codes of the sellable locations, by priority.
    locations: Vec<String>,
    unsellable: Vec<String>,
    defaults: Defaults,
    reservations: HashMap<Uuid, Reservation>,
    histories: Histories,
    /// The kind of history that the current command has asked for.
    purpose: Option<Purpose>,
    known: HashMap<(String, String, String), ([u8; 32], Outcome)>,
    plan: Plan,
    /// The author of the current command.
    author: Option<Arc<Author>>,
    /// The slots before the current step of a reservation changed them, while that step can still
    /// fail.
    undo: Option<BTreeMap<String, Slot>>,
}

impl Decider {
    fn new(view: View, batch: &Batch) -> Self {
        let View {
            now,
            rows,
            uncounted,
            locations,
            defaults,
            reservations,
            histories,
            known,
        } = view;
        let all = Location::complete(locations).into_iter();
        let (sellable, unsellable): (Vec<_>, Vec<_>) = all.partition(|location| location.sellable);
        let codes = |locations: Vec<Location>| {
            locations
                .into_iter()
                .map(|location| location.code)
                .collect()
        };
        let entry = |row: StockRow| Slot {
            before: Some(row.clone()),
            now: Some(row),
            is_announced: false,
        };
        let known = known.into_iter().map(|Known { key, outcome }| {
            let fingerprint = key.fingerprint;
            (scope(&key), (fingerprint, outcome))
        });
        let mut rows: BTreeMap<_, _> = rows
            .into_iter()
            .map(|row| (row.sku.clone(), entry(row)))
            .collect();
        for sku in batch.commands.iter().flat_map(Command::skus) {
            if !rows.contains_key(sku) {
                rows.insert(sku.to_owned(), Slot::default());
            }
        }
        Self {
            now,
            rows,
            uncounted,
            locations: codes(sellable),
            unsellable: codes(unsellable),
            defaults,
            histories,
            reservations: reservations.into_iter().map(|r| (r.id, r)).collect(),
            known: known.collect(),
            plan: Plan::default(),
            author: None,
            purpose: None,
            undo: None,
        }
    }

    /// Returns the stored outcome of the command's key, or decides the command.
    fn respond(&mut self, command: &Command) -> Outcome {
        self.author.clone_from(&command.author);
        self.purpose = Purpose::of(&command.action);
        let Some(key) = &command.key else {
            return self.decide(&command.action);
        };
        match self.known.get(&scope(key)) {
            Some((fingerprint, first)) if *fingerprint == key.fingerprint => first.clone(),
            Some(_) => Outcome::Refused(Refusal::KeyReused),
            None => {
                let outcome = self.decide_for_one_caller(command);
                let is_stored = match &outcome {
                    Outcome::Stale | Outcome::Unexpanded(_) => false,
                    Outcome::Refused(refusal) => refusal.uses_key() && command.stores_refusal(),
                    _ => true,
                };
                if is_stored {
                    self.keep(key, outcome.clone());
                }
                outcome
            }
        }
    }

    /// Decides a command, unless another caller has applied it with the same key.
    fn decide_for_one_caller(&mut self, command: &Command) -> Outcome {
        let refusal = Outcome::Refused(Refusal::AlreadyApplied);
        let is_known = |key| self.known.contains_key(&scope(key));
        if command.shared_keys.iter().any(is_known) {
            return refusal;
        }
        let outcome = self.decide(&command.action);
        if matches!(outcome, Outcome::Changed(_) | Outcome::Updated(_)) {
            for key in &command.shared_keys {
                self.keep(key, refusal.clone());
            }
        }
        outcome
    }

    fn keep(&mut self, key: &IdempotencyKey, outcome: Outcome) {
        self.known
            .insert(scope(key), (key.fingerprint, outcome.clone()));
        self.plan.outcomes.push(Known {
            key: key.clone(),
            outcome,
        });
    }

    fn decide(&mut self, action: &Action) -> Outcome {
        let first_movement = self.plan.movements.len();
        let decided = match action {
            Action::Reserve {
                id,
                lines,
                locations,
                ttl,
                reference,
                use_safety_stock,
            } => {
                let reference = reference.as_deref();
                self.reserve(
                    *id,
                    Cart {
                        lines,
                        locations,
                        reference,
                        safety_stock: SafetyStock::usable_if(*use_safety_stock),
                    },
                    *ttl,
                )
            }
            Action::Update {
                seen,
                step,
                if_version,
            } => self.update(seen, step, *if_version),
            Action::Count { count, reason, id } => self.count(count, reason.as_deref(), *id),
            Action::Read { sku, location } => Ok(self.read(sku, location)),
            Action::Adjust(adjust) => self.adjust(adjust),
            Action::Transfer(transfer) => self.transfer(transfer),
            Action::Configure(configure) => self.configure(configure),
            Action::SetComponents { sku, components } => self.set_components(sku, components),
            Action::Rename { from, to, bundles } => self.rename(from, to.as_deref(), bundles),
        };
        let mut outcome = decided.unwrap_or_else(Outcome::Refused);
        self.lower_allotments(first_movement, &mut outcome);
        outcome
    }

    /// Returns [`Outcome::Unexpanded`] if the batch has not asked for all components of the bundles
    /// among `skus`.
    fn unexpanded<'a>(&self, skus: impl IntoIterator<Item = &'a str>) -> Option<Outcome> {
        let rows = skus.into_iter().filter_map(|sku| self.row(sku));
        let bundles: Vec<_> = rows.filter(|row| !row.components.is_empty()).collect();
        let mut components = bundles.iter().flat_map(|row| &row.components);
        let is_incomplete = components.any(|component| !self.rows.contains_key(&component.sku));
        is_incomplete.then(|| Outcome::Unexpanded(bundles.into_iter().cloned().collect()))
    }

    fn is_location(&self, code: &str) -> bool {
        self.locations
            .iter()
            .chain(&self.unsellable)
            .any(|known| known == code)
    }

    fn is_unsellable(&self, code: &str) -> bool {
        self.unsellable.iter().any(|known| known == code)
    }

    fn check_locations(&self, codes: &[impl AsRef<str>]) -> Result<(), Refusal> {
        match matching(codes, |code| !self.is_location(code)) {
            Some(codes) => Err(Refusal::UnknownLocations { codes }),
            None => Ok(()),
        }
    }

    fn check_sellable(&self, codes: &[impl AsRef<str>]) -> Result<(), Refusal> {
        self.check_locations(codes)?;
        match matching(codes, |code| self.is_unsellable(code)) {
            Some(codes) => Err(Refusal::UnsellableLocations { codes }),
            None => Ok(()),
        }
    }

    /// Adds a movement and changes the row. The caller has checked the bounds.
    fn change(&mut self, sku: &str, entry: Entry<'_>) -> &mut StockRow {
        let Entry { place, delta, .. } = entry;
        let is_sellable = !self.is_unsellable(place);
        let slot = self.rows.entry(sku.to_owned()).or_default();
        if let Some(undo) = &mut self.undo {
            undo.entry(sku.to_owned()).or_insert_with(|| slot.clone());
        }
        let row = slot
            .now
            .get_or_insert_with(|| new_row(sku, self.now, self.defaults));
        row.version += 1;
        row.updated_at = self.now;
        row.backorder_limit += entry.limit_delta;
        if !delta.is_empty() {
            let is_other = !matches!(place, DEFAULT_LOCATION | BACKORDER);
            if is_other && row.at(place).is_empty() && !row.unsellable.contains_key(place) {
                self.plan.restocked.insert(place.to_owned(), is_sellable);
            }
            add_units(row, place, is_sellable, delta);
        }
        // Between the two movements of a reallocation, the SKU only seems to have enough units.
        let is_half_done = entry.kind == MovementKind::Reallocated && delta.reserved < 0;
        if entry.is_fact() {
            row.shortage_version = if row.shortage() > 0 { row.version } else { 0 };
        } else if row.shortage_version > 0 && !is_half_done && row.shortage() == 0 {
            row.shortage_version = 0;
        }
        self.plan.is_detailed |= place != DEFAULT_LOCATION || entry.limit_delta != 0;
        self.plan.movements.push(Movement {
            sku: sku.to_owned(),
            version: row.version,
            kind: entry.kind,
            location: place.to_owned(),
            on_hand_delta: delta.on_hand,
            unapplied_delta: entry.unapplied_delta,
            occurred_at: entry.occurred_at,
            reserved_delta: delta.reserved,
            confirmed_delta: delta.confirmed,
            limit_delta: entry.limit_delta,
            reservation: entry.reservation,
            reason: entry.reason.map(str::to_owned),
            author: self.author.clone(),
        });
        row
    }

    /// The current units of a SKU at a place.
    fn units(&self, sku: &str, place: &str) -> Units {
        self.row(sku).map(|row| row.at(place)).unwrap_or_default()
    }

    /// Reports a changed row on the feed, even if its level stays the same.
    fn announce(&mut self, sku: &str) {
        self.rows.entry(sku.to_owned()).or_default().is_announced = true;
    }

    fn row(&self, sku: &str) -> Option<&StockRow> {
        self.rows.get(sku)?.now.as_ref()
    }

    fn row_or_new(&self, sku: &str) -> StockRow {
        self.row(sku)
            .cloned()
            .unwrap_or_else(|| new_row(sku, self.now, self.defaults))
    }

    fn into_plan(self, keep: Duration) -> Plan {
        let now = self.now;
        let keep_until = self.now.saturating_add(keep);
        let mut plan = self.plan;
        let is_plain = |made: &Reservation| made.state == State::Held && made.locations.is_empty();
        plan.is_detailed |= !plan.made.iter().all(is_plain);
        for entry in self.rows.into_values() {
            let (Some(row), before) = (entry.now, entry.before) else {
                continue;
            };
            let expected = before.as_ref().map_or(0, |before| before.version);
            if expected == row.version {
                continue;
            }
            if row.shortage_version > 0 {
                plan.changes.extend(new_shortage(before.as_ref(), &row));
            }
            let level = before.as_ref().map(StockRow::level);
            plan.is_detailed |= before
                .as_ref()
                .is_some_and(|before| !before.has_details_of(&row));
            if entry.is_announced || level.unwrap_or(Level::SoldOut) != row.level() {
                plan.changes.push(announcement(&row, before.is_none()));
            } else if before
                .is_some_and(|before| before.supply_of_bundles() != row.supply_of_bundles())
            {
                plan.changes.push(Change {
                    topic: COMPONENT_TOPIC.into(),
                    state: None,
                    ..announcement(&row, false)
                });
            }
            plan.rows.push((expected, row));
        }
        Plan {
            now,
            keep_until,
            ..plan
        }
    }
}

fn add_units(row: &mut StockRow, place: &str, is_sellable: bool, delta: Units) {
    if !is_sellable {
        *row.unsellable.entry(place.to_owned()).or_default() += delta.on_hand;
        row.unsellable.retain(|_, on_hand| *on_hand != 0);
        return;
    }
    row.on_hand += delta.on_hand;
    row.reserved += delta.reserved;
    row.confirmed += delta.confirmed;
    match place {
        DEFAULT_LOCATION => row.default_stocked |= delta.on_hand > 0,
        BACKORDER => row.backorders = row.backorders + delta,
        _ => {
            let units = row.at(place) + delta;
            row.elsewhere.insert(place.to_owned(), units);
        }
    }
}

/// Returns the codes that meet a condition, if there are any.
fn matching(codes: &[impl AsRef<str>], condition: impl Fn(&str) -> bool) -> Option<Vec<String>> {
    let found = codes
        .iter()
        .map(AsRef::as_ref)
        .filter(|code| condition(code));
    let found: Vec<_> = found.map(str::to_owned).collect();
    (!found.is_empty()).then_some(found)
}

/// Whether a command whose result is there already meets its precondition: it names that result, or
/// the version just before it.
fn is_repeatable(current: i64, if_version: Option<i64>) -> bool {
    if_version.is_none_or(|version| version == current || version == current - 1)
}

/// The row of a SKU before its first movement.
fn new_row(sku: &str, now: Timestamp, defaults: Defaults) -> StockRow {
    StockRow {
        low_stock: defaults.low_stock,
        safety_stock: defaults.safety_stock,
        sku: sku.to_owned(),
        updated_at: now,
        ..StockRow::default()
    }
}

fn announcement(row: &StockRow, is_new: bool) -> Change {
    Change {
        topic: TOPIC.into(),
        key: row.sku.clone(),
        version: row.version,
        kind: if is_new { Kind::Created } else { Kind::Updated },
        state: Some(row.level().as_str().into()),
    }
}

/// Announces a row if more units are missing at one of its places than `before`.
fn new_shortage(before: Option<&StockRow>, row: &StockRow) -> Option<Change> {
    let known: BTreeMap<_, _> = before.into_iter().flat_map(StockRow::shortages).collect();
    let mut shortages = row.shortages();
    let has_grown = shortages.any(|(place, missing)| known.get(place) < Some(&missing));
    has_grown.then(|| Change {
        topic: SHORTAGE_TOPIC.into(),
        key: row.sku.clone(),
        version: row.version,
        kind: Kind::Updated,
        state: None,
    })
}

fn scope(key: &IdempotencyKey) -> (String, String, String) {
    (key.caller.clone(), key.route.clone(), key.key.clone())
}
