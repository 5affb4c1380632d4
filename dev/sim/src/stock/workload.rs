//! The requests of clients.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use stanchion_kernel::Uuid;
use stanchion_stock::{Count, Line, Lines, Reservation, StockRow};
use stanchion_store::idempotency::IdempotencyKey;

use crate::lock;
use crate::random::Random;
use crate::stock::history::{Change, Request, Response};

/// The SKUs that may get a row. `NO_SKU` never gets one.
const SKUS: [&str; 4] = ["A", "B", "C", "D"];
pub(crate) const NO_SKU: &str = "Z";

/// The shared knowledge of all clients.
#[derive(Debug)]
pub(crate) struct Workload {
    random: Random,
    skus: Vec<&'static str>,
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
    pub(crate) fn new(random: Random) -> Self {
        let count = 1 + random.index(SKUS.len());
        let longest_ttl_ms = *random.pick(&[60, 200, 1000, 5000]);
        Self {
            random,
            skus: SKUS[..count].to_vec(),
            longest_ttl_ms,
            operations: AtomicU64::new(1),
            known: Mutex::default(),
        }
    }

    /// The first receipt of each SKU.
    pub(crate) fn stocking(&self) -> Vec<Request> {
        let each = self.skus.iter().map(|sku| {
            let units = self.random.between(1, 25);
            self.request(adjust(sku, i64::try_from(units).unwrap_or(1), None), true)
        });
        each.collect()
    }

    /// Requests that succeed on a healthy server.
    pub(crate) fn proof_of_life(&self) -> Vec<Request> {
        let each = self.skus.iter();
        each.map(|sku| self.request(adjust(sku, 1, None), true))
            .collect()
    }

    /// The next request of a client.
    pub(crate) fn next(&self) -> Request {
        let change = match self.random.between(0, 99) {
            0..35 => self.reserve(),
            35..49 => self.amend(),
            49..63 => self.commit(),
            63..71 => self.release(),
            71..85 => self.adjust(),
            85..95 => return self.request(self.count(), false),
            _ => Change::SetLowStock {
                sku: self.sku(),
                threshold: self.small(0, 3),
            },
        };
        let keyed = self.random.permille(750);
        self.request(change, keyed)
    }

    /// A reservation that expires within the time of a few messages.
    pub(crate) fn brief(&self) -> Request {
        let (lines, ttl_us) = (self.lines(false), self.random.between(15, 45) * 1000);
        self.request(Change::Reserve { lines, ttl_us }, true)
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
            Change::Adjust { .. } => other.change = self.adjust(),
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
        let key = keyed.then(|| key(operation, &change));
        Request {
            operation,
            change,
            key,
        }
    }

    fn reserve(&self) -> Change {
        Change::Reserve {
            lines: self.lines(false),
            ttl_us: self.ttl_us(),
        }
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
            let seen = known.rows.get(*sku).map_or(0, |row| row.on_hand);
            Count {
                sku: (*sku).to_owned(),
                on_hand: self.small(0, seen + 8),
                expected: self.random.permille(400).then_some(seen),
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
        adjust(&sku, delta, known.filter(|_| demands))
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
        let known: Vec<&str> = self.skus.iter().copied().filter(is_known).collect();
        let mut skus = vec![*self.random.pick(&self.skus)];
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
        let (low, high) = (low.unsigned_abs(), high.unsigned_abs());
        i64::try_from(self.random.between(low, high)).unwrap_or(1)
    }
}

fn adjust(sku: &str, delta: i64, if_version: Option<i64>) -> Change {
    Change::Adjust {
        sku: sku.to_owned(),
        delta,
        if_version,
    }
}

fn lines(lines: Vec<Line>) -> Lines {
    Lines::new(lines).expect("1 to 5 lines with different SKUs")
}

fn key(operation: u64, change: &Change) -> IdempotencyKey {
    let route = match change {
        Change::Reserve { .. } => "reserve",
        Change::Amend { .. } => "amend",
        Change::Count(_) => "count",
        Change::Commit { .. } => "commit",
        Change::Release { .. } => "release",
        Change::Adjust { .. } => "adjust",
        Change::SetLowStock { .. } => "low stock",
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
