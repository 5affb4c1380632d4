//! The requests of clients.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use stanchion_kernel::Uuid;
use stanchion_stock::command::Step;
use stanchion_stock::{
    Adjust, Configure, Count, DEFAULT_LOCATION, HeldLine, Line, Lines, Reservation, State,
    StockRow, Transfer,
};
use stanchion_store::idempotency::IdempotencyKey;

use crate::lock;
use crate::random::Random;
use crate::stock::history::{Change, Request, Response};

/// The SKUs that may get a row. `NO_SKU` never gets one.
const SKUS: [&str; 4] = ["A", "B", "C", "D"];
pub(crate) const NO_SKU: &str = "Z";
/// The SKUs that may become bundles.
const KITS: [&str; 2] = ["K", "L"];
/// The sellable locations by priority.
pub(crate) const LOCATIONS: [&str; 3] = ["berlin", DEFAULT_LOCATION, "paris"];
/// The location that is not sellable.
pub(crate) const DAMAGED: &str = "damaged";
/// Longest lifetime of a cart on all servers.
pub(crate) const LONGEST_TTL: Duration = Duration::from_millis(5001);

/// The shared knowledge of all clients.
#[derive(Debug)]
pub(crate) struct Workload {
    random: Random,
    skus: Vec<&'static str>,
    /// Whether the shop uses locations, backorders and bundles.
    is_rich: bool,
    longest_ttl_ms: u64,
    operations: AtomicU64,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    /// The last known state of each reservation, the latest response last.
    reservations: Vec<Reservation>,
    rows: BTreeMap<String, StockRow>,
}

impl Workload {
    pub(crate) fn new(random: Random, is_rich: bool) -> Self {
        let count = 1 + random.index(SKUS.len());
        let longest_ttl_ms = *random.pick(&[60, 200, 1000, 5000]);
        Self {
            random,
            skus: SKUS[..count].to_vec(),
            is_rich,
            longest_ttl_ms,
            operations: AtomicU64::new(1),
            known: Mutex::default(),
        }
    }

    /// The first receipt of each SKU.
    pub(crate) fn stocking(&self) -> Vec<Request> {
        let each = self.skus.iter().map(|sku| {
            let adjust = Adjust {
                location: self.location().filter(|code| LOCATIONS.contains(&&**code)),
                ..Adjust::new(*sku, self.small(1, if self.is_rich { 12 } else { 25 }))
            };
            self.request(Change::Adjust(adjust), true)
        });
        each.collect()
    }

    /// Requests that succeed on a healthy server.
    pub(crate) fn proof_of_life(&self) -> Vec<Request> {
        let each = self.skus.iter();
        each.map(|sku| self.request(Change::Adjust(Adjust::new(*sku, 1)), true))
            .collect()
    }

    /// The next request of a client.
    pub(crate) fn next(&self) -> Request {
        let change = match self.random.between(0, if self.is_rich { 159 } else { 124 }) {
            0..30 => self.reserve(),
            30..44 => self.update(Self::amend, |_| true),
            44..62 => self.update(Self::confirm, |known| known.state != State::Released),
            62..77 => self.update(Self::fulfill, |known| known.state.is_open()),
            77..85 => self.update(Self::take_return, |known| {
                known.parts().any(|part| part.fulfilled > 0)
            }),
            85..93 => self.update(|_, _| Step::Release, |_| true),
            93..107 => self.adjust(),
            107..120 => return self.request(self.count(), false),
            120..133 => Change::Configure(Configure {
                sku: self.sku(),
                low_stock: Some(self.small(0, 3)),
                backorder_limit: self.is_rich.then(|| *self.random.pick(&[0, 1, 4, 12])),
                ..Configure::default()
            }),
            133..143 => self.transfer(),
            143..149 => self.update(Self::relocate, |known| known.state.is_open()),
            _ => match self.set_components() {
                Some(change) => return self.request(change, false),
                None => self.reserve(),
            },
        };
        let keyed = self.random.permille(750);
        self.request(change, keyed)
    }

