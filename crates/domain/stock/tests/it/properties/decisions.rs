use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use proptest::prelude::*;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_stock::command::{Action, Batch, Command, End};
use stanchion_stock::decide::{Known, Plan, View, decide};
use stanchion_stock::{
    Adjust, Configure, Count, Line, Lines, Movement, Outcome, Reservation, State, StockRow, TOPIC,
};
use stanchion_store::idempotency::IdempotencyKey;

const SKUS: [&str; 3] = ["A", "B", "C"];

/// A database in memory that checks the expectations of plans.
#[derive(Debug, Default)]
struct World {
    now: i64,
    rows: BTreeMap<String, StockRow>,
    reservations: HashMap<Uuid, Reservation>,
    outcomes: HashMap<String, Known>,
    movements: Vec<Movement>,
}

#[derive(Clone, Debug)]
enum Step {
    Reserve(Vec<(usize, i64)>, u64, Option<u8>),
    Settle(usize, Option<i64>, u8),
    Adjust(usize, i64, Option<u8>),
    Amend(usize, Vec<(usize, i64)>),
    Count(usize, i64),
    LowStock(usize, i64),
    /// Decides the steps since the last cut as one batch, and lets time pass.
    Cut(i64),
}

fn step() -> impl Strategy<Value = Step> {
    let line = (0..SKUS.len(), 1..8_i64);
    let key = proptest::option::weighted(0.3, 0..6_u8);
    prop_oneof![
        4 => (proptest::collection::vec(line.clone(), 1..4), 1..50_u64, key.clone())
            .prop_map(|(lines, ttl, key)| Step::Reserve(lines, ttl, key)),
        4 => (0..40_usize, proptest::option::of(1..9_i64), 0..4_u8)
            .prop_map(|(which, part, how)| Step::Settle(which, part, how)),
        2 => (0..SKUS.len(), -12..20_i64, key).prop_map(|(sku, delta, key)| Step::Adjust(sku, delta, key)),
        3 => (0..40_usize, proptest::collection::vec(line, 1..4)).prop_map(|(which, lines)| Step::Amend(which, lines)),
        1 => (0..SKUS.len(), 0..20_i64).prop_map(|(sku, on_hand)| Step::Count(sku, on_hand)),
        1 => (0..SKUS.len(), 0..6_i64).prop_map(|(sku, low)| Step::LowStock(sku, low)),
        3 => (0..40_i64).prop_map(Step::Cut),
    ]
}

