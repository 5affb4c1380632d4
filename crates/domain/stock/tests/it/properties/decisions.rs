use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use proptest::prelude::*;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_stock::command::{self, Action, Batch, Command};
use stanchion_stock::decide::{Known, Plan, View, decide};
use stanchion_stock::history::{Histories, History, LastCount, PastMovement, Shelf};
use stanchion_stock::{
    Adjust, BACKORDER, Configure, Count, Defaults, HeldLine, Line, Lines, Location, Movement,
    MovementKind, Outcome, Reservation, State, StockRow, TOPIC, Transfer, Units,
};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_testkit::small_or_large;

/// The last one is a bundle of the first two.
const SKUS: [&str; 4] = ["A", "B", "C", "KIT"];
/// The last one is not sellable.
const LOCATIONS: [&str; 3] = ["default", "berlin", "damaged"];

/// A database in memory that checks the expectations of plans.
#[derive(Clone, Debug, Default)]
struct World {
    now: i64,
    rows: BTreeMap<String, StockRow>,
    reservations: HashMap<Uuid, Reservation>,
    outcomes: HashMap<String, Known>,
    movements: Vec<Movement>,
    /// The time at which each movement was recorded.
    times: Vec<Timestamp>,
    counted: BTreeMap<Shelf, LastCount>,
}

#[derive(Clone, Debug)]
enum Step {
    Reserve(Lines, Vec<String>, u64, Option<u8>),
    /// A step of one of the latest reservations.
    Update(usize, command::Step),
    Adjust(Adjust, Option<u8>),
    Report(Action),
    /// Decides the steps since the last cut as one batch, and lets time pass.
    Cut(i64),
}

fn step() -> impl Strategy<Value = Step> {
    let key = proptest::option::weighted(0.2, 0..6_u8);
    let listed = proptest::option::weighted(0.2, locations()).prop_map(Option::unwrap_or_default);
    let adjust = (sku(), location(), -5..12_i64).prop_map(|(sku, location, delta)| Adjust {
        location: Some(location),
        ..Adjust::new(sku, delta)
    });
    prop_oneof![
        4 => (lines(), listed, 1..80_u64, key.clone()).prop_map(|(lines, listed, ttl, key)| Step::Reserve(lines, listed, ttl, key)),
        12 => (0..4_usize, update()).prop_map(|(which, step)| Step::Update(which, step)),
        2 => (adjust, key).prop_map(|(adjust, key)| Step::Adjust(adjust, key)),
        3 => report().prop_map(Step::Report),
        4 => (0..20_i64).prop_map(Step::Cut),
    ]
}

fn update() -> impl Strategy<Value = command::Step> {
    use command::Step::{Amend, Confirm, Expire, ExpireNow, Fulfill, Release, Return, Unfulfill};
    let rarely = |lines| proptest::option::weighted(0.3, lines);
    let place = || proptest::option::weighted(0.4, location());
    let time = || proptest::option::weighted(0.4, (0..100_i64).prop_map(Timestamp::from_micros));
    let one = || {
        (proptest::sample::select(&SKUS[..]), 1..3_i64)
            .prop_map(|(sku, quantity)| Lines::one(sku, quantity).unwrap())
    };
    prop_oneof![
        3 => (proptest::option::of(lines()), proptest::option::of(locations()))
            .prop_map(|(lines, locations)| Amend { lines, locations, ttl: None, longest: Duration::MAX, use_safety_stock: false }),
        4 => rarely(one()).prop_map(|lines| Confirm { lines, only_held: false }),
        4 => (proptest::option::of(one()), place(), time())
            .prop_map(|(lines, location, occurred_at)| Fulfill { lines, location, occurred_at, only_held: false }),
        2 => (one(), place(), time()).prop_map(|(lines, location, occurred_at)| Return { lines, location, occurred_at }),
        2 => proptest::option::of(one()).prop_map(|lines| Unfulfill { lines }),
        1 => Just(ExpireNow),
        1 => Just(Release),
        1 => Just(Expire),
    ]
}