    /// A reservation that expires within the time of a few messages.
    pub(crate) fn brief(&self) -> Request {
        let lines = self.lines(false);
        let ttl_us = self.random.between(15, 45) * 1000;
        self.request(
            Change::Reserve {
                lines,
                locations: Vec::new(),
                ttl_us,
            },
            true,
        )
    }

    /// An amendment of a reservation, and a second change of it.
    pub(crate) fn competing_requests(&self, cart: &Reservation) -> [Request; 2] {
        let second = match self.random.index(4) {
            0 => self.amend(cart),
            1 => self.confirm(cart),
            2 => self.fulfill(cart),
            _ => Step::Release,
        };
        [self.amend(cart), second]
            .map(|step| self.request(self.change(cart, step), self.random.permille(500)))
    }

    /// Another request under the same key.
    pub(crate) fn under_the_same_key(&self, request: &Request) -> Request {
        let mut other = request.clone();
        if let Some(key) = &mut other.key {
            key.fingerprint[31] ^= 1;
        }
        match &mut other.change {
            Change::Reserve { lines, .. } => *lines = self.lines(false),
            Change::Adjust(adjust) => adjust.delta *= 2,
            _ => {}
        }
        other
    }

    pub(crate) fn remember(&self, response: &Response) {
        let mut known = lock(&self.known);
        match response {
            Response::Reservation(reservation) => {
                known
                    .reservations
                    .retain(|other| other.id != reservation.id);
                known.reservations.push(reservation.clone());
            }
            Response::Row(row) => {
                known.rows.insert(row.sku.clone(), row.clone());
            }
            Response::Counts(_) | Response::Error(_) | Response::Nothing => {}
        }
    }

    fn request(&self, mut change: Change, keyed: bool) -> Request {
        let operation = self.operations.fetch_add(1, Ordering::SeqCst);
        if let Change::Reserve { ttl_us, .. } = &mut change {
            *ttl_us += operation;
        }
        if let Change::Update {
            step: Step::Amend { ttl: Some(ttl), .. },
            ..
        } = &mut change
        {
            *ttl += Duration::from_micros(operation);
        }
        if let Change::Adjust(Adjust { reason, .. }) | Change::Transfer(Transfer { reason, .. }) =
            &mut change
        {
            *reason = Some(operation.to_string());
        }
        let key = keyed.then(|| key(operation, &change));
        Request {
            operation,
            change,
            key,
        }
    }

    fn reserve(&self) -> Change {
        Change::Reserve {
            locations: self.locations(300),
            lines: self.lines(false),
            ttl_us: self.ttl_us(),
        }
    }

    /// Up to two locations, each with this chance in 1,000.
    fn locations(&self, chance: u64) -> Vec<String> {
        let mut locations: Vec<_> = (0..2)
            .filter_map(|_| self.location().filter(|_| self.random.permille(chance)))
            .collect();
        locations.dedup();
        locations
    }

    /// Usually a sellable location of a rich shop, and rarely an unsellable or unknown one.
    fn location(&self) -> Option<String> {
        let is_named = self.is_rich && self.random.permille(800);
        let codes = if is_named && self.random.permille(90) {
            &[DAMAGED, DAMAGED, "rome"]
        } else {
            &LOCATIONS
        };
        is_named.then(|| (*self.random.pick(codes)).to_owned())
    }

    fn transfer(&self) -> Change {
        let from = self.random.index(3);
        let to = if self.random.permille(150) {
            DAMAGED
        } else {
            LOCATIONS[(from + 1 + self.random.index(2)) % 3]
        };
        Change::Transfer(Transfer {
            sku: self.sku(),
            from: LOCATIONS[from].to_owned(),
            to: to.to_owned(),
            quantity: self.small(1, 4),
            ..Transfer::default()
        })
    }