fn lines(parts: &[(usize, i64)]) -> Lines {
    let mut all: Vec<Line> = Vec::new();
    for (sku, quantity) in parts {
        if !all.iter().any(|line| line.sku == SKUS[*sku]) {
            all.push(Line {
                sku: SKUS[*sku].to_owned(),
                quantity: *quantity,
            });
        }
    }
    Lines::new(all).unwrap()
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

/// A reservation as its request would create it. It is stale if the reservation was amended since.
fn seen(which: usize, asked: &[(Uuid, Lines)]) -> Option<Reservation> {
    let (id, lines) = asked.get(which % asked.len().max(1))?;
    let at = Timestamp::default();
    let seen = serde_json::json!({"id": id, "state": "held", "version": 1, "lines": lines, "created_at": at, "expires_at": at});
    Some(serde_json::from_value(seen).unwrap())
}

fn end(how: u8, part: Option<i64>, sku: &str) -> End {
    match how {
        0 => End::Release,
        1 => End::Expire,
        _ => End::Commit(part.map(|part| Lines::one(sku, part).unwrap())),
    }
}

/// The command of a step. `asked` has the requested reservations.
fn command(step: &Step, asked: &mut Vec<(Uuid, Lines)>) -> Option<Command> {
    let (action, key) = match step {
        Step::Reserve(parts, ttl, number) => {
            let id = Uuid::from_u128(1 + asked.len() as u128);
            let lines = lines(parts);
            asked.push((id, lines.clone()));
            let key = number.map(|number| key(number, &(parts, ttl)));
            let ttl = Duration::from_micros(*ttl);
            let action = Action::Reserve {
                id,
                lines,
                locations: Vec::new(),
                ttl,
                reference: None,
            };
            (action, key)
        }
        Step::Settle(which, part, how) => {
            let seen = seen(*which, asked)?;
            let end = end(*how, *part, &seen.lines[0].sku);
            (
                Action::Settle {
                    seen,
                    end,
                    if_version: None,
                },
                None,
            )
        }
        Step::Amend(which, parts) => {
            let seen = seen(*which, asked)?;
            let lines = Some(lines(parts));
            let longest = Duration::MAX;
            let action = Action::Amend {
                seen,
                lines,
                ttl: None,
                longest,
                if_version: None,
            };
            (action, None)
        }
        Step::Count(sku, on_hand) => {
            let count = Count {
                sku: SKUS[*sku].to_owned(),
                on_hand: *on_hand,
                ..Count::default()
            };
            let action = Action::Count {
                count,
                reason: None,
            };
            (action, None)
        }
        Step::Adjust(sku, delta, number) => {
            let key = number.map(|number| key(number, &(sku, delta)));
            (Action::Adjust(Adjust::new(SKUS[*sku], *delta)), key)
        }
        Step::LowStock(sku, threshold) => {
            let configure = Configure {
                sku: SKUS[*sku].to_owned(),
                low_stock: Some(*threshold),
                ..Configure::default()
            };
            (Action::Configure(configure), None)
        }
        Step::Cut(_) => return None,
    };
    Some(Command::new(action, key))
}

impl World {
    fn view(&self, batch: &Batch) -> View {
        let rows = batch
            .skus()
            .into_iter()
            .filter_map(|sku| self.rows.get(&sku));
        let held = batch.reservations().into_iter();
        let known = batch.keys().filter_map(|key| self.outcomes.get(&key.key));
        View {
            default_low_stock: 0,
            now: Timestamp::from_micros(self.now),
            rows: rows.cloned().collect(),
            // The switch of one SKU changes as time passes.
            uncounted: (self.now % 2 == 0)
                .then(|| "C".to_owned())
                .into_iter()
                .collect(),
            reservations: held
                .filter_map(|id| self.reservations.get(&id))
                .cloned()
                .collect(),
            locations: Vec::new(),
            known: known.cloned().collect(),
        }
    }

    fn write(&mut self, plan: Plan) {
        for (expected, row) in plan.rows {
            let version = self.rows.get(&row.sku).map_or(0, |row| row.version);
            assert_eq!(version, expected);
            assert!(0 <= row.reserved && row.reserved <= row.on_hand, "{row:?}");
            self.rows.insert(row.sku.clone(), row);
        }
        for made in plan.made {
            assert!(self.reservations.insert(made.id, made).is_none());
        }
        for (expected, updated) in plan.updated {
            let before = self.reservations.insert(updated.id, updated).unwrap();
            assert_eq!((before.state, before.version), (State::Held, expected));
        }
        for known in plan.outcomes {
            assert!(self.outcomes.insert(known.key.key.clone(), known).is_none());
        }
        self.movements.extend(plan.movements);
    }

    /// Checks the balances.
    fn audit(&self) {
        for row in self.rows.values() {
            let moves = self.movements.iter().filter(|one| one.sku == row.sku);
            let versions: Vec<i64> = moves.clone().map(|one| one.version).collect();
            assert_eq!(versions, (1..=row.version).collect::<Vec<_>>());
            let sum = |delta: fn(&Movement) -> i64| moves.clone().map(delta).sum::<i64>();
            assert_eq!(sum(|one| one.on_hand_delta), row.on_hand);
            assert_eq!(sum(|one| one.reserved_delta), row.reserved);
            let mut held = 0;
            let mut sold = 0;
            for reservation in self.reservations.values() {
                for line in reservation
                    .lines
                    .iter()
                    .filter(|line| line.counted && line.sku == row.sku)
                {
                    if reservation.state == State::Held {
                        held += line.quantity;
                    }
                    sold += line.committed.unwrap_or(0);
                }
            }
            assert_eq!(held, row.reserved);
            let received = moves.filter(|one| one.reservation.is_none());
            let received: i64 = received.map(|one| one.on_hand_delta).sum();
            assert_eq!(received, row.on_hand + sold);
        }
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
    #[test]
    fn balances_match_the_movements_after_any_commands(steps in proptest::collection::vec(step(), 1..80)) {
        let mut world = World::default();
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
    fn a_repeated_batch_changes_nothing(steps in proptest::collection::vec(step(), 1..40)) {
        let mut world = World::default();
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
        let mut together = World::default();
        let mut apart = World::default();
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