/// Facts and settings, which may cause a shortage.
fn report() -> impl Strategy<Value = Action> {
    prop_oneof![
        2 => (sku(), location(), 0..6_i64).prop_map(|(sku, location, on_hand)| Action::Count {
            count: Count { sku, location: Some(location), on_hand, ..Count::default() },
            reason: None,
            id: Uuid::nil(),
        }),
        1 => (sku(), 0..3_usize, 1..3_usize, 1..4_i64).prop_map(|(sku, from, distance, quantity)| {
            let [from, to] = [from, (from + distance) % 3].map(|index| LOCATIONS[index].to_owned());
            Action::Transfer(Transfer { sku, from, to, quantity, ..Transfer::default() })
        }),
        1 => (sku(), 0..6_i64, 0..8_i64).prop_map(|(sku, low_stock, limit)| {
            Action::Configure(Configure { sku, low_stock: Some(low_stock), backorder_limit: Some(limit), ..Configure::default() })
        }),
        1 => (sku(), 0..12_i64, any::<bool>()).prop_map(|(sku, safety_stock, preorder)| {
            Action::Configure(Configure { sku, safety_stock: Some(safety_stock), preorder: Some(preorder), ..Configure::default() })
        }),
    ]
}

fn sku() -> impl Strategy<Value = String> {
    proptest::sample::select(&SKUS[..3]).prop_map(str::to_owned)
}

fn location() -> impl Strategy<Value = String> {
    proptest::sample::select(&LOCATIONS[..]).prop_map(str::to_owned)
}

fn locations() -> impl Strategy<Value = Vec<String>> {
    proptest::sample::subsequence(
        LOCATIONS[..2]
            .iter()
            .map(|code| (*code).to_owned())
            .collect::<Vec<_>>(),
        0..=2,
    )
}

fn lines() -> impl Strategy<Value = Lines> {
    let quantities =
        proptest::collection::btree_map(proptest::sample::select(&SKUS[..]), 1..4_i64, 1..4);
    quantities
        .prop_map(|quantities| Lines::new(quantities.into_iter().map(line).collect()).unwrap())
}

fn line((sku, quantity): (&str, i64)) -> Line {
    Line {
        sku: sku.to_owned(),
        quantity,
    }
}

/// A key with the hash of a request as its fingerprint.
fn key(number: u8, body: &impl std::fmt::Debug) -> IdempotencyKey {
    let text = format!("{body:?}");
    let mut fingerprint = [0; 32];
    for (at, byte) in text.bytes().enumerate() {
        fingerprint[at % 32] = byte.wrapping_add(fingerprint[at % 32]).rotate_left(1);
    }
    IdempotencyKey {
        caller: "c".to_owned(),
        route: "r".to_owned(),
        key: number.to_string(),
        fingerprint,
    }
}

/// The command of a step. `asked` has the requested reservations.
fn command(step: &Step, asked: &mut Vec<(Uuid, Lines)>) -> Option<Command> {
    let (action, number) = match step.clone() {
        Step::Reserve(lines, locations, ttl, number) => {
            let id = Uuid::from_u128(1 + asked.len() as u128);
            asked.push((id, lines.clone()));
            let ttl = Duration::from_micros(ttl);
            (
                Action::Reserve {
                    id,
                    lines,
                    locations,
                    ttl,
                    reference: None,
                    use_safety_stock: false,
                },
                number,
            )
        }
        Step::Update(which, step) => {
            let (id, lines) = asked.iter().rev().nth(which % asked.len().max(1))?;
            (
                Action::Update {
                    seen: seen(*id, lines),
                    step,
                    if_version: None,
                },
                None,
            )
        }
        Step::Adjust(adjust, number) => (Action::Adjust(adjust), number),
        Step::Report(action) => (action, None),
        Step::Cut(_) => return None,
    };
    Some(Command {
        components: SKUS.map(str::to_owned).into(),
        ..Command::new(action, number.map(|number| key(number, step)))
    })
}