    /// Gives a kit some of the SKUs whose rows exist.
    fn set_components(&self) -> Option<Change> {
        let known = lock(&self.known);
        let skus = self
            .skus
            .iter()
            .filter(|sku| known.rows.contains_key(**sku) && self.random.permille(600));
        let components: Vec<_> = skus
            .map(|sku| Line {
                sku: (*sku).to_owned(),
                quantity: self.small(1, 2),
            })
            .collect();
        (!components.is_empty())
            .then(|| Change::SetComponents((*self.random.pick(&KITS)).to_owned(), components))
    }

    /// A step of one of the latest `suitable` reservations, or sometimes of any one or an unknown
    /// id. Without any, it makes one.
    fn update(
        &self,
        step: fn(&Self, &Reservation) -> Step,
        suitable: fn(&Reservation) -> bool,
    ) -> Change {
        let takes_any = self.random.permille(100);
        let known = lock(&self.known).reservations.clone();
        let latest: Vec<_> = known
            .iter()
            .rev()
            .filter(|known| takes_any || suitable(known))
            .take(5)
            .collect();
        if latest.is_empty() {
            return self.reserve();
        }
        let mut seen = (*self.random.pick(&latest)).clone();
        if self.random.permille(20) {
            seen.id = Uuid::from_u128(7);
        }
        self.change(&seen, step(self, &seen))
    }

    /// A step that sometimes requires the version that the clients have seen, or that of the cart.
    fn change(&self, seen: &Reservation, step: Step) -> Change {
        let version = seen.held_version.filter(|_| self.random.permille(300));
        Change::Update {
            id: seen.id,
            step,
            if_version: self
                .random
                .permille(250)
                .then_some(version.unwrap_or(seen.version)),
        }
    }

    /// New lines or a new lifetime for a cart, or fewer units for an order.
    fn amend(&self, seen: &Reservation) -> Step {
        let is_order = seen.state == State::Confirmed;
        let lines = if is_order {
            Some(self.some_of(seen, |line| line.quantity))
        } else {
            self.random.permille(750).then(|| self.lines(true))
        };
        let is_extended = lines.is_none() || self.random.permille(if is_order { 50 } else { 600 });
        Step::Amend {
            lines,
            locations: None,
            ttl: is_extended.then(|| Duration::from_micros(self.ttl_us())),
            longest: LONGEST_TTL,
            use_safety_stock: false,
        }
    }

    fn relocate(&self, _seen: &Reservation) -> Step {
        Step::Amend {
            lines: None,
            locations: Some(self.locations(800)),
            ttl: None,
            longest: LONGEST_TTL,
            use_safety_stock: false,
        }
    }

    fn confirm(&self, seen: &Reservation) -> Step {
        let is_partial = self.random.permille(300);
        Step::Confirm {
            lines: is_partial.then(|| self.some_of(seen, |line| line.quantity)),
            only_held: self.random.permille(150),
        }
    }

    fn fulfill(&self, seen: &Reservation) -> Step {
        let is_partial = self.random.permille(550);
        Step::Fulfill {
            lines: is_partial.then(|| self.some_of(seen, |line| line.quantity - line.fulfilled)),
            location: self.location().filter(|_| self.random.permille(400)),
            occurred_at: None,
            only_held: self.random.permille(150),
        }
    }

    fn take_return(&self, seen: &Reservation) -> Step {
        let location = self
            .location()
            .unwrap_or_else(|| DEFAULT_LOCATION.to_owned());
        Step::Return {
            lines: self.some_of(seen, |line| line.fulfilled - line.returned),
            location: self.random.permille(800).then_some(location),
            occurred_at: None,
        }
    }

    /// Some lines of a reservation, each with up to `limit` units and sometimes one too many.
    fn some_of(&self, seen: &Reservation, limit: fn(&HeldLine) -> i64) -> Lines {
        let more = i64::from(self.random.permille(120));
        let some = |line: &HeldLine| Line {
            sku: line.sku.clone(),
            quantity: self.small(1, limit(line).max(1)) + more,
        };
        let count = 1 + self.random.index(seen.lines.len());
        lines(seen.lines[..count].iter().map(some).collect())
    }

    fn ttl_us(&self) -> u64 {
        self.random.between(5, self.longest_ttl_ms) * 1000
    }

