//! The requests of clients.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use stanchion_kernel::Uuid;
use stanchion_stock::{
    Adjust, Configure, Count, DEFAULT_LOCATION, Line, Lines, Reservation, StockRow, Transfer,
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
/// The locations by priority.
pub(crate) const LOCATIONS: [&str; 3] = ["berlin", DEFAULT_LOCATION, "paris"];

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
    holds: Vec<Reservation>,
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
        let change = match self.random.between(0, if self.is_rich { 129 } else { 99 }) {
            0..35 => self.reserve(),
            35..49 => self.amend(),
            49..63 => self.commit(),
            63..71 => self.release(),
            71..85 => self.adjust(),
            85..95 => return self.request(self.count(), false),
            95..108 => Change::Configure(Configure {
                sku: self.sku(),
                low_stock: Some(self.small(0, 3)),
                backorder_limit: self.is_rich.then(|| *self.random.pick(&[0, 1, 4, 12])),
                ..Configure::default()
            }),
            108..118 => self.transfer(),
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
    pub(crate) fn competing_requests(&self, of: Uuid) -> [Request; 2] {
        let second = [Self::amend, Self::commit, Self::release][self.random.index(3)];
        [self.amend(), second(self)].map(|mut change| {
            if let Change::Amend { id, .. } | Change::Commit { id, .. } | Change::Release { id } =
                &mut change
            {
                *id = of;
            }
            self.request(change, self.random.permille(500))
        })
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
            Response::Reservation(reservation) => known.holds.push(reservation.clone()),
            Response::Row(row) => {
                known.rows.insert(row.sku.clone(), row.clone());
            }
            Response::Counts(_) | Response::Error(_) | Response::Nothing => {}
        }
    }

    fn request(&self, mut change: Change, keyed: bool) -> Request {
        let operation = self.operations.fetch_add(1, Ordering::SeqCst);
        if let Change::Reserve { ttl_us, .. }
        | Change::Amend {
            ttl_us: Some(ttl_us),
            ..
        } = &mut change
        {
            *ttl_us += operation;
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
        let mut locations: Vec<_> = (0..2)
            .filter_map(|_| self.location().filter(|_| self.random.permille(300)))
            .collect();
        locations.dedup();
        Change::Reserve {
            locations,
            lines: self.lines(false),
            ttl_us: self.ttl_us(),
        }
    }

    /// Usually a location of a rich shop, and rarely an unknown one.
    fn location(&self) -> Option<String> {
        let is_named = self.is_rich && self.random.permille(800);
        let codes = if is_named && self.random.permille(30) {
            &["rome"][..]
        } else {
            &LOCATIONS
        };
        is_named.then(|| (*self.random.pick(codes)).to_owned())
    }

    fn transfer(&self) -> Change {
        let from = self.random.index(3);
        Change::Transfer(Transfer {
            sku: self.sku(),
            from: LOCATIONS[from].to_owned(),
            to: LOCATIONS[(from + 1 + self.random.index(2)) % 3].to_owned(),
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

    fn amend(&self) -> Change {
        let lines = self.random.permille(750).then(|| self.lines(true));
        let ttl_us = (lines.is_none() || self.random.permille(600)).then(|| self.ttl_us());
        let id = self.hold().0;
        let if_version = self.required_version(id);
        Change::Amend {
            id,
            lines,
            ttl_us,
            if_version,
        }
    }

    fn ttl_us(&self) -> u64 {
        self.random.between(5, self.longest_ttl_ms) * 1000
    }

    /// Counts of some SKUs, near the quantities that the clients have seen last.
    fn count(&self) -> Change {
        let known = lock(&self.known);
        let count = |sku: &&str| {
            let location = self.location();
            let code = location.as_deref().unwrap_or(DEFAULT_LOCATION);
            let seen = known.rows.get(*sku).map_or(0, |row| row.at(code).on_hand);
            Count {
                sku: (*sku).to_owned(),
                on_hand: self.small(0, seen.max(0) + 8),
                location,
                expected: self.random.permille(400).then_some(seen),
                ..Count::default()
            }
        };
        let first = self.random.index(self.skus.len());
        Change::Count(self.skus[first..].iter().rev().map(count).collect())
    }

    fn commit(&self) -> Change {
        let (id, held) = self.hold();
        let lines = held.filter(|_| self.random.permille(350)).map(|held| {
            let more = i64::from(self.random.permille(120));
            let some = |line: &Line| Line {
                sku: line.sku.clone(),
                quantity: self.small(1, line.quantity.max(1)) + more,
            };
            let some: Vec<Line> = held.iter().map(some).collect();
            lines(some[..1 + self.random.index(some.len())].to_vec())
        });
        let if_version = self.required_version(id);
        Change::Commit {
            id,
            lines,
            if_version,
        }
    }

    /// Sometimes the version of a reservation that the clients have seen last.
    fn required_version(&self, id: Uuid) -> Option<i64> {
        let is_conditional = self.random.permille(250);
        let known = lock(&self.known);
        let seen = known.holds.iter().rfind(|hold| hold.id == id);
        seen.filter(|_| is_conditional).map(|hold| hold.version)
    }

    fn release(&self) -> Change {
        Change::Release { id: self.hold().0 }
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

    /// One of the latest known reservations, or sometimes an unknown id.
    fn hold(&self) -> (Uuid, Option<Lines>) {
        let known = lock(&self.known);
        if known.holds.is_empty() || self.random.permille(20) {
            return (Uuid::from_u128(7), None);
        }
        let latest = known.holds.len().saturating_sub(5);
        let hold = self.random.pick(&known.holds[latest..]);
        let lines = hold.lines.iter().map(|line| Line {
            sku: line.sku.clone(),
            quantity: line.quantity,
        });
        (hold.id, Some(self::lines(lines.collect())))
    }

    /// One line, or several with existing rows. A row that is added during a wait for a lock is not seen, so a refusal could describe
    /// two moments, which the oracle cannot check. For the same reason, an amendment names no row that may be about to be added.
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
        Change::Amend { .. } => "amend",
        Change::Count(_) => "count",
        Change::Commit { .. } => "commit",
        Change::Release { .. } => "release",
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