/// A reservation as its request would create it. It is stale if the reservation has got other SKUs
/// since.
fn seen(id: Uuid, lines: &Lines) -> Reservation {
    let at = Timestamp::default();
    let seen = serde_json::json!({"id": id, "state": "held", "version": 1, "imported": false, "lines": lines, "created_at": at, "expires_at": at});
    let mut seen: Reservation = serde_json::from_value(seen).unwrap();
    if let Some(kit) = seen.lines.iter_mut().find(|line| line.sku == "KIT") {
        kit.components = ["A", "B"]
            .map(|sku| HeldLine::new(&line((sku, 1)), true))
            .into();
    }
    seen
}

/// The units of a row at each place with a bound, with the backorder limit counted as on hand. The
/// whole SKU has the place [`BACKORDER`].
fn bounded(row: &StockRow) -> [(&str, Units); 3] {
    let total = Units {
        on_hand: row.on_hand + row.backorder_limit,
        ..row.total()
    };
    [
        (BACKORDER, total),
        ("default", row.at("default")),
        ("berlin", row.at("berlin")),
    ]
}

/// Checks the guarantee for a step of a reservation: it promises and confirms only units that
/// exist, and worsens no shortage.
fn assert_covered(before: &StockRow, after: &StockRow) {
    for ((place, old), (_, new)) in bounded(before).into_iter().zip(bounded(after)) {
        assert!(
            new.available() >= old.available().min(0),
            "{place}: {before:?} {after:?}"
        );
        assert!(
            new.on_hand - new.confirmed >= (old.on_hand - old.confirmed).min(0),
            "{place}: {before:?} {after:?}"
        );
    }
}

impl World {
    /// Creates a world with a few units of each SKU at each location.
    fn stocked() -> Self {
        let components = vec![line(("A", 2)), line(("B", 1))];
        let mut actions = vec![Action::SetComponents {
            sku: "KIT".to_owned(),
            components,
        }];
        for location in LOCATIONS {
            let receipt = |sku| Adjust {
                location: Some(location.to_owned()),
                ..Adjust::new(sku, 6)
            };
            actions.extend(["A", "B", "C"].map(receipt).map(Action::Adjust));
        }
        let commands: Vec<_> = actions
            .into_iter()
            .map(|action| Command::new(action, None))
            .collect();
        let mut world = Self::default();
        world.decide(&commands, false);
        world
    }

    fn view(&self, batch: &Batch) -> View {
        let rows = batch
            .skus()
            .into_iter()
            .filter_map(|sku| self.rows.get(&sku));
        let rows: Vec<_> = rows.cloned().collect();
        let held = batch.reservations(&rows).into_iter();
        let location = |code: &str| Location {
            code: code.to_owned(),
            name: code.to_owned(),
            priority: 0,
            sellable: code != "damaged",
            public: false,
        };
        let locations = batch
            .needs_locations(&rows)
            .then(|| LOCATIONS.map(location));
        let known = batch.keys().filter_map(|key| self.outcomes.get(&key.key));
        let mut view = View {
            defaults: Defaults::default(),
            now: Timestamp::from_micros(self.now),
            rows,
            // The switch of one SKU changes as time passes.
            uncounted: (self.now % 2 == 0)
                .then(|| "C".to_owned())
                .into_iter()
                .collect(),
            reservations: held
                .filter_map(|id| self.reservations.get(&id))
                .cloned()
                .collect(),
            locations: locations.into_iter().flatten().collect(),
            histories: Histories::new(),
            known: known.cloned().collect(),
        };
        for (shelf, purpose) in batch.histories(&view) {
            let movements = self
                .movements
                .iter()
                .zip(&self.times)
                .filter(|(one, _)| one.sku == shelf.sku && one.location == shelf.location)
                .map(|(one, at)| PastMovement::new(one, *at, purpose))
                .collect();
            let last = self.counted.get(&shelf).copied().unwrap_or_default();
            view.histories
                .insert((shelf, purpose), History { last, movements });
        }
        view
    }