    /// Counts of some SKUs, near the quantities that the clients have seen last. Some are late, and
    /// some in the future.
    fn count(&self) -> Change {
        let known = lock(&self.known);
        let count = |sku: &&str| {
            let location = self.location();
            let code = location.as_deref().unwrap_or(DEFAULT_LOCATION);
            let row = known.rows.get(*sku);
            let seen = row.map_or(0, |row| row.on_hand_at(code));
            let delay =
                Duration::from_millis(*self.random.pick(&[0, 0, 0, 1, 10, 40, 100, 60_000]));
            let counted_at = row.map(|row| row.updated_at.saturating_add(delay));
            Count {
                sku: (*sku).to_owned(),
                on_hand: self.small(0, seen + 8) - 2,
                counted_at: counted_at.filter(|_| self.random.permille(500)),
                location,
                expected: self.random.permille(250).then_some(seen),
                ..Count::default()
            }
        };
        let first = self.random.index(self.skus.len());
        Change::Count(self.skus[first..].iter().rev().map(count).collect())
    }

    fn adjust(&self) -> Change {
        let units = self.small(1, 8);
        let delta = if self.random.permille(350) {
            -units
        } else {
            units
        };
        let sku = self.sku();
        let demands = self.random.permille(400);
        let known = lock(&self.known).rows.get(&sku).map(|row| row.version);
        Change::Adjust(Adjust {
            location: self.location(),
            if_version: known.filter(|_| demands),
            ..Adjust::new(sku, delta)
        })
    }

    /// One line, or several with existing rows. A row that is added during a wait for a lock is not
    /// seen, so a refusal could describe two moments, which the oracle cannot check. For the same
    /// reason, an amendment names no row that may be about to be added.
    fn lines(&self, is_amendment: bool) -> Lines {
        let is_known = |sku: &&str| lock(&self.known).rows.contains_key(*sku);
        let known: Vec<&str> = self
            .skus
            .iter()
            .chain(&KITS)
            .copied()
            .filter(is_known)
            .collect();
        let kits = KITS.into_iter().filter(is_known);
        let mut skus = vec![
            *self
                .random
                .pick(&self.skus.iter().copied().chain(kits).collect::<Vec<_>>()),
        ];
        if self.random.permille(80) || (is_amendment && !known.contains(&skus[0])) {
            skus[0] = NO_SKU;
        }
        if known.contains(&skus[0]) {
            let more = known
                .iter()
                .filter(|sku| **sku != skus[0] && self.random.permille(300));
            let more: Vec<&str> = more.copied().collect();
            skus.extend(more);
            skus.extend(self.random.permille(80).then_some(NO_SKU));
        }
        let each = skus.into_iter().map(|sku| Line {
            sku: sku.to_owned(),
            quantity: self.small(1, 5),
        });
        lines(each.collect())
    }

    /// A random SKU.
    pub(crate) fn sku(&self) -> String {
        (*self.random.pick(&self.skus)).to_owned()
    }

    fn small(&self, low: i64, high: i64) -> i64 {
        let low = low.unsigned_abs();
        let high = high.unsigned_abs();
        i64::try_from(self.random.between(low, high)).unwrap_or(1)
    }
}

fn lines(lines: Vec<Line>) -> Lines {
    Lines::new(lines).expect("1 to 7 lines with different SKUs")
}

fn key(operation: u64, change: &Change) -> IdempotencyKey {
    let route = match change {
        Change::Reserve { .. } => "reserve",
        Change::Update { .. } => "update",
        Change::Count(_) => "count",
        Change::Adjust(_) => "adjust",
        Change::Transfer(_) => "transfer",
        Change::Configure(_) => "configure",
        Change::SetComponents(..) => "components",
    };
    let mut fingerprint = [0; 32];
    fingerprint[..8].copy_from_slice(&operation.to_le_bytes());
    IdempotencyKey {
        caller: "shop".to_owned(),
        route: route.to_owned(),
        key: operation.to_string(),
        fingerprint,
    }
}