    fn write(&mut self, plan: Plan) {
        for (expected, row) in plan.rows {
            let version = self.rows.get(&row.sku).map_or(0, |row| row.version);
            assert_eq!(version, expected);
            assert_eq!(row.shortage() > 0, row.shortage_version > 0, "{row:?}");
            self.rows.insert(row.sku.clone(), row);
        }
        for made in plan.made {
            assert!(self.reservations.insert(made.id, made).is_none());
        }
        for (expected, updated) in plan.updated {
            let before = self.reservations.insert(updated.id, updated).unwrap();
            assert_eq!(before.version, expected);
        }
        for known in plan.outcomes {
            assert!(self.outcomes.insert(known.key.key.clone(), known).is_none());
        }
        self.movements.extend(plan.movements);
        self.times.resize(self.movements.len(), plan.now);
        for (shelf, last) in plan.counted {
            self.counted.entry(shelf).or_default().merge(last);
        }
    }

    /// Checks the balances.
    fn audit(&self) {
        for row in self.rows.values() {
            let moves = self.movements.iter().filter(|one| one.sku == row.sku);
            let versions: Vec<i64> = moves.clone().map(|one| one.version).collect();
            assert_eq!(versions, (1..=row.version).collect::<Vec<_>>());
            for place in LOCATIONS.into_iter().chain([BACKORDER]) {
                let moves = moves.clone().filter(|one| one.location == place);
                let sum = |delta: fn(&Movement) -> i64| moves.clone().map(delta).sum::<i64>();
                let units = row.at(place);
                assert!(
                    row.on_hand_at(place) >= 0 && (0..=units.reserved).contains(&units.confirmed),
                    "{row:?}"
                );
                assert_eq!(sum(|one| one.on_hand_delta), row.on_hand_at(place));
                assert_eq!(sum(|one| one.reserved_delta), units.reserved);
                assert_eq!(sum(|one| one.confirmed_delta), units.confirmed);
                assert_eq!(self.unshipped(State::Held, &row.sku, place), units.held());
                assert_eq!(
                    self.unshipped(State::Confirmed, &row.sku, place),
                    units.confirmed
                );
            }
            let shipments = moves.filter(|one| one.kind == MovementKind::Fulfilled);
            let parts = self.reservations.values().flat_map(Reservation::parts);
            let parts = parts.filter(|part| part.counted && part.sku == row.sku);
            assert_eq!(
                shipments.map(|one| -one.confirmed_delta).sum::<i64>(),
                parts.map(|part| part.fulfilled).sum::<i64>()
            );
        }
    }

    /// The unshipped units of a SKU at a place, in all reservations with a state.
    fn unshipped(&self, state: State, sku: &str, place: &str) -> i64 {
        let reservations = self
            .reservations
            .values()
            .filter(|found| found.state == state);
        let parts = reservations
            .flat_map(Reservation::parts)
            .filter(|part| part.sku == sku);
        let places = parts
            .flat_map(HeldLine::unshipped)
            .filter(|(own, _)| *own == place);
        places.map(|(_, quantity)| quantity).sum()
    }

    fn decide(&mut self, commands: &[Command], is_retry: bool) -> Vec<Outcome> {
        let batch = Batch {
            commands: commands.into(),
            is_retry,
            keep: Duration::from_secs(1),
            lock_wait: None,
        };
        let (outcomes, plan) = decide(self.view(&batch), &batch);
        for change in plan.changes.iter().filter(|change| change.topic == TOPIC) {
            assert!(plan.rows.iter().any(|(_, row)| row.sku == change.key));
        }
        self.write(plan);
        outcomes
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(small_or_large(64, 256)))]

    #[test]
    fn true_reports_in_any_order_end_with_the_units_on_the_shelf(events in proptest::collection::vec((-6..6_i64, any::<u8>()), 1..14)) {
        let mut shelf = 0;
        let mut reports = Vec::new();
        for (hour, (change, position)) in (1..).zip(events) {
            let at = Some(Timestamp::from_micros(hour * 10));
            let delta = change.max(-shelf);
            shelf += delta;
            let action = if delta == 0 {
                let count = Count { sku: "A".to_owned(), on_hand: shelf, counted_at: at, ..Count::default() };
                Action::Count { count, reason: None, id: Uuid::nil() }
            } else {
                Action::Adjust(Adjust { occurred_at: at, ..Adjust::new("A", delta) })
            };
            reports.push((position, Command::new(action, None)));
        }
        reports.sort_by_key(|(position, _)| *position);
        let mut world = World { now: 1_000, ..World::default() };
        for (_, report) in reports {
            world.decide(&[report], false);
            world.now += 1;
        }
        world.audit();
        prop_assert_eq!(world.rows["A"].on_hand, shelf);
    }

    #[test]
    fn balances_match_the_movements_after_any_commands(steps in proptest::collection::vec(step(), 1..80)) {
        let mut world = World::stocked();
        let mut asked = Vec::new();
        let mut batch = Vec::new();
        for step in steps.iter().chain([&Step::Cut(0)]) {
            if let Step::Cut(passes) = step {
                // A retry reads the outcomes of earlier batches.
                world.decide(&std::mem::take(&mut batch), true);
                world.audit();
                world.now += passes;
            } else {
                batch.extend(command(step, &mut asked));
            }
        }
    }

    #[test]
    fn only_reported_facts_cause_a_shortage_and_a_refusal_changes_nothing(steps in proptest::collection::vec(step(), 1..80)) {
        let mut world = World::stocked();
        let mut asked = Vec::new();
        for step in &steps {
            let before = world.clone();
            let Some(command) = command(step, &mut asked) else {
                world.now += 9;
                continue;
            };
            let outcome = world.decide(&[command], true).remove(0);
            for (old, new) in before.rows.values().zip(world.rows.values()) {
                if matches!(step, Step::Update(_, command::Step::Unfulfill { .. })) {
                    // This is a fact too, but it must put nothing on sale.
                    prop_assert!(new.on_hand - new.confirmed <= old.on_hand - old.confirmed, "{old:?} {new:?}");
                } else if matches!(step, Step::Reserve(..) | Step::Update(..)) {
                    assert_covered(old, new);
                }
                // A new cart leaves the units that are owed to backorders.
                if matches!(step, Step::Reserve(..)) {
                    let taken = (new.reserved - new.backorders.reserved) - (old.reserved - old.backorders.reserved);
                    prop_assert!(taken <= old.available().max(0), "{old:?} {new:?}");
                    prop_assert!(new.reserved - old.reserved <= old.offerable(), "{old:?} {new:?}");
                }
            }
            if matches!(outcome, Outcome::Refused(_) | Outcome::Stale) {
                let mut added = world.movements[before.movements.len()..].iter();
                prop_assert!(added.all(|movement| movement.kind == MovementKind::Expired));
            }
        }
    }

    #[test]
    fn a_repeated_batch_changes_nothing(steps in proptest::collection::vec(step(), 1..40)) {
        let mut world = World::stocked();
        let mut asked = Vec::new();
        let commands = steps.iter().filter_map(|step| command(step, &mut asked));
        // Counts have no keys.
        let mut commands: Vec<Command> = commands.filter(|one| !matches!(one.action, Action::Count { .. })).collect();
        for (number, command) in (0_u8..).zip(commands.iter_mut()) {
            command.key = Some(key(number, &number));
        }
        let mut first = world.decide(&commands, false);
        // A stale command has no outcome to repeat. Its caller starts again.
        let mut outcomes = first.iter();
        commands.retain(|_| outcomes.next() != Some(&Outcome::Stale));
        first.retain(|outcome| *outcome != Outcome::Stale);
        let rows = world.rows.clone();
        let moves = world.movements.len();
        let second = world.decide(&commands, true);
        prop_assert_eq!(first, second);
        prop_assert_eq!((rows, moves), (world.rows, world.movements.len()));
    }

    #[test]
    fn a_batch_has_the_same_outcomes_as_its_commands_one_by_one(steps in proptest::collection::vec(step(), 1..40)) {
        let mut asked = Vec::new();
        let commands: Vec<Command> = steps.iter().filter_map(|step| command(step, &mut asked)).collect();
        let mut together = World::stocked();
        let mut apart = World::stocked();
        let at_once = together.decide(&commands, true);
        let one_by_one: Vec<Outcome> = commands
            .iter()
            .flat_map(|command| apart.decide(std::slice::from_ref(command), true))
            .collect();
        prop_assert_eq!(at_once, one_by_one);
        prop_assert_eq!(together.rows, apart.rows);
        prop_assert_eq!(together.reservations, apart.reservations);
    }
}
